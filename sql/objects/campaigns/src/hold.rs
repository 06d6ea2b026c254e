//! Holds the messages of a channel that refuses them all, so that a wrong password does not use up the audience.
//!
//! While a channel is held, its messages stay due. One is tried after each backoff, and after each change of an object
//! that may have been the cause, such as the channel or its secret. The first that is sent ends the hold. The messages take turns, in case
//! the receiver refuses only some.

use std::hash::{DefaultHasher, Hash, Hasher};

use serde::{Deserialize, Serialize};
use sightline_channels::outbox::{Blame, Failure};
use sightline_context::stored::decode_value;
use sightline_storage::catalog::{ObjectDef, ObjectKind};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::Result;
use sightline_types::ids::ObjectId;

use crate::queue::{Message, list_messages};
use crate::state::{HOLD, Records, State};

/// A channel is held after so many rejections in a row, even if they do not say whose fault they are.
const REJECTIONS_MAX: u32 = 20;
/// A refusal that may concern one recipient is blamed on the channel once so many messages in a row have had it.
const REFUSED_MESSAGES_MAX: u32 = 3;
/// Many gateways answer this for a key that was revoked, so it counts as a rejection even after messages were sent.
const FORBIDDEN: u16 = 403;

/// The failures of a channel since its last success.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Hold {
    error: String,
    /// Rejections that may be about their messages.
    rejections: u32,
    /// The messages whose first attempt was blamed on the channel or the message, or got no connection.
    refused_messages: u32,
    /// The bursts that have failed since the hold began; 0 before that.
    failures: u32,
    failed_at: i64,
    /// [`fingerprint_objects`] at that time.
    #[serde(rename = "catalog_version")]
    fingerprint: u64,
    /// The id of the message that failed last.
    last_id: String,
}

impl Hold {
    pub(crate) fn name(channel: u32) -> String {
        format!("{HOLD}{channel}")
    }

    pub(crate) fn has_begun(&self) -> bool {
        self.failures > 0
    }

    /// The id of the message that the held channel may try now, if any.
    pub(crate) fn choose_trial(
        &self,
        snapshot: &TenantSnapshot,
        def: &ObjectDef,
        channel: u32,
        now_us: i64,
    ) -> Option<String> {
        let backoff = def.options.retry_backoff_us.saturating_mul(1 << self.failures.checked_sub(1)?.min(30));
        let due = self.failed_at.saturating_add(backoff.min(def.options.retry_max_backoff_us));
        if now_us < due && self.fingerprint == fingerprint_objects(snapshot) {
            return None;
        }
        let is_queued = |m: &Message| m.channel == channel && m.outcome.is_none() && now_us < m.expires_at;
        let ids = list_messages(snapshot, def.id).flatten().filter(is_queued).map(|message| message.id);
        ids.map(|id| (id <= self.last_id, id)).min().map(|(_, id)| id)
    }

    /// Counts a failure of a message with so many earlier attempts. Returns whether the channel is to be held.
    pub(crate) fn count_failure(&mut self, failure: &Failure, attempts: u32, has_sent: bool) -> bool {
        let is_unreachable = !failure.permanent && !failure.unsure && failure.status.is_none();
        if failure.blame == Blame::Channel {
            true
        } else if failure.blame == Blame::ChannelOrMessage || is_unreachable {
            self.refused_messages = self.refused_messages.saturating_add((attempts == 0).into());
            self.refused_messages >= REFUSED_MESSAGES_MAX
        } else if !failure.permanent || !has_sent || failure.status == Some(FORBIDDEN) {
            self.rejections = self.rejections.saturating_add(1);
            self.rejections >= REJECTIONS_MAX
        } else {
            // The step works, so this is more likely a run of bad addresses, which a hold would never get past.
            false
        }
    }

    /// Holds the channel for another backoff. `error` must not name the recipient.
    pub(crate) fn extend(&mut self, id: &str, error: String, at: i64, snapshot: &TenantSnapshot) {
        self.failures = self.failures.saturating_add((at != self.failed_at).into());
        (self.error, self.failed_at, self.fingerprint) = (error, at, fingerprint_objects(snapshot));
        self.last_id = id.to_string();
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.rejections == 0 && self.refused_messages == 0 && self.failures == 0
    }
}

/// Changes with the objects that a delivery depends on. The catalog's version would also change when the campaign creates
/// a hidden table for its first failure.
fn fingerprint_objects(snapshot: &TenantSnapshot) -> u64 {
    let kinds = [ObjectKind::Channel, ObjectKind::Secret, ObjectKind::Template, ObjectKind::Campaign];
    let mut hasher = DefaultHasher::new();
    for def in snapshot.catalog.objects.values().filter(|def| kinds.contains(&def.kind)) {
        (def.id.0, def.version, &def.clauses, def.since).hash(&mut hasher);
    }
    hasher.finish()
}

/// Why messages of the campaign are held, if any are.
pub(crate) fn describe_hold(snapshot: &TenantSnapshot, campaign: ObjectId, state: &State) -> Result<Option<String>> {
    for (channel, record) in Records(snapshot, campaign).list(HOLD) {
        let hold: Hold = decode_value(&record.value)?;
        let Some(def) = channel.parse().ok().and_then(|oid| snapshot.catalog.object(ObjectId(oid))) else { continue };
        let is_waiting = || {
            state.next_send_at.contains_key(&def.id.0)
                || list_messages(snapshot, campaign).flatten().any(|message| message.channel == def.id.0)
        };
        if hold.has_begun() && is_waiting() {
            return Ok(Some(format!("channel \"{}\" refuses the messages: {}", def.name, hold.error)));
        }
    }
    Ok(None)
}
