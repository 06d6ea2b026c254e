//! A node's storage: opens the directory, hands out snapshots, runs flushes.

mod arrived;
mod cluster;
mod compute;
mod history;
mod leases;
mod oids;

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::thread::JoinHandle;
use std::time::Duration;

use arrow::array::{ArrayRef, RecordBatch};
use object_store::ObjectStore;
use parking_lot::Mutex;
use sightline_macros::boxed;
use sightline_parts::cluster::ledger::Ledger;
use sightline_parts::integrity::{Integrity, IntegrityReport};
use tokio::sync::mpsc::{Receiver, UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::{oneshot, watch};

use crate::ageing::journal::Run;
use crate::ageing::{Ager, DEFAULT_RATE, Request, Wish};
use crate::budget::{Budget, Holder, Sizes};
use crate::catalog::tenant::DEFAULT_TENANT;
use crate::catalog::{ColumnDef, MetaCatalog, RoleDef, TableDef, TenantDef};
use crate::checkpoint::Checkpoints;
use crate::clock::Clock;
use crate::cluster::parts::{ClusterParts, adopt_bucket, open_store};
use crate::cluster::{Identity, NodeId, not_held, offline};
use crate::column_cache::{self, ColumnCache};
use crate::command::{Applied, Command, Op, Outcome};
use crate::compute::Copies;
use crate::directory::{Directory, FORMAT_ALONE, no_room_to_spill, spare_bytes, sweep};
use crate::encryption::convert::open_directory;
use crate::encryption::{Encryption, Key};
use crate::error::{Error, Result, SqlState};
use crate::flush::Flusher;
use crate::hash::state_hash;
use crate::ids::{GroupId, Index, META_GROUP, RoleId, SUPERUSER, TableId, TenantId};
use crate::integrity::scrub::Scrubber;
use crate::keys::index::Indexes;
use crate::keys::{Finder, Found, KeySearch, Matches};
use crate::local::LocalLog;
use crate::log::Log;
use crate::metrics::Metrics;
use crate::mirror::Mirror;
use crate::moves::{has_moved, in_transit};
use crate::objects::cache::CacheCounts;
use crate::objects::owner::Ownership;
use crate::objects::traffic::TrafficCounts;
use crate::objects::{S3Options, S3Url, place};
use crate::parts::{Deleter, delete_all, deleter};
use crate::published::{Published, no_tenant};
use crate::snapshot::TableSnapshot;
use crate::store::Store;
use crate::table::moved::find_again;
use crate::table::{Deletes, PartMeta, PartStore};
use crate::writer::Writer;
use crate::writer::replicated::Pipeline;

pub use crate::snapshot::TenantSnapshot;
pub use crate::table::BulkWriter;

/// How to open a data directory.
#[derive(Clone, Debug)]
pub struct Options {
    pub data_dir: PathBuf,
    /// Hot bytes of one table from which it is flushed (64 MiB).
    pub flush_bytes: u64,
    /// Hot bytes of all tables from which the largest are flushed, and twice which writes wait (512 MiB, and at most an
    /// eighth of the memory).
    pub hot_bytes_max: u64,
    /// Bytes for everything that is counted.
    pub memory_limit: u64,
    /// The bucket that parts lie in; none for the data directory.
    pub parts: Option<(S3Url, S3Options)>,
    /// Bytes of parts in a bucket that are kept in the data directory once they were read (4 GiB); 0 for none.
    pub part_cache_bytes: u64,
    /// The most bytes of memory for decoded columns of parts; 0 for none. Unless it is said a third of the memory.
    pub column_cache_bytes: Option<u64>,
    /// Bytes of rows in memory that maintenance reads or writes in a second (128 MiB); 0 for as many as it can.
    pub maintenance_rate: u64,
    /// In a cluster, how long the file of a part stays after nothing lists or reads it (15 minutes).
    pub part_grace_period: Duration,
    /// Empty for no encryption. Any of them may open an encrypted directory, and the first encrypts a plain one.
    pub master_keys: Vec<Key>,
    /// Tests only: skips the sync of the log, to prove that the test of the sync can fail.
    pub unsafe_no_sync: bool,
}

impl Options {
    /// The usual numbers for this directory.
    pub fn new(data_dir: impl Into<PathBuf>) -> Options {
        Options {
            data_dir: data_dir.into(),
            flush_bytes: 64 << 20,
            hot_bytes_max: 512 << 20,
            memory_limit: 8 << 30,
            parts: None,
            part_cache_bytes: 4 << 30,
            column_cache_bytes: None,
            maintenance_rate: DEFAULT_RATE,
            part_grace_period: Duration::from_secs(15 * 60),
            master_keys: Vec::new(),
            unsafe_no_sync: false,
        }
    }
}

/// A node's storage.
pub struct Engine {
    clock: Arc<dyn Clock>,
    memory: Arc<Budget>,
    temporary: PathBuf,
    encryption: Option<Arc<Encryption>>,
    pub(crate) published: Arc<Published>,
    pub(crate) log: LocalLog,
    pub(crate) parts: PartStore,
    cluster_parts: Option<Arc<ClusterParts>>,
    /// Set on a compute node.
    pub(crate) copies: Option<Arc<Copies>>,
    finder: Finder,
    columns: Arc<ColumnCache>,
    flusher: Flusher,
    /// Asks for maintenance.
    requests: UnboundedSender<Request>,
    ager: Ager,
    scrub_interval: watch::Sender<Duration>,
    reserved_oids: oids::ReservedOids,
    background: Mutex<Background>,
}

/// What has to end before the directory is free again.
#[derive(Default)]
struct Background {
    writer: Option<JoinHandle<()>>,
    tasks: Vec<tokio::task::JoinHandle<()>>,
}

impl std::fmt::Debug for Engine {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Engine").field("published", &self.published).finish_non_exhaustive()
    }
}

impl Engine {
    /// Opens or makes the data directory, replays the log, sweeps orphans and starts the background flush.
    ///
    /// # Errors
    /// 55006 if another process has the directory, XX001 if it is damaged, 58030 and 53100 from the disk.
    #[boxed]
    pub async fn open(options: Options, clock: Arc<dyn Clock>) -> Result<Arc<Engine>> {
        Engine::start(options, clock, None).await
    }

    /// As [`open`](Engine::open), with every entry applied to a second store in `mirror_dir` as well, which is reopened at
    /// random. For tests: see [`check_mirror`](Engine::check_mirror).
    ///
    /// # Errors
    /// As for [`open`](Engine::open).
    #[boxed]
    pub async fn open_mirrored(
        options: Options,
        mirror_dir: PathBuf,
        clock: Arc<dyn Clock>,
        seed: u64,
    ) -> Result<Arc<Engine>> {
        Engine::start(options, clock, Some((mirror_dir, seed))).await
    }

    async fn start(options: Options, clock: Arc<dyn Clock>, mirror: Option<(PathBuf, u64)>) -> Result<Arc<Engine>> {
        let (deletes, deleted) = deleter();
        let opening = options.clone();
        let (memory, sizes) = (Budget::new(options.memory_limit), Sizes::new(options.memory_limit));
        memory.take(Holder::Store, sizes.store());
        let hot_bytes_max = options.hot_bytes_max.min(sizes.hot_rows);
        let ledger = Ledger::new(options.parts.is_none());
        let deleters = (deletes, Deleter::Ledger(ledger.clone()));
        let opened = tokio::task::spawn_blocking(move || open_blocking(&opening, deleters, mirror, sizes)).await;
        let (directory, store, mirror, identity) =
            opened.map_err(|e| Error::internal("opening failed").source(e))??;

        let parts = match &identity {
            Some(identity) => {
                let has_parts = listed_parts(&store).next().is_some();
                // No other node can have parts before the first has listed itself.
                if !has_parts && identity.node == NodeId::FIRST && store.group(META_GROUP).meta.cluster.nodes.is_empty()
                {
                    adopt_bucket(&options, &directory.path).await?;
                }
                open_store(&options, &directory.path, identity, &ledger, has_parts).await?
            }
            None => part_store(&options, &directory, &store).await?,
        };
        let mut parts = parts.with_memory(memory.clone());
        let damage_clock = clock.clone();
        parts.integrity = Arc::new(Integrity::new(&directory.path, &memory, Box::new(move || damage_clock.now_us())));
        let temporary = directory.temporary()?;
        let published = Arc::new(Published::new(&store.groups, memory.clone(), identity));
        parts = parts.with_catalog(Arc::<Published>::downgrade(&published));
        let encryption = store.hot.encryption.clone();
        if encryption.is_some() {
            parts = parts.with_encryption(Arc::<Published>::downgrade(&published));
        }
        let (sender, requests) = unbounded_channel();
        let log = LocalLog::new(sender, published.clone(), hot_bytes_max);
        let share =
            || ClusterParts::new(ledger, parts.clone(), log.clone(), published.clone(), options.part_grace_period);
        let cluster_parts = published.identity.is_some().then(share);
        let writer = Writer {
            store,
            mirror,
            published: published.clone(),
            requests,
            flush_bytes: options.flush_bytes,
            hot_bytes_max,
            broken: false,
            pipeline: Pipeline::default(),
            checkpoints: Checkpoints::default(),
            directory,
        };
        let writer = std::thread::Builder::new().name("log-writer".to_string()).spawn(move || writer.run())?;
        let flusher = Flusher {
            published: published.clone(),
            log: log.clone(),
            store: parts.clone(),
            clock: clock.clone(),
            flush_bytes: options.flush_bytes,
            hot_bytes_max,
            turn: Arc::default(),
        };
        let background = Mutex::new(Background { writer: Some(writer), tasks: Vec::new() });
        let ager = Ager::new(&flusher, options.memory_limit, options.maintenance_rate);
        let (requests, asked) = unbounded_channel();
        let columns_max = options.column_cache_bytes.unwrap_or(sizes.column_cache);
        // Columns are the first to make way.
        let (columns, wished) = ColumnCache::new(parts.clone(), memory.clone(), columns_max);
        let finder = Finder::new(parts.clone(), &memory);
        let engine = Arc::new(Engine {
            clock,
            memory,
            temporary,
            encryption,
            published,
            log,
            parts,
            cluster_parts,
            copies: None,
            finder,
            columns,
            flusher,
            requests,
            ager,
            scrub_interval: watch::Sender::default(),
            reserved_oids: oids::ReservedOids::default(),
            background,
        });
        if !engine.is_clustered() {
            engine.boot().await?;
        }
        engine.start_tasks(deleted, wished);
        engine.start_maintenance(asked, options.data_dir);
        Ok(engine)
    }

    /// The clock that commands take their time from.
    pub fn clock(&self) -> &Arc<dyn Clock> {
        &self.clock
    }

    /// The memory that everything of this node shares.
    pub fn memory(&self) -> &Arc<Budget> {
        &self.memory
    }

    /// Changes [`Options::maintenance_rate`].
    pub fn set_maintenance_rate(&self, bytes_per_second: u64) {
        self.ager.pace.set_rate(bytes_per_second);
    }

    /// Sets the period in which the scrub reads each part once. Zero, the initial value, turns it off.
    pub fn set_scrub_interval(&self, interval: Duration) {
        self.scrub_interval.send_if_modified(|current| std::mem::replace(current, interval) != interval);
    }

    /// What this node has scrubbed, and the damage that it has found.
    pub fn report_integrity(&self) -> IntegrityReport {
        self.parts.integrity.log.build_report()
    }

    /// Where statements may put what they have no memory for. Each start empties it.
    pub fn temporary(&self) -> &Path {
        &self.temporary
    }

    /// None unless the data directory is encrypted. Temporary files must then be encrypted too.
    pub fn encryption(&self) -> Option<&Arc<Encryption>> {
        self.encryption.as_ref()
    }

    /// Checks that the disk has room for so many bytes more of temporary files.
    ///
    /// # Errors
    /// 53100 if it has not.
    pub fn check_room(&self, bytes: u64) -> Result<()> {
        let spare = spare_bytes(&self.temporary);
        if spare.is_some_and(|spare| spare >= bytes) { Ok(()) } else { Err(no_room_to_spill()) }
    }

    /// The one door for changes.
    pub fn log(&self) -> Arc<dyn Log> {
        Arc::new(self.log.clone())
    }

    /// Proposes to the meta group.
    ///
    /// # Errors
    /// As for [`Log::propose`].
    #[boxed]
    pub async fn propose_meta(&self, ops: Vec<Op>) -> Result<Outcome> {
        self.log.propose(META_GROUP, self.meta_command(ops)).await
    }

    /// As [`propose_meta`](Engine::propose_meta), but `Stale` unless the catalog still has this [`MetaCatalog::version`].
    ///
    /// # Errors
    /// As for [`Log::propose`].
    #[boxed]
    pub async fn propose_meta_at(&self, version: u64, ops: Vec<Op>) -> Result<Outcome> {
        self.log.propose(META_GROUP, Command { catalog_version: Some(version), ..self.meta_command(ops) }).await
    }

    fn meta_command(&self, ops: Vec<Op>) -> Command {
        let base = *self.log.applied(META_GROUP).borrow();
        Command::new(None, self.clock.now_us(), base, ops)
    }

    /// Proposes to the group of the command's tenant, or to the meta group if it has none.
    ///
    /// # Errors
    /// As for [`Log::propose`]; 3D000 if there is no such tenant.
    #[boxed]
    pub async fn propose(&self, mut command: Command) -> Result<Outcome> {
        // Keeps clear of the OIDs of open transactions. A command for one version of the catalog may rely on its next OIDs.
        if let (Some(tenant), Some(_), None) = (command.tenant, &command.tenure, command.catalog_version) {
            self.assign_oids(tenant, &mut command.ops).map_err(Error::refusal)?;
        }
        let group = command.tenant.map_or(Ok(META_GROUP), |t| self.log.group(t))?;
        self.log.propose(group, command).await
    }

    /// Returns when the hot tier has room for more rows. A command that brings rows waits for it anyway; to wait here first
    /// is for those who may give up meanwhile.
    ///
    /// # Errors
    /// 53400 if that takes more than a minute.
    #[boxed]
    pub async fn room(&self) -> Result<()> {
        self.log.room().await
    }

    /// The meta group's catalog as it is now.
    pub fn meta(&self) -> Arc<MetaCatalog> {
        self.published.meta()
    }

    /// The tenant's state as it is now.
    ///
    /// # Errors
    /// 3D000 if there is no such tenant; 57P03 if only other nodes hold it, or if it is in transit.
    pub fn snapshot(&self, tenant: TenantId) -> Result<Arc<TenantSnapshot>> {
        self.published.tenant(tenant).ok_or_else(|| match self.meta().tenant(tenant) {
            Some(def) if !self.holds_group(def.group) => not_held(def.group),
            Some(_) if self.published.is_in_transit(tenant) || has_moved(&self.meta(), tenant) => in_transit(),
            _ => no_tenant(tenant),
        })
    }

    /// Whether this node has the group's state. That can change at any time, which [`homes`](Engine::homes) signals.
    pub fn holds_group(&self, group: GroupId) -> bool {
        self.published.homes.holds(group)
    }

    /// The group's voters and learners, ascending; up to a second old. A learner may not have received the group yet.
    pub fn list_holders(&self, group: GroupId) -> Vec<NodeId> {
        self.published.homes.holders(group).nodes
    }

    /// The store through which parts are read with checks.
    pub fn part_store(&self) -> &PartStore {
        &self.parts
    }

    /// Where parts lie; a [`PartMeta::path`] is a path in it. Its reads are not checked.
    pub fn objects(&self) -> Arc<dyn ObjectStore> {
        self.parts.objects.clone()
    }

    /// A writer of parts for a load too large for the hot tier. In a cluster only the current tenure can publish them.
    pub fn bulk_writer(&self, tenant: TenantId, table: Arc<TableDef>) -> BulkWriter {
        let tenure = self.group(tenant).ok().and_then(|group| self.homes().tenure(group));
        BulkWriter::new(self.parts.for_tenure(tenure.map(|tenure| tenure.origin())), tenant, table, self.clock.now_us())
    }

    /// Deletes parts of a bulk load that was finished and then not published, sooner or later.
    #[boxed]
    pub async fn discard(&self, parts: Vec<PartMeta>) {
        // Boxed: it is a large future in the midst of every statement that writes.
        Box::pin(self.parts.discard(parts)).await;
    }

    /// The bucket of parts, as the settings name it, if they lie in one.
    pub fn objects_url(&self) -> Option<String> {
        self.parts.bucket.as_ref().map(|b| b.url.to_string())
    }

    /// What went to the bucket of parts and came from it, if they lie in one.
    pub fn traffic(&self) -> Option<TrafficCounts> {
        self.parts.bucket.as_ref().map(|b| b.traffic.counts())
    }

    /// What the local copies of parts in a bucket were good for, if there are any.
    pub fn part_cache(&self) -> Option<CacheCounts> {
        self.parts.cache.as_ref().map(|c| c.counts())
    }

    /// Decoded columns of parts.
    pub fn columns(&self) -> &Arc<ColumnCache> {
        &self.columns
    }

    /// Rows of a table that were found in one state by where they are in a later one; none if all of them are where they
    /// were.
    ///
    /// # Errors
    /// 58030 from the store; XX001 if a part is damaged.
    #[boxed]
    pub async fn find_again(
        &self,
        before: &TenantSnapshot,
        now: &TenantSnapshot,
        table: TableId,
        rows: &Deletes,
    ) -> Result<Option<Deletes>> {
        match (before.tables.get(&table), now.tables.get(&table)) {
            (Some(before), Some(now)) => find_again(&self.parts, before, now, rows).await,
            _ => Ok(None),
        }
    }

    /// Whether a row of the table may have one of these keys, whose hashes are told as well; false is certain.
    ///
    /// # Errors
    /// 58030 from the store; XX001 if a part is damaged.
    #[boxed]
    pub async fn may_have_keys(
        &self,
        table: &TableSnapshot,
        search: &KeySearch,
        keys: &[ArrayRef],
        hashes: &[Option<u64>],
    ) -> Result<bool> {
        self.finder.may_have(table, search, keys, hashes).await
    }

    /// The row with this key: one row of the index's columns, none of them NULL, and of types whose equal values are equal to
    /// the last bit.
    ///
    /// # Errors
    /// As for [`may_have_keys`](Engine::may_have_keys).
    #[boxed]
    pub async fn row_by_key(
        &self,
        table: &TableSnapshot,
        search: &KeySearch,
        key: &[ArrayRef],
        columns: &[ColumnDef],
    ) -> Result<Found> {
        self.finder.row(table, search, key, columns).await
    }

    /// Returns the rows that have one of these keys, each once, and where they are stored. Equal keys must have equal bytes, and
    /// the table must have no uncommitted rows. The index need not be in the catalog.
    ///
    /// # Errors
    /// As for [`may_have_keys`](Engine::may_have_keys).
    #[boxed]
    pub async fn find_rows_by_keys(
        &self,
        table: &TableSnapshot,
        search: &KeySearch,
        keys: &[ArrayRef],
        columns: &[ColumnDef],
    ) -> Result<Matches> {
        self.finder.find_rows(table, search, keys, columns).await
    }

    /// Reads some columns of a few committed rows by their places. Returns none if there is no such row.
    ///
    /// # Errors
    /// As for [`may_have_keys`](Engine::may_have_keys).
    #[boxed]
    pub async fn read_rows(
        &self,
        table: &TableSnapshot,
        rows: &Deletes,
        columns: &[ColumnDef],
    ) -> Result<Option<RecordBatch>> {
        self.finder.read_rows(table, rows, columns).await
    }

    /// Moves all hot rows of the table to parts now.
    ///
    /// # Errors
    /// 3D000 or 42P01 if it is gone; those of the store.
    #[boxed]
    pub async fn flush(&self, tenant: TenantId, table: TableId) -> Result<()> {
        self.flusher.flush(tenant, table).await
    }

    /// Flushes the table, and writes its parts anew until nothing can be gained any more. Dropped before it is done, it ends
    /// soon; what was done by then stays.
    ///
    /// # Errors
    /// 3D000 or 42P01 if it is gone; those of the store.
    #[boxed]
    pub async fn optimize(&self, tenant: TenantId, table: TableId) -> Result<()> {
        let _urgency = self.ager.pace.hurry();
        self.ask(tenant, table, Wish::All).await
    }

    /// The sorted indexes of parts and hot rows.
    pub fn indexes(&self) -> &Indexes {
        &self.finder.indexes
    }

    /// Does now what maintenance would do to the table in time.
    ///
    /// # Errors
    /// As for [`optimize`](Engine::optimize).
    #[boxed]
    pub async fn vacuum(&self, tenant: TenantId, table: TableId) -> Result<()> {
        self.ask(tenant, table, Wish::Due).await
    }

    /// Flushes the table, and rewrites the parts that store its erased rows.
    ///
    /// # Errors
    /// As for [`optimize`](Engine::optimize).
    #[boxed]
    pub async fn purge_table(&self, tenant: TenantId, table: TableId) -> Result<()> {
        self.ask(tenant, table, Wish::Purge).await
    }

    /// Drops all rows of a partition, named as [`PartMeta::partition`]; false if there are none.
    ///
    /// # Errors
    /// As for [`optimize`](Engine::optimize).
    #[boxed]
    pub async fn drop_partition(&self, tenant: TenantId, table: TableId, partition: &str) -> Result<bool> {
        let (ager, partition) = (self.ager.clone(), partition.to_string());
        // To its end, whoever waits: a flush that is dropped leaves files.
        let dropped = tokio::spawn(async move { ager.drop_partition(tenant, table, &partition).await }).await;
        dropped.map_err(|e| Error::internal("dropping a partition failed").source(e))?
    }

    async fn ask(&self, tenant: TenantId, table: TableId, wish: Wish) -> Result<()> {
        let closed = || Error::new(SqlState::ADMIN_SHUTDOWN, "the storage is shut down");
        let (reply, answer) = oneshot::channel();
        self.requests.send(Request { tenant, table, wish, reply }).map_err(|_| closed())?;
        answer.await.map_err(|_| closed())?
    }

    /// What maintenance does and did lately, oldest first.
    pub fn maintenance(&self) -> Vec<Run> {
        self.published.journal.runs()
    }

    /// Makes everything applied so far durable in the hot store and forgets the log up to there, as happens by itself from
    /// time to time.
    ///
    /// # Errors
    /// 58030 or 53100 from the disk.
    #[boxed]
    pub async fn checkpoint(&self) -> Result<()> {
        self.flusher.cut_log().await
    }

    /// A hash of everything durable (catalog, rows, manifest) that two stores with the same log agree on. Waits for the
    /// writer, so it is for tests.
    ///
    /// # Errors
    /// 57P01 after [`close`](Engine::close).
    pub fn state_hash(&self) -> Result<u64> {
        self.log.call(|w| state_hash(&w.store.groups))?
    }

    /// Compares the second store of [`open_mirrored`](Engine::open_mirrored) with the first. Waits for the writer.
    ///
    /// # Errors
    /// XX000 if they differ, or what went wrong in it earlier.
    pub fn check_mirror(&self) -> Result<()> {
        let no_mirror = || Err(Error::internal("the engine has no mirror"));
        self.log.call(move |w| w.mirror.as_ref().map_or_else(no_mirror, |m| m.check(&w.store)))?
    }

    /// False once the log has failed: nothing can be written until a restart.
    pub fn is_writable(&self) -> bool {
        !self.published.read_only.load(Ordering::Relaxed)
    }

    /// How many bytes of the data directory's file system cannot be written any more, and how many it has; none if it does not tell.
    pub fn disk_bytes(&self) -> Option<(u64, u64)> {
        let disk = fs4::statvfs(self.temporary.parent()?).ok()?;
        Some((disk.total_space().saturating_sub(disk.available_space()), disk.total_space()))
    }

    /// Counters since the start, and what there is now.
    pub fn metrics(&self) -> Metrics {
        self.published.counters.metrics(self.published.tenant_metrics())
    }

    /// Stops background work and closes the files. Nothing acknowledged needs it, but the next start has less to replay.
    ///
    /// # Errors
    /// 58030 or 53100 from the disk; the files are closed all the same.
    #[boxed]
    pub async fn close(&self) -> Result<()> {
        let Background { writer, tasks } = std::mem::take(&mut *self.background.lock());
        let Some(writer) = writer else { return Ok(()) };
        for task in tasks {
            task.abort();
            // Aborted on purpose; it has nothing to report.
            drop(task.await);
        }
        let cut = self.flusher.cut_log().await;
        if let Some(owner) = self.find_ownership() {
            owner.release().await;
        }
        self.log.stop();
        let joined = tokio::task::spawn_blocking(move || writer.join()).await;
        match joined {
            Ok(Ok(())) => cut,
            Ok(Err(_)) | Err(_) => Err(Error::internal("the writer of the log had failed")),
        }
    }

    /// Counts the start, makes what the first one makes, and ends what a crash may have left half done.
    async fn boot(&self) -> Result<()> {
        expect_applied(self.propose_meta(vec![Op::Boot]).await?)?;
        if !self.meta().roles.values().any(|r| r.id == SUPERUSER) {
            expect_applied(self.propose_meta(vec![Op::CreateRole(superuser())]).await?)?;
        }
        if self.meta().tenants.is_empty() && self.meta().boots == 1 {
            expect_applied(self.propose_meta(vec![Op::CreateTenant(self.default_tenant())]).await?)?;
        }
        for tenant in self.meta().tenants.values() {
            if self.published.tenant(tenant.id).is_none() {
                self.propose_to(tenant.group, tenant.id, Op::InitTenant { owner: tenant.owner }).await?;
            }
        }
        self.revoke_reservations(None).await?;
        for tenant in self.published.tenants() {
            if self.meta().tenant(tenant.tenant).is_none() {
                self.propose_to(tenant.group, tenant.tenant, Op::PurgeTenant).await?;
            }
        }
        Ok(())
    }

    async fn propose_to(&self, group: GroupId, tenant: TenantId, op: Op) -> Result<Applied> {
        let command = Command::new(Some(tenant), self.clock.now_us(), Index(0), vec![op]);
        expect_applied(self.log.propose(group, command).await?)
    }

    fn default_tenant(&self) -> TenantDef {
        TenantDef {
            id: TenantId(0),
            name: DEFAULT_TENANT.to_string(),
            owner: SUPERUSER,
            group: GroupId(0),
            connection_limit: -1,
            settings: Vec::new(),
            created_at: self.clock.now_us(),
            comment: None,
            acl: None,
            no_connect: Vec::new(),
        }
    }

    fn find_ownership(&self) -> Option<Arc<Ownership>> {
        self.parts.bucket.as_ref()?.owner.clone()
    }

    fn start_tasks(&self, deleted: UnboundedReceiver<PartMeta>, wished: Receiver<column_cache::Wish>) {
        let mut background = self.background.lock();
        background.tasks.push(tokio::spawn(self.flusher.clone().run()));
        background.tasks.push(tokio::spawn(delete_all(self.parts.clone(), deleted)));
        background.tasks.extend(self.cluster_parts.clone().map(|parts| tokio::spawn(parts.run())));
        background.tasks.extend(self.find_ownership().map(|owner| tokio::spawn(owner.defend())));
        background.tasks.push(tokio::spawn(self.columns.clone().run(wished)));
    }

    fn start_maintenance(&self, asked: UnboundedReceiver<Request>, data_dir: PathBuf) {
        let (store, published, pace) = (self.parts.clone(), self.published.clone(), self.ager.pace.clone());
        let scrub = Scrubber { store, published, pace, data_dir }.run(self.scrub_interval.subscribe());
        self.background.lock().tasks.extend([tokio::spawn(self.ager.clone().run(asked)), tokio::spawn(scrub)]);
    }
}

impl Drop for Engine {
    /// As if the process were killed, but with the directory free for another one when it returns.
    fn drop(&mut self) {
        let background = self.background.get_mut();
        background.tasks.iter().for_each(tokio::task::JoinHandle::abort);
        self.log.stop();
        if let Some(writer) = background.writer.take()
            && writer.join().is_err()
        {
            tracing::error!("the writer of the log had failed");
        }
    }
}

type Opened = (Directory, Store, Option<Mirror>, Option<Identity>);

fn open_blocking(
    options: &Options,
    (alone, clustered): (Deleter, Deleter),
    mirror: Option<(PathBuf, u64)>,
    sizes: Sizes,
) -> Result<Opened> {
    let (directory, encryption) = open_directory(&options.data_dir, &options.master_keys, sizes)?;
    let identity = offline::read_identity(&directory)?;
    let deleter = if identity.is_some() { clustered } else { alone };
    let mut store =
        Store::open(&directory.path, directory.fresh, !options.unsafe_no_sync, Some(deleter), sizes, encryption)?;
    match &identity {
        Some(identity) => offline::convert(&directory, &mut store, identity)?,
        None => offline::check_alone(&directory, &store)?,
    }
    let mirror = mirror.map(|(dir, seed)| Mirror::open(&dir, seed)).transpose()?;
    if let Some(mirror) = &mirror {
        mirror.check(&store)?;
    }
    Ok((directory, store, mirror, identity))
}

pub(crate) fn listed_parts(store: &Store) -> impl Iterator<Item = &PartMeta> {
    let tables = store.groups.iter().flat_map(|g| g.tenants.values()).flat_map(|t| t.tables.values());
    tables.flat_map(|t| t.parts.iter().map(|p| &*p.meta))
}

/// Where the parts of the directory lie, checked and swept. A first start counts from now on.
async fn part_store(options: &Options, directory: &Directory, store: &Store) -> Result<PartStore> {
    let archives = store.groups.iter().flat_map(|g| g.tenants.values()).filter_map(|t| t.archive.as_ref());
    let waiting = archives.flat_map(|archive| archive.list_paths());
    let listed = listed_parts(store).map(|part| &part.path).chain(waiting).cloned().collect::<HashSet<_>>();
    let bucket = match &options.parts {
        Some((url, s3)) => Some(place::locate(&directory.path, url, s3).await?),
        None => None,
    };
    place::settle(&directory.path, bucket.as_ref(), !listed.is_empty()).await?;
    if directory.fresh {
        directory.set_format(FORMAT_ALONE)?;
    }
    let bucket = match bucket {
        Some(bucket) => {
            let ownership = Ownership::new(&directory.path, &bucket, NodeId::FIRST.0)?;
            Some(ownership.acquire(bucket, !listed.is_empty()).await?)
        }
        None => None,
    };
    let swept = match &bucket {
        Some(bucket) => place::sweep(bucket, &listed).await?,
        None => sweep(&directory.path, &listed)?,
    };
    if swept > 0 {
        tracing::info!(files = swept, "deleted files that nothing lists");
    }
    match bucket {
        Some(bucket) => PartStore::cached(bucket, &directory.path, options.part_cache_bytes),
        None => PartStore::local(&directory.path),
    }
}

fn superuser() -> RoleDef {
    RoleDef {
        id: RoleId(SUPERUSER.0),
        name: DEFAULT_TENANT.to_string(),
        superuser: true,
        login: true,
        create_role: true,
        create_db: true,
        connection_limit: -1,
        settings: Vec::new(),
        verifier: None,
        valid_until: None,
        comment: None,
        member_of: Vec::new(),
        admin_of: Vec::new(),
        inherit: true,
    }
}

fn expect_applied(outcome: Outcome) -> Result<Applied> {
    match outcome {
        Outcome::Applied(applied) => Ok(applied),
        Outcome::Conflict | Outcome::Moved | Outcome::Stale => {
            Err(Error::internal("a command of the start was refused"))
        }
    }
}

#[cfg(test)]
mod tests;
