//! `sys.schedules`: each schedule with its next run and its last outcome. A role sees the schedules on which it has a
//! privilege.

use std::sync::Arc;

use arrow::array::RecordBatch;
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::derived;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_lifecycle::statement::{NAMES_OF_CATCH_UP, NAMES_OF_OVERLAP, trigger_shown};
use sightline_lifecycle::system::objects::{next_run, show_message};
use sightline_storage::catalog::ObjectDef;
use sightline_storage::jobs::{Job, Run, RunStatus};
use sightline_types::alert::name_of;
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;

use crate::schedule::Schedule;

pub(super) const SHAPE: &str = "15051\tsys\tschedules\tv
    schedule_id:oid            The schedule's OID.
    schema_name:name           The schedule's schema.
    name:name                  The schedule's name.
    trigger:text               When it runs, as SQL.
    time_zone:text             The time zone stored with its definition.
    command:text               The statements of DO.
    condition:text             The WHEN condition, or NULL.
    owner:name                 The role that owns it.
    state:text                 `active`, `running` or `paused`.
    paused_reason:text         Why it is paused, if recorded and not hidden by policies or masks.
    next_run_at:timestamptz    When the trigger is next due; NULL if paused or not timed.
    last_run_at:timestamptz    When the latest run began; NULL before the first.
    last_status:text           That run's status, as in `sys.job_runs`.
    consecutive_failures:int8  Failed runs since the last success.
    on_overlap:text            What a due run does during another: `skip`, `queue`, `allow` or `cancel`.
    catch_up:text              Which runs are made up after downtime: `latest`, `none` or `all`.
    catch_up_window:interval   How late a run may start; NULL for the default.
    jitter:interval            The longest delay added to a start; NULL for the default.
    timeout:interval           The time limit of a run; NULL for none.
    retries:int8               How often a failed run is retried.
    definition_version:int8    The version of the definition, from 1.
    created_at:timestamptz     When the schedule was created.
    comment:text               Its comment, or NULL.
    last_error:text            The error of the latest run with an outcome, unless policies or masks hide it.";

/// The schedules that the session may see, and their runs.
pub(super) fn visible(ctx: &QueryContext) -> impl Iterator<Item = (&Arc<ObjectDef>, Option<&Arc<Job>>)> {
    sightline_lifecycle::system::objects::visible(ctx, Some(ObjectKind::Schedule))
}

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(
        relation,
        [
            "schedule_id",
            "schema_name",
            "name",
            "trigger",
            "time_zone",
            "command",
            "condition",
            "owner",
            "state",
            "paused_reason",
            "next_run_at",
            "last_run_at",
            "last_status",
            "consecutive_failures",
            "on_overlap",
            "catch_up",
            "catch_up_window",
            "jitter",
            "timeout",
            "retries",
            "definition_version",
            "created_at",
            "comment",
            "last_error",
        ],
    );
    for (def, job) in visible(ctx) {
        let next = next_run(def, job.map(Arc::as_ref));
        // Only runs that started count.
        let last = job.and_then(|job| job.runs.values().rev().find(|run| run.started_at.is_some()));
        // The last outcome stays visible while the next run is in progress.
        let has_outcome =
            |run: &&Arc<Run>| run.status == RunStatus::Succeeded || run.status.is_failure() || run.sqlstate.is_some();
        let ended = job.and_then(|job| job.runs.values().rev().find(has_outcome));
        let running = job.is_some_and(|job| job.live().any(|run| run.status == RunStatus::Running));
        let state = match &def.paused {
            Some(_) => "paused",
            None if running => "running",
            None => "active",
        };
        rows.push([
            def.id.0.into(),
            objects::schema_name(ctx, def.schema.0).map(str::to_string).into(),
            (&def.name).into(),
            trigger_shown(ctx, &def.trigger).into(),
            (&def.time_zone).into(),
            command(def)?,
            Object::load(def)?.clauses.condition.into(),
            objects::role_name(ctx, def.owner.0).into_owned().into(),
            state.into(),
            derived::show_pause_reason(ctx, def).into(),
            next.into(),
            last.and_then(|run| run.started_at).into(),
            last.map(|run| run.status.name()).into(),
            job.map_or(0, |job| job.failures).into(),
            name_of(&NAMES_OF_OVERLAP, def.options.on_overlap).into(),
            name_of(&NAMES_OF_CATCH_UP, def.options.catch_up).into(),
            def.options.catch_up_window_us.into(),
            def.options.jitter_us.into(),
            def.options.timeout_us.into(),
            def.options.retries.into(),
            def.version.into(),
            def.created_at.into(),
            def.comment.clone().into(),
            ended.and_then(|run| show_message(ctx, def, run)).into(),
        ]);
    }
    rows.finish()
}

/// What a schedule runs.
pub(super) fn command(def: &Arc<ObjectDef>) -> Result<Value> {
    Ok(Schedule::read(&Object::load(def)?)?.command.text.clone().into())
}
