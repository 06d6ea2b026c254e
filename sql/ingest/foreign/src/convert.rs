//! Converts the text that connectors return to typed columns, and separates the rows that do not fit.

use std::collections::BTreeMap;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, RecordBatch, RecordBatchOptions, StringArray};
use arrow::datatypes::SchemaRef;
use sightline_connectors::chunk::{Chunk, Reject};
use sightline_connectors::failure::{is_row_error, report_bad_response};
use sightline_context::query::QueryContext;
use sightline_types::codec::Style;
use sightline_types::codec::array::has_shifted_bounds;
use sightline_types::codec::build::ColumnBuilder;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

pub use crate::exec::{OpenChunks, build_exec, build_styled_exec, build_table_exec};

#[derive(Debug)]
pub struct Converted {
    pub batch: RecordBatch,
    /// The position in the chunk of each row of `batch`; None if all rows were converted.
    pub rows: Option<Vec<u32>>,
    /// The chunk's own rejects, then the rows that failed.
    pub rejects: Vec<Reject>,
}

/// The first error of each row that failed.
type Failures = BTreeMap<usize, Error>;

/// Returns the style of input, which does not depend on the session: ISO dates, and UTC for times without an offset.
pub fn build_style(ctx: &QueryContext) -> Style {
    Style { text_search_config: ctx.settings.style().text_search_config.clone(), ..Style::default() }
}

/// Converts a chunk, and moves its rejects to the result. The fields of `schema` must be nullable.
///
/// # Errors
/// Those that no single row causes.
pub fn convert_chunk(chunk: &mut Chunk, schema: &SchemaRef, types: &[SqlType], style: &Style) -> Result<Converted> {
    if chunk.columns.len() != types.len() {
        return Err(report_bad_response(format!("{} columns instead of {}", chunk.columns.len(), types.len())));
    }
    let (mut failures, mut arrays) = (Failures::new(), Vec::new());
    for ((texts, ty), field) in chunk.columns.iter().zip(types).zip(schema.fields()) {
        match convert_column(texts, 0..texts.len(), ty, style) {
            Ok(array) => arrays.push(array),
            Err(_) => find_failures(texts, field.name(), ty, style, &mut failures)?,
        }
    }
    let mut rows = None;
    if arrays.len() < types.len() {
        let good = (0..chunk.count_rows()).filter(|row| !failures.contains_key(row)).collect::<Vec<_>>();
        let columns = chunk.columns.iter().zip(types);
        arrays =
            columns.map(|(texts, ty)| convert_column(texts, good.iter().copied(), ty, style)).collect::<Result<_>>()?;
        rows = Some(good.into_iter().map(|row| row as u32).collect());
    }
    let options = RecordBatchOptions::new().with_row_count(Some(chunk.count_rows() - failures.len()));
    let batch = RecordBatch::try_new_with_options(Arc::clone(schema), arrays, &options)?;
    let mut rejects = std::mem::take(&mut chunk.rejects);
    rejects.extend(failures.into_iter().map(|(row, error)| build_reject(chunk, schema, row, error)));
    Ok(Converted { batch, rows, rejects })
}

/// Returns a column with NULL in place of the values that its type cannot hold.
///
/// # Errors
/// Those that no single value causes.
pub fn clear_invalid(texts: &StringArray, ty: &SqlType, style: &Style) -> Result<StringArray> {
    let mut failures = Failures::new();
    find_failures(texts, "", ty, style, &mut failures)?;
    Ok(texts.iter().enumerate().map(|(row, text)| text.filter(|_| !failures.contains_key(&row))).collect())
}

fn convert_column(
    texts: &StringArray,
    rows: impl ExactSizeIterator<Item = usize>,
    ty: &SqlType,
    style: &Style,
) -> Result<ArrayRef> {
    let mut builder = ColumnBuilder::with_capacity(ty, rows.len());
    let may_have_zero = texts.value_data().contains(&0);
    for row in rows {
        match texts.is_valid(row).then(|| texts.value(row)) {
            Some(text) if may_have_zero && text.contains('\0') => return Err(refuse_zero()),
            Some(text) => append_value(&mut builder, ty, text, style)?,
            None => builder.append_null(),
        }
    }
    builder.finish()
}

/// Refuses an array that does not start at 1. Without its bounds, each subscript would find another element.
fn append_value(builder: &mut ColumnBuilder, ty: &SqlType, text: &str, style: &Style) -> Result<()> {
    if matches!(ty.base(), SqlType::Array(_)) && has_shifted_bounds(text) {
        return Err(Error::new(SqlState::new("2202E"), "an array's lower bound is not 1")
            .hint("Let the array start at 1 at its source, or declare a foreign table's column as text."));
    }
    builder.append_text(text, style)
}

fn find_failures(
    texts: &StringArray,
    column: &str,
    ty: &SqlType,
    style: &Style,
    failures: &mut Failures,
) -> Result<()> {
    let mut scratch = ColumnBuilder::with_capacity(ty, 0);
    for (row, text) in texts.iter().enumerate().filter_map(|(row, text)| Some((row, text?))) {
        let outcome =
            if text.contains('\0') { Err(refuse_zero()) } else { append_value(&mut scratch, ty, text, style) };
        let Err(error) = outcome else { continue };
        // Input functions also report syntax errors and limits, such as a JSON value that is too deep.
        let error = match &error.code().as_str()[..2] {
            _ if is_row_error(&error) => error,
            "0A" | "42" | "54" => Error::new(SqlState::INVALID_TEXT_REPRESENTATION, error.message()),
            _ => return Err(error),
        };
        failures.entry(row).or_insert_with(|| error.context(format!("column \"{column}\"")));
        // A builder may hold half a value after an error.
        scratch = ColumnBuilder::with_capacity(ty, 0);
    }
    Ok(())
}

fn refuse_zero() -> Error {
    Error::new(SqlState::CHARACTER_NOT_IN_REPERTOIRE, "invalid byte sequence for encoding \"UTF8\": 0x00")
}

/// The row of a query has no bytes of its own, so it is written as a JSON object.
fn build_reject(chunk: &Chunk, schema: &SchemaRef, row: usize, error: Error) -> Reject {
    let read = |texts: &StringArray| texts.is_valid(row).then(|| texts.value(row).to_string());
    let raw = if chunk.raw.is_valid(row) {
        chunk.raw.value(row).to_vec()
    } else {
        let values =
            schema.fields().iter().zip(&chunk.columns).map(|(field, texts)| (field.name().clone(), read(texts)));
        values.collect::<serde_json::Value>().to_string().into_bytes()
    };
    Reject { origin: read(&chunk.origins).unwrap_or_default(), raw, error }
}
