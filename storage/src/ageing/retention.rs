//! Which parts hold nothing but rows that are older than the table keeps them.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray};
use arrow::datatypes::{DataType, Date32Type, TimestampMicrosecondType};

use crate::catalog::{PartitionExpr, TableDef};
use crate::parts::{Part, PartList};

const DAY_US: i64 = 86_400_000_000;

/// Parts whose newest time is older than `retention`, by the first time in `partition_by`. Rows without a time stay.
pub(crate) fn expired(def: &TableDef, parts: &PartList, now_us: i64) -> Vec<Arc<Part>> {
    let time = def.partition_by.iter().find_map(|expr| match expr {
        PartitionExpr::Hour(c) | PartitionExpr::Day(c) | PartitionExpr::Month(c) | PartitionExpr::Year(c) => Some(*c),
        PartitionExpr::Value(_) | PartitionExpr::Hash(..) => None,
    });
    let (Some(retention), Some(time)) = (def.retention_us, time) else { return Vec::new() };
    let oldest = now_us.saturating_sub(retention);
    let is_old = |part: &&Arc<Part>| {
        let stats = part.meta.columns.iter().find(|c| c.column == time && c.nulls == 0);
        stats.and_then(|s| end_of_newest(s.bounds.as_ref()?)).is_some_and(|newest| newest < oldest)
    };
    parts.iter().filter(is_old).cloned().collect()
}

/// The greatest value in microseconds since 1970; a date lasts until its end.
fn end_of_newest(bounds: &ArrayRef) -> Option<i64> {
    match bounds.data_type() {
        DataType::Date32 => Some((i64::from(bounds.as_primitive::<Date32Type>().value(1)) + 1).saturating_mul(DAY_US)),
        DataType::Timestamp(_, _) => Some(bounds.as_primitive::<TimestampMicrosecondType>().value(1)),
        _ => None,
    }
}
