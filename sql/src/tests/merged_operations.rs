//! Merging the operations of a transaction.

use std::sync::Arc;

use arrow::array::{ArrayRef, Int64Array, RecordBatch};
use sightline_session::session::transaction::joined::join;
use sightline_storage::command::Op;
use sightline_storage::table::Deletes;
use sightline_types::ids::{Index, TableId};

const T: TableId = TableId(1);
const U: TableId = TableId(2);

fn rows(table: TableId, ids: std::ops::Range<i64>) -> Op {
    let ids: ArrayRef = Arc::new(Int64Array::from_iter_values(ids));
    Op::Append { table, version: 1, rows: RecordBatch::try_from_iter([("id", ids)]).unwrap() }
}

fn deleted(table: TableId, row: u64) -> Op {
    Op::Delete { table, rows: Deletes { own: [row].into_iter().collect(), ..Deletes::default() } }
}

fn keys(keys: Option<Vec<u64>>) -> Op {
    Op::NewKeys { table: T, since: Index(1), keys }
}

/// Tables and numbers: of rows, or of deleted ones.
fn shown(ops: &[Op]) -> String {
    let one = |op: &Op| match op {
        Op::Append { table, rows, .. } => format!("+{table}:{}", rows.num_rows()),
        Op::Delete { table, rows } => format!("-{table}:{}", rows.rows()),
        Op::NewKeys { keys, .. } => if keys.is_some() { "k" } else { "K" }.to_string(),
        Op::NoNewRows { .. } => "n".to_string(),
        other => panic!("{other:?}"),
    };
    ops.iter().map(one).collect::<Vec<_>>().join(" ")
}

#[test]
fn steps_become_few_between_savepoints() {
    let steps = |n: i64| [keys(Some(vec![1])), rows(T, n..n + 1), rows(U, n..n + 2), deleted(T, n as u64)];
    let ops = (0..4).flat_map(steps).collect::<Vec<_>>();
    let (fewer, walls) = join(ops.clone(), &[]);
    assert_eq!((shown(&fewer).as_str(), walls.len()), ("k k k k +1:4 +2:8 -1:4", 0));
    let (fewer, walls) = join(ops, &[0, 8, 8, 16]);
    assert_eq!((shown(&fewer).as_str(), walls), ("k k +1:2 +2:4 -1:2 k k +1:2 +2:4 -1:2", vec![0, 5, 5, 10]));
    let (fewer, _) = join(vec![rows(T, 0..2000), rows(T, 0..40), rows(T, 0..40), rows(T, 0..3000)], &[]);
    assert_eq!(shown(&fewer), "+1:2040 +1:40 +1:3000");
}

#[test]
fn a_load_stays_beside_its_guard() {
    let guard = [keys(None), Op::NoNewRows { table: T, next_row: 2 }];
    let ops = [rows(T, 0..1), rows(T, 1..2)].into_iter().chain(guard).chain([rows(T, 2..9), rows(T, 9..10)]);
    let (fewer, _) = join(ops.chain([keys(Some(vec![])), rows(T, 0..1), rows(T, 0..1)]).collect(), &[]);
    assert_eq!(shown(&fewer), "+1:2 K n +1:7 +1:1 k +1:2");
}
