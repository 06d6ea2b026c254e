//! What maintenance does to tables: rows stay, files become fewer, and what was deleted goes when its time has come.

use std::time::Duration;

use super::deletes::{deletes, part_ids, scan, sorted_ids};
use super::*;
use crate::catalog::PartitionExpr;
use crate::table::Deletes;
use crate::table::read::row_numbers;

const DAY_US: i64 = 86_400_000_000;

/// A node whose time can be moved on.
async fn timed() -> (Node, Arc<ManualClock>) {
    let (dir, clock) = (tempfile::tempdir().unwrap(), clock());
    let options = Options { maintenance_rate: 0, ..options(dir.path()) };
    let engine = Engine::open(options, clock.clone()).await.unwrap();
    (Node { dir, engine: Some(engine) }, clock)
}

impl Node {
    /// Rows, and a part for them.
    async fn part(&self, table: TableId, ids: std::ops::Range<i64>) {
        self.insert(table, ids).await;
        self.engine().flush(self.tenant(), table).await.unwrap();
    }

    /// One operation at this time, or a little later: the answer is when.
    async fn at(&self, at: i64, op: Op) -> i64 {
        let command = Command::new(Some(self.tenant()), at, Index(0), vec![op]);
        match self.engine().propose(command).await.unwrap() {
            Outcome::Applied(applied) => applied.at,
            other => panic!("{other:?}"),
        }
    }

    async fn found(&self, table: TableId, wanted: impl Fn(i64) -> bool) -> Deletes {
        let all = scan(self, &self.snapshot(), table).await;
        deletes(all.iter().filter(|r| wanted(r.id)))
    }

    async fn delete(&self, table: TableId, gone: impl Fn(i64) -> bool) -> i64 {
        let rows = self.found(table, gone).await;
        self.at(self.engine().clock().now_us(), Op::Delete { table, rows }).await
    }

    fn def(&self, table: TableId) -> Arc<TableDef> {
        self.snapshot().tables[&table].def.clone()
    }

    async fn optimize(&self, table: TableId) {
        self.engine().optimize(self.tenant(), table).await.unwrap();
    }

    /// Rows shown and rows deleted of each part.
    fn parts(&self, table: TableId) -> Vec<(u64, u64)> {
        let mut parts =
            self.snapshot().tables[&table].parts.iter().map(|p| (p.rows(), p.deleted_rows())).collect::<Vec<_>>();
        parts.sort_unstable();
        parts
    }

    /// `_row` by id, of all that is shown.
    async fn numbers(&self, table: TableId) -> Vec<(i64, u64)> {
        let mut all = Vec::new();
        for part in self.snapshot().tables[&table].parts.iter() {
            let numbers = row_numbers(&self.engine().parts, &part.meta).await.unwrap();
            let ids = part_ids(self, &part.meta).await;
            let live = (0..).zip(ids.iter().copied().zip(numbers));
            all.extend(live.filter(|(p, _)| !part.deletion.as_ref().is_some_and(|d| d.contains(*p))).map(|(_, r)| r));
        }
        all.sort_unstable();
        all
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn small_parts_become_one_and_rows_keep_their_numbers() {
    let (node, _) = timed().await;
    let table = node.table("t").await;
    for n in 0..3 {
        node.part(table, n * 10..(n + 1) * 10).await;
    }
    let def = node.snapshot().tables[&table].def.clone();
    let mut load = node.engine().bulk_writer(node.tenant(), def);
    load.write(rows(30..50)).await.unwrap();
    node.applied(vec![Op::AddParts { table, version: 1, parts: load.finish().await.unwrap() }]).await;
    let (before, reader) = (node.numbers(table).await, node.snapshot());
    node.optimize(table).await;
    assert_eq!((node.parts(table), node.numbers(table).await), (vec![(50, 0)], before.clone()));
    // Who reads still has the old parts; then they go.
    assert_eq!(scan(&node, &reader, table).await.len(), 50);
    drop(reader);
    eventually("old parts are deleted", || parts_on_disk(&node) == 1).await;
    node.optimize(table).await;
    assert_eq!(node.engine().maintenance().iter().filter(|r| r.kind == "compaction").count(), 1);
    let killed = node.killed().await;
    assert_eq!((killed.parts(table), killed.numbers(table).await), (vec![(50, 0)], before));
}

#[tokio::test(flavor = "multi_thread")]
async fn flushes_alone_make_few_parts() {
    let (node, _) = timed().await;
    let table = node.table("t").await;
    for n in 0..40 {
        node.part(table, n * 10..(n + 1) * 10).await;
    }
    eventually("parts are joined", || node.snapshot().tables[&table].parts.len() < 10).await;
    assert_eq!(sorted_ids(&node, table).await, (0..400).collect::<Vec<_>>());
}

#[tokio::test(flavor = "multi_thread")]
async fn deleted_rows_stay_as_long_as_the_history_shows_them() {
    let (mut node, clock) = timed().await;
    let table = node.table("t").await;
    let all = node.at(clock.now_us(), append(table, 0..100)).await;
    node.engine().flush(node.tenant(), table).await.unwrap();
    clock.advance(1_000_000);
    let without_10 = node.delete(table, |id| id < 10).await;
    clock.advance(DAY_US / 2);
    node.delete(table, |id| id < 30).await;
    node.optimize(table).await;
    assert_eq!(node.parts(table), [(0, 30), (70, 0)]);
    let past = async |at| {
        let def = node.snapshot().tables[&table].def.clone();
        node.engine().as_of(node.tenant(), &def, at).await.unwrap().rows()
    };
    assert_eq!((past(all).await, past(without_10).await), (100, 90));
    // Nothing more can be done now, nor as long as one of the rows can be asked for.
    node.optimize(table).await;
    assert_eq!(node.parts(table), [(0, 30), (70, 0)]);
    clock.advance(DAY_US / 2 + 2_000_000);
    node.optimize(table).await;
    assert_eq!(node.parts(table), [(0, 30), (70, 0)]);
    clock.advance(DAY_US);
    node.engine().vacuum(node.tenant(), table).await.unwrap();
    assert_eq!(node.parts(table), [(70, 0)]);
    assert_eq!(sorted_ids(&node, table).await, (30..100).collect::<Vec<_>>());
    node.reopen().await;
    assert_eq!(node.parts(table), [(70, 0)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_that_are_deleted_while_they_are_written_anew_stay_deleted() {
    let (node, _) = timed().await;
    let table = node.table("t").await;
    for n in 0..4 {
        node.part(table, n * 5000..(n + 1) * 5000).await;
    }
    let writer = async {
        let mut left = (0..20_000).collect::<Vec<i64>>();
        for n in 0..30 {
            let before = node.snapshot();
            let found = scan(&node, &before, table).await;
            let gone = deletes(found.iter().filter(|r| r.id % 997 == n));
            left.retain(|id| id % 997 != n);
            let command = |rows| Command::new(Some(node.tenant()), 1, before.index, vec![Op::Delete { table, rows }]);
            let mut outcome = node.engine().propose(command(gone.clone())).await.unwrap();
            // Maintenance moved them: they are found again.
            while outcome == Outcome::Moved {
                let now = node.snapshot();
                let moved = node.engine().find_again(&before, &now, table, &gone).await.unwrap();
                outcome = node.engine().propose(command(moved.unwrap_or_else(|| gone.clone()))).await.unwrap();
            }
            assert!(matches!(outcome, Outcome::Applied(_)), "{outcome:?}");
        }
        left
    };
    let maintenance = async {
        for _ in 0..6 {
            node.optimize(table).await;
        }
    };
    let (left, ()) = futures::join!(writer, maintenance);
    assert_eq!(sorted_ids(&node, table).await, left);
    node.optimize(table).await;
    assert_eq!(sorted_ids(&node, table).await, left);
}

#[tokio::test(flavor = "multi_thread")]
async fn sorted_parts_that_overlap_become_disjoint_ones() {
    let dir = tempfile::tempdir().unwrap();
    // Parts of 8 MiB.
    let options =
        Options { unsafe_no_sync: true, maintenance_rate: 0, memory_limit: 64 << 20, ..Options::new(dir.path()) };
    let node = Node { engine: Some(Engine::open(options, clock()).await.unwrap()), dir };
    let def = TableDef { cluster_by: vec![ColumnId(1)], ..table_def("t") };
    let table = TableId(node.applied(vec![Op::CreateTable(def)]).await.oids[0]);
    let count = 90_000;
    for n in 0..3 {
        // Every third number.
        let ids = (0..count).map(|i| i * 3 + n).collect::<Vec<i64>>();
        let names = StringViewArray::from_iter_values(ids.iter().map(|id| format!("{id:060}")));
        let columns: Vec<ArrayRef> = vec![Arc::new(Int64Array::from(ids)), Arc::new(names)];
        let rows = RecordBatch::try_new(table_def("").arrow_schema(), columns).unwrap();
        node.applied(vec![Op::Append { table, version: 1, rows }]).await;
        node.engine().flush(node.tenant(), table).await.unwrap();
    }
    node.optimize(table).await;
    let parts = node.snapshot().tables[&table].parts.clone();
    let bounds = |p: &Arc<crate::parts::Part>| {
        let bounds = p.meta.columns[0].bounds.as_ref().unwrap().as_primitive::<Int64Type>().clone();
        (bounds.value(0), bounds.value(1))
    };
    let mut ranges = parts.iter().map(bounds).collect::<Vec<_>>();
    ranges.sort_unstable();
    assert!(ranges.len() > 1 && ranges.windows(2).all(|w| w[0].1 < w[1].0), "{ranges:?}");
    assert_eq!(sorted_ids(&node, table).await, (0..count * 3).collect::<Vec<_>>());
    for part in parts.iter() {
        assert!(part_ids(&node, &part.meta).await.is_sorted());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn old_rows_and_partitions_go() {
    let (node, clock) = timed().await;
    clock.advance(10 * DAY_US);
    let day = ColumnId(3);
    let mut def = table_def("t");
    def.columns.push(column(3, "day", SqlType::Date));
    (def.next_column, def.partition_by) = (4, vec![PartitionExpr::Day(day)]);
    let table = TableId(node.applied(vec![Op::CreateTable(def.clone())]).await.oids[0]);
    let days = arrow::array::Date32Array::from((0..10).map(|n| (n > 0).then_some(n)).collect::<Vec<_>>());
    let mut columns = rows(0..10).columns().to_vec();
    columns.push(Arc::new(days));
    let rows = RecordBatch::try_new(def.arrow_schema(), columns).unwrap();
    node.applied(vec![Op::Append { table, version: 1, rows }]).await;
    node.engine().flush(node.tenant(), table).await.unwrap();
    assert_eq!(node.parts(table).len(), 10);
    // The day after the third has not lasted two days, now that it is the eleventh.
    node.applied(vec![Op::PutTable(TableDef { retention_us: Some(2 * DAY_US), ..(*node.def(table)).clone() })]).await;
    node.engine().vacuum(node.tenant(), table).await.unwrap();
    assert_eq!(sorted_ids(&node, table).await, [0, 8, 9]);
    assert!(!node.engine().drop_partition(node.tenant(), table, "day=1970-01-02").await.unwrap());
    assert!(node.engine().drop_partition(node.tenant(), table, "day=1970-01-09").await.unwrap());
    assert!(node.engine().drop_partition(node.tenant(), table, "day=__null__").await.unwrap());
    assert_eq!(sorted_ids(&node, table).await, [9]);
    let runs = node.engine().maintenance();
    let gone = runs.iter().map(|r| (r.kind, r.rows_dropped)).filter(|(_, rows)| *rows > 0).collect::<Vec<_>>();
    assert_eq!(gone, [("retention", 7), ("drop partition", 1), ("drop partition", 1)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn who_no_longer_waits_has_cancelled_it_and_nothing_is_left() {
    let dir = tempfile::tempdir().unwrap();
    // Slow: it would take a while.
    let options = Options { unsafe_no_sync: true, maintenance_rate: 1_000_000, ..Options::new(dir.path()) };
    let node = Node { engine: Some(Engine::open(options, clock()).await.unwrap()), dir };
    let table = node.table("t").await;
    for n in 0..2 {
        node.part(table, n * 50_000..(n + 1) * 50_000).await;
    }
    let waits = tokio::time::timeout(Duration::from_millis(200), node.engine().optimize(node.tenant(), table)).await;
    assert!(waits.is_err());
    eventually("it ends", || node.engine().maintenance().iter().all(|r| r.ended_at.is_some())).await;
    assert_eq!((node.parts(table), parts_on_disk(&node)), (vec![(50_000, 0), (50_000, 0)], 2));
    let last = node.engine().maintenance().pop().unwrap();
    assert_eq!(last.error.as_deref(), Some("maintenance was canceled"));
    // A table that is emptied or dropped meanwhile is no error.
    node.delete(table, |id| id % 3 == 0).await;
    for op in [Op::Truncate(table), Op::DropTable(table)] {
        let (engine, tenant) = (node.engine().clone(), node.tenant());
        let running = tokio::spawn(async move { engine.optimize(tenant, table).await });
        tokio::time::sleep(Duration::from_millis(100)).await;
        node.applied(vec![op]).await;
        running.await.unwrap().unwrap();
        if node.snapshot().tables.contains_key(&table) {
            for n in 0..2 {
                node.part(table, n * 50_000..(n + 1) * 50_000).await;
            }
            node.delete(table, |id| id % 3 == 0).await;
        }
    }
    assert!(!node.snapshot().tables.contains_key(&table));
}

#[tokio::test(flavor = "multi_thread")]
async fn optimize_replaces_background_work_on_its_table() {
    let dir = tempfile::tempdir().unwrap();
    let options = Options { unsafe_no_sync: true, maintenance_rate: 200_000, ..Options::new(dir.path()) };
    let node = Node { engine: Some(Engine::open(options, clock()).await.unwrap()), dir };
    let table = node.table("t").await;
    for n in 0..4 {
        node.part(table, n * 20_000..(n + 1) * 20_000).await;
    }
    let list_runs = || {
        let runs = node.engine().maintenance().into_iter().filter(|run| run.kind == "compaction");
        runs.map(|run| (run.parts_in, run.error)).collect::<Vec<_>>()
    };
    eventually("a merge starts", || list_runs() == [(4, None)]).await;
    node.insert(table, 80_000..80_001).await;
    let unblock = async {
        eventually("it is replaced", || list_runs() == [(5, None)]).await;
        node.engine().set_maintenance_rate(0);
    };
    futures::join!(node.optimize(table), unblock);
    assert_eq!((list_runs(), node.parts(table)), (vec![(5, None)], vec![(80_001, 0)]));
}

#[tokio::test(flavor = "multi_thread")]
async fn it_ends_while_others_delete() {
    let (node, _) = timed().await;
    let table = node.table("t").await;
    node.part(table, 0..2000).await;
    node.delete(table, |id| id % 2 == 0).await;
    let ended = std::sync::atomic::AtomicBool::new(false);
    let deletes = async {
        let mut id = 1;
        while !ended.load(std::sync::atomic::Ordering::Relaxed) && id < 2000 {
            let rows = node.found(table, |i| i == id).await;
            // It may have moved meanwhile.
            if let Outcome::Applied(_) = node.ops(vec![Op::Delete { table, rows }]).await.unwrap() {
                id += 2;
            }
        }
    };
    let optimize = async {
        node.optimize(table).await;
        ended.store(true, std::sync::atomic::Ordering::Relaxed);
    };
    futures::join!(deletes, optimize);
    let runs = node.engine().maintenance().iter().filter(|r| r.kind == "compaction").count();
    assert!(runs < 4, "{runs} times");
}

#[tokio::test(flavor = "multi_thread")]
async fn deleted_rows_may_hold_a_null_where_none_is_allowed_by_now() {
    let (node, _) = timed().await;
    for cold in [true, false] {
        let table = node.table(&format!("t{cold}")).await;
        node.insert(table, 0..9).await;
        if cold {
            node.engine().flush(node.tenant(), table).await.unwrap();
        }
        // Every third name is NULL.
        node.delete(table, |id| id % 3 == 0).await;
        let mut def = TableDef::clone(&node.def(table));
        (def.version, def.columns[1].not_null) = (2, true);
        node.applied(vec![Op::PutTable(def)]).await;
        node.optimize(table).await;
        assert_eq!(node.parts(table), [(0, 3), (6, 0)], "{cold}");
        assert_eq!(sorted_ids(&node, table).await, [1, 2, 4, 5, 7, 8]);
    }
}
