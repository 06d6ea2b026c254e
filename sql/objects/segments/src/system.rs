//! The `sys` relations for segments, materialized views and their refreshes.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::relation_shown;
use sightline_context::catalog::rows::Value;
use sightline_context::derived::has_protected_input;
use sightline_context::object::{Object, as_owner};
use sightline_context::protect::privacy::hides_row_count;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, SystemRelation};
use sightline_lifecycle::record::state;
use sightline_lifecycle::statement::trigger_shown;
use sightline_lifecycle::system::objects::{last_run, listed, next_run, show_message};
use sightline_lifecycle::system::{number, only_stored};
use sightline_storage::jobs::Job;
use sightline_syntax::parser::object::Source;
use sightline_types::error::{Result, SqlState};
use sightline_types::ids::ObjectId;
use sightline_types::object_kind::ObjectKind;

use crate::refresh::Refreshed;
use crate::refresh::incremental::Shape;
use crate::refresh::routines::describe_routines;

pub(crate) const RELATIONS: &[SystemRelation] = &[
    SystemRelation::declare(
        Exposure::Nothing,
        ENTITIES,
        entities,
        "Entities: the tables and keys that segments are defined on.",
    ),
    SystemRelation::declare(
        Exposure::Objects(&[ObjectKind::Segment], &["last_error"]),
        SEGMENTS,
        segments,
        "Segments, with their version and size.",
    ),
    SystemRelation::declare(
        Exposure::Objects(&[ObjectKind::MaterializedView], &["last_error"]),
        MATVIEWS_REFRESH,
        matviews_refresh,
        "How and when each materialized view is refreshed.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        SEGMENT_HISTORY,
        only_stored,
        "The versions of each segment, retained for 400 days.",
    ),
    SystemRelation::declare(
        Exposure::Objects(&[ObjectKind::Segment], Exposure::ALL_COLUMNS),
        SEGMENT_OVERRIDES,
        only_stored,
        "The keys that were manually included in or excluded from a segment.",
    ),
];

const SEGMENTS: &str = "15117\tsys\tsegments\tv
    segment_id:oid                 The segment's OID.
    schema_name:name               The segment's schema.
    name:name                      The segment's name.
    entity:text                    The entity or table of ON; NULL without one.
    key_columns:_text              The columns that identify a member.
    definition:text                Its WHERE, AS or STATIC clause.
    definition_version:int8        The version of the definition, from 1.
    version:int8                   The current version of its members; 0 before the first.
    oldest_version:int8            The oldest version that can still be read.
    members:int8                   The current number of members; NULL if a privacy policy hides it.
    refresh_trigger:text           When it is refreshed, as SQL.
    refresh_mode:text              How it can be refreshed: `incremental` or `full`.
    refresh_mode_reason:text       Why it has that mode.
    last_refresh_mode:text         How it was last refreshed; NULL before the first refresh.
    last_refreshed_at:timestamptz  The time of the last refresh, or NULL.
    watermark:int8                 The index of the last log entry that this refresh saw.
    next_run_at:timestamptz        When the trigger is next due; NULL if paused or not timed.
    staleness:interval             The time since `last_refreshed_at`.
    health:text                    `ok`, `failing`, `paused`, `pending_approval`, or `unknown` before the first \
                                   refresh.
    last_error:text                The last run's error, unless it was refreshed since or policies or masks hide it.";

fn segments(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    listed(ctx, relation, Some(ObjectKind::Segment), &|segment, job| {
        let (def, refreshed) = (&segment.def, state::<Refreshed>(&ctx.snapshot, segment.def.id)?.unwrap_or_default());
        let entity = |oid| {
            ctx.snapshot
                .catalog
                .object(ObjectId(oid))
                .map_or_else(|| relation_shown(ctx, oid), |entity| entity.name.clone())
        };
        let members = ctx.snapshot.tables.get(&def.table()).filter(|_| !hides_row_count(ctx, def.table()));
        let own = vec![
            segment.clauses.on.as_ref().map(|on| entity(on.oid)).into(),
            segment.clauses.key.clone().into(),
            segment.clauses.source.as_ref().map(ToString::to_string).into(),
            def.version.into(),
            refreshed.version.into(),
            refreshed.oldest_version(segment, ctx.now_us).into(),
            members.map(|table| number(table.rows())).into(),
        ];
        Ok([own, refreshing(ctx, segment, job)?].concat())
    })
}

const MATVIEWS_REFRESH: &str = "15118\tsys\tmatviews_refresh\tv
    mv_id:oid                      The view's OID.
    schema_name:name               The view's schema.
    name:name                      The view's name.
    trigger:text                   When it is refreshed, as SQL.
    refresh_mode:text              How it can be refreshed: `incremental` or `full`.
    reason:text                    Why it has that mode.
    last_refresh_mode:text         How it was last refreshed; NULL before the first refresh.
    last_refreshed_at:timestamptz  The time of the last refresh, or NULL.
    watermark:int8                 The index of the last log entry that this refresh saw.
    next_run_at:timestamptz        When the trigger is next due; NULL if paused or not timed.
    staleness:interval             The time since `last_refreshed_at`.
    health:text                    `ok`, `failing`, `paused`, or `unknown` before the first refresh.
    last_error:text                The last run's error, unless it was refreshed since or policies or masks hide it.
    frozen_before:timestamptz      Earlier buckets no longer change; NULL without `freeze_after`.
    late_rows:int8                 Rows left out because their bucket was frozen.";

fn matviews_refresh(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    listed(ctx, relation, Some(ObjectKind::MaterializedView), &|view, job| {
        let refreshed = state::<Refreshed>(&ctx.snapshot, view.def.id)?.unwrap_or_default();
        Ok([refreshing(ctx, view, job)?, vec![refreshed.frozen_before.into(), refreshed.late_rows.into()]].concat())
    })
}

/// The columns that segments and materialized views share, starting at the trigger.
fn refreshing(ctx: &QueryContext, object: &Object, job: &Job) -> Result<Vec<Value>> {
    let (def, refreshed) = (&object.def, state::<Refreshed>(&ctx.snapshot, object.def.id)?);
    let query = object.query(&ctx.snapshot.catalog)?.unwrap_or_default();
    let shape = as_owner(ctx, def).and_then(|owner| match has_protected_input(&owner, def) {
        true => Ok(Shape::Whole("row policies or masks bind its owner".to_string())),
        false if let Err(why) = describe_routines(&ctx.snapshot.catalog, def) => Ok(Shape::Whole(why)),
        false => Shape::of(&owner, object, &query),
    });
    let (mode, reason) = shape.unwrap_or_else(|e| Shape::Whole(e.message().to_string())).explained();
    let at = refreshed.as_ref().map(|refreshed| refreshed.at);
    // A later manual REFRESH clears the failure.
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

const SEGMENT_HISTORY: &str = "15119\tsys\tsegment_history\tv
    segment_id:int8           The segment's OID.
    name:text                 The segment's name.
    version:int8              The version of the members.
    definition_version:int8   The version of the definition that produced it.
    run_id:int8               The run in `sys.job_runs`; NULL outside a run.
    mode:text                 `full`, `incremental` or `manual`.
    snapshot_ts:timestamptz   When the refresh began.
    committed_at:timestamptz  When it finished.
    duration:interval         The time between the two.
    members:int8              The number of members in this version.
    entered:int8              Keys that joined.
    exited:int8               Keys that left.
    updated:int8              Members whose traits changed.
    reason:text               `initial`, `definition` for a changed query, `rule` for changed data, or `manual`.";

const SEGMENT_OVERRIDES: &str = "15120\tsys\tsegment_overrides\tv
    segment_id:int8         The segment's OID.
    key:jsonb               The key columns and their values, as an object.
    action:text             `include` or `exclude`.
    author:text             The role that ran ALTER SEGMENT.
    created_at:timestamptz  When it did so.";

const ENTITIES: &str = "15104\tsys\tentities\tv
    entity_id:oid          The entity's OID.
    schema_name:name       The entity's schema.
    name:name              The entity's name.
    table_name:text        The table that it is defined on.
    key_columns:_text      The columns that identify a row.
    contact:jsonb          Maps each kind of address, such as `email`, to its column.
    locale_column:name     The column with each row's locale, or NULL.
    time_zone_column:name  The column with each row's time zone, or NULL.";

fn entities(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    listed(ctx, relation, Some(ObjectKind::Entity), &|Object { clauses: c, .. }, _| {
        let table = c.on.as_ref().map(|on| relation_shown(ctx, on.oid));
        Ok(vec![
            table.into(),
            c.key.clone().into(),
            Value::json(&serde_json::Map::from_iter(
                c.contact.iter().flatten().map(|(kind, column)| (kind.clone(), column.as_str().into())),
            )),
            c.locale.clone().into(),
            c.zone.clone().into(),
        ])
    })
}
