//! Hot rows against a model.

use std::sync::Arc;

use arrow::array::{
    ArrayRef, AsArray, Decimal128Array, Int32Array, Int64Array, RecordBatch, StringArray, StringViewArray, UInt64Array,
};
use arrow::compute::concat_batches;
use arrow::datatypes::Int64Type;
use arrow::ipc::writer::StreamWriter;
use sightline_types::random::SeededRandom as Random;

use super::*;
use crate::catalog::{ColumnDef, TableDef};
use crate::ids::{ColumnId, Index, RoleId, SchemaId, TableId};
use crate::types::SqlType;

fn column(id: u16, name: &str, ty: SqlType) -> ColumnDef {
    ColumnDef {
        id: ColumnId(id),
        name: name.to_string(),
        stored_name: format!("{name}_{id}"),
        ty,
        not_null: false,
        default: None,
        missing: None,
        comment: None,
        identity: None,
        generated: None,
        collation: None,
    }
}

fn table(columns: Vec<ColumnDef>) -> TableDef {
    TableDef {
        id: TableId(16400),
        schema: SchemaId(2200),
        name: "flights".to_string(),
        owner: RoleId(10),
        version: 3,
        next_column: columns.len() as u16 + 1,
        columns,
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
    }
}

fn batch(def: &TableDef, columns: Vec<ArrayRef>) -> RecordBatch {
    RecordBatch::try_new(def.arrow_schema(), columns).unwrap()
}

/// Under stored names, with `_row` counting from `first`.
fn stored(def: &TableDef, columns: Vec<ArrayRef>, first: u64) -> RecordBatch {
    let rows = to_stored(def, &batch(def, columns)).unwrap();
    let mut columns = rows.columns().to_vec();
    columns.push(Arc::new(UInt64Array::from_iter_values((0..rows.num_rows() as u64).map(|i| first + i))));
    RecordBatch::try_new(stored_schema(def, true), columns).unwrap()
}

fn pairs() -> TableDef {
    table(vec![column(1, "n", SqlType::BigInt), column(2, "s", SqlType::Text)])
}

fn pair_rows(def: &TableDef, from: u64, count: u64) -> RecordBatch {
    stored(def, pair_columns(from, count), from)
}

fn pair_columns(from: u64, count: u64) -> Vec<ArrayRef> {
    let n = Int64Array::from_iter_values((from..from + count).map(|v| v as i64));
    let s = StringViewArray::from_iter_values((from..from + count).map(|v| format!("a string of some length {v}")));
    vec![Arc::new(n), Arc::new(s)]
}

fn numbers(batches: &[RecordBatch]) -> Vec<i64> {
    batches.iter().flat_map(|b| b.column(0).as_primitive::<Int64Type>().values().to_vec()).collect()
}

#[test]
fn hot_rows_equal_a_model_under_random_appends_and_drops() {
    let def = pairs();
    for seed in 0..20 {
        let mut random = Random(seed);
        let mut hot = HotRows::default();
        let mut model: Vec<(Index, i64)> = Vec::new();
        let (mut next, mut index) = (0, 1);
        for _ in 0..200 {
            let count = match random.below(10) {
                0 => random.below(20_000),
                1..5 => random.below(500),
                _ => 1 + random.below(3),
            };
            hot.append(pair_rows(&def, next, count), Index(index));
            model.extend((next..next + count).map(|v| (Index(index), v as i64)));
            next += count;
            index += random.below(2);
            if random.below(15) == 0 && !model.is_empty() {
                let to = Index(index - random.below(index.min(20)));
                let before = hot.clone();
                let wanted = model.iter().filter(|(i, _)| *i <= to).map(|(_, v)| *v).collect::<Vec<_>>();
                assert_eq!(numbers(&hot.through(to)), wanted);
                hot.drop_through(to);
                assert_eq!(before.rows(), model.len() as u64, "a clone is a snapshot");
                model.retain(|(i, _)| *i > to);
            }
            assert_eq!(hot.rows(), model.len() as u64);
        }
        let chunks = hot.chunks(&def).unwrap();
        assert_eq!(numbers(&chunks), model.iter().map(|(_, v)| *v).collect::<Vec<_>>());
        let text = chunks.iter().flat_map(|c| c.column(1).as_string_view().iter().flatten()).last();
        assert_eq!(text, model.last().map(|(_, v)| format!("a string of some length {v}")).as_deref());
    }
}

#[test]
fn many_small_appends_make_few_chunks() {
    let def = pairs();
    let mut hot = HotRows::default();
    for i in 0..15_000 {
        let snapshot = hot.clone();
        hot.append(pair_rows(&def, i * 64, 64), Index(i + 1));
        drop(snapshot);
    }
    let chunks = hot.chunks(&def).unwrap();
    assert_eq!(hot.rows(), 960_000);
    assert!(chunks.len() < 960_000 / 8192 + 20, "{} chunks", chunks.len());
    let full = chunks.iter().take_while(|c| c.num_rows() >= 8192).count();
    assert_eq!(full, 960_000 / 8192);
    // 8 + 16 bytes of view + 31 of string + 8 of _row, and the entries' places.
    let bytes = hot.bytes();
    assert!((55_000_000..80_000_000).contains(&bytes), "{bytes} bytes");
    hot.drop_through(Index(7_001));
    assert_eq!(hot.rows(), (15_000 - 7_001) * 64);
    assert_eq!(numbers(&hot.through(Index(7_002))), (7_001 * 64..7_002 * 64).collect::<Vec<i64>>());
    assert!(hot.bytes() < bytes * 6 / 10);
}

#[test]
fn a_small_slice_does_not_keep_a_large_buffer() {
    let def = pairs();
    let large = pair_rows(&def, 0, 100_000);
    let mut hot = HotRows::default();
    hot.append(large.slice(50_000, 10), Index(1));
    assert!(hot.bytes() < 8_000, "{} bytes", hot.bytes());
    assert_eq!(numbers(&hot.chunks(&def).unwrap()), (50_000..50_010).collect::<Vec<i64>>());
}

#[test]
fn hot_rows_follow_changes_of_columns() {
    let old = pairs();
    let mut hot = HotRows::default();
    hot.append(pair_rows(&old, 0, 3), Index(1));
    let mut new = old.clone();
    new.columns[0].name = "number".to_string();
    new.columns[0].ty = SqlType::Numeric(Some((20, 2)));
    new.columns.remove(1);
    let ready = RecordBatch::try_from_iter([("x", Arc::new(StringArray::from(vec!["新"])) as ArrayRef)]).unwrap();
    let mut ipc = Vec::new();
    let mut writer = StreamWriter::try_new(&mut ipc, &ready.schema()).unwrap();
    writer.write(&ready).unwrap();
    writer.finish().unwrap();
    drop(writer);
    new.columns.push(ColumnDef { missing: Some(ipc), ..column(3, "label", SqlType::Text) });
    new.columns.push(column(4, "later", SqlType::Integer));
    let now: Vec<ArrayRef> = vec![
        Arc::new(Decimal128Array::from(vec![1234]).with_precision_and_scale(20, 2).unwrap()),
        Arc::new(StringViewArray::from(vec!["b"])),
        Arc::new(Int32Array::from(vec![9])),
    ];
    hot.append(stored(&new, now, 3), Index(2));
    let rows = concat_batches(&new.arrow_schema(), &hot.chunks(&new).unwrap()).unwrap();
    let wanted: Vec<ArrayRef> = vec![
        Arc::new(Decimal128Array::from(vec![0, 100, 200, 1234]).with_precision_and_scale(20, 2).unwrap()),
        Arc::new(StringViewArray::from(vec!["新", "新", "新", "b"])),
        Arc::new(Int32Array::from(vec![None, None, None, Some(9)])),
    ];
    assert_eq!(rows, batch(&new, wanted));
}

/// `numeric` without precision was a decimal(38,10) once, whose zeros were not shown.
#[test]
fn hot_rows_follow_what_a_numeric_is() {
    let old = table(vec![column(1, "n", SqlType::Numeric(Some((38, 10))))]);
    let decimals = Decimal128Array::from(vec![Some(15_000_000_000), None, Some(-100_000_000_000)]);
    let mut hot = HotRows::default();
    hot.append(stored(&old, vec![Arc::new(decimals.with_precision_and_scale(38, 10).unwrap())], 0), Index(1));
    let mut new = old;
    new.columns[0].ty = SqlType::Numeric(None);
    let rows = concat_batches(&new.arrow_schema(), &hot.chunks(&new).unwrap()).unwrap();
    let shown = |v: Option<&[u8]>| v.map(|b| sightline_numeric::bytes::decode(b).to_string());
    let values = rows.column(0).as_binary::<i64>().iter().map(shown).collect::<Vec<_>>();
    assert_eq!(values, [Some("1.5".to_string()), None, Some("-10".to_string())]);
}
