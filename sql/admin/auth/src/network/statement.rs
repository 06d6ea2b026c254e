//! CREATE, ALTER and DROP NETWORK POLICY, and `ALTER … SET network_policy`.

use std::sync::Arc;

use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::catalog::objects::find_visible_tenant;
use sightline_context::catalog::objects::role_name;
use sightline_context::query::QueryContext;
use sightline_context::stored::{Stored, decode_value};
use sightline_session::answer::Answer;
use sightline_session::session::Session;
use sightline_session::statement::{change_meta, changes_node, done, names};
use sightline_storage::catalog::{Definition, Definitions};
use sightline_storage::command::Op;
use sightline_syntax::parser::feature::FeatureStatement;
use sightline_syntax::parser::feature::network::{
    AddressRules, NetworkPolicyStatement, PolicyAction, PolicyAssignment, Target,
};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TenantId;
use sightline_types::privileges::privilege;

use super::Network;
use super::policy::{Assignment, Policy, WHOLE, list_subjects};

/// The catalog that holds a policy and its assignments.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    Server,
    Tenant,
}

impl Scope {
    pub(super) fn definitions(self, ctx: &QueryContext) -> &Definitions {
        match self {
            Scope::Server => &ctx.meta.definitions,
            Scope::Tenant => &ctx.snapshot.catalog.definitions,
        }
    }

    fn find_policy<'a>(self, ctx: &'a QueryContext, name: &str) -> Option<&'a Arc<Definition>> {
        self.definitions(ctx).get(Policy::KIND, WHOLE, name)
    }

    /// The scope of the policy that a name refers to: the tenant's own comes first.
    fn resolve(ctx: &QueryContext, name: &str) -> Scope {
        let exists = |scope: Scope| scope.find_policy(ctx, name).is_some();
        if ctx.identity.superuser && !exists(Scope::Tenant) && exists(Scope::Server) {
            Scope::Server
        } else {
            Scope::Tenant
        }
    }

    /// Whether an assignment to this subject covers the session.
    fn covers_session(self, ctx: &QueryContext, subject: u32) -> bool {
        let session = &ctx.limits.0.info;
        subject == WHOLE || subject == session.role.0 || (self == Scope::Server && subject == session.tenant.0)
    }

    /// Names a subject, as in `role alice`.
    pub(super) fn describe_subject(self, ctx: &QueryContext, subject: u32) -> String {
        match (self, ctx.meta.tenant(TenantId(subject))) {
            (Scope::Server, _) if subject == WHOLE => "server".to_string(),
            (Scope::Tenant, _) if subject == WHOLE => format!("tenant {}", ctx.identity.tenant_name),
            (Scope::Server, Some(tenant)) => format!("tenant {}", tenant.name),
            _ => format!("role {}", role_name(ctx, subject)),
        }
    }
}

/// Checks that the role is a superuser or owns the tenant.
pub(crate) fn authorize_owner(ctx: &QueryContext, what: &str) -> Result<Allowed> {
    let refusal = format!("must be owner of database {} to manage {what}", ctx.identity.tenant_name);
    let tenant = ctx.meta.tenant(ctx.identity.tenant).ok_or_else(|| privilege(&refusal))?;
    authorize(&ctx.identity, Action::ActFor(tenant.owner, &refusal))
}

/// Returns the error, or with IF [NOT] EXISTS reports it as a notice.
pub(crate) fn skip_or_fail(session: &mut Session, conditional: bool, error: Error) -> Result<()> {
    if !conditional {
        return Err(error);
    }
    let code = if error.code() == SqlState::DUPLICATE_OBJECT { error.code() } else { SqlState::new("00000") };
    session.notice(Notice::new(code, format!("{}, skipping", error.message())));
    Ok(())
}

pub(super) async fn run(session: &mut Session, statement: &dyn FeatureStatement) -> Result<Answer> {
    let ctx = session.write_context()?;
    let allowed = authorize_owner(&ctx, "network policies")?;
    let (scope, ops) = match (statement.downcast::<NetworkPolicyStatement>(), statement.downcast()) {
        (Some(definition), _) => plan_definition(session, &ctx, definition)?,
        (_, Some(assignment)) => plan_assignment(&ctx, assignment)?,
        _ => return Err(Error::internal("not a statement about network policies")),
    };
    if scope == Scope::Tenant {
        session.apply(allowed, ops)?;
    } else if !ops.is_empty() {
        changes_node(session, &format!("{} with a server-wide network policy", statement.command()))?;
        change_meta(&ctx, allowed, ops).await?;
    }
    Ok(done(statement.command()))
}

fn require_superuser(ctx: &QueryContext) -> Result<()> {
    match ctx.identity.superuser {
        true => Ok(()),
        false => Err(privilege("must be superuser to manage server-wide network policies")),
    }
}

fn missing(name: &str) -> Error {
    Error::new(SqlState::UNDEFINED_OBJECT, format!("network policy \"{name}\" does not exist"))
}

fn duplicate(name: &str) -> Error {
    Error::new(SqlState::DUPLICATE_OBJECT, format!("network policy \"{name}\" already exists"))
}

/// Raises a policy's version, so that a concurrent ALTER, DROP or assignment of it conflicts.
fn touch(policy: &Definition) -> Op {
    Op::PutDefinition(policy.clone())
}

fn build_policy(ctx: &QueryContext, written: &AddressRules) -> Result<Policy> {
    let policy = Policy::new(written)?;
    if policy.has_countries() && ctx.database.extension::<Network>().countries().is_none() {
        return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "COUNTRIES needs the setting geoip_file")
            .hint("Set it to a country database in MaxMind's format, on every node."));
    }
    Ok(policy)
}

fn refuse_lockout(ctx: &QueryContext, name: &str, policy: &Policy) -> Result<()> {
    let Some(address) = ctx.limits.peer().map(|peer| peer.ip().to_canonical()).or(ctx.login().address) else {
        return Ok(());
    };
    if ctx.database.extension::<Network>().admits(&policy.parse_rules()?, address) {
        return Ok(());
    }
    let message = format!("network policy \"{name}\" would reject the address of this session, {address}");
    Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        .hint("Allow that address, or connect from one that the policy allows."))
}

fn plan_definition(
    session: &mut Session,
    ctx: &QueryContext,
    statement: &NetworkPolicyStatement,
) -> Result<(Scope, Vec<Op>)> {
    let NetworkPolicyStatement { name, server_wide, conditional, action } = statement;
    let scope = match action {
        _ if *server_wide => require_superuser(ctx).map(|()| Scope::Server)?,
        PolicyAction::Create(_) => Scope::Tenant,
        _ => Scope::resolve(ctx, name),
    };
    let definitions = scope.definitions(ctx);
    let ops = match (action, scope.find_policy(ctx, name)) {
        (PolicyAction::Create(written), None) => {
            vec![build_policy(ctx, written)?.put(definitions, WHOLE, &names::new_name(name)?)]
        }
        (PolicyAction::Create(_), Some(_)) => skip_or_fail(session, *conditional, duplicate(name)).map(|()| vec![])?,
        (_, None) => skip_or_fail(session, *conditional, missing(name)).map(|()| vec![])?,
        (PolicyAction::Replace(written), Some(old)) => {
            let policy = build_policy(ctx, written)?;
            if list_subjects(definitions, old.id)?.into_iter().any(|subject| scope.covers_session(ctx, subject)) {
                refuse_lockout(ctx, name, &policy)?;
            }
            vec![policy.put(definitions, WHOLE, name)]
        }
        (PolicyAction::Rename(to), Some(_)) if scope.find_policy(ctx, to).is_some() => return Err(duplicate(to)),
        (PolicyAction::Rename(to), Some(old)) => {
            vec![Op::PutDefinition(Definition { name: names::new_name(to)?, ..Definition::clone(old) })]
        }
        (PolicyAction::Drop, Some(old)) => {
            if let Some(subject) = list_subjects(definitions, old.id)?.first() {
                let message = format!("cannot drop network policy \"{name}\" because it is in use");
                return Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message)
                    .detail(format!("It is assigned to {}.", scope.describe_subject(ctx, *subject)))
                    .hint("Remove the assignment with RESET network_policy."));
            }
            vec![touch(old), Op::DropDefinition(old.id)]
        }
    };
    Ok((scope, ops))
}

/// The catalog and the subject of an assignment.
fn resolve_target(ctx: &QueryContext, PolicyAssignment { target, policy }: &PolicyAssignment) -> Result<(Scope, u32)> {
    Ok(match target {
        Target::Server => (Scope::Server, WHOLE),
        Target::Role(name) => {
            let role = names::owner(ctx, name)?;
            (if role.is_operator() { Scope::Server } else { Scope::Tenant }, role.0)
        }
        Target::Tenant { name, .. } => {
            let name = name.as_ref().unwrap_or(&ctx.identity.tenant_name);
            let unknown = || Error::new(SqlState::INVALID_CATALOG_NAME, format!("database \"{name}\" does not exist"));
            let tenant = find_visible_tenant(ctx, name).ok_or_else(unknown)?.id;
            // A tenant can have two policies: its own, and one from the operator.
            let is_assigned =
                |scope: Scope, subject| scope.definitions(ctx).get(Assignment::KIND, subject, "").is_some();
            let is_own = match policy {
                Some(policy) => Scope::resolve(ctx, policy) == Scope::Tenant,
                None => is_assigned(Scope::Tenant, WHOLE) || !is_assigned(Scope::Server, tenant.0),
            };
            if is_own && tenant == ctx.identity.tenant { (Scope::Tenant, WHOLE) } else { (Scope::Server, tenant.0) }
        }
    })
}

fn plan_assignment(ctx: &QueryContext, statement: &PolicyAssignment) -> Result<(Scope, Vec<Op>)> {
    let (scope, subject) = resolve_target(ctx, statement)?;
    if scope == Scope::Server {
        require_superuser(ctx)?;
    }
    let definitions = scope.definitions(ctx);
    let Some(name) = &statement.policy else {
        let old = definitions.get(Assignment::KIND, subject, "");
        return Ok((scope, old.map(|old| Op::DropDefinition(old.id)).into_iter().collect()));
    };
    let policy = scope.find_policy(ctx, name).ok_or_else(|| match (scope, Scope::resolve(ctx, name)) {
        (Scope::Server, _) => missing(name)
            .hint("The server, other tenants and server-wide roles need a policy that was created FOR SERVER."),
        (Scope::Tenant, Scope::Server) => missing(name).hint("A tenant's role needs a policy of that tenant."),
        (Scope::Tenant, Scope::Tenant) => missing(name),
    })?;
    // A tenant's own policy does not bind a superuser, who must be able to restore it from any address.
    let is_restored = scope == Scope::Tenant && ctx.limits.0.info.superuser && ctx.settings.restores_dump();
    if scope.covers_session(ctx, subject) && !is_restored {
        refuse_lockout(ctx, name, &decode_value(&policy.value)?)?;
    }
    Ok((scope, vec![touch(policy), Assignment { policy: policy.id }.put(definitions, subject, "")]))
}
