//! Credentials that a tenant's owner issues for another role, with claims of its choice. They are stored nowhere.

use std::sync::Arc;

use serde_json::Value as Json;
use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::rows::Value;
use sightline_context::database::{find_role, identity_of};
use sightline_context::digest::identity;
use sightline_context::login::{Claims, Delegation, Method, make_logout_key};
use sightline_context::protect::policy::has_bypass;
use sightline_context::query::QueryContext;
use sightline_storage::catalog::{MetaCatalog, RoleDef};
use sightline_storage::cluster::SOURCES_LEVEL;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::RoleId;
use sightline_types::privileges::privilege;

use crate::statement::require_level;

/// Claims are part of signed addresses and of the keys of cached results.
const CLAIMS_BYTES_MAX: usize = 4096;

/// The role and claims for which a session may issue a credential.
pub struct Delegate {
    pub role: Arc<RoleDef>,
    pub claims: Claims,
    pub delegation: Delegation,
}

impl Delegate {
    /// Reads a function's arguments `role` and `claims`; none if it has neither.
    ///
    /// # Errors
    /// 22023 for one without the other; those of [`Delegate::authorize`].
    pub fn from_arguments(ctx: &QueryContext, args: &[Value], first: usize) -> Result<Option<Delegate>> {
        match [first, first + 1].map(|at| args.get(at).and_then(Value::text)) {
            [None, None] => Ok(None),
            [Some(role), Some(claims)] if !role.is_empty() => Delegate::authorize(ctx, role, claims).map(Some),
            _ => Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "role and claims must be given together")),
        }
    }

    /// # Errors
    /// 42501 unless the session could create an API key with these claims; 42704, 22023.
    pub fn authorize(ctx: &QueryContext, role: &str, claims: &str) -> Result<Delegate> {
        const ACTION: &str = "signing with given claims";
        let (login, info) = (ctx.login(), &ctx.limits.0.info);
        if login.provider.is_none() {
            login.require_unnarrowed(ACTION)?;
        }
        let (meta, snapshot) = (&ctx.meta, &ctx.snapshot);
        let missing = |_| Error::new(SqlState::UNDEFINED_OBJECT, format!("role \"{role}\" does not exist"));
        let role = find_role(meta, Some(&snapshot.catalog), role).map_err(missing)?;
        check_issuer(meta, snapshot, ctx.identity.role, &role)?;
        check_issuer(meta, snapshot, info.role, &role)?;
        require_level(ctx, SOURCES_LEVEL, ACTION)?;
        let mut delegation = Delegation {
            role: role.id.0,
            issuer: info.role.0,
            issuer_name: info.role_name.clone(),
            key: login.key.clone(),
            session: login.session.clone(),
            provider: login.provider.as_ref().map(|user| user.provider),
            // Nothing revokes a provider's token.
            expires_us: login.expires_us.filter(|_| login.method == Method::Provider),
            state: String::new(),
        };
        let expired = || Error::new(SqlState::INVALID_AUTHORIZATION, format!("role \"{}\" has expired", role.name));
        delegation.state = digest_roles(meta, snapshot, &delegation, ctx.now_us).ok_or_else(expired)?;
        let claims = parse_claims(claims, "a token or signature")?;
        warn_of_exempt_role(ctx, role.id, &claims)?;
        Ok(Delegate { role, claims, delegation })
    }
}

/// Warns if claims go to a role that row policies do not bind, as when FOR ROLE was forgotten.
///
/// # Errors
/// 42704 if the role is gone.
pub fn warn_of_exempt_role(ctx: &QueryContext, role: RoleId, claims: &Claims) -> Result<()> {
    let identity = identity_of(&ctx.meta, &ctx.snapshot, role)?;
    if !claims.is_empty()
        && (identity.superuser || identity.owner || has_bypass(&ctx.meta, &ctx.snapshot.catalog, role))
    {
        let message = format!("role \"{}\" bypasses row policies, so its claims may hide no rows", identity.role_name);
        ctx.limits.push_notice_once(Notice::warning(SqlState::new("01000"), message));
    }
    Ok(())
}

fn check_issuer(meta: &MetaCatalog, snapshot: &TenantSnapshot, issuer: RoleId, role: &RoleDef) -> Result<()> {
    let issuer = identity_of(meta, snapshot, issuer)?;
    if !issuer.owner && !issuer.superuser {
        return Err(privilege(&format!("must be owner of database {} to sign with given claims", issuer.tenant_name)));
    }
    authorize(&issuer, Action::ChangeRole(role, role))
        .map(drop)
        .map_err(|_| privilege(&format!("permission denied to sign for role \"{}\"", role.name)))
}

/// What [`Delegation::state`] would be now. None if a role is gone or has expired, or the issuer may no longer delegate.
pub fn digest_roles(
    meta: &MetaCatalog,
    snapshot: &TenantSnapshot,
    delegation: &Delegation,
    now_us: i64,
) -> Option<String> {
    let find = |id: u32| {
        let role = meta.roles.values().chain(snapshot.catalog.roles.values()).find(|role| role.id.0 == id);
        role.filter(|role| role.valid_until.is_none_or(|until| until > now_us))
    };
    let digest = |role: &RoleDef| {
        let logouts = snapshot.records.get(&make_logout_key(role.id)).map(|record| record.version);
        identity(&(role.login, role.verifier.as_ref().map(|verifier| verifier.reveal()), logouts))
    };
    let (role, issuer) = (find(delegation.role)?, find(delegation.issuer)?);
    check_issuer(meta, snapshot, issuer.id, role).ok()?;
    // A key does not depend on its role's password.
    Some(identity(&(digest(role), delegation.key.is_none().then(|| digest(issuer)))))
}

/// Parses a JSON object of claims. The value of an array is its JSON text.
///
/// # Errors
/// 22023, 54000.
pub fn parse_claims(text: &str, credential: &str) -> Result<Claims> {
    if text.len() > CLAIMS_BYTES_MAX {
        let message = format!("the claims of {credential} can have at most {CLAIMS_BYTES_MAX} bytes");
        return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
    }
    let invalid = || {
        let message = "claims must be a JSON object of strings, numbers and Booleans, or arrays of them";
        Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
    };
    let read_scalar = |value: &Json| match value {
        Json::String(text) if !text.contains('\0') => Ok(text.clone()),
        // A float would round a long id into another customer's.
        Json::Number(number) if number.is_f64() => {
            Err(invalid().hint("Write fractions and very large numbers as strings."))
        }
        Json::Number(_) | Json::Bool(_) => Ok(value.to_string()),
        _ => Err(invalid()),
    };
    let read_claim = |(name, value): (String, Json)| match &value {
        _ if name.contains('\0') => Err(invalid()),
        Json::Array(items) => {
            items.iter().try_for_each(|item| read_scalar(item).map(drop)).map(|()| (name, value.to_string()))
        }
        _ => Ok((name, read_scalar(&value)?)),
    };
    let Ok(Json::Object(claims)) = serde_json::from_str(text) else { return Err(invalid()) };
    claims.into_iter().map(read_claim).collect()
}
