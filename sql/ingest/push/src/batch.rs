//! A decoded request: rows for each table, and the lines that were rejected.

use std::fmt::Write;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, BooleanArray, RecordBatch, UInt32Array};
use arrow::compute::{filter, take};
use arrow::datatypes::{Int16Type, Int64Type, Schema, TimestampMicrosecondType};
use hashbrown::HashMap;
use sightline_session::statement::insert::batch::OnConflict;
use sightline_storage::table::partition::hash_bytes;
use sightline_types::codec::{Cells, Style};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use crate::layout::Layout;

/// A request with more bad lines is refused as a whole.
pub(crate) const REJECTS_MAX: usize = 10_000;

/// A line, or a series of remote write, that was not stored.
#[derive(Clone, Debug)]
pub struct Reject {
    /// Counted from 1.
    pub number: u32,
    pub code: SqlState,
    pub reason: String,
    pub(crate) text: String,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Rejects(pub(crate) Vec<Reject>);

impl Rejects {
    /// # Errors
    /// 54000 after [`REJECTS_MAX`] lines.
    pub(crate) fn add(&mut self, number: u32, text: &[u8], error: &Error) -> Result<()> {
        if let Some(first) = self.0.first().filter(|_| self.0.len() >= REJECTS_MAX) {
            let message = format!("more than {REJECTS_MAX} lines are invalid, so none was stored");
            let detail = format!("Line {}: {}.", first.number, first.reason);
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message).detail(detail));
        }
        self.0.push(Reject {
            number,
            code: error.code(),
            reason: error.message().to_string(),
            text: escape_bytes(text),
        });
        Ok(())
    }
}

/// Writes the bytes that a text cannot hold as `\xNN`.
fn escape_bytes(bytes: &[u8]) -> String {
    let mut text = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        text.push_str(&chunk.valid().replace('\0', "\\x00"));
        for byte in chunk.invalid() {
            write!(text, "\\x{byte:02x}").expect("a string grows");
        }
    }
    text
}

/// The share of one tag or label in the id of its series. The shares are added, so their order does not matter. Ids are
/// stored: this must never change.
#[inline]
pub(crate) fn hash_label(name_hash: u64, value: &str) -> u64 {
    hash_bytes(value.as_bytes()).wrapping_mul(name_hash | 1)
}

/// Where a row came from.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Origin {
    pub(crate) number: u32,
    /// Its bytes in the body; empty for a binary format.
    pub(crate) start: u32,
    pub(crate) end: u32,
}

#[derive(Clone, Debug)]
pub(crate) struct Column {
    pub(crate) name: String,
    pub(crate) ty: SqlType,
    pub(crate) values: ArrayRef,
}

impl Column {
    pub(crate) fn new(name: &str, ty: SqlType, values: impl Array + 'static) -> Column {
        Column { name: name.to_string(), ty, values: Arc::new(values) }
    }
}

/// The rows for one table. A name has several columns if lines disagree about its type.
#[derive(Clone)]
pub(crate) struct Batch {
    pub(crate) table: String,
    pub(crate) layout: &'static Layout,
    pub(crate) columns: Vec<Column>,
    pub(crate) origins: Arc<Vec<Origin>>,
}

impl Batch {
    pub(crate) fn count_rows(&self) -> usize {
        self.origins.len()
    }

    /// The times in microseconds and the series of a layout that has them.
    pub(crate) fn read_series(&self) -> (&[i64], &[i64]) {
        let times = self.columns[0].values.as_primitive::<TimestampMicrosecondType>();
        (times.values(), self.columns[1].values.as_primitive::<Int64Type>().values())
    }

    pub(crate) fn to_records(&self) -> Result<RecordBatch> {
        let fields = self.columns.iter().map(|column| column.ty.field(&column.name, true)).collect::<Vec<_>>();
        let arrays = self.columns.iter().map(|column| column.values.clone()).collect();
        Ok(RecordBatch::try_new(Arc::new(Schema::new(fields)), arrays)?)
    }

    /// Adds a row to the rejected lines. `body` is what its origin refers to.
    pub(crate) fn reject(&self, row: usize, error: &Error, body: &[u8], rejects: &mut Rejects) -> Result<()> {
        let Origin { number, start, end } = self.origins[row];
        if start < end {
            return rejects.add(number, &body[start as usize..end as usize], error);
        }
        let mut text = Vec::new();
        for column in &self.columns {
            Cells::new(&column.values.slice(row, 1), &column.ty)?.write_text(0, &Style::default(), &mut text);
            text.push(b'\t');
        }
        rejects.add(number, text.trim_ascii_end(), error)
    }

    /// Removes the other rows, and the columns that only they have.
    pub(crate) fn retain(&mut self, wanted: Vec<bool>) -> Result<()> {
        let origins = self.origins.iter().zip(&wanted).filter(|(_, wanted)| **wanted);
        self.origins = Arc::new(origins.map(|(origin, _)| *origin).collect());
        let wanted = BooleanArray::from(wanted);
        for column in &mut self.columns {
            column.values = filter(&column.values, &wanted)?;
        }
        self.columns.retain(|column| column.values.null_count() < column.values.len());
        Ok(())
    }

    /// Combines the rows that have the same time and series as the table would. Returns the new position of each row.
    pub(crate) fn merge_repeated(&mut self) -> Result<Vec<u32>> {
        if !self.layout.has_series {
            return Ok((0..self.count_rows() as u32).collect());
        }
        let (times, series) = self.read_series();
        let nanos =
            self.columns[..self.layout.key.len()].get(2).map(|column| column.values.as_primitive::<Int16Type>());
        let (mut known, mut firsts) = (HashMap::with_capacity(times.len()), Vec::with_capacity(times.len()));
        let mut groups = Vec::with_capacity(times.len());
        for (row, (time, series)) in (0_u32..).zip(times.iter().zip(series)) {
            let key = (*time, *series, nanos.map_or(0, |nanos| nanos.value(row as usize)));
            groups.push(*known.entry(key).or_insert_with(|| {
                firsts.push(row);
                firsts.len() as u32 - 1
            }));
        }
        if firsts.len() == groups.len() {
            return Ok(groups);
        }
        for column in &mut self.columns {
            let mut chosen = firsts.clone();
            if self.layout.on_conflict == OnConflict::Merge {
                let rows = (0_u32..).zip(&groups).filter(|(row, _)| column.values.is_valid(*row as usize));
                rows.for_each(|(row, group)| chosen[*group as usize] = row);
            }
            column.values = take(&column.values, &UInt32Array::from(chosen), None)?;
        }
        self.origins = Arc::new(firsts.iter().map(|row| self.origins[*row as usize]).collect());
        Ok(groups)
    }
}
