//! Links with which a person chooses their password: invitations and resets.
//!
//! A link is sealed with the server's key and stored nowhere. It holds a digest of the role's password and of its count of
//! logouts. Using the link changes both in one commit, so it works once, even if the password is later removed again.

use std::sync::Arc;

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use serde::{Deserialize, Serialize};
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::catalog::rows::Value;
use sightline_context::database::{Database, identity_of};
use sightline_context::digest::identity;
use sightline_context::duration::parse_duration_us;
use sightline_context::login::{end_sessions_of, make_logout_key};
use sightline_context::query::QueryContext;
use sightline_context::registry::FunctionDescriptions;
use sightline_context::stored::{decode_value, encode_value};
use sightline_macros::boxed;
use sightline_session::session::Session;
use sightline_session::statement::require_level;
use sightline_storage::catalog::RoleDef;
use sightline_storage::cluster::DELIVERIES_LEVEL;
use sightline_syntax::words::ident;
use sightline_system::functions::{Arg, Function, returns};
use sightline_types::codec::datetime::US_PER_DAY;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{RoleId, TenantId};
use sightline_types::secret::Secret;
use url::Url;

use crate::credentials::report_invalid;
use crate::realm::{Realm, TRIES_MAX, report_contention};
use crate::registration::derive_verifier;

const LIFETIME_DEFAULT: &str = "3 days";
const LIFETIME_US_MAX: i64 = 30 * US_PER_DAY;

pub(crate) const FUNCTIONS: &[Function] =
    &[Function::new("password_url", &[Arg::Text; 2], returns::text, write_url).required(1)];

pub(crate) const DESCRIPTIONS: FunctionDescriptions = FunctionDescriptions(&[(
    "password_url(role [, valid_for])",
    "A link with which a person [chooses the role's password](authentication.md#invitations-and-resets), once. It lasts 3 \
     days by default, and at most 30.",
)]);

#[derive(Debug, Serialize, Deserialize)]
struct Contents {
    role: u32,
    /// The role that made the link, and in whose name the password is set.
    issuer: u32,
    expires_us: i64,
    /// As [`digest_accounts`].
    state: String,
}

fn describe_purpose(tenant: TenantId) -> Vec<u8> {
    format!("password link of tenant {}", tenant.0).into()
}

fn digest_accounts(realm: &Realm, role: &RoleDef, issuer: &RoleDef) -> String {
    let logouts = realm.snapshot.records.get(&make_logout_key(role.id)).map(|record| record.version);
    let [own, of_issuer] = [role, issuer].map(|role| role.verifier.as_ref().map(Secret::reveal));
    identity(&(&role.name, own, logouts, of_issuer))
}

fn can_log_in(realm: &Realm, role: &RoleDef) -> bool {
    role.login && !realm.is_past(role.valid_until)
}

fn authorize_issuer(realm: &Realm, issuer: RoleId, role: &RoleDef) -> Result<Allowed> {
    authorize(&identity_of(&realm.meta, &realm.snapshot, issuer)?, Action::ChangeRole(role, role))
}

/// `password_url(role [, valid_for])`.
fn write_url(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    const ACTION: &str = "making a password link";
    let [name, lifetime] = [0, 1].map(|at| args.get(at).and_then(Value::text));
    let (realm, name) = (Realm::of_statement(ctx), name.unwrap_or_default());
    ctx.login().require_unnarrowed(ACTION)?;
    let missing = || Error::new(SqlState::UNDEFINED_OBJECT, format!("role \"{name}\" does not exist"));
    let role = realm.find_role(name).ok_or_else(missing)?;
    // Both, so that a view or function of an administrator lends nobody this right.
    let issuer = ctx.limits.0.info.role;
    for caller in [ctx.identity.role, issuer] {
        let refusal =
            || Error::new(SqlState::INSUFFICIENT_PRIVILEGE, format!("permission denied to alter role \"{name}\""));
        authorize_issuer(&realm, caller, &role).map_err(|_| refusal())?;
    }
    require_level(ctx, DELIVERIES_LEVEL, ACTION)?;
    // A tenant could plant the call in a view that a superuser reads.
    if role.id.is_operator() {
        return Err(Error::unsupported(format!(
            "role \"{name}\" belongs to the server, and cannot have a password link"
        ))
        .hint("Use ALTER ROLE … PASSWORD."));
    }
    let issuer = realm.find_role_by_id(issuer).ok_or_else(missing)?;
    if let Some(RoleDef { name, .. }) = [&*role, &**issuer].into_iter().find(|role| !can_log_in(&realm, role)) {
        return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, format!("role \"{name}\" cannot log in"))
            .hint("It needs LOGIN, and a VALID UNTIL that has not passed."));
    }
    let lifetime_us = parse_duration_us(lifetime.unwrap_or(LIFETIME_DEFAULT))?;
    if !(1..=LIFETIME_US_MAX).contains(&lifetime_us) {
        return Err(report_invalid("valid_for must be positive, and at most 30 days"));
    }
    let state = digest_accounts(&realm, &role, issuer);
    let contents = Contents { role: role.id.0, issuer: issuer.id.0, expires_us: realm.now_us + lifetime_us, state };
    let sealed =
        ctx.database.options.secret_key.sealed(&describe_purpose(realm.tenant()), encode_value(&contents).to_vec())?;
    Ok(join_url(ctx, &BASE64_URL_SAFE_NO_PAD.encode(sealed)).into())
}

/// Only the path, unless `public_url` is set.
fn join_url(ctx: &QueryContext, token: &str) -> String {
    let configuration = ctx.database.configuration.get();
    let base = configuration.find_parameter("public_url").and_then(|setting| Url::parse(&setting.value).ok());
    let mut url = base.clone().unwrap_or_else(|| Url::parse("http://localhost").expect("it is a URL"));
    if let Ok(mut segments) = url.path_segments_mut() {
        segments.pop_if_empty().extend(["password", &ctx.identity.tenant_name, token]);
    }
    if base.is_some() { url.into() } else { url.path().to_string() }
}

fn refuse_link() -> Error {
    Error::new(SqlState::UNDEFINED_OBJECT, "the link is not valid")
}

/// A link that has not been used and has not ended.
#[derive(Debug)]
pub struct PasswordLink {
    tenant: TenantId,
    user: String,
    contents: Contents,
}

impl Contents {
    fn find_role(&self, realm: &Realm) -> Option<(Arc<RoleDef>, Allowed)> {
        let role = realm.find_role_by_id(RoleId(self.role))?;
        let issuer = realm.find_role_by_id(RoleId(self.issuer))?;
        let is_current = realm.now_us < self.expires_us
            && can_log_in(realm, role)
            && can_log_in(realm, issuer)
            && digest_accounts(realm, role, issuer) == self.state;
        Some((role.clone(), authorize_issuer(realm, issuer.id, role).ok().filter(|_| is_current)?))
    }
}

impl PasswordLink {
    /// # Errors
    /// 42704 for any token or tenant that is not valid; 57P03 if only other nodes hold the tenant.
    pub fn open(database: &Database, tenant: &str, token: &str) -> Result<PasswordLink> {
        let realm = Realm::find(database, tenant)?.ok_or_else(refuse_link)?;
        let sealed = BASE64_URL_SAFE_NO_PAD.decode(token).map_err(|_| refuse_link())?;
        let opened = database.options.secret_key.opened(&describe_purpose(realm.tenant()), sealed);
        let contents: Contents = decode_value(&opened.ok_or_else(refuse_link)?)?;
        let (role, _) = contents.find_role(&realm).ok_or_else(refuse_link)?;
        Ok(PasswordLink { tenant: realm.tenant(), user: role.name.clone(), contents })
    }

    /// The name of the role.
    pub fn user(&self) -> &str {
        &self.user
    }

    /// Sets the password, and ends the role's login sessions.
    ///
    /// # Errors
    /// 22023 or 0A000 for a password that is too short or a hash, 42704 if the link has ended meanwhile; those of a commit.
    #[boxed]
    pub async fn set_password(&self, database: &Arc<Database>, password: Secret) -> Result<()> {
        if password.reveal().contains('\0') {
            return Err(report_invalid("a password cannot contain a NUL character"));
        }
        let verifier = derive_verifier(password).await?;
        for _ in 0..TRIES_MAX {
            match Box::pin(self.store_verifier(database, &verifier)).await {
                Err(error) if error.code() == SqlState::SERIALIZATION_FAILURE => {}
                result => return result,
            }
        }
        Err(report_contention())
    }

    async fn store_verifier(&self, database: &Arc<Database>, verifier: &Secret) -> Result<()> {
        let settings = vec![("application_name".to_string(), "password link".to_string())];
        let mut session = Session::open_internal(database, self.tenant, RoleId(self.contents.issuer), settings)?;
        session.pass_barrier().await?;
        session.run_simple("BEGIN ISOLATION LEVEL REPEATABLE READ READ WRITE").await?;
        let realm = Realm::of_statement(&*session.context()?);
        let (role, allowed) = self.contents.find_role(&realm).ok_or_else(refuse_link)?;
        // Of two requests at once, the second conflicts on the count of logouts.
        session.apply(allowed, end_sessions_of(&realm.snapshot.records, role.id))?;
        session.run_simple(&format!("ALTER ROLE {} PASSWORD '{}'", ident(&role.name), verifier.reveal())).await?;
        session.run_simple("COMMIT").await.map(drop)
    }
}
