//! Materialized views as objects.

use std::sync::Arc;

use futures::future::BoxFuture;
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::database::Database;
use sightline_context::object::options::{Omitted, OptionSpec, POLICIES, Takes};
use sightline_context::object::{Object, find};
use sightline_context::query::QueryContext;
use sightline_context::resolve::resolve_creation;
use sightline_lifecycle::dump::{DumpedState, Restored};
use sightline_lifecycle::erasure::PersonalData;
use sightline_lifecycle::kind::{BASE_LEVEL, Change, KindSpec, ObjectHandler, RestorePause, require_query};
use sightline_lifecycle::record::remove;
use sightline_lifecycle::refresh::steps::Steps;
use sightline_lifecycle::refresh::{Asked, run_refresh};
use sightline_lifecycle::statement::run_common;
use sightline_lifecycle::work::{Work, Worked};
use sightline_session::answer::Answer;
use sightline_session::session::Session;
use sightline_session::statement::done;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::cluster::ANALYSIS_LEVEL;
use sightline_storage::command::Op;
use sightline_storage::records::{RecordKey, RecordKind};
use sightline_syntax::parser::object::{Clauses, ObjectStatement, Verb, object_name};
use sightline_types::column::Column;
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;

use crate::refresh::{self, FULL_REFRESH_EVERY, freeze};
use crate::relation;

const OPTIONS: &[OptionSpec] = &[
    (freeze::OPTION, Takes::Duration, Omitted::Unset),
    ("late_window", Takes::Duration, Omitted::Unset),
    FULL_REFRESH_EVERY,
    POLICIES,
];

pub(crate) struct ViewHandler;

impl ObjectHandler for ViewHandler {
    fn spec(&self) -> KindSpec {
        KindSpec {
            kind: ObjectKind::MaterializedView,
            options: OPTIONS,
            histories: &[],
            hidden_tables: &[],
            restore_pause: RestorePause::IfTriggered,
        }
    }

    fn check_clauses(&self, _: &QueryContext, object: &mut Object) -> Result<()> {
        require_query(object).map(drop)
    }

    /// An older node would ignore `freeze_after`, and compute frozen rows again.
    fn find_feature_level(&self, view: &Object) -> u32 {
        if view.option(freeze::OPTION).is_some() { ANALYSIS_LEVEL } else { BASE_LEVEL }
    }

    /// A dump shows it as a relation, whose rows and version `sightline-dumps` carries itself.
    fn export_state(&self, _: &QueryContext, _: &Object) -> Result<DumpedState> {
        Ok(DumpedState::default())
    }

    fn import_state(&self, _: &mut Session, _: &Restored<'_>) -> Result<()> {
        Ok(())
    }

    fn find_personal_data(&self, def: &Arc<ObjectDef>) -> Result<PersonalData> {
        Ok(PersonalData::Refreshed { has_frozen_rows: Object::load(def)?.option(freeze::OPTION).is_some() })
    }

    fn check_replacement(&self, old: &Object, new: &Clauses) -> Result<()> {
        freeze::check_replacement(old, new)
    }

    fn create_relation(
        &self,
        session: &mut Session,
        allowed: Allowed,
        object: &mut Object,
        old: Option<&Object>,
        columns: &[Column],
    ) -> Result<()> {
        relation::prepare(session, allowed, object, old, columns)
    }

    fn after_define<'a>(&self, session: &'a mut Session, change: Change<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(relation::fill(session, change))
    }

    fn check_stored_result(&self, ctx: &QueryContext, view: &Object) -> Result<()> {
        refresh::view::check_columns(ctx, view)
    }

    fn run_statement<'a>(
        &self,
        session: &'a mut Session,
        statement: &'a ObjectStatement,
    ) -> BoxFuture<'a, Result<Answer>> {
        Box::pin(run_statement(session, statement))
    }

    fn run<'a>(&self, database: &'a Arc<Database>, work: &'a Work) -> BoxFuture<'a, Result<Worked>> {
        run_refresh(database, work)
    }

    fn refresh<'a>(&self, ctx: &'a QueryContext, object: &'a Object, asked: Asked) -> BoxFuture<'a, Result<Steps>> {
        Box::pin(refresh::refresh(ctx, object, asked))
    }
}

async fn run_statement(session: &mut Session, statement: &ObjectStatement) -> Result<Answer> {
    let (ctx, kind) = (session.context()?, ObjectKind::MaterializedView);
    match &statement.verb {
        // Client tools see a segment as a materialized view.
        Verb::Refresh { name, with_data: true, .. } | Verb::Comment { name, .. }
            if find(&ctx, kind, name).is_err() && find(&ctx, ObjectKind::Segment, name).is_ok() =>
        {
            run_common(session, statement, ObjectKind::Segment).await
        }
        Verb::Refresh { name, with_data: false, .. } => {
            discard_rows(session, &ctx, &*find(&ctx, kind, name)?)?;
            Ok(done(statement.command()))
        }
        // As in PostgreSQL, the tag of a new view counts its rows.
        Verb::Create(create) if create.with_data => {
            let answer = run_common(session, statement, kind).await?;
            let (key, now) = (resolve_creation(&ctx, &object_name(&create.name))?, session.context()?);
            let new = now.snapshot.catalog.tables.get(&key).filter(|_| !ctx.snapshot.catalog.tables.contains_key(&key));
            let stored = new.and_then(|table| now.snapshot.tables.get(&table.id));
            Ok(stored.map_or(answer, |table| done(format!("SELECT {}", table.rows()))))
        }
        _ => run_common(session, statement, kind).await,
    }
}

/// REFRESH … WITH NO DATA.
fn discard_rows(session: &mut Session, ctx: &QueryContext, def: &ObjectDef) -> Result<()> {
    let ops = vec![
        Op::Truncate(def.table()),
        remove(&ctx.snapshot, &RecordKey::first(RecordKind::State, def.id)),
        Op::PutObject(def.clone()),
    ];
    // The last operation creates a new catalog version, which invalidates the plans that read the view.
    session.apply(authorize(&ctx.identity, Action::UseObject(def))?, ops)
}
