//! The numbering of keys, against a hash map of Arrow's rows.

use std::collections::HashMap;
use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, DictionaryArray, Int64Array, StringViewArray, UInt16Array};
use arrow::datatypes::{DataType, Field};
use arrow::row::{RowConverter, SortField};
use proptest::prelude::*;

use super::KeyTable;
use super::coded::Keys;
use super::column::Column;
use super::hashed::{HashIndex, MISSING};
use super::rows::{KeyRows, Layout};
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

    #[test]
    fn appended_rows_have_the_keys_of_their_groups(batch in generate_batch(), size in 1..200_usize) {
        let layout = Arc::new(Layout::new(batch.schema().fields()).unwrap());
        let (mut table, mut found, mut groups) = (KeyTable::new(layout.clone(), 0), Vec::new(), Vec::new());
        for start in (0..batch.num_rows()).step_by(size) {
            let piece = batch.slice(start, size.min(batch.num_rows() - start));
            table.append(&Keys::new(piece.columns())?, piece.num_rows(), &mut groups)?;
            found.extend(groups.iter().map(|group| *group as u32));
        }
        prop_assert_eq!(layout.decode(&table.into_rows(), &found)?, batch.columns());
    }
}

#[test]
fn short_first_batches_do_not_rule_out_the_array() {
    let layout = Arc::new(Layout::new(&[Arc::new(Field::new("", DataType::Int64, false))]).unwrap());
    let (mut table, mut groups) = (KeyTable::new(layout, 0), Vec::new());
    let mut intern = |keys: Vec<i64>| {
        let (rows, keys) = (keys.len(), Arc::new(Int64Array::from(keys)) as ArrayRef);
        assert!(table.intern(&Column::from_arrays(&[keys]).unwrap(), rows, usize::MAX, &mut groups).unwrap());
        (groups.clone(), table.is_dense())
    };
    let list_keys = |count| Vec::from_iter((0..count).map(|n| n * 7919 % 500_000));
    assert_eq!(intern(list_keys(100)), (Vec::from_iter(0..100), false));
    assert_eq!(intern(list_keys(5000)), (Vec::from_iter(0..5000), true));
    assert_eq!(intern(list_keys(6000)), (Vec::from_iter(0..6000), true));
    // The hash index takes over again, with the keys that came meanwhile.
    assert_eq!(intern(vec![i64::MAX, 5999 * 7919 % 500_000]), (vec![6000, 5999], false));
}

#[test]
fn appended_codes_share_a_group_while_their_dictionary_stays() {
    let layout = Arc::new(Layout::new(&[Arc::new(Field::new("", DataType::Utf8View, true))]).unwrap());
    let first: ArrayRef = Arc::new(StringViewArray::from(vec![Some("a text beyond twelve bytes"), None, Some("b")]));
    let second: ArrayRef = Arc::new(StringViewArray::from(vec!["b", "c"]));
    let (mut table, mut groups) = (KeyTable::new(layout.clone(), 0), Vec::new());
    for (dictionary, codes, expected) in
        [(&first, [2, 0, 2], [0, 1, 0]), (&first, [1, 0, 1], [2, 1, 2]), (&second, [0, 1, 0], [3, 4, 3])]
    {
        let coded = Arc::new(DictionaryArray::new(UInt16Array::from(codes.to_vec()), dictionary.clone()));
        table.append(&Keys::new(&[coded]).unwrap(), 3, &mut groups).unwrap();
        assert_eq!(groups, expected);
    }
    let keys = layout.decode(&table.into_rows(), &[0, 1, 2, 3, 4]).unwrap();
    let expected = [Some("b"), Some("a text beyond twelve bytes"), None, Some("b"), Some("c")];
    assert!(keys[0].as_string_view().iter().eq(expected));
}

#[test]
fn an_index_beyond_the_cache_finds_wide_keys_by_their_text() {
    // Neighbouring keys differ only in their text.
    let build_rows = |keys: &[usize]| {
        let mut rows = KeyRows::with_capacity(7, keys.len());
        for (row, key) in keys.iter().enumerate() {
            rows.words.extend([0, 1, 2, *key as u64 / 2, 4, 5, 6]);
            rows.push_text(row, format!("text {key}").as_bytes());
        }
        rows
    };
    let (mut index, mut stored, mut groups) = (HashIndex::new(1), KeyRows::with_capacity(7, 0), Vec::new());
    let keys = Vec::from_iter((0..100_001).map(|row| row % 40_000));
    index.intern(&mut stored, &build_rows(&keys), 0..keys.len(), &mut groups);
    assert_eq!(groups, keys);
    let mut found = Vec::new();
    index.find(&stored, &build_rows(&Vec::from_iter(39_800..40_100)), &mut found);
    assert_eq!(found, Vec::from_iter((39_800..40_000).chain([MISSING; 100])));
}
