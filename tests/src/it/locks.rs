//! Rows and tables that sessions lock for each other: SELECT … FOR UPDATE and LOCK TABLE.

use std::time::Duration;

use libtest_mimic::Trial;

use crate::pg_client::{Answer, Client};
use crate::server::{self, USER};
use crate::support::{Outcome, ensure, ensure_eq, explained, trial, wait_until};
use crate::wire::single;

/// The trials of this file.
pub(crate) fn trials(trials: &mut Vec<Trial>) {
    trials.push(trial("locks::read_then_change", read_then_change));
    trials.push(trial("locks::workers_share_a_queue", queue));
    trials.push(trial("locks::who_waits_and_who_does_not", waiting));
    trials.push(trial("locks::nothing_is_lost_to_who_locks_nothing", unlocked));
    trials.push(trial("locks::tables", tables));
}

/// The SQLSTATE of the last answer's error; nothing if there is none.
async fn code(client: &mut Client, sql: &str) -> Outcome<String> {
    Ok(match client.simple(sql).await?.pop() {
        Some(Answer::Error(fields)) => fields.code().to_string(),
        _ => String::new(),
    })
}

async fn wait_until_blocked(observer: &mut Client, pid: i32) -> Outcome {
    let sql = format!("SELECT cardinality(pg_blocking_pids({pid})) > 0");
    wait_until("the session is blocked", async || Ok(single(observer, &sql).await? == "t")).await
}

/// Runs a statement that has to wait until `release` has run.
async fn waits(mut client: Client, sql: &'static str, other: &mut Client, release: &str) -> Outcome<(String, Client)> {
    let pid = client.key.0;
    let waiting = tokio::spawn(async move {
        let answer = match client.simple(sql).await?.pop() {
            Some(Answer::Rows { rows, .. }) => format!("{rows:?}"),
            Some(Answer::Done { tag }) => tag,
            Some(Answer::Error(e)) => e.code().to_string(),
            other => format!("{other:?}"),
        };
        Outcome::Ok((answer, client))
    });
    wait_until_blocked(other, pid).await.map_err(|e| explained(sql, &e))?;
    ensure!(!waiting.is_finished(), "{sql} does not wait");
    ensure_eq!(code(other, release).await?, "", "{release}");
    tokio::time::timeout(Duration::from_secs(10), waiting).await.map_err(|_| format!("{sql} waits for ever"))??
}

/// Each reads a number, computes, and writes the next: no step is lost, and nobody fails.
async fn read_then_change() -> Outcome {
    let server = server::shared()?;
    let mut a = server.tenant("locks_changes").await?;
    a.simple("CREATE TABLE accounts (id integer PRIMARY KEY, n integer); INSERT INTO accounts VALUES (1, 0), (2, 0)")
        .await?;
    let mut running = tokio::task::JoinSet::new();
    for _ in 0..4 {
        let mut client = Client::connect(server.port, USER, "locks_changes").await?;
        running.spawn(async move {
            for _ in 0..10 {
                client.simple("BEGIN").await?;
                let n: i32 = single(&mut client, "SELECT n FROM accounts WHERE id = 1 FOR UPDATE").await?.parse()?;
                let changed = code(&mut client, &format!("UPDATE accounts SET n = {} WHERE id = 1", n + 1)).await?;
                ensure_eq!(changed, "", "UPDATE");
                ensure_eq!(code(&mut client, "COMMIT").await?, "", "COMMIT");
            }
            Outcome::Ok(())
        });
    }
    while let Some(done) = running.join_next().await {
        done??;
    }
    ensure_eq!(single(&mut a, "SELECT n FROM accounts WHERE id = 1").await?, "40", "every step");
    // A superuser sees the locks of all tenants, and other trials share the server.
    let locks =
        "SELECT count(*) FROM pg_locks JOIN pg_database d ON d.oid = database WHERE datname = current_database()";
    ensure_eq!(single(&mut a, locks).await?, "0", "no lock is left");
    Ok(())
}

/// Workers take jobs off a table: each is done once, and nobody waits for another.
async fn queue() -> Outcome {
    let server = server::shared()?;
    let mut a = server.tenant("locks_queue").await?;
    a.simple("CREATE TABLE jobs (id integer PRIMARY KEY, state text, worker integer)").await?;
    a.simple("INSERT INTO jobs SELECT i, 'new', 0 FROM generate_series(1, 40) AS g(i)").await?;
    let mut running = tokio::task::JoinSet::new();
    for worker in 1..=4 {
        let mut client = Client::connect(server.port, USER, "locks_queue").await?;
        running.spawn(async move {
            let mut done = 0;
            loop {
                client.simple("BEGIN").await?;
                if worker % 2 == 0 {
                    // By one statement, as many queues do.
                    let sql = "UPDATE jobs SET state = 'done', worker = $1 WHERE id = (SELECT id FROM jobs WHERE state = 'new' \
                               ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING id";
                    let taken = client.extended(sql, &[Some(&worker.to_string())]).await?;
                    ensure_eq!(code(&mut client, "COMMIT").await?, "", "COMMIT");
                    match taken {
                        Answer::Rows { rows, .. } if rows.is_empty() => return Outcome::Ok(done),
                        Answer::Rows { .. } => done += 1,
                        other => return Err(format!("{other:?}").into()),
                    }
                    continue;
                }
                let sql = "SELECT id FROM jobs WHERE state = 'new' ORDER BY id LIMIT $1 FOR UPDATE SKIP LOCKED";
                let job = match client.extended(sql, &[Some("1")]).await? {
                    Answer::Rows { rows, .. } => rows.first().and_then(|r| r[0].clone()),
                    other => return Err(format!("{other:?}").into()),
                };
                let Some(job) = job else {
                    client.simple("COMMIT").await?;
                    return Outcome::Ok(done);
                };
                tokio::time::sleep(Duration::from_millis(2)).await;
                let sql =
                    format!("UPDATE jobs SET state = 'done', worker = {worker} WHERE id = {job} AND state = 'new'");
                ensure_eq!(code(&mut client, &sql).await?, "", "UPDATE");
                ensure_eq!(code(&mut client, "COMMIT").await?, "", "COMMIT");
                done += 1;
            }
        });
    }
    let mut all = 0;
    while let Some(done) = running.join_next().await {
        all += done??;
    }
    ensure_eq!(all, 40, "each job once");
    ensure_eq!(single(&mut a, "SELECT count(*) FROM jobs WHERE state = 'done'").await?, "40", "all jobs");
    Ok(())
}

async fn waiting() -> Outcome {
    let server = server::shared()?;
    let mut a = server.tenant("locks_waiting").await?;
    let mut b = Client::connect(server.port, USER, "locks_waiting").await?;
    a.simple("CREATE TABLE t (id integer PRIMARY KEY, n integer); INSERT INTO t VALUES (1, 1), (2, 2), (3, 3)").await?;
    a.simple("BEGIN; SELECT * FROM t WHERE id = 1 FOR NO KEY UPDATE").await?;
    ensure_eq!(single(&mut b, "SELECT n FROM t WHERE id = 1").await?, "1", "who only reads does not wait");
    ensure_eq!(code(&mut b, "SELECT * FROM t WHERE id = 2 FOR UPDATE").await?, "", "another row");
    ensure_eq!(code(&mut b, "UPDATE t SET n = 20 WHERE id = 2").await?, "", "another row");
    ensure_eq!(code(&mut b, "SELECT * FROM t FOR UPDATE NOWAIT").await?, "55P03", "NOWAIT");
    let Some(Answer::Rows { rows, columns, .. }) =
        b.simple("SELECT id AS x FROM t ORDER BY id LIMIT 2 FOR SHARE SKIP LOCKED").await?.pop()
    else {
        return Err("no rows".into());
    };
    ensure_eq!((rows.len(), columns.len()), (2, 1), "rows and columns");
    ensure_eq!(rows[0][0].as_deref(), Some("2"), "the first that is free");
    let timed = "SET lock_timeout = '50ms'; UPDATE t SET n = 5 WHERE id = 1";
    ensure_eq!(code(&mut b, timed).await?, "55P03", "lock_timeout");
    b.simple("SET lock_timeout = 0").await?;
    a.simple("UPDATE t SET n = 10 WHERE id = 1").await?;
    let (answer, b) = waits(b, "SELECT n FROM t WHERE id = 1 FOR UPDATE", &mut a, "COMMIT").await?;
    ensure_eq!(answer, "[[Some(\"10\")]]", "what is there now");
    a.simple("BEGIN; SELECT * FROM t FOR SHARE").await?;
    let (answer, mut b) = waits(b, "DELETE FROM t WHERE id = 1", &mut a, "ROLLBACK").await?;
    ensure_eq!(answer, "DELETE 1", "DELETE");
    // Two who share it do not wait, and one who would wait for himself is told so.
    a.simple("BEGIN; SELECT * FROM t WHERE id = 2 FOR SHARE").await?;
    ensure_eq!(code(&mut b, "BEGIN; SELECT * FROM t WHERE id = 2 FOR KEY SHARE").await?, "", "FOR SHARE twice");
    let pid = a.key.0;
    let first = tokio::spawn(async move {
        let waited = code(&mut a, "SELECT * FROM t WHERE id = 2 FOR UPDATE").await?;
        Outcome::Ok((waited, a))
    });
    wait_until_blocked(&mut b, pid).await?;
    ensure_eq!(code(&mut b, "SELECT * FROM t WHERE id = 2 FOR UPDATE").await?, "40P01", "a circle");
    b.simple("ROLLBACK").await?;
    let (waited, mut a) = first.await??;
    ensure_eq!(waited, "", "the other goes on");
    a.simple("ROLLBACK").await?;
    Ok(())
}

/// FOR UPDATE waits for a block that has changed the row without locking it first.
async fn unlocked() -> Outcome {
    let server = server::shared()?;
    let mut a = server.tenant("locks_unlocked").await?;
    let mut b = Client::connect(server.port, USER, "locks_unlocked").await?;
    a.simple("CREATE TABLE t (id integer PRIMARY KEY, n integer); INSERT INTO t VALUES (1, 1)").await?;
    b.simple("BEGIN; UPDATE t SET n = n + 100 WHERE id = 1").await?;
    a.simple("BEGIN").await?;
    let (answer, mut a) = waits(a, "SELECT n FROM t WHERE id = 1 FOR UPDATE", &mut b, "COMMIT").await?;
    ensure_eq!(answer, "[[Some(\"101\")]]", "the changed row");
    ensure_eq!(code(&mut a, "UPDATE t SET n = 102 WHERE id = 1").await?, "", "UPDATE");
    ensure_eq!(code(&mut a, "COMMIT").await?, "", "COMMIT");
    ensure_eq!(single(&mut a, "SELECT n FROM t").await?, "102", "nothing is lost");
    Ok(())
}

async fn tables() -> Outcome {
    let server = server::shared()?;
    let mut a = server.tenant("locks_tables").await?;
    let mut b = Client::connect(server.port, USER, "locks_tables").await?;
    a.simple("CREATE TABLE t (a integer); INSERT INTO t VALUES (1)").await?;
    ensure_eq!(code(&mut a, "LOCK TABLE t").await?, "25P01", "outside of a block");
    a.simple("BEGIN; LOCK TABLE t IN EXCLUSIVE MODE").await?;
    ensure_eq!(single(&mut b, "SELECT count(*) FROM t").await?, "1", "who only reads does not wait");
    ensure_eq!(code(&mut b, "BEGIN; LOCK TABLE t IN ROW EXCLUSIVE MODE NOWAIT").await?, "55P03", "NOWAIT");
    b.simple("ROLLBACK").await?;
    let (answer, mut b) = waits(b, "INSERT INTO t VALUES (2)", &mut a, "INSERT INTO t VALUES (3); COMMIT").await?;
    ensure_eq!(answer, "INSERT 0 1", "INSERT");
    // Who has changed the table in a block is waited for, and what he did is seen.
    b.simple("BEGIN; INSERT INTO t VALUES (4)").await?;
    a.simple("BEGIN").await?;
    let (answer, mut a) = waits(a, "LOCK t", &mut b, "COMMIT").await?;
    ensure_eq!(answer, "LOCK TABLE", "LOCK");
    ensure_eq!(single(&mut a, "SELECT count(*) FROM t").await?, "4", "all rows");
    a.simple("COMMIT").await?;
    Ok(())
}
