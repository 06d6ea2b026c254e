//! Expires the oldest events. Only a prefix of the chain expires, and its last link is retained so that the rest can be verified.

use std::sync::Arc;

use arrow::array::{AsArray, RecordBatch};
use arrow::datatypes::Int64Type;
use futures::TryStreamExt;
use serde::{Deserialize, Serialize};
use sightline_context::catalog::rows::Value;
use sightline_context::database::Database;
use sightline_context::query::QueryContext;
use sightline_context::settings::find_audit_retention_us;
use sightline_context::stored::{decode_value, encode_value};
use sightline_session::session::Session;
use sightline_storage::audit::{AUDIT_TABLE, Link, SEQ_COLUMN};
use sightline_storage::catalog::TenantDef;
use sightline_storage::command::{Command, Op, Outcome};
use sightline_storage::records::{RecordKey, RecordKind, Records};
use sightline_storage::snapshot::TableSnapshot;
use sightline_syntax::parser;
use sightline_types::error::Result;
use sightline_types::ids::ObjectId;

/// Events may outlive their retention by one part in so many, so that a year's log is trimmed once a day.
const SLACK_FRACTION: i64 = 365;

/// The link before the first retained event.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Start {
    pub(crate) seq: i64,
    pub(crate) hash: String,
    /// The time of the first retained event, or a time before it.
    oldest_us: Option<i64>,
}

impl Start {
    fn make_key() -> RecordKey {
        RecordKey { kind: RecordKind::Audit, object: ObjectId(0), name: "start".to_owned() }
    }

    pub(crate) fn load(records: &Records) -> Result<Start> {
        records.get(&Start::make_key()).map_or_else(|| Ok(Start::default()), |record| decode_value(&record.value))
    }
}

/// Expires events in all tenants whose home this node is. One that fails does not stop the others.
pub(crate) async fn expire_all(database: &Arc<Database>) -> Result<()> {
    let mut result = Ok(());
    for tenant in database.engine.meta().tenants.values() {
        if let Some(cutoff_us) = find_cutoff(database, tenant) {
            result = result.and(Box::pin(expire_events(database, tenant, cutoff_us)).await);
        }
    }
    result
}

/// The time before which events expire, if some are due.
fn find_cutoff(database: &Database, tenant: &TenantDef) -> Option<i64> {
    database.find_open_tenure(tenant.group).ok()?;
    let snapshot = database.engine.snapshot(tenant.id).ok()?;
    let table = snapshot.tables.get(&AUDIT_TABLE)?;
    let start = Start::load(&snapshot.records).ok()?;
    let retention_us = find_audit_retention_us(&tenant.settings)?;
    let cutoff_us = database.engine.clock().now_us() - retention_us;
    let is_old = start.oldest_us.unwrap_or(table.def.created_at) < cutoff_us - retention_us / SLACK_FRACTION;
    (is_old && table.rows() > 0).then_some(cutoff_us)
}

async fn expire_events(database: &Arc<Database>, tenant: &TenantDef, cutoff_us: i64) -> Result<()> {
    let engine = &database.engine;
    let mut session = Session::open_internal(database, tenant.id, tenant.owner, Vec::new())?;
    let (tenure, ctx) = (session.tenure().clone(), session.context()?);
    let start = find_start(&ctx, cutoff_us).await?;
    let first_hot = Link::find_head(&ctx.snapshot.records)?.seq + 1
        - ctx.snapshot.tables.get(&AUDIT_TABLE).map_or(0, |table| table.hot_rows().cast_signed());
    let change = ctx.snapshot.records.change(Start::make_key(), Some(encode_value(&start)));
    drop((ctx, session));
    // Only whole parts can be dropped.
    if first_hot <= start.seq {
        engine.flush(tenant.id, AUDIT_TABLE).await?;
    }
    let snapshot = engine.snapshot(tenant.id)?;
    let drop_parts = snapshot.tables.get(&AUDIT_TABLE).and_then(|table| build_drop(table, start.seq));
    let ops = [Op::PutRecord(change)].into_iter().chain(drop_parts).collect();
    let command = Command::new(Some(tenant.id), engine.clock().now_us(), snapshot.index, ops);
    drop(snapshot);
    if let Outcome::Applied(_) = engine.propose(command.within(Some(&tenure))).await? {
        tracing::info!(tenant = tenant.name, seq = start.seq, hash = start.hash, "audit events expired");
    }
    Ok(())
}

/// Events are not strictly in the order of their times, so the prefix ends before the first one that is retained.
async fn find_start(ctx: &Arc<QueryContext>, cutoff_us: i64) -> Result<Start> {
    let recent = format!("at >= to_timestamp({})", cutoff_us.div_euclid(1_000_000));
    let first =
        fetch_row(ctx, &format!("SELECT seq, at FROM sys.audit_log WHERE {recent} ORDER BY seq LIMIT 1")).await?;
    let (end, oldest_us) = first.and_then(|(seq, at)| seq.int().zip(at.int())).unwrap_or((i64::MAX, ctx.now_us));
    let sql = format!("SELECT seq, hash FROM sys.audit_log WHERE seq < {end} ORDER BY seq DESC LIMIT 1");
    let last = fetch_row(ctx, &sql).await?.and_then(|(seq, hash)| Some((seq.int()?, hash.text()?.to_owned())));
    let old = Start::load(&ctx.snapshot.records)?;
    let (seq, hash) = last.unwrap_or((old.seq, old.hash));
    Ok(Start { seq, hash, oldest_us: Some(oldest_us) })
}

async fn fetch_row(ctx: &Arc<QueryContext>, sql: &str) -> Result<Option<(Value, Value)>> {
    let planned = sightline_plan::plan_query(ctx, &parser::query(sql)?, &[])?;
    let batches: Vec<RecordBatch> = sightline_plan::run(ctx, planned, Vec::new()).await?.try_collect().await?;
    let first = batches.iter().find(|batch| batch.num_rows() > 0);
    Ok(first.map(|batch| (Value::of(batch.column(0), 0), Value::of(batch.column(1), 0))))
}

/// Drops the parts that have no event after `last_seq`.
fn build_drop(table: &TableSnapshot, last_seq: i64) -> Option<Op> {
    let expired = table.parts.iter().filter(|part| {
        let bounds =
            part.meta.columns.iter().find(|stats| stats.column == SEQ_COLUMN).and_then(|stats| stats.bounds.as_ref());
        let greatest = bounds.and_then(|bounds| bounds.as_primitive_opt::<Int64Type>()?.values().last().copied());
        greatest.is_some_and(|seq| seq <= last_seq)
    });
    let remove = expired.map(|part| (part.meta.path.clone(), 0)).collect::<Vec<_>>();
    (!remove.is_empty()).then_some(Op::Replace { table: AUDIT_TABLE, remove, add: Vec::new(), deleted: Vec::new() })
}
