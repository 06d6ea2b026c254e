//! `sys.load_history`: what each pipeline and subscription has loaded in each minute, and its errors.
//!
//! The open minute is a part of the progress record, so a batch adds no row unless it begins a new minute.

use arrow::array::RecordBatch;
use serde::{Deserialize, Serialize};
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::history::{LOADS, of_kind};
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, SystemRelation};
use sightline_storage::catalog::ObjectDef;
use sightline_storage::command::Op;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;

use super::Progress;

const MINUTE_US: i64 = 60_000_000;

pub(crate) const RELATION: SystemRelation = SystemRelation::declare(
    Exposure::Objects(&[ObjectKind::Pipeline, ObjectKind::Subscription, ObjectKind::Sink], &["error"]),
    "15821\tsys\tload_history\tv
    object_id:int8     The OID of the pipeline, subscription or sink.
    kind:text          `pipeline`, `subscription` or `sink`.
    name:text          Its name at that time.
    at:timestamptz     The start of the minute, or the time of the error.
    batches:int8       Batches with rows or dead letters; 0 for an error.
    rows_loaded:int8   The rows that they loaded, or that a sink sent.
    dead_letters:int8  The messages or rows that they rejected.
    lag:int8           The largest backlog after a batch, in the source's unit; NULL if unknown.
    error:text         The error message; NULL in the row of a minute.",
    build_open_minutes,
    "A row for each minute in which a pipeline, subscription or sink moved rows, and one for each new error, for 30 days. \
     `lag` is the highest of the minute.",
);

/// The totals of the batches of one minute.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Minute {
    /// Its start, in microseconds since 1970.
    at: i64,
    batches: u64,
    rows: u64,
    dead_letters: u64,
    lag: Option<u64>,
}

impl Minute {
    fn build_row(&self, def: &ObjectDef, error: Option<&str>) -> Vec<Value> {
        let mut row = vec![def.id.0.into(), def.kind.noun().into(), (&def.name).into(), self.at.into()];
        row.extend([self.batches, self.rows, self.dead_letters].map(|count| Value::Int(count.cast_signed())));
        row.extend([self.lag.map(u64::cast_signed).into(), error.map(str::to_string).into()]);
        row
    }
}

fn is_loader(def: &ObjectDef) -> bool {
    of_kind(def.kind).any(|history| history.name == LOADS.name)
}

fn build_open_minutes(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Vec::new();
    for def in ctx.snapshot.catalog.objects.values() {
        if is_loader(def) && authorize(&ctx.identity, Action::SeeObject(def)).is_ok() {
            rows.extend(Progress::load(&ctx.snapshot, def.id)?.minute.map(|minute| Ok(minute.build_row(def, None))));
        }
    }
    relation.of(rows)
}

/// Adds the batch between two states to the open minute of `after`. If that closes a minute, returns the operation that
/// stores it.
pub(super) fn record_batch(
    snapshot: &TenantSnapshot,
    def: &ObjectDef,
    before: &Progress,
    after: &mut Progress,
) -> Result<Option<Op>> {
    after.minute.clone_from(&before.minute);
    let (rows, dead_letters) =
        (after.rows.saturating_sub(before.rows), after.dead_letters.saturating_sub(before.dead_letters));
    let Some(now_us) = after.committed_at.filter(|_| is_loader(def) && rows + dead_letters > 0) else {
        return Ok(None);
    };
    let at = now_us - now_us.rem_euclid(MINUTE_US);
    let ended = after.minute.take_if(|minute| minute.at < at);
    let minute = after.minute.get_or_insert(Minute { at, ..Minute::default() });
    minute.batches += 1;
    minute.rows += rows;
    minute.dead_letters += dead_letters;
    minute.lag = minute.lag.max(after.lag);
    ended.map_or(Ok(None), |minute| append_row(snapshot, minute.build_row(def, None)))
}

pub(super) fn record_error(snapshot: &TenantSnapshot, def: &ObjectDef, at: i64, error: &str) -> Result<Option<Op>> {
    if !is_loader(def) {
        return Ok(None);
    }
    append_row(snapshot, Minute { at, ..Minute::default() }.build_row(def, Some(error)))
}

/// If a tenant's loaders predate the history, its table is missing until one of them is next changed.
fn append_row(snapshot: &TenantSnapshot, row: Vec<Value>) -> Result<Option<Op>> {
    if snapshot.catalog.hidden_table(LOADS.name).is_none() {
        return Ok(None);
    }
    LOADS.append(snapshot, vec![row])
}
