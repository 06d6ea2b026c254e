//! Tokens with given claims, which a backend hands to its customers' browsers. A token is `slt_<tenant id>.<sealed contents>`.

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use serde::{Deserialize, Serialize};
use sightline_context::catalog::rows::Value;
use sightline_context::database::Database;
use sightline_context::duration::parse_duration_us;
use sightline_context::login::{Claims, Delegation, Login, Method, Scope};
use sightline_context::query::QueryContext;
use sightline_context::registry::FunctionDescriptions;
use sightline_context::stored::{decode_value, encode_value};
use sightline_session::delegation::Delegate;
use sightline_system::functions::{Arg, Function, returns};
use sightline_types::codec::datetime::US_PER_DAY;
use sightline_types::error::Result;
use sightline_types::ids::{RoleId, TenantId};

use crate::credentials::{parse_scope, report_invalid};
use crate::realm::{Proof, Realm};
use crate::revocation::is_current;

const PREFIX: &str = "slt_";
pub const LIFETIME_DEFAULT: &str = "15 minutes";
/// A single token cannot be revoked.
const LIFETIME_US_MAX: i64 = US_PER_DAY;

pub(crate) const FUNCTIONS: &[Function] =
    &[Function::new("create_token", &[Arg::Text; 4], returns::text, create_token).required(2)];

pub(crate) const DESCRIPTIONS: FunctionDescriptions = FunctionDescriptions(&[(
    "create_token(role, claims [, valid_for, scope])",
    "A [bearer token](authentication.md#tokens-and-urls-for-customers) for a role with these JSON claims. It lasts 15 \
     minutes by default, and at most 24 hours. The scope is `endpoints` (the default), `read`, `write` or `ingest`.",
)]);

#[derive(Serialize, Deserialize)]
struct Contents {
    scope: Scope,
    claims: Claims,
    expires_us: i64,
    delegation: Delegation,
}

fn describe_purpose(tenant: TenantId) -> Vec<u8> {
    format!("token of tenant {}", tenant.0).into()
}

/// `create_token(role, claims [, valid_for [, scope]])`.
fn create_token(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let [role, claims, lifetime, scope] = [0, 1, 2, 3].map(|at| args.get(at).and_then(Value::text));
    let Delegate { claims, delegation, .. } =
        Delegate::authorize(ctx, role.unwrap_or_default(), claims.unwrap_or_default())?;
    let lifetime_us = parse_duration_us(lifetime.unwrap_or(LIFETIME_DEFAULT))?;
    if !(1..=LIFETIME_US_MAX).contains(&lifetime_us) {
        return Err(
            report_invalid("valid_for must be positive, and at most 24 hours").hint("An API key can last longer.")
        );
    }
    let scope = scope.unwrap_or(Scope::Endpoints.name());
    // With the scope `all` it could create a key, and so outlive itself.
    let scope = parse_scope(scope).ok().filter(|scope| *scope != Scope::All).ok_or_else(|| {
        report_invalid(format!("a token cannot have the scope \"{scope}\""))
            .hint("Use endpoints, read, write or ingest.")
    })?;
    let (tenant, expires_us) = (ctx.identity.tenant, ctx.database.engine.clock().now_us() + lifetime_us);
    let contents = encode_value(&Contents { scope, claims, expires_us, delegation });
    let sealed = ctx.database.options.secret_key.sealed(&describe_purpose(tenant), contents.to_vec())?;
    Ok(format!("{PREFIX}{}.{}", tenant.0, BASE64_URL_SAFE_NO_PAD.encode(sealed)).into())
}

/// The tenant that a text names, if it has the form of such a token.
pub fn read_tenant(token: &str) -> Option<TenantId> {
    token.strip_prefix(PREFIX)?.split_once('.')?.0.parse().ok().map(TenantId)
}

/// None unless the text is a current token of this tenant.
///
/// # Errors
/// XX001 if stored state is damaged.
pub fn verify(database: &Database, realm: &Realm, token: &str) -> Result<Option<Proof>> {
    let sealed = token.strip_prefix(&format!("{PREFIX}{}.", realm.tenant().0));
    let sealed = sealed.and_then(|text| BASE64_URL_SAFE_NO_PAD.decode(text).ok());
    let opened = sealed.and_then(|bytes| database.options.secret_key.opened(&describe_purpose(realm.tenant()), bytes));
    let Some(opened) = opened else { return Ok(None) };
    let Contents { scope, claims, expires_us, delegation } = decode_value(&opened)?;
    let Some(role) = realm.find_role_by_id(RoleId(delegation.role)).cloned() else { return Ok(None) };
    let (expires_us, delegation) = (Some(expires_us), Some(delegation));
    let login = Login { method: Method::Token, scope, claims, expires_us, delegation, ..Login::default() };
    Ok(is_current(realm, &login)?.then_some(Proof { role, login }))
}
