//! Finds credentials that have been revoked or have expired since they were verified.

use sightline_context::database::Database;
use sightline_context::login::{
    Claims, Delegation, Login, Method, Scope, list_logouts, list_sessions, make_logout_key,
};
use sightline_context::stored::decode_value;
use sightline_macros::boxed;
use sightline_session::delegation::digest_roles;
use sightline_storage::command::Op;
use sightline_types::error::Result;
use sightline_types::ids::{RoleId, TenantId};

use crate::realm::Realm;
use crate::sessions::{SessionRecord, find_live, hash_credentials, put_session};
use crate::{factor, keys, oidc, preferences};

/// The most records that one command removes.
const REMOVALS_MAX: usize = 1000;

/// Whether a credential can end while its connection is open.
pub fn is_revocable(login: &Login) -> bool {
    login.key.is_some() || login.session.is_some() || login.provider.is_some() || login.delegation.is_some()
}

/// Whether a credential is still valid.
///
/// # Errors
/// XX001 if stored state is damaged.
pub fn is_current(realm: &Realm, login: &Login) -> Result<bool> {
    Ok(!realm.is_past(login.expires_us)
        && login.provider.as_ref().is_none_or(|external| oidc::is_current(&realm.snapshot.catalog, external.provider))
        && login.key.as_ref().map_or(Ok(true), |id| keys::is_current(realm, id, login.scope, &login.claims))?
        && login.delegation.as_ref().map_or(Ok(true), |delegation| is_delegation_current(realm, delegation))?
        && login.session.as_ref().map_or(Ok(true), |id| find_live(realm, id).map(|found| found.is_some()))?)
}

fn is_delegation_current(realm: &Realm, delegation: &Delegation) -> Result<bool> {
    let Delegation { key, session, provider, expires_us, state, .. } = delegation;
    Ok(!realm.is_past(*expires_us)
        && digest_roles(&realm.meta, &realm.snapshot, delegation, realm.now_us).as_ref() == Some(state)
        && provider.is_none_or(|provider| oidc::is_current(&realm.snapshot.catalog, provider))
        && key.as_ref().map_or(Ok(true), |id| keys::is_current(realm, id, Scope::All, &Claims::new()))?
        && session.as_ref().map_or(Ok(true), |id| find_live(realm, id).map(|found| found.is_some()))?)
}

/// The state of an account that has logged in without a key or token. A WebSocket ends when it changes, as a login session would.
#[derive(Debug, PartialEq)]
pub struct AccountState {
    can_log_in: bool,
    credentials: Option<String>,
    logouts: u64,
}

/// None for a credential that is not the account's own, or if the role is gone.
///
/// # Errors
/// XX001 if stored state is damaged.
pub fn read_account(realm: &Realm, role: RoleId, login: &Login) -> Result<Option<AccountState>> {
    let has_password = login.method == Method::Password;
    let Some(role) = (has_password || login.method == Method::Trust).then(|| realm.find_role_by_id(role)).flatten()
    else {
        return Ok(None);
    };
    Ok(Some(AccountState {
        can_log_in: role.login && !(has_password && realm.is_past(role.valid_until)),
        credentials: has_password.then(|| hash_credentials(realm, role)).transpose()?,
        logouts: realm.snapshot.records.get(&make_logout_key(role.id)).map_or(0, |record| record.version),
    }))
}

/// At a tenant's home: removes the records of sessions that have ended, and of dropped roles. After a lost race, the next call does.
///
/// # Errors
/// Those of the log.
#[boxed]
pub async fn remove_ended(database: &Database, tenant: TenantId) -> Result<()> {
    let realm = Realm::load(database, tenant)?;
    let mut ops = Vec::from_iter(factor::remove_old_steps(&realm));
    for (id, stored) in list_sessions(&realm.snapshot.records) {
        if decode_value::<SessionRecord>(&stored.value)?.find_role(&realm)?.is_none() {
            ops.push(put_session(&realm, id, None));
        }
        tokio::task::consume_budget().await;
    }
    let dropped = list_logouts(&realm.snapshot.records).filter(|role| realm.find_role_by_id(*role).is_none());
    ops.extend(dropped.map(|role| Op::PutRecord(realm.snapshot.records.change(make_logout_key(role), None))));
    ops.extend(preferences::remove_orphans(&realm));
    ops.truncate(REMOVALS_MAX);
    if !ops.is_empty() {
        realm.commit(database, ops).await?;
    }
    Ok(())
}
