//! Computes a generated column for rows that are not stored yet. In a table of documents, it is the only place for a reference.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{ArrayRef, Int64Array, RecordBatch, StringArray, new_null_array};
use sightline_context::query::{QueryContext, run_blocking};
use sightline_context::table_columns::of_columns;
use sightline_context::transient_relation::TransientRelation;
use sightline_lifecycle::erasure::loads::LoadedColumn;
use sightline_storage::catalog::{ColumnDef, TableDef};
use sightline_syntax::words::ident;
use sightline_types::codec::Style;
use sightline_types::codec::build::ColumnBuilder;
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use crate::key::format_values;
use crate::query::select_texts;

/// No column of a table has this name.
const ROW_NUMBER: &str = "\u{2}row";

/// Returns the values as texts. A row for which the expression fails gets NULL, and is rejected when it is written.
pub(crate) async fn compute_generated(
    ctx: &QueryContext,
    table: &TableDef,
    expression: &str,
    loaded: &[LoadedColumn<'_>],
) -> Result<ArrayRef> {
    let count = loaded.first().map_or(0, |column| column.values.len());
    let (mut values, mut pending) = (Vec::with_capacity(count), Vec::from_iter(std::iter::once(0..count)));
    while let Some(rows) = pending.pop() {
        match Box::pin(evaluate_rows(ctx, table, expression, loaded, &rows)).await {
            Ok(texts) => values.extend(texts),
            Err(error) if !matches!(&error.code().as_str()[..2], "22" | "23" | "P0") => return Err(error),
            Err(_) if rows.len() == 1 => values.push(None),
            Err(_) => {
                let middle = rows.start.midpoint(rows.end);
                pending.extend([middle..rows.end, rows.start..middle]);
            }
        }
    }
    assert_eq!(values.len(), count, "each row has one value");
    Ok(Arc::new(StringArray::from(values)))
}

async fn evaluate_rows(
    ctx: &QueryContext,
    table: &TableDef,
    expression: &str,
    loaded: &[LoadedColumn<'_>],
    rows: &Range<usize>,
) -> Result<Vec<Option<String>>> {
    // Converting a column that is not needed costs only time.
    let text = expression.to_lowercase().replace('"', "");
    let is_named = |column: &&ColumnDef| text.contains(&column.name.to_lowercase().replace('"', ""));
    let mut columns = vec![(ROW_NUMBER.to_owned(), SqlType::BigInt)];
    let mut arrays: Vec<ArrayRef> = vec![Arc::new(Int64Array::from_iter_values((0..).take(rows.len())))];
    for column in table.columns.iter().filter(is_named) {
        arrays.push(match loaded.iter().find(|other| other.name == column.name) {
            Some(input) => run_blocking(true, || convert_values(input, rows, &column.ty))?,
            None => new_null_array(&column.ty.arrow(), rows.len()),
        });
        columns.push((column.name.clone(), column.ty.clone()));
    }
    let batch = RecordBatch::try_from_iter(columns.iter().map(|(name, _)| name).zip(arrays))?;
    let (ctx, name) =
        ctx.with_given(Arc::new(TransientRelation::new(of_columns("rows", columns)?, vec![batch], None)?));
    let (input, alias) = (ident(&name), ident(&table.name));
    let sql = format!("SELECT ({expression}) AS value FROM {input} AS {alias} ORDER BY {}", ident(ROW_NUMBER));
    Ok(select_texts(&ctx, &sql).await?.into_iter().flatten().collect())
}

fn convert_values(input: &LoadedColumn<'_>, rows: &Range<usize>, ty: &SqlType) -> Result<ArrayRef> {
    let (mut builder, style) = (ColumnBuilder::with_capacity(ty, rows.len()), Style::default());
    for text in format_values(&input.values.slice(rows.start, rows.len()), input.ty)? {
        match text {
            Some(text) => builder.append_text(&text, &style)?,
            None => builder.append_null(),
        }
    }
    builder.finish()
}
