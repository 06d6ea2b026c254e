//! `sys.models` and `sys.model_versions`.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects::{role_name, schema_name};
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, SystemRelation};
use sightline_lifecycle::statement::trigger_shown;
use sightline_lifecycle::system::number;
use sightline_lifecycle::system::objects::{last_run, listed, next_run, show_message, visible};
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;
use sightline_types::privileges::Privileges;

use crate::handle::check_privilege;
use crate::stored::{ModelState, has_parameters};
use crate::versions::Versions;

pub(crate) const RELATIONS: &[SystemRelation] = &[
    SystemRelation::declare(
        Exposure::Objects(&[ObjectKind::Model], &["last_error"]),
        SHAPE,
        build,
        "Models, with their features and the version in use.",
    ),
    SystemRelation::declare(
        Exposure::Objects(&[ObjectKind::Model], &["metrics"]),
        VERSIONS_SHAPE,
        build_versions,
        "The versions that each model keeps.",
    ),
];

const SHAPE: &str = "15460\tsys\tmodels\tv
    model_id:oid             The model's OID.
    schema_name:name         The model's schema.
    name:name                The model's name.
    type:text                Its [type](models.md), such as `logistic_reg`.
    owner:name               The role that owns it.
    features:_text           The names of its input columns.
    label:text               The column that it predicts; NULL if it has none.
    version:int8             The version in use; 0 before the first training.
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
        let (def, Versions { current, all, .. }) = (&model.def, Versions::load(&ctx.snapshot, model.def.id)?);
        let (state, last_trained_at) = (current.unwrap_or_default(), all.last().map(|last| last.state.trained_at));
        let trained_at = (state.version > 0).then_some(state.trained_at);
        // A later REFRESH MODEL supersedes a failed run.
        let failed = last_run(job).filter(|run| run.status.is_failure() && run.started_at >= last_trained_at);
        let health = match failed {
            _ if !has_parameters(&ctx.snapshot, def.id) => "untrained",
            _ if def.paused.is_some() => "paused",
            Some(_) => "failing",
            None => "ok",
        };
        let model_type = if state.version > 0 { state.signature.model_type.as_str() } else { model.of_type() };
        Ok(vec![
            model_type.to_string().into(),
            role_name(ctx, def.owner.0).into_owned().into(),
            list_features(&state),
            state.signature.label.as_ref().map(|label| label.name.clone()).into(),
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

const VERSIONS_SHAPE: &str = "15940\tsys\tmodel_versions\tv
    model_id:oid             The model's OID.
    schema_name:name         The model's schema.
    name:name                The model's name.
    version:int8             The number of the training, from 1.
    in_use:bool              Whether predictions come from it.
    type:text                Its [type](models.md), such as `logistic_reg`.
    features:_text           The names of its input columns.
    trained_at:timestamptz   When it was trained.
    training_rows:int8       The number of rows that it was trained on.
    size_bytes:int8          The size of its stored parameters.
    metrics:jsonb            The values of `ml.evaluate` by metric; NULL if none are recorded, or the role may not see them.
    definition_version:int8  The version in `sys.object_definitions` that trained it; NULL if unknown, as after a dump.";

fn build_versions(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Vec::new();
    for (def, _) in visible(ctx, Some(ObjectKind::Model)) {
        let versions = Versions::load(&ctx.snapshot, def.id)?;
        let may_inspect = check_privilege(ctx, def, Privileges::SELECT).is_ok();
        for version in versions.list_usable() {
            let state = &version.state;
            rows.push(vec![
                def.id.0.into(),
                schema_name(ctx, def.schema.0).map(str::to_string).into(),
                (&def.name).into(),
                state.version.into(),
                versions.is_current(version).into(),
                (&state.signature.model_type).into(),
                list_features(state),
                state.trained_at.into(),
                number(state.rows),
                number(state.bytes),
                version.metrics.as_ref().filter(|_| may_inspect).map_or(Value::Null, Value::json),
                version.definition_version.into(),
            ]);
        }
    }
    relation.of(rows.into_iter().map(Ok))
}

fn list_features(state: &ModelState) -> Value {
    Vec::from_iter(state.signature.features.iter().map(|feature| feature.name.clone())).into()
}
