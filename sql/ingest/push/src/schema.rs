//! Creates and widens tables by ordinary statements. Names enter their trees, and are never parsed.

use std::borrow::Cow;
use std::sync::{Arc, OnceLock};

use sightline_context::query::QueryContext;
use sightline_session::session::Session;
use sightline_session::statement::names;
use sightline_storage::catalog::TableDef;
use sightline_storage::table::partition::hash_bytes;
use sightline_syntax::copy::copy_tree;
use sightline_syntax::parser::definition::{AlterAction, AlterTable, CreateTable};
use sightline_syntax::parser::plan_slot::PlanSlot;
use sightline_syntax::parser::{self, Body, NAME_BYTES_MAX, Statement};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;
use sqlparser::ast::{AlterTableOperation, ColumnDef, Ident, ObjectName};

use crate::layout::Layout;

/// A write does not widen a table beyond this.
pub(crate) const COLUMNS_MAX: usize = 500;

/// Refuses a name that SQL would truncate or could not show.
pub(crate) fn check_name(name: &str) -> Result<()> {
    if name.is_empty() || name.contains(char::is_control) {
        return Err(Error::new(SqlState::new("42602"), "a name is empty or has a control character"));
    }
    if name.len() > NAME_BYTES_MAX {
        let start = &name[..name.floor_char_boundary(NAME_BYTES_MAX)];
        return Err(Error::new(
            SqlState::new("42622"),
            format!("name \"{start}…\" is longer than {NAME_BYTES_MAX} bytes"),
        ));
    }
    Ok(())
}

/// Replaces the end of a name that is too long with a hash of all of it. Names are stored: this must never change.
pub(crate) fn shorten_name(name: Cow<str>) -> Cow<str> {
    if name.len() <= NAME_BYTES_MAX {
        return name;
    }
    let suffix = format!("_{:08x}", hash_bytes(name.as_bytes()) >> 32);
    format!("{}{suffix}", &name[..name.floor_char_boundary(NAME_BYTES_MAX - suffix.len())]).into()
}

pub(crate) fn refuse_width(table: &str) -> Error {
    Error::new(SqlState::TOO_MANY_COLUMNS, format!("table \"{table}\" would have more than {COLUMNS_MAX} columns"))
}

/// # Errors
/// 42809 for another kind of relation; 42501, 3F000.
pub(crate) fn find_table(ctx: &QueryContext, name: &ObjectName) -> Result<Option<Arc<TableDef>>> {
    match names::table(ctx, name) {
        Err(error) if error.code() == SqlState::UNDEFINED_TABLE => Ok(None),
        found => found.map(Some),
    }
}

/// `text` is only shown, in `pg_stat_activity` and the audit log.
pub(crate) fn build_statement(text: String, body: Body) -> Statement {
    let (source, plans, shape) = (text.as_str().into(), PlanSlot::default(), OnceLock::new());
    Statement { text, offset: 0, before: String::new(), source, body, plans, shape, long_names: Vec::new() }
}

fn parse_definition(template: &str) -> Result<Box<CreateTable>> {
    match parser::parse(template)?.first().map(|statement| &statement.body) {
        Some(Body::CreateTable(create)) => Ok(copy_tree(create)),
        _ => Err(Error::internal("a template is not CREATE TABLE")),
    }
}

fn define_columns(columns: &[(&str, &SqlType)]) -> Result<Vec<ColumnDef>> {
    let define = |(name, ty): &(&str, &SqlType)| {
        let template = parse_definition(&format!("CREATE TABLE t (c {ty})"))?.columns.remove(0);
        Ok(ColumnDef { name: Ident::with_quote('"', *name), ..template })
    };
    columns.iter().map(define).collect()
}

fn join_columns(columns: &[ColumnDef]) -> String {
    columns.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

/// Creates the layout's table, with those of `columns` that the layout lacks.
pub(crate) async fn create_table(
    session: &mut Session,
    name: &ObjectName,
    layout: &Layout,
    columns: &[(&str, &SqlType)],
) -> Result<()> {
    let mut create = parse_definition(layout.definition)?;
    let mut added = define_columns(columns)?;
    added.retain(|column| create.columns.iter().all(|fixed| fixed.name.value != column.name.value));
    create.columns.extend(added);
    create.name = copy_tree(name);
    let text = format!("CREATE TABLE {name} ({})", join_columns(&create.columns));
    session.run_nested(build_statement(text, Body::CreateTable(create))).await.map(drop)
}

pub(crate) async fn add_columns(session: &mut Session, name: &ObjectName, columns: &[(&str, &SqlType)]) -> Result<()> {
    let columns = define_columns(columns)?;
    let text = format!("ALTER TABLE {name} ADD COLUMN {}", join_columns(&columns));
    let add = |column_def| {
        let operation = AlterTableOperation::AddColumn {
            column_keyword: true,
            if_not_exists: false,
            column_def,
            column_position: None,
        };
        AlterAction::Standard(Box::new(operation))
    };
    alter_table(session, name, text, columns.into_iter().map(add).collect()).await
}

pub(crate) async fn alter_table(
    session: &mut Session,
    name: &ObjectName,
    text: String,
    actions: Vec<AlterAction>,
) -> Result<()> {
    let alter = AlterTable { name: copy_tree(name), if_exists: false, only: false, actions };
    session.run_nested(build_statement(text, Body::AlterTable(Box::new(alter)))).await.map(drop)
}
