//! Campaigns as objects.

use std::sync::Arc;

use futures::future::BoxFuture;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::rows::Value;
use sightline_context::database::Database;
use sightline_context::object::Object;
use sightline_context::object::options::{Omitted, OptionSpec, POLICIES, SWITCH, Takes};
use sightline_context::query::QueryContext;
use sightline_lifecycle::dump::{DumpedState, Restored, build_warning};
use sightline_lifecycle::erasure::PersonalData;
use sightline_lifecycle::hidden_table::HiddenTable;
use sightline_lifecycle::kind::{Change, KindSpec, ObjectHandler, RestorePause};
use sightline_lifecycle::record::put;
use sightline_lifecycle::statement::control::execute;
use sightline_lifecycle::statement::{load_usable, return_rows, run_common};
use sightline_lifecycle::work::{Attempt, Work, Worked};
use sightline_segments::entity::has_same_keys;
use sightline_session::answer::Answer;
use sightline_session::session::Session;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::cluster::{CONSOLE_LEVEL, DELIVERIES_LEVEL};
use sightline_storage::command::Op;
use sightline_storage::records::RecordKey;
use sightline_syntax::parser::object::campaign::Entry;
use sightline_syntax::parser::object::{Clauses, ObjectStatement, Verb};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ObjectId;
use sightline_types::object_kind::ObjectKind;
use sightline_types::sql_type::SqlType::{self, BigInt, Text};

use crate::campaign::Campaign;
use crate::clicks::COUNT_CLICKS;
use crate::tables::{ACTIONS, CLICKS, ENROLMENTS};
use crate::unsubscribe::FOOTER;
use crate::{check, control, dry_run, test_message};

const OPTIONS: &[OptionSpec] = &[
    POLICIES,
    ("holdout", Takes::Share, Omitted::Is("0")),
    ("purpose", Takes::Text, Omitted::Is("marketing")),
    ("consent", Takes::OneOf(&["opt_in", "opt_out"]), Omitted::Is("opt_in")),
    ("include_existing", SWITCH, Omitted::Is("false")),
    ("include_definition_changes", SWITCH, Omitted::Is("false")),
    ("on_exit", Takes::OneOf(&["continue", "cancel"]), Omitted::Is("continue")),
    ("confirm_above", Takes::Count(u32::MAX), Omitted::Is("10000")),
    ("dead_letter_after", Takes::Count(1000), Omitted::Is("10")),
    ("check_interval", Takes::Duration, Omitted::Is("1 minute")),
    ("concurrency", Takes::Count(64), Omitted::Is("8")),
    (COUNT_CLICKS, SWITCH, Omitted::Is("false")),
    (FOOTER, SWITCH, Omitted::Unset),
];

static HIDDEN_TABLES: [&HiddenTable; 3] = [&ENROLMENTS, &ACTIONS, &CLICKS];

/// The name of its state in a dump.
const DUMPED_STATE: &str = "campaign";

const DRY_RUN_COLUMNS: &[(&str, SqlType)] = &[
    ("step", Text),
    ("outcome", Text),
    ("count", BigInt),
    ("entity_key", Text),
    ("recipient", Text),
    ("subject", Text),
    ("body", Text),
];

pub(crate) struct CampaignHandler;

impl ObjectHandler for CampaignHandler {
    fn spec(&self) -> KindSpec {
        KindSpec {
            kind: ObjectKind::Campaign,
            options: OPTIONS,
            histories: &[],
            hidden_tables: &HIDDEN_TABLES,
            restore_pause: RestorePause::UntilResumed,
        }
    }

    fn check_clauses(&self, ctx: &QueryContext, object: &mut Object) -> Result<()> {
        Campaign::new(&ctx.snapshot.catalog, object.clone()).map(drop)
    }

    fn find_feature_level(&self, campaign: &Object) -> u32 {
        let is_newer = campaign.clauses.options.iter().any(|(key, _)| key == COUNT_CLICKS || key == FOOTER);
        if is_newer { DELIVERIES_LEVEL } else { CONSOLE_LEVEL }
    }

    fn export_state(&self, ctx: &QueryContext, campaign: &Object) -> Result<DumpedState> {
        Ok(DumpedState::new(DUMPED_STATE, Some(control::export_state(ctx, &campaign.def)?)))
    }

    fn import_state(&self, session: &mut Session, restored: &Restored<'_>) -> Result<()> {
        let (ctx, def) = (session.context()?, restored.def);
        let mut ops = control::import_state(&ctx, def, restored.state.read(DUMPED_STATE)?.unwrap_or_default())?;
        ops.push(mark_restored(&ctx, def));
        session.apply(restored.allowed, ops)?;
        let text = format!("campaign \"{}\" is restored paused", def.name);
        session.notice(build_warning(text, "Stop the original, then run RESUME CAMPAIGN."));
        Ok(())
    }

    fn find_personal_data(&self, def: &Arc<ObjectDef>) -> Result<PersonalData> {
        let entry = Object::load(def)?.clauses.campaign.and_then(|campaign| campaign.entry);
        Ok(entry.map_or(PersonalData::None, |(_, segment)| PersonalData::KeyedBy(ObjectId(segment.oid))))
    }

    /// A campaign ON SEGMENT follows the segment's changes instead.
    fn is_trigger_optional(&self, clauses: &Clauses) -> bool {
        clauses.campaign.as_ref().is_some_and(|campaign| !matches!(campaign.entry, Some((Entry::Members, _))))
    }

    fn check_query(&self, ctx: &QueryContext, campaign: &mut Object) -> Result<Arc<[Column]>> {
        check::check_definition(ctx, campaign).map(|()| Arc::default())
    }

    fn check_dependents(&self, ctx: &QueryContext, old: &Object, new: &Object) -> Result<()> {
        let (catalog, id) = (&ctx.snapshot.catalog, new.def.id.0);
        // A campaign uses its entity through its segment.
        let is_used =
            |oid: &u32| *oid == id || catalog.object(ObjectId(*oid)).is_some_and(|def| def.named.contains(&id));
        let campaigns = catalog.objects.values().filter(|def| def.kind == ObjectKind::Campaign);
        for def in campaigns.filter(|def| def.named.iter().any(is_used)) {
            let problem = match has_same_keys(old, new) {
                true => check::check_definition(ctx, &mut Object::load(def)?).err(),
                false => Some(Error::unsupported("its keys would change")),
            };
            if let Some(e) = problem.filter(|e| e.code() != SqlState::INSUFFICIENT_PRIVILEGE) {
                let (noun, name) = (new.def.kind.noun(), &new.def.name);
                let message = format!("cannot change {noun} {name} because campaign {} depends on it", def.name);
                return Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message)
                    .detail(format!("It would fail: {}.", e.message())));
            }
        }
        Ok(())
    }

    fn after_define<'a>(&self, session: &'a mut Session, change: Change<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(std::future::ready(control::prepare_campaign(session, change.allowed, &change.object.def)))
    }

    fn run_statement<'a>(
        &self,
        session: &'a mut Session,
        statement: &'a ObjectStatement,
    ) -> BoxFuture<'a, Result<Answer>> {
        Box::pin(run_statement(session, statement))
    }

    fn list_result_columns(&self, verb: &Verb) -> Option<&'static [(&'static str, SqlType)]> {
        matches!(verb, Verb::DryRun { .. }).then_some(DRY_RUN_COLUMNS)
    }

    fn run<'a>(&self, database: &'a Arc<Database>, work: &'a Work) -> BoxFuture<'a, Result<Worked>> {
        Box::pin(run_trigger(database, work))
    }

    fn finish_restore(&self, session: &mut Session, def: &ObjectDef, has_new_rows: bool) -> Result<()> {
        if !has_new_rows {
            return Ok(());
        }
        let ctx = session.context()?;
        session.apply(authorize(&ctx.identity, Action::ChangeObject(def))?, vec![mark_restored(&ctx, def)])
    }
}

/// Records the time up to which the original may have sent this campaign's messages.
fn mark_restored(ctx: &QueryContext, def: &ObjectDef) -> Op {
    put(&ctx.snapshot, RecordKey::of_restore(def.id), &ctx.now_us)
}

async fn run_statement(session: &mut Session, statement: &ObjectStatement) -> Result<Answer> {
    let ctx = session.context()?;
    match &statement.verb {
        Verb::Execute { name, options }
            if options.iter().any(|(key, _)| test_message::OPTIONS.contains(&key.as_str())) =>
        {
            let campaign = load_usable(&ctx, statement.kind, name)?;
            Box::pin(test_message::queue_messages(session, &campaign, options)).await?;
            return_rows(statement, vec![vec![Value::Null]])
        }
        Verb::Execute { name, options } => {
            let campaign = load_usable(&ctx, statement.kind, name)?;
            let allowed = authorize(&ctx.identity, Action::UseObject(&campaign.def))?;
            let run = match control::execute_options(session, allowed, &campaign, options)? {
                true => execute(session, &ctx, &campaign.def, &[])?,
                false => Value::Null,
            };
            return_rows(statement, vec![vec![run]])
        }
        Verb::DryRun { name, limit } => {
            let campaign = load_usable(&ctx, statement.kind, name)?;
            return_rows(statement, Box::pin(dry_run::simulate_campaign(session, &campaign, *limit)).await?)
        }
        _ => run_common(session, statement, statement.kind).await,
    }
}

async fn run_trigger(database: &Arc<Database>, work: &Work) -> Result<Worked> {
    let mut attempt = Attempt::begin(work.open_session(database).await?, work);
    let result = attempt.session.context().and_then(|ctx| {
        let ops = control::start_run(&ctx, &Object::by_oid(&ctx.snapshot.catalog, work.def.id.0)?)?;
        attempt.session.transaction().push(ops, 0, None)
    });
    attempt.finish(result).await
}
