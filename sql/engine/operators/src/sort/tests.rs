//! The radix sort and the splitters, against Arrow's comparator.

use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::compute::{LexicographicalComparator, SortOptions};
use datafusion::physical_expr::PhysicalSortExpr;
use datafusion::physical_expr::expressions::Column;
use proptest::prelude::*;

use super::keys::SortKeys;
use super::radix::Sorter;
use super::splitters::Splitters;
use crate::strategies::generate_batch;

/// Returns the keys of all columns, and the rows in the order of a stable sort by comparisons.
fn sort_by_comparisons(batch: &RecordBatch, directions: [(bool, bool); 3]) -> (SortKeys, Vec<u32>) {
    let order = Vec::from_iter((0..batch.num_columns()).zip(directions).map(|(n, (descending, nulls_first))| {
        PhysicalSortExpr::new(Arc::new(Column::new(&n.to_string(), n)), SortOptions { descending, nulls_first })
    }));
    let columns = Vec::from_iter(order.iter().map(|key| key.evaluate_to_sort_column(batch).unwrap()));
    let comparator = LexicographicalComparator::try_new(&columns).unwrap();
    let mut rows = Vec::from_iter(0..batch.num_rows() as u32);
    rows.sort_by(|a, b| comparator.compare(*a as usize, *b as usize));
    (SortKeys::new(&order, batch).unwrap(), rows)
}

proptest! {
    #[test]
    fn the_radix_sort_is_a_stable_sort(batch in generate_batch(), directions: [(bool, bool); 3], step in 1..500_usize) {
        let (keys, expected) = sort_by_comparisons(&batch, directions);
        let mut sorter = Sorter::new(keys, batch.num_rows() as u32);
        while sorter.advance(step) {}
        prop_assert_eq!(sorter.into_order(), expected);
    }

    #[test]
    fn buckets_follow_the_order_of_rows(batch in generate_batch(), directions: [(bool, bool); 3], step in 1..50_usize) {
        let (keys, sorted) = sort_by_comparisons(&batch, directions);
        let splitters = Vec::from_iter(sorted.iter().copied().step_by(step));
        let buckets = Splitters::new(&keys, &splitters).find_buckets(&keys, batch.num_rows());
        prop_assert!(sorted.is_sorted_by_key(|row| buckets[*row as usize]));
        for row in &splitters {
            let end = splitters[usize::from(buckets[*row as usize])];
            prop_assert_eq!(batch.slice(end as usize, 1), batch.slice(*row as usize, 1), "a splitter ends its bucket");
        }
    }
}
