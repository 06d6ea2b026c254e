//! `sys.models`.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects::role_name;
use sightline_context::catalog::relation::Relation;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, SystemRelation};
use sightline_lifecycle::statement::trigger_shown;
use sightline_lifecycle::system::number;
use sightline_lifecycle::system::objects::{last_run, listed, next_run, show_message};
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;

use crate::stored::{ModelColumn, ModelState, has_parameters};

pub(crate) const RELATIONS: &[SystemRelation] = &[SystemRelation::declare(
    Exposure::Objects(&[ObjectKind::Model], &["last_error"]),
    SHAPE,
    build,
    "Models, with their features and their current version.",
)];

const SHAPE: &str = "15460\tsys\tmodels\tv
    model_id:oid             The model's OID.
    schema_name:name         The model's schema.
    name:name                The model's name.
    type:text                Its [type](models.md), such as `logistic_reg`.
    owner:name               The role that owns it.
    features:_text           The names of its input columns.
    label:text               The column that it predicts; NULL if it has none.
    version:int8             Counts its trainings; 0 before the first.
    trained_at:timestamptz   When this version was trained; NULL for version 0.
    training_rows:int8       The number of rows that it was trained on.
    size_bytes:int8          The size of its stored parameters.
    refresh_trigger:text     When it is retrained, as SQL.
    next_run_at:timestamptz  When the trigger is next due; NULL if paused or not timed.
    health:text              `ok`, `untrained`, `paused` or `failing`.
    last_error:text          The last run's error, unless it was trained since or policies or masks hide it.
    comment:text             Its comment, or NULL.";

fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    listed(ctx, relation, Some(ObjectKind::Model), &|model, job| {
        let (def, state) = (&model.def, ModelState::load(&ctx.snapshot, model.def.id)?.unwrap_or_default());
        let trained_at = (state.version > 0).then_some(state.trained_at);
        // A later REFRESH MODEL supersedes a failed run.
        let failed = last_run(job).filter(|run| run.status.is_failure() && run.started_at >= trained_at);
        let health = match failed {
            _ if !has_parameters(&ctx.snapshot, def.id) => "untrained",
            _ if def.paused.is_some() => "paused",
            Some(_) => "failing",
            None => "ok",
        };
        let name = |column: &ModelColumn| column.name.clone();
        Ok(vec![
            model.of_type().to_string().into(),
            role_name(ctx, def.owner.0).into_owned().into(),
            state.signature.features.iter().map(name).collect::<Vec<_>>().into(),
            state.signature.label.as_ref().map(name).into(),
            state.version.into(),
            trained_at.into(),
            number(state.rows),
            number(state.bytes),
            trigger_shown(ctx, &def.trigger).into(),
            next_run(def, Some(job)).into(),
            health.into(),
            failed.and_then(|run| show_message(ctx, def, run)).into(),
            def.comment.clone().into(),
        ])
    })
}
