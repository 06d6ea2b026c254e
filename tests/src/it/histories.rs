//! Snapshot isolation, judged by what clients saw: transactions append numbers to lists and read them, with flushes and kills
//! in between, and [`anomalies`] looks for what the isolation level forbids.

mod anomalies;

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use libtest_mimic::Trial;

use self::anomalies::{End, Level, Op, Transaction, find};
use crate::pg_client::{Answer, Client};
use crate::server::Server;
use crate::support::{Chance, Outcome, ensure, explained, seed, sized, trial};

/// The trials of this file.
pub(crate) fn trials(trials: &mut Vec<Trial>) {
    trials.push(trial("histories::anomalies_are_found", anomalies::are_found));
    trials.push(trial("histories::repeatable_read_is_snapshot_isolation", || histories(Level::RepeatableRead)));
    trials.push(trial("histories::read_committed_reads_what_is_committed", || histories(Level::ReadCommitted)));
}

const CLIENTS: u64 = 6;
const KEYS: u64 = 5;
/// Of each client in a round.
const TRANSACTIONS: usize = 30;

async fn histories(level: Level) -> Outcome {
    let folder = tempfile::tempdir()?;
    let data = folder.path().join("data");
    let mut chance = Chance(seed());
    let seed = chance.0;
    let mut committed = 0;
    let rounds = sized(2, 100);
    for round in 0..rounds {
        let ran = one_round(&data, &mut chance, level, round).await;
        committed += ran.map_err(|e| explained(format!("round {round}, SIGHTLINE_TEST_SEED={seed}"), &e))?;
    }
    // Else the rounds said nothing.
    ensure!(committed > 20 * rounds as usize, "only {committed} transactions were committed");
    Ok(())
}

/// Runs transactions on fresh lists, in every other round until the server is killed. Answers how many committed.
async fn one_round(data: &Path, chance: &mut Chance, level: Level, round: u64) -> Outcome<usize> {
    let mut server = Server::start(data, &[("SIGHTLINE_FLUSH_BYTES", "8KiB")])?;
    let mut client = server.connect().await?;
    let lists = (0..KEYS).map(|key| format!("({key}, '')")).collect::<Vec<_>>().join(", ");
    let create =
        format!("CREATE TABLE lists_{round} (key integer, items text); INSERT INTO lists_{round} VALUES {lists}");
    ensure!(!client.simple(&create).await?.iter().any(|a| matches!(a, Answer::Error(_))), "{create}");
    let mut clients = tokio::task::JoinSet::new();
    for number in 0..CLIENTS {
        let writer = Writer {
            client: server.connect().await?,
            chance: Chance(chance.below(u64::MAX)),
            table: format!("lists_{round}"),
            level,
            next: number << 32,
        };
        clients.spawn(writer.run());
    }
    if round % 2 == 1 {
        tokio::time::sleep(Duration::from_millis(200 + chance.below(1500))).await;
        server.kill();
    }
    let mut transactions = Vec::new();
    while let Some(done) = clients.join_next().await {
        transactions.extend(done??);
    }
    if round % 2 == 1 {
        server = Server::start(data, &[])?;
    }
    let mut client = server.connect().await?;
    let mut last = BTreeMap::new();
    for key in 0..KEYS {
        let list = read(&mut client, &format!("lists_{round}"), key).await?;
        last.insert(key, list.ok_or("the last read was refused")?);
    }
    find(&transactions, &last, level)?;
    let committed = transactions.iter().filter(|t| t.end == End::Committed).count();
    ensure!(server.stop()?.success(), "the server did not stop well");
    Ok(committed)
}

/// A client that appends and reads.
struct Writer {
    client: Client,
    chance: Chance,
    table: String,
    level: Level,
    /// No number is appended twice.
    next: u64,
}

impl Writer {
    async fn run(mut self) -> Outcome<Vec<Transaction>> {
        let mut done = Vec::new();
        while done.len() < TRANSACTIONS {
            let mut transaction = Transaction { ops: Vec::new(), end: End::Aborted };
            let ended = self.transaction(&mut transaction).await;
            done.push(transaction);
            if ended.is_err() {
                // The server is gone.
                break;
            }
        }
        Ok(done)
    }

    /// # Errors
    /// If the connection is lost; the transaction says what is known of it.
    async fn transaction(&mut self, transaction: &mut Transaction) -> std::io::Result<()> {
        let begin = format!("BEGIN ISOLATION LEVEL {}", self.level.name());
        self.client.simple(&begin).await?;
        for _ in 0..=self.chance.below(4) {
            let key = self.chance.below(KEYS);
            let op = match self.chance.below(2) {
                0 => read(&mut self.client, &self.table, key).await?.map(|list| Op::Read { key, list }),
                _ => {
                    self.next += 1;
                    let (table, value) = (&self.table, self.next);
                    let sql = format!("UPDATE {table} SET items = items || ' {value}' WHERE key = {key}");
                    let refused = matches!(self.client.simple(&sql).await?.pop(), Some(Answer::Error(_)));
                    (!refused).then_some(Op::Append { key, value })
                }
            };
            let Some(op) = op else {
                self.client.simple("ROLLBACK").await?;
                return Ok(());
            };
            transaction.ops.push(op);
        }
        if self.chance.below(10) == 0 {
            self.client.simple("ROLLBACK").await?;
            return Ok(());
        }
        transaction.end = End::Unknown;
        let answer = self.client.simple("COMMIT").await?.pop();
        transaction.end = match answer {
            Some(Answer::Done { tag }) if tag == "COMMIT" => End::Committed,
            Some(Answer::Error(fields)) if fields.code() == "40001" => End::Aborted,
            // A server on its way down has not said what became of it.
            _ => End::Unknown,
        };
        Ok(())
    }
}

/// A list; none if the statement was refused.
async fn read(client: &mut Client, table: &str, key: u64) -> std::io::Result<Option<Vec<u64>>> {
    let answer = client.simple(&format!("SELECT items FROM {table} WHERE key = {key}")).await?.pop();
    let Some(Answer::Rows { rows, .. }) = answer else { return Ok(None) };
    let items = rows.first().and_then(|row| row[0].as_deref()).unwrap_or("no such list");
    let numbers = items.split_whitespace().map(str::parse).collect::<Result<Vec<u64>, _>>();
    numbers.map(Some).map_err(std::io::Error::other)
}
