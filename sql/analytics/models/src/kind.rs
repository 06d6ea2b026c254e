//! Models as objects.

use std::sync::Arc;

use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};
use sightline_context::database::Database;
use sightline_context::object::options::POLICIES;
use sightline_context::object::{Object, as_owner};
use sightline_context::query::QueryContext;
use sightline_lifecycle::dump::{DumpedState, FINISH_HINT, Restored, build_warning};
use sightline_lifecycle::erasure::PersonalData;
use sightline_lifecycle::hidden_table::HiddenTable;
use sightline_lifecycle::kind::{Change, KindSpec, ObjectHandler, RestorePause, require_clause, require_query};
use sightline_lifecycle::record::put_state;
use sightline_lifecycle::refresh::steps::Steps;
use sightline_lifecycle::refresh::{Asked, refresh_now, run_refresh};
use sightline_lifecycle::statement::query::plan_own_query;
use sightline_lifecycle::work::{Work, Worked};
use sightline_session::session::Session;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::cluster::{ANALYSIS_LEVEL, OUTPUTS_LEVEL};
use sightline_syntax::parser::object::OptionValue;
use sightline_types::column::Column;
use sightline_types::error::Result;
use sightline_types::ids::TableId;
use sightline_types::object_kind::ObjectKind;
use sightline_types::privileges::Privileges;

use crate::handle::check_privilege;
use crate::options::{count_kept_versions, find_pinned_version};
use crate::stored::{self, ModelState, PARAMETERS};
use crate::versions::{Version, Versions, publish, put_versions};
use crate::{options, training};

static HIDDEN_TABLES: [&HiddenTable; 1] = [&PARAMETERS];

/// The name of its versions in a dump.
const DUMPED_STATE: &str = "model";

#[derive(Serialize, Deserialize)]
struct DumpedVersions {
    #[serde(flatten)]
    current: ModelState,
    #[serde(default)]
    versions: Vec<Version>,
}

pub(crate) struct ModelHandler;

impl ObjectHandler for ModelHandler {
    fn spec(&self) -> KindSpec {
        KindSpec {
            kind: ObjectKind::Model,
            options: &[POLICIES],
            histories: &[],
            hidden_tables: &HIDDEN_TABLES,
            restore_pause: RestorePause::IfTriggered,
        }
    }

    fn check_clauses(&self, _: &QueryContext, object: &mut Object) -> Result<()> {
        require_query(object)?;
        require_clause(object.clauses.of_type.as_ref(), ObjectKind::Model, "TYPE").map(drop)
    }

    fn find_feature_level(&self, model: &Object) -> u32 {
        if options::has_version_options(model) { OUTPUTS_LEVEL } else { ANALYSIS_LEVEL }
    }

    fn export_state(&self, ctx: &QueryContext, model: &Object) -> Result<DumpedState> {
        let Versions { current, all, .. } = Versions::load(&ctx.snapshot, model.def.id)?;
        let may_inspect = check_privilege(ctx, &model.def, Privileges::SELECT).is_ok();
        // OIDs and the numbers of definitions mean nothing in another database.
        let export = |Version { state, metrics, .. }| Version {
            state,
            metrics: metrics.filter(|_| may_inspect),
            ..Version::default()
        };
        let versions = all.into_iter().map(export).collect();
        Ok(DumpedState::new(DUMPED_STATE, current.map(|current| DumpedVersions { current, versions })))
    }

    /// Gives the model its signature, which views need at once, and an empty table for its parameters.
    fn import_state(&self, session: &mut Session, restored: &Restored<'_>) -> Result<()> {
        let (ctx, def) = (session.context()?, restored.def);
        let mut ops = Vec::from_iter(PARAMETERS.create(&ctx, def)?);
        if let Some(DumpedVersions { mut current, mut versions }) = restored.state.read(DUMPED_STATE)? {
            if versions.len() > 1 || current.first_part > 0 {
                ctx.meta.require_level(OUTPUTS_LEVEL)?;
            }
            for state in versions.iter_mut().map(|version| &mut version.state).chain([&mut current]) {
                state.training_id = uuid::Uuid::new_v4().simple().to_string();
            }
            versions.sort_by_key(|version| version.state.version);
            ops.push(put_state(&ctx.snapshot, def.id, &current));
            ops.extend(put_versions(&ctx, def.id, &versions));
        }
        session.apply(restored.allowed, ops)?;
        if restored.is_partial {
            let text = format!("the parameters of model {} are not applied yet", restored.name);
            session.notice(build_warning(text, FINISH_HINT));
        }
        Ok(())
    }

    fn find_personal_data(&self, _: &Arc<ObjectDef>) -> Result<PersonalData> {
        Ok(PersonalData::Copied)
    }

    fn list_extra_options(&self, model: &Object) -> Result<Vec<&'static str>> {
        options::list_options(model)
    }

    fn check_options(&self, model: &Object, run_options: &[&str]) -> Result<()> {
        options::check_options(model, run_options)
    }

    fn check_query(&self, ctx: &QueryContext, model: &mut Object) -> Result<Arc<[Column]>> {
        let columns = plan_own_query(ctx, model)?;
        training::Layout::new(model, &columns)?;
        Ok(columns)
    }

    fn after_define<'a>(&self, session: &'a mut Session, change: Change<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(train_if_changed(session, change))
    }

    fn run<'a>(&self, database: &'a Arc<Database>, work: &'a Work) -> BoxFuture<'a, Result<Worked>> {
        run_refresh(database, work)
    }

    fn refresh<'a>(&self, ctx: &'a QueryContext, model: &'a Object, _: Asked) -> BoxFuture<'a, Result<Steps>> {
        Box::pin(stored::train(ctx, model))
    }

    fn finish_restore(&self, session: &mut Session, def: &ObjectDef, _: bool) -> Result<()> {
        if !stored::has_parameters(&session.context()?.snapshot, def.id) {
            let text = format!("model \"{}\" is restored without its parameters", def.name);
            let warning = build_warning(text, "Run REFRESH MODEL when the data is loaded.");
            session.notice(warning.detail("The dump has no table data, or its role may not read the model."));
        }
        Ok(())
    }
}

async fn train_if_changed(session: &mut Session, change: Change<'_>) -> Result<()> {
    let (ctx, model) = (session.context()?, change.object);
    session.apply(change.allowed, Vec::from_iter(PARAMETERS.create(&ctx, &model.def)?))?;
    if let Some(old) = change.old.filter(|old| old.def.reads != model.def.reads) {
        let mut versions = Versions::load(&ctx.snapshot, model.def.id)?;
        versions.record_tables(&ctx, &old.def);
        session.apply(change.allowed, Vec::from_iter(put_versions(&ctx, model.def.id, &versions.all)))?;
    }
    let list_choices = |model| (find_pinned_version(model), count_kept_versions(model));
    let is_changed =
        change.has_new_query() || change.old.map(list_training_clauses) != Some(list_training_clauses(model));
    // Replacing a model always trains it, even with the same definition.
    if change.is_replacement || change.with_data && is_changed {
        refresh_now(session, model.def.id, Asked::FROM_SCRATCH).await?;
    } else if change.old.is_some_and(|old| list_choices(old) != list_choices(model)) {
        session.take_turn(TableId(model.def.id.0)).await?;
        let mut steps = Steps::new(&as_owner(&*session.context()?, &model.def)?, &model.def);
        Box::pin(publish(&mut steps, model, None)).await?;
        steps.finish(session.transaction())?;
    }
    Ok(())
}

/// The type of a model, and the options that its training depends on.
fn list_training_clauses(model: &Object) -> (&str, Vec<&(String, OptionValue)>) {
    let mut options = Vec::from_iter(model.clauses.options.iter().filter(|(key, _)| options::is_training_option(key)));
    options.sort_by_key(|(key, _)| key);
    (model.of_type(), options)
}
