//! Expectations. `sql/objects/lifecycle` stores and schedules them, and this module gives them their meaning.
//!
//! One with CHECK is a [`rule`] for each written row: the write path enforces those that fail the statement, and a [`screen`]
//! applies the others. One with a query has runs ([`run`]). Both report to `sys.expectation_results` ([`views`]).

mod kind;
mod rule;
mod run;
mod screen;
mod views;

use std::sync::Arc;

use sightline_context::authorize::{Action, authorize};
use sightline_context::masking::check_clearance;
use sightline_context::object::{Object, as_owner};
use sightline_context::query::{QueryContext, Relation};
use sightline_context::registry::Registry;
use sightline_lifecycle::kind::{register_kind, require_clause};
use sightline_session::dead_letters;
use sightline_session::exec::write::expect::Expectations;
use sightline_session::session::Session;
use sightline_storage::catalog::{TableDef, TableKind, TenantCatalog, Trigger};
use sightline_syntax::parser::object::data::BadRowAction;
use sightline_syntax::parser::object::{Clauses, object_name};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TableId;
use sightline_types::object_kind::ObjectKind;
use sightline_types::sql_type::SqlType;

/// Applies expectations to the rows of a write.
pub const EXPECTATIONS: Expectations =
    Expectations { compile_enforced: rule::compile_enforced, open_screen: screen::open_screen };

pub(crate) fn register(registry: &mut Registry) {
    register_kind(registry, &kind::ExpectationHandler);
    views::register(registry);
}

/// What an expectation checks.
struct Subject<'a> {
    table: TableId,
    /// The condition of CHECK; none if it has a query instead.
    condition: Option<&'a str>,
}

impl<'a> Subject<'a> {
    fn read(object: &'a Object) -> Result<Subject<'a>> {
        let (data, kind) = (&object.clauses.data, ObjectKind::Expectation);
        let table = TableId(require_clause(data.table.as_ref(), kind, "ON")?.oid);
        let has_one = data.check.is_some() != object.clauses.source.is_some();
        require_clause(
            has_one.then_some(Subject { table, condition: data.check.as_deref() }),
            kind,
            "either CHECK or AS",
        )
    }
}

/// What a violation does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum OnViolation {
    Warn,
    Fail,
    DeadLetter(TableId),
}

impl OnViolation {
    fn of(object: &Object) -> OnViolation {
        match &object.clauses.data.on_bad_row {
            None | Some(BadRowAction::Warn) => OnViolation::Warn,
            Some(BadRowAction::Fail) => OnViolation::Fail,
            Some(BadRowAction::DeadLetter(table)) => OnViolation::DeadLetter(TableId(table.oid)),
        }
    }

    fn name(self) -> &'static str {
        match self {
            OnViolation::Warn => "warn",
            OnViolation::Fail => "fail",
            OnViolation::DeadLetter(_) => "dead letter",
        }
    }
}

fn find_table(catalog: &TenantCatalog, id: TableId) -> Result<&Arc<TableDef>> {
    catalog.table(id).ok_or_else(|| Error::new(SqlState::UNDEFINED_TABLE, "a table of the expectation does not exist"))
}

/// Returns the table that ON names.
fn find_subject<'a>(catalog: &'a TenantCatalog, object: &Object) -> Result<&'a Arc<TableDef>> {
    find_table(catalog, Subject::read(object)?.table)
}

async fn create_dead_letter_table(session: &mut Session, clauses: &Clauses) -> Result<()> {
    match clauses.data.find_dead_letter_table().filter(|table| table.oid == 0 && clauses.data.check.is_some()) {
        Some(table) => dead_letters::prepare_table(session, &object_name(&table.name)).await.map(drop),
        None => Ok(()),
    }
}

fn check_definition(ctx: &QueryContext, object: &Object, columns: &[Column]) -> Result<()> {
    let table = find_subject(&ctx.snapshot.catalog, object)?;
    if let Some(condition) = Subject::read(object)?.condition {
        return check_rule(ctx, object, condition, table);
    }
    authorize(&ctx.identity, Action::Read(&Relation::Table(table.clone())))?;
    if matches!(OnViolation::of(object), OnViolation::DeadLetter(_)) {
        return Err(refuse_definition("only an expectation with CHECK can have dead letters"));
    }
    match columns {
        [only] if *only.ty.base() == SqlType::Boolean => Ok(()),
        _ => Err(Error::new(SqlState::DATATYPE_MISMATCH, "the query of an expectation must return one boolean column")),
    }
}

fn check_rule(ctx: &QueryContext, object: &Object, condition: &str, table: &Arc<TableDef>) -> Result<()> {
    if table.kind != TableKind::Ordinary {
        let message = format!("{} \"{}\" cannot have an expectation with CHECK", table.kind.noun(), table.name);
        return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, message).hint("Use an expectation with a query."));
    }
    if object.def.trigger != Trigger::Manual {
        return Err(refuse_definition("an expectation with CHECK applies to each write, and has no trigger"));
    }
    let owner = as_owner(ctx, &object.def)?;
    rule::compile_condition(&owner, condition, table)?;
    if let OnViolation::DeadLetter(letters) = OnViolation::of(object) {
        screen::check_dead_letter_table(&owner, table, find_table(&ctx.snapshot.catalog, letters)?)?;
    }
    // A rule sees the rows of all writers, and can reject or copy them. This comes last because the check after an ALTER TABLE
    // ignores a missing privilege.
    authorize(&ctx.identity, Action::ChangeTable(table))?;
    check_clearance(ctx, table)
}

fn refuse_definition(message: &str) -> Error {
    Error::new(SqlState::INVALID_OBJECT_DEFINITION, message)
}
