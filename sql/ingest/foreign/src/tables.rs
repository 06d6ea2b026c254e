//! Creates tables whose rows are in another system, by ordinary statements.

use std::sync::{Arc, OnceLock};

use sightline_context::authorize::{Action, authorize};
use sightline_context::partition::is_in_tree;
use sightline_macros::boxed;
use sightline_session::session::Session;
use sightline_session::statement::names;
use sightline_storage::catalog::{TableDef, TableKind};
use sightline_storage::command::Op;
use sightline_syntax::parser::definition::CreateTable;
use sightline_syntax::parser::plan_slot::PlanSlot;
use sightline_syntax::parser::{self, Body, Statement};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;
use sqlparser::ast::{ColumnDef, Ident, ObjectName};

/// Creates an ordinary table with nullable columns, as the session's role.
///
/// # Errors
/// Those of CREATE TABLE.
#[boxed]
pub async fn create_table(
    session: &mut Session,
    name: &ObjectName,
    columns: &[(String, SqlType)],
) -> Result<Arc<TableDef>> {
    let columns = columns.iter().map(|(name, ty)| define_column(name, ty)).collect::<Result<_>>()?;
    create_defined(session, name, columns).await
}

/// Turns an empty ordinary table into one of that kind.
///
/// # Errors
/// 42809 if it has another kind, rows, constraints, defaults or partitions; 42501.
pub fn mark_external(session: &mut Session, table: &TableDef, kind: TableKind) -> Result<()> {
    if table.kind == kind {
        return Ok(());
    }
    let ctx = session.context()?;
    let allowed = authorize(&ctx.identity, Action::ChangeTable(table))?;
    let has_rows = ctx.snapshot.tables.get(&table.id).is_some_and(|stored| stored.rows() > 0);
    let mut columns = table.columns.iter();
    let obstacle = if table.kind != TableKind::Ordinary {
        format!("It is a {}.", table.kind.noun())
    } else if has_rows {
        "It has rows.".to_string()
    } else if !(table.indexes.is_empty() && table.checks.is_empty() && table.foreign_keys.is_empty()) {
        "It has constraints or indexes.".to_string()
    } else if columns.any(|column| column.default.is_some() || column.identity.is_some() || column.generated.is_some())
    {
        "It has defaults or generated columns.".to_string()
    } else if is_in_tree(&ctx.snapshot.catalog, table.id) {
        "It is partitioned, or a partition.".to_string()
    } else {
        return session.apply(allowed, vec![Op::PutTable(TableDef { kind, ..table.clone() })]);
    };
    let message = format!("\"{}\" cannot be a {}", table.name, kind.noun());
    Err(Error::new(SqlState::WRONG_OBJECT_TYPE, message).detail(obstacle))
}

pub(crate) fn define_column(name: &str, ty: &SqlType) -> Result<ColumnDef> {
    let template = parse_columns(&format!("c {ty}"))?.columns.remove(0);
    Ok(ColumnDef { name: Ident::with_quote('"', names::new_name(name)?), ..template })
}

pub(crate) async fn create_defined(
    session: &mut Session,
    name: &ObjectName,
    columns: Vec<ColumnDef>,
) -> Result<Arc<TableDef>> {
    let mut create = parse_columns("c integer")?;
    (create.name, create.columns) = (name.clone(), columns);
    run_nested(session, format!("CREATE TABLE {name}"), Body::CreateTable(create)).await?;
    names::table(&*session.write_context()?, name)
}

/// Parses the list of columns of a CREATE TABLE.
pub(crate) fn parse_columns(list: &str) -> Result<Box<CreateTable>> {
    match parser::parse(&format!("CREATE TABLE t ({list})"))?.as_slice() {
        [only] if let Body::CreateTable(create) = &only.body => Ok(create.clone()),
        _ => Err(Error::new(SqlState::SYNTAX_ERROR, "invalid list of columns")),
    }
}

/// Runs a statement as part of the current one. `text` is only shown.
pub(crate) async fn run_nested(session: &mut Session, text: String, body: Body) -> Result<()> {
    let (source, plans, shape) = (text.as_str().into(), PlanSlot::default(), OnceLock::new());
    let statement =
        Statement { text, offset: 0, before: String::new(), source, body, plans, shape, long_names: Vec::new() };
    session.run_nested(statement).await.map(drop)
}
