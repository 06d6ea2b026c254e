//! What ERASE removes from tasks. A result has any format and does not say which rows it came from, so all results go.
//!
//! The version of one record counts these removals. A result is valid only if none came after its task was admitted, which also
//! covers tasks that are still running.

use bytes::Bytes;
use serde_json::{Value as Json, json};
use sightline_context::stored::decode_value;
use sightline_session::session::Session;
use sightline_storage::command::Op;
use sightline_storage::records::{RecordKey, RecordKind};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::Result;
use sightline_types::ids::ObjectId;

use super::{ActiveTasks, Task, TaskState};
use crate::store::TASK_RESULTS;

fn build_counter_key() -> RecordKey {
    RecordKey { kind: RecordKind::State, object: ObjectId(0), name: "removals of task results".to_owned() }
}

pub(super) fn count_removals(snapshot: &TenantSnapshot) -> u64 {
    snapshot.records.get(&build_counter_key()).map_or(0, |record| record.version)
}

/// If the session is that of a task, lets its result outlast the erasure that it runs.
pub fn spare_own_result(session: &Session) {
    let mut active = session.database.extension::<ActiveTasks>().0.lock();
    active.values_mut().for_each(|running| running.is_erasure |= running.cancel == *session.end_token());
}

fn list_stored(snapshot: &TenantSnapshot) -> Result<Vec<Task>> {
    let records = snapshot.records.of(RecordKind::Task, ObjectId(0));
    records.map(|(_, record)| Ok(Task { version: record.version, ..decode_value(&record.value)? })).collect()
}

/// Returns the number of stored results, and the operations that remove them and those of running tasks.
///
/// # Errors
/// XX001 if a record is damaged.
pub fn erase_results(snapshot: &TenantSnapshot) -> Result<(u64, Vec<Op>)> {
    if !snapshot.tables.contains_key(&TASK_RESULTS.id) {
        return Ok((0, Vec::new()));
    }
    let (tasks, removals) = (list_stored(snapshot)?, count_removals(snapshot));
    let count = tasks.iter().filter(|task| task.result.is_some() && task.removals == removals).count();
    let counter = snapshot.records.change(build_counter_key(), Some(Bytes::from_static(b"{}")));
    Ok((count as u64, vec![Op::PutRecord(counter), Op::Truncate(TASK_RESULTS.id)]))
}

/// Puts `replacement` in place of the personal texts in the requests and errors of tasks that have ended. Returns what each changed
/// task had, and the operation that stores it.
///
/// # Errors
/// XX001 if a record is damaged.
pub fn erase_texts(
    snapshot: &TenantSnapshot,
    is_personal: &mut dyn FnMut(&str) -> bool,
    replacement: &str,
) -> Result<Vec<(Json, Op)>> {
    let mut changes = Vec::new();
    for mut task in list_stored(snapshot)?.into_iter().filter(|task| task.state != TaskState::Running) {
        let errors = task.error.iter_mut().flat_map(|e| [Some(&mut e.message), e.detail.as_mut(), e.hint.as_mut()]);
        let texts = errors.flatten().chain([&mut task.request]).filter(|text| is_personal(text));
        let removed = Vec::from_iter(texts.map(|text| std::mem::replace(text, replacement.to_owned())));
        if !removed.is_empty() {
            changes.push((json!({"task_id": task.id, "texts": removed}), task.put()));
        }
    }
    Ok(changes)
}
