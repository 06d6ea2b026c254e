//! The `sys` relations for alerts: their status, instances, history and silences.

use std::sync::Arc;

use arrow::array::RecordBatch;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::derived;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_lifecycle::record::state;
use sightline_lifecycle::statement::trigger_shown;
use sightline_lifecycle::system::number;
use sightline_lifecycle::system::objects::{last_run, listed, next_run, show_message, visible};
use sightline_storage::catalog::ObjectDef;
use sightline_storage::records::RecordKind;
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;

use crate::alert::machine::State;
use crate::alert::silence::{ALL, Matcher, Silence, Suppressors};
use crate::alert::{AlertStatus, episode_id, eval_id, fields};

pub(super) const ALERTS: &str = "15108\tsys\talerts\tv
    alert_id:oid                 The alert's OID.
    schema_name:name             The alert's schema.
    name:name                    The alert's name.
    trigger:text                 When it is evaluated, as SQL.
    severity:text                The highest among active instances, or else its SEVERITY, or NULL.
    health:text                  `ok`, `nodata`, `error`, `paused`, or `unknown` before an evaluation.
    state:text                   The worst among its instances: `ok`, `resolved`, `pending`, `recovering` or `firing`.
    firing:int8                  Instances that are firing or recovering.
    pending:int8                 Instances that wait for the FOR period to pass.
    last_eval_at:timestamptz     The scheduled time of the last finished evaluation, or NULL.
    last_eval_duration:interval  How long that evaluation took.
    next_eval_at:timestamptz     When the trigger is next due; NULL if paused or not timed.
    evaluations:int8             The total of finished evaluations, including failed ones.
    missed_evaluations:int8      The total of missed and skipped evaluations.
    consecutive_errors:int8      Failed evaluations since the last success.
    last_error:text              The last evaluation's error, unless policies or masks hide it.
    paused:bool                  Whether evaluation is paused.";

pub(super) fn alerts(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    listed(ctx, relation, Some(ObjectKind::Alert), &|alert, job| {
        let (def, standing, last) = (&alert.def, AlertStatus::of(ctx, alert)?, last_run(job));
        let phases = || standing.instances.values().filter(|instance| !instance.informs).map(|instance| instance.phase);
        let health = match last {
            _ if def.paused.is_some() => "paused",
            None => "unknown",
            Some(run) if run.status.is_failure() => "error",
            Some(_) => standing.health(),
        };
        let severity = phases().filter(|phase| phase.state >= State::Pending).map(|phase| phase.severity).max();
        Ok(vec![
            trigger_shown(ctx, &def.trigger).into(),
            severity.or(alert.clauses.severity).map(|severity| severity.name()).into(),
            health.into(),
            phases().map(|phase| phase.state).max().unwrap_or_default().name().into(),
            number(phases().filter(|phase| phase.fires()).count() as u64),
            number(phases().filter(|phase| phase.state == State::Pending).count() as u64),
            last.map(|run| run.scheduled_at).into(),
            last.and_then(|run| Some(run.ended_at? - run.started_at?)).into(),
            next_run(def, Some(job)).into(),
            number(job.totals.succeeded + job.totals.failed),
            number(job.totals.missed + job.totals.skipped),
            job.failures.into(),
            last.and_then(|run| show_message(ctx, def, run)).into(),
            def.paused.is_some().into(),
        ])
    })
}

/// The alerts whose instances the session may read.
fn list_readable(ctx: &QueryContext) -> impl Iterator<Item = &Arc<ObjectDef>> {
    visible(ctx, Some(ObjectKind::Alert))
        .map(|(def, _)| def)
        .filter(|def| derived::check_session(ctx, def.id.0).is_ok())
}

pub(super) const ALERT_INSTANCES: &str = "15109\tsys\talert_instances\tv
    alert_id:oid                  The alert's OID.
    name:name                     The alert's name.
    fingerprint:text              Identifies the instance within the alert.
    labels:jsonb                  The key columns and LABELS, as an object.
    values:jsonb                  The other columns of its latest row, as an object.
    annotations:jsonb             The alert's ANNOTATIONS, as an object.
    state:text                    `pending`, `firing`, `recovering` or `resolved`.
    severity:text                 Its current severity, such as `warning`.
    episode_id:text               Identifies the period from `active_since` until it resolves.
    active_since:timestamptz      When the condition became true.
    fired_at:timestamptz          When it began to fire; NULL while it is pending.
    last_true_at:timestamptz      When the condition was last true.
    last_eval_at:timestamptz      The time of the evaluation that stored this state.
    missing_count:int8            Consecutive evaluations that lacked its row.
    last_notified_at:timestamptz  When it last raised an event, even a suppressed one; NULL if never.
    acked_by:name                 The role that acknowledged it, or NULL.
    acked_at:timestamptz          When it was acknowledged, or NULL.
    ack_until:timestamptz         When the acknowledgement expires; NULL without FOR.
    ack_comment:text              The acknowledgement's COMMENT, or NULL.
    silenced_by:text              What suppresses its notifications: `silence ID`, `alert NAME` or NULL.";

pub(super) fn alert_instances(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let (shared, mut rows) = (Arc::new(ctx.with_snapshot(ctx.snapshot.clone(), None)), Vec::new());
    for def in list_readable(ctx) {
        let Some(standing) = state::<AlertStatus>(&ctx.snapshot, def.id)? else { continue };
        let alert = Object::load(def)?;
        let suppressors = Suppressors::of(&shared, &alert)?;
        for (fingerprint, instance) in standing.instances.iter().filter(|(_, instance)| !instance.informs) {
            let (phase, ack) = (instance.phase, instance.ack.as_ref());
            rows.push(Ok(vec![
                def.id.0.into(),
                (&def.name).into(),
                fingerprint.into(),
                Value::json(&instance.labels),
                Value::json(&instance.values),
                Value::json(&fields(alert.clauses.annotations.as_deref())),
                phase.state.name().into(),
                phase.severity.name().into(),
                episode_id(def.id.0, fingerprint, &phase).into(),
                phase.active_since.into(),
                phase.fired_at.into(),
                phase.last_true_at.into(),
                standing.at.into(),
                phase.missing.into(),
                phase.last_event_at.into(),
                ack.map(|(by, ..)| by).into(),
                ack.map(|(_, at, _)| *at).into(),
                phase.acked_until.filter(|until| *until < i64::MAX).into(),
                ack.and_then(|(.., comment)| comment.as_ref()).into(),
                suppressors.of_labels(&instance.labels).into(),
            ]));
        }
    }
    relation.of(rows)
}

pub(super) const ALERT_HISTORY: &str = "15110\tsys\talert_history\tv
    event_id:text            Identifies the change.
    alert_id:int8            The alert's OID.
    name:text                The alert's name.
    definition_version:int8  The version of the alert's definition at that time.
    eval_id:text             The evaluation that caused it; NULL if there is an `actor`.
    at:timestamptz           The time of the evaluation or statement.
    fingerprint:text         Identifies the instance within the alert.
    labels:jsonb             The key columns and LABELS, as an object.
    episode_id:text          Shared by an instance's changes from becoming active until it resolves.
    from_state:text          The [state](alerts.md#states) before.
    to_state:text            The state afterwards.
    severity:text            The instance's severity at that time.
    values:jsonb             The other columns of its row, as an object.
    reason:text              What the states do not show, such as `missing`, `nodata`, `error`, `definition` or \
                             `acknowledged`; otherwise NULL.
    actor:text               The role that acknowledged or unacknowledged it; NULL for an evaluation.";

pub(super) const ALERT_EVALUATIONS: &str = "15111\tsys\talert_evaluations\tv
    eval_id:text              Identifies the evaluation, as in `sys.alert_history`.
    alert_id:oid              The alert's OID.
    name:name                 The alert's name.
    scheduled_at:timestamptz  The time that it stands for, which `now()` returns in the query.
    started_at:timestamptz    When the last attempt began; NULL if none has.
    finished_at:timestamptz   When it ended; NULL until then.
    rows:int8                 The number of rows that the query returned, or NULL.
    status:text               As in [`sys.job_runs`](sys.md#sysjob_runs).
    sqlstate:text             The error code; NULL without an error.
    message:text              The error message, unless policies or masks hide it.
    lease_epoch:int8          The epoch of the scheduler lease that ran it; 0 if none has.";

pub(super) fn alert_evaluations(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    relation.of(visible(ctx, Some(ObjectKind::Alert)).flat_map(|(def, job)| {
        job.into_iter().flat_map(|job| job.runs.values()).map(|run| {
            Ok(vec![
                eval_id(def.id.0, run.scheduled_at).into(),
                def.id.0.into(),
                (&def.name).into(),
                run.scheduled_at.into(),
                run.started_at.into(),
                run.ended_at.into(),
                run.rows.map(number).into(),
                run.status.name().into(),
                run.sqlstate.clone().into(),
                show_message(ctx, def, run).into(),
                number(run.epoch),
            ])
        })
    }))
}

pub(super) const SILENCES: &str = "15112\tsys\tsilences\tv
    silence_id:text         The identifier that `silenced_by` and `suppressed_by` show.
    alert_id:oid            The alert's OID; NULL for SILENCE ALERT ALL.
    name:name               The alert's name; NULL likewise.
    predicate:text          The WHERE condition on labels; NULL for all instances.
    starts_at:timestamptz   When the silence began.
    ends_at:timestamptz     When it ends; NULL if it has no end.
    cron:text               When a recurring silence starts; NULL for others.
    duration:interval       How long each recurrence lasts; NULL without `cron`.
    time_zone:text          The time zone of `cron`.
    author:name             The role that created it.
    comment:text            Its COMMENT, or NULL.
    expired:bool            Whether `ends_at` has passed.
    matched_instances:int8  Visible active instances that match it; 0 once it has expired.";

pub(super) fn silences(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let (shared, mut rows) = (Arc::new(ctx.with_snapshot(ctx.snapshot.clone(), None)), Vec::new());
    for of in ctx.snapshot.records.objects(RecordKind::Silence) {
        let alert = ctx.snapshot.catalog.object(of);
        // A silence names the labels of instances.
        let may_read = |def| authorize(&ctx.identity, Action::SeeObject(def)).and(derived::check_session(ctx, of.0));
        if alert.is_some_and(|def| may_read(def.as_ref()).is_err()) {
            continue;
        }
        let mut active = Vec::new();
        for def in list_readable(ctx).filter(|def| of == ALL || def.id == of) {
            let instances = state::<AlertStatus>(&ctx.snapshot, def.id)?.unwrap_or_default().instances.into_values();
            active.extend(instances.filter(|instance| instance.phase.state >= State::Pending));
        }
        for (key, silence) in Silence::all_of(&ctx.snapshot, of)? {
            let (matcher, recurs, ended) =
                (Matcher::new(silence.predicate.as_deref())?, silence.recurs.as_ref(), silence.has_ended(ctx.now_us));
            rows.push(Ok(vec![
                (&key.name).into(),
                alert.map(|def| def.id.0).into(),
                alert.map(|def| &def.name).into(),
                silence.predicate.into(),
                silence.starts_at.into(),
                silence.ends_at.into(),
                recurs.map(|(_, cron, _)| cron).into(),
                recurs.map(|(us, ..)| *us).into(),
                recurs.map(|(.., zone)| zone).into(),
                silence.author.into(),
                silence.comment.into(),
                ended.into(),
                number(active.iter().filter(|instance| !ended && matcher.matches(&shared, &instance.labels)).count()
                    as u64),
            ]));
        }
    }
    relation.of(rows)
}
