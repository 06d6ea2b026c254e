//! Roles: CREATE, ALTER and DROP ROLE (or USER), GRANT and REVOKE of roles. A role belongs to the tenant it is made in; one
//! that may more than a tenant has, SUPERUSER or CREATEDB, is an operator's and known in every tenant.

use sightline_context::protect::policy::{Bypass, has_bypass, store_unless};
use sightline_macros::boxed;
use std::sync::Arc;

use datafusion::scalar::ScalarValue;
use sightline_context::answer::Notice;
use sightline_context::authorize::default_roles::{self, SUPER_ADMIN, TENANT_ROLES};
use sightline_context::authorize::members::{MANAGE_TENANT, is_of_data, is_sightline_role, roles_of};
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::catalog::objects::predefined_roles;
use sightline_context::query::QueryContext;
use sightline_functions::input::parse_text_styled;
use sightline_storage::catalog::RoleDef;
use sightline_storage::catalog::access::INVALID_GRANT;
use sightline_storage::command::Op;
use sightline_syntax::parser::tenant::{RoleOptions, RoleStatement};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::RoleId;
use sightline_types::password;
use sightline_types::sql_type::SqlType;

use super::tenant::{change_meta, is_operator};
use super::{changes_node, done, names, owned, set};
use crate::answer::Answer;
use crate::session::Session;

pub(super) async fn run(session: &mut Session, statement: &RoleStatement) -> Result<Answer> {
    let ctx = session.write_context()?;
    if let RoleStatement::Create { options, .. } | RoleStatement::Alter { options, .. } = statement
        && options.password.iter().flatten().any(|password| password.reveal().is_empty())
    {
        session.notice(Notice::new(SqlState::new("00000"), "empty string is not a valid password, clearing password"));
    }
    match statement {
        // A dump of a whole server takes an `sl_` role that has members for a user's.
        RoleStatement::Create { name, .. } | RoleStatement::Alter { name, .. }
            if session.restores_roles && find_predefined(&ctx, name).is_some_and(|role| is_sightline_role(role.id)) =>
        {
            session.notice(Notice::new(SqlState::DUPLICATE_OBJECT, format!("role \"{name}\" is predefined, skipping")));
            Ok(done(statement.command()))
        }
        RoleStatement::Create { name, user, options } => {
            // A dump of a whole server creates every role, also the superuser that restores it.
            let is_restorer = session.restores_roles && ctx.identity.superuser && *name == ctx.identity.role_name;
            if is_restorer && *options == RoleOptions::default() {
                let text = format!("role \"{name}\" already exists, skipping");
                session.notice(Notice::new(SqlState::DUPLICATE_OBJECT, text));
            } else {
                let bypass = find_new_bypass(&ctx, None, options)?;
                create(session, &ctx, name, *user, options).await?;
                store_bypass(session, &names::new_name(name)?, bypass).await?;
            }
            Ok(done("CREATE ROLE"))
        }
        RoleStatement::Alter { name, options } => {
            let old = names::role(&ctx, own_name(&ctx, name))?;
            let new = with_options(&ctx, (*old).clone(), options)?;
            let password_only = RoleDef { verifier: old.verifier.clone(), ..new.clone() } == *old;
            let action = if password_only { Action::ChangePassword(&old) } else { Action::ChangeRole(&old, &new) };
            let bypass = find_new_bypass(&ctx, Some(&old), options)?;
            let allowed = authorize(&ctx.identity, action)?;
            if !is_operator(&ctx, &old) && (new.superuser || new.create_db) {
                if session.restores_roles && is_unused(&ctx, &old) {
                    promote_role(session, &ctx, allowed, new).await?;
                    store_bypass(session, &old.name, bypass).await?;
                    return Ok(done("ALTER ROLE"));
                }
                return Err(Error::unsupported(format!("role \"{name}\" belongs to this tenant"))
                    .hint("SUPERUSER and CREATEDB are for operators' roles: CREATE ROLE … SUPERUSER makes one."));
            }
            // Otherwise they would be valid again as soon as LOGIN is.
            if old.login && !new.login && !is_operator(&ctx, &old) {
                session.apply(allowed, sightline_context::login::end_sessions_of(&ctx.snapshot.records, old.id))?;
            }
            put(session, &ctx, allowed, new).await?;
            store_bypass(session, &old.name, bypass).await?;
            Ok(done("ALTER ROLE"))
        }
        RoleStatement::Set { name, change } => {
            let old = names::role(&ctx, own_name(&ctx, name))?;
            // Whoever may change the password may change what the sessions begin with: the role itself, too.
            let allowed = authorize(&ctx.identity, Action::ChangePassword(&old))?;
            let settings = set::changed_defaults(&ctx.settings, &old.settings, change)?;
            put(session, &ctx, allowed, RoleDef { settings, ..(*old).clone() }).await?;
            Ok(done("ALTER ROLE"))
        }
        RoleStatement::Rename { name, to } => {
            let old = names::role(&ctx, name)?;
            let allowed = authorize(&ctx.identity, Action::ChangeRole(&old, &old))?;
            if old.id == ctx.identity.role {
                return Err(Error::unsupported("session user cannot be renamed"));
            }
            let to = new_name(&ctx, to)?;
            put(session, &ctx, allowed, RoleDef { name: to, ..(*old).clone() }).await?;
            Ok(done("ALTER ROLE"))
        }
        RoleStatement::Drop { if_exists, names } => {
            drop(session, &ctx, names, *if_exists).await?;
            Ok(done("DROP ROLE"))
        }
        RoleStatement::Grant { grant, admin, roles, members } => {
            membership(session, &ctx, Membership { grant: *grant, admin: *admin, roles, members }).await?;
            Ok(done(if *grant { "GRANT ROLE" } else { "REVOKE ROLE" }))
        }
    }
}

/// The value of BYPASSRLS, if the options change it. A superuser needs none.
fn find_new_bypass(ctx: &QueryContext, old: Option<&RoleDef>, options: &RoleOptions) -> Result<Option<bool>> {
    let had = old.is_some_and(|old| has_bypass(&ctx.meta, &ctx.snapshot.catalog, old.id));
    let is_superuser = options.superuser.unwrap_or(old.is_some_and(|old| old.superuser));
    let changed = options.bypass_rls.filter(|wanted| *wanted != had && !(*wanted && is_superuser));
    if changed.is_none()
        || ctx.identity.superuser
        || (ctx.identity.owner && old.is_none_or(|old| !old.id.is_operator()))
    {
        return Ok(changed);
    }
    let action = if old.is_some() { "change bypassrls attribute" } else { "create bypassrls users" };
    Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, format!("must be superuser to {action}")))
}

async fn store_bypass(session: &mut Session, name: &str, bypass: Option<bool>) -> Result<()> {
    let Some(bypass) = bypass else { return Ok(()) };
    let ctx = session.write_context()?;
    let role = names::role(&ctx, name)?;
    let allowed = authorize(&ctx.identity, Action::ChangeRole(&role, &role))?;
    let list_ops = |definitions| Vec::from_iter(store_unless(&Bypass {}, !bypass, definitions, role.id.0));
    if role.id.is_operator() {
        return change_meta(&ctx, allowed, list_ops(&ctx.meta.definitions)).await.map(std::mem::drop);
    }
    session.apply(allowed, list_ops(&ctx.snapshot.catalog.definitions))
}

/// Whether nothing refers to a role of the tenant, and it is a member of no other.
fn is_unused(ctx: &QueryContext, role: &RoleDef) -> bool {
    role.member_of.is_empty()
        && ctx.snapshot.catalog.roles.values().all(|other| !other.member_of.contains(&role.id))
        && owned::nothing(ctx, role).is_ok()
}

/// Replaces a role of the tenant with a server-wide one. A dump creates each role without attributes, and adds them afterwards.
async fn promote_role(session: &mut Session, ctx: &QueryContext, allowed: Allowed, role: RoleDef) -> Result<()> {
    changes_node(session, "ALTER ROLE of an operator")?;
    authorize(&ctx.identity, Action::CreateRole(&role))?;
    let old = role.id;
    // If the commit loses a race and the statement runs again, the server-wide role exists already.
    if !ctx.meta.roles.contains_key(&role.name) {
        change_meta(ctx, allowed, vec![Op::CreateRole(RoleDef { id: RoleId(0), ..role })]).await?;
    }
    session.apply(allowed, vec![Op::DropRole(old)])
}

fn own_name<'a>(ctx: &'a QueryContext, name: &'a str) -> &'a str {
    match name {
        "current_user" | "current_role" => &ctx.identity.role_name,
        "session_user" => &ctx.identity.session_user,
        _ => name,
    }
}

/// A name that no role of the tenant and no operator has.
fn new_name(ctx: &QueryContext, name: &str) -> Result<String> {
    let name = names::new_name(name)?;
    if name.starts_with("pg_") || matches!(name.as_str(), "public" | "none") {
        return Err(Error::new(SqlState::RESERVED_NAME, format!("role name \"{name}\" is reserved")));
    }
    if names::role(ctx, &name).is_ok() || find_predefined(ctx, &name).is_some() {
        return Err(Error::new(SqlState::DUPLICATE_OBJECT, format!("role \"{name}\" already exists")));
    }
    Ok(name)
}

fn with_options(ctx: &Arc<QueryContext>, mut role: RoleDef, options: &RoleOptions) -> Result<RoleDef> {
    // A superuser has it, as the catalog shows.
    if let Some(what) = options.unsupported.as_ref().filter(|_| !options.superuser.unwrap_or(role.superuser)) {
        return Err(Error::unsupported(format!("the role option {what} is not supported")));
    }
    if let Some(limit) = options.connection_limit.filter(|l| *l < -1) {
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid connection limit: {limit}")));
    }
    if let Some(password) = &options.password {
        // An empty password is none. But an unset variable in a script must not clear a superuser's, which can turn trust on.
        let may_clear = !role.superuser || role.verifier.is_none();
        let password = password.as_ref().filter(|password| !(may_clear && password.reveal().is_empty()));
        role.verifier = password.map(password::stored).transpose()?;
    }
    if let Some(until) = &options.valid_until {
        role.valid_until = point_in_time(ctx, until)?;
    }
    role.superuser = options.superuser.unwrap_or(role.superuser);
    role.login = options.login.unwrap_or(role.login);
    role.create_role = options.create_role.unwrap_or(role.create_role);
    role.inherit = options.inherit.unwrap_or(role.inherit);
    role.create_db = options.create_db.unwrap_or(role.create_db);
    role.connection_limit = options.connection_limit.unwrap_or(role.connection_limit);
    Ok(role)
}

/// The moment that VALID UNTIL names; none for `infinity`.
fn point_in_time(ctx: &QueryContext, text: &str) -> Result<Option<i64>> {
    match parse_text_styled(&SqlType::TimestampTz, text, ctx.settings.style())? {
        ScalarValue::TimestampMicrosecond(Some(us), _) => Ok(Some(us).filter(|us| *us != i64::MAX)),
        other => Err(Error::internal(format!("a timestamp was read as {other}"))),
    }
}

async fn create(
    session: &mut Session,
    ctx: &Arc<QueryContext>,
    name: &str,
    user: bool,
    options: &RoleOptions,
) -> Result<()> {
    let role = RoleDef {
        id: RoleId(0),
        name: name.to_string(),
        superuser: false,
        login: user,
        create_role: false,
        create_db: false,
        connection_limit: -1,
        settings: Vec::new(),
        verifier: None,
        valid_until: None,
        comment: None,
        member_of: Vec::new(),
        admin_of: Vec::new(),
        inherit: true,
    };
    let role = with_options(ctx, role, options)?;
    let allowed = authorize(&ctx.identity, Action::CreateRole(&role))?;
    let role = RoleDef { name: new_name(ctx, name)?, ..role };
    let name = role.name.clone();
    if role.superuser || role.create_db {
        changes_node(session, "CREATE ROLE of an operator")?;
        change_meta(ctx, allowed, vec![Op::CreateRole(role)]).await?;
    } else {
        session.apply(allowed, vec![Op::CreateRole(role)])?;
    }
    if options.in_roles.is_empty() && options.members.is_empty() {
        return Ok(());
    }
    // It can be named from now on.
    let ctx = session.write_context()?;
    let new = [name];
    let said = Membership { grant: true, admin: false, roles: &options.in_roles, members: &new };
    membership(session, &ctx, said).await?;
    for (member, admin) in &options.members {
        let ctx = session.write_context()?;
        let members = std::slice::from_ref(member);
        membership(session, &ctx, Membership { grant: true, admin: *admin, roles: &new, members }).await?;
    }
    Ok(())
}

async fn put(session: &mut Session, ctx: &Arc<QueryContext>, allowed: Allowed, role: RoleDef) -> Result<()> {
    if is_operator(ctx, &role) {
        changes_node(session, "ALTER ROLE of an operator")?;
        change_meta(ctx, allowed, vec![Op::PutRole(role)]).await?;
        return Ok(());
    }
    session.apply(allowed, vec![Op::PutRole(role)])
}

/// Drops all of the roles or none.
async fn drop(session: &mut Session, ctx: &Arc<QueryContext>, names: &[String], if_exists: bool) -> Result<()> {
    let (mut own, mut operators, mut may) = (Vec::new(), Vec::new(), None);
    for name in names {
        let Some((role, allowed)) = to_drop(session, ctx, name, if_exists)? else { continue };
        may = Some(allowed);
        if is_operator(ctx, &role) { &mut operators } else { &mut own }.push(Op::DropRole(role.id));
    }
    let Some(allowed) = may else { return Ok(()) };
    if !operators.is_empty() {
        changes_node(session, "DROP ROLE of an operator")?;
        if !own.is_empty() {
            return Err(Error::unsupported("roles of operators and of this tenant cannot be dropped by one statement"));
        }
        change_meta(ctx, allowed, operators).await?;
        return Ok(());
    }
    session.apply(allowed, own)
}

/// A role that may be dropped; none if it need not exist and does not.
fn to_drop(
    session: &mut Session,
    ctx: &QueryContext,
    name: &str,
    if_exists: bool,
) -> Result<Option<(Arc<RoleDef>, Allowed)>> {
    if matches!(name, "current_user" | "session_user" | "current_role") {
        let text = "cannot use special role specifier in DROP ROLE";
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, text));
    }
    let role = match names::role(ctx, name) {
        Ok(role) => role,
        Err(e) if if_exists => {
            session.notice(Notice::new(SqlState::new("00000"), format!("{}, skipping", e.message())));
            return Ok(None);
        }
        Err(e) => return Err(e),
    };
    let allowed = authorize(&ctx.identity, Action::ChangeRole(&role, &role))?;
    if role.id == ctx.identity.role {
        return Err(Error::new(SqlState::OBJECT_IN_USE, "current user cannot be dropped"));
    }
    owned::nothing(ctx, &role)?;
    Ok(Some((role, allowed)))
}

/// Roles to be granted or revoked, and what of them.
struct Membership<'a> {
    grant: bool,
    /// With the right to grant them to others, or that right alone to be taken.
    admin: bool,
    roles: &'a [String],
    members: &'a [String],
}

/// GRANT and REVOKE of roles. Those that are about the server's files only superusers give, since these are no tenant's own,
/// where PostgreSQL 15 also lets roles with CREATEROLE do so.
async fn membership(session: &mut Session, ctx: &Arc<QueryContext>, said: Membership<'_>) -> Result<()> {
    let Membership { grant, admin, roles, members } = said;
    let mut given = Vec::with_capacity(roles.len());
    for name in roles {
        let role = find_predefined(ctx, name).map_or_else(|| names::role(ctx, name), |role| Ok(role.clone()))?;
        let allowed = authorize(&ctx.identity, Action::GrantRole(&role, is_admin(ctx, role.id)))?;
        given.push((role, allowed));
    }
    let mut changed: Vec<RoleDef> = Vec::new();
    for member in members {
        let old = names::role(ctx, own_name(ctx, member))?;
        // The membership of a server-wide role counts in every tenant.
        if old.id.is_operator() && given.iter().any(|(role, _)| is_of_data(role.id)) {
            authorize(&ctx.identity, Action::ChangeRole(&old, &old))?;
        }
        let at = changed.iter().position(|r| r.id == old.id).unwrap_or_else(|| {
            changed.push((*old).clone());
            changed.len() - 1
        });
        for (role, _) in &given {
            let known = &mut changed[at];
            let text = format!("role \"{}\" is {{}} member of role \"{}\"", old.name, role.name);
            let (there, may) = (known.member_of.contains(&role.id), known.admin_of.contains(&role.id));
            if !grant && !there {
                session.notice(Notice::warning(SqlState::new("01000"), text.replace("{}", "not a")));
            } else if !grant {
                known.admin_of.retain(|r| *r != role.id);
                known.member_of.retain(|r| admin || *r != role.id);
            } else if there && (may || !admin) {
                session.notice(Notice::new(SqlState::new("00000"), text.replace("{}", "already a")));
            } else {
                may_join(ctx, &old, role)?;
                join(known, role.id, admin);
            }
        }
    }
    let Some((_, allowed)) = given.first() else { return Ok(()) };
    for role in changed {
        put(session, ctx, *allowed, role).await?;
    }
    Ok(())
}

fn join(member: &mut RoleDef, role: RoleId, admin: bool) {
    for list in std::iter::once(&mut member.member_of).chain(admin.then_some(&mut member.admin_of)) {
        if !list.contains(&role) {
            list.push(role);
            list.sort();
        }
    }
}

/// Refuses circles, and what two catalogs would have to know.
fn may_join(ctx: &QueryContext, member: &RoleDef, role: &RoleDef) -> Result<()> {
    if roles_of(&ctx.meta, &ctx.snapshot.catalog, role, false).contains(&member.id) {
        let text = format!("role \"{}\" is a member of role \"{}\"", role.name, member.name);
        return Err(Error::new(INVALID_GRANT, text));
    }
    if find_predefined(ctx, &role.name).is_none() && role.id.is_operator() != member.id.is_operator() {
        let text = "roles of operators and of a tenant cannot be members of each other";
        return Err(Error::unsupported(text).hint("Grant the privileges to a role of the tenant."));
    }
    Ok(())
}

/// Whether the session's role may grant another one because it was granted to it so.
fn is_admin(ctx: &QueryContext, role: RoleId) -> bool {
    let mut all = ctx.meta.roles.values().chain(ctx.snapshot.catalog.roles.values());
    ctx.identity.role == role || all.any(|own| ctx.identity.roles.contains(&own.id) && own.admin_of.contains(&role))
}

/// The predefined role of this name that can be granted, unless a role from an earlier release has the name.
fn find_predefined(ctx: &QueryContext, name: &str) -> Option<&'static Arc<RoleDef>> {
    predefined_roles().iter().find(|r| r.name == name).filter(|_| names::role(ctx, name).is_err())
}

/// `CALL sys.create_default_roles()`. A role that exists stays as it is.
///
/// # Errors
/// 42501 unless the session is the tenant's owner or a superuser; 25001 in a block, if `super_admin` has to be created.
#[boxed]
pub async fn create_default_roles(session: &mut Session) -> Result<Answer> {
    let ctx = session.write_context()?;
    let manager = predefined_roles().iter().find(|role| role.id == MANAGE_TENANT).expect("it is predefined");
    let refusal = || Error::new(SqlState::INSUFFICIENT_PRIVILEGE, "permission denied to create the default roles");
    let allowed = authorize(&ctx.identity, Action::GrantRole(manager, false)).map_err(|_| refusal())?;
    session.writable()?;
    create_super_admin(session, &ctx).await?;
    for name in TENANT_ROLES.into_iter().filter(|name| names::role(&ctx, name).is_ok()) {
        session.notice(Notice::new(SqlState::DUPLICATE_OBJECT, format!("role \"{name}\" already exists, skipping")));
    }
    let mut catalog = (*ctx.snapshot.catalog).clone();
    catalog.next_oid = ctx.database.engine.reserve_oids(&ctx.snapshot, TENANT_ROLES.len() as u32)?;
    session.apply(allowed, default_roles::build_ops(&ctx.meta, &catalog)?)?;
    Ok(done("CALL"))
}

/// Creates the server-wide default role if it is missing and the session is a superuser's.
pub(super) async fn create_super_admin(session: &mut Session, ctx: &QueryContext) -> Result<()> {
    if !ctx.identity.superuser || names::role(ctx, SUPER_ADMIN).is_ok() {
        return Ok(());
    }
    let role = default_roles::define_super_admin();
    let allowed = authorize(&ctx.identity, Action::CreateRole(&role))?;
    changes_node(session, "CREATE ROLE of an operator")?;
    match change_meta(ctx, allowed, vec![Op::CreateRole(role)]).await {
        Err(error) if error.code() != SqlState::DUPLICATE_OBJECT => Err(error),
        _ => Ok(()),
    }
}

/// COMMENT ON ROLE.
pub(super) async fn comment(
    session: &mut Session,
    ctx: &Arc<QueryContext>,
    name: &str,
    text: Option<String>,
) -> Result<()> {
    let old = names::role(ctx, name)?;
    let allowed = authorize(&ctx.identity, Action::ChangeRole(&old, &old))?;
    put(session, ctx, allowed, RoleDef { comment: text, ..(*old).clone() }).await
}
