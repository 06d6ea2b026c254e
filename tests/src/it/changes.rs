//! UPDATE and DELETE by many at once, across flushes and kills: what was acknowledged is there once, and nobody who stands alone
//! is told of a lost race.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use libtest_mimic::Trial;

use crate::pg_client::{Answer, Client};
use crate::server::{self, Server, USER};
use crate::support::{Chance, Outcome, ensure, ensure_eq, explained, seed, sized, trial};
use crate::wire::single;

/// The trials of this file.
pub(crate) fn trials(trials: &mut Vec<Trial>) {
    trials.push(trial("changes::a_counter_that_all_count_up", counter));
    trials.push(trial("changes::the_second_block_waits_for_the_first", blocks));
    trials.push(trial("changes::a_flush_in_between_is_nobodys_fault", flush_between));
    trials.push(trial("changes::kill_while_changing", kill_while_changing));
    trials.push(trial("changes::death_at_failpoints", death_at_failpoints));
    trials.push(trial("changes::maintenance_in_between_is_nobodys_fault", maintenance_between));
    trials.push(trial("changes::who_reads_a_table_reads_it_to_the_end", reading_to_the_end));
}

/// The SQLSTATE of the last answer's error; nothing if there is none.
async fn code(client: &mut Client, sql: &str) -> Outcome<String> {
    Ok(match client.simple(sql).await?.pop() {
        Some(Answer::Error(fields)) => fields.code().to_string(),
        _ => String::new(),
    })
}

async fn counter() -> Outcome {
    const CLIENTS: usize = 40;
    // A thousand in all take long where DataFusion is not optimised.
    let each = sized(8, 25);
    let server = server::shared()?;
    let mut a = server.tenant("changes_counter").await?;
    ensure_eq!(code(&mut a, "CREATE TABLE c (id integer, n integer)").await?, "", "CREATE TABLE");
    ensure_eq!(code(&mut a, "INSERT INTO c SELECT i, 0 FROM generate_series(1, 10) i").await?, "", "INSERT");
    let mut running = tokio::task::JoinSet::new();
    for number in 0..CLIENTS {
        // Every other client sends prepared statements.
        let mut simple = Client::connect(server.port, USER, "changes_counter").await?;
        let prepared = server.driver("changes_counter").await?;
        running.spawn(async move {
            for _ in 0..each {
                if number % 2 == 0 {
                    let refused = code(&mut simple, "UPDATE c SET n = n + 1 WHERE id = 3").await?;
                    ensure_eq!(refused, "", "a statement by itself");
                } else {
                    let rows = prepared.execute("UPDATE c SET n = n + $1 WHERE id = $2", &[&1_i32, &3_i32]).await?;
                    ensure_eq!(rows, 1, "a prepared statement by itself");
                }
            }
            Outcome::Ok(())
        });
    }
    while let Some(done) = running.join_next().await {
        done??;
    }
    let all = (CLIENTS * each).to_string();
    ensure_eq!(single(&mut a, "SELECT n FROM c WHERE id = 3").await?, all, "all were counted");
    ensure_eq!(single(&mut a, "SELECT count(*) FROM c").await?, "10", "rows");
    Ok(())
}

/// Commits a block once another session of its tenant waits for a lock. Returns the SQLSTATE of an error.
pub(crate) async fn commit_once_awaited(client: &mut Client) -> Outcome<String> {
    let waiting = "SELECT count(*) FROM pg_locks JOIN pg_database d ON d.oid = database \
                   WHERE datname = current_database() AND NOT granted";
    for _ in 0..1000 {
        if single(client, waiting).await? != "0" {
            return code(client, "COMMIT").await;
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    Err("no session waits".into())
}

async fn blocks() -> Outcome {
    let server = server::shared()?;
    let mut a = server.tenant("changes_blocks").await?;
    let mut b = Client::connect(server.port, USER, "changes_blocks").await?;
    ensure_eq!(code(&mut a, "CREATE TABLE t (id integer, n integer)").await?, "", "CREATE TABLE");
    let changes = ["UPDATE t SET n = n + 1 WHERE id = 1", "DELETE FROM t WHERE id = 1", "UPDATE t SET n = -n"];
    for isolation in ["READ COMMITTED", "REPEATABLE READ"] {
        for (first, second) in changes.iter().flat_map(|f| changes.iter().map(move |s| (f, s))) {
            for sql in ["TRUNCATE t", "INSERT INTO t VALUES (1, 10), (2, 20)"] {
                ensure_eq!(code(&mut a, sql).await?, "", "{sql}");
            }
            let begin = format!("BEGIN ISOLATION LEVEL {isolation}");
            ensure_eq!(code(&mut a, &begin).await?, "", "BEGIN");
            ensure_eq!(code(&mut b, &begin).await?, "", "BEGIN");
            ensure_eq!(code(&mut a, first).await?, "", "{first}");
            let state = "SELECT sum(n) || ' ' || count(*) FROM t";
            let after_first = single(&mut a, state).await?;
            let (waited, committed) = tokio::join!(code(&mut b, second), commit_once_awaited(&mut a));
            ensure_eq!(committed?, "", "{first}, {second}");
            if isolation == "REPEATABLE READ" {
                ensure_eq!(waited?, "40001", "{first}, {second}");
                ensure_eq!(code(&mut b, "ROLLBACK").await?, "", "ROLLBACK");
                ensure_eq!(single(&mut a, state).await?, after_first, "{first}, {second}: nothing is half done");
                continue;
            }
            ensure_eq!(waited?, "", "{first}, {second}");
            ensure_eq!(code(&mut b, "COMMIT").await?, "", "{first}, {second}");
            let concurrent = single(&mut a, state).await?;
            for sql in ["TRUNCATE t", "INSERT INTO t VALUES (1, 10), (2, 20)", *first, *second] {
                ensure_eq!(code(&mut a, sql).await?, "", "{sql}");
            }
            ensure_eq!(concurrent, single(&mut a, state).await?, "{first}, {second}: as one after the other");
        }
    }
    // Other rows of the same table are no conflict.
    for sql in ["TRUNCATE t", "INSERT INTO t VALUES (1, 10), (2, 20)", "BEGIN", "UPDATE t SET n = 11 WHERE id = 1"] {
        ensure_eq!(code(&mut a, sql).await?, "", "{sql}");
    }
    ensure_eq!(code(&mut b, "UPDATE t SET n = 21 WHERE id = 2").await?, "", "another row");
    ensure_eq!(code(&mut a, "COMMIT").await?, "", "COMMIT");
    ensure_eq!(single(&mut a, "SELECT sum(n) FROM t").await?, "32", "both");
    Ok(())
}

/// Rows that a block has changed are moved to a part before it commits.
async fn flush_between() -> Outcome {
    let server = Server::fresh_with(&[("SIGHTLINE_FLUSH_BYTES", "64KiB")])?;
    let (mut a, mut b) = (server.connect().await?, server.connect().await?);
    ensure_eq!(code(&mut a, "CREATE TABLE t (id integer, n integer, pad text)").await?, "", "CREATE TABLE");
    let fill = "INSERT INTO t SELECT i, i, repeat('x', 100) FROM generate_series(1, 2000) i";
    for isolation in ["READ COMMITTED", "REPEATABLE READ"] {
        for sql in ["TRUNCATE t", "INSERT INTO t VALUES (-1, 1, ''), (-2, 2, ''), (-3, 3, '')"] {
            ensure_eq!(code(&mut a, sql).await?, "", "{sql}");
        }
        for sql in [
            &format!("BEGIN ISOLATION LEVEL {isolation}"),
            "UPDATE t SET n = n + 10 WHERE id = -1",
            "DELETE FROM t WHERE id = -2",
            "UPDATE t SET n = n + 10 WHERE id = -1",
        ] {
            ensure_eq!(code(&mut a, sql).await?, "", "{sql}");
        }
        ensure_eq!(code(&mut b, fill).await?, "", "INSERT");
        let parts = "SELECT count(*) FROM sys.parts WHERE table_name = 't' AND tier = 'cold'";
        for _ in 0..300 {
            if single(&mut b, parts).await? != "0" {
                break;
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        ensure!(single(&mut b, parts).await? != "0", "the table was not flushed");
        ensure_eq!(code(&mut a, "UPDATE t SET n = n + 100 WHERE id IN (-1, -3)").await?, "", "{isolation}");
        ensure_eq!(code(&mut a, "COMMIT").await?, "", "{isolation}");
        let left = "SELECT string_agg(id || ':' || n, ' ' ORDER BY id) FROM t WHERE id < 0";
        ensure_eq!(single(&mut b, left).await?, "-3:103 -1:121", "{isolation}");
        ensure_eq!(single(&mut b, "SELECT count(*) FROM t").await?, "2002", "{isolation}");
    }
    Ok(())
}

/// OPTIMIZE TABLE moves rows all the time, and no block loses a race for it.
async fn maintenance_between() -> Outcome {
    let server = Server::fresh_with(&[("SIGHTLINE_FLUSH_BYTES", "16KiB")])?;
    let mut a = server.connect().await?;
    ensure_eq!(code(&mut a, "CREATE TABLE t (id integer, n integer)").await?, "", "CREATE TABLE");
    ensure_eq!(code(&mut a, "INSERT INTO t SELECT i, 0 FROM generate_series(1, 5000) i").await?, "", "INSERT");
    let maintenance = tokio::spawn(optimize(server.connect().await?, "t"));
    let rounds = sized(40, 400);
    for round in 0..rounds {
        let isolation = ["READ COMMITTED", "REPEATABLE READ"][usize::from(round % 2 == 0)];
        for sql in [
            &format!("BEGIN ISOLATION LEVEL {isolation}"),
            "UPDATE t SET n = n + 1 WHERE id % 100 = 7",
            "DELETE FROM t WHERE id % 100 = 8",
            "INSERT INTO t SELECT i, 0 FROM generate_series(8, 5000, 100) i",
            "COMMIT",
        ] {
            ensure_eq!(code(&mut a, sql).await?, "", "{sql} of round {round}");
        }
    }
    ensure_eq!(single(&mut a, "SELECT count(*) || ' ' || count(DISTINCT id) FROM t").await?, "5000 5000", "rows");
    ensure_eq!(single(&mut a, "SELECT sum(n) FROM t").await?, (50 * rounds).to_string(), "changes");
    let runs = "SELECT count(*) > 0 FROM sys.maintenance WHERE kind = 'compaction' AND error IS NULL";
    ensure_eq!(single(&mut a, runs).await?, "t", "parts were written anew");
    drop(server);
    maintenance.await?
}

/// Puts a table in order again and again until the server is gone.
pub(crate) async fn optimize(mut client: Client, table: &'static str) -> Outcome {
    while done(&mut client, &format!("OPTIMIZE TABLE {table}")).await? {}
    Ok(())
}

/// Whether it was acknowledged; false if the server is gone, or on its way down.
async fn done(client: &mut Client, sql: &str) -> Outcome<bool> {
    let Ok(answers) = client.simple(sql).await else { return Ok(false) };
    for answer in &answers {
        if let Answer::Error(fields) = answer {
            ensure!(fields.code().starts_with("57"), "{sql}: {} {}", fields.code(), fields.message());
            return Ok(false);
        }
    }
    Ok(!answers.is_empty())
}

/// What others do to a table meanwhile does not concern who reads it.
async fn reading_to_the_end() -> Outcome {
    let server = Server::fresh_with(&[])?;
    let (mut a, mut b) = (server.connect().await?, server.connect().await?);
    for sql in ["DELETE FROM t WHERE id % 3 = 0; OPTIMIZE TABLE t", "TRUNCATE t", "DROP TABLE t"] {
        ensure_eq!(code(&mut a, "DROP TABLE IF EXISTS t").await?, "", "DROP TABLE");
        ensure_eq!(code(&mut a, "CREATE TABLE t (id integer, pad text)").await?, "", "CREATE TABLE");
        for n in 0..3 {
            let fill = format!("INSERT INTO t SELECT i, repeat('x', 50) FROM generate_series({n}, 59999, 3) i");
            ensure_eq!(code(&mut a, &fill).await?, "", "INSERT");
            ensure_eq!(code(&mut a, "OPTIMIZE TABLE t").await?, "", "OPTIMIZE");
        }
        ensure_eq!(code(&mut a, "BEGIN").await?, "", "BEGIN");
        ensure_eq!(code(&mut a, "DECLARE c CURSOR FOR SELECT id FROM t").await?, "", "DECLARE");
        let mut sum = 0;
        for fetch in ["FETCH 10 FROM c", "FETCH ALL FROM c"] {
            let Some(Answer::Rows { rows, .. }) = a.simple(fetch).await?.pop() else {
                return Err(format!("{fetch}: no rows beside {sql}").into());
            };
            for row in rows {
                sum += row[0].as_deref().unwrap_or("-1").parse::<i64>()?;
            }
            if fetch.contains("10") {
                for statement in sql.split("; ") {
                    ensure_eq!(code(&mut b, statement).await?, "", "{statement}");
                }
            }
        }
        ensure_eq!(sum, (0..60_000).sum::<i64>(), "all rows beside {sql}");
        ensure_eq!(code(&mut a, "COMMIT").await?, "", "COMMIT");
    }
    Ok(())
}

/// What clients know: of rows that are changed by one of them only, and of those that come to the table `aged`.
#[derive(Debug, Default)]
struct Known {
    rows: BTreeMap<u64, Entry>,
    /// How many new rows it has, numbered from 1.
    aged: Entry,
}

type Ledger = Arc<Mutex<Known>>;

/// What was acknowledged last, and what is on its way.
#[derive(Clone, Copy, Debug, Default)]
struct Entry {
    acknowledged: i64,
    sent: i64,
}

impl Entry {
    /// Takes what was found for what is known from now on.
    fn found(&mut self, n: i64) -> Outcome {
        ensure!(n == self.acknowledged || n == self.sent, "found {n}: {self:?}");
        *self = Entry { acknowledged: n, sent: n };
        Ok(())
    }
}

const CLIENTS: u64 = 4;
const ROWS: u64 = 40;

/// Where a server may die, and up to how many times it passes there before. Any ten in a row have something of everything:
/// the log, parts, and each kind of maintenance before, in and behind its entry.
const FAILPOINTS: [(&str, u64); 15] = [
    ("log::gathered", 100),
    ("flush::gathered", 6),
    ("compaction::gathered", 4),
    ("drop::gathered", 4),
    ("part::written", 6),
    ("log::synced", 100),
    ("flush::synced", 6),
    ("compaction::synced", 4),
    ("drop::synced", 4),
    ("part::synced", 6),
    ("log::applied", 100),
    ("flush::applied", 6),
    ("compaction::applied", 4),
    ("drop::applied", 4),
    (AT_STOP, 1),
];

/// A server passes it when it is asked to stop.
const AT_STOP: &str = "hot::flushed";

async fn kill_while_changing() -> Outcome {
    rounds(|_, _| None).await.map(drop)
}

async fn death_at_failpoints() -> Outcome {
    let deaths = rounds(|chance, turn| {
        let (point, most) = FAILPOINTS[(turn % FAILPOINTS.len() as u64) as usize];
        Some((point, 1 + chance.below(most)))
    });
    let (deaths, rounds) = (deaths.await?, sized(10, 100));
    ensure!(deaths * 2 > rounds, "only {deaths} of {rounds} servers died where they were to");
    Ok(())
}

/// A failpoint, and how often it is passed.
type Place = (&'static str, u64);

/// Changes rows until the server dies, again and again: at a place, or after a while. Answers how many died at their place.
async fn rounds(place: impl Fn(&mut Chance, u64) -> Option<Place>) -> Outcome<i64> {
    let folder = tempfile::tempdir()?;
    let data = folder.path().join("data");
    let mut chance = Chance(seed());
    let seed = chance.0;
    let ledger = Ledger::default();
    let (rounds, mut deaths): (i64, i64) = (sized(10, 100), 0);
    for round in 0..rounds {
        let place = place(&mut chance, seed.wrapping_add(round.cast_unsigned()));
        let ran = one_round(&data, &mut chance, &ledger, round, place).await;
        deaths += ran.map_err(|e| explained(format!("round {round}, {place:?}, SIGHTLINE_TEST_SEED={seed}"), &e))?;
    }
    let server = Server::start(&data, &[])?;
    let mut client = server.connect().await?;
    check(&mut client, &ledger).await.map_err(|e| explained(format!("SIGHTLINE_TEST_SEED={seed}"), &e))?;
    ensure!(done(&mut client, "OPTIMIZE TABLE aged").await?, "the server went away");
    ensure_eq!(single(&mut client, OLD).await?, "0 0", "old rows go in the end");
    let known = ledger.lock().expect("no writer panics");
    let changed = known.rows.values().map(|e| e.acknowledged).sum::<i64>();
    ensure!(changed > 5 * rounds, "only {changed} changes were acknowledged");
    ensure!(known.aged.acknowledged > 0, "nothing has aged");
    Ok(deaths)
}

/// One server's life: 1 if it died at its place.
async fn one_round(
    data: &Path,
    chance: &mut Chance,
    ledger: &Ledger,
    round: i64,
    place: Option<Place>,
) -> Outcome<i64> {
    let mut server = Server::start(data, &[("SIGHTLINE_FLUSH_BYTES", "16KiB")])?;
    let mut client = server.connect().await?;
    if round == 0 {
        fill(&mut client, ledger).await?;
    } else {
        check(&mut client, ledger).await?;
    }
    let mut writers = tokio::task::JoinSet::new();
    for number in 0..CLIENTS {
        writers.spawn(change(server.connect().await?, number, Chance(chance.below(u64::MAX)), ledger.clone()));
    }
    writers.spawn(optimize(server.connect().await?, "t"));
    writers.spawn(age(server.connect().await?, ledger.clone()));
    if let Some((point, times)) = place {
        server.die_at(point, times)?;
    }
    let stops = place.is_some_and(|(point, _)| point == AT_STOP);
    let wait = if place.is_some() && !stops { 10_000 } else { 100 + chance.below(900) };
    for _ in 0..wait / 20 {
        tokio::time::sleep(Duration::from_millis(20)).await;
        if !server.is_running() {
            break;
        }
    }
    let died = if stops {
        !server.stop()?.success()
    } else {
        let died = !server.is_running();
        server.kill();
        died
    };
    while let Some(done) = writers.join_next().await {
        done??;
    }
    Ok(died.into())
}

/// Makes the tables, and the rows that will be changed.
async fn fill(client: &mut Client, ledger: &Ledger) -> Outcome {
    let all = CLIENTS * ROWS;
    for sql in [
        "CREATE TABLE t (id bigint PRIMARY KEY, n bigint, pad text)",
        &format!("INSERT INTO t SELECT i, 0, repeat('x', 50) FROM generate_series(0, {}) i", all - 1),
        "CREATE TABLE aged (at timestamptz NOT NULL, n bigint) WITH (partition_by = 'day(at)', retention = '30 days')",
    ] {
        ensure_eq!(code(client, sql).await?, "", "{sql}");
    }
    ledger.lock().expect("no writer panics").rows.extend((0..all).map(|id| (id, Entry::default())));
    Ok(())
}

/// Counts rows of its own up until the server is gone.
async fn change(mut client: Client, number: u64, mut chance: Chance, ledger: Ledger) -> Outcome {
    loop {
        let id = number * ROWS + chance.below(ROWS);
        let next = {
            let mut known = ledger.lock().expect("no writer panics");
            let entry = known.rows.get_mut(&id).ok_or("a row of nobody")?;
            entry.sent = entry.acknowledged + 1;
            entry.sent
        };
        let upsert = format!("INSERT INTO t VALUES ({id}, {next}, 'new') ON CONFLICT (id) DO UPDATE SET n = t.n + 1");
        let merge = format!(
            "MERGE INTO t USING (VALUES ({id}, {next})) AS s (id, n) ON t.id = s.id \
             WHEN MATCHED THEN UPDATE SET n = t.n + 1 WHEN NOT MATCHED THEN INSERT VALUES (s.id, s.n, 'merged')"
        );
        let sql = match chance.below(7) {
            0 => format!("UPDATE t SET n = n + 1 WHERE id = {id}"),
            1 => format!("BEGIN; DELETE FROM t WHERE id = {id}; INSERT INTO t VALUES ({id}, {next}, 'new'); COMMIT"),
            2 => format!("BEGIN; UPDATE t SET n = -1 WHERE id = {id}; UPDATE t SET n = {next} WHERE id = {id}; COMMIT"),
            3 => upsert,
            4 => merge,
            5 => format!("BEGIN; DELETE FROM t WHERE id = {id}; {upsert}; COMMIT"),
            _ => format!("BEGIN; DELETE FROM t WHERE id = {id}; {merge}; COMMIT"),
        };
        if !done(&mut client, &sql).await? {
            return Ok(());
        }
        let mut known = ledger.lock().expect("no writer panics");
        known.rows.get_mut(&id).ok_or("a row of nobody")?.acknowledged = next;
    }
}

/// Brings one new row after the other, each with one that is too old to be kept, until the server is gone.
async fn age(mut client: Client, ledger: Ledger) -> Outcome {
    loop {
        let next = {
            let mut known = ledger.lock().expect("no writer panics");
            known.aged.sent = known.aged.acknowledged + 1;
            known.aged.sent
        };
        let rows = format!("INSERT INTO aged VALUES (now(), {next}), (now() - interval '60 days', {next})");
        if !done(&mut client, &rows).await? {
            return Ok(());
        }
        ledger.lock().expect("no writer panics").aged.acknowledged = next;
        if !done(&mut client, "OPTIMIZE TABLE aged").await? {
            return Ok(());
        }
    }
}

/// Rows that are too old: how many, and how many are there once more than they should.
const OLD: &str =
    "SELECT count(*) || ' ' || (count(*) - count(DISTINCT n)) FROM aged WHERE at < now() - interval '30 days'";
const NEW: &str = "SELECT n FROM aged WHERE at > now() - interval '30 days' ORDER BY n";

/// Every row is there once, as it was acknowledged, or as the change on its way would have made it.
async fn check(client: &mut Client, ledger: &Ledger) -> Outcome {
    let rows = numbers(client, "SELECT id, n FROM t ORDER BY id").await?;
    let aged = numbers(client, NEW).await?;
    let old = single(client, OLD).await?;
    let mut known = ledger.lock().expect("no writer panics");
    ensure_eq!(rows.len(), known.rows.len(), "rows");
    for (row, (id, entry)) in rows.iter().zip(known.rows.iter_mut()) {
        ensure_eq!(row[0], id.cast_signed(), "each row once");
        entry.found(row[1]).map_err(|e| explained(format!("row {id}"), &e))?;
    }
    let last = i64::try_from(aged.len())?;
    ensure!(aged.iter().map(|row| row[0]).eq(1..=last), "new rows are there once: {aged:?}");
    known.aged.found(last).map_err(|e| explained("new rows", &e))?;
    ensure!(old.ends_with(" 0"), "old rows are there once, or not at all: {old}");
    Ok(())
}

/// Rows of numbers.
async fn numbers(client: &mut Client, sql: &str) -> Outcome<Vec<Vec<i64>>> {
    let Some(Answer::Rows { rows, .. }) = client.simple(sql).await?.pop() else { return Err("no rows".into()) };
    let number = |cell: &Option<String>| cell.as_deref().unwrap_or("-2").parse::<i64>();
    let rows = rows.iter().map(|row| row.iter().map(number).collect::<Result<Vec<_>, _>>());
    Ok(rows.collect::<Result<_, _>>()?)
}
