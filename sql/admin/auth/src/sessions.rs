//! Login sessions: one record for each device, with a refresh token that changes at every use.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use serde::{Deserialize, Serialize};
use sightline_context::database::Database;
use sightline_context::digest::identity;
use sightline_context::login::{Claims, External, Login, Method, list_sessions, make_session_key, make_session_prefix};
use sightline_context::stored::{decode_value, encode_value};
use sightline_context::user::record_login;
use sightline_macros::boxed;
use sightline_storage::catalog::RoleDef;
use sightline_storage::command::Op;
use sightline_types::error::Result;
use sightline_types::hex::encode_hex;
use sightline_types::ids::{RoleId, TenantId};
use sightline_types::password;
use sightline_types::secret::Secret;

use crate::crypto::{hash_text, is_same_secret};
use crate::realm::{Proof, Realm, TRIES_MAX, report_contention};
use crate::tokens::{AccessClaims, TokenSigner};
use crate::{factor, oidc};

/// The most sessions of one user. A further login ends the one that was refreshed least recently.
const SESSIONS_MAX: usize = 50;
/// A refresh token that comes again within this time is taken for a retry: it is refused, but the session stays.
const RETRY_US: i64 = 10_000_000;
/// The most rotations that are remembered for that.
const ROTATIONS_MAX: usize = 16;
const REFRESH_PREFIX: &str = "slr_";

#[derive(Serialize, Deserialize)]
pub(crate) struct SessionRecord {
    pub role: u32,
    /// See [`hash_credentials`].
    credentials: String,
    pub provider: Option<External>,
    claims: Claims,
    pub device: Option<String>,
    pub address: Option<IpAddr>,
    pub created_at: i64,
    pub refreshed_at: i64,
    pub expires_at: i64,
    /// The number and the SHA-256 of the refresh token that is valid.
    generation: u64,
    refresh_hash: String,
    /// When the latest tokens before it were used, oldest first.
    rotations: Vec<i64>,
}

/// How long tokens and sessions last.
#[derive(Clone, Copy, Debug)]
pub struct Lifetimes {
    pub access: Duration,
    pub session: Duration,
}

impl Default for Lifetimes {
    fn default() -> Lifetimes {
        Lifetimes { access: Duration::from_mins(15), session: Duration::from_hours(30 * 24) }
    }
}

/// The result of a login or a refresh.
#[derive(Clone, Debug)]
pub struct Tokens {
    pub session: String,
    pub access_token: Secret,
    pub refresh_token: Secret,
    /// Seconds until the access token expires.
    pub expires_in: i64,
    /// Seconds until the session does.
    pub refresh_expires_in: i64,
}

/// A digest of a role's password and second factor. A session ends when it changes.
pub(crate) fn hash_credentials(realm: &Realm, role: &RoleDef) -> Result<String> {
    let factor = factor::find_confirmed(realm, role.id)?.map(|factor| factor.secret);
    Ok(identity(&(role.verifier.as_ref().map(Secret::reveal), factor)))
}

fn add_duration(time_us: i64, duration: Duration) -> i64 {
    time_us.saturating_add(duration.as_micros().try_into().unwrap_or(i64::MAX))
}

impl SessionRecord {
    /// The session's role; none if the session has ended.
    pub(crate) fn find_role<'a>(&self, realm: &'a Realm) -> Result<Option<&'a Arc<RoleDef>>> {
        let Some(role) = realm.find_role_by_id(RoleId(self.role)) else { return Ok(None) };
        let is_valid = match &self.provider {
            Some(external) => oidc::is_current(&realm.snapshot.catalog, external.provider),
            None => {
                role.login && !realm.is_past(role.valid_until) && self.credentials == hash_credentials(realm, role)?
            }
        };
        Ok((is_valid && realm.now_us < self.expires_at).then_some(role))
    }

    /// Whether a token that is no longer valid was used a moment ago.
    fn is_retry(&self, generation: u64, now_us: i64) -> bool {
        let age = self.generation.checked_sub(generation).and_then(|age| usize::try_from(age).ok()?.checked_sub(1));
        age.and_then(|age| self.rotations.iter().rev().nth(age)).is_some_and(|used_us| now_us - used_us <= RETRY_US)
    }

    /// Replaces the refresh token. It is sealed, so that an earlier one is recognised and a guessed one ends no session.
    fn rotate(&mut self, database: &Database, realm: &Realm, id: &str) -> Result<Secret> {
        self.generation += 1;
        self.refreshed_at = realm.now_us;
        self.rotations.push(realm.now_us);
        self.rotations.drain(..self.rotations.len().saturating_sub(ROTATIONS_MAX));
        let content = encode_value(&(id, self.generation)).to_vec();
        let sealed = database.options.secret_key.sealed(&make_purpose(realm.tenant()), content)?;
        let token = format!("{REFRESH_PREFIX}{}_{}", realm.tenant().0, BASE64_URL_SAFE_NO_PAD.encode(sealed));
        self.refresh_hash = hash_text(&token);
        Ok(Secret::new(token))
    }
}

fn make_purpose(tenant: TenantId) -> Vec<u8> {
    format!("refresh token of tenant {}", tenant.0).into()
}

/// The tenant that a text names, if it has the form of a refresh token.
pub fn read_tenant(token: &str) -> Option<TenantId> {
    token.strip_prefix(REFRESH_PREFIX)?.split_once('_')?.0.parse().ok().map(TenantId)
}

/// The session and the generation of a refresh token that this cluster has issued for the tenant.
fn open_refresh_token(database: &Database, tenant: TenantId, token: &str) -> Option<(String, u64)> {
    let sealed = token.strip_prefix(&format!("{REFRESH_PREFIX}{}_", tenant.0))?;
    let content =
        database.options.secret_key.opened(&make_purpose(tenant), BASE64_URL_SAFE_NO_PAD.decode(sealed).ok()?);
    decode_value(&content?).ok()
}

/// The operation that writes a session, or without a record ends it.
pub(crate) fn put_session(realm: &Realm, id: &str, record: Option<&SessionRecord>) -> Op {
    Op::PutRecord(realm.snapshot.records.change(make_session_key(id), record.map(encode_value)))
}

/// A session that has not ended.
pub(crate) fn find_live(realm: &Realm, id: &str) -> Result<Option<(SessionRecord, Proof)>> {
    let Some(stored) = realm.snapshot.records.get(&make_session_key(id)) else { return Ok(None) };
    let record: SessionRecord = decode_value(&stored.value)?;
    let Some(role) = record.find_role(realm)?.cloned() else { return Ok(None) };
    let (session, provider, claims) = (Some(id.to_string()), record.provider.clone(), record.claims.clone());
    let login = Login { method: Method::Token, session, provider, claims, ..Login::default() };
    Ok(Some((record, Proof { role, login })))
}

/// The operations that make room for one more session among those whose ids have this prefix.
fn evict_oldest(realm: &Realm, prefix: &str) -> Result<Vec<Op>> {
    let mut sessions = Vec::new();
    for (id, stored) in list_sessions(&realm.snapshot.records).filter(|(id, _)| id.starts_with(prefix)) {
        let record: SessionRecord = decode_value(&stored.value)?;
        sessions.push((record.find_role(realm)?.is_some(), record.refreshed_at, id));
    }
    sessions.sort_unstable();
    let excess = (sessions.len() + 1).saturating_sub(SESSIONS_MAX);
    Ok(sessions[..excess].iter().map(|(_, _, id)| put_session(realm, id, None)).collect())
}

/// Opens, renews and verifies the login sessions of a node's tenants. Whatever writes runs at the tenant's home.
pub struct SessionIssuer<'a> {
    pub database: &'a Database,
    pub signer: &'a TokenSigner,
    pub lifetimes: Lifetimes,
}

impl SessionIssuer<'_> {
    /// Opens a session. `verified` is the state against which the credential was checked.
    ///
    /// # Errors
    /// Those of the log.
    #[boxed]
    pub async fn open(&self, verified: &Realm, proof: &Proof, device: Option<String>) -> Result<Tokens> {
        let Proof { role, login } = proof;
        // The users of a provider share a role, and each has a limit of its own.
        let prefix = format!("{}{}", make_session_prefix(role.id), &identity(&login.provider)[..12]);
        let id = format!("{prefix}{}", encode_hex(&password::random::<10>()?));
        let mut record = SessionRecord {
            role: role.id.0,
            credentials: hash_credentials(verified, role)?,
            provider: login.provider.clone(),
            claims: login.claims.clone(),
            device: device.or_else(|| login.user_agent.clone()),
            address: login.address,
            created_at: verified.now_us,
            refreshed_at: verified.now_us,
            expires_at: add_duration(verified.now_us, self.lifetimes.session),
            generation: 0,
            refresh_hash: String::new(),
            rotations: Vec::new(),
        };
        let tokens = self.issue_tokens(verified, role, &id, &mut record).await?;
        for _ in 0..TRIES_MAX {
            let realm = Realm::load(self.database, verified.tenant())?;
            let mut ops = evict_oldest(&realm, &prefix)?;
            ops.push(put_session(&realm, &id, Some(&record)));
            ops.extend(record_login(&realm.snapshot, role.id, login, realm.now_us));
            if realm.commit(self.database, ops).await? {
                return Ok(tokens);
            }
        }
        Err(report_contention())
    }

    async fn issue_tokens(
        &self,
        realm: &Realm,
        role: &RoleDef,
        id: &str,
        record: &mut SessionRecord,
    ) -> Result<Tokens> {
        let expires_us = add_duration(realm.now_us, self.lifetimes.access).min(record.expires_at);
        let claims = AccessClaims::new(&role.name, realm.tenant(), id, realm.now_us, expires_us);
        Ok(Tokens {
            session: id.to_string(),
            refresh_token: record.rotate(self.database, realm, id)?,
            access_token: self.signer.sign(self.database, claims).await?,
            expires_in: (expires_us - realm.now_us) / 1_000_000,
            refresh_expires_in: (record.expires_at - realm.now_us) / 1_000_000,
        })
    }

    /// Exchanges a refresh token for new tokens, if `admit` agrees. None if it is not valid; a replayed one also ends its session,
    /// and is passed to `on_replay`.
    ///
    /// # Errors
    /// Those of `admit` and of the log.
    pub async fn refresh(
        &self,
        tenant: TenantId,
        token: &str,
        address: IpAddr,
        admit: impl Fn(&Realm, &Proof) -> Result<()>,
        on_replay: impl FnOnce(&Proof),
    ) -> Result<Option<(Proof, Tokens)>> {
        let Some((id, generation)) = open_refresh_token(self.database, tenant, token) else { return Ok(None) };
        for _ in 0..TRIES_MAX {
            let realm = Realm::load(self.database, tenant)?;
            let Some((mut record, proof)) = find_live(&realm, &id)? else { return Ok(None) };
            if !is_same_secret(&record.refresh_hash, &hash_text(token)) {
                if !record.is_retry(generation, realm.now_us) {
                    tracing::warn!(
                        role = proof.role.name,
                        session = id,
                        "a refresh token was replayed; its session ends"
                    );
                    on_replay(&proof);
                    self.close(tenant, &id).await?;
                }
                return Ok(None);
            }
            admit(&realm, &proof)?;
            record.address = Some(address);
            let tokens = self.issue_tokens(&realm, &proof.role, &id, &mut record).await?;
            if realm.commit(self.database, vec![put_session(&realm, &id, Some(&record))]).await? {
                return Ok(Some((proof, tokens)));
            }
        }
        Err(report_contention())
    }

    /// Ends a session, if it still exists.
    ///
    /// # Errors
    /// Those of the log.
    #[boxed]
    pub async fn close(&self, tenant: TenantId, id: &str) -> Result<()> {
        for _ in 0..TRIES_MAX {
            let realm = Realm::load(self.database, tenant)?;
            if realm.commit(self.database, vec![put_session(&realm, id, None)]).await? {
                return Ok(());
            }
        }
        Err(report_contention())
    }

    /// None unless the text is an access token of a live session of this tenant.
    ///
    /// # Errors
    /// XX001 if stored state is damaged.
    pub fn verify(&self, realm: &Realm, token: &str) -> Result<Option<Proof>> {
        let Some(claims) = self.signer.verify(self.database, token)? else { return Ok(None) };
        let expires_us = Some(claims.exp.saturating_mul(1_000_000));
        if claims.tenant_id != realm.tenant().0 || realm.is_past(expires_us) {
            return Ok(None);
        }
        let found = find_live(realm, &claims.sid)?;
        Ok(found.map(|(_, Proof { role, login })| Proof { role, login: Login { expires_us, ..login } }))
    }
}
