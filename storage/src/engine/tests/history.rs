//! Tables as they were: every state that a random history went through is there again, whatever was flushed, killed or
//! reopened since. A failure tells its seed.

use sightline_types::random::SeededRandom;

use super::deletes::{Random, deletes, scan};
use super::*;
use crate::catalog::History;
use crate::clock::Clock;
use crate::table::Deletes;

const DAY_US: i64 = 86_400_000_000;

/// The ids that the table had at a time, sorted.
async fn ids_as_of(node: &Node, table: TableId, at: i64) -> Result<Vec<i64>> {
    let mut snapshot = TenantSnapshot::clone(&node.snapshot());
    let def = snapshot.tables[&table].def.clone();
    let past = node.engine().as_of(node.tenant(), &def, at).await?;
    snapshot.tables.insert(table, past);
    let mut ids = scan(node, &snapshot, table).await.into_iter().map(|r| r.id).collect::<Vec<_>>();
    ids.sort_unstable();
    Ok(ids)
}

/// One change of up to a few dozen rows: when it was proposed, when its log entry ended, and the ids after it.
async fn change(node: &Node, table: TableId, random: &mut Random) -> (i64, i64, Vec<i64>) {
    let applied = loop {
        let rows = scan(node, &node.snapshot(), table).await;
        let gone = rows.iter().filter(|_| random.below(8) == 0).cloned().collect::<Vec<_>>();
        let first = random.below(1000) as i64;
        let mut ops = vec![append(table, first..first + random.below(30) as i64 + 1)];
        if random.below(3) > 0 && !gone.is_empty() {
            ops.push(Op::Delete { table, rows: deletes(&gone) });
            // Some only delete.
            ops.drain(..random.below(2));
        }
        match node.ops(ops).await.unwrap() {
            Outcome::Applied(applied) => break applied,
            // The engine's own compaction was faster.
            Outcome::Moved => {}
            other => panic!("{other:?}"),
        }
    };
    let snapshot = node.snapshot();
    let mut ids = scan(node, &snapshot, table).await.into_iter().map(|r| r.id).collect::<Vec<_>>();
    ids.sort_unstable();
    (applied.at, snapshot.tables[&table].touched_at, ids)
}

async fn run(seed: u64) {
    let mirrored = seed.is_multiple_of(2);
    let (_mirror, mut node) = match mirrored {
        true => Node::mirrored(seed).await,
        false => (directory(), Node::new().await),
    };
    let mut random = Random(SeededRandom(seed));
    let table = node.table("t").await;
    let mut states = Vec::new();
    for _ in 0..60 {
        match random.below(12) {
            0 | 1 => node.engine().flush(node.tenant(), table).await.unwrap(),
            2 if !mirrored => node = node.killed().await,
            3 => node.engine().checkpoint().await.unwrap(),
            4 => node.engine().optimize(node.tenant(), table).await.unwrap(),
            _ => states.push(change(&node, table, &mut random).await),
        }
    }
    for (n, (_, at, ids)) in states.iter().enumerate() {
        assert_eq!(ids_as_of(&node, table, *at).await.unwrap(), *ids, "seed {seed}, state {n}");
        // Just before the next one it is still the same.
        let next = states.get(n + 1).map_or(i64::MAX, |(next, ..)| next - 1);
        assert_eq!(ids_as_of(&node, table, next).await.unwrap(), *ids, "seed {seed}, state {n}");
    }
    if mirrored {
        node.engine().check_mirror().unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_past_state_is_there_again() {
    for seed in 0..12 {
        run(seed).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn what_is_older_than_the_history_is_refused() {
    let (dir, clock) = (tempfile::tempdir().unwrap(), Arc::new(ManualClock::at(10 * DAY_US)));
    let options = || Options { unsafe_no_sync: true, ..Options::new(dir.path()) };
    let engine = Engine::open(options(), clock.clone()).await.unwrap();
    let node = Node { dir: tempfile::tempdir().unwrap(), engine: Some(engine) };
    let propose = async |ops| {
        let at = node.engine().clock().now_us();
        let command = Command::new(Some(node.tenant()), at, Index(0), ops);
        match node.engine().propose(command).await.unwrap() {
            Outcome::Applied(applied) => applied,
            other => panic!("{other:?}"),
        }
    };
    let created = propose(vec![Op::CreateTable(table_def("t"))]).await;
    let table = TableId(created.oids[0]);
    let first = propose(vec![append(table, 0..3)]).await.at;
    let refused = async |at| ids_as_of(&node, table, at).await.unwrap_err().code() == SqlState::SNAPSHOT_TOO_OLD;
    assert!(refused(created.at - 1).await, "it was not there yet");
    assert_eq!(ids_as_of(&node, table, created.at).await.unwrap(), [0_i64; 0]);

    clock.advance(DAY_US / 2);
    let second = propose(vec![append(table, 3..5)]).await.at;
    clock.advance(DAY_US / 2 + 10);
    assert!(refused(first).await, "more than a day ago");
    assert_eq!(ids_as_of(&node, table, second - 1).await.unwrap(), [0, 1, 2], "less than a day ago");
    // A longer history begins now: what is gone does not come back.
    let mut def = TableDef::clone(&node.snapshot().tables[&table].def);
    def.history = def.history.lasting(7 * DAY_US, clock.now_us());
    assert_eq!(def.history, History { length_us: 7 * DAY_US, from_us: 10 * DAY_US + 10 });
    propose(vec![Op::PutTable(def)]).await;
    clock.advance(2 * DAY_US);
    assert!(refused(first).await);
    assert_eq!(ids_as_of(&node, table, second - 1).await.unwrap(), [0, 1, 2]);

    // What nobody can ask for is forgotten, and long ago a second is exact enough.
    let hot = node.engine().log.call(|w| w.store.hot.clone()).unwrap();
    let owned = (node.snapshot().group, node.tenant(), table);
    let third = propose(vec![append(table, 5..6)]).await.at;
    let fourth = propose(vec![append(table, 6..7)]).await.at;
    propose(vec![append(table, 7..8)]).await;
    hot.thin_history(owned, second - 1, fourth + 1).unwrap();
    assert_eq!(ids_as_of(&node, table, second - 1).await.unwrap(), [0, 1, 2]);
    assert_eq!(ids_as_of(&node, table, third).await.unwrap(), (0..5).collect::<Vec<_>>());
    assert_eq!(ids_as_of(&node, table, fourth).await.unwrap(), (0..7).collect::<Vec<_>>());

    let truncated = propose(vec![Op::Truncate(table), append(table, 20..21)]).await.at;
    assert!(refused(truncated - 1).await, "truncated since");
    assert_eq!(ids_as_of(&node, table, truncated).await.unwrap(), [20]);
    propose(vec![append(table, 21..22)]).await;
    assert_eq!(ids_as_of(&node, table, truncated).await.unwrap(), [20]);
}

/// Rows that are looked for in the hot tier may be in parts a moment later.
#[tokio::test(flavor = "multi_thread")]
async fn a_flush_meanwhile_changes_nothing() {
    let node = Node::new().await;
    let table = node.table("t").await;
    node.insert(table, 0..100).await;
    let odd = scan(&node, &node.snapshot(), table).await.into_iter().filter(|r| r.id % 2 == 1).collect::<Vec<_>>();
    let at = node.applied(vec![Op::Delete { table, rows: deletes(&odd) }]).await.at;
    let (engine, tenant) = (node.engine().clone(), node.tenant());
    let changing = tokio::spawn(async move {
        for n in 1..30 {
            let own = Deletes { own: (0..5).collect(), ..Deletes::default() };
            let ops = vec![append(table, n * 100..n * 100 + 10), Op::Delete { table, rows: own }];
            engine.propose(Command::new(Some(tenant), 1, Index(0), ops)).await.unwrap();
            engine.flush(tenant, table).await.unwrap();
        }
    });
    let even = (0..100).step_by(2).collect::<Vec<_>>();
    while !changing.is_finished() {
        assert_eq!(ids_as_of(&node, table, at).await.unwrap(), even);
    }
    changing.await.unwrap();
    assert_eq!(ids_as_of(&node, table, at).await.unwrap(), even);
    assert_eq!(node.snapshot().tables[&table].rows(), 50 + 29 * 5);
}
