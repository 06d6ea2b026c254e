//! What `sys` tells of segments and materialized views, and of their refreshes.

use arrow::array::RecordBatch;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::relation_shown;
use sightline_context::catalog::rows::Value;
use sightline_context::derived::has_protected_input;
use sightline_context::object::{Object, as_owner};
use sightline_context::progress::ProgressSource;
use sightline_context::query::QueryContext;
use sightline_context::registry;
use sightline_storage::jobs::Job;
use sightline_syntax::parser::object::Source;
use sightline_types::error::{Result, SqlState};
use sightline_types::ids::ObjectId;
use sightline_types::object_kind::ObjectKind;

use super::objects::{last_run, listed, next_run, show_message};
use super::schedules::number;
use crate::record::state;
use crate::refresh::Refreshed;
use crate::refresh::incremental::Shape;
use crate::refresh::progress::Refreshes;
use crate::statement::trigger_shown;

pub(super) const SEGMENTS: &str = "15117\tsys\tsegments\tv\tsegment_id:oid schema_name:name name:name entity:text key_columns:_text \
     definition:text definition_version:int8 version:int8 oldest_version:int8 members:int8 \
     refresh_trigger:text refresh_mode:text refresh_mode_reason:text last_refresh_mode:text \
     last_refreshed_at:timestamptz watermark:int8 next_run_at:timestamptz staleness:interval health:text \
     last_error:text";

pub(super) fn segments(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    listed(ctx, relation, Some(ObjectKind::Segment), &|segment, job| {
        let (def, refreshed) = (&segment.def, state::<Refreshed>(&ctx.snapshot, segment.def.id)?.unwrap_or_default());
        let entity = |oid| {
            ctx.snapshot
                .catalog
                .object(ObjectId(oid))
                .map_or_else(|| relation_shown(ctx, oid), |entity| entity.name.clone())
        };
        let own = vec![
            segment.clauses.on.as_ref().map(|on| entity(on.oid)).into(),
            segment.clauses.key.clone().into(),
            segment.clauses.source.as_ref().map(ToString::to_string).into(),
            def.version.into(),
            refreshed.version.into(),
            refreshed.oldest_version(segment, ctx.now_us).into(),
            ctx.snapshot.tables.get(&def.table()).map(|table| number(table.rows())).into(),
        ];
        Ok([own, refreshing(ctx, segment, job)?].concat())
    })
}

pub(super) const MATVIEWS_REFRESH: &str = "15118\tsys\tmatviews_refresh\tv\tmv_id:oid schema_name:name name:name trigger:text refresh_mode:text \
     reason:text last_refresh_mode:text last_refreshed_at:timestamptz watermark:int8 \
     next_run_at:timestamptz staleness:interval health:text last_error:text frozen_before:timestamptz late_rows:int8";

pub(super) fn matviews_refresh(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    listed(ctx, relation, Some(ObjectKind::MaterializedView), &|view, job| {
        let refreshed = state::<Refreshed>(&ctx.snapshot, view.def.id)?.unwrap_or_default();
        Ok([refreshing(ctx, view, job)?, vec![refreshed.frozen_before.into(), refreshed.late_rows.into()]].concat())
    })
}

/// The columns that both have, from the trigger on.
fn refreshing(ctx: &QueryContext, object: &Object, job: &Job) -> Result<Vec<Value>> {
    let (def, refreshed) = (&object.def, state::<Refreshed>(&ctx.snapshot, object.def.id)?);
    let query = object.query(&ctx.snapshot.catalog)?.unwrap_or_default();
    let shape = as_owner(ctx, def).and_then(|owner| match has_protected_input(&owner, def) {
        true => Ok(Shape::Whole("row policies or masks bind its owner".to_string())),
        false => Shape::of(&owner, object, &query),
    });
    let (mode, reason) = shape.unwrap_or_else(|e| Shape::Whole(e.message().to_string())).explained();
    let at = refreshed.as_ref().map(|refreshed| refreshed.at);
    // A REFRESH by hand since has mended it.
    let failed = last_run(job).filter(|run| run.status.is_failure() && run.started_at >= at);
    let held = def.kind == ObjectKind::Segment && object.option("max_change").is_some();
    let health = match failed.map(|run| run.sqlstate.as_deref()) {
        _ if def.paused.is_some() => "paused",
        Some(code) if held && code == Some(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE.as_str()) => "pending_approval",
        Some(_) => "failing",
        None if at.is_none() && object.clauses.source != Some(Source::Static) => "unknown",
        None => "ok",
    };
    Ok(vec![
        trigger_shown(ctx, &def.trigger).into(),
        mode.into(),
        reason.into(),
        refreshed.as_ref().map(|refreshed| if refreshed.incremental { "incremental" } else { "full" }).into(),
        at.into(),
        refreshed.map(|refreshed| number(refreshed.index)).into(),
        next_run(def, Some(job)).into(),
        at.map(|at| (ctx.now_us - at).max(0)).into(),
        health.into(),
        failed.and_then(|run| show_message(ctx, def, run)).into(),
    ])
}

pub(super) const SEGMENT_HISTORY: &str = "15119\tsys\tsegment_history\tv\tsegment_id:int8 name:text version:int8 definition_version:int8 \
     run_id:int8 mode:text snapshot_ts:timestamptz committed_at:timestamptz duration:interval \
     members:int8 entered:int8 exited:int8 updated:int8 reason:text";

pub(super) const SEGMENT_OVERRIDES: &str = "15120\tsys\tsegment_overrides\tv\tsegment_id:int8 key:jsonb action:text author:text \
     created_at:timestamptz";

pub(super) const PROGRESS: &str = "15121\tsys\tprogress\tv\trun_id:int8 pid:int4 object:name phase:text done:int8 total:int8 unit:text \
     started_at:timestamptz";

pub(super) fn progress(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let refreshes = ctx.database.extension::<Refreshes>().of(ctx.identity.tenant).into_iter().filter_map(|p| {
        authorize(&ctx.identity, Action::SeeObject(&p.object)).ok()?;
        Some(Ok(vec![
            p.run_id.into(),
            p.pid.into(),
            (&p.object.name).into(),
            p.phase.into(),
            number(p.done),
            p.total.map(number).into(),
            "rows".into(),
            p.started_at.into(),
        ]))
    });
    let statements = registry::entries::<ProgressSource>().iter().flat_map(|source| (source.0)(ctx)).map(|p| {
        Ok(vec![
            Value::Null,
            p.pid.into(),
            p.object.into(),
            p.phase.into(),
            number(p.done),
            p.total.map(number).into(),
            p.unit.into(),
            p.started_at.into(),
        ])
    });
    relation.of(refreshes.chain(statements))
}
