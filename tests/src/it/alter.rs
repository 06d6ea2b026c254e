//! ALTER TABLE beside others: rows on their way arrive once and in the new type, queries that run go on.

use libtest_mimic::Trial;

use crate::pg_client::{Answer, Client};
use crate::server::{self, USER};
use crate::support::{Outcome, ensure, ensure_eq, trial};
use crate::wire::single;

/// The trials of this file.
pub(crate) fn trials(trials: &mut Vec<Trial>) {
    trials.push(trial("alter::rows_on_their_way_arrive", rows_on_their_way));
    trials.push(trial("alter::a_query_goes_on", query_goes_on));
}

async fn code(client: &mut Client, sql: &str) -> Outcome<String> {
    Ok(match client.simple(sql).await?.pop() {
        Some(Answer::Error(fields)) => format!("{} {}", fields.code(), fields.message()),
        _ => String::new(),
    })
}

async fn rows_on_their_way() -> Outcome {
    const CLIENTS: i64 = 4;
    const ROWS: i64 = 60;
    let server = server::shared()?;
    let mut a = server.tenant("alter_rows").await?;
    ensure_eq!(code(&mut a, "CREATE TABLE t (id integer, n integer)").await?, "", "CREATE TABLE");
    let mut running = tokio::task::JoinSet::new();
    for number in 0..CLIENTS {
        let mut client = Client::connect(server.port, USER, "alter_rows").await?;
        running.spawn(async move {
            for n in 0..ROWS {
                let id = number * ROWS + n;
                let inserted = code(&mut client, &format!("INSERT INTO t VALUES ({id}, 1)")).await?;
                ensure_eq!(inserted, "", "INSERT");
                if n % 3 == 0 {
                    let changed = code(&mut client, &format!("UPDATE t SET n = 2 WHERE id = {id}")).await?;
                    ensure_eq!(changed, "", "UPDATE");
                }
                if n % 10 == 0 {
                    let deleted = code(&mut client, &format!("DELETE FROM t WHERE id = {id}")).await?;
                    ensure_eq!(deleted, "", "DELETE");
                }
            }
            Outcome::Ok(())
        });
    }
    // In place, and by writing all rows again.
    for ty in ["bigint", "text USING n::text", "integer USING n::integer", "numeric", "integer"].iter().cycle().take(20)
    {
        ensure_eq!(code(&mut a, &format!("ALTER TABLE t ALTER n TYPE {ty}")).await?, "", "{ty}");
    }
    while let Some(done) = running.join_next().await {
        done??;
    }
    let all = "SELECT count(*) || ' ' || count(DISTINCT id) || ' ' || sum(n::integer) FROM t";
    let left = CLIENTS * (ROWS - ROWS / 10);
    let twos = CLIENTS * (0..ROWS).filter(|n| n % 3 == 0 && n % 10 != 0).count() as i64;
    ensure_eq!(single(&mut a, all).await?, format!("{left} {left} {}", left + twos), "rows");
    Ok(())
}

async fn query_goes_on() -> Outcome {
    let server = server::shared()?;
    let mut a = server.tenant("alter_query").await?;
    let mut b = Client::connect(server.port, USER, "alter_query").await?;
    let fill = "CREATE TABLE t AS SELECT i AS id, 'x' || i AS name FROM generate_series(1, 200000) i";
    ensure_eq!(code(&mut a, fill).await?, "", "CREATE TABLE AS");
    for sql in ["BEGIN", "DECLARE c CURSOR FOR SELECT id, name FROM t", "FETCH 10 FROM c"] {
        ensure_eq!(code(&mut a, sql).await?, "", "{sql}");
    }
    for sql in ["ALTER TABLE t ALTER id TYPE text", "ALTER TABLE t DROP COLUMN name", "DROP TABLE t"] {
        ensure_eq!(code(&mut b, sql).await?, "", "{sql}");
    }
    let Some(Answer::Rows { rows, .. }) = a.simple("FETCH ALL FROM c").await?.pop() else {
        return Err("no rows".into());
    };
    ensure_eq!(rows.len(), 199_990, "the rest of the rows");
    ensure!(rows.iter().all(|row| row[1].as_deref() == row[0].as_ref().map(|id| format!("x{id}")).as_deref()), "whole");
    ensure_eq!(code(&mut a, "COMMIT").await?, "", "COMMIT");
    Ok(())
}
