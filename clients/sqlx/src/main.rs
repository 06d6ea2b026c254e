//! sqlx: what its macros ask about a query, then queries, and its migrator.

use std::fmt::Debug;
use std::path::Path;

use sqlx::migrate::Migrator;
use sqlx::postgres::PgConnectOptions;
use sqlx::{Column, Connection, Executor, PgConnection, Result, SqlSafeStr, TypeInfo, query, query_as, query_scalar};

const DESCRIBED: [&str; 6] = [
    "SELECT * FROM people WHERE id = $1 AND feels = $2",
    "SELECT * FROM shop.products WHERE cost > $1 LIMIT $2",
    "SELECT p.name, o.id FROM people p LEFT JOIN shop.orders o ON o.person = p.id",
    "SELECT count(*), NULL::shop.address AS address, NULL::mood[] AS moods FROM shop.sales",
    "INSERT INTO people (name, tags) VALUES ($1, $2) RETURNING id, email",
    "UPDATE shop.products SET cost = $1 WHERE sku = $2",
];

fn say(name: &str, outcome: Result<impl Debug, impl ToString>) {
    match outcome {
        Ok(value) => println!("{name}: {value:?}"),
        // sqlx adds the line of PostgreSQL's source code.
        Err(e) => println!("{name}: error: {:?}", e.to_string().split(" at line ").next().unwrap_or_default()),
    }
}

/// Types of the parameters, and columns with whether they may be NULL.
async fn describe(db: &mut PgConnection, sql: &'static str) -> Result<String> {
    let found = db.describe(sql.into_sql_str()).await?;
    let parameters: Vec<_> =
        found.parameters().and_then(|p| p.left()).into_iter().flatten().map(|t| t.name()).collect();
    let columns: Vec<_> = found.columns().iter().map(|c| (c.name(), c.type_info().name())).collect();
    Ok(format!("{parameters:?} {columns:?} {:?}", found.nullable).replace('"', ""))
}

async fn savepoint(db: &mut PgConnection) -> Result<i64> {
    let mut outer = db.begin().await?;
    let insert = query("INSERT INTO people (name, height) SELECT * FROM UNNEST($1::text[], $2::real[])");
    outer.execute(insert.bind(["Eve", "Max"]).bind([1.5_f32, 2.0])).await?;
    let mut inner = outer.begin().await?;
    inner.execute("DELETE FROM people").await?;
    inner.rollback().await?;
    outer.commit().await?;
    query_scalar("SELECT count(*) FROM people").fetch_one(db).await
}

async fn copy(db: &mut PgConnection) -> Result<u64> {
    let mut copy = db.copy_in_raw("COPY people (name) FROM STDIN (FORMAT csv)").await?;
    copy.send(&b"Kim\nLou\n"[..]).await?;
    copy.finish().await
}

async fn run() -> Result<()> {
    let mut db = PgConnection::connect_with(&PgConnectOptions::new()).await?;
    for sql in DESCRIBED {
        say(sql, describe(&mut db, sql).await);
    }
    let sql = "SELECT name, height, tags FROM people WHERE id = ANY($1) ORDER BY id";
    say("rows", query_as::<_, (String, f32, Option<Vec<String>>)>(sql).bind([1, 2]).fetch_all(&mut db).await);
    say("error", db.execute(query("INSERT INTO people (id, name) VALUES ($1, 'Twin')").bind(1)).await);
    say("savepoint", savepoint(&mut db).await);
    say("copy", copy(&mut db).await);
    let migrator = Migrator::new(Path::new("migrations")).await?;
    say("migrate", migrator.run(&mut db).await);
    say("migrate again", migrator.run(&mut db).await);
    say("migrated", query_scalar::<_, String>("SELECT body FROM notes").fetch_all(&mut db).await);
    say("revert", migrator.undo(&mut db, 0).await);
    db.close().await
}

fn main() -> Result<()> {
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(run())
}
