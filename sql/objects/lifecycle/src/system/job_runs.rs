//! `sys.job_runs`: the running, queued and recently finished runs of all jobs. Skipped and missed runs also have a row,
//! with the reason.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::query::QueryContext;
use sightline_storage::jobs::{Cause, run_id};
use sightline_types::error::Result;

use super::number;
use super::objects::{show_message, visible};

pub(super) const SHAPE: &str = "15053\tsys\tjob_runs\tv
    run_id:int8               Identifies the run in all its attempts. `wait_run` takes it.
    object_kind:text          What runs, such as `schedule`, `alert` or `segment`.
    object_id:oid             The object's OID.
    name:name                 The object's name.
    graph_run_id:int8         The run that began its chain of AFTER triggers, or NULL.
    scheduled_at:timestamptz  The time that the run stands for.
    trigger:text              Its cause: `schedule`, `catch_up`, `after`, `change` or `manual`.
    attempt:int8              The number of the attempt, from 1; 0 before the first.
    status:text               `queued`, `running`, `succeeded`, `failed`, `timed_out`, `cancelled`, `lost`, `skipped` \
                              or `missed`.
    reason:text               Why it did not run or finish, such as `overlap`, `paused`, `dependency` or `condition`.
    count:int8                How many runs the row stands for: consecutive skips or misses share one.
    lease_epoch:int8          The epoch of the scheduler lease that ran it; NULL if none has.
    queued_at:timestamptz     When the run was queued.
    start_time:timestamptz    When the last attempt began; NULL if none has.
    end_time:timestamptz      When the run ended; NULL until then.
    rows_affected:int8        Rows written, or returned by an alert's query; NULL without a result.
    sqlstate:text             The error code; NULL without an error.
    return_message:text       The error message, unless policies or masks hide it.
    definition_version:int8   The version of the definition that it ran with.";

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(
        relation,
        [
            "run_id",
            "object_kind",
            "object_id",
            "name",
            "graph_run_id",
            "scheduled_at",
            "trigger",
            "attempt",
            "status",
            "reason",
            "count",
            "lease_epoch",
            "queued_at",
            "start_time",
            "end_time",
            "rows_affected",
            "sqlstate",
            "return_message",
            "definition_version",
        ],
    );
    for (def, job) in visible(ctx, None) {
        for run in job.into_iter().flat_map(|job| job.runs.values()) {
            let cause = match run.cause {
                Cause::Due => "schedule",
                Cause::CatchUp => "catch_up",
                Cause::After => "after",
                Cause::Change => "change",
                Cause::Manual => "manual",
            };
            rows.push([
                number(run_id(def.id.0, run.number)),
                def.kind.noun().into(),
                def.id.0.into(),
                (&def.name).into(),
                if run.graph == 0 { Value::Null } else { number(run.graph) },
                run.scheduled_at.into(),
                cause.into(),
                run.attempt.into(),
                run.status.name().into(),
                run.reason.clone().into(),
                number(run.count),
                if run.epoch == 0 { Value::Null } else { number(run.epoch) },
                run.queued_at.into(),
                run.started_at.into(),
                run.ended_at.into(),
                run.rows.map_or(Value::Null, number),
                run.sqlstate.clone().into(),
                show_message(ctx, def, run).into(),
                run.definition.into(),
            ]);
        }
    }
    rows.finish()
}
