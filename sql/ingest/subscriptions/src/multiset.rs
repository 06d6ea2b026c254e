//! The copy of a table without a key, in which equal rows differ only by their number.
//!
//! Its changes merge into a count for each row. The rows that go are found in one scan, by the text of all their values: SQL's
//! equality is missing for some types, and for others takes `1.0` for `1.00`, or `-0` for `0`.

use std::collections::HashMap;
use std::iter::repeat_n;
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, UInt64Array};
use arrow::compute::take;
use futures::TryStreamExt;
use sightline_connectors::database::{Cell, RemoteColumn};
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_context::resolve::target_name;
use sightline_foreign::convert::build_style;
use sightline_plan::{plan_query, run};
use sightline_scan::{Place, Places};
use sightline_session::session::PendingWrite;
use sightline_session::statement::change;
use sightline_syntax::parser;
use sightline_syntax::parser::object::literal;
use sightline_syntax::words::ident;
use sightline_types::codec::{Cells, Style};
use sightline_types::error::{Error, Result};
use sightline_types::sql_type::SqlType;

use crate::lookup::{LISTED_KEYS_MAX, lift_restrictions};
use crate::tables::Subscribed;

/// The query lists the values of up to this many columns, so that its scan can skip parts.
const LISTED_COLUMNS_MAX: usize = 4;
const LISTED_VALUE_BYTES_MAX: usize = 100;

/// For each row, the order of its first change, and how many more of it there are now.
#[derive(Default)]
pub(crate) struct Counts(HashMap<Vec<Cell>, (usize, isize)>);

impl Counts {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn add(&mut self, row: Vec<Cell>, count: isize) {
        let order = self.0.len();
        self.0.entry(row).or_insert((order, 0)).1 += count;
    }

    pub(crate) fn list_removed(&self) -> impl Iterator<Item = &[Cell]> {
        self.0.iter().flat_map(|(row, (_, count))| repeat_n(row.as_slice(), count.min(&0).unsigned_abs()))
    }

    /// In the source's order, which is often that of a time.
    pub(crate) fn list_added(&self) -> Vec<&[Cell]> {
        let mut added = Vec::from_iter(self.0.iter().filter(|(_, (_, count))| *count > 0));
        added.sort_unstable_by_key(|(_, (order, _))| *order);
        added.into_iter().flat_map(|(row, (_, count))| repeat_n(row.as_slice(), count.unsigned_abs())).collect()
    }
}

/// Deletes one stored row for each of `rows`, which have the remote columns. Also returns the positions of those that the table lacks.
pub(crate) async fn delete_rows(
    ctx: &QueryContext,
    subscribed: &Subscribed,
    rows: &RecordBatch,
) -> Result<(PendingWrite, Vec<usize>)> {
    let ctx = Arc::new(lift_restrictions(ctx)?);
    let table = subscribed.find_table(&ctx.snapshot.catalog)?;
    let snapshot = ctx.snapshot.tables.get(&table.id).ok_or_else(|| Error::internal("a table has no snapshot"))?;
    let mut places = Places::new(snapshot.clone(), std::iter::empty());
    let mut wanted = Wanted::new(&subscribed.remote.columns, rows, build_style(&ctx))?;
    let query = parser::query(&wanted.write_query(&target_name(table.id)))?;
    let planned = plan_query(&ctx, &query, &[])?;
    let mut stored = run(&ctx, planned, Vec::new()).await?;
    while !wanted.rows.is_empty() {
        let Some(batch) = stored.try_next().await? else { break };
        let found = wanted.claim_rows(&batch.columns()[2..], batch.num_rows())?;
        let (parts, positions) = (take(batch.column(0), &found, None)?, take(batch.column(1), &found, None)?);
        places.take(&parts, &positions).map_err(from_datafusion)?;
    }
    let (_, ops, bytes) = change::deleted(table, places)?;
    Ok((PendingWrite { ops, bytes, reservation: None }, wanted.rows.into_values().flatten().collect()))
}

/// The rows that are still looked for.
struct Wanted<'a> {
    columns: &'a [RemoteColumn],
    style: Style,
    /// For each column, a number for each value as [`write_value`] has it. Most stored rows fail at their first.
    values: Vec<HashMap<Vec<u8>, usize>>,
    /// The positions of equal rows, by the numbers of their values.
    rows: HashMap<Vec<usize>, Vec<usize>>,
}

impl<'a> Wanted<'a> {
    fn new(columns: &'a [RemoteColumn], batch: &RecordBatch, style: Style) -> Result<Wanted<'a>> {
        let (mut values, mut rows) = (vec![HashMap::new(); columns.len()], HashMap::<_, Vec<_>>::new());
        let cells = open_cells(columns, batch.columns())?;
        for row in 0..batch.num_rows() {
            let number_value = |(cells, values): (&Cells, &mut HashMap<Vec<u8>, usize>)| {
                let (mut text, next) = (Vec::new(), values.len());
                write_value(cells, row, &style, &mut text);
                *values.entry(text).or_insert(next)
            };
            rows.entry(Vec::from_iter(cells.iter().zip(&mut values).map(number_value))).or_default().push(row);
        }
        Ok(Wanted { columns, style, values, rows })
    }

    /// Selects the places and the values of at least the wanted rows.
    fn write_query(&self, table: &str) -> String {
        let names = [Place::PART, Place::POSITION].into_iter().chain(self.columns.iter().map(|c| c.name.as_str()));
        let names = Vec::from_iter(names.map(|name| format!("stored.{}", ident(name)))).join(", ");
        let lists = self.columns.iter().zip(&self.values).filter_map(|(column, values)| write_list(column, values));
        let conditions = Vec::from_iter(lists.take(LISTED_COLUMNS_MAX).chain(["true".to_string()])).join(" AND ");
        format!("SELECT {names} FROM {} AS stored WHERE {conditions}", ident(table))
    }

    /// Returns the positions of the stored rows that were wanted, and no longer are.
    fn claim_rows(&mut self, stored: &[ArrayRef], count: usize) -> Result<UInt64Array> {
        let cells = open_cells(self.columns, stored)?;
        let (mut found, mut numbers, mut text) = (Vec::new(), Vec::new(), Vec::new());
        for row in 0..count {
            numbers.clear();
            numbers.extend(cells.iter().zip(&self.values).map_while(|(cells, values)| {
                write_value(cells, row, &self.style, &mut text);
                values.get(&text).copied()
            }));
            let Some(positions) = self.rows.get_mut(&numbers) else { continue };
            positions.pop();
            if positions.is_empty() {
                self.rows.remove(&numbers);
            }
            found.push(row as u64);
        }
        Ok(found.into())
    }
}

fn open_cells(columns: &[RemoteColumn], arrays: &[ArrayRef]) -> Result<Vec<Cells>> {
    arrays.iter().zip(columns).map(|(values, column)| Cells::new(values, &column.ty)).collect()
}

/// Replaces `text` by a quote and the value's text, or by nothing for NULL.
fn write_value(cells: &Cells, row: usize, style: &Style, text: &mut Vec<u8>) {
    text.clear();
    if !cells.is_null(row) {
        text.push(b'\'');
        cells.write_text(row, style, text);
    }
}

/// Returns a condition that a column has one of the values, if they are few, short and not NULL.
fn write_list(column: &RemoteColumn, values: &HashMap<Vec<u8>, usize>) -> Option<String> {
    use SqlType::{BigInt, Date, Integer, SmallInt, Text, Timestamp, TimestampTz, Uuid, Varchar};
    let is_exact =
        matches!(column.ty, SmallInt | Integer | BigInt | Text | Varchar(_) | Uuid | Date | Timestamp | TimestampTz);
    if !is_exact || values.len() > LISTED_KEYS_MAX {
        return None;
    }
    let write_literal = |value: &Vec<u8>| {
        let text = value.get(1..).filter(|text| text.len() <= LISTED_VALUE_BYTES_MAX)?;
        Some(literal(str::from_utf8(text).ok()?))
    };
    let list = values.keys().map(write_literal).collect::<Option<Vec<_>>>()?.join(", ");
    Some(format!("stored.{} IN ({list})", ident(&column.name)))
}
