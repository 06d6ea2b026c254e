//! The users who share a role, and the objects that run for one of them.
//!
//! Only a login shows what an identity provider says about a user. So each login stores the role and the claims beside the user's
//! objects, which run with them until they are too old to trust.

use serde::{Deserialize, Serialize};
use sightline_storage::catalog::{ObjectDef, TenantCatalog};
use sightline_storage::command::Op;
use sightline_storage::records::{RecordKey, RecordKind};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::RoleId;

use crate::digest::identity;
use crate::identity::Identity;
use crate::login::{Claims, External, Login};
use crate::stored::{decode_value, encode_value};

/// Long enough for somebody who reads a monthly mail and rarely logs in.
const LOGIN_DAYS_MAX: i64 = 90;
/// It owns nothing.
const NO_ROLE: RoleId = RoleId(0);
const US_PER_DAY: i64 = 86_400_000_000;

/// The part of a provider's definition that identifies its users.
#[derive(Deserialize)]
struct Provider {
    issuer: String,
}

/// The record beside an object that has a [`user`](ObjectDef::user).
#[derive(Serialize, Deserialize)]
struct LatestLogin {
    role: u32,
    provider: External,
    claims: Claims,
    at_us: i64,
}

/// A digest that identifies a provider's user across logins and changes of the provider's options, or else the holder of
/// claims. None for a login with neither.
pub fn find_user_id(catalog: &TenantCatalog, login: &Login) -> Option<String> {
    let Some(external) = &login.provider else { return (!login.claims.is_empty()).then(|| identity(&login.claims)) };
    let stored = catalog.definitions.get_by_id(external.provider);
    // Without its provider, the session is about to end.
    Some(match stored.and_then(|stored| decode_value::<Provider>(&stored.value).ok()) {
        Some(provider) => identity(&(provider.issuer, &external.subject)),
        None => identity(external),
    })
}

/// A role's identity in a session with this login.
pub fn narrow_identity(role: Identity, catalog: &TenantCatalog, login: &Login) -> Identity {
    let user = if login.claims.is_empty() { None } else { find_user_id(catalog, login) };
    Identity { scope: login.scope, user, ..role }
}

fn make_key(def: &ObjectDef) -> RecordKey {
    RecordKey { kind: RecordKind::State, object: def.id, name: "login".to_string() }
}

/// The operations by which the objects of a provider's user go on with the role and claims of this login.
pub fn record_login(snapshot: &TenantSnapshot, role: RoleId, login: &Login, at_us: i64) -> Vec<Op> {
    let Some(provider) = login.provider.clone() else { return Vec::new() };
    let user = find_user_id(&snapshot.catalog, login);
    let value = encode_value(&LatestLogin { role: role.0, provider, claims: login.claims.clone(), at_us });
    let own = snapshot.catalog.objects.values().filter(|def| def.user == user);
    own.map(|def| Op::PutRecord(snapshot.records.change(make_key(def), Some(value.clone())))).collect()
}

/// The operations by which an object runs for the user whose session has defined it.
pub fn record_definer(snapshot: &TenantSnapshot, def: &ObjectDef, role: RoleId, login: &Login, at_us: i64) -> Vec<Op> {
    // A browser's session may be older than the user's latest login, and must not undo it.
    let mut own = snapshot.catalog.objects.values().filter(|other| login.session.is_some() && other.user == def.user);
    match own.find_map(|other| snapshot.records.get(&make_key(other))) {
        Some(latest) => vec![Op::PutRecord(snapshot.records.change(make_key(def), Some(latest.value.clone())))],
        None => record_login(snapshot, role, login, at_us),
    }
}

/// The operations that stop the objects of a user whom the provider no longer gives any role.
pub fn record_refusal(snapshot: &TenantSnapshot, user: External, at_us: i64) -> Vec<Op> {
    record_login(snapshot, NO_ROLE, &Login { provider: Some(user), ..Login::default() }, at_us)
}

/// The login with which an object runs. It is empty unless the object has a user.
///
/// # Errors
/// 28000 if the user's latest login no longer counts.
pub fn load_login(snapshot: &TenantSnapshot, def: &ObjectDef, now_us: i64) -> Result<Login> {
    if def.user.is_none() {
        return Ok(Login::default());
    }
    let record = snapshot.records.get(&make_key(def)).ok_or_else(|| require_login("no login is stored"))?;
    let latest: LatestLogin = decode_value(&record.value)?;
    if snapshot.catalog.definitions.get_by_id(latest.provider.provider).is_none() {
        return Err(require_login("the identity provider has changed"));
    }
    latest.check(def, now_us)?;
    Ok(Login { provider: Some(latest.provider), claims: latest.claims, ..Login::default() })
}

fn require_login(cause: &str) -> Error {
    Error::new(SqlState::INVALID_AUTHORIZATION, format!("the user must log in again, because {cause}"))
}

impl LatestLogin {
    fn check(&self, def: &ObjectDef, now_us: i64) -> Result<()> {
        if self.role != def.owner.0 {
            let message = format!("the user no longer has the role that owns the {}", def.kind.noun());
            return Err(Error::new(SqlState::INVALID_AUTHORIZATION, message));
        }
        if now_us - self.at_us > LOGIN_DAYS_MAX * US_PER_DAY {
            return Err(require_login(&format!("the last login is more than {LOGIN_DAYS_MAX} days old")));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_login_counts_for_ninety_days() {
        let (def, provider) = (ObjectDef::default(), External { provider: 1, subject: "lin".to_string() });
        let login = LatestLogin { role: def.owner.0, provider, claims: Claims::new(), at_us: US_PER_DAY };
        assert_eq!([91, 92].map(|day| login.check(&def, day * US_PER_DAY).is_ok()), [true, false]);
    }
}
