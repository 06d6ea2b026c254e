//! Adds columns to a table definition, with the checks of their names and types.

use sightline_storage::catalog::table::COLUMNS_MAX;
use sightline_storage::catalog::{ColumnDef, TableDef};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ColumnId, TableId};
use sightline_types::sql_type::SqlType;

/// Refuses rows in columns: a record is no type of a column, and one of a relation's rows is not kept.
///
/// # Errors
/// 42P16, 0A000.
pub fn no_row(column: &str, ty: &SqlType) -> Result<()> {
    if ty.is_record() {
        let array = if let SqlType::Array(_) = ty { "[]" } else { "" };
        let text = format!("column \"{column}\" has pseudo-type record{array}");
        return Err(Error::new(SqlState::INVALID_TABLE_DEFINITION, text));
    }
    if ty.is_of_rows() {
        return Err(Error::unsupported("columns of the type of a relation's rows are not supported"));
    }
    Ok(())
}

/// Columns that every table of PostgreSQL has.
pub const SYSTEM_COLUMNS: [&str; 7] = ["tableoid", "ctid", "xmin", "xmax", "cmin", "cmax", "_row"];

/// The type that a column of a query gets in a table.
pub fn stored_type(column: &Column) -> SqlType {
    match &column.ty {
        SqlType::Unknown | SqlType::InternalChar | SqlType::Reg(_) | SqlType::Void => SqlType::Text,
        SqlType::Oid => SqlType::BigInt,
        ty => ty.clone(),
    }
}

/// The name inside parts, unique in the table for ever: a plain name belongs to the column that came with the table.
pub fn stored_name(name: &str, id: ColumnId, first: bool) -> String {
    if first && !name.contains('#') && !name.starts_with('_') { name.to_string() } else { format!("{name}#{id}") }
}

/// A table of these columns and nothing else, which is nobody's and in no schema yet.
///
/// # Errors
/// 42701, 54011.
pub fn of_columns(name: &str, columns: impl IntoIterator<Item = (String, SqlType)>) -> Result<TableDef> {
    let mut table =
        TableDef { version: 1, next_column: 1, ..crate::transient_relation::TransientRelation::definition(name) };
    columns.into_iter().try_for_each(|(name, ty)| add_plain_column(&mut table, name, ty))?;
    Ok(table)
}

pub fn add_plain_column(table: &mut TableDef, name: String, ty: SqlType) -> Result<()> {
    no_row(&name, &ty)?;
    let id = ColumnId(table.next_column);
    let stored_name = stored_name(&name, id, true);
    add_column(
        table,
        ColumnDef {
            id,
            stored_name,
            name,
            ty,
            not_null: false,
            default: None,
            missing: None,
            comment: None,
            identity: None,
            generated: None,
            collation: None,
        },
    )
}

/// Adds a column to the definition.
///
/// # Errors
/// 42701, 54011.
pub fn add_column(table: &mut TableDef, column: ColumnDef) -> Result<()> {
    if table.column(&column.name).is_some() {
        let text = if table.id == TableId(0) {
            format!("column \"{}\" specified more than once", column.name)
        } else {
            format!("column \"{}\" of relation \"{}\" already exists", column.name, table.name)
        };
        return Err(Error::new(SqlState::DUPLICATE_COLUMN, text));
    }
    if SYSTEM_COLUMNS.contains(&column.name.as_str()) {
        let text = format!("column name \"{}\" conflicts with a system column name", column.name);
        return Err(Error::new(SqlState::DUPLICATE_COLUMN, text));
    }
    if usize::from(table.next_column) > COLUMNS_MAX {
        let text = format!("tables can have at most {COLUMNS_MAX} columns");
        return Err(Error::new(SqlState::TOO_MANY_COLUMNS, text));
    }
    table.next_column += 1;
    table.columns.push(column);
    Ok(())
}
