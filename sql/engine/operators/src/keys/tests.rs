//! The numbering of keys, against a hash map of Arrow's rows.

use std::collections::HashMap;
use std::sync::Arc;

use arrow::row::{RowConverter, SortField};
use proptest::prelude::*;

use super::KeyTable;
use super::column::Column;
use super::rows::Layout;
use crate::strategies::generate_batch;

proptest! {
    /// Small batches make the table rebuild its array, and move to the hash index.
    #[test]
    fn keys_are_numbered_by_their_first_rows(batch in generate_batch(), size in 1..200_usize, seed: u64) {
        let layout = Arc::new(Layout::new(batch.schema().fields()).unwrap());
        let mut table = KeyTable::new(layout.clone(), seed);
        let mut found = Vec::new();
        for start in (0..batch.num_rows()).step_by(size) {
            let piece = batch.slice(start, size.min(batch.num_rows() - start));
            let mut groups = Vec::new();
            let columns = Column::from_arrays(piece.columns())?;
            prop_assert!(table.intern(&columns, piece.num_rows(), usize::MAX, &mut groups)?);
            found.extend(groups.into_iter().map(|group| group as u32));
        }

        let fields = batch.columns().iter().map(|column| SortField::new(column.data_type().clone()));
        let rows = RowConverter::new(fields.collect())?.convert_columns(batch.columns())?;
        let mut numbers = HashMap::new();
        let expected = Vec::from_iter(rows.iter().map(|row| {
            let next = numbers.len() as u32;
            *numbers.entry(row.data()).or_insert(next)
        }));
        prop_assert_eq!(&found, &expected);
        prop_assert_eq!(layout.decode(&table.into_rows(), &found)?, batch.columns());
    }
}
