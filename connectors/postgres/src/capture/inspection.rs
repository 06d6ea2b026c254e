//! Inspects the source's catalog for the changes that the stream omits, and measures the log.

use sightline_connectors::database::RemoteColumn;
use sightline_connectors::failure::{Reaction, SCHEMA_CHANGED, choose_reaction};
use sightline_connectors::network::CONNECT_TIMEOUT;
use sightline_types::error::{Error, Result, SqlState};
use tokio::time::{Instant, timeout};

use super::baseline::Baseline;
use super::publication::{Published, list_published};
use super::slot;
use super::{Followed, INSPECTION_DELAY, INSPECTION_INTERVAL, SlotCapture, columns, report_schema_change};
use crate::connection::Connection;

const LOST_PARTITION_HINT: &str = "The option removed_partitions can keep or drop such rows without a pause.";
/// A table that is locked or altered meanwhile must not hold up the others. It is inspected again later.
const LOCK_TIMEOUT: &str = "SET LOCAL lock_timeout = '1s'";
const PASSING_CODES: [&str; 5] = ["55P03", "40P01", "42P01", "42703", "XX000"];

/// A difference between the catalog and the stream, which the log may explain once the stream has caught up.
#[derive(PartialEq)]
pub(super) enum Suspicion {
    Unpublished,
    /// A partition, or the table itself, has lost its old rows.
    Emptied {
        leaf: u32,
    },
    /// The stream announces other columns only with the table's next change.
    Altered(Vec<RemoteColumn>),
}

/// Each with its table's OID.
#[derive(Default)]
struct Findings {
    suspicions: Vec<(u32, Suspicion)>,
    failures: Vec<(u32, Error)>,
}

impl SlotCapture {
    pub(super) async fn inspect_source(&mut self) -> Result<()> {
        let suspects = self.suspects.take().map(|(suspects, _)| suspects).unwrap_or_default();
        let (context, server, spec, tables) = (&self.context, &self.server, &self.spec, &self.tables);
        let lookup = timeout(CONNECT_TIMEOUT, async move {
            let mut connection = Connection::open_lookup(context, server).await?;
            connection.query(LOCK_TIMEOUT).await?;
            let mut published = list_published(&mut connection, spec).await?;
            published.retain(|entry| tables.iter().any(|table| table.oid == entry.oid));
            let baseline = Baseline::load(&mut connection, spec, &published).await?;
            Ok::<_, Error>((published, baseline, connection))
        });
        let outcome = self.stream.keep_alive_during(lookup).await?;
        self.next_inspection = Instant::now() + INSPECTION_INTERVAL;
        let (published, mut baseline, mut connection) = match outcome {
            Ok(Ok(found)) => found,
            Ok(Err(error)) if error.code() == SqlState::UNDEFINED_OBJECT => return Err(error),
            // A server without a free connection can still stream. The next inspection tries again.
            Ok(Err(_)) | Err(_) => return Ok(()),
        };
        let comparison = async {
            let findings = compare_tables(&mut connection, &self.tables, &published, &self.baseline, &baseline).await?;
            Ok::<_, Error>((findings, slot::find_log_end(&mut connection).await?))
        };
        let (Findings { mut suspicions, failures }, log_end) = match self.stream.keep_alive_during(comparison).await? {
            Err(error) if PASSING_CODES.contains(&error.code().as_str()) => {
                self.next_inspection = Instant::now() + 5 * INSPECTION_DELAY;
                return Ok(());
            }
            outcome => outcome?,
        };
        self.stream.log_end = self.stream.log_end.max(log_end);
        failures.into_iter().for_each(|(oid, error)| self.detach_table(oid, error, false));
        let is_partitioned = |oid: u32| published.iter().any(|entry| entry.oid == oid && entry.is_partitioned);
        suspicions.retain(|(oid, suspicion)| {
            !(self.spec.keeps_removed_partitions
                && is_partitioned(*oid)
                && matches!(suspicion, Suspicion::Emptied { .. }))
        });
        for (oid, suspicion) in suspicions.iter().filter(|found| suspects.contains(found)) {
            self.confirm_suspicion(*oid, suspicion, is_partitioned(*oid)).await?;
        }
        if suspicions.iter().any(|found| !suspects.contains(found)) {
            self.suspects = Some((suspicions, log_end));
            return Ok(());
        }
        for table in &mut self.tables {
            if let Some(entry) = published.iter().find(|entry| entry.oid == table.oid) {
                table.complete_numbers(entry);
            }
        }
        baseline.retain_tables(|oid| self.tables.iter().any(|table| table.oid == oid));
        baseline.timeline = self.baseline.timeline;
        *self.edit_baseline() = baseline;
        Ok(())
    }

    async fn confirm_suspicion(&mut self, oid: u32, suspicion: &Suspicion, is_partitioned: bool) -> Result<()> {
        let Some(at) = self.tables.iter().position(|table| table.oid == oid) else { return Ok(()) };
        let report = |problem| report_schema_change(&self.tables[at].known.name, problem);
        match suspicion {
            Suspicion::Unpublished => self.detach_table(oid, report("is no longer published"), false),
            Suspicion::Emptied { leaf } if !self.baseline.is_used(oid, *leaf) => {}
            Suspicion::Emptied { .. } if is_partitioned => {
                let error = report("has a partition that was dropped, detached or truncated, which is not in the log");
                self.detach_table(oid, error.hint(LOST_PARTITION_HINT), true);
            }
            Suspicion::Emptied { .. } => {
                self.detach_table(oid, report("was rewritten, which may have changed its rows"), false);
            }
            Suspicion::Altered(columns) => {
                self.tables[at].is_bound = false;
                let outcome = Box::pin(self.follow_columns(at, Some(columns))).await;
                self.confine_failure(at, outcome)?;
                self.push_commit(self.position, None);
            }
        }
        Ok(())
    }
}

async fn compare_tables(
    connection: &mut Connection,
    tables: &[Followed],
    published: &[Published],
    before: &Baseline,
    now: &Baseline,
) -> Result<Findings> {
    let mut findings = Findings::default();
    connection.query("SAVEPOINT inspection").await?;
    for table in tables {
        let Some(entry) = published.iter().find(|entry| entry.oid == table.oid) else {
            findings.suspicions.push((table.oid, Suspicion::Unpublished));
            continue;
        };
        let lost = async {
            columns::check_published_key(table, entry)?;
            before.compare(connection, now, entry, table).await
        };
        match lost.await {
            Ok(leaves) => {
                let is_altered = !columns::are_same_columns(&table.known.columns, &entry.table.columns);
                let altered = is_altered.then(|| Suspicion::Altered(entry.table.columns.clone()));
                let found = leaves.into_iter().map(|leaf| Suspicion::Emptied { leaf }).chain(altered);
                findings.suspicions.extend(found.map(|suspicion| (table.oid, suspicion)));
            }
            Err(error) if error.code() == SCHEMA_CHANGED => findings.failures.push((table.oid, error)),
            Err(error) if choose_reaction(&error) == Reaction::Retry => return Err(error),
            Err(error) if PASSING_CODES.contains(&error.code().as_str()) => return Err(error),
            Err(error) => {
                findings.failures.push((table.oid, error));
                connection.query("ROLLBACK TO inspection").await?;
            }
        }
    }
    Ok(findings)
}
