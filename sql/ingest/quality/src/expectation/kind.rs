//! Expectations as objects.

use std::sync::Arc;

use futures::future::BoxFuture;
use sightline_context::catalog::history;
use sightline_context::database::Database;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_lifecycle::dump::{DumpedState, Restored};
use sightline_lifecycle::erasure::PersonalData;
use sightline_lifecycle::kind::{KindSpec, ObjectHandler, RestorePause};
use sightline_lifecycle::runner::{self, Task};
use sightline_lifecycle::statement::query::plan_own_query;
use sightline_lifecycle::statement::references::resolve_target;
use sightline_lifecycle::work::{Work, Worked};
use sightline_session::session::Session;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::cluster::SOURCES_LEVEL;
use sightline_syntax::parser::object::{Clauses, Name};
use sightline_types::column::Column;
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;

use super::{Subject, check_definition, create_dead_letter_table, run};

pub(crate) struct ExpectationHandler;

impl ObjectHandler for ExpectationHandler {
    /// It must not check the rows of a dump, which may be older than it.
    fn spec(&self) -> KindSpec {
        KindSpec {
            kind: ObjectKind::Expectation,
            options: &[],
            histories: &[history::EXPECTATIONS],
            hidden_tables: &[],
            restore_pause: RestorePause::Always,
        }
    }

    fn check_clauses(&self, _: &QueryContext, object: &mut Object) -> Result<()> {
        Subject::read(object).map(drop)
    }

    fn find_feature_level(&self, _: &Object) -> u32 {
        SOURCES_LEVEL
    }

    fn export_state(&self, ctx: &QueryContext, object: &Object) -> Result<DumpedState> {
        runner::export_progress(ctx, object, |_, _, _| Ok(()))
    }

    fn import_state(&self, session: &mut Session, restored: &Restored<'_>) -> Result<()> {
        runner::import_progress(session, restored)
    }

    fn find_personal_data(&self, def: &Arc<ObjectDef>) -> Result<PersonalData> {
        Ok(PersonalData::Screens(Subject::read(&Object::load(def)?)?.table))
    }

    fn check_options(&self, object: &Object, run_options: &[&str]) -> Result<()> {
        runner::check_option_names(object, run_options)
    }

    fn resolve_reference(&self, ctx: &QueryContext, wanted: ObjectKind, name: &Name) -> Result<u32> {
        resolve_target(ctx, wanted, name)
    }

    fn is_trigger_optional(&self, clauses: &Clauses) -> bool {
        clauses.data.check.is_some()
    }

    fn before_define<'a>(&self, session: &'a mut Session, clauses: &'a Clauses) -> BoxFuture<'a, Result<()>> {
        Box::pin(create_dead_letter_table(session, clauses))
    }

    fn check_query(&self, ctx: &QueryContext, object: &mut Object) -> Result<Arc<[Column]>> {
        let columns = plan_own_query(ctx, object)?;
        check_definition(ctx, object, &columns).map(|()| columns)
    }

    fn run<'a>(&self, database: &'a Arc<Database>, work: &'a Work) -> BoxFuture<'a, Result<Worked>> {
        runner::run_once(database, work)
    }

    fn run_task<'a>(&self, task: &'a mut Task) -> BoxFuture<'a, Result<()>> {
        Box::pin(run::run_expectation(task))
    }
}
