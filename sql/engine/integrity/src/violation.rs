//! The errors of violated constraints, in PostgreSQL's words.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray};
use arrow::compute::cast;
use arrow::datatypes::DataType;
use sightline_context::masking::list_hidden;
use sightline_context::protect::policy;
use sightline_context::protect::privacy::check_unbound;
use sightline_context::query::QueryContext;
use sightline_storage::catalog::{ColumnDef, TableDef};
use sightline_types::error::{Error, Object, Result, SqlState};

use crate::ledger::Check;

/// Whether the session may see these columns of any row.
pub fn may_show(ctx: &QueryContext, table: &Arc<TableDef>, columns: &[ColumnDef]) -> bool {
    let hidden = list_hidden(ctx, table);
    !policy::is_active(ctx, table, &ctx.identity)
        && check_unbound(ctx, table.id).is_ok()
        && columns.iter().all(|column| !hidden.contains(&column.id))
}

/// The first row of `key` has the values as text.
pub(crate) fn report_violation(ctx: &QueryContext, check: &Check, key: Option<&[ArrayRef]>) -> Result<Error> {
    let (constraint, columns) = (&check.constraint, check.list_columns());
    let (name, table) = (&constraint.name, &constraint.table.name);
    let mut values = Vec::new();
    for column in key.unwrap_or_default() {
        values.push(cast(column, &DataType::Utf8)?.as_string::<i32>().iter().next().flatten().map(str::to_string));
    }
    let source = constraint.reference.as_ref().filter(|_| check.is_removal()).map_or(&constraint.table, |r| &r.table);
    let shown = (key.is_some() && may_show(ctx, source, columns)).then(|| {
        let names = Vec::from_iter(columns.iter().map(|column| column.name.as_str()));
        let values = Vec::from_iter(values.iter().map(|value| value.as_deref().unwrap_or("null")));
        format!("Key ({})=({})", names.join(", "), values.join(", "))
    });
    let subject = shown.as_deref().unwrap_or("Key");
    let (code, message, detail) = match constraint.reference.as_ref().map(|reference| &reference.table.name) {
        None => (
            "23505",
            format!("duplicate key value violates unique constraint \"{name}\""),
            format!("{subject} already exists."),
        ),
        Some(referenced) if check.is_removal() => (
            "23503",
            format!(
                "update or delete on table \"{referenced}\" violates foreign key constraint \"{name}\" on table \"{table}\""
            ),
            format!("{subject} is still referenced from table \"{table}\"."),
        ),
        Some(referenced) => (
            "23503",
            format!("insert or update on table \"{table}\" violates foreign key constraint \"{name}\""),
            match values.contains(&None) {
                true => "MATCH FULL does not allow mixing of null and nonnull key values.".to_string(),
                false => format!("{subject} is not present in table \"{referenced}\"."),
            },
        ),
    };
    Ok(Error::new(SqlState::new(code), message).detail(detail).object(Object {
        schema: ctx.snapshot.catalog.schema(constraint.table.schema).map(|schema| schema.name.clone()),
        table: Some(table.clone()),
        constraint: Some(name.clone()),
        ..Object::default()
    }))
}
