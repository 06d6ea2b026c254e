//! API keys. A key is `sl_<tenant id>_<key id>_<secret>`; without its secret it is the user name of a connection.
//!
//! The key id is the role's OID, a digest of the key's name and a random part, in hex. The first two locate the definition, and
//! the last tells a key from an earlier one of the same name.

pub mod restored;

use serde::{Deserialize, Serialize};
use sightline_context::login::{Claims, Login, Method, Scope};
use sightline_context::stored::Stored;
use sightline_storage::catalog::RoleDef;
use sightline_storage::catalog::definition::API_KEY_KIND;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::hex::encode_hex;
use sightline_types::ids::{RoleId, TenantId};
use sightline_types::password::{self, Verifier};
use sightline_types::secret::Secret;

use crate::crypto::{hash_text, is_same_secret};
use crate::realm::{Proof, Realm};

const PREFIX: &str = "sl_";
const ROLE_DIGITS: usize = 8;
const NAME_DIGITS: usize = 16;
const RANDOM_BYTES: usize = 4;
const SECRET_BYTES: usize = 32;

/// Its subject is the role, and its name is [`hash_name`].
#[derive(Serialize, Deserialize)]
pub(crate) struct ApiKey {
    pub name: String,
    /// The key without its secret.
    pub id: String,
    /// The SHA-256 of the whole key.
    hash: String,
    /// For SCRAM.
    verifier: String,
    pub scope: Scope,
    pub claims: Claims,
    pub valid_until: Option<i64>,
    /// The role had LOGIN when the key was created, so NOLOGIN means that it is disabled.
    needs_login: bool,
    pub created_at: i64,
    pub created_by: String,
}

impl Stored for ApiKey {
    const KIND: &'static str = API_KEY_KIND;
    const IS_RESTORED: bool = true;
}

/// What a key allows.
#[derive(Default)]
pub(crate) struct Grant {
    pub scope: Scope,
    pub claims: Claims,
    pub valid_until: Option<i64>,
}

impl ApiKey {
    /// Returns what is stored of a new key, and the key.
    pub(crate) fn generate(
        realm: &Realm,
        role: &RoleDef,
        name: &str,
        grant: Grant,
        creator: &str,
    ) -> Result<(ApiKey, Secret)> {
        let random = encode_hex(&password::random::<RANDOM_BYTES>()?);
        let id = format!("{PREFIX}{}_{:08x}{}{random}", realm.tenant().0, role.id.0, hash_name(name));
        let key = Secret::new(format!("{id}_{}", encode_hex(&password::random::<SECRET_BYTES>()?)));
        let stored = ApiKey {
            name: name.to_string(),
            id,
            hash: hash_text(key.reveal()),
            verifier: password::stored(&key)?.reveal().to_string(),
            scope: grant.scope,
            claims: grant.claims,
            valid_until: grant.valid_until,
            needs_login: role.login,
            created_at: realm.now_us,
            created_by: creator.to_string(),
        };
        Ok((stored, key))
    }

    pub(crate) fn is_active(&self, realm: &Realm, role: &RoleDef) -> bool {
        !realm.is_past(self.valid_until) && !realm.is_past(role.valid_until) && (role.login || !self.needs_login)
    }
}

/// The name of a key's definition.
pub(crate) fn hash_name(name: &str) -> String {
    hash_text(name)[..NAME_DIGITS].to_string()
}

/// The tenant, the role and the name of the definition.
fn parse_id(id: &str) -> Option<(TenantId, RoleId, &str)> {
    let (tenant, digits) = id.strip_prefix(PREFIX)?.split_once('_')?;
    if digits.len() != ROLE_DIGITS + NAME_DIGITS + 2 * RANDOM_BYTES || !digits.bytes().all(|b| b.is_ascii_hexdigit()) {
        return None;
    }
    let role = u32::from_str_radix(&digits[..ROLE_DIGITS], 16).ok()?;
    Some((TenantId(tenant.parse().ok()?), RoleId(role), &digits[ROLE_DIGITS..][..NAME_DIGITS]))
}

/// Whether a user name has the form of a key's id.
pub fn is_id(user: &str) -> bool {
    parse_id(user).is_some()
}

/// The tenant that a text names, if it has the form of a key.
pub fn read_tenant(key: &str) -> Option<TenantId> {
    parse_id(key.rsplit_once('_')?.0).map(|(tenant, ..)| tenant)
}

/// A name as it may be logged: a key that was given in place of its id loses its secret.
pub fn strip_secret(user: &str) -> &str {
    user.rsplit_once('_').map(|(id, _)| id).filter(|id| is_id(id)).unwrap_or(user)
}

/// After a restore, the tenant and an operator role have other OIDs than those in the id.
fn find_stored(realm: &Realm, id: &str) -> Result<Option<(ApiKey, RoleId)>> {
    let Some((_, named, name)) = parse_id(id) else { return Ok(None) };
    let operators = realm.meta.roles.values().take_while(|_| named.is_operator()).map(|role| role.id);
    for role in std::iter::once(named).chain(operators) {
        if let Some(key) = ApiKey::find(&realm.snapshot.catalog.definitions, role.0, name)?.filter(|key| key.id == id) {
            return Ok(Some((key, role)));
        }
    }
    Ok(None)
}

/// The name of the key with this id.
///
/// # Errors
/// XX001 if the definition is damaged.
pub fn find_name(realm: &Realm, id: &str) -> Result<Option<String>> {
    Ok(find_stored(realm, id)?.map(|(key, _)| key.name))
}

fn find_active(realm: &Realm, id: &str) -> Result<Option<(ApiKey, Proof)>> {
    let found = find_stored(realm, id)?.and_then(|(key, role)| Some((key, realm.find_role_by_id(role)?)));
    let found = found.filter(|(key, role)| key.is_active(realm, role));
    Ok(found.map(|(key, role)| {
        let login = Login {
            method: Method::ApiKey,
            key: Some(key.id.clone()),
            key_name: Some(key.name.clone()),
            scope: key.scope,
            claims: key.claims.clone(),
            expires_us: key.valid_until,
            ..Login::default()
        };
        (key, Proof { role: role.clone(), login })
    }))
}

/// Whether the key with this id may be used, and still has these claims and all that this scope allows.
pub(crate) fn is_current(realm: &Realm, id: &str, scope: Scope, claims: &Claims) -> Result<bool> {
    let covers = |own: Scope| match own {
        Scope::All => true,
        Scope::Write => scope != Scope::All,
        Scope::Read => scope.is_read_only(),
        Scope::Ingest | Scope::Endpoints => scope == own,
    };
    Ok(find_active(realm, id)?.is_some_and(|(key, _)| covers(key.scope) && key.claims == *claims))
}

/// The verifier of an active key, and what a client that satisfies it has proved.
///
/// # Errors
/// XX001 if the definition is damaged.
pub fn find_verifier(realm: &Realm, id: &str) -> Result<Option<(Verifier, Proof)>> {
    let Some((key, proof)) = find_active(realm, id)? else { return Ok(None) };
    let damaged = || Error::new(SqlState::DATA_CORRUPTED, "a stored API key is damaged");
    Ok(Some((Verifier::parse(&key.verifier).ok_or_else(damaged)?, proof)))
}

/// None unless the text is an active key of this tenant.
///
/// # Errors
/// XX001 if the definition is damaged.
pub fn verify(realm: &Realm, key: &str) -> Result<Option<Proof>> {
    let Some((id, _)) = key.rsplit_once('_') else { return Ok(None) };
    let hash = hash_text(key);
    Ok(find_active(realm, id)?.filter(|(stored, _)| is_same_secret(&stored.hash, &hash)).map(|(_, proof)| proof))
}
