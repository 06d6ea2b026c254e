//! `sys.pipelines`.

use std::sync::Arc;

use arrow::array::RecordBatch;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::objects::{role_name, schema_name};
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::derived;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, SystemRelation};
use sightline_lifecycle::runner::{Progress, describe_state, read_lag, show_trigger};
use sightline_storage::catalog::ObjectDef;
use sightline_syntax::parser::object::Reference;
use sightline_types::codec::json;
use sightline_types::error::Result;
use sightline_types::ids::TableId;
use sightline_types::object_kind::ObjectKind;

use super::local::count_waiting_rows;
use super::query::find_input_of;
use super::state::State;
use crate::source::qualify_table;

pub(super) const RELATION: SystemRelation = SystemRelation::declare(
    Exposure::Objects(&[ObjectKind::Pipeline], &["reason", "position", "cursor"]),
    "15820\tsys\tpipelines\tv
    pipeline_id:oid            The pipeline's OID.
    schema_name:name           The pipeline's schema.
    name:name                  The pipeline's name.
    owner:name                 The role that owns it.
    source:text                The source or table that it reads.
    target:text                The table that it writes.
    dead_letter_table:text     The table for rejected input; NULL if there is none.
    trigger:text               When it runs, as SQL.
    state:text                 `running`, `idle`, `retrying` or `paused`.
    reason:text                Why it is paused, or the error that it retries, unless policies or masks hide it.
    position:jsonb             Where reading resumes, in the source's own form; NULL at the start, or if \
                               policies or masks hide it.
    cursor:text                The largest value of the `cursor` column in a completed pass; NULL likewise.
    lag:int8                   Messages, files or rows still to read; NULL if unknown.
    lag_time:interval          The age of the last loaded input; 0 if nothing waits, NULL if unknown.
    rows_written:int8          The total of rows written to the target.
    dead_letters:int8          The total of rejected messages or rows.
    batches:int8               The total of committed batches.
    last_batch_at:timestamptz  When the last batch committed; NULL before the first.",
    build,
    "The pipelines that the role has a privilege on. `lag` counts the messages, files or rows that wait, and `lag_time` \
     is then the age of the last one loaded.",
);

fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let pipelines = ctx.snapshot.catalog.objects.values().filter(|def| def.kind == ObjectKind::Pipeline);
    let visible = pipelines.filter(|def| authorize(&ctx.identity, Action::SeeObject(def)).is_ok());
    relation.of(visible.map(|def| build_row(ctx, def)))
}

fn build_row(ctx: &QueryContext, def: &Arc<ObjectDef>) -> Result<Vec<Value>> {
    let (object, progress) = (Object::load(def)?, Progress::load(&ctx.snapshot, def.id)?);
    let (input, position) = (find_input_of(ctx, &object).ok(), progress.position.as_deref());
    let name_table = |table: Option<&Reference>| {
        table.and_then(|table| ctx.snapshot.catalog.table(TableId(table.oid))).map(|table| qualify_table(ctx, table))
    };
    let lag = match input.as_ref().filter(|input| !input.kind.is_external()) {
        Some(table) => count_waiting_rows(ctx, table.id, position),
        None => read_lag(ctx, def, &progress),
    };
    let age = progress.source_time.map(|time| ctx.now_us.saturating_sub(time).max(0));
    let (state, reason) = describe_state(&ctx.snapshot, def, &progress);
    let is_open = derived::check_history(ctx, def).is_ok();
    Ok(vec![
        def.id.0.into(),
        schema_name(ctx, def.schema.0).map(str::to_string).into(),
        Value::from(&def.name),
        role_name(ctx, def.owner.0).into_owned().into(),
        input.map(|input| qualify_table(ctx, &input)).into(),
        name_table(object.clauses.data.table.as_ref()).into(),
        name_table(object.clauses.data.find_dead_letter_table()).into(),
        show_trigger(ctx, def).into(),
        state.into(),
        derived::filter_message(ctx, def, reason).into(),
        // Both can hold a value of the input.
        position.filter(|_| is_open).and_then(|text| json::normalize(text).ok()).into(),
        State::load(&progress)?.cursor.filter(|_| is_open).into(),
        lag.map(u64::cast_signed).into(),
        lag.and_then(|lag| if lag == 0 { Some(0) } else { age }).into(),
        progress.rows.cast_signed().into(),
        progress.dead_letters.cast_signed().into(),
        progress.batches.cast_signed().into(),
        progress.committed_at.into(),
    ])
}
