//! Requests with an idempotency key. The response is stored in the command that commits the request's writes, so either both
//! exist or neither does.
//!
//! Requests with one key wait for each other at the tenant's home. Apply also refuses the second of two commands with one key, which
//! covers a command that is still in flight after its client has hung up.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use futures::TryStreamExt;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use sightline_context::database::Database;
use sightline_context::digest::{digest, identity};
use sightline_context::query::QueryContext;
use sightline_context::stored::{decode_value, encode_value};
use sightline_macros::boxed;
use sightline_session::session::Session;
use sightline_storage::cluster::run_blocking;
use sightline_storage::command::Op;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{Index, TableId, TenantId};
use tokio::sync::OwnedMutexGuard;

use crate::identify_client;
use crate::store::{IDEMPOTENCY_KEYS, LIFETIME_US, Proposer};

/// The largest body that is stored.
pub const RESPONSE_BYTES_MAX: usize = 64 << 10;
pub const KEY_BYTES_MAX: usize = 255;
/// The table of the responses. Its column `value` is sealed for its column `key`.
pub const RESPONSES_TABLE: TableId = IDEMPOTENCY_KEYS.id;
/// Replaces a body that ERASE has removed.
const ERASED_BODY: &str = r#"{"data":null,"success":true,"erased":true}"#;
/// A larger body is hashed on a blocking thread.
const INLINE_BYTES_MAX: usize = 64 << 10;

type Lock = tokio::sync::Mutex<()>;

/// The keys of the requests that run on this node.
#[derive(Debug, Default)]
pub(crate) struct KeyLocks(Mutex<HashMap<(TenantId, String), Weak<Lock>>>);

impl KeyLocks {
    fn find_lock(&self, tenant: TenantId, key: &str) -> Arc<Lock> {
        let mut locks = self.0.lock();
        locks.retain(|_, lock| lock.strong_count() > 0);
        let entry = locks.entry((tenant, key.to_string())).or_default();
        let lock = entry.upgrade().unwrap_or_default();
        *entry = Arc::downgrade(&lock);
        lock
    }
}

/// A response as it is stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredResponse {
    pub status: u16,
    pub headers: Vec<(String, String)>,
    pub body: Bytes,
}

/// The line of JSON in front of a stored body.
#[derive(Serialize, Deserialize)]
struct Head {
    request: String,
    at_us: i64,
    status: u16,
    headers: Vec<(String, String)>,
}

/// What is stored under a key.
#[derive(Debug)]
pub enum KeyUse {
    Unused,
    /// By this request.
    Same(StoredResponse),
    /// By another request.
    Different,
}

/// The right to run a request with some key. Other requests with that key wait until it is dropped.
#[derive(Debug)]
pub struct KeyClaim {
    proposer: Proposer,
    /// A digest of the client and its key.
    key: String,
    /// A digest of the request.
    request: String,
    /// The state in which the key was last looked up.
    checked: Index,
    _guard: OwnedMutexGuard<()>,
}

impl KeyClaim {
    /// Waits for other requests with this key. Two requests are the same if `head` and `body` are.
    ///
    /// # Errors
    /// 22023 for a malformed key; 55000 until all nodes of a cluster are upgraded.
    #[boxed]
    pub async fn acquire(session: &mut Session, key: &[u8], head: &str, body: Bytes) -> Result<KeyClaim> {
        if !(1..=KEY_BYTES_MAX).contains(&key.len()) {
            let message = format!("an idempotency key must have 1 to {KEY_BYTES_MAX} bytes");
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
        }
        let body = match body.len() <= INLINE_BYTES_MAX {
            true => digest(&body),
            false => run_blocking(move || Ok(digest(&body))).await?,
        };
        let (proposer, request) = (Proposer::new(session), identity(&(head, body)));
        let key = identity(&(identify_client(session.identity().role, session.credential()), key));
        let lock = proposer.database.extension::<KeyLocks>().find_lock(proposer.tenant, &key);
        let guard = session.end_token().run_until_cancelled(lock.lock_owned()).await;
        let guard = guard.ok_or_else(|| session.end_error())?;
        session.pass_barrier().await?;
        IDEMPOTENCY_KEYS.create(&proposer).await?;
        Ok(KeyClaim { proposer, key, request, checked: Index(0), _guard: guard })
    }

    /// Looks the key up. It must precede each attempt, outside a transaction.
    ///
    /// # Errors
    /// Those of reading a table.
    #[boxed]
    pub async fn look_up(&mut self, session: &mut Session) -> Result<KeyUse> {
        // The deadline of an earlier attempt must not stop the lookup.
        session.resume_statement();
        let ctx = session.context()?;
        self.checked = ctx.snapshot.index;
        let found = self.read_use(&ctx).await;
        session.end_implicit(true).await?;
        found
    }

    async fn read_use(&self, ctx: &Arc<QueryContext>) -> Result<KeyUse> {
        if !IDEMPOTENCY_KEYS.may_contain(&ctx.database.engine, &ctx.snapshot, &self.key).await? {
            return Ok(KeyUse::Unused);
        }
        // Expired uses stay until retention removes them.
        let mut uses = IDEMPOTENCY_KEYS.read(ctx, &self.key).await?;
        while let Some(value) = uses.try_next().await? {
            let (Head { request, at_us, status, headers }, start) = read_head(&value)?;
            if self.proposer.now_us() < at_us + LIFETIME_US {
                let response = StoredResponse { status, headers, body: value.slice(start..) };
                return Ok(if request == self.request { KeyUse::Same(response) } else { KeyUse::Different });
            }
        }
        Ok(KeyUse::Unused)
    }

    /// The operations that store the response. Their command conflicts with any that has used the key since the last lookup.
    ///
    /// # Errors
    /// Those of reading a table.
    #[boxed]
    pub async fn store_response(&self, response: &StoredResponse) -> Result<Vec<Op>> {
        // Apply remembers only recent keys, and the request may have run for long.
        let engine = &self.proposer.database.engine;
        let now = engine.snapshot(self.proposer.tenant)?;
        let since = if IDEMPOTENCY_KEYS.may_contain(engine, &now, &self.key).await? { self.checked } else { now.index };
        let (StoredResponse { status, headers, body }, at_us) = (response.clone(), self.proposer.now_us());
        let head = encode_value(&Head { request: self.request.clone(), at_us, status, headers });
        let hash = u64::from_str_radix(&self.key[..16], 16).expect("a digest is hexadecimal");
        let hash = hash ^ u64::from(self.proposer.tenant.0);
        Ok(vec![
            Op::NewKeys { table: IDEMPOTENCY_KEYS.id, since, keys: Some(vec![hash]) },
            IDEMPOTENCY_KEYS.append(&self.proposer, &self.key, at_us, [&head[..], b"\n", &body[..]].concat())?,
        ])
    }
}

/// Also returns where the body starts.
fn read_head(value: &[u8]) -> Result<(Head, usize)> {
    let end = value.iter().position(|byte| *byte == b'\n').unwrap_or_default();
    Ok((decode_value(&value[..end])?, end + 1))
}

/// Returns the value that replaces a stored one, if its response is personal. The key stays in use, so that a repeated request
/// still has no effect.
///
/// # Errors
/// XX001 if the value is damaged.
pub fn erase_response(
    database: &Database,
    key: &str,
    sealed: &[u8],
    is_personal: &dyn Fn(&[u8]) -> bool,
) -> Result<Option<Vec<u8>>> {
    let (secret_key, purpose) = (&database.options.secret_key, IDEMPOTENCY_KEYS.describe_purpose(key));
    // What another server has sealed cannot be read here by any client either.
    let Some(value) = secret_key.opened(&purpose, sealed.to_vec()) else { return Ok(None) };
    let (head, start) = read_head(&value)?;
    if !is_personal(&value[start..]) && !head.headers.iter().any(|(_, text)| is_personal(text.as_bytes())) {
        return Ok(None);
    }
    let head =
        encode_value(&Head { headers: vec![("content-type".to_owned(), "application/json".to_owned())], ..head });
    secret_key.sealed(&purpose, [&head[..], b"\n", ERASED_BODY.as_bytes()].concat()).map(Some)
}
