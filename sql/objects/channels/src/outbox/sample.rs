//! The test messages of campaigns, which wait in their channel's queue so that they outlive a campaign that is not saved.

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use super::Notification;
use crate::template::Message;

/// A message that is rendered already, and its address.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Sample {
    pub to: String,
    /// The address of the entity that it is written for, by which an erasure finds it.
    pub written_for: Option<String>,
    pub body: String,
    pub format: String,
    /// As [`Message::fields`].
    pub fields: Json,
}

impl Sample {
    pub(super) fn build_message(&self, notification: &Notification) -> Message {
        Message {
            id: notification.id.clone(),
            subject: notification.subject.clone().unwrap_or_default(),
            body: self.body.clone(),
            format: self.format.clone(),
            text: self.body.clone(),
            fields: self.fields.clone(),
            chart: None,
        }
    }
}
