//! CREATE, ALTER and DROP QUOTA, and the prices of a tenant.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::catalog::objects::find_visible_tenant;
use sightline_context::query::QueryContext;
use sightline_context::stored::{Stored, decode_value, encode_value};
use sightline_session::answer::Answer;
use sightline_session::session::Session;
use sightline_session::statement::{change_meta, changes_node, done, names, require_level};
use sightline_storage::catalog::{Definition, Definitions};
use sightline_storage::cluster::SOURCES_LEVEL;
use sightline_storage::command::Op;
use sightline_syntax::parser::feature::FeatureStatement;
use sightline_syntax::parser::feature::quota::{QuotaClauses, QuotaStatement, Targets};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TenantId;
use sightline_types::privileges::privilege;

use crate::Quotas;
use crate::definition::{Key, Period, Quota, Resource, Unit, Window, invalid, name_metric, parse_metric};
use crate::prices::Prices;

/// Each statement of a role checks all of its windows, under a lock.
const TENANT_QUOTAS_MAX: usize = 100;
const WINDOWS_MAX: usize = 32;

/// Where a quota is stored.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Scope {
    /// The operator's quotas, on tenants.
    Server,
    /// A tenant's quotas, on its roles.
    Tenant,
}

impl Scope {
    fn of(targets: &Targets) -> Scope {
        if matches!(targets, Targets::Roles(_)) { Scope::Tenant } else { Scope::Server }
    }

    fn select(self, ctx: &QueryContext) -> &Definitions {
        match self {
            Scope::Server => &ctx.meta.definitions,
            Scope::Tenant => &ctx.snapshot.catalog.definitions,
        }
    }

    fn authorize(self, ctx: &QueryContext) -> Result<Allowed> {
        match (self, ctx.meta.tenant(ctx.identity.tenant)) {
            (Scope::Tenant, Some(tenant)) => {
                let refusal = "must be owner of the database to change the quotas of its roles";
                authorize(&ctx.identity, Action::ActFor(tenant.owner, refusal))
            }
            _ => authorize(&ctx.identity, Action::ChangeCluster)
                .map_err(|_| privilege("must be superuser to change the quotas or prices of tenants")),
        }
    }
}

pub(crate) async fn run_statement(session: &mut Session, statement: &QuotaStatement) -> Result<Answer> {
    let ctx = session.write_context()?;
    let change = match statement {
        QuotaStatement::Create { name, or_replace, if_not_exists, clauses } => {
            match create_quota(&ctx, name, *or_replace, clauses) {
                Err(error) if *if_not_exists && error.code() == SqlState::DUPLICATE_OBJECT => Err(error),
                change => Ok(change?),
            }
        }
        QuotaStatement::Alter { name, if_exists, clauses } => match find_quota(&ctx, name) {
            Err(error) if *if_exists => Err(error),
            found => Ok(alter_quota(&ctx, found?, clauses)?),
        },
        QuotaStatement::Drop { name, if_exists } => match find_quota(&ctx, name) {
            Err(error) if *if_exists => Err(error),
            found => Ok(found.map(|(scope, old)| (scope, Op::DropDefinition(old.id)))?),
        },
        QuotaStatement::Prices { tenant, prices } => Ok((Scope::Server, set_prices(&ctx, tenant, prices.as_deref())?)),
    };
    match change {
        Ok((scope @ Scope::Tenant, op)) => session.apply(scope.authorize(&ctx)?, vec![op])?,
        Ok((scope @ Scope::Server, op)) => {
            let allowed = scope.authorize(&ctx)?;
            changes_node(session, statement.command())?;
            change_meta(&ctx, allowed, vec![op]).await?;
        }
        Err(skipped) => session.notice(Notice::new(SqlState::new("00000"), format!("{}, skipping", skipped.message()))),
    }
    Ok(done(statement.command()))
}

/// A superuser finds the operator's quota first, so that a tenant cannot hide it behind one of the same name. Others find it
/// only if it applies to their tenant.
fn find_quota(ctx: &QueryContext, name: &str) -> Result<(Scope, Arc<Definition>)> {
    let find_in = |scope: Scope| Some((scope, scope.select(ctx).get(Quota::KIND, 0, name)?.clone()));
    let applies = |_: &(Scope, Arc<Definition>)| {
        let operators = Quotas::of(&ctx.database).index.lock().list_for_tenant(&ctx.meta, ctx.identity.tenant);
        operators.is_ok_and(|all| all.iter().any(|named| *named.name == *name))
    };
    let found = match ctx.identity.superuser {
        true => find_in(Scope::Server).or_else(|| find_in(Scope::Tenant)),
        false => find_in(Scope::Tenant).or_else(|| find_in(Scope::Server).filter(applies)),
    };
    found.ok_or_else(|| Error::new(SqlState::UNDEFINED_OBJECT, format!("quota \"{name}\" does not exist")))
}

fn report_duplicate(name: &str) -> Error {
    Error::new(SqlState::DUPLICATE_OBJECT, format!("quota \"{name}\" already exists"))
}

fn create_quota(ctx: &QueryContext, name: &str, or_replace: bool, clauses: &QuotaClauses) -> Result<(Scope, Op)> {
    let scope = clauses.targets.as_ref().map_or(Scope::Server, |(_, targets)| Scope::of(targets));
    scope.authorize(ctx)?;
    let (name, definitions) = (names::new_name(name)?, scope.select(ctx));
    let old = Quota::find(definitions, 0, &name)?;
    if old.is_some() && !or_replace || old.is_none() && ctx.identity.superuser && find_quota(ctx, &name).is_ok() {
        return Err(report_duplicate(&name));
    }
    if old.is_none() && scope == Scope::Tenant && definitions.list_kind(Quota::KIND).count() >= TENANT_QUOTAS_MAX {
        let message = format!("a database can have at most {TENANT_QUOTAS_MAX} quotas");
        return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
    }
    let mut quota = Quota {
        id: old.map_or_else(|| uuid::Uuid::new_v4().as_u64_pair().1, |old| old.id),
        keyed_by: if scope == Scope::Server { Key::Tenant } else { Key::Role },
        claim: None,
        windows: Vec::new(),
        limits: BTreeMap::new(),
        is_for_all: false,
        tenants: BTreeSet::new(),
        roles: BTreeSet::new(),
    };
    apply_clauses(ctx, scope, &mut quota, clauses)?;
    Ok((scope, quota.put(definitions, 0, &name)))
}

fn alter_quota(
    ctx: &QueryContext,
    (scope, old): (Scope, Arc<Definition>),
    clauses: &QuotaClauses,
) -> Result<(Scope, Op)> {
    scope.authorize(ctx)?;
    let mut quota = decode_value(&old.value)?;
    apply_clauses(ctx, scope, &mut quota, clauses)?;
    let name = match clauses.new_name.as_deref().map(names::new_name).transpose()? {
        Some(name) if find_quota(ctx, &name).is_ok() => return Err(report_duplicate(&name)),
        Some(name) => name,
        None => old.name.clone(),
    };
    Ok((scope, Op::PutDefinition(Definition { name, value: encode_value(&quota), ..Definition::clone(&old) })))
}

fn apply_clauses(ctx: &QueryContext, scope: Scope, quota: &mut Quota, clauses: &QuotaClauses) -> Result<()> {
    quota.keyed_by = match clauses.keyed_by {
        Some("TENANT") => Key::Tenant,
        Some("ROLE") => Key::Role,
        Some("KEY") => Key::Credential,
        Some("CLAIM") => Key::Claim,
        Some(_) => Key::User,
        None => quota.keyed_by,
    };
    if clauses.claim.as_deref() == Some("") {
        return Err(invalid("the name of a claim cannot be empty"));
    }
    if clauses.keyed_by.is_some() {
        quota.claim.clone_from(&clauses.claim);
    }
    if matches!(quota.keyed_by, Key::Credential | Key::Claim) {
        require_level(ctx, SOURCES_LEVEL, "a quota by key or claim")?;
    }
    set_windows(quota, clauses)?;
    set_limits(quota, clauses)?;
    if scope == Scope::Tenant && quota.limits.contains_key(&Resource::Storage) {
        return Err(invalid("storage can be limited only for a tenant"));
    }
    if quota.windows.is_empty() && quota.limits.is_empty() {
        return Err(Error::new(SqlState::new("42P17"), "a quota needs at least one limit")
            .hint("Add FOR … MAX (…) or LIMIT (…)."));
    }
    match &clauses.targets {
        Some((_, targets)) if Scope::of(targets) != scope => {
            Err(Error::new(SqlState::WRONG_OBJECT_TYPE, "a quota applies either to tenants or to roles"))
        }
        Some((verb, targets)) => set_targets(ctx, quota, verb, targets),
        None => Ok(()),
    }
}

fn report_repeated(what: &str) -> Error {
    Error::new(SqlState::SYNTAX_ERROR, format!("{what} is specified more than once"))
}

/// Clauses with equal intervals are merged.
fn set_windows(quota: &mut Quota, clauses: &QuotaClauses) -> Result<()> {
    let mut given = BTreeSet::new();
    for (interval, maxima) in &clauses.windows {
        let period = Period::parse(interval)?;
        for (name, value) in maxima {
            let metric = parse_metric(name)?;
            if !given.insert((period, metric)) {
                return Err(report_repeated(&format!("{} for {period}", name_metric(metric))));
            }
            quota.windows.retain(|window| (window.period, window.metric) != (period, metric));
            if let Some(value) = value {
                quota.windows.push(Window { period, metric, max: Unit::of(metric).parse(name, value)? });
            }
            if quota.windows.len() > WINDOWS_MAX {
                let message = format!("a quota can have at most {WINDOWS_MAX} maximums");
                return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
            }
        }
    }
    quota.windows.sort_by_key(|window| (window.period, window.metric));
    Ok(())
}

fn set_limits(quota: &mut Quota, clauses: &QuotaClauses) -> Result<()> {
    let mut given = BTreeSet::new();
    for (name, value) in clauses.limits.iter().flatten() {
        let resource = Resource::parse(name)?;
        if !given.insert(resource) {
            return Err(report_repeated(name));
        }
        match value.as_deref().map(|value| resource.unit().parse(name, value)).transpose()? {
            Some(0) if resource == Resource::ConcurrentQueries => {
                return Err(invalid(format!("{name} must be at least 1")));
            }
            Some(max) => quota.limits.insert(resource, max),
            None => quota.limits.remove(&resource),
        };
    }
    Ok(())
}

fn set_targets(ctx: &QueryContext, quota: &mut Quota, verb: &str, targets: &Targets) -> Result<()> {
    let is_for_all = match targets {
        Targets::AllTenants => true,
        Targets::Roles(names) => names.iter().any(|name| name == "public"),
        Targets::Tenants(_) => false,
    };
    if verb == "TO" {
        (quota.is_for_all, quota.tenants, quota.roles) = (is_for_all, BTreeSet::new(), BTreeSet::new());
    } else if is_for_all || quota.is_for_all {
        return Err(invalid("ADD and DROP change only a list of tenants or roles").hint("Use TO."));
    }
    let (stored, ids): (_, Result<Vec<u32>>) = match targets {
        Targets::Tenants(all) => {
            (&mut quota.tenants, all.iter().map(|name| Ok(resolve_tenant(ctx, name)?.0)).collect())
        }
        Targets::Roles(all) if !is_for_all => {
            (&mut quota.roles, all.iter().map(|name| Ok(names::owner(ctx, name)?.0)).collect())
        }
        Targets::Roles(_) | Targets::AllTenants => return Ok(()),
    };
    for id in ids? {
        if verb == "DROP" {
            stored.remove(&id)
        } else {
            stored.insert(id)
        };
    }
    Ok(())
}

fn resolve_tenant(ctx: &QueryContext, name: &str) -> Result<TenantId> {
    let missing = || Error::new(SqlState::INVALID_CATALOG_NAME, format!("database \"{name}\" does not exist"));
    find_visible_tenant(ctx, name).map(|tenant| tenant.id).ok_or_else(missing)
}

fn set_prices(ctx: &QueryContext, tenant: &str, json: Option<&str>) -> Result<Op> {
    Scope::Server.authorize(ctx)?;
    let tenant = resolve_tenant(ctx, tenant)?;
    let mut prices = Prices::load(&ctx.meta, tenant)?;
    prices.add_list(json.unwrap_or("{}"), ctx.database.engine.clock().now_us())?;
    Ok(prices.put(&ctx.meta.definitions, tenant.0, ""))
}
