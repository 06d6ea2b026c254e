//! Encodes the rows of a result in the formats of HTTP, chunk by chunk.

mod arrow;
mod csv;

use std::collections::HashSet;
use std::sync::Arc;

use ::arrow::array::{AsArray, RecordBatch};
use bytes::Bytes;
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use serde_json::{Value, json};
use sightline_reports::export_workbook;
use sightline_sql::answer::{Column, RowStream};
use sightline_sql::codec::{Cells, Style};
use sightline_sql::files::{ExportFormat, export};
use sightline_sql::session::Session;
use sightline_storage::error::Result;
use sightline_storage::types::SqlType;
use sightline_types::json::value::write_text;

use self::arrow::ArrowEncoder;
pub use self::arrow::find_arrow_type;
use self::csv::CsvEncoder;

/// A chunk ends with the row that exceeds this size.
const CHUNK_BYTES: usize = 128 << 10;

pub type ChunkStream = BoxStream<'static, Result<Bytes>>;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Format {
    #[default]
    Json,
    Ndjson,
    Csv,
    Arrow,
    Parquet,
    Xlsx,
    /// The bytes of the first column, which have this media type.
    Raw(&'static str),
}

impl Format {
    /// Those that a client can ask for, with their names.
    pub(crate) const NAMED: [(&str, Format); 6] = [
        ("json", Format::Json),
        ("ndjson", Format::Ndjson),
        ("csv", Format::Csv),
        ("arrow", Format::Arrow),
        ("parquet", Format::Parquet),
        ("xlsx", Format::Xlsx),
    ];

    pub fn content_type(self) -> &'static str {
        match self {
            Format::Json => "application/json",
            Format::Ndjson => "application/x-ndjson",
            Format::Csv => "text/csv; charset=utf-8",
            Format::Arrow => "application/vnd.apache.arrow.stream",
            Format::Parquet => "application/vnd.apache.parquet",
            Format::Xlsx => "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
            Format::Raw(content_type) => content_type,
        }
    }

    pub fn media_type(self) -> &'static str {
        self.content_type().split(';').next().unwrap_or_default()
    }

    /// The format that an `Accept` header prefers, by quality and then by specificity.
    pub fn negotiate(accept: &str) -> Option<Format> {
        let rate = |format: Format| {
            let matches = accept.split(',').filter_map(|range| {
                let mut parts = range.split(';').map(str::trim);
                let range = parts.next()?.to_ascii_lowercase();
                let specificity = match range.strip_suffix('*') {
                    Some("*/") => 0,
                    Some(prefix) => format.media_type().starts_with(prefix).then_some(1)?,
                    None => (range == format.media_type()).then_some(2)?,
                };
                let quality = parts.find_map(|part| part.strip_prefix("q=")?.parse::<f32>().ok()).unwrap_or(1.0);
                Some((specificity, (quality * 1000.0) as u32))
            });
            matches.max().filter(|(_, quality)| *quality > 0).map(|(specificity, quality)| (quality, specificity))
        };
        let rated = Format::NAMED.into_iter().rev().filter_map(|(_, format)| Some((rate(format)?, format)));
        rated.max_by_key(|(rating, _)| *rating).map(|(_, format)| format)
    }
}

#[derive(Clone, Copy, Debug, Default)]
pub struct JsonOptions {
    /// Writes `bigint` and `numeric` as strings, for clients that would round them.
    pub numbers_as_strings: bool,
    /// Writes a row as an array instead of an object.
    pub arrays: bool,
}

/// The columns with distinct names: a repeated `a` becomes `a_2`. An object would lose the repeated ones.
pub fn rename_duplicates(columns: &[Column]) -> Vec<Column> {
    let mut taken = columns.iter().map(|column| column.name.clone()).collect::<HashSet<_>>();
    let mut seen = HashSet::new();
    let mut renamed = columns.to_vec();
    if taken.len() == columns.len() {
        return renamed;
    }
    for column in renamed.iter_mut().filter(|column| !seen.insert(column.name.clone())) {
        let mut candidates = (2..).map(|n| format!("{}_{n}", column.name));
        column.name = candidates.find(|name| taken.insert(name.clone())).expect("the candidates never end");
    }
    renamed
}

/// The member `columns` of a result.
pub fn describe_columns(columns: &[Column]) -> Value {
    let describe = |Column { name, ty, .. }: Column| json!({"name": name, "type": if ty == SqlType::Unknown { SqlType::Text } else { ty }.to_string()});
    rename_duplicates(columns).into_iter().map(describe).collect()
}

/// Writes rows as JSON, with the values of `to_json`.
pub struct RowWriter {
    columns: Vec<Column>,
    /// For each column: what precedes its value, and whether its numbers are quoted.
    members: Vec<(String, bool)>,
    arrays: bool,
    style: Style,
}

impl RowWriter {
    pub fn new(columns: &[Column], options: JsonOptions, style: &Style) -> RowWriter {
        let columns = rename_duplicates(columns);
        let describe = |(n, column): (usize, &Column)| {
            let mut prefix = String::from(if n > 0 { "," } else { "" });
            if !options.arrays {
                write_text(&mut prefix, &column.name);
                prefix.push(':');
            }
            (prefix, options.numbers_as_strings && has_wide_numbers(&column.ty))
        };
        let members = columns.iter().enumerate().map(describe).collect();
        RowWriter { columns, members, arrays: options.arrays, style: style.clone() }
    }

    /// Prepares a batch for [`write_row`](RowWriter::write_row).
    pub fn cells(&self, batch: &RecordBatch) -> Result<Vec<Cells>> {
        prepare_cells(batch, &self.columns)
    }

    pub fn write_row(&self, cells: &[Cells], row: usize, out: &mut Vec<u8>) {
        out.push(if self.arrays { b'[' } else { b'{' });
        for ((prefix, is_quoted), cells) in self.members.iter().zip(cells) {
            out.extend_from_slice(prefix.as_bytes());
            match is_quoted {
                true => self.write_quoted(cells, row, out),
                false => cells.write_json(row, &self.style, out),
            }
        }
        out.push(if self.arrays { b']' } else { b'}' });
    }

    /// Writes a number as a string, or an array of them.
    fn write_quoted(&self, cells: &Cells, row: usize, out: &mut Vec<u8>) {
        if cells.is_null(row) {
            out.extend_from_slice(b"null");
        } else if cells.is_composite() {
            let (items, range) = cells.items(row);
            out.push(b'[');
            for (n, item) in range.enumerate() {
                out.extend_from_slice(if n > 0 { b"," } else { b"" });
                self.write_quoted(items, item, out);
            }
            out.push(b']');
        } else {
            out.push(b'"');
            cells.write_text(row, &self.style, out);
            out.push(b'"');
        }
    }
}

fn has_wide_numbers(ty: &SqlType) -> bool {
    match ty.base() {
        SqlType::Array(item) => has_wide_numbers(item),
        other => matches!(other, SqlType::BigInt | SqlType::Numeric(_)),
    }
}

fn prepare_cells(batch: &RecordBatch, columns: &[Column]) -> Result<Vec<Cells>> {
    batch.columns().iter().zip(columns).map(|(array, column)| Cells::new(array, &column.ty)).collect()
}

trait Encoder: Send + 'static {
    /// Encodes at least one row from the start of a batch, and returns their number.
    fn write(&mut self, batch: &RecordBatch, out: &mut Vec<u8>) -> Result<usize>;

    fn finish(&mut self, _out: &mut Vec<u8>) -> Result<()> {
        Ok(())
    }
}

/// Writes the items of the array `data`, or one row a line.
struct JsonEncoder {
    writer: RowWriter,
    lines: bool,
    started: bool,
}

impl Encoder for JsonEncoder {
    fn write(&mut self, batch: &RecordBatch, out: &mut Vec<u8>) -> Result<usize> {
        let (cells, mut row) = (self.writer.cells(batch)?, 0);
        while row < batch.num_rows() && out.len() < CHUNK_BYTES {
            if std::mem::replace(&mut self.started, true) && !self.lines {
                out.push(b',');
            }
            let start = out.len();
            self.writer.write_row(&cells, row, out);
            if self.lines {
                // A `json` value keeps its white space.
                out[start..].iter_mut().filter(|byte| matches!(**byte, b'\n' | b'\r')).for_each(|byte| *byte = b' ');
                out.push(b'\n');
            }
            row += 1;
        }
        Ok(row)
    }
}

/// Encodes a result. For [`Format::Json`] the chunks hold only whole rows, without the envelope or brackets.
pub(crate) fn encode_rows(
    session: &mut Session,
    format: Format,
    options: JsonOptions,
    columns: &[Column],
    rows: RowStream,
) -> Result<ChunkStream> {
    let style = session.settings().style().clone();
    Ok(match format {
        Format::Json | Format::Ndjson => {
            let writer = RowWriter::new(columns, options, &style);
            run_encoder(JsonEncoder { writer, lines: format == Format::Ndjson, started: false }, rows)
        }
        Format::Csv => run_encoder(CsvEncoder::new(rename_duplicates(columns), style), rows),
        Format::Arrow => run_encoder(ArrowEncoder::new(rename_duplicates(columns), session.settings()), rows),
        Format::Parquet => {
            let columns = Arc::from(rename_duplicates(columns));
            copy_first_column(export(&*session.context()?, ExportFormat::Parquet, columns, rows)?)
        }
        Format::Xlsx => {
            copy_first_column(export_workbook(&session.context()?, rename_duplicates(columns).into(), rows))
        }
        Format::Raw(_) => copy_first_column(rows),
    })
}

fn copy_first_column(rows: RowStream) -> ChunkStream {
    let copy = |batch: RecordBatch| -> Result<Bytes> {
        let values = ::arrow::compute::cast(batch.column(0), &SqlType::Bytea.arrow())?;
        Ok(values.as_binary::<i32>().iter().flatten().collect::<Vec<_>>().concat().into())
    };
    rows.map(move |batch| copy(batch?)).boxed()
}

fn run_encoder(encoder: impl Encoder, rows: RowStream) -> ChunkStream {
    let state = Some((encoder, rows, None::<RecordBatch>));
    let chunks = futures::stream::try_unfold(state, |state| async move {
        let Some((mut encoder, mut rows, rest)) = state else { return Ok(None) };
        let batch = match rest {
            Some(rest) => {
                // Encoding is CPU work, and this input is always ready.
                tokio::task::yield_now().await;
                Some(rest)
            }
            None => rows.try_next().await?,
        };
        let mut out = Vec::new();
        let Some(batch) = batch else {
            encoder.finish(&mut out)?;
            return Ok(Some((Bytes::from(out), None)));
        };
        let written = if batch.num_rows() == 0 { 0 } else { encoder.write(&batch, &mut out)? };
        let rest = (written < batch.num_rows()).then(|| batch.slice(written, batch.num_rows() - written));
        Result::<_>::Ok(Some((Bytes::from(out), Some((encoder, rows, rest)))))
    });
    chunks.boxed()
}
