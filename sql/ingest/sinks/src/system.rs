//! `sys.sinks`.

use std::sync::Arc;

use arrow::array::RecordBatch;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::objects::{qualify_name, role_name, schema_name};
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::derived;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, SystemRelation};
use sightline_lifecycle::runner::{Progress, describe_state};
use sightline_storage::catalog::ObjectDef;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::Result;
use sightline_types::ids::TableId;
use sightline_types::object_kind::ObjectKind;

use crate::definition::{find_stored_server, read_table};
use crate::destination::Guarantee;
use crate::position::{Mark, Position};
use crate::send::Extra;
use crate::types::find_type;

pub(crate) const RELATION: SystemRelation = SystemRelation::declare(
    Exposure::Objects(&[ObjectKind::Sink], &["reason"]),
    "15926\tsys\tsinks\tv
    sink_id:oid                The sink's OID.
    schema_name:name           The sink's schema.
    name:name                  The sink's name.
    owner:name                 The role that owns it.
    table_name:text            The table, materialized view or segment that it follows.
    type:text                  `kafka`, `postgres` or `parquet`.
    server:name                The foreign server that it writes to; NULL for other types.
    guarantee:text             `exactly once` or `at least once`.
    state:text                 `copying`, `running`, `retrying` or `paused`.
    reason:text                Why it is paused, or the error that it retries, unless policies or masks hide it.
    lag:int8                   The inserted and deleted rows that wait; an update counts as both.
    position_at:timestamptz    When the table had the rows that the destination has; NULL before the first copy.
    rows_sent:int8             The total of rows and deletes in the batches that it has recorded.
    batches:int8               The total of those batches.
    last_batch_at:timestamptz  When the last batch ended; NULL before the first.
    copied_at:timestamptz      When it last sent all rows; NULL before the first copy.
    copy_reason:text           Why it last sent all rows again; NULL if it never did.",
    build,
    "The sinks that the role has a privilege on. With a `lag` of 0, the destination has every committed change.",
);

fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let sinks = ctx.snapshot.catalog.objects.values().filter(|def| def.kind == ObjectKind::Sink);
    let visible = sinks.filter(|def| authorize(&ctx.identity, Action::SeeObject(def)).is_ok());
    relation.of(visible.map(|def| build_row(ctx, def)))
}

/// Returns how many inserted and deleted rows a sink has yet to send.
pub fn measure_lag(snapshot: &TenantSnapshot, sink: &ObjectDef, progress: &Progress) -> Option<u64> {
    let table = snapshot.tables.get(&TableId(*sink.reads.first()?))?;
    Some(read_mark(progress).map_or(table.rows(), |mark| mark.count_changes(table)))
}

fn read_mark(progress: &Progress) -> Option<Mark> {
    Position::parse(progress.position.as_deref()?)?.mark
}

fn build_row(ctx: &QueryContext, def: &Arc<ObjectDef>) -> Result<Vec<Value>> {
    let (object, progress) = (Object::load(def)?, Progress::load(&ctx.snapshot, def.id)?);
    let (spec, table) = (find_type(&object)?.describe(), ctx.snapshot.tables.get(&read_table(&object)?));
    let (mark, lag) = (read_mark(&progress), measure_lag(&ctx.snapshot, def, &progress));
    let (state, reason) = match describe_state(&ctx.snapshot, def, &progress) {
        ("running", _) if mark.is_none() => ("copying", None),
        other => other,
    };
    Ok(vec![
        def.id.0.into(),
        schema_name(ctx, def.schema.0).map(str::to_string).into(),
        Value::from(&def.name),
        role_name(ctx, def.owner.0).into_owned().into(),
        table.map(|table| qualify_name(ctx, table.def.schema, &table.def.name)).into(),
        spec.name.into(),
        find_stored_server(&ctx.snapshot.catalog, def).map(|server| server.name).into(),
        if spec.guarantee == Guarantee::AtLeastOnce { "at least once" } else { "exactly once" }.into(),
        state.into(),
        derived::filter_message(ctx, def, reason).into(),
        lag.map(u64::cast_signed).into(),
        mark.map(|mark| if lag == Some(0) { ctx.now_us } else { mark.at }).into(),
        progress.rows.cast_signed().into(),
        progress.batches.cast_signed().into(),
        progress.committed_at.into(),
        progress.copied_at.into(),
        Extra::read(&progress).copy_reason.into(),
    ])
}
