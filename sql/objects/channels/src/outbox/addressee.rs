//! The one person for whom a notification is meant.

use serde::{Deserialize, Serialize};
use sightline_context::object::Object;
use sightline_lifecycle::record::{put_state, state};
use sightline_storage::command::Op;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_syntax::parser::object::OptionValue;
use sightline_types::error::Result;
use sightline_types::ids::ObjectId;

/// What a subscriber's notification has in place of the channel's own options.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Addressee {
    /// The OID of the delivery.
    pub delivery: u32,
    /// The name of the delivery.
    #[serde(default)]
    pub name: String,
    pub to: Option<String>,
    pub locale: Option<String>,
    pub unsubscribe_url: Option<String>,
}

/// The stored state of a delivery. Its run ends once the message is queued, so later failures are recorded here.
#[derive(Default, Serialize, Deserialize)]
struct DeliveryStatus {
    last_error: Option<String>,
}

/// Why the latest attempt for a delivery failed, or went without its dashboard.
pub(crate) fn load_sending_error(snapshot: &TenantSnapshot, delivery: ObjectId) -> Result<Option<String>> {
    Ok(state::<DeliveryStatus>(snapshot, delivery)?.unwrap_or_default().last_error)
}

impl Addressee {
    /// The operation that stores the result of an attempt. None if that changes nothing, or the delivery is gone.
    pub(super) fn record_attempt(&self, snapshot: &TenantSnapshot, last_error: Option<String>) -> Result<Option<Op>> {
        let id = ObjectId(self.delivery);
        let is_changed = snapshot.catalog.object(id).is_some() && load_sending_error(snapshot, id)? != last_error;
        Ok(is_changed.then(|| put_state(snapshot, id, &DeliveryStatus { last_error })))
    }

    pub(super) fn adapt_channel(&self, channel: &mut Object) {
        for (key, value) in [("recipients", &self.to), ("locale", &self.locale)] {
            if let Some(value) = value {
                channel.clauses.options.retain(|(known, _)| known != key);
                channel.clauses.options.push((key.to_string(), OptionValue::Text(value.clone())));
            }
        }
    }
}
