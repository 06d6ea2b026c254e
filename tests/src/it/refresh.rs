//! Incremental refreshes against their own queries: after any changes, flushes and compactions a materialized view or segment has just
//! the rows that its query answers, and old versions of a segment are what they were.

use libtest_mimic::Trial;

use crate::jobs::{DAY, START, Still};
use crate::support::{Chance, Outcome, ensure, ensure_eq, explained, seed, sized, trial};

/// The trials of this file.
pub(crate) fn trials(trials: &mut Vec<Trial>) {
    trials.push(trial("refresh::random_changes", || async {
        let seed = seed();
        random_changes(Chance(seed)).await.map_err(|e| explained(format!("SIGHTLINE_TEST_SEED={seed}"), &e))
    }));
    trials.push(trial("refresh::follows_commits_parents_and_time", triggers));
}

const VIEW: &str = "MATERIALIZED VIEW";
/// One query of each shape, with what it is made into and its columns.
const SHAPES: [(&str, &str, &str); 10] = [
    (VIEW, "city, n", "SELECT city, amount % 3 AS n FROM orders WHERE amount > 20"),
    (
        VIEW,
        "city, n, s, m",
        "SELECT city, count(*) AS n, sum(amount * 1.5) AS s, max(amount) AS m FROM orders GROUP BY city",
    ),
    (
        VIEW,
        "h, a, d",
        "SELECT date_trunc('hour', at) AS h, avg(amount) AS a, count(DISTINCT city) AS d FROM orders GROUP BY 1 HAVING count(*) > 3",
    ),
    (VIEW, "n, m", "SELECT count(*) AS n, min(amount) AS m FROM orders WHERE city = '北京'"),
    (VIEW, "w, n", "SELECT w, count(*) AS n FROM orders, hop(at, '1 hour', '3 hours') AS w GROUP BY w"),
    (VIEW, "city, id", "SELECT DISTINCT city, customer AS id FROM orders"),
    ("SEGMENT", "id", "SELECT id FROM customers WHERE score > 50"),
    ("SEGMENT", "id, score", "SELECT id, score FROM customers WHERE score % 2 = 0"),
    ("SEGMENT", "id", "SELECT DISTINCT customer AS id FROM orders WHERE amount > 80"),
    (
        "SEGMENT",
        "id, n",
        "SELECT c.id, count(o.id) AS n FROM customers c LEFT JOIN orders o ON o.customer = c.id GROUP BY c.id HAVING count(o.id) <> 2",
    ),
];

fn change(chance: &mut Chance) -> String {
    let (a, b) = (chance.below(1000), 3 + chance.below(7));
    match chance.below(9) {
        0..3 => format!(
            "INSERT INTO orders SELECT i, i * {b} % 40, (ARRAY['北京', 'Ulm', NULL])[1 + i % 3], i * 37 % 100, \
             timestamp '2026-01-01' + i % 17 * interval '25 minutes' FROM generate_series({a}, {a} + 20) AS g(i)"
        ),
        3 => format!("DELETE FROM orders WHERE (id + {a}) % {b} = 0"),
        4 => format!(
            "UPDATE orders SET amount = (amount + {a}) % 100, customer = (customer + 1) % 40 WHERE (id + {a}) % {b} = 0"
        ),
        5 => format!("DELETE FROM customers WHERE (id + {a}) % {b} = 0"),
        6 => format!(
            "INSERT INTO customers SELECT i, i * {a} % 100 FROM generate_series(0, 39, {b}) AS g(i) ON CONFLICT (id) DO UPDATE SET score = excluded.score"
        ),
        _ => format!("OPTIMIZE TABLE {}", if a % 2 == 0 { "orders" } else { "customers" }),
    }
}

async fn rows(still: &mut Still, columns: &str, from: &str) -> Outcome<String> {
    still
        .text(&format!(
            "SELECT string_agg(r, ' ' ORDER BY r) FROM (SELECT concat_ws(',', {columns}) AS r FROM {from} AS q) AS l"
        ))
        .await
}

async fn random_changes(mut chance: Chance) -> Outcome {
    let folder = tempfile::tempdir()?;
    let mut still = Still::open(folder.path(), START).await?;
    still.run("CREATE TABLE orders (id integer, customer integer, city text, amount integer, at timestamp); CREATE TABLE customers (id integer PRIMARY KEY, score integer)").await?;
    still.run("INSERT INTO customers SELECT i, i * 7 % 100 FROM generate_series(0, 39) AS g(i)").await?;
    for (n, (kind, _, query)) in SHAPES.iter().enumerate() {
        still
            .run(&format!(
                "CREATE {kind} r{n} {} REFRESH INCREMENTAL AS {query}",
                if *kind == VIEW { "" } else { "ON customers" }
            ))
            .await?;
    }
    let (rounds, mut incremental, mut versions) = (sized(8, 100), 0, Vec::new());
    for _ in 0..rounds {
        let changes = (0..=chance.below(5)).map(|_| change(&mut chance)).collect::<Vec<_>>();
        for sql in &changes {
            still.run(sql).await?;
        }
        for (n, (kind, columns, query)) in SHAPES.iter().enumerate() {
            still.run(&format!("REFRESH {kind} r{n}")).await?;
            let wanted = rows(&mut still, columns, &format!("({query})")).await?;
            ensure_eq!(rows(&mut still, columns, &format!("r{n}")).await?, wanted, "{query} after {changes:?}");
            if *kind != VIEW {
                versions.push((n, still.numbers(&format!("SELECT segment_version('r{n}')")).await?[0], wanted));
            }
        }
        let modes = "SELECT count(*) FROM (SELECT last_refresh_mode FROM sys.segments UNION ALL SELECT last_refresh_mode FROM sys.matviews_refresh) AS m(m)";
        incremental += still.numbers(&format!("{modes} WHERE m = 'incremental'")).await?[0];
    }
    // Maintenance that moves rows just then makes one a full one.
    ensure!(incremental * 10 >= rounds * SHAPES.len() as i64 * 9, "only {incremental} refreshes were incremental");
    for (n, version, wanted) in versions {
        ensure_eq!(
            rows(&mut still, SHAPES[n].1, &format!("segment('r{n}', {version})")).await?,
            wanted,
            "version {version} of r{n}"
        );
    }
    still.close().await
}

async fn triggers() -> Outcome {
    const SECOND: i64 = 1_000_000;
    let folder = tempfile::tempdir()?;
    let mut still = Still::open(folder.path(), START).await?;
    for sql in [
        "CREATE TABLE people (id integer PRIMARY KEY, seen timestamptz DEFAULT now(), rich boolean)",
        "CREATE SEGMENT rich ON people REFRESH ON CHANGE WITH (history = '1 day') WHERE rich",
        "CREATE SEGMENT lapsed ON people REFRESH ON CHANGE AND EVERY '1 day' WHERE seen < now() - interval '36 hours'",
        "CREATE SEGMENT lost ON people REFRESH AFTER rich, lapsed AS SELECT id FROM rich INTERSECT SELECT id FROM lapsed",
        "INSERT INTO people (id, rich) VALUES (1, true), (2, false)",
    ] {
        still.run(sql).await?;
    }
    let members = "SELECT string_agg(members::text, ' ' ORDER BY segment_id) FROM sys.segments";
    still.until(START + SECOND).await?;
    ensure_eq!(still.text(members).await?, "1 0 0", "after a commit");
    let runs = "SELECT count(*) FROM sys.job_runs WHERE name = 'rich'";
    still.run("OPTIMIZE TABLE people").await?;
    still.until(START + 3 * DAY).await?;
    ensure_eq!(still.numbers(runs).await?, [1], "a compaction is no change");
    ensure_eq!(still.text(members).await?, "1 2 1", "after three days");
    still.run("UPDATE people SET rich = true").await?;
    still.close().await?;
    let mut still = Still::open(folder.path(), START + 3 * DAY).await?;
    still.until(START + 3 * DAY + SECOND).await?;
    ensure_eq!(still.text(members).await?, "2 2 2", "a commit before a restart");
    ensure_eq!(still.numbers("SELECT count(*) FROM segment('rich', 1)").await?, [1], "the version before");
    let gone = still.numbers("SELECT count(*) FROM segment('rich', 0)").await;
    ensure!(format!("{gone:?}").contains("snapshot too old"), "behind its history: {gone:?}");
    still.close().await
}
