//! Alerts as objects.

use std::sync::Arc;

use futures::future::BoxFuture;
use sightline_channels::channel::check_routes;
use sightline_context::catalog::history;
use sightline_context::database::Database;
use sightline_context::object::Object;
use sightline_context::object::options::{Omitted, OptionSpec, POLICIES, Takes};
use sightline_context::query::QueryContext;
use sightline_lifecycle::dump::{DumpedState, Restored};
use sightline_lifecycle::erasure::PersonalData;
use sightline_lifecycle::kind::{BASE_LEVEL, KindSpec, ObjectHandler, RestorePause, require_query};
use sightline_lifecycle::statement::query::plan_stored_query;
use sightline_lifecycle::work::{Work, Worked};
use sightline_session::answer::Answer;
use sightline_session::session::Session;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::command::Op;
use sightline_syntax::parser::object::{ObjectStatement, Verb};
use sightline_types::column::Column;
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;
use sightline_types::sql_type::SqlType;

use super::incidents::close_changed;
use super::silence::{Silence, list_silences, restore_silences};
use super::{observe, run, statement};

const OPTIONS: &[OptionSpec] = &[
    POLICIES,
    ("max_instances", Takes::Count(10_000), Omitted::Is("1000")),
    ("missing", Takes::OneOf(&["hold", "resolve", "fire"]), Omitted::Unset),
    ("forget_after", Takes::Duration, Omitted::Unset),
    ("missing_evals", Takes::Count(u32::MAX), Omitted::Is("2")),
    ("resolved_retention", Takes::Duration, Omitted::Is("15 minutes")),
    ("outage_tolerance", Takes::Duration, Omitted::Is("1 hour")),
];

/// The name of the silences in a dump.
const DUMPED_SILENCES: &str = "silences";

pub(crate) struct AlertHandler;

impl ObjectHandler for AlertHandler {
    fn spec(&self) -> KindSpec {
        KindSpec {
            kind: ObjectKind::Alert,
            options: OPTIONS,
            histories: &[history::ALERTS],
            hidden_tables: &[],
            restore_pause: RestorePause::IfTriggered,
        }
    }

    fn check_clauses(&self, _: &QueryContext, object: &mut Object) -> Result<()> {
        require_query(object).map(drop)
    }

    fn find_feature_level(&self, _: &Object) -> u32 {
        BASE_LEVEL
    }

    /// Exports only the silences: the first evaluation rediscovers the instances.
    fn export_state(&self, ctx: &QueryContext, alert: &Object) -> Result<DumpedState> {
        let silences = list_silences(ctx, alert.def.id)?;
        Ok(DumpedState::new(DUMPED_SILENCES, Some(silences).filter(|all| !all.is_empty())))
    }

    fn import_state(&self, session: &mut Session, restored: &Restored<'_>) -> Result<()> {
        let silences: Vec<Silence> = restored.state.read(DUMPED_SILENCES)?.unwrap_or_default();
        restore_silences(session, restored.allowed, restored.def.id, &silences)
    }

    fn find_personal_data(&self, _: &Arc<ObjectDef>) -> Result<PersonalData> {
        Ok(PersonalData::Copied)
    }

    fn check_query(&self, ctx: &QueryContext, alert: &mut Object) -> Result<Arc<[Column]>> {
        let query = observe::query(alert)?;
        plan_stored_query(ctx, alert, &query)
    }

    fn prepare_definition(&self, session: &mut Session, alert: &mut Object, _: Option<&Object>) -> Result<()> {
        let ctx = session.context()?;
        check_routes(&ctx.snapshot.catalog, alert)?;
        statement::check(session, &ctx, alert)
    }

    fn adapt_state(&self, ctx: &QueryContext, old: &Arc<ObjectDef>, new: &Object) -> Result<Vec<Op>> {
        close_changed(ctx, &Object::load(old)?, new)
    }

    fn run_statement<'a>(
        &self,
        session: &'a mut Session,
        statement: &'a ObjectStatement,
    ) -> BoxFuture<'a, Result<Answer>> {
        Box::pin(statement::run_statement(session, statement))
    }

    fn list_result_columns(&self, verb: &Verb) -> Option<&'static [(&'static str, SqlType)]> {
        matches!(verb, Verb::DryRun { .. }).then_some(statement::DRY_RUN_COLUMNS)
    }

    fn run<'a>(&self, database: &'a Arc<Database>, work: &'a Work) -> BoxFuture<'a, Result<Worked>> {
        Box::pin(run::run_alert(database, work))
    }

    fn runs_for_existing_rows(&self) -> bool {
        true
    }
}
