//! Functions of the position of a row in its partition.

use std::sync::Arc;

use arrow::array::{ArrayRef, Float64Array, Int32Array, UInt64Array};
use arrow::datatypes::DataType;

use super::call::Partitions;

#[derive(Clone, Copy)]
pub(super) enum Rank {
    RowNumber,
    Sparse,
    Dense,
    Percent,
    Cumulative,
    /// `ntile`, with the number of buckets.
    Tile(usize),
}

/// Where a row's peer group is in its partition.
struct Place {
    groups_before: usize,
    rows_before: usize,
    /// Including the rows of the group itself.
    rows_through: usize,
    rows: usize,
}

impl Rank {
    pub(super) fn of(name: &str, result: &DataType) -> Option<Rank> {
        Some(match (name, result) {
            ("row_number", DataType::UInt64) => Rank::RowNumber,
            ("rank", DataType::UInt64) => Rank::Sparse,
            ("dense_rank", DataType::UInt64) => Rank::Dense,
            ("percent_rank", DataType::Float64) => Rank::Percent,
            ("cume_dist", DataType::Float64) => Rank::Cumulative,
            _ => return None,
        })
    }

    pub(super) fn uses_peers(self) -> bool {
        !matches!(self, Rank::RowNumber | Rank::Tile(_))
    }

    pub(super) fn evaluate(self, partitions: &Partitions<'_>) -> ArrayRef {
        let integers = |values: Vec<u64>| Arc::new(UInt64Array::from(values)) as ArrayRef;
        let floats = |values: Vec<f64>| Arc::new(Float64Array::from(values)) as ArrayRef;
        match self {
            Rank::RowNumber => {
                let mut numbers = Vec::with_capacity(partitions.count_rows());
                partitions.ranges.iter().for_each(|rows| numbers.extend(1..rows.len() as u64 + 1));
                integers(numbers)
            }
            Rank::Sparse => integers(map_peers(partitions, |at| at.rows_before as u64 + 1)),
            Rank::Dense => integers(map_peers(partitions, |at| at.groups_before as u64 + 1)),
            Rank::Percent => floats(map_peers(partitions, |at| at.rows_before as f64 / (at.rows - 1).max(1) as f64)),
            Rank::Cumulative => floats(map_peers(partitions, |at| at.rows_through as f64 / at.rows as f64)),
            Rank::Tile(buckets) => {
                let mut tiles = Vec::with_capacity(partitions.count_rows());
                for rows in partitions.ranges {
                    // The first buckets take the rows that are left over.
                    let (size, larger) = (rows.len() / buckets, rows.len() % buckets);
                    for bucket in 0..buckets.min(rows.len()) {
                        tiles.resize(tiles.len() + size + usize::from(bucket < larger), bucket as i32 + 1);
                    }
                }
                Arc::new(Int32Array::from(tiles))
            }
        }
    }
}

/// For each row, a function of the place of its peer group.
fn map_peers<T: Copy>(partitions: &Partitions<'_>, compute: impl Fn(Place) -> T) -> Vec<T> {
    let (mut values, mut peers) = (Vec::with_capacity(partitions.count_rows()), partitions.peers.iter().peekable());
    for rows in partitions.ranges {
        let own = std::iter::from_fn(|| peers.next_if(|group| group.start < rows.end));
        for (groups_before, group) in own.enumerate() {
            let (rows_before, rows_through) = (group.start - rows.start, group.end - rows.start);
            values.resize(group.end, compute(Place { groups_before, rows_before, rows_through, rows: rows.len() }));
        }
    }
    values
}
