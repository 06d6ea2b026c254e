//! `sys.schedule_stats`: totals over all runs of each schedule, under TimescaleDB's names.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::query::QueryContext;
use sightline_lifecycle::system::number;
use sightline_storage::jobs::Job;
use sightline_types::error::Result;

use super::schedules::visible;

pub(super) const SHAPE: &str = "15052\tsys\tschedule_stats\tv
    schedule_id:oid                     The schedule's OID.
    name:name                           The schedule's name.
    total_runs:int8                     Successes plus failures.
    total_successes:int8                Runs that succeeded.
    total_failures:int8                 Runs that failed, timed out, were cancelled or were lost.
    total_skipped:int8                  Runs skipped for an overlap, pause, dependency or condition.
    total_missed:int8                   Due times that passed and were not caught up.
    last_successful_finish:timestamptz  When the last successful run ended; NULL before the first.
    avg_duration:interval               The mean over `total_runs`; NULL without runs.
    p95_duration:interval               The 95th percentile over the runs still in `sys.job_runs`.";

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(
        relation,
        [
            "schedule_id",
            "name",
            "total_runs",
            "total_successes",
            "total_failures",
            "total_skipped",
            "total_missed",
            "last_successful_finish",
            "avg_duration",
            "p95_duration",
        ],
    );
    for (def, job) in visible(ctx) {
        let totals = job.map(|job| job.totals).unwrap_or_default();
        let runs = totals.succeeded + totals.failed;
        rows.push([
            def.id.0.into(),
            (&def.name).into(),
            number(runs),
            number(totals.succeeded),
            number(totals.failed),
            number(totals.skipped),
            number(totals.missed),
            job.and_then(|job| job.last_success).map(|(_, ended_at)| ended_at).into(),
            totals.busy_us.checked_div(runs).map_or(Value::Null, number),
            job.and_then(|job| long_duration(job)).into(),
        ]);
    }
    rows.finish()
}

/// The 95th percentile of the durations of the retained runs.
fn long_duration(job: &Job) -> Option<i64> {
    let lasted = |run: &std::sync::Arc<sightline_storage::jobs::Run>| Some(run.ended_at? - run.started_at?);
    let mut durations = job.runs.values().filter(|run| run.status.is_over()).filter_map(lasted).collect::<Vec<_>>();
    durations.sort_unstable();
    let at = (durations.len() * 95).div_ceil(100).checked_sub(1)?;
    durations.get(at).copied()
}
