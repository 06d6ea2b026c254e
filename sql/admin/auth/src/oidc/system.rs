//! `sys.identity_providers`.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::login::Claims;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, SystemRelation};
use sightline_context::stored::{Stored, decode_value};
use sightline_storage::catalog::Definition;
use sightline_types::error::Result;
use sightline_types::ids::ObjectId;

use super::discovery::Issuers;
use super::provider::{Provider, find_own_role};

pub(super) const RELATION: SystemRelation = SystemRelation::declare(
    Exposure::Nothing,
    "15261\tsys\tidentity_providers\tv
    provider_id:oid              The provider's OID.
    name:name                    The provider's name.
    type:text                    Always `oidc`.
    issuer:text                  The issuer URL that tokens must name.
    audience:text                The audience that tokens must name.
    client_id:text               The OAuth client ID in effect.
    client_secret:name           The name of the secret, never its value; NULL if there is none.
    redirect_uri:text            Where the provider sends a browser after a login; NULL if not set.
    scopes:text                  The scopes that a login requests.
    roles_claim:text             The claim whose values select the role.
    roles:jsonb                  Pairs of a claim value and a role. The first match counts.
    default_role:name            The role if no pair matches; NULL if there is none.
    claims:jsonb                 Maps names for `sys.claim` to token claims; NULL for all about the user.
    keys_fetched_at:timestamptz  When this node fetched the signing keys; NULL if it has none.
    last_error:text              Why this node could not fetch them, or NULL.",
    build,
    "Identity providers, with this node's last attempt to fetch their keys. For the tenant's owner.",
);

fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let is_visible = ctx.identity.superuser || ctx.identity.owner;
    let providers = ctx.snapshot.catalog.definitions.list_kind(Provider::KIND).filter(|_| is_visible);
    relation.of(providers.map(|definition| build_row(ctx, definition)))
}

fn build_row(ctx: &QueryContext, definition: &Definition) -> Result<Vec<Value>> {
    let (catalog, provider) = (&ctx.snapshot.catalog, decode_value::<Provider>(&definition.value)?);
    let find_role_name = |oid: u32| find_own_role(catalog, oid).map(|role| role.name.clone());
    // An array, because `jsonb` would sort the keys of an object and the order counts.
    let roles = provider.mapping.iter().map(|(value, role)| (value, find_role_name(*role))).collect::<Vec<_>>();
    let secret = provider.client_secret.and_then(|oid| catalog.object(ObjectId(oid)));
    let claims = provider.claims.as_ref().map(|claims| claims.iter().cloned().collect::<Claims>());
    let state = ctx.database.extension::<Issuers>().read_state(&provider.issuer);
    Ok(vec![
        definition.id.into(),
        Value::from(&definition.name),
        "oidc".into(),
        Value::from(&provider.issuer),
        Value::from(&provider.audience),
        provider.client_id().to_string().into(),
        secret.map(|secret| &secret.name).into(),
        provider.redirect_uri.as_ref().into(),
        provider.scopes().to_string().into(),
        provider.roles_claim().to_string().into(),
        Value::json(&roles),
        provider.default_role.and_then(find_role_name).into(),
        claims.map(|claims| Value::json(&claims)).into(),
        state.metadata.map(|metadata| metadata.fetched_us).into(),
        state.error.into(),
    ])
}
