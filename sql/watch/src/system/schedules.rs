//! `sys.schedules`: what runs by itself, when it does next, and what became of it last. Everybody sees those that he has a privilege on.

use std::sync::Arc;

use arrow::array::RecordBatch;
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::jobs::{Job, Run, RunStatus};
use sightline_types::alert::name_of;
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;

use super::objects::next_run;
use crate::statement::{NAMES_OF_CATCH_UP, NAMES_OF_OVERLAP, trigger_shown};

pub(super) const SHAPE: &str = "15051\tsys\tschedules\tv\tschedule_id:oid schema_name:name name:name trigger:text time_zone:text command:text \
     condition:text owner:name state:text paused_reason:text next_run_at:timestamptz last_run_at:timestamptz \
     last_status:text consecutive_failures:int8 on_overlap:text catch_up:text catch_up_window:interval jitter:interval \
     timeout:interval retries:int8 definition_version:int8 created_at:timestamptz comment:text last_error:text";

/// The schedules that the session may see, and their runs.
pub(super) fn visible(ctx: &QueryContext) -> impl Iterator<Item = (&Arc<ObjectDef>, Option<&Arc<Job>>)> {
    super::objects::visible(ctx, Some(ObjectKind::Schedule))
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
        // Runs that began: others did not take place.
        let last = job.and_then(|job| job.runs.values().rev().find(|run| run.started_at.is_some()));
        // It stays visible while the next run is in progress.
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
            def.paused.as_ref().and_then(|paused| paused.reason.clone()).into(),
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
            ended.and_then(|run| run.message.clone()).into(),
        ]);
    }
    rows.finish()
}

/// What a schedule runs.
pub(super) fn command(def: &Arc<ObjectDef>) -> Result<Value> {
    Ok(Object::load(def)?.clauses.command.map(|command| command.text).into())
}

/// A number of runs.
pub(super) fn number(n: u64) -> Value {
    i64::try_from(n).unwrap_or(i64::MAX).into()
}
