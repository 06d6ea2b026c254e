//! Rows of plain values: their texts become the columns of the table, without a tree or a value of each.
//!
//! What takes more than that (a number that is to be rounded, DEFAULT for some of the rows, anything wrong) is left to those who
//! know how to tell it.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, RecordBatchOptions};
use arrow::datatypes::Schema;
use datafusion::scalar::ScalarValue;
use sightline_context::query::QueryContext;
use sightline_functions::scalars::collect_scalars;
use sightline_storage::catalog::TableDef;
use sightline_syntax::parser::clause::rows::{Plain, Rows};
use sightline_types::codec::Style;
use sightline_types::codec::build::ColumnBuilder;
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use super::values::{ROWS_MAX, fits};
use crate::exec::write::{Shape, TableWriter, Written, append};

/// The rows as what is written, or none if there are none or if a value of theirs is not as plain as it looks. Their values go to
/// the columns at `targets`.
///
/// # Errors
/// Those of defaults and constraints.
pub(super) async fn written(
    ctx: &Arc<QueryContext>,
    table: &Arc<TableDef>,
    targets: &[usize],
    rows: Option<&Rows>,
    parameters: &[ScalarValue],
) -> Result<Option<Written>> {
    let Some(rows) = rows else { return Ok(None) };
    let count = rows.count();
    // A column that has DEFAULT everywhere might as well not be named.
    let given = |n: &usize| rows.column(*n, 0..count).any(|value| value != Plain::Default);
    let items = (0..rows.width()).filter(given).collect::<Vec<_>>();
    let style = Style { now_us: Some(ctx.now_us), ..ctx.settings.style().clone() };
    let columns = |range: Range<usize>| {
        let column = |item: &usize| {
            column(
                &table.columns[targets[*item]].ty,
                rows.column(*item, range.clone()),
                range.len(),
                parameters,
                &style,
            )
        };
        items.iter().map(column).collect::<Option<Vec<_>>>()
    };
    let positions = items.iter().map(|item| targets[*item]).collect::<Vec<_>>();
    if count <= ROWS_MAX {
        let Some(columns) = columns(0..count) else { return Ok(None) };
        let rows = Shape::new(ctx, table, positions)?.complete(&columns, count)?;
        // Arrays that somebody else has do not shrink, and each string would hold a builder's whole buffer.
        drop(columns);
        return append(ctx, table, rows).map(Some);
    }
    let fields = positions.iter().map(|at| &table.columns[*at]).map(|c| c.ty.field(&c.name, true));
    let schema = Arc::new(Schema::new(fields.collect::<Vec<_>>()));
    let mut writer = Box::new(TableWriter::new(ctx, table, positions)?);
    for start in (0..count).step_by(ROWS_MAX) {
        let range = start..count.min(start + ROWS_MAX);
        let options = RecordBatchOptions::new().with_row_count(Some(range.len()));
        let Some(columns) = columns(range) else { return Ok(None) };
        writer.write(RecordBatch::try_new_with_options(schema.clone(), columns, &options)?).await?;
    }
    writer.finish().await.map(Some)
}

/// The values of one column, or none if one takes more than its input.
pub fn column<'a>(
    ty: &SqlType,
    values: impl Iterator<Item = Plain<'a>> + Clone,
    count: usize,
    parameters: &[ScalarValue],
    style: &Style,
) -> Option<ArrayRef> {
    let array = match values.clone().next()? {
        Plain::Parameter(_) => bound(ty, values, parameters)?,
        _ => read(ty, values, count, style)?,
    };
    (*array.data_type() == ty.arrow()).then_some(array)
}

/// Parameters that are as the column wants them.
fn bound<'a>(ty: &SqlType, values: impl Iterator<Item = Plain<'a>>, parameters: &[ScalarValue]) -> Option<ArrayRef> {
    let parameter = |value: Plain<'a>| match value {
        Plain::Parameter(n) => parameters.get(n).filter(|v| fits(v, ty)).cloned(),
        _ => None,
    };
    let mut values = values.map(parameter).collect::<Option<Vec<_>>>()?;
    match values.len() {
        1 => values.remove(0).to_array().ok(),
        _ => collect_scalars(values).ok(),
    }
}

fn read<'a>(ty: &SqlType, values: impl Iterator<Item = Plain<'a>>, count: usize, style: &Style) -> Option<ArrayRef> {
    let mut column = ColumnBuilder::with_capacity(ty, count);
    for value in values {
        match value {
            Plain::Null => column.append_null(),
            Plain::Text(text) => column.append_text(&text, style).ok()?,
            Plain::Number(number) => column.append_text(as_read(number, ty)?, style).ok()?,
            Plain::Boolean(value) if *ty == SqlType::Boolean => {
                column.append_text(if value { "t" } else { "f" }, style).ok()?;
            }
            Plain::Boolean(_) | Plain::Default | Plain::Parameter(_) => return None,
        }
    }
    column.finish().ok()
}

/// The text of a number in a statement that the column's type reads as the same number.
fn as_read<'a>(number: &'a str, ty: &SqlType) -> Option<&'a str> {
    let digits = number.strip_prefix('-');
    match ty {
        SqlType::SmallInt | SqlType::Integer | SqlType::BigInt => (!number.contains('.')).then_some(number),
        SqlType::Numeric(_) => Some(number),
        // What is written there is a numeric, which has no negative zero.
        SqlType::Real | SqlType::Double => {
            Some(digits.filter(|digits| !digits.bytes().any(|b| (b'1'..=b'9').contains(&b))).unwrap_or(number))
        }
        _ => None,
    }
}
