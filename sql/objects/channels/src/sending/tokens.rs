//! The access tokens of channels. They live only in this node's memory, so a restart or a failover fetches new ones.

use std::collections::HashMap;
use std::sync::Arc;

use futures::future::BoxFuture;
use parking_lot::Mutex;
use sightline_types::secret::Secret;
use tokio::time::Instant;

use crate::outbox::Failure;

/// A token is renewed this many seconds before it expires, or halfway through a shorter life. WeChat's stable token
/// can be replaced only in its last five minutes.
const MARGIN_S: i64 = 240;

/// Tokens by channel and credentials.
#[derive(Debug, Default)]
pub struct Tokens(Mutex<HashMap<String, Arc<tokio::sync::Mutex<Slot>>>>);

pub(crate) struct Token {
    pub(crate) text: Secret,
    pub(crate) lifetime_s: i64,
}

#[derive(Debug, Default)]
struct Slot {
    token: Option<Secret>,
    /// Seconds since 1970.
    renew_at: i64,
    failed: Option<(Instant, Failure)>,
}

impl Tokens {
    /// The cached token, unless it is due or is the `refused` one. Concurrent callers share one fetch and its result.
    pub(crate) async fn get(
        &self,
        key: &str,
        now_s: i64,
        refused: Option<&Secret>,
        fetch: BoxFuture<'_, Result<Token, Failure>>,
    ) -> Result<Secret, Failure> {
        let (asked_at, slot) = (Instant::now(), self.find_slot(key, now_s));
        let mut slot = slot.lock().await;
        if let Some(token) = slot.token.as_ref().filter(|token| now_s < slot.renew_at && Some(*token) != refused) {
            return Ok(token.clone());
        }
        if let Some((_, failure)) = slot.failed.as_ref().filter(|(at, _)| *at > asked_at) {
            return Err(failure.clone());
        }
        match fetch.await {
            Ok(Token { text, lifetime_s }) => {
                let renew_at = now_s.saturating_add(lifetime_s - MARGIN_S.min(lifetime_s / 2));
                *slot = Slot { token: Some(text.clone()), renew_at, failed: None };
                Ok(text)
            }
            Err(failure) => {
                // Whatever became of this request, the message itself has not left.
                let failure = Failure { error: format!("no token: {}", failure.error), unsure: false, ..failure };
                *slot = Slot { failed: Some((Instant::now(), failure.clone())), ..Slot::default() };
                Err(failure)
            }
        }
    }

    fn find_slot(&self, key: &str, now_s: i64) -> Arc<tokio::sync::Mutex<Slot>> {
        let mut all = self.0.lock();
        if !all.contains_key(key) {
            // Forgets the tokens of dropped channels and replaced credentials.
            all.retain(|_, slot| {
                Arc::strong_count(slot) > 1 || slot.try_lock().is_ok_and(|slot| now_s < slot.renew_at)
            });
        }
        all.entry(key.to_string()).or_default().clone()
    }
}
