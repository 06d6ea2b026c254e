//! `sys.upcoming_runs`: the next times at which each object's trigger is due.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

use super::objects::{next_run, visible};
use crate::trigger::Times;

pub(super) const SHAPE: &str = "15610\tsys\tupcoming_runs\tv
    object_id:oid             The object's OID.
    object_kind:text          What runs, such as `schedule`, `alert` or `segment`.
    name:name                 The object's name.
    scheduled_at:timestamptz  When the trigger is due.";

const RUNS_PER_OBJECT: usize = 5;

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Vec::new();
    for (def, job) in visible(ctx, None) {
        let Some(first) = next_run(def, job.map(AsRef::as_ref)) else { continue };
        let times = Times::of(&def.trigger)?;
        for at in std::iter::successors(Some(first), |at| times.after(*at)).take(RUNS_PER_OBJECT) {
            rows.push(Ok(vec![def.id.0.into(), def.kind.noun().into(), (&def.name).into(), at.into()]));
        }
    }
    relation.of(rows)
}
