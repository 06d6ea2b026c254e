//! Divides a table by ranges of a key. Tables that are cut at the same values can be joined and grouped by that key without an exchange.
//!
//! A node's slice is a filter on its scan. So it is correct for any cuts and any order of the rows, and zone maps make it cheap
//! where the rows are stored in the order of the key.

use std::sync::Arc;

use arrow::array::{Array, BooleanArray, RecordBatch};
use arrow::compute::{cast, filter_record_batch};
use arrow::datatypes::{DataType, Int64Type, TimeUnit};
use datafusion::common::cast::as_primitive_array;
use datafusion::common::{Result, ScalarValue, internal_datafusion_err};
use datafusion::logical_expr::{Expr, Filter, LogicalPlan, TableScan, lit};
use prost::Message;
use sightline_functions::error::to_datafusion;
use sightline_storage::snapshot::TableSnapshot;

/// How the nodes of a stage read one of its tables.
#[derive(Clone, Debug)]
pub(crate) enum Reading {
    /// Each row on one node, whatever its values are.
    Shares,
    /// Each row on every node.
    Whole,
    /// Each row on the node whose range has its key. `key` is a position among the columns that the scan returns.
    Slices { key: usize, cuts: Arc<[i64]> },
}

/// The rows of a scan that one node reads.
#[derive(Clone, Copy, Message)]
pub(crate) struct Slice {
    /// A position among the columns that the scan returns.
    #[prost(uint32, tag = "1")]
    key: u32,
    /// Inclusive.
    #[prost(sint64, optional, tag = "2")]
    start: Option<i64>,
    /// Exclusive.
    #[prost(sint64, optional, tag = "3")]
    end: Option<i64>,
    #[prost(bool, tag = "4")]
    has_nulls: bool,
}

impl Slice {
    /// One for each node. The first has the NULLs.
    pub(crate) fn list(scan: &TableScan, table: &TableSnapshot, key: usize, cuts: &[i64]) -> Result<Vec<Slice>> {
        // Without a test for NULL, the scan applies the range faster.
        let has_nulls = may_have_nulls(table, find_stored_position(scan, key))?;
        let build_slice = |number: usize| Slice {
            key: key as u32,
            start: number.checked_sub(1).map(|before| cuts[before]),
            end: cuts.get(number).copied(),
            has_nulls: has_nulls && number == 0,
        };
        Ok((0..=cuts.len()).map(build_slice).collect())
    }

    /// The conditions that its rows pass.
    pub(crate) fn list_conditions(&self, scan: &TableScan) -> Result<Vec<Expr>> {
        let invalid = || internal_datafusion_err!("a slice does not fit its table");
        let (qualifier, field) = scan.projected_schema.iter().nth(self.key as usize).ok_or_else(invalid)?;
        let key = || Expr::from((qualifier, field));
        let build_bound = |number| build_value(number, field.data_type()).map(lit).ok_or_else(invalid);
        let start = self.start.map(build_bound).transpose()?.map(|start| key().gt_eq(start));
        let end = self.end.map(build_bound).transpose()?.map(|end| key().lt(end));
        Ok(start.into_iter().chain(end.map(|end| if self.has_nulls { end.or(key().is_null()) } else { end })).collect())
    }

    /// The scan with only its rows.
    pub(crate) fn restrict_scan(&self, mut scan: TableScan) -> Result<LogicalPlan> {
        let conditions = self.list_conditions(&scan)?;
        scan.filters.extend(conditions.iter().cloned());
        let predicate = conditions.into_iter().reduce(Expr::and).unwrap_or(lit(true));
        Ok(LogicalPlan::Filter(Filter::new(predicate, Arc::new(LogicalPlan::TableScan(scan)))))
    }

    /// Its rows among hot rows, which have all columns of the table.
    pub(crate) fn filter_rows(&self, scan: &TableScan, rows: &RecordBatch) -> Result<RecordBatch> {
        Ok(filter_record_batch(rows, &self.test_rows(scan, rows)?)?)
    }

    pub(crate) fn test_rows(&self, scan: &TableScan, rows: &RecordBatch) -> Result<BooleanArray> {
        let keys = cast(rows.column(find_stored_position(scan, self.key as usize)), &DataType::Int64)?;
        let is_inside = |key| self.start.is_none_or(|start| start <= key) && self.end.is_none_or(|end| key < end);
        let keys = as_primitive_array::<Int64Type>(&keys)?.iter();
        Ok(keys.map(|key| Some(key.map_or(self.has_nulls, is_inside))).collect())
    }
}

/// The position in its table of a column that a scan returns.
pub(crate) fn find_stored_position(scan: &TableScan, position: usize) -> usize {
    scan.projection.as_ref().map_or(position, |projection| projection[position])
}

/// The value of a key with this stored number. None for a type that cannot be sliced, or a number outside it.
pub(crate) fn build_value(number: i64, ty: &DataType) -> Option<ScalarValue> {
    Some(match ty {
        DataType::Int16 => ScalarValue::Int16(Some(number.try_into().ok()?)),
        DataType::Int32 => ScalarValue::Int32(Some(number.try_into().ok()?)),
        DataType::Date32 => ScalarValue::Date32(Some(number.try_into().ok()?)),
        DataType::Int64 => ScalarValue::Int64(Some(number)),
        DataType::Timestamp(TimeUnit::Microsecond, zone) => {
            ScalarValue::TimestampMicrosecond(Some(number), zone.clone())
        }
        _ => return None,
    })
}

fn may_have_nulls(table: &TableSnapshot, position: usize) -> Result<bool> {
    let id = table.def.columns[position].id;
    let mut parts = table.parts.iter();
    Ok(table.schema().field(position).is_nullable()
        && (parts.any(|part| !part.meta.columns.iter().any(|stats| stats.column == id && stats.nulls == 0))
            || table.hot().map_err(to_datafusion)?.iter().any(|rows| rows.column(position).null_count() > 0)))
}
