//! `CREATE`, `ALTER` and `DROP FOREIGN TABLE`. What concerns names and columns runs as the statement for ordinary tables.

use std::collections::BTreeMap;
use std::sync::Arc;

use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, authorize};
use sightline_context::external::ForeignTable;
use sightline_context::resolve::{resolve_creation, resolve_temporary};
use sightline_context::stored::Stored;
use sightline_session::session::Session;
use sightline_session::statement::{names, table};
use sightline_storage::catalog::{TableDef, TableKind};
use sightline_storage::command::Op;
use sightline_syntax::parser::Body;
use sightline_syntax::parser::definition::{AlterAction, AlterTable, Kind, Rename};
use sightline_syntax::parser::feature::foreign::{
    CreateForeignTable, ForeignColumn, OptionChange, TableAction, TableChange,
};
use sightline_syntax::parser::object::{OptionValue, object_name};
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result, SqlState};
use sqlparser::ast::{AlterTableOperation, ObjectName};

use super::{check_present, report_skipped};
use crate::options::{check_distinct, refuse, refuse_unknown};
use crate::scan::{SCHEMA_OPTIONS, TABLE_OPTIONS, refuse_kind};
use crate::server::{Server, check_usage};
use crate::tables::{create_defined, mark_external, run_nested};

pub(super) const COLUMN_OPTION: &str = "column_name";

pub(super) async fn create_table(session: &mut Session, create: &CreateForeignTable) -> Result<()> {
    let ctx = session.write_context()?;
    if resolve_temporary(&ctx, &create.name, false)?.is_some() {
        return Err(Error::unsupported("a foreign table cannot be temporary"));
    }
    let (schema, relation) = resolve_creation(&ctx, &create.name)?;
    if create.if_not_exists && table::exists(&ctx, schema, &relation) {
        let text = format!("relation \"{relation}\" already exists, skipping");
        session.notice(Notice::new(SqlState::DUPLICATE_TABLE, text));
        return Ok(());
    }
    let server = Server::find_named(&ctx.snapshot.catalog, &create.server)?;
    check_usage(&ctx.identity, &server)?;
    let mut foreign = ForeignTable { server: server.id, ..ForeignTable::default() };
    change_table_options(&mut foreign, &create.options)?;
    let name = object_name(&[names::schema_by_id(&ctx, schema)?.name.clone(), relation]);
    let columns = create.columns.iter().map(|column| column.definition.clone()).collect();
    let table = create_defined(session, &name, columns).await?;
    for (column, written) in table.columns.iter().zip(&create.columns) {
        change_column_options(&mut foreign, &table, &column.name, &written.options)?;
    }
    mark_external(session, &table, TableKind::Foreign)?;
    store_definition(session, &table, &foreign)
}

pub(super) async fn alter_table(
    session: &mut Session,
    name: &ObjectName,
    if_exists: bool,
    change: &TableChange,
) -> Result<()> {
    let Some(table) = find_table(session, name, if_exists)? else { return Ok(()) };
    let actions = match change {
        TableChange::Rename(to) => {
            let rename = Rename { kind: Kind::Table, if_exists: false, name: name.clone(), to: to.clone() };
            return run_nested(session, format!("ALTER FOREIGN TABLE {name}"), Body::Rename(Box::new(rename))).await;
        }
        TableChange::Actions(actions) => actions,
    };
    let found = ForeignTable::of_table(&session.write_context()?.snapshot.catalog, table.id.0)?;
    let mut foreign = found.ok_or_else(|| refuse_kind(&table.name))?;
    for action in actions {
        let table = names::table(&*session.write_context()?, name)?;
        match action {
            TableAction::Options(changes) => change_table_options(&mut foreign, changes)?,
            TableAction::ColumnOptions(column, changes) => {
                change_column_options(&mut foreign, &table, column, changes)?
            }
            TableAction::AddColumn { column, if_not_exists } => {
                let added = fold(&column.definition.name);
                run_actions(session, name, vec![build_addition(column, *if_not_exists)]).await?;
                if table.column(&added).is_none() {
                    let table = names::table(&*session.write_context()?, name)?;
                    change_column_options(&mut foreign, &table, &added, &column.options)?;
                }
            }
            TableAction::Other(actions) => run_actions(session, name, actions.clone()).await?,
        }
    }
    store_definition(session, &table, &foreign)
}

pub(super) fn drop_tables(session: &mut Session, names: &[ObjectName], if_exists: bool, cascade: bool) -> Result<()> {
    let mut oids = Vec::new();
    for name in names {
        oids.extend(find_table(session, name, if_exists)?.map(|table| table.id.0));
    }
    oids.sort_unstable();
    oids.dedup();
    let ctx = session.context()?;
    table::drop_relations(session, &ctx, &oids, cascade)
}

pub(super) fn set_comment(session: &mut Session, name: &ObjectName, comment: Option<String>) -> Result<()> {
    let Some(table) = find_table(session, name, false)? else { return Ok(()) };
    let allowed = authorize(&session.write_context()?.identity, Action::ChangeTable(&table))?;
    session.apply(allowed, vec![Op::PutTable(TableDef { comment, ..TableDef::clone(&table) })])
}

/// Finds a foreign table that the session may change.
fn find_table(session: &mut Session, name: &ObjectName, if_exists: bool) -> Result<Option<Arc<TableDef>>> {
    let (ctx, shown) = (session.write_context()?, names::last(name));
    match names::table(&ctx, name) {
        Ok(table) if table.kind == TableKind::Foreign => {
            authorize(&ctx.identity, Action::ChangeTable(&table))?;
            Ok(Some(table))
        }
        Ok(_) => Err(refuse_kind(&shown)),
        Err(error) if error.code() == SqlState::WRONG_OBJECT_TYPE => Err(refuse_kind(&shown)),
        Err(error) if [SqlState::UNDEFINED_TABLE, SqlState::INVALID_SCHEMA_NAME].contains(&error.code()) => {
            let message = format!("foreign table \"{shown}\" does not exist");
            if !if_exists {
                return Err(Error::new(SqlState::UNDEFINED_TABLE, message));
            }
            report_skipped(session, message);
            Ok(None)
        }
        Err(error) => Err(error),
    }
}

fn build_addition(column: &ForeignColumn, if_not_exists: bool) -> AlterAction {
    let column_def = column.definition.clone();
    let add = AlterTableOperation::AddColumn { column_keyword: true, if_not_exists, column_def, column_position: None };
    AlterAction::Standard(Box::new(add))
}

async fn run_actions(session: &mut Session, name: &ObjectName, actions: Vec<AlterAction>) -> Result<()> {
    let alter = AlterTable { name: name.clone(), if_exists: false, only: false, actions };
    run_nested(session, format!("ALTER FOREIGN TABLE {name}"), Body::AlterTable(Box::new(alter))).await
}

fn store_definition(session: &mut Session, table: &TableDef, foreign: &ForeignTable) -> Result<()> {
    let ctx = session.write_context()?;
    let allowed = authorize(&ctx.identity, Action::ChangeTable(table))?;
    session.apply(allowed, vec![foreign.put(&ctx.snapshot.catalog.definitions, table.id.0, "")])
}

fn change_table_options(foreign: &mut ForeignTable, changes: &[OptionChange]) -> Result<()> {
    let groups: [&[&str]; 2] = [&SCHEMA_OPTIONS, &TABLE_OPTIONS];
    change_texts(&mut foreign.options, &groups.concat(), changes)?;
    for synonyms in groups {
        let mut set = synonyms.iter().filter(|name| foreign.options.contains_key(**name));
        if let (Some(first), Some(second)) = (set.next(), set.next()) {
            return Err(refuse(format!("options \"{first}\" and \"{second}\" cannot both be set")));
        }
    }
    Ok(())
}

fn change_column_options(
    foreign: &mut ForeignTable,
    table: &TableDef,
    column: &str,
    changes: &[OptionChange],
) -> Result<()> {
    let missing = || format!("column \"{column}\" of relation \"{}\" does not exist", table.name);
    let number = table.column(column).ok_or_else(|| Error::new(SqlState::UNDEFINED_COLUMN, missing()))?.id.0;
    let mut options =
        BTreeMap::from_iter(foreign.columns.remove(&number).map(|name| (COLUMN_OPTION.to_string(), name)));
    change_texts(&mut options, &[COLUMN_OPTION], changes)?;
    foreign.columns.extend(options.remove(COLUMN_OPTION).map(|name| (number, name)));
    Ok(())
}

/// Changes options whose values are plain text.
pub(super) fn change_texts(
    options: &mut BTreeMap<String, String>,
    known: &[&str],
    changes: &[OptionChange],
) -> Result<()> {
    check_distinct(changes.iter().map(|change| &change.name))?;
    check_present(changes, |name| options.contains_key(name))?;
    for OptionChange { name, value, must_exist: _ } in changes {
        match value {
            _ if !known.contains(&name.as_str()) => return Err(refuse_unknown(name, known)),
            Some(OptionValue::Text(text)) if !text.is_empty() => options.insert(name.clone(), text.clone()),
            Some(_) => return Err(refuse(format!("option \"{name}\" must be a string that is not empty"))),
            None => options.remove(name),
        };
    }
    Ok(())
}
