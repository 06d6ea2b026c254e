//! Schedules: a command that runs on a trigger, if a condition holds.

use std::sync::Arc;

use futures::future::BoxFuture;
use sightline_channels::channel::check_routes;
use sightline_context::database::Database;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_lifecycle::dump::{DumpedState, Restored};
use sightline_lifecycle::erasure::PersonalData;
use sightline_lifecycle::kind::{BASE_LEVEL, KindSpec, ObjectHandler, RestorePause, require_clause};
use sightline_lifecycle::work::{Attempt, Work, Worked};
use sightline_session::session::Session;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::command::Op;
use sightline_storage::jobs::{RunEnd, RunStatus};
use sightline_storage::records::RecordKind;
use sightline_syntax::parser::Statement;
use sightline_syntax::parser::object::Command;
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;

use crate::alert::incidents::close_changed;
use crate::alert::schedule::report_run;
use crate::alert::statement::lasting;
use crate::command;

/// What a schedule runs. Its NOTIFY clauses are the same as an alert's.
#[derive(PartialEq)]
pub(crate) struct Schedule<'a> {
    pub(crate) command: &'a Command,
    pub(crate) condition: Option<&'a str>,
}

impl<'a> Schedule<'a> {
    pub(crate) fn read(object: &'a Object) -> Result<Schedule<'a>> {
        let command = require_clause(object.clauses.command.as_ref(), ObjectKind::Schedule, "DO")?;
        Ok(Schedule { command, condition: object.clauses.condition.as_deref() })
    }
}

pub(crate) struct ScheduleHandler;

impl ObjectHandler for ScheduleHandler {
    fn spec(&self) -> KindSpec {
        KindSpec {
            kind: ObjectKind::Schedule,
            options: &[],
            histories: &[],
            hidden_tables: &[],
            restore_pause: RestorePause::IfTriggered,
        }
    }

    fn check_clauses(&self, _: &QueryContext, object: &mut Object) -> Result<()> {
        Schedule::read(object).map(drop)
    }

    fn find_feature_level(&self, _: &Object) -> u32 {
        BASE_LEVEL
    }

    /// An open incident stays with the original, which resolves it.
    fn export_state(&self, _: &QueryContext, _: &Object) -> Result<DumpedState> {
        Ok(DumpedState::default())
    }

    fn import_state(&self, _: &mut Session, _: &Restored<'_>) -> Result<()> {
        Ok(())
    }

    fn find_personal_data(&self, _: &Arc<ObjectDef>) -> Result<PersonalData> {
        Ok(PersonalData::None)
    }

    fn prepare_definition(&self, session: &mut Session, object: &mut Object, old: Option<&Object>) -> Result<()> {
        check_routes(&session.context()?.snapshot.catalog, object)?;
        let schedule = Schedule::read(object)?;
        // An ALTER of something else must work even if a table of the command is missing at the moment.
        if old.map(Schedule::read).transpose()?.as_ref() != Some(&schedule) {
            command::check(session, schedule.command, schedule.condition, false)?;
        }
        object.clauses.repeat.iter().try_for_each(|text| lasting(text).map(drop))?;
        command::warn_of_circle(session, &object.def, schedule.command)
    }

    fn adapt_state(&self, ctx: &QueryContext, old: &Arc<ObjectDef>, new: &Object) -> Result<Vec<Op>> {
        close_changed(ctx, &Object::load(old)?, new)
    }

    fn run<'a>(&self, database: &'a Arc<Database>, work: &'a Work) -> BoxFuture<'a, Result<Worked>> {
        Box::pin(run_schedule(database, work))
    }

    fn report_end(&self, database: &Arc<Database>, work: &Work, end: &RunEnd) -> Result<Vec<Op>> {
        if !end.status.is_failure() && end.status != RunStatus::Succeeded {
            return Ok(Vec::new());
        }
        let ctx = Session::open_internal(database, work.tenant, work.def.owner, Vec::new())?.context()?;
        report_run(&ctx, &Object::by_oid(&ctx.snapshot.catalog, work.def.id.0)?, end.message.as_deref())
    }

    fn tracks_tables(&self) -> bool {
        false
    }
}

async fn run_schedule(database: &Arc<Database>, work: &Work) -> Result<Worked> {
    let (mut session, object) = (work.open_session(database).await?, Object::load(&work.def)?);
    let schedule = Schedule::read(&object)?;
    if let Some(condition) = schedule.condition
        && !command::is_true(&mut session, condition).await?
    {
        return Ok(Worked::Skipped);
    }
    let statements = session.parse(&schedule.command.text)?;
    if let [alone] = statements.as_slice()
        && command::runs_alone(&alone.body)
    {
        return Ok(Worked::Done { rows: command::perform(&mut session, alone).await? });
    }
    let mut attempt = Attempt::begin(session, work);
    let result = perform_and_report(&mut attempt, work, &statements).await;
    attempt.finish(result).await
}

/// Performs the command, and resolves the incident of earlier failures in the same transaction.
async fn perform_and_report(attempt: &mut Attempt, work: &Work, statements: &[Arc<Statement>]) -> Result<()> {
    let (session, id) = (&mut attempt.session, work.def.id);
    attempt.end.rows = Some(command::perform_all(session, statements).await?);
    if session.transaction().drops(id)
        || session.database.engine.snapshot(work.tenant)?.records.of(RecordKind::State, id).next().is_none()
    {
        return Ok(());
    }
    let ctx = session.write_context()?;
    let Some(def) = ctx.snapshot.catalog.object(id) else { return Ok(()) };
    session.transaction().push(report_run(&ctx, &Object::load(def)?, None)?, 0, None)
}
