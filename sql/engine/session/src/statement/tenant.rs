//! Tenants: CREATE, ALTER and DROP TENANT (or DATABASE), and GRANT ON DATABASE. They change the meta group at once, so none
//! of them runs inside a block.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use sightline_context::answer::Notice;
use sightline_context::audit;
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::catalog::objects::find_visible_tenant;
use sightline_context::database::tenants::Question;
use sightline_context::database::{ALIAS, PendingCommit, find_tenant};
use sightline_context::query::QueryContext;
use sightline_context::registry::{self, ExtensionPoint};
use sightline_macros::boxed;
use sightline_storage::catalog::access::{Acl, EVERYBODY};
use sightline_storage::catalog::tenant::DEFAULT_TENANT;
use sightline_storage::catalog::{MetaCatalog, RoleDef, TenantDef};
use sightline_storage::command::{Applied, Command, Op, Outcome};
use sightline_storage::engine::Engine;
use sightline_syntax::parser::grant::GrantStatement;
use sightline_syntax::parser::tenant::{DEFAULT_ROLES, TenantStatement};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{GroupId, RoleId, TenantId};
use sightline_types::privileges::{Grantable, Privileges};

use super::grant::{Given, plain};
use super::{changes_node, done, names, role, set};
use crate::answer::Answer;
use crate::session::Session;
use crate::session::transaction::serialization_failure;

/// How often a change is proposed again because other definitions have changed.
const TRIES_MAX: usize = 100;
/// How long, in a cluster, a tenant's sessions get to leave: a client's disconnect may still be on its way through a relay.
const EXIT_WAIT: Duration = Duration::from_secs(1);
const EXIT_POLL_INTERVAL: Duration = Duration::from_millis(20);

pub(super) async fn run(session: &mut Session, statement: &TenantStatement) -> Result<Answer> {
    let ctx = session.write_context()?;
    match statement {
        TenantStatement::Create { noun, if_not_exists, name, owner, connection_limit, template, layout } => {
            changes_node(session, &format!("CREATE {noun}"))?;
            let allowed = authorize(&ctx.identity, Action::CreateTenant)?;
            let adds_roles = wants_default_roles(layout)? && !ctx.meta.tenants.contains_key(name);
            // A dump of a whole server creates the default tenant, which every server has.
            let if_not_exists = *if_not_exists || (name == DEFAULT_TENANT && ctx.settings.restores_dump());
            if let Some(template) = template.as_deref().filter(|_| !ctx.meta.tenants.contains_key(name)) {
                check_template(&ctx, template)?;
            }
            create(session, &ctx, if_not_exists, name, owner.as_deref(), *connection_limit).await?;
            if let Some(tenant) = ctx.database.engine.meta().tenants.get(name).filter(|_| adds_roles) {
                let hint = "The database was created. Run CALL sys.create_default_roles() in it.";
                ctx.database.create_default_roles(allowed, tenant).await.map_err(|error| error.hint(hint))?;
                role::create_super_admin(session, &ctx).await?;
            }
            for (option, value) in layout {
                if let Some(instead) = describe_ignored_option(option, value) {
                    let text = format!("{option} = {value} has no effect");
                    session.notice(Notice::warning(SqlState::new("01000"), text).detail(instead));
                }
            }
            Ok(done(format!("CREATE {noun}")))
        }
        TenantStatement::Drop { noun, if_exists, name, force } => {
            changes_node(session, &format!("DROP {noun}"))?;
            drop(session, &ctx, *if_exists, name, *force).await?;
            Ok(done(format!("DROP {noun}")))
        }
        TenantStatement::Rename { noun, name, to } => {
            changes_node(session, &format!("ALTER {noun}"))?;
            rename(&ctx, name, to).await?;
            Ok(done(format!("ALTER {noun}")))
        }
        TenantStatement::ConnectionLimit { noun, name, limit } => {
            changes_node(session, &format!("ALTER {noun}"))?;
            let old = find(&ctx, name)?;
            let allowed = authorize(&ctx.identity, Action::ChangeTenant(&old))?;
            let connection_limit = checked_limit(*limit)?;
            put(&ctx, allowed, TenantDef { connection_limit, ..(*old).clone() }).await?;
            Ok(done(format!("ALTER {noun}")))
        }
        TenantStatement::Set { noun, name, change } => {
            changes_node(session, &format!("ALTER {noun}"))?;
            let old = find(&ctx, name)?;
            let allowed = authorize(&ctx.identity, Action::ChangeTenant(&old))?;
            let settings = set::changed_defaults(&ctx.settings, &old.settings, change)?;
            put(&ctx, allowed, TenantDef { settings, ..(*old).clone() }).await?;
            Ok(done(format!("ALTER {noun}")))
        }
        TenantStatement::Owner { noun, name, to } => {
            changes_node(session, &format!("ALTER {noun}"))?;
            let old = find(&ctx, name)?;
            let allowed = authorize(&ctx.identity, Action::ChangeTenant(&old))?;
            let owner = role_of(&ctx, &old, to)?;
            authorize(&ctx.identity, Action::GiveTo(owner, to))?;
            let acl = old.acl.as_ref().map(|acl| acl.with_owner(old.owner, owner));
            put(&ctx, allowed, TenantDef { owner, acl, ..(*old).clone() }).await?;
            Ok(done(format!("ALTER {noun}")))
        }
    }
}

/// # Errors
/// 22023 for a value that is no boolean.
fn wants_default_roles(options: &[(String, String)]) -> Result<bool> {
    let Some((_, value)) = options.iter().rfind(|(option, _)| option == DEFAULT_ROLES) else { return Ok(false) };
    match value.to_lowercase().as_str() {
        "true" | "on" | "1" => Ok(true),
        "false" | "off" | "0" => Ok(false),
        _ => Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "default_roles requires a Boolean value")),
    }
}

/// Accepts only a template that has nothing to copy.
///
/// # Errors
/// 3D000 if it does not exist, 0A000 if it is not empty.
fn check_template(ctx: &QueryContext, name: &str) -> Result<()> {
    if matches!(name, "template0" | "template1") && !ctx.meta.tenants.contains_key(name) {
        return Ok(());
    }
    let missing = || Error::new(SqlState::INVALID_CATALOG_NAME, format!("template database \"{name}\" does not exist"));
    if ctx.ask_tenant::<bool>(find_tenant(&ctx.meta, name).ok_or_else(missing)?, &Question::IsEmpty)? {
        return Ok(());
    }
    Err(Error::unsupported(format!("cannot copy database \"{name}\": only an empty database can be a template"))
        .hint("Create an empty database, and restore a dump of the template into it."))
}

/// What happens instead of what an option of CREATE DATABASE asks for; none if that is the same.
fn describe_ignored_option(option: &str, value: &str) -> Option<&'static str> {
    let value = value.to_lowercase();
    let is_true = matches!(value.as_str(), "true" | "on" | "1");
    let is_plain = matches!(value.as_str(), "c" | "posix" | "c.utf-8" | "c.utf8");
    match option {
        _ if value == "default" => None,
        "LOCALE" | "LC_COLLATE" | "ICU_LOCALE" if !is_plain => {
            Some("Text is sorted by code point unless it has a COLLATE clause.")
        }
        "LOCALE_PROVIDER" if value != "libc" => Some("Text is sorted by code point unless it has a COLLATE clause."),
        "LC_CTYPE" if !is_plain => Some("Characters are always classified by the rules of Unicode."),
        "ALLOW_CONNECTIONS" if !is_true => {
            Some("The database accepts connections. Use REVOKE CONNECT to restrict them.")
        }
        "IS_TEMPLATE" if is_true => Some("A database cannot be copied by CREATE DATABASE."),
        "TABLESPACE" if value != "pg_default" => Some("All databases are stored in the same place."),
        _ => None,
    }
}

fn checked_limit(limit: i32) -> Result<i32> {
    if limit < -1 {
        let text = format!("invalid connection limit: {limit}");
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, text));
    }
    Ok(limit)
}

pub(super) fn missing(name: &str) -> Error {
    Error::new(SqlState::INVALID_CATALOG_NAME, format!("database \"{name}\" does not exist"))
}

fn find(ctx: &QueryContext, name: &str) -> Result<Arc<TenantDef>> {
    find_visible_tenant(ctx, name).cloned().ok_or_else(|| missing(name))
}

/// A role as the tenant knows it: its own, or an operator's.
fn role_of(ctx: &QueryContext, tenant: &TenantDef, name: &str) -> Result<RoleId> {
    if matches!(name, "current_user" | "session_user" | "current_role") {
        return Ok(ctx.identity.role);
    }
    let own = ctx.ask_tenant::<Option<u32>>(tenant, &Question::RoleId { name: name.to_string() })?.map(RoleId);
    own.or_else(|| ctx.meta.roles.get(name).map(|r| r.id))
        .ok_or_else(|| Error::new(SqlState::UNDEFINED_OBJECT, format!("role \"{name}\" does not exist")))
}

/// Proposes to the meta group.
///
/// # Errors
/// 40001 if another node has meanwhile changed a definition that the operations replace.
#[boxed]
pub async fn change_meta(ctx: &QueryContext, allowed: Allowed, ops: Vec<Op>) -> Result<Applied> {
    ctx.set_pending_commit(PendingCommit::Own);
    let (engine, ops) = (&ctx.database.engine, audit::attach(ctx, ops));
    if !engine.is_clustered() || !ops.iter().any(|op| matches!(op, Op::PutTenant(_) | Op::PutRole(_))) {
        return propose_unguarded(engine, allowed, ops).await;
    }
    for _ in 0..TRIES_MAX {
        let meta = engine.meta();
        if ops.iter().any(|op| is_outdated(op, &ctx.meta, &meta)) {
            break;
        }
        if let Outcome::Applied(applied) = engine.propose_meta_at(meta.version, ops.clone()).await? {
            return Ok(applied);
        }
    }
    Err(serialization_failure())
}

/// Whether the definition that an operation replaces differs between two catalogs.
fn is_outdated(op: &Op, seen: &MetaCatalog, now: &MetaCatalog) -> bool {
    match op {
        Op::PutTenant(tenant) => seen.tenant(tenant.id) != now.tenant(tenant.id),
        Op::PutRole(role) => {
            let find_role = |meta: &MetaCatalog| meta.roles.values().find(|old| old.id == role.id).cloned();
            find_role(seen) != find_role(now)
        }
        _ => false,
    }
}

/// For operations whose conditions are checked when they are applied.
async fn propose_unguarded(engine: &Engine, _allowed: Allowed, ops: Vec<Op>) -> Result<Applied> {
    match engine.propose_meta(ops).await? {
        Outcome::Applied(applied) => Ok(applied),
        Outcome::Conflict | Outcome::Moved | Outcome::Stale => Err(serialization_failure()),
    }
}

async fn put(ctx: &QueryContext, allowed: Allowed, tenant: TenantDef) -> Result<()> {
    change_meta(ctx, allowed, vec![Op::PutTenant(tenant)]).await.map(|_| ())
}

async fn create(
    session: &mut Session,
    ctx: &QueryContext,
    if_not_exists: bool,
    name: &str,
    owner: Option<&str>,
    connection_limit: Option<i32>,
) -> Result<()> {
    let connection_limit = connection_limit.map(checked_limit).transpose()?;
    let allowed = authorize(&ctx.identity, Action::CreateTenant)?;
    let named = owner.unwrap_or_default();
    let owner = match owner {
        None | Some("current_user" | "session_user" | "current_role") => ctx.identity.role,
        Some(name) => match ctx.meta.roles.get(name) {
            Some(role) => role.id,
            None => {
                let text = format!("role \"{name}\" does not exist");
                return Err(Error::new(SqlState::UNDEFINED_OBJECT, text).hint(
                    "Roles belong to their tenant: create the tenant, then a role in it, then ALTER TENANT … OWNER TO.",
                ));
            }
        },
    };
    if owner != ctx.identity.role && !ctx.identity.superuser {
        authorize(&ctx.identity, Action::GiveTo(owner, named))?;
    }
    let name = names::new_name(name)?;
    if ctx.meta.tenants.contains_key(&name) || name == ALIAS {
        let text = format!("database \"{name}\" already exists");
        if if_not_exists {
            session.notice(Notice::new(SqlState::DUPLICATE_DATABASE, format!("{text}, skipping")));
            return Ok(());
        }
        return Err(Error::new(SqlState::DUPLICATE_DATABASE, text));
    }
    let tenant = TenantDef {
        id: TenantId(0),
        name,
        owner,
        group: GroupId(0),
        connection_limit: connection_limit.unwrap_or(-1),
        settings: Vec::new(),
        created_at: ctx.now_us,
        comment: None,
        acl: None,
        no_connect: Vec::new(),
    };
    let (engine, ops) = (ctx.database.engine.clone(), audit::attach(ctx, vec![Op::CreateTenant(tenant)]));
    whole(ctx, async move {
        let applied = propose_unguarded(&engine, allowed, ops).await?;
        let id = applied.oids.first().map(|oid| TenantId(*oid));
        let id = id.ok_or_else(|| Error::internal("a new tenant got no id"))?;
        let group = engine.log().group(id)?;
        change_group(&engine, allowed, group, id, Op::InitTenant { owner }).await
    })
    .await
}

/// Runs two commands to the end, even if the statement is cancelled between them.
async fn whole(ctx: &QueryContext, work: impl Future<Output = Result<()>> + Send + 'static) -> Result<()> {
    ctx.set_pending_commit(PendingCommit::Own);
    tokio::spawn(work).await.map_err(|e| Error::internal("a change of tenants failed").source(e))?
}

/// Proposes to the group of a tenant that may be gone from the meta catalog already.
async fn change_group(engine: &Engine, _allowed: Allowed, group: GroupId, tenant: TenantId, op: Op) -> Result<()> {
    if !engine.holds_group(group) {
        // The group's leader follows the meta catalog by itself, and logins and questions wait for that.
        return Ok(());
    }
    let log = engine.log();
    let base = *log.applied(group).borrow();
    let command = Command::new(Some(tenant), engine.clock().now_us(), base, vec![op]);
    match log.propose(group, command).await {
        Ok(Outcome::Applied(_)) => Ok(()),
        // The statement has committed, and the group's leader follows the meta catalog by itself.
        _ if engine.is_clustered() => Ok(()),
        Ok(Outcome::Conflict | Outcome::Moved | Outcome::Stale) => Err(serialization_failure()),
        Err(e) => Err(e),
    }
}

/// Runs before a tenant is dropped, to end what other systems know of it. It returns a warning if it could not.
pub struct BeforeTenantDrop(pub for<'a> fn(&'a QueryContext, &'a TenantDef) -> BoxFuture<'a, Option<Notice>>);

impl ExtensionPoint for BeforeTenantDrop {}

async fn drop(session: &mut Session, ctx: &QueryContext, if_exists: bool, name: &str, force: bool) -> Result<()> {
    let Some(tenant) = find_visible_tenant(ctx, name).filter(|_| name != ALIAS) else {
        let e = missing(name);
        if !if_exists {
            return Err(e);
        }
        session.notice(Notice::new(SqlState::new("00000"), format!("{}, skipping", e.message())));
        return Ok(());
    };
    let allowed = authorize(&ctx.identity, Action::ChangeTenant(tenant))?;
    if tenant.id == ctx.identity.tenant {
        return Err(Error::new(SqlState::OBJECT_IN_USE, "cannot drop the currently open database"));
    }
    if tenant.name == DEFAULT_TENANT {
        return Err(Error::new(SqlState::OBJECT_IN_USE, "cannot drop the default tenant"));
    }
    if !force {
        not_in_use(ctx, tenant).await?;
    }
    for hook in registry::entries::<BeforeTenantDrop>() {
        if let Some(warning) = (hook.0)(ctx, tenant).await {
            session.notice(warning);
        }
    }
    let (engine, id, group) = (ctx.database.engine.clone(), tenant.id, tenant.group);
    let ops = audit::attach(ctx, vec![Op::DropTenant(id)]);
    whole(ctx, async move {
        propose_unguarded(&engine, allowed, ops).await?;
        change_group(&engine, allowed, group, id, Op::PurgeTenant).await
    })
    .await
}

async fn not_in_use(ctx: &QueryContext, tenant: &TenantDef) -> Result<()> {
    let database = &ctx.database;
    let mut sessions = database.count_sessions_at_home(tenant.id).await?;
    let deadline = tokio::time::Instant::now() + EXIT_WAIT;
    while sessions > 0 && database.engine.is_clustered() && tokio::time::Instant::now() < deadline {
        tokio::time::sleep(EXIT_POLL_INTERVAL).await;
        sessions = database.count_sessions_at_home(tenant.id).await?;
    }
    let detail = match sessions {
        0 => return Ok(()),
        1 => "There is 1 other session using the database.".to_string(),
        n => format!("There are {n} other sessions using the database."),
    };
    let text = format!("database \"{}\" is being accessed by other users", tenant.name);
    Err(Error::new(SqlState::OBJECT_IN_USE, text).detail(detail))
}

async fn rename(ctx: &QueryContext, name: &str, to: &str) -> Result<()> {
    let tenant = find_visible_tenant(ctx, name).filter(|_| name != ALIAS).ok_or_else(|| missing(name))?;
    let allowed = authorize(&ctx.identity, Action::ChangeTenant(tenant))?;
    let to = names::new_name(to)?;
    if ctx.meta.tenants.contains_key(&to) || to == ALIAS {
        return Err(Error::new(SqlState::DUPLICATE_DATABASE, format!("database \"{to}\" already exists")));
    }
    if tenant.id == ctx.identity.tenant {
        return Err(Error::unsupported("current database cannot be renamed"));
    }
    if tenant.name == DEFAULT_TENANT {
        return Err(Error::unsupported("the default tenant cannot be renamed"));
    }
    not_in_use(ctx, tenant).await?;
    ctx.database.prepare_rename(allowed, tenant).await?;
    put(ctx, allowed, TenantDef { name: to, ..(**tenant).clone() }).await
}

/// COMMENT ON DATABASE.
pub(super) async fn comment(session: &Session, ctx: &QueryContext, name: &str, text: Option<String>) -> Result<()> {
    changes_node(session, "COMMENT ON DATABASE")?;
    let tenant = find(ctx, name)?;
    let allowed = authorize(&ctx.identity, Action::ChangeTenant(&tenant))?;
    put(ctx, allowed, TenantDef { comment: text, ..(*tenant).clone() }).await
}

/// GRANT and REVOKE ON DATABASE. Roles are those that the tenant knows.
pub(super) async fn grant(session: &mut Session, grant: &GrantStatement, databases: &[String]) -> Result<()> {
    changes_node(session, if grant.grant { "GRANT" } else { "REVOKE" })?;
    let ctx = session.write_context()?;
    let (wanted, _) = plain(&grant.privileges, Grantable::Database, "database")?;
    let mut changes = Vec::with_capacity(databases.len());
    let mut may = None;
    for name in databases {
        let old = find(&ctx, name)?;
        may = Some(authorize(&ctx.identity, Action::ChangeTenant(&old))?);
        let role = |role: &String| if role == "public" { Ok(EVERYBODY) } else { role_of(&ctx, &old, role) };
        let roles = grant.roles.iter().map(role).collect::<Result<Vec<_>>>()?;
        let mut tenant = (*old).clone();
        if grant.grant && wanted.has(Privileges::CONNECT) {
            tenant.no_connect.retain(|barred| !roles.contains(barred));
        }
        let given = Given { grant: grant.grant, option: grant.option, cascade: grant.cascade, roles };
        let acl = tenant.acl.unwrap_or_else(|| Acl::usual(Grantable::Database, old.owner));
        tenant.acl = Some(given.apply(acl, old.owner, old.owner, wanted)?);
        changes.push(Op::PutTenant(tenant));
    }
    if let Some(allowed) = may {
        change_meta(&ctx, allowed, changes).await?;
    }
    Ok(())
}

/// True if the role is an operator's.
pub(super) fn is_operator(ctx: &QueryContext, role: &RoleDef) -> bool {
    ctx.meta.roles.values().any(|r| r.id == role.id)
}
