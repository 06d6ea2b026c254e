//! `sys.network_policies`.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, SystemRelation};
use sightline_context::stored::{Stored, decode_value};
use sightline_storage::catalog::Definition;
use sightline_types::error::Result;

use super::policy::{Policy, list_subjects};
use super::statement::Scope;

pub(super) const RELATION: SystemRelation = SystemRelation::declare(
    Exposure::Nothing,
    "15260\tsys\tnetwork_policies\tv
    policy_id:oid            The policy's OID.
    name:name                The policy's name.
    server_wide:bool         True for a policy FOR SERVER, false for one of the tenant.
    allowed:_text            The addresses and ranges of ALLOW.
    denied:_text             The addresses and ranges of DENY, which takes precedence.
    allowed_countries:_text  The country codes of ALLOW COUNTRIES.
    denied_countries:_text   The country codes of DENY COUNTRIES.
    assigned_to:_text        Where it applies: `server`, `tenant NAME` or `role NAME`.",
    build,
    "Network policies and their assignments. The tenant's owner sees those of the tenant, a superuser also the server's.",
);

fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let identity = &ctx.identity;
    let scopes = [(Scope::Server, identity.superuser), (Scope::Tenant, identity.superuser || identity.owner)];
    relation.of(scopes.into_iter().filter(|(_, visible)| *visible).flat_map(|(scope, _)| {
        scope.definitions(ctx).list_kind(Policy::KIND).map(move |definition| build_row(ctx, scope, definition))
    }))
}

fn build_row(ctx: &QueryContext, scope: Scope, definition: &Definition) -> Result<Vec<Value>> {
    let Policy { allow, deny, allow_countries, deny_countries } = decode_value(&definition.value)?;
    let subjects = list_subjects(scope.definitions(ctx), definition.id)?;
    let subjects = subjects.into_iter().map(|subject| scope.describe_subject(ctx, subject)).collect::<Vec<_>>();
    Ok(vec![
        definition.id.into(),
        Value::from(&definition.name),
        (scope == Scope::Server).into(),
        allow.into(),
        deny.into(),
        allow_countries.into(),
        deny_countries.into(),
        subjects.into(),
    ])
}
