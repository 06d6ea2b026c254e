//! Inspects the source's catalog for the changes that the stream omits, and measures the log.

use sightline_connectors::network::CONNECT_TIMEOUT;
use sightline_types::error::{Error, Result, SqlState};
use tokio::time::{Instant, timeout};

use super::baseline::Baseline;
use super::publication::{Published, list_published, match_tables};
use super::slot::{self, Lsn};
use super::{INSPECTION_INTERVAL, SlotCapture, columns, report_schema_change};
use crate::connection::Connection;

const LOST_PARTITION_HINT: &str = "Copy the tables again with ALTER SUBSCRIPTION … RESTART, or retain the partition's \
                                   rows with the option removed_partitions = 'keep'.";

impl SlotCapture {
    pub(super) async fn inspect_source(&mut self) -> Result<()> {
        let suspects = self.suspects.take().map(|(suspects, _)| suspects).unwrap_or_default();
        let (context, server, spec, tables) = (&self.context, &self.server, &self.spec, &self.tables);
        let lookup = timeout(CONNECT_TIMEOUT, async move {
            let mut connection = Connection::open_reader(context, server).await?;
            let published = match match_tables(list_published(&mut connection, spec).await?, tables) {
                Ok(published) => published,
                Err(error) => return Ok(Err(error)),
            };
            let baseline = Baseline::load(&mut connection, spec, &published).await?;
            Ok::<_, Error>(Ok((published, baseline, connection)))
        });
        let outcome = self.stream.keep_alive_during(lookup).await?;
        self.next_inspection = Instant::now() + INSPECTION_INTERVAL;
        let (published, baseline, mut connection) = match outcome {
            Ok(Ok(found)) => found?,
            Ok(Err(error)) if error.code() == SqlState::UNDEFINED_OBJECT => return Err(error),
            // A server without a free connection can still stream. The next inspection tries again.
            Ok(Err(_)) | Err(_) => return Ok(()),
        };
        self.check_published(&published)?;
        let comparison = async {
            let losses = self.baseline.compare(&mut connection, &baseline, &published, &self.tables).await?;
            Ok::<(_, Lsn), Error>((losses, slot::find_log_end(&mut connection).await?))
        };
        let (mut losses, log_end) = self.stream.keep_alive_during(comparison).await??;
        self.stream.log_end = self.stream.log_end.max(log_end);
        self.published = published;
        losses.retain(|(table, _)| !self.spec.keeps_removed_partitions || !self.published[*table].is_partitioned);
        let is_confirmed = |loss: &&(usize, u32)| suspects.contains(loss) && self.baseline.is_used(loss.0, loss.1);
        if let Some((table, _)) = losses.iter().find(is_confirmed) {
            return Err(report_loss(&self.published[*table]));
        }
        if losses.iter().any(|loss| !suspects.contains(loss)) {
            self.suspects = Some((losses, log_end));
            return Ok(());
        }
        *self.edit_baseline() = baseline;
        Ok(())
    }

    fn check_published(&self, published: &[Published]) -> Result<()> {
        for (now, before) in published.iter().zip(&self.published) {
            if now.oid != before.oid {
                return Err(report_schema_change(&now.table.name, "was replaced by another table"));
            }
            if now.row_filter != before.row_filter {
                return Err(report_schema_change(&now.table.name, "has a different row filter"));
            }
            columns::check_key(&before.table, &now.table.key)?;
        }
        Ok(())
    }
}

fn report_loss(published: &Published) -> Error {
    if !published.is_partitioned {
        return report_schema_change(&published.table.name, "was rewritten, which may have changed its rows");
    }
    let problem = "has a partition that was dropped, detached or truncated, which is not in the log";
    report_schema_change(&published.table.name, problem).hint(LOST_PARTITION_HINT)
}
