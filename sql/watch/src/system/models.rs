//! `sys.models`.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects::role_name;
use sightline_context::catalog::relation::Relation;
use sightline_context::query::QueryContext;
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;

use super::objects::{last_run, listed, next_run, show_message};
use super::schedules::number;
use crate::model::{ModelColumn, ModelState, has_parameters};
use crate::statement::trigger_shown;

pub(super) const SHAPE: &str = "15460\tsys\tmodels\tv\tmodel_id:oid schema_name:name name:name type:text owner:name features:_text \
     label:text version:int8 trained_at:timestamptz training_rows:int8 size_bytes:int8 refresh_trigger:text \
     next_run_at:timestamptz health:text last_error:text comment:text";

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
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
