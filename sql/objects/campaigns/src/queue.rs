//! The messages that a campaign has rendered and not yet recorded as actions.
//!
//! A queued or leased message is a record of kind `Notification`, in the order of sending. With its outcome it becomes
//! a record of kind `State`, which a restore keeps while it drops the queue. The queue is short on purpose: what does
//! not fit stays due in the table of enrolments, where it takes no memory and its text cannot go stale.

use std::collections::HashMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use sightline_context::object::Object;
use sightline_context::stored::decode_value;
use sightline_storage::records::{RecordKey, RecordKind};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::Result;
use sightline_types::ids::ObjectId;

use crate::campaign::{Campaign, parse_rate};
use crate::state::{OUTCOME, Records};

/// Records are in memory, so a campaign queues only so much.
const MESSAGES_MAX: usize = 1000;
const BYTES_MAX: usize = 16 << 20;
/// A message that has waited this long is checked and rendered again.
pub(crate) const LIFETIME_US: i64 = 60_000_000;

/// Times are microseconds since 1970.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Message {
    pub(crate) id: String,
    pub(crate) key: String,
    pub(crate) number: i64,
    pub(crate) step: String,
    pub(crate) channel: u32,
    pub(crate) due_at: i64,
    pub(crate) expires_at: i64,
    /// The attempts before this one.
    pub(crate) attempts: u32,
    pub(crate) is_idempotent: bool,
    /// The length of the consent log and the suppression list when they were checked.
    pub(crate) consent_rows: u64,
    /// Set before it is sent. A leased message without a living sender may have arrived.
    pub(crate) is_leased: bool,
    pub(crate) content: Content,
    pub(crate) outcome: Option<Outcome>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Content {
    pub(crate) to: Option<String>,
    pub(crate) subject: String,
    pub(crate) body: String,
    pub(crate) format: String,
    pub(crate) unsubscribe_url: Option<String>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Outcome {
    /// No attempt was made, or the channel would have refused any message.
    Returned,
    Sent {
        at: i64,
        status: Option<u16>,
    },
    Failed(FailedAttempt),
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct FailedAttempt {
    pub(crate) at: i64,
    pub(crate) status: Option<u16>,
    pub(crate) error: String,
    pub(crate) is_permanent: bool,
    pub(crate) may_have_arrived: bool,
    /// The sender ended, which says nothing about the receiver.
    pub(crate) is_interrupted: bool,
    pub(crate) retry_after_us: i64,
    /// The digest of the address, if the receiver says that it does not exist.
    pub(crate) bounced: Option<String>,
}

impl Message {
    /// Keys sort in the order of queueing.
    pub(crate) fn build_key(&self, campaign: ObjectId, queued_at: i64, position: usize) -> RecordKey {
        debug_assert!(position < MESSAGES_MAX, "a batch queues no more messages than there is room for");
        let name = format!("{queued_at:020} {position:04} {}", self.id);
        RecordKey { kind: RecordKind::Notification, object: campaign, name }
    }

    /// The fields that both templates and receivers get.
    pub(crate) fn build_fields(&self, database: &str, campaign: &str) -> Json {
        let mut fields = json!({
            "id": self.id,
            "kind": "campaign",
            "database": database,
            "campaign": campaign,
            "step": self.step,
            "entity_key": self.key,
            "to": self.content.to,
        });
        if let Some(url) = &self.content.unsubscribe_url {
            fields["unsubscribe_url"] = url.as_str().into();
        }
        fields
    }

    /// Whether it has arrived, or still can.
    pub(crate) fn counts_for_cap(&self) -> bool {
        match &self.outcome {
            None | Some(Outcome::Sent { .. }) => true,
            Some(Outcome::Failed(failed)) => failed.may_have_arrived,
            Some(Outcome::Returned) => false,
        }
    }
}

/// The queued messages of a campaign, then those with an outcome.
pub(crate) fn list_messages(snapshot: &TenantSnapshot, campaign: ObjectId) -> impl Iterator<Item = Result<Message>> {
    let queued = snapshot.records.of(RecordKind::Notification, campaign).map(|(_, record)| record);
    let finished = Records(snapshot, campaign).list(OUTCOME).map(|(_, record)| record);
    queued.chain(finished).map(|record| decode_value(&record.value))
}

/// How many more messages a campaign may queue: what its rate limits let it send in half of a message's lifetime.
#[derive(Debug)]
pub(crate) struct Room {
    messages: usize,
    bytes: usize,
    /// Of the channels that have a rate limit.
    channels: HashMap<u32, usize>,
}

impl Room {
    pub(crate) fn unlimited() -> Room {
        Room { messages: usize::MAX, bytes: usize::MAX, channels: HashMap::new() }
    }

    pub(crate) fn measure(snapshot: &TenantSnapshot, campaign: &Campaign, channels: &[u32]) -> Result<Room> {
        #[derive(Deserialize)]
        struct Addressed {
            channel: u32,
        }
        // At least one, or a limit of a few messages an hour would never let any be queued.
        let allow = |count: i64, per_us: i64| {
            usize::try_from(count.saturating_mul(LIFETIME_US / 2) / per_us.max(1)).unwrap_or(usize::MAX).max(1)
        };
        let rate = campaign.clauses.rate_limit.as_ref().map(parse_rate).transpose()?;
        let messages = rate.map_or(MESSAGES_MAX, |(count, per_us)| allow(count, per_us).min(MESSAGES_MAX));
        let mut room = Room { messages, bytes: BYTES_MAX, channels: HashMap::new() };
        for def in channels.iter().filter_map(|oid| snapshot.catalog.object(ObjectId(*oid))) {
            let limits = Object::load(def)?.rate_limits().into_iter().map(|(count, per)| {
                allow(i64::try_from(count).unwrap_or(i64::MAX), i64::try_from(per.as_micros()).unwrap_or(i64::MAX))
            });
            room.channels.extend(limits.min().map(|limit| (def.id.0, limit)));
        }
        for (_, record) in snapshot.records.of(RecordKind::Notification, campaign.id()) {
            let channel = if room.channels.is_empty() { 0 } else { decode_value::<Addressed>(&record.value)?.channel };
            room.take(channel, record.value.len());
        }
        Ok(room)
    }

    pub(crate) fn count_free(&self, channel: u32) -> usize {
        if self.bytes == 0 { 0 } else { self.channels.get(&channel).map_or(self.messages, |n| self.messages.min(*n)) }
    }

    pub(crate) fn take(&mut self, channel: u32, bytes: usize) {
        (self.messages, self.bytes) = (self.messages.saturating_sub(1), self.bytes.saturating_sub(bytes));
        self.channels.entry(channel).and_modify(|free| *free = free.saturating_sub(1));
    }
}
