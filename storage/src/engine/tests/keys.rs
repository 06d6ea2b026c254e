//! Indexes and keys: what survives, whose names clash, what goes with what it refers to.

use super::*;
use crate::catalog::{ForeignKeyAction, ForeignKeyDef, IndexColumn, IndexDef, IndexKey, KeyConstraint};
use crate::ids::IndexId;
use crate::keys::{Found, KeySearch};
use crate::table::Deletes;

pub(super) fn primary(name: &str) -> IndexDef {
    let constraint = Some(KeyConstraint::Primary);
    IndexDef { columns: vec![IndexColumn::new(ColumnId(1))], unique: true, constraint, ..IndexDef::new(name) }
}

/// An index that says all that an index can say.
fn partial(name: &str) -> IndexDef {
    let expression =
        IndexKey::Expression { sql: "lower(name)".to_string(), name: "lower".to_string(), ty: SqlType::Text };
    let first = IndexColumn {
        key: expression,
        descending: true,
        nulls_first: true,
        opclass: Some("text_pattern_ops".to_string()),
        collation: Some("\"C\"".to_string()),
    };
    IndexDef {
        columns: vec![first, IndexColumn::new(ColumnId(1))],
        include: vec![ColumnId(2)],
        predicate: Some("id > 0".to_string()),
        nulls_not_distinct: true,
        unique: true,
        options: vec![("fillfactor".to_string(), "70".to_string())],
        clustered: true,
        comment: Some("a comment".to_string()),
        constraint_comment: Some("another".to_string()),
        ..IndexDef::new(name)
    }
}

fn foreign(references: TableId) -> ForeignKeyDef {
    ForeignKeyDef {
        name: "fkey".to_string(),
        columns: vec![ColumnId(1)],
        references,
        referenced: vec![ColumnId(1)],
        on_update: ForeignKeyAction::Cascade,
        on_delete: ForeignKeyAction::SetNull,
        set_columns: vec![ColumnId(1)],
        match_full: true,
        deferrable: true,
        deferred: true,
        enforced: None,
        validated: true,
        comment: Some("a comment".to_string()),
    }
}

fn keyed(name: &str, indexes: Vec<IndexDef>) -> TableDef {
    TableDef { indexes, ..table_def(name) }
}

fn code(refused: Result<Outcome>) -> SqlState {
    refused.expect_err("refused").code()
}

#[tokio::test]
async fn indexes_and_foreign_keys_survive_and_have_names_of_their_own() {
    let (_mirror, mut node) = Node::mirrored(11).await;
    let made = node.applied(vec![Op::CreateTable(keyed("t", vec![primary("t_pkey"), partial("t_idx")]))]).await;
    let [table, pkey, index] = made.oids[..] else { panic!("{made:?}") };
    let def = node.snapshot().tables[&TableId(table)].def.clone();
    assert_eq!(def.indexes[0], IndexDef { id: IndexId(pkey), ..primary("t_pkey") });
    assert_eq!(def.indexes[1], IndexDef { id: IndexId(index), ..partial("t_idx") });
    let child = TableDef {
        foreign_keys: vec![foreign(TableId(table)), ForeignKeyDef { name: "own".to_string(), ..foreign(TableId(0)) }],
        ..keyed("c", vec![primary("c_pkey")])
    };
    let child = TableId(node.applied(vec![Op::CreateTable(child)]).await.oids[0]);
    let snapshot = node.snapshot();
    let keys = &snapshot.tables[&child].def.foreign_keys;
    assert_eq!((keys[0].references, keys[1].references), (TableId(table), child));

    let taken = [
        Op::CreateTable(table_def("t_pkey")),
        Op::CreateTable(keyed("u", vec![primary("c")])),
        Op::CreateTable(keyed("u", vec![primary("t_idx")])),
        Op::CreateTable(keyed("u", vec![primary("u")])),
        Op::PutTable(TableDef { indexes: vec![primary("t_pkey"), primary("t_pkey")], version: 2, ..(*def).clone() }),
    ];
    for op in taken {
        assert_eq!(code(node.ops(vec![op]).await), SqlState::DUPLICATE_TABLE);
    }
    let twice =
        TableDef { foreign_keys: vec![foreign(TableId(0)), foreign(TableId(0))], ..keyed("u", vec![primary("p")]) };
    assert_eq!(code(node.ops(vec![Op::CreateTable(twice)]).await), SqlState::DUPLICATE_OBJECT);

    let before = node.snapshot().catalog.tables.clone();
    node.reopen().await;
    assert_eq!(node.snapshot().catalog.tables, before);
}

#[tokio::test]
async fn foreign_keys_go_with_what_they_refer_to() {
    let (_mirror, node) = Node::mirrored(12).await;
    let made = node.applied(vec![Op::CreateTable(keyed("t", vec![primary("t_pkey")]))]).await;
    let table = TableId(made.oids[0]);
    let child = TableDef { foreign_keys: vec![foreign(table)], ..table_def("c") };
    let child = TableId(node.applied(vec![Op::CreateTable(child)]).await.oids[0]);
    let def = (*node.snapshot().tables[&table].def).clone();
    // A new rule for rows needs a new version; a comment does not.
    let without = TableDef { indexes: Vec::new(), ..def.clone() };
    assert_eq!(code(node.ops(vec![Op::PutTable(without.clone())]).await), SqlState::INTERNAL_ERROR);
    let mut told = def.clone();
    told.indexes[0].comment = Some("told".to_string());
    node.applied(vec![Op::PutTable(told)]).await;
    assert_eq!(node.snapshot().tables[&child].def.foreign_keys.len(), 1);
    node.applied(vec![Op::PutTable(TableDef { version: 2, ..without })]).await;
    assert_eq!(node.snapshot().tables[&child].def.foreign_keys, Vec::new());
}

#[tokio::test]
async fn of_two_that_bring_one_key_the_second_loses() {
    let (_mirror, mut node) = Node::mirrored(13).await;
    let table = TableId(node.applied(vec![Op::CreateTable(keyed("t", vec![primary("t_pkey")]))]).await.oids[0]);
    let row = |keys: Option<&[u64]>, since, id| {
        vec![Op::NewKeys { table, since, keys: keys.map(<[u64]>::to_vec) }, append(table, id..id + 1)]
    };
    let start = node.snapshot().index;
    node.applied(row(Some(&[1, 2]), start, 1)).await;
    // Other keys are nobody's business.
    node.applied(row(Some(&[3]), start, 3)).await;
    assert_eq!(node.ops(row(Some(&[4, 2]), start, 4)).await.unwrap(), Outcome::Conflict);
    // Refused, it wrote nothing. What it writes itself it may write again.
    let again = [row(Some(&[4]), start, 4), row(Some(&[4]), start, 5)].concat();
    node.applied(again).await;
    // Whoever has seen the row knows what he does.
    let seen = node.snapshot().logged();
    node.applied(row(Some(&[1]), seen, 1)).await;
    assert_eq!(node.ops(row(Some(&[1]), seen, 1)).await.unwrap(), Outcome::Conflict);

    // Of a large load nobody knows the keys: it comes alone.
    node.applied(row(None, start, 100)).await;
    assert_eq!(node.ops(row(Some(&[77]), seen, 77)).await.unwrap(), Outcome::Conflict);
    let seen = node.snapshot().logged();
    node.applied(row(Some(&[77]), seen, 77)).await;

    for id in 200..300 {
        node.applied(row(Some(&[u64::try_from(id).unwrap()]), start.max(seen), id)).await;
    }
    node.engine().check_mirror().unwrap();
    node.reopen().await;
    assert_eq!(node.ops(row(Some(&[77]), seen, 77)).await.unwrap(), Outcome::Conflict);
}

#[tokio::test]
async fn what_others_write_is_no_reason_to_refuse() {
    let (_mirror, node) = Node::mirrored(14).await;
    let mut tables = Vec::new();
    for name in ["a", "b"] {
        let def = keyed(name, vec![primary(&format!("{name}_pkey"))]);
        tables.push(TableId(node.applied(vec![Op::CreateTable(def)]).await.oids[0]));
    }
    let row = |table, since, id: i64| {
        vec![Op::NewKeys { table, since, keys: Some(vec![id.unsigned_abs()]) }, append(table, id..id + 1)]
    };
    node.applied(row(tables[0], node.snapshot().logged(), 1)).await;
    let seen = node.snapshot().logged();
    // Hours later what was written before is forgotten.
    for hours in [2, 4] {
        let ops = row(tables[1], node.snapshot().logged(), hours);
        let command = Command::new(Some(node.tenant()), hours * 3_600_000_000, Index(0), ops);
        assert!(matches!(node.engine().propose(command).await.unwrap(), Outcome::Applied(_)));
    }
    node.applied(row(tables[0], seen, 2)).await;
    assert_eq!(node.ops(row(tables[0], seen, 3)).await.unwrap(), Outcome::Stale);
    node.engine().check_mirror().unwrap();
    assert_eq!(node.killed().await.hot_ids(tables[0]), [1, 2]);
}

/// The name in the row with this id; `null`, or `nothing` if there is no such row.
async fn name_of(node: &Node, table: TableId, id: i64) -> String {
    let snapshot = node.snapshot();
    let table = &snapshot.tables[&table];
    let search = KeySearch::new(node.tenant(), &table.def, &table.def.indexes[0]).unwrap();
    let key: [ArrayRef; 1] = [Arc::new(Int64Array::from(vec![id]))];
    let hashes = search.hashes(&key).unwrap();
    let may = node.engine().may_have_keys(table, &search, &key, &hashes).await.unwrap();
    match node.engine().row_by_key(table, &search, &key, &table.def.columns[1..]).await.unwrap() {
        Found::Row(values) => {
            assert!(may, "{id}");
            let values = values[0].as_string_view();
            values.iter().next().unwrap().unwrap_or("null").to_string()
        }
        Found::Nothing => "nothing".to_string(),
        Found::Unknown => "unknown".to_string(),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_are_found_by_their_keys_wherever_they_are() {
    let mut node = Node::new().await;
    let table = TableId(node.applied(vec![Op::CreateTable(keyed("t", vec![primary("t_pkey")]))]).await.oids[0]);
    for first in [0, 20_000] {
        node.insert(table, first..first + 20_000).await;
        node.engine().flush(node.tenant(), table).await.unwrap();
    }
    for id in 40_000..40_100 {
        node.insert(table, id..id + 1).await;
    }
    let snapshot = node.snapshot();
    let part = &snapshot.tables[&table].parts[0].meta;
    let first = part.columns[0].bounds.as_ref().unwrap().as_primitive::<Int64Type>().value(0);
    let parts = [(part.path.clone(), (5..10).collect())].into_iter().collect();
    let rows = Deletes { hot: [40_050].into_iter().collect(), parts, ..Deletes::default() };
    node.applied(vec![Op::Delete { table, rows }]).await;
    drop(snapshot);
    for _ in 0..2 {
        for id in [0, 1, 16_383, 16_384, 19_999, 20_000, 39_999, 40_000, 40_099] {
            let name = if id % 3 == 0 { "null".to_string() } else { format!("the name of row number {id}") };
            assert_eq!(name_of(&node, table, id).await, name);
        }
        for id in [-1, 40_050, 40_100, first + 5, first + 9] {
            assert_eq!(name_of(&node, table, id).await, "nothing", "{id}");
        }
        node.reopen().await;
    }
}
