//! The list against a sorted map, and what its versions share.

use arrow::array::{ArrayRef, AsArray, Int32Array, Int64Array};
use arrow::datatypes::Int64Type;
use roaring::RoaringBitmap;

use super::*;
use crate::ids::{ColumnId, Index};
use crate::table::ColumnStats;

fn name_part(number: i64) -> String {
    format!("cold/1/1/all/{number:08}.parquet")
}

fn build_stats(nulls: u64, bounds: Option<ArrayRef>) -> ColumnStats {
    ColumnStats { column: ColumnId(1), nulls, bounds, exact: true }
}

/// Its ten rows have keys from ten times its number on.
fn build_meta(number: i64) -> PartMeta {
    let keys = Arc::new(Int64Array::from(vec![10 * number, 10 * number + 9]));
    let (entry, columns) = (Index(number as u64), vec![build_stats(0, Some(keys))]);
    PartMeta { path: name_part(number), size: 100, rows: 10, first: entry, last: entry, columns, ..PartMeta::default() }
}

fn build_part(number: i64) -> Arc<Part> {
    Arc::new(Part::new(build_meta(number)))
}

fn may_have(meta: &PartMeta, key: i64) -> bool {
    let bounds = meta.columns[0].bounds.as_ref().unwrap().as_primitive::<Int64Type>().clone();
    (bounds.value(0)..=bounds.value(1)).contains(&key)
}

#[test]
fn random_changes_equal_those_of_a_map() {
    let mut random = fastrand::Rng::with_seed(7);
    let (mut list, mut model) = (PartList::default(), BTreeMap::<String, Arc<Part>>::new());
    for round in 0..200 {
        let (start, span) = (random.i64(0..3000), random.i64(1..900));
        let mut choose = |most| Vec::from_iter((0..random.usize(0..most)).map(|_| start + random.i64(0..span)));
        // The list grows first, and then shrinks.
        let removed = Vec::from_iter(choose(if round < 100 { 20 } else { 2000 }).into_iter().map(name_part));
        let mut new = Vec::from_iter(choose(if round < 100 { 300 } else { 3 }).into_iter().map(build_part));
        let thinned =
            choose(5).into_iter().filter_map(|n| list.find(&name_part(n))?.without(&RoaringBitmap::from([3])));
        new.extend(thinned.map(Arc::new));
        let earlier = std::mem::take(&mut list);
        list = earlier.update(removed.iter().map(String::as_str), new.clone());
        let known = model.clone();
        removed.iter().for_each(|path| drop(model.remove(path)));
        model.extend(new.into_iter().map(|part| (part.meta.path.clone(), part)));

        assert!(list.len() == model.len() && list.iter().zip(model.values()).all(|(a, b)| Arc::ptr_eq(a, b)));
        assert!(list.is_sorted_since(&earlier));
        for (position, path) in model.keys().enumerate().step_by(7) {
            assert_eq!((list.find_position(path), &list[position].meta.path), (Some(position), path));
        }
        assert!(list.get(list.len()).is_none() && list.find("absent").is_none() && list.find("d").is_none());
        let fresh = PartList::from_iter(model.values().cloned());
        assert_eq!((list.totals(), list.hash_paths()), (fresh.totals(), fresh.hash_paths()));
        assert_eq!(list.totals().rows, model.values().map(|part| part.rows()).sum::<u64>());
        let added = list.list_added(&earlier).into_iter().map(|part| &part.meta.path);
        assert!(added.eq(model.keys().filter(|path| !known.contains_key(*path))));
        assert!(list.blocks().len() <= 2 + list.len() / BLOCK_PARTS_MIN);
    }
}

#[test]
fn a_change_copies_one_block_and_a_search_reads_one() {
    let list = PartList::from_iter((0..20_000).map(|number| build_part(2 * number)));
    let changed = list.update([], vec![build_part(30_001)]);
    let is_new = |block: &&Arc<PartBlock>| !list.blocks().iter().any(|old| Arc::ptr_eq(old, block));
    assert_eq!(changed.blocks().iter().filter(is_new).count(), 1);
    let found = changed.narrow(|meta| may_have(meta, 300_015));
    assert!(found.len() <= BLOCK_PARTS_MAX && found.iter().any(|part| part.meta.path == name_part(30_001)));
    assert!(changed.narrow(|meta| meta.last > Index(39_990)).len() <= BLOCK_PARTS_MAX);
}

#[test]
fn an_unsorted_list_keeps_its_order_until_it_changes() {
    let list = PartList::from(vec![build_part(3), build_part(1), build_part(2)]);
    assert_eq!(list.find_position(&name_part(1)), Some(1));
    let changed = list.update([name_part(2).as_str()], vec![build_part(0)]);
    assert!(changed.iter().map(|part| part.meta.path.clone()).eq([0, 1, 3].map(name_part)));
}

#[test]
fn a_summary_claims_only_what_holds_for_all_parts() {
    let summarize = |other: Vec<ColumnStats>| {
        let summary =
            summarize_parts([build_meta(5), PartMeta { columns: other, ..build_meta(0) }, build_meta(2)].iter());
        let stats = &summary.columns[0];
        let bounds = stats.bounds.as_ref().map(|bounds| bounds.as_primitive::<Int64Type>().values().to_vec());
        (summary.rows, stats.nulls, bounds)
    };
    assert_eq!(summarize(build_meta(7).columns), (30, 0, Some(vec![20, 79])));
    assert_eq!(summarize(vec![build_stats(10, None)]), (30, 10, Some(vec![20, 59])));
    // A NaN, an earlier type, and a column that was added later, whose default may be anything.
    assert_eq!(summarize(vec![build_stats(2, None)]), (30, 2, None));
    assert_eq!(summarize(vec![build_stats(0, Some(Arc::new(Int32Array::from(vec![1, 2]))))]), (30, 0, None));
    assert_eq!(summarize(Vec::new()), (30, 1, None));
}
