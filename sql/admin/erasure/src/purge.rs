//! Removes erased rows from the files of all nodes. The tenant's home drives it, for all erasures in [`Stage::Purging`]
//! at once.
//!
//! 1. Each table with erased rows is flushed, and the parts that store them are rewritten. Then the records that list
//!    those rows are removed.
//! 2. It waits until every archive has shipped the log up to here, since the tenant retains commands and parts for an
//!    archive that lags.
//! 3. It waits until every node has deleted the replaced parts, which older transactions may still read.
//! 4. Each node in turn truncates its log, compacts its hot store and cleans its cache.
//! 5. One command moves the erasures to [`Stage::Purged`].
//!
//! Only steps 1 and 5 record progress. After a crash, a failover or an error the purge starts over with the tables that
//! still have such records, and asks all nodes again; the requests are idempotent. A node that is down is not skipped,
//! since its disk still has the rows. Files are deleted, not overwritten.

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sightline_backup::list_lagging_archives;
use sightline_context::database::Database;
use sightline_context::stored::{decode_value, encode_value};
use sightline_macros::boxed;
use sightline_storage::cluster::{NodeId, Tenure};
use sightline_storage::command::Op;
use sightline_storage::failpoint;
use sightline_storage::records::{RecordKey, RecordKind};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{Index, META_GROUP, ObjectId, TableId, TenantId};

use crate::ledger::{Stage, advance_erasures, commit_records, list_pending};
use crate::worker::{Activity, Job};

/// The name under which the server registers [`serve_request`].
pub const SERVICE: &str = "erasure";
/// A node may have to compact gigabytes.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(3600);
const PAUSE_MIN: Duration = Duration::from_millis(50);
const PAUSE_MAX: Duration = Duration::from_secs(10);

/// Sent as JSON between nodes of different versions: variants and fields are never renamed.
#[derive(Clone, Copy, Serialize, Deserialize)]
enum Request {
    ListObsoleteParts { tenant: u32 },
    PurgeStores { tenant: u32, through: u64 },
}

/// Handles a request of a tenant's home.
///
/// # Errors
/// 57P03 without a majority; those of the disk and the bucket.
#[boxed]
pub async fn serve_request(database: &Database, request: &[u8]) -> Result<Bytes> {
    let (engine, request) = (&database.engine, decode_value(request)?);
    let (Request::ListObsoleteParts { tenant } | Request::PurgeStores { tenant, .. }) = request;
    engine.barrier(&[META_GROUP]).await?;
    let tenant = TenantId(tenant);
    let group = engine.meta().tenant(tenant).map_or_else(|| engine.group(tenant), |def| Ok(def.group))?;
    if engine.holds_group(group) {
        // A replica that lags would still list a replaced part as current, and so report nothing to wait for.
        engine.barrier(&[group]).await?;
    }
    Ok(match request {
        Request::ListObsoleteParts { .. } => encode_value(&engine.list_obsolete_parts(tenant).await?),
        Request::PurgeStores { through, .. } => {
            let _turn = Activity::of(database).compaction.lock().await;
            encode_value(&engine.purge_stores(tenant, Index(through)).await?)
        }
    })
}

/// Purges what has been removed so far. It can be dropped and started again at any point.
pub(crate) async fn purge_tenant(database: &Database, tenure: &Tenure, tenant: TenantId) -> Result<()> {
    let (engine, mut purge) = (&database.engine, Purge { database, tenant, pause: PAUSE_MIN });
    let (pending, erased) = {
        // A removal in progress still needs the erased rows, to find those that refer to them.
        let _turn = Activity::of(database).take_turn(tenant).await;
        let snapshot = engine.snapshot(tenant)?;
        // So does one that a crash has interrupted, and which has not got its turn yet. The next poll tries again.
        if !list_pending(&snapshot, |progress| progress.stage == Stage::Removing && !progress.is_searched)?.is_empty() {
            return Ok(());
        }
        // Both lists come from one snapshot, so the rows of each erasure that is marked as purged below are covered.
        let tables = snapshot.records.objects(RecordKind::Purge).filter(|table| *table != ObjectId(0));
        let erased = tables.flat_map(|table| snapshot.records.of(RecordKind::Purge, table)).map(|(key, _)| key.clone());
        (list_pending(&snapshot, |progress| progress.stage == Stage::Purging)?, Vec::from_iter(erased))
    };
    for records in erased.chunk_by(|a, b| a.object == b.object) {
        purge.report("rewriting parts".to_owned());
        purge.rewrite_table(tenure, records).await?;
    }
    let Some(first) = pending.get(..1) else { return Ok(()) };
    // An archive skips some entries of the log, so it might never confirm the newest index. Writing a progress record
    // back unchanged makes an entry that it does ship.
    let index = advance_erasures(database, tenure, tenant, first, |_| {}).await?;
    while let Some(location) = list_lagging_archives(&*engine.snapshot(tenant)?, index).pop() {
        purge.wait(format!("waiting for the archive in \"{location}\"; see sys.backups")).await;
    }
    // Read after the wait, so that it also covers the entries in which the archives released what they retained.
    let through = engine.snapshot(tenant)?.index.0;
    let nodes = BTreeSet::from_iter(engine.meta().cluster.present().map(|node| node.id).chain([engine.node()]));
    for node in &nodes {
        purge.wait_for_parts(*node).await?;
    }
    for node in nodes {
        purge.report(format!("compacting the stores of node {node}"));
        while !purge.ask_node(node, Request::PurgeStores { tenant: tenant.0, through }).await? {
            purge.wait(format!("node {node} is waiting for a lagging peer or a backup")).await;
        }
    }
    failpoint::pass("erasure::purged");
    advance_erasures(database, tenure, tenant, &pending, |progress| progress.stage = Stage::Purged).await.map(drop)
}

struct Purge<'a> {
    database: &'a Database,
    tenant: TenantId,
    pause: Duration,
}

impl Purge<'_> {
    fn report(&self, detail: String) {
        Activity::of(self.database).report(self.tenant, Job::Purge, Some(detail));
    }

    async fn wait(&mut self, reason: String) {
        self.report(reason);
        tokio::time::sleep(self.pause).await;
        self.pause = PAUSE_MAX.min(self.pause * 3 / 2);
    }

    /// `records` list erased rows of one table.
    async fn rewrite_table(&self, tenure: &Tenure, records: &[RecordKey]) -> Result<()> {
        match self.database.engine.purge_table(self.tenant, TableId(records[0].object.0)).await {
            // A dropped table has no parts to rewrite, but its records remain and must be removed.
            Err(error) if error.code() != SqlState::UNDEFINED_TABLE => return Err(error),
            Ok(()) | Err(_) => failpoint::pass("erasure::rewritten"),
        }
        // Only the records listed before the rewrite: it may have missed the rows of a later one.
        commit_records(self.database, tenure, self.tenant, |snapshot| {
            Ok(records.iter().map(|key| Op::PutRecord(snapshot.records.change(key.clone(), None))).collect())
        })
        .await
        .map(drop)
    }

    /// Waits until each file that is obsolete now has been deleted, or has turned out to be a new part.
    async fn wait_for_parts(&mut self, node: NodeId) -> Result<()> {
        let request = Request::ListObsoleteParts { tenant: self.tenant.0 };
        let mut paths: BTreeSet<String> = self.ask_node(node, request).await?;
        while !paths.is_empty() {
            self.wait(format!(
                "waiting for node {node} to delete old parts, which transactions may still read: {}",
                paths.len()
            ))
            .await;
            // Files that became obsolete later are ignored, or a busy tenant would never finish.
            paths = &paths & &self.ask_node(node, request).await?;
        }
        Ok(())
    }

    async fn ask_node<T: DeserializeOwned>(&self, node: NodeId, request: Request) -> Result<T> {
        let (engine, request) = (&self.database.engine, encode_value(&request));
        let answer = match engine.agreement().filter(|_| node != engine.node()) {
            Some(agreement) => tokio::time::timeout(ANSWER_TIMEOUT, agreement.call(node, SERVICE, request))
                .await
                .unwrap_or_else(|_| Err(Error::new(SqlState::CONNECTION_FAILURE, "no answer"))),
            None => serve_request(self.database, &request).await,
        };
        let name_node =
            |error: Error| Error::new(error.code(), format!("could not purge node {node}: {}", error.message()));
        decode_value(&answer.map_err(name_node)?)
    }
}
