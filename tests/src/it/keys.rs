//! Many who write to one keyed table at once: different keys are nobody's business, of one key there is one row.

use std::collections::BTreeMap;

use libtest_mimic::Trial;
use tokio_postgres::error::SqlState;

use crate::copy::{copy_error, copy_in};
use crate::pg_client::{Answer, Client};
use crate::server::{self, Server, USER};
use crate::support::{Outcome, ensure, ensure_eq, sized, trial};
use crate::wire::single;

/// The trials of this file.
pub(crate) fn trials(trials: &mut Vec<Trial>) {
    trials.push(trial("keys::different_keys_do_not_meet", different));
    trials.push(trial("keys::one_of_many_wins_a_key", same));
    trials.push(trial("keys::a_block_is_told_which_key_was_taken", blocks));
    trials.push(trial("keys::loads_that_others_overtake", loads));
    trials.push(trial("keys::a_block_of_many_steps_beside_others", steps));
}

const CLIENTS: usize = 64;

/// The SQLSTATE of the first error; nothing if there is none.
async fn code(client: &mut Client, sql: &str) -> Outcome<String> {
    let answers = client.simple(sql).await?;
    let refused = answers.iter().find_map(|a| match a {
        Answer::Error(fields) => Some(fields.code().to_string()),
        _ => None,
    });
    Ok(refused.unwrap_or_default())
}

/// A server with a keyed table of its own.
async fn keyed() -> Outcome<(Server, Client)> {
    let server = Server::fresh()?;
    let mut client = server.connect().await?;
    let table = "CREATE TABLE t (id bigint PRIMARY KEY, name text UNIQUE, n numeric)";
    ensure_eq!(code(&mut client, table).await?, "", "CREATE TABLE");
    Ok((server, client))
}

async fn different() -> Outcome {
    let each = sized(6, 200);
    let (server, mut client) = keyed().await?;
    let mut running = tokio::task::JoinSet::new();
    for number in 0..CLIENTS {
        let mut simple = Client::connect(server.port, USER, server::DATABASE).await?;
        let prepared = server.driver(server::DATABASE).await?;
        running.spawn(async move {
            let insert = prepared.prepare("INSERT INTO t VALUES ($1, $2, 1)").await?;
            for row in 0..each {
                let id = i64::try_from(number * each + row)?;
                match number % 3 {
                    0 => {
                        let sql = format!("INSERT INTO t VALUES ({id}, 'name {id}', 1.0)");
                        ensure_eq!(code(&mut simple, &sql).await?, "", "a statement by itself");
                    }
                    1 => drop(prepared.execute(&insert, &[&id, &format!("name {id}")]).await?),
                    _ => {
                        let insert = format!("INSERT INTO t VALUES ({id}, 'name {id}', 0)");
                        let update = format!("UPDATE t SET n = 1 WHERE id = {id}");
                        for sql in ["BEGIN", &insert, &update, "COMMIT"] {
                            ensure_eq!(code(&mut simple, sql).await?, "", "in a block: {sql}");
                        }
                    }
                }
            }
            Outcome::Ok(())
        });
    }
    while let Some(done) = running.join_next().await {
        done??;
    }
    let all = (CLIENTS * each).to_string();
    let found = "SELECT count(DISTINCT id) || ' ' || count(DISTINCT name) || ' ' || count(*) FROM t";
    ensure_eq!(single(&mut client, found).await?, format!("{all} {all} {all}"), "rows");
    Ok(())
}

async fn same() -> Outcome {
    let keys = sized(4, 50);
    let (server, mut client) = keyed().await?;
    for key in 0..keys {
        let mut running = tokio::task::JoinSet::new();
        for number in 0..CLIENTS / 2 {
            let other = server.driver(server::DATABASE).await?;
            running.spawn(async move {
                let key = i64::from(key);
                let sql = "INSERT INTO t VALUES ($1, $2, 0)";
                match other.execute(sql, &[&key, &format!("{key} {number}")]).await {
                    Ok(_) => Outcome::Ok(true),
                    Err(e) => {
                        ensure!(e.code() == Some(&SqlState::UNIQUE_VIOLATION), "{e:?}");
                        Ok(false)
                    }
                }
            });
        }
        let mut won = 0;
        while let Some(done) = running.join_next().await {
            won += usize::from(done??);
        }
        ensure_eq!(won, 1, "who got key {key}");
    }
    ensure_eq!(single(&mut client, "SELECT count(*) FROM t").await?, keys.to_string(), "rows");
    Ok(())
}

/// An INSERT waits for the block that has brought its key, and then finds the key taken.
async fn blocks() -> Outcome {
    let server = server::shared()?;
    let mut a = server.tenant("keys_blocks").await?;
    let mut b = Client::connect(server.port, USER, "keys_blocks").await?;
    let table = "CREATE TABLE t (id integer PRIMARY KEY, n integer); INSERT INTO t VALUES (0, 0)";
    ensure_eq!(code(&mut a, table).await?, "", "CREATE TABLE");
    for (key, sql) in [
        (1, "INSERT INTO t VALUES (7, 1), (1, 1)"),
        (2, "INSERT INTO t VALUES (2, 1) ON CONFLICT (id) DO UPDATE SET n = t.n + 1"),
        (3, "UPDATE t SET n = 1 WHERE id = 0; INSERT INTO t VALUES (3, 1)"),
    ] {
        ensure_eq!(code(&mut a, &format!("BEGIN; {sql}")).await?, "", "{sql}");
        let insert = format!("INSERT INTO t VALUES ({key}, 2)");
        let (second, first) = tokio::join!(code(&mut b, &insert), crate::changes::commit_once_awaited(&mut a));
        ensure_eq!((first?, second?), (String::new(), "23505".to_string()), "{sql}");
        ensure_eq!(single(&mut a, &format!("SELECT n FROM t WHERE id = {key}")).await?, "1", "{sql}");
    }
    // COPY does not wait, so the block learns at COMMIT. It is to try again if it would have done something else about the key.
    let taken = "23505 duplicate key value violates unique constraint \"t_pkey\"";
    let lost = "40001 could not serialize access due to concurrent update";
    for (key, sql, told) in [
        (11, "INSERT INTO t VALUES (17, 1), (11, 1)", taken),
        (12, "INSERT INTO t VALUES (12, 1) ON CONFLICT (id) DO UPDATE SET n = t.n + 1", lost),
        (13, "UPDATE t SET n = 5 WHERE id = 0; INSERT INTO t VALUES (13, 1)", lost),
    ] {
        ensure_eq!(code(&mut a, &format!("BEGIN; {sql}")).await?, "", "{sql}");
        copy_in(&mut b, "COPY t FROM STDIN", &[format!("{key}\t2\n").as_bytes()]).await?;
        let said = match a.simple("COMMIT").await?.pop() {
            Some(Answer::Error(fields)) => format!("{} {}", fields.code(), fields.message()),
            other => format!("{other:?}"),
        };
        ensure_eq!(said, told, "{sql}");
        let left = single(&mut a, "SELECT count(*) || ' ' || sum(n) FROM t").await?;
        ensure_eq!(left, format!("{} {}", key - 5, 2 * key - 15), "{sql}: nothing of it is there");
    }
    Ok(())
}

/// A load of more keys than a command names goes through while others commit rows all the time, and a key that one of them has
/// brought is found. A block that was open meanwhile may have to be repeated: it cannot tell whose keys have come.
async fn loads() -> Outcome {
    const ROWS: usize = 70_000;
    let (server, mut client) = keyed().await?;
    ensure_eq!(code(&mut client, "CREATE TABLE k (id bigint PRIMARY KEY, n integer)").await?, "", "CREATE TABLE");
    let mut other = Client::connect(server.port, USER, server::DATABASE).await?;
    let (stop, mut stopped) = tokio::sync::oneshot::channel::<()>();
    let writer = tokio::spawn(async move {
        let mut id = 10_000_000;
        while stopped.try_recv() == Err(tokio::sync::oneshot::error::TryRecvError::Empty) {
            let insert = format!("INSERT INTO k VALUES ({id}, 0)");
            ensure_eq!(code(&mut other, &insert).await?, "", "beside a load");
            let block = format!("BEGIN; INSERT INTO k VALUES ({}, 0)", id + 1);
            ensure_eq!(code(&mut other, &block).await?, "", "beside a load");
            let ended = code(&mut other, "COMMIT").await?;
            ensure!(ended.is_empty() || ended.starts_with("40001"), "beside a load: {ended}");
            id += if ended.is_empty() { 2 } else { 1 };
        }
        Outcome::Ok(id - 10_000_000)
    });
    let line = |id: usize| format!("{id}\t1\n");
    let data = (0..ROWS).map(line).collect::<String>();
    copy_in(&mut client, "COPY k FROM STDIN", &[data.as_bytes()]).await?;
    let select = format!("INSERT INTO k SELECT {ROWS} + g, 2 FROM generate_series(0, {}) AS g", ROWS - 1);
    ensure_eq!(code(&mut client, &select).await?, "", "INSERT … SELECT");
    let taken = (ROWS..2 * ROWS + 1).map(line).collect::<String>();
    let (refused, ..) = copy_error(&mut client, "COPY k FROM STDIN", &[taken.as_bytes()]).await?;
    ensure_eq!(refused, "23505", "a key that is there");
    // The writer ends by itself should a check above have failed.
    let _ = stop.send(());
    let written = writer.await.map_err(|e| e.to_string())??;
    ensure!(written > 0, "others wrote meanwhile");
    let rows = format!("{} {}", 2 * ROWS + written, 2 * ROWS + written);
    ensure_eq!(single(&mut client, "SELECT count(*) || ' ' || count(DISTINCT id) FROM k").await?, rows, "rows");
    Ok(())
}

/// Each statement of a block sees what others have committed and all that the block has done, in however many steps.
async fn steps() -> Outcome {
    let (server, mut a) = keyed().await?;
    let mut b = Client::connect(server.port, USER, server::DATABASE).await?;
    let mut rows = BTreeMap::new();
    let mut kept = BTreeMap::new();
    ensure_eq!(code(&mut a, "BEGIN").await?, "", "BEGIN");
    for n in 0..90_i64 {
        let mut run = vec![format!("INSERT INTO t VALUES ({n}, 'own {n}', {n})")];
        rows.insert(n, n);
        if n % 3 == 0 {
            run.push(format!("UPDATE t SET n = n + 100 WHERE id = {}", n / 2));
            rows.entry(n / 2).and_modify(|value| *value += 100);
        }
        if n % 7 == 6 {
            run.push(format!("DELETE FROM t WHERE id IN ({}, {})", n - 5, 1000 + n - 1));
            rows.remove(&(n - 5));
            rows.remove(&(1000 + n - 1));
        }
        if n == 30 {
            run.push("SAVEPOINT s".to_string());
            kept.clone_from(&rows);
        }
        if n == 60 {
            run.push("ROLLBACK TO s".to_string());
            // Others have gone on.
            kept.extend(rows.range(1030..).map(|(id, n)| (*id, *n)));
            rows.clone_from(&kept);
            let gone = (31..60).filter(|n| n % 7 == 6).map(|n| 1000 + n - 1);
            rows.extend(gone.map(|id| (id, 0)));
        }
        for sql in run {
            ensure_eq!(code(&mut a, &sql).await?, "", "{n}: {sql}");
        }
        ensure_eq!(code(&mut b, &format!("INSERT INTO t VALUES ({}, 'other {n}', 0)", 1000 + n)).await?, "", "{n}");
        rows.insert(1000 + n, 0);
        let seen = "SELECT count(*) || ' ' || sum(id) || ' ' || sum(n) FROM t";
        let model = format!("{} {} {}", rows.len(), rows.keys().sum::<i64>(), rows.values().sum::<i64>());
        ensure_eq!(single(&mut a, seen).await?, model, "after step {n}");
    }
    ensure_eq!(code(&mut a, "COMMIT").await?, "", "COMMIT");
    let all = "SELECT string_agg(id || ':' || n, ' ' ORDER BY id) FROM t";
    let model = rows.iter().map(|(id, n)| format!("{id}:{n}")).collect::<Vec<_>>().join(" ");
    ensure_eq!(single(&mut b, all).await?, model, "rows");
    Ok(())
}
