//! What a campaign stores of an entity outside its hidden tables.

use std::collections::HashSet;

use serde_json::{Value as Json, json};
use sightline_context::stored::decode_value;
use sightline_storage::command::Op;
use sightline_storage::records::RecordKind;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::Result;
use sightline_types::ids::ObjectId;

use crate::queue::Message;
use crate::state::{OUTCOME, RECOUNT, Records};

/// The operations that go with erasing the enrolments of these keys: their messages are removed, and the totals counted
/// again.
///
/// # Errors
/// XX001 if a record is damaged.
pub fn erase_messages(snapshot: &TenantSnapshot, campaign: ObjectId, keys: &HashSet<String>) -> Result<Vec<Op>> {
    let outcomes = snapshot.records.of(RecordKind::State, campaign).filter(|(key, _)| key.name.starts_with(OUTCOME));
    let mut ops = vec![Records(snapshot, campaign).put(RECOUNT, &true)];
    for (key, record) in snapshot.records.of(RecordKind::Notification, campaign).chain(outcomes) {
        if keys.contains(&decode_value::<Message>(&record.value)?.key) {
            ops.push(Op::PutRecord(snapshot.records.change(key.clone(), None)));
        }
    }
    Ok(ops)
}

/// The queued messages for these keys.
///
/// # Errors
/// XX001 if a record is damaged.
pub fn export_messages(snapshot: &TenantSnapshot, campaign: ObjectId, keys: &HashSet<String>) -> Result<Vec<Json>> {
    let mut messages = Vec::new();
    for (_, record) in snapshot.records.of(RecordKind::Notification, campaign) {
        let Message { key, step, content, .. } = decode_value(&record.value)?;
        if keys.contains(&key) {
            let (to, subject, body) = (content.to, content.subject, content.body);
            messages.push(json!({"entity_key": key, "step": step, "to": to, "subject": subject, "body": body}));
        }
    }
    Ok(messages)
}
