//! Copies the events of the meta group, which has no tables, to the default tenant's log.
//!
//! The events and the number of the last one are one command, so each is copied exactly once, whichever node crashes.

use serde::{Deserialize, Serialize};
use sightline_context::database::Database;
use sightline_context::stored::{decode_value, encode_value};
use sightline_storage::audit::{AuditBatch, AuditEvent};
use sightline_storage::catalog::tenant::DEFAULT_TENANT;
use sightline_storage::command::{Command, Op};
use sightline_storage::records::{RecordKey, RecordKind};
use sightline_types::error::Result;
use sightline_types::ids::ObjectId;

const BATCH_EVENTS_MAX: usize = 1000;
/// Every command of the meta group invalidates all cached plans, so copied events are removed only once there are so many.
const TRIM_EVENTS_MIN: u32 = 256;

/// The last event that was copied.
#[derive(Serialize, Deserialize)]
struct Cursor {
    /// A tenant that was restored from another server has that server's cursor.
    tenant: u32,
    number: u32,
}

/// Does nothing unless this node is the default tenant's home.
pub(crate) async fn copy_events(database: &Database) -> Result<()> {
    let (engine, meta) = (&database.engine, database.engine.meta());
    let Some(tenant) = meta.tenants.get(DEFAULT_TENANT) else { return Ok(()) };
    let (Ok(tenure), Ok(snapshot)) = (database.find_open_tenure(tenant.group), engine.snapshot(tenant.id)) else {
        return Ok(());
    };
    let key = RecordKey { kind: RecordKind::Audit, object: ObjectId(0), name: "outbox".to_owned() };
    let cursor = snapshot.records.get(&key).map(|record| decode_value::<Cursor>(&record.value)).transpose()?;
    let copied = cursor.filter(|cursor| cursor.tenant == tenant.id.0).map_or(0, |cursor| cursor.number);
    let pending = meta.audit_outbox.range(copied.saturating_add(1)..).take(BATCH_EVENTS_MAX).collect::<Vec<_>>();
    if let Some((last, _)) = pending.last() {
        let cursor = encode_value(&Cursor { tenant: tenant.id.0, number: **last });
        let events = pending.iter().map(|(_, event)| AuditEvent::clone(event)).collect();
        let ops = vec![Op::PutRecord(snapshot.records.change(key, Some(cursor))), Op::Audit(AuditBatch { events })];
        let command = Command::new(Some(tenant.id), engine.clock().now_us(), snapshot.index, ops);
        drop(snapshot);
        // A lost race leaves the cursor as it is, and the next round tries again.
        engine.propose(command.within(Some(&tenure))).await?;
    } else if meta.audit_outbox.get_min().is_some_and(|(first, _)| copied.saturating_sub(*first) >= TRIM_EVENTS_MIN) {
        engine.propose_meta(vec![Op::TrimAuditOutbox(copied)]).await?;
    }
    Ok(())
}
