//! `cron.job` and `cron.job_run_details`: schedules under pg_cron's names (<https://github.com/citusdata/pg_cron>), for
//! tools that expect them.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Rows;
use sightline_context::query::QueryContext;
use sightline_lifecycle::pg_cron;
use sightline_lifecycle::statement::trigger_shown;
use sightline_lifecycle::system::number;
use sightline_lifecycle::system::objects::show_message;
use sightline_storage::catalog::Trigger;
use sightline_storage::jobs::{RunStatus, run_id};
use sightline_types::error::Result;

use super::schedules::{command, visible};

pub(super) const JOB: &str = "15061\tcron\tjob\tv
    jobid:int8     The schedule's OID.
    schedule:text  The cron expression, or any other trigger as SQL.
    command:text   The statements that it runs.
    nodename:text  Always NULL.
    nodeport:int4  Always NULL.
    database:text  The current tenant.
    username:text  The schedule's owner.
    active:bool    False while it is paused.
    jobname:text   The schedule's name; NULL if `cron.schedule` was given none.";

pub(super) fn job(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names = ["jobid", "schedule", "command", "database", "username", "active", "jobname"];
    let mut rows = Rows::new(relation, names);
    for (def, _) in visible(ctx) {
        let schedule = match &def.trigger {
            Trigger::Cron { expression, .. } => pg_cron::show_expression(expression),
            Trigger::Every(_) | Trigger::At(_) | Trigger::After { .. } | Trigger::Change { .. } | Trigger::Manual => {
                trigger_shown(ctx, &def.trigger)
            }
        };
        rows.push([
            i64::from(def.id.0).into(),
            schedule.into(),
            command(def)?,
            (&ctx.identity.tenant_name).into(),
            objects::role_name(ctx, def.owner.0).into_owned().into(),
            def.paused.is_none().into(),
            pg_cron::job_name(def).into(),
        ]);
    }
    rows.finish()
}

pub(super) const JOB_RUN_DETAILS: &str = "15062\tcron\tjob_run_details\tv
    jobid:int8              The schedule's OID.
    runid:int8              The `run_id` of `sys.job_runs`.
    job_pid:int4            Always NULL.
    database:text           The current tenant.
    username:text           The schedule's owner.
    command:text            The schedule's current statements.
    status:text             `starting`, `running`, `succeeded` or `failed`. A skipped run has succeeded.
    return_message:text     The error message, unless policies or masks hide it.
    start_time:timestamptz  When the last attempt began.
    end_time:timestamptz    When the run ended; NULL until then.";

/// Lists only runs that have started, as pg_cron does.
pub(super) fn job_run_details(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names =
        ["jobid", "runid", "database", "username", "command", "status", "return_message", "start_time", "end_time"];
    let mut rows = Rows::new(relation, names);
    for (def, job) in visible(ctx) {
        let runs = job.into_iter().flat_map(|job| job.runs.values());
        for run in runs.filter(|run| run.started_at.is_some()) {
            let status = match run.status {
                RunStatus::Queued => "starting",
                RunStatus::Running => "running",
                RunStatus::Succeeded | RunStatus::Skipped => "succeeded",
                RunStatus::Failed
                | RunStatus::TimedOut
                | RunStatus::Cancelled
                | RunStatus::Lost
                | RunStatus::Missed => "failed",
            };
            rows.push([
                i64::from(def.id.0).into(),
                number(run_id(def.id.0, run.number)),
                (&ctx.identity.tenant_name).into(),
                objects::role_name(ctx, def.owner.0).into_owned().into(),
                command(def)?,
                status.into(),
                show_message(ctx, def, run).into(),
                run.started_at.into(),
                run.ended_at.into(),
            ]);
        }
    }
    rows.finish()
}
