//! The one person for whom a notification is meant.

use serde::{Deserialize, Serialize};
use sightline_context::object::Object;
use sightline_syntax::parser::object::OptionValue;

/// What a subscriber's notification has in place of the channel's own options.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Addressee {
    /// The OID of the delivery.
    pub delivery: u32,
    pub to: Option<String>,
    pub locale: Option<String>,
    pub unsubscribe_url: Option<String>,
}

impl Addressee {
    pub(super) fn adapt_channel(&self, channel: &mut Object) {
        for (key, value) in [("recipients", &self.to), ("locale", &self.locale)] {
            if let Some(value) = value {
                channel.clauses.options.retain(|(known, _)| known != key);
                channel.clauses.options.push((key.to_string(), OptionValue::Text(value.clone())));
            }
        }
    }
}
