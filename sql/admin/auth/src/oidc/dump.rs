//! Identity providers in a dump.

use serde_json::Value;
use sightline_context::catalog::dump::DumpedStatement;
use sightline_context::catalog::objects::schema_name;
use sightline_context::query::QueryContext;
use sightline_context::stored::{Stored, decode_value};
use sightline_storage::catalog::TableDef;
use sightline_syntax::parser::object::literal;
use sightline_syntax::words::{ident, qualified_ident};
use sightline_types::error::Result;
use sightline_types::ids::ObjectId;

use super::provider::{Provider, find_own_role};

pub(super) fn list_statements(ctx: &QueryContext, table: Option<&TableDef>) -> Result<Vec<DumpedStatement>> {
    let is_wanted = table.is_none() && (ctx.identity.superuser || ctx.identity.owner);
    let providers = ctx.snapshot.catalog.definitions.list_kind(Provider::KIND).filter(|_| is_wanted);
    providers
        .map(|definition| {
            let (name, options) = (ident(&definition.name), write_options(ctx, decode_value(&definition.value)?));
            Ok(format!("CREATE IDENTITY PROVIDER {name} TYPE oidc WITH ({options})").into())
        })
        .collect()
}

fn write_options(ctx: &QueryContext, provider: Provider) -> String {
    let catalog = &ctx.snapshot.catalog;
    let find_role_name = |oid: u32| find_own_role(catalog, oid).map(|role| role.name.clone());
    let roles = provider.mapping.into_iter().filter_map(|(value, role)| Some((value, find_role_name(role)?)));
    let texts = [
        ("issuer", Some(provider.issuer)),
        ("audience", Some(provider.audience)),
        ("client_id", provider.client_id),
        ("redirect_uri", provider.redirect_uri),
        ("scopes", provider.scopes),
        ("roles_claim", provider.roles_claim),
        ("roles", Some(write_pairs(roles))),
        ("default_role", provider.default_role.and_then(find_role_name)),
        ("claims", provider.claims.map(write_pairs)),
    ];
    let texts = texts.into_iter().filter_map(|(key, text)| Some(format!("{key} = {}", literal(&text?))));
    let secret = provider.client_secret.and_then(|oid| {
        let secret = catalog.object(ObjectId(oid))?;
        Some(format!("client_secret = SECRET {}", qualified_ident(schema_name(ctx, secret.schema.0)?, &secret.name)))
    });
    texts.chain(secret).collect::<Vec<_>>().join(", ")
}

/// A JSON object in the order of the pairs.
fn write_pairs(pairs: impl IntoIterator<Item = (String, String)>) -> String {
    let members = pairs.into_iter().map(|(key, value)| format!("{}:{}", Value::from(key), Value::from(value)));
    format!("{{{}}}", members.collect::<Vec<_>>().join(","))
}
