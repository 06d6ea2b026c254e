//! Deliveries from senders that have their own queue, such as campaigns.

use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use sightline_context::database::Database;
use sightline_context::object::Object;
use sightline_lifecycle::record::{put_state, state};
use sightline_storage::cluster::Tenure;
use sightline_storage::command::Op;
use sightline_storage::records::{RecordKey, RecordKind};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_syntax::parser::object::OptionValue;
use sightline_types::error::Result;
use sightline_types::ids::{ObjectId, TenantId};

use super::{ChannelStatus, Delivery, RecentSends};
use crate::secret::Endpoint;
use crate::template::{Message, Wording};

impl Delivery {
    /// A delivery of a finished message, which is in no channel's queue.
    pub fn new(channel: Endpoint, message: Message, tenure: Tenure, tenant: TenantId) -> Delivery {
        Delivery {
            key: RecordKey::first(RecordKind::Notification, channel.object.def.id),
            channel,
            message,
            reached: 0.into(),
            recipients: Mutex::default(),
            recent: Mutex::default(),
            wording: Wording::default(),
            tenure,
            tenant,
            database: Weak::new(),
            figure: None,
            drawing_error: None,
            files: Vec::new(),
            runs: Vec::new(),
        }
    }

    /// Lets it call the functions of its channel.
    #[must_use]
    pub fn with_database(self, database: &Arc<Database>) -> Delivery {
        Delivery { database: Arc::downgrade(database), ..self }
    }
}

/// Makes a channel send a finished message to one address, without its own recipients and payload.
pub fn address_channel(channel: &mut Object, to: Option<&String>) {
    channel.clauses.options.retain(|(key, _)| key != "recipients" && key != "payload");
    channel.clauses.options.extend(to.map(|to| ("recipients".to_string(), OptionValue::Text(to.clone()))));
}

/// The operation that stores a channel's latest result, for `sys.channels` and its rate limit. None if it has been dropped.
///
/// # Errors
/// XX001 if its record is damaged.
pub fn update_channel_status(
    snapshot: &TenantSnapshot,
    channel: ObjectId,
    result: Result<i64, String>,
    recent: RecentSends,
) -> Result<Option<Op>> {
    let mut status: ChannelStatus = state(snapshot, channel)?.unwrap_or_default();
    match result {
        Ok(at) => (status.last_ok_at, status.last_error) = (Some(at), None),
        Err(error) => status.last_error = Some(error),
    }
    if recent.times.last() > status.recent.times.last() {
        status.recent = recent;
    }
    Ok(snapshot.catalog.object(channel).map(|_| put_state(snapshot, channel, &status)))
}
