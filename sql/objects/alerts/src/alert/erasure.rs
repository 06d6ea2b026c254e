//! Removes an erased person from the instances of alerts.

use serde_json::Value as Json;
use sightline_channels::outbox::Fields;
use sightline_lifecycle::record::{put_state, state};
use sightline_storage::command::Op;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::Result;
use sightline_types::ids::ObjectId;

use super::AlertStatus;

/// Clears the labels and values of the instances that mention the person. The instances stay, so that their incidents
/// get resolved.
///
/// # Errors
/// XX001 if the alert's record is damaged.
pub fn anonymize_instances(
    snapshot: &TenantSnapshot,
    alert: ObjectId,
    has_mention: impl Fn(&Fields) -> bool,
) -> Result<Option<Op>> {
    let Some(mut status) = state::<AlertStatus>(snapshot, alert)? else { return Ok(None) };
    let count = status.expected.len();
    status.expected.retain(|_, labels| !has_mention(labels));
    let mut is_changed = status.expected.len() < count;
    for instance in status.instances.values_mut().filter(|i| has_mention(&i.labels) || has_mention(&i.values)) {
        instance.labels.values_mut().chain(instance.values.values_mut()).for_each(|value| *value = Json::Null);
        is_changed = true;
    }
    Ok(is_changed.then(|| put_state(snapshot, alert, &status)))
}
