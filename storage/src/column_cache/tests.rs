//! Columns come to memory once they are used again, and leave it for others.

use std::time::Duration;

use arrow::array::{
    Array, ArrayRef, AsArray, Decimal128Array, Float64Array, Int32Array, Int64Array, RecordBatch, StringArray,
    StringViewArray,
};
use arrow::datatypes::{DataType, Float64Type, Int64Type};
use object_store::memory::InMemory;

use super::*;
use crate::catalog::ColumnDef;
use crate::ids::{Index, RoleId, SchemaId, TableId, TenantId};
use crate::table::{to_stored, write_parts};
use crate::types::SqlType;

const ROWS: u64 = 20_000;
/// Between the numbers, which therefore need all of their 8 bytes.
const STEP: i64 = 1 << 32;

fn table() -> Arc<TableDef> {
    let column = |id: u16, name: &str, ty| ColumnDef {
        id: ColumnId(id),
        name: name.to_string(),
        stored_name: name.to_string(),
        ty,
        not_null: false,
        default: None,
        missing: None,
        comment: None,
        identity: None,
        generated: None,
        collation: None,
    };
    Arc::new(TableDef {
        id: TableId(16400),
        schema: SchemaId(2200),
        name: "t".to_string(),
        owner: RoleId(10),
        version: 1,
        next_column: 4,
        columns: vec![column(1, "n", SqlType::BigInt), column(2, "s", SqlType::Text), column(3, "f", SqlType::Double)],
        checks: Vec::new(),
        indexes: Vec::new(),
        foreign_keys: Vec::new(),
        partition_by: Vec::new(),
        cluster_by: Vec::new(),
        kind: Default::default(),
        retention_us: None,
        history: Default::default(),
        comment: None,
        created_at: 0,
    })
}

async fn part(store: &PartStore, def: &TableDef) -> Arc<Part> {
    let texts = (0..ROWS).map(|i| format!("one of some longer strings: {}", i % 3));
    let columns: Vec<ArrayRef> = vec![
        Arc::new(Int64Array::from_iter_values((0..ROWS as i64).map(|n| n * STEP))),
        Arc::new(StringViewArray::from_iter_values(texts)),
        Arc::new(Float64Array::from_iter((0..ROWS).map(|i| (i >= 8192).then_some(0.0)))),
    ];
    let rows = to_stored(def, &RecordBatch::try_new(def.arrow_schema(), columns).unwrap()).unwrap();
    let written = write_parts(store, TenantId(7), def, vec![rows], Index(1), Index(1), 0).await.unwrap();
    Arc::new(Part::new(written.into_iter().next().unwrap().meta))
}

fn store() -> PartStore {
    PartStore::new(Arc::new(InMemory::new()))
}

#[tokio::test]
async fn columns_are_decoded_once_they_are_used_again() {
    let (store, def) = (store(), table());
    let part = part(&store, &def).await;
    let (cache, wished) = ColumnCache::new(store, Budget::new(8 << 30), 1 << 30);
    let background = tokio::spawn(cache.clone().run(wished));
    assert!(cache.find(&def, &part, &[0, 1]).is_none() && cache.find(&def, &part, &[1]).is_none());
    let wait = async {
        while cache.find(&def, &part, &[1]).is_none() {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), wait).await.unwrap();
    assert!(cache.find(&def, &part, &[0, 2]).is_none(), "one of them was never used");
    let texts = cache.find_encoded(&def, &part, &[1]).unwrap().remove(0);
    let plain = cache.peek(&def, &part, &[1]).unwrap().remove(0);
    assert_eq!(plain.chunks, texts.chunks.iter().map(|chunk| chunk.to_array().unwrap()).collect::<Vec<_>>());
    assert_eq!(texts.chunks.iter().map(|c| c.len()).collect::<Vec<_>>(), [8192, 8192, 3616]);
    assert_eq!(texts.chunks[1].to_array().unwrap().as_string_view().value(1), "one of some longer strings: 0");
    // A code of 2 bytes for each row, and three strings.
    assert!(texts.bytes() < ROWS * 2 + 1024, "{} bytes", texts.bytes());
    background.abort();
}

#[tokio::test]
async fn bounds_are_those_of_chunks() {
    let (store, def) = (store(), table());
    let part = part(&store, &def).await;
    let cache = ColumnCache::idle(store, Budget::new(8 << 30), 1 << 30);
    assert!(cache.decode(&def, &part, &[ColumnId(1), ColumnId(3)]).await.unwrap());
    let columns = cache.find_encoded(&def, &part, &[0, 2]).unwrap();
    let numbers = columns[0].zones.as_ref().unwrap().slice(1, 2);
    assert_eq!(numbers.least.as_primitive::<Int64Type>().values().to_vec(), [8192 * STEP, 16384 * STEP]);
    assert_eq!(numbers.greatest.as_primitive::<Int64Type>().values().to_vec(), [16383 * STEP, 19999 * STEP]);
    let floats = columns[1].zones.as_ref().unwrap();
    let (least, greatest) = (floats.least.as_primitive::<Float64Type>(), floats.greatest.as_primitive::<Float64Type>());
    assert!(least.is_null(0) && greatest.is_null(0), "a chunk of NULLs has none");
    assert!(least.value(1).is_sign_negative() && greatest.value(1).is_sign_positive(), "zero has two signs");
}

#[tokio::test]
async fn memory_is_given_back_to_those_who_need_it() {
    let (store, def) = (store(), table());
    let (one, two) = (part(&store, &def).await, part(&store, &def).await);
    // The process of this test has more than a small limit.
    let limit = 64 << 30;
    let memory = Budget::new(limit);
    let cache = ColumnCache::idle(store, memory.clone(), 1 << 20);
    assert!(cache.decode(&def, &one, &[ColumnId(1)]).await.unwrap());
    assert!(cache.decode(&def, &two, &[ColumnId(1)]).await.unwrap());
    let held = memory.held(Holder::Columns);
    assert_eq!(held, 2 * one.decoded_bytes(ColumnId(1)));
    assert!((ROWS * 8..ROWS * 9).contains(&(held / 2)), "{held} bytes");
    // Used once, the first is worth more than the second.
    assert!(cache.find(&def, &one, &[0]).is_some());
    memory.try_take(Holder::Queries, limit - held / 2, u64::MAX).unwrap();
    assert_eq!((one.decoded_bytes(ColumnId(1)), two.decoded_bytes(ColumnId(1))), (held / 2, 0));
    memory.take(Holder::HotRows, 1);
    assert_eq!((memory.held(Holder::Columns), memory.refused()), (0, 0));
    assert!(!cache.decode(&def, &one, &[ColumnId(1)]).await.unwrap(), "the memory is needed elsewhere");
}

#[tokio::test]
async fn only_what_is_used_more_pushes_others_out() {
    let (store, def) = (store(), table());
    let (one, two) = (part(&store, &def).await, part(&store, &def).await);
    let cache = ColumnCache::idle(store, Budget::new(64 << 30), ROWS * 12);
    let number = [ColumnId(1)];
    assert!(cache.find(&def, &one, &[0]).is_none());
    assert!(cache.decode(&def, &one, &number).await.unwrap());
    assert!(cache.find(&def, &two, &[0]).is_none());
    assert!(!cache.decode(&def, &two, &number).await.unwrap(), "used as much, but no more");
    assert!(cache.find(&def, &two, &[0]).is_none() && cache.find(&def, &two, &[0]).is_none());
    assert!(cache.decode(&def, &two, &number).await.unwrap());
    assert_eq!(one.decoded_bytes(ColumnId(1)), 0);
    two.remove();
    assert_eq!((two.decoded_bytes(ColumnId(1)), cache.memory.held(Holder::Columns)), (0, 0));
    assert!(cache.find(&def, &two, &[0]).is_none(), "it has left the manifest");
}

#[test]
fn chunks_end_with_row_groups() {
    let chunks = chunks::chunks(&[10_000, 5]);
    let shown = chunks.iter().map(|c| (c.first, c.rows, c.row_group, c.from)).collect::<Vec<_>>();
    assert_eq!(shown, [(0, 8192, 0, 0), (8192, 1808, 0, 8192), (10_000, 5, 1, 0)]);
}

#[tokio::test]
async fn a_scan_loads_columns_that_fit() {
    let (store, def) = (store(), table());
    let part = part(&store, &def).await;
    let cache = ColumnCache::idle(store, Budget::new(64 << 30), ROWS * 12);
    assert!(cache.claim(&def, &part, &[0, 2]).is_none(), "there is room for one");
    let (load, other) = (cache.claim(&def, &part, &[0]).unwrap(), cache.claim(&def, &part, &[2]).unwrap());
    assert_eq!(load.run().await.unwrap().len(), 1);
    assert!(other.run().await.is_none(), "the room was taken after its claim");
    assert!(cache.claim(&def, &part, &[0]).is_none() && cache.find(&def, &part, &[0]).is_some());
    assert!(cache.claim(&def, &part, &[2]).is_none(), "it would push out the other");
}

#[tokio::test]
async fn scans_that_begin_together_decode_a_column_once() {
    let (store, def) = (store(), table());
    let part = part(&store, &def).await;
    let cache = ColumnCache::idle(store, Budget::new(64 << 30), 1 << 30);
    let (first, second) = (cache.claim(&def, &part, &[0, 1]).unwrap(), cache.claim(&def, &part, &[1, 2]).unwrap());
    let (first, second) = (first.run().await, second.run().await);
    assert!(Arc::ptr_eq(&first.unwrap()[1], &second.unwrap()[0]));
}

#[tokio::test]
async fn a_scan_does_not_wait_for_a_load_that_stalls() {
    let (store, def) = (store(), table());
    let part = part(&store, &def).await;
    let cache = ColumnCache::idle(store, Budget::new(64 << 30), 1 << 30);
    let stalled = part.columns.decoding.lock().await;
    assert!(cache.claim(&def, &part, &[0]).unwrap().run().await.is_none());
    drop(stalled);
    assert!(cache.claim(&def, &part, &[0]).unwrap().run().await.is_some());
}

#[tokio::test]
async fn dictionaries_of_parquet_are_kept() {
    let (store, def) = (store(), table());
    let rows = 4 * CHUNK_ROWS;
    // The first and the third chunk have only NULLs.
    let text = |row: usize| {
        ((row / CHUNK_ROWS) % 2 == 1 && !row.is_multiple_of(7)).then(|| "长".repeat(row % 9) + &"a".repeat(row % 2))
    };
    for texts in [(0..rows).map(text).collect::<StringViewArray>(), StringViewArray::new_null(rows)] {
        let columns: Vec<ArrayRef> =
            vec![Arc::new(Int64Array::new_null(rows)), Arc::new(texts.clone()), Arc::new(Float64Array::new_null(rows))];
        let stored = to_stored(&def, &RecordBatch::try_new(def.arrow_schema(), columns).unwrap()).unwrap();
        let written = write_parts(&store, TenantId(7), &def, vec![stored], Index(1), Index(1), 0).await.unwrap();
        let part = Arc::new(Part::new(written.into_iter().next().unwrap().meta));
        let footer =
            dictionary::request_dictionaries(&read_footer(&store, &part.meta).await.unwrap(), &[0, 1]).unwrap();
        let is_coded = |root| matches!(footer.schema().field(root).data_type(), DataType::Dictionary(..));
        assert!(is_coded(1) && !is_coded(0));
        let cache = ColumnCache::idle(store.clone(), Budget::new(64 << 30), 1 << 30);
        let column = cache.claim(&def, &part, &[1]).unwrap().run().await.unwrap().remove(0);
        for (n, chunk) in column.chunks.iter().enumerate() {
            let expected = texts.slice(n * CHUNK_ROWS, CHUNK_ROWS);
            assert!(matches!(chunk, Values::Coded { .. }));
            assert_eq!(chunk.to_array().unwrap().as_string_view(), &expected);
            assert_eq!(column.nulls[n], expected.null_count() as u64);
        }
    }
}

#[test]
fn a_dictionary_with_more_entries_than_codes_is_divided() {
    let entries: ArrayRef = Arc::new(StringArray::from_iter_values((0..70_000).map(|n| n.to_string())));
    let chunk = |n: i32| {
        let keys = Int32Array::from_iter_values((0..CHUNK_ROWS as i32).map(|row| 69_999 - n * 100 - row % 100));
        Arc::new(DictionaryArray::new(keys, entries.clone())) as ArrayRef
    };
    let encoded = dictionary::keep_dictionary(&[chunk(0), chunk(1)]).unwrap();
    assert_eq!(encoded[1].to_array().unwrap().as_string_view().value(1), "69898");
}

#[test]
fn numbers_are_stored_in_the_narrowest_type() {
    let limits = [(i16::MAX.into(), 2), (i32::MAX.into(), 4), (i64::MAX.into(), 8_usize)];
    for (most, width) in limits {
        let most: i128 = most;
        for (value, width) in [(most, width), (-most - 1, width), (most + 1, width * 2), (-most - 2, width * 2)] {
            let array: ArrayRef = Arc::new(Decimal128Array::from(vec![Some(1), None, Some(value)]));
            let values = Values::narrow(array.clone());
            assert_eq!(values.arrays()[0].data_type().primitive_width(), Some(width), "{value}");
            assert_eq!(&values.to_array().unwrap(), &array);
        }
    }
}

#[test]
fn only_text_that_repeats_is_interned() {
    for (distinct, dictionaries) in [(5, 1), (4000, 1), (usize::MAX, 0)] {
        let text =
            |row: usize| (!row.is_multiple_of(11)).then(|| format!("{:1$}", row % distinct, row % distinct % 30));
        let chunk = |n: usize| Arc::new((n * CHUNK_ROWS..(n + 1) * CHUNK_ROWS).map(text).collect::<StringViewArray>());
        let chunks = (0..9).map(|n| chunk(n) as ArrayRef).collect::<Vec<_>>();
        let encoded = intern::intern(&chunks).unwrap();
        assert_eq!(encoded.iter().map(|values| values.to_array().unwrap()).collect::<Vec<_>>(), chunks);
        let address = |values: &Values| match values {
            Values::Coded { dictionary, .. } => Some(Arc::as_ptr(dictionary).cast::<()>()),
            _ => None,
        };
        let addresses = encoded.iter().filter_map(address).collect::<std::collections::HashSet<_>>();
        assert_eq!(addresses.len(), dictionaries, "{distinct} distinct values");
    }
}
