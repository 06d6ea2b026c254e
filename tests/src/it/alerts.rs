//! Alerts in time, with real receivers, and under kills. What they say and refuse is in `tests/slt/watch`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use libtest_mimic::Trial;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

use crate::clients::{ask_of, python};
use crate::jobs::{START, Still};
use crate::server::{DATABASE, Server};
use crate::support::{Chance, Outcome, ensure, ensure_eq, explained, repository, seed, sized, trial};
use crate::wire::single;

/// The trials of this file.
pub(crate) fn trials(trials: &mut Vec<Trial>) {
    trials.push(trial("alerts::an_episode_by_the_clock", || episode("EVERY '1 minute' WITH (jitter = '0 s')")));
    trials.push(trial("alerts::an_episode_by_changes", || episode("ON CHANGE")));
    trials.push(trial("alerts::silences_end_and_recur", silences));
    trials.push(trial("alerts::real_receivers", receivers));
    trials.push(trial("alerts::kills_lose_and_double_nothing", || async {
        let seed = seed();
        kills(Chance(seed)).await.map_err(|e| explained(format!("SIGHTLINE_TEST_SEED={seed}"), &e))
    }));
}

const MINUTE: i64 = 60_000_000;
const LOOPBACK: (&str, &str) = ("SIGHTLINE_OUTBOUND_ALLOW", "127.0.0.1");
/// Each with the minute of its hour.
const NOTIFIED: &str = "SELECT string_agg(concat_ws(' ', extract(minute FROM created_at), event, nullif(status, 'queued')), ', ' ORDER BY created_at) FROM sys.notifications";

async fn episode(trigger: &'static str) -> Outcome {
    let folder = tempfile::tempdir()?;
    let mut still = Still::open(folder.path(), START).await?;
    still.run("CREATE TABLE t AS SELECT 0 AS x; CREATE CHANNEL c TYPE log").await?;
    let rule =
        "WHEN x > 1 THEN P1 WHEN x > 0 THEN P2 FOR '5 minutes' KEEP FIRING FOR '3 minutes' REPEAT EVERY '10 minutes'";
    still.run(&format!("CREATE ALERT a {trigger} {rule} NOTIFY c AS SELECT x FROM t")).await?;
    for (minute, x) in [(1, 1), (3, 0), (5, 1), (22, 2), (25, 0), (26, 2), (30, 0)] {
        // The change comes just before the evaluation of that minute, and a restart between the two.
        still.until(START + minute * MINUTE - 1).await?;
        still.run(&format!("UPDATE t SET x = {x}")).await?;
        still.close().await?;
        still = Still::open(folder.path(), START + minute * MINUTE).await?;
    }
    still.until(START + 55 * MINUTE).await?;
    // By the clock it was last seen true a minute before the change.
    let end = if trigger == "ON CHANGE" { 33 } else { 32 };
    ensure_eq!(
        still.text(NOTIFIED).await?,
        format!("10 firing, 20 repeat, 22 escalated, {end} resolved"),
        "notifications"
    );
    let states =
        "SELECT string_agg(to_state, ' ' ORDER BY at) || ' ' || count(DISTINCT episode_id) FROM sys.alert_history";
    ensure_eq!(
        still.text(states).await?,
        "pending ok pending firing firing recovering firing recovering resolved 2",
        "history"
    );
    ensure_eq!(still.numbers("SELECT count(*) FROM sys.alert_instances").await?, [0], "what is resolved is forgotten");
    still.close().await
}

async fn silences() -> Outcome {
    let folder = tempfile::tempdir()?;
    let mut still = Still::open(folder.path(), START).await?;
    still.run("CREATE CHANNEL c TYPE log").await?;
    still
        .run("CREATE ALERT a EVERY '1 minute' WITH (jitter = '0 s') REPEAT EVERY '20 minutes' NOTIFY c AS SELECT 1")
        .await?;
    still.run("SILENCE ALERT a FOR '5 minutes'; SILENCE ALERT ALL CRON '15 * * * *' FOR '15 minutes'").await?;
    still.until(START + 55 * MINUTE).await?;
    ensure_eq!(
        still.text(NOTIFIED).await?,
        "1 firing suppressed, 5 firing, 25 repeat suppressed, 30 firing, 50 repeat",
        "notifications"
    );
    still.close().await
}

/// `tests/receivers.py`; all its secrets have this word in them.
async fn receivers() -> Outcome {
    const SECRET: &str = "hunter2";
    let folder = tempfile::tempdir()?;
    let authority = folder.path().join("ca.pem").display().to_string();
    let server = Server::fresh_with(&[
        LOOPBACK,
        ("SSL_CERT_FILE", &authority),
        ("SIGHTLINE_METRICS_INTERVAL", "1s"),
        ("SIGHTLINE_LOG_MIN_DURATION_STATEMENT", "1ms"),
    ])?;
    let mut python = python()?;
    python.arg(repository().join("tests/receivers.py")).arg(authority);
    ask_of(&server, python).await?;
    let logged = server.logged()?;
    ensure!(logged.contains("to the log") && !logged.contains(SECRET), "the log: {logged}");
    let found = std::process::Command::new("grep").args(["-rl", SECRET]).arg(server.data()).output()?;
    ensure_eq!(String::from_utf8_lossy(&found.stdout), "", "files with a secret");
    Ok(())
}

/// The bodies that have come, by their Idempotency-Key.
type Received = Arc<Mutex<BTreeMap<String, BTreeSet<Vec<u8>>>>>;

async fn receive(socket: TcpStream, received: Received) -> Outcome {
    let (mut socket, mut head) = (BufReader::new(socket), String::new());
    while socket.read_line(&mut head).await? > 2 {}
    let header = |name| head.lines().find_map(|line| line.strip_prefix(name)).ok_or("the server has died");
    let mut body = vec![0; header("content-length: ")?.parse()?];
    socket.read_exact(&mut body).await?;
    let key = header("idempotency-key: ")?.to_string();
    received.lock()?.entry(key).or_default().insert(body);
    Ok(socket.write_all(b"HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n").await?)
}

/// Each new order fires once, leaves a ticket, and enters a segment and a sum.
const WATCHED: &str = "CREATE TABLE orders (id serial PRIMARY KEY); CREATE TABLE tickets (id integer); \
    CREATE SEGMENT everybody ON orders REFRESH ON CHANGE WHERE true; \
    CREATE MATERIALIZED VIEW total REFRESH INCREMENTAL ON CHANGE AS SELECT count(*) AS n FROM orders; \
    CREATE ALERT a ON CHANGE KEYED BY (id) NOTIFY c DO $$ INSERT INTO tickets SELECT id FROM alert_rows() $$ AS SELECT id FROM orders";
const PLACES: [&str; 5] = ["jobs::recorded", "jobs::worked", "jobs::ended", "outbox::recorded", "outbox::sent"];

async fn kills(mut chance: Chance) -> Outcome {
    let (folder, listener, received) =
        (tempfile::tempdir()?, TcpListener::bind("127.0.0.1:0").await?, Received::default());
    let (data, address, kept) = (folder.path().join("data"), listener.local_addr()?, received.clone());
    let receiver = tokio::spawn(async move {
        while let Ok((socket, _)) = listener.accept().await {
            tokio::spawn(receive(socket, kept.clone()));
        }
    });
    let mut server = Server::start(&data, &[LOOPBACK])?;
    server
        .driver(DATABASE)
        .await?
        .batch_execute(&format!("CREATE CHANNEL c TYPE webhook WITH (url = 'http://{address}/'); {WATCHED}"))
        .await?;
    for round in 0..sized(10, 100) {
        let client = server.driver(DATABASE).await?;
        let orders = if round % 2 == 0 {
            server.die_at(PLACES[round / 2 % PLACES.len()], 1 + chance.below(2)).map(|()| u64::MAX)?
        } else {
            2 + chance.below(4)
        };
        for _ in 0..orders {
            if client.batch_execute("INSERT INTO orders DEFAULT VALUES").await.is_err() {
                break;
            }
            tokio::time::sleep(Duration::from_millis(chance.below(300))).await;
        }
        server.kill();
        server = Server::start(&data, &[LOOPBACK])?;
    }
    let mut client = server.connect().await?;
    let orders = single(&mut client, "SELECT count(*) FROM orders").await?;
    let settled = format!(
        "SELECT least((SELECT n FROM total), (SELECT count(*) FROM everybody), (SELECT firing FROM sys.alerts)) >= {orders} AND queued = 0 FROM sys.channels"
    );
    while single(&mut client, &settled).await? != "t" {
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    for once_each in [
        "SELECT n FROM total",
        "SELECT count(*) FROM tickets HAVING count(*) = count(DISTINCT id)",
        "SELECT count(*) FROM sys.alert_history HAVING count(*) = count(DISTINCT fingerprint)",
        "SELECT count(*) FROM segment_changes('everybody', raw => true) HAVING count(*) = count(DISTINCT id)",
        "SELECT sum(jsonb_array_length(instances)) FROM sys.notifications WHERE status = 'delivered'",
    ] {
        ensure_eq!(single(&mut client, once_each).await?, orders, "{once_each}");
    }
    let ids = single(&mut client, "SELECT string_agg(notification_id, ' ' ORDER BY notification_id) FROM sys.notifications HAVING max(attempts) > 1").await?;
    receiver.abort();
    let received = received.lock()?;
    ensure_eq!(received.keys().cloned().collect::<Vec<_>>().join(" "), ids, "what has arrived");
    ensure!(received.values().all(|bodies| bodies.len() == 1), "a second attempt had other words");
    Ok(())
}
