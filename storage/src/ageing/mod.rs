//! Tables age well: small parts are joined, deleted rows go, sorted parts are kept apart, old rows are dropped.
//!
//! One task does it, one piece at a time on each node, with a share of the memory and at a pace that leaves the machine to others
//! ([`Pace`]). What is worth doing is decided by the manifest alone ([`choice`], [`retention`]); OPTIMIZE TABLE and VACUUM ask
//! for it, and are served first. Each piece ends in one command that holds or fails as a whole ([`compaction`]), so that a
//! crash leaves files that nothing lists, and no reader or writer is disturbed: snapshots keep their parts, and who deletes a
//! row that moved finds it again by its `_row`. In a cluster only a tenant's home decides and commits, each piece within one
//! tenure. With a bucket, it [deals](deal) the merging of parts to all nodes.

pub(crate) mod choice;
mod compaction;
mod deal;
pub mod journal;
mod overlap;
mod purge;
mod rekey;
mod remote;
mod retention;
mod rewrite;

use std::collections::{BTreeSet, HashMap, HashSet, VecDeque};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::mpsc::UnboundedReceiver;
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;

pub(crate) use sightline_budget::pace::{DEFAULT_RATE, Pace};

pub use self::remote::Workers;

use self::choice::{Group, Terms, Why, groups};
use self::compaction::Compaction;
use self::journal::Run;
use self::remote::{Remote, is_declined};
use self::retention::expired;
use self::rewrite::estimate_merge_bytes;
use crate::budget::{Hold, Holder, Sizes};
use crate::catalog::TableDef;
use crate::clock::Clock;
use crate::cluster::{NodeId, Tenure, all_groups};
use crate::command::{Command, Op, Outcome};
use crate::error::{Error, Result, SqlState};
use crate::flush::{Flusher, has_lost_tenure};
use crate::ids::{Index, META_GROUP, TableId, TenantId};
use crate::kv::hot::HotStore;
use crate::local::LocalLog;
use crate::log::Log;
use crate::parts::Part;
use crate::published::{Published, no_tenant};
use crate::snapshot::{TableSnapshot, TenantSnapshot};
use crate::table::{PartMeta, PartStore};
use sightline_parts::Cancel;

/// How often it is looked for what time alone makes due.
const TICK: Duration = Duration::from_secs(30);
/// How long a table rests after a failure, in microseconds.
const REST_US: i64 = 60_000_000;
/// How often memory is asked for while there is none.
const ROOM_TICK: Duration = Duration::from_millis(200);
/// How often a table is looked at for one request: more overlapping parts than fit into memory take several rounds.
const ROUNDS_MAX: usize = 100;

/// Does maintenance.
#[derive(Clone)]
pub(crate) struct Ager {
    published: Arc<Published>,
    log: LocalLog,
    store: PartStore,
    clock: Arc<dyn Clock>,
    flusher: Flusher,
    pub(crate) pace: Arc<Pace>,
    /// Bytes in memory of the rows of a part that it makes.
    part_bytes: u64,
    remote: Arc<Remote>,
}

/// What somebody waits for. Who no longer waits has cancelled it.
#[derive(Debug)]
pub(crate) struct Request {
    pub(crate) tenant: TenantId,
    pub(crate) table: TableId,
    pub(crate) wish: Wish,
    pub(crate) reply: Reply,
}

/// What is to be done with a table.
#[derive(Debug)]
pub(crate) enum Wish {
    /// What is due, now.
    Due,
    /// All that is worth anything, beginning with a flush.
    All,
    /// What it takes to remove its erased rows.
    Purge,
}

pub(crate) type Reply = oneshot::Sender<Result<()>>;

/// One piece of work.
enum Piece {
    Compact(Group, Index),
    /// Parts whose rows are older than the table keeps them.
    Expire(Vec<Arc<Part>>),
    /// Parts that somebody does not want any more.
    Drop(Vec<Arc<Part>>),
}

/// Who has started a piece of work.
#[derive(Clone, Default)]
struct Origin {
    /// True for a statement, false for the background task.
    is_awaited: bool,
    /// Ends the work. Only for a statement is that an error.
    withdrawn: CancellationToken,
}

type TableKey = (TenantId, TableId);

/// Tables that had a failure, and until when they are left alone.
type Resting = HashMap<TableKey, i64>;

/// A piece of work, and where it was found.
struct Task {
    tenure: Tenure,
    tenant: Arc<TenantSnapshot>,
    table: Arc<TableSnapshot>,
    piece: Piece,
    origin: Origin,
}

impl Task {
    fn new(
        tenure: &Tenure,
        tenant: &Arc<TenantSnapshot>,
        table: &Arc<TableSnapshot>,
        piece: Piece,
        origin: &Origin,
    ) -> Task {
        Task { tenure: tenure.clone(), tenant: tenant.clone(), table: table.clone(), piece, origin: origin.clone() }
    }

    fn key(&self) -> TableKey {
        (self.tenant.tenant, self.table.def.id)
    }

    fn is_abandoned(&self) -> bool {
        self.origin.withdrawn.is_cancelled() || self.tenure.closed.is_cancelled()
    }
}

impl Ager {
    /// With the flush's view of things, and a pace in bytes a second; 0 for none.
    pub(crate) fn new(flusher: &Flusher, memory_limit: u64, bytes_per_second: u64) -> Ager {
        Ager {
            published: flusher.published.clone(),
            log: flusher.log.clone(),
            store: flusher.store.clone(),
            clock: flusher.clock.clone(),
            flusher: flusher.clone(),
            pace: Arc::new(Pace::new(bytes_per_second)),
            part_bytes: Sizes::new(memory_limit).part,
            remote: Arc::default(),
        }
    }

    /// Lets other nodes merge parts. Only the first call has an effect.
    pub(crate) fn set_workers(&self, workers: Box<dyn Workers>) {
        self.remote.workers.get_or_init(|| workers);
    }

    /// Serves requests, and does what is due, until the task is aborted.
    pub(crate) async fn run(self, mut requests: UnboundedReceiver<Request>) {
        let (mut resting, mut last) = (Resting::new(), (TenantId(0), TableId(0)));
        let mut homes = self.published.homes.subscribe();
        let mut meta = self.log.applied(META_GROUP);
        let mut waiting = VecDeque::new();
        loop {
            if let Some(request) = waiting.pop_front().or_else(|| requests.try_recv().ok()) {
                self.serve(request).await;
                continue;
            }
            let now = self.clock.now_us();
            resting.retain(|_, until| *until > now);
            match self.due(&resting, last).await {
                Ok(tasks) if tasks.is_empty() => {}
                Ok(tasks) => {
                    last = tasks.last().map_or(last, Task::key);
                    let origins = Vec::from_iter(tasks.iter().map(|task| (task.key(), task.origin.clone())));
                    let mut work = pin!(self.deal_tasks(tasks));
                    let ended = loop {
                        tokio::select! {
                            ended = &mut work => break ended,
                            Some(request) = requests.recv() => {
                                // OPTIMIZE would write the same rows again.
                                let key = matches!(request.wish, Wish::All).then_some((request.tenant, request.table));
                                let same = origins.iter().filter(|(other, _)| Some(*other) == key);
                                same.for_each(|(_, origin)| origin.withdrawn.cancel());
                                waiting.push_back(request);
                            }
                        }
                    };
                    for (task, done) in ended {
                        match done {
                            Ok(true) => {}
                            Ok(false) if task.origin.withdrawn.is_cancelled() => {}
                            Err(_) if task.tenure.closed.is_cancelled() => {}
                            Ok(false) | Err(_) => drop(resting.insert(task.key(), now + REST_US)),
                        }
                    }
                    continue;
                }
                Err(e) => tracing::warn!(error = %e, "maintenance could not look for work; it will be tried again"),
            }
            tokio::select! {
                request = requests.recv() => match request {
                    Some(request) => self.serve(request).await,
                    None => return,
                },
                () = self.published.ageing_wanted.notified() => {}
                _ = homes.changed() => {}
                // Keys may have been rotated.
                Ok(()) = meta.changed(), if self.store.is_encrypted() => {}
                () = tokio::time::sleep(TICK) => {}
            }
        }
    }

    /// The first things to do, one for each node, beginning with the table after the last one.
    async fn due(&self, resting: &Resting, last: TableKey) -> Result<Vec<Task>> {
        let tenures = all_groups().map(|group| self.published.homes.open_tenure(group)).collect::<Vec<_>>();
        let tenants = self.published.tenants();
        let mut tables = Vec::new();
        for tenant in &tenants {
            let Some(tenure) = &tenures[tenant.group.0 as usize] else { continue };
            let cold = tenant
                .tables
                .iter()
                .filter(|(id, t)| !t.parts.is_empty() && !resting.contains_key(&(tenant.tenant, **id)));
            tables
                .extend(cold.map(|(id, table)| ((tenant.tenant, *id), tenure.clone(), tenant.clone(), table.clone())));
        }
        if tables.is_empty() {
            return Ok(Vec::new());
        }
        tables.sort_by_key(|(id, ..)| (*id <= last, *id));
        let (hot, now) = (self.hot().await?, self.clock.now_us());
        let (ager, damaged) = (self.clone(), self.store.integrity.log.list_damaged());
        let (compute_nodes, members) = self.list_workers();
        let nodes = 1 + compute_nodes.len() + members.len();
        let look = move || {
            let mut tasks = Vec::new();
            for (_, tenure, tenant, table) in tables {
                let found = pieces(&ager, &hot, &tenant, &table, now, None, &damaged)?.into_iter();
                let found = found.map(|piece| Task::new(&tenure, &tenant, &table, piece, &Origin::default()));
                tasks.extend(found.take(nodes - tasks.len()));
                if tasks.len() == nodes {
                    break;
                }
            }
            Ok(tasks)
        };
        let found = tokio::task::spawn_blocking(look).await;
        found.map_err(|e| Error::internal("looking for maintenance failed").source(e))?
    }

    async fn hot(&self) -> Result<Arc<HotStore>> {
        self.log.call_async(|w| w.store.hot.clone()).await
    }

    async fn serve(&self, request: Request) {
        let Request { tenant, table, wish, mut reply } = request;
        let origin = Origin { is_awaited: true, ..Origin::default() };
        let mut work = pin!(async {
            match wish {
                Wish::Purge => self.purge_table(tenant, table, &origin).await,
                Wish::Due | Wish::All => self.put_in_order(tenant, table, matches!(wish, Wish::All), &origin).await,
            }
        });
        let done = tokio::select! {
            done = &mut work => done,
            () = reply.closed() => {
                origin.withdrawn.cancel();
                work.await
            }
        };
        // Nobody may wait any more.
        drop(reply.send(done));
    }

    /// Does all that can be done to the parts that the table has now.
    async fn put_in_order(&self, tenant: TenantId, table: TableId, thorough: bool, origin: &Origin) -> Result<()> {
        let tenure = self.flusher.tenure(tenant)?;
        if thorough {
            self.flusher.flush(tenant, table).await?;
        }
        let start = self.published.tenant(tenant).ok_or_else(|| no_tenant(tenant))?;
        let parts = start.tables.get(&table).into_iter().flat_map(|t| t.parts.iter());
        let asked = Arc::new(parts.map(|p| p.meta.path.clone()).collect::<HashSet<_>>());
        let until = start.index;
        drop(start);
        for _ in 0..ROUNDS_MAX {
            let snapshot = self.published.tenant(tenant).ok_or_else(|| no_tenant(tenant))?;
            // Dropped meanwhile: nothing is left to be done.
            let Some(current) = snapshot.tables.get(&table) else { return Ok(()) };
            // Parts that came since are left to others, or this would not end while somebody writes.
            let parts = current.parts.iter().filter(|p| p.meta.last <= until).cloned().collect::<Vec<_>>();
            let seen = Arc::new(current.with_rows(parts, current.rows.clone(), current.next_row));
            let (hot, now, ager) = (self.hot().await?, self.clock.now_us(), self.clone());
            let (owner, looked_at) = (snapshot.clone(), seen.clone());
            let asked = asked.clone();
            let look = move || {
                let asked = thorough.then_some(&*asked);
                pieces(&ager, &hot, &owner, &looked_at, now, asked, &BTreeSet::new())
            };
            let found = tokio::task::spawn_blocking(look).await;
            let found = found.map_err(|e| Error::internal("looking for maintenance failed").source(e))??;
            if found.is_empty() {
                return Ok(());
            }
            let tasks = found.into_iter().map(|piece| Task::new(&tenure, &snapshot, &seen, piece, origin));
            self.deal_tasks(tasks.collect()).await.into_iter().try_for_each(|(_, done)| done.map(drop))?;
            if origin.withdrawn.is_cancelled() {
                return Err(canceled());
            }
        }
        Ok(())
    }

    /// Drops all parts of a partition; false if there are none. Rows that come meanwhile may stay. It needs no turn: what is
    /// made of the parts meanwhile comes too late.
    pub(crate) async fn drop_partition(&self, tenant: TenantId, table: TableId, name: &str) -> Result<bool> {
        let tenure = self.flusher.tenure(tenant)?;
        self.flusher.flush(tenant, table).await?;
        for _ in 0..ROUNDS_MAX {
            let snapshot = self.published.tenant(tenant).ok_or_else(|| no_tenant(tenant))?;
            let Some(current) = snapshot.tables.get(&table) else { return Ok(false) };
            let parts = current.parts.iter().filter(|p| p.meta.partition == name).cloned().collect::<Vec<_>>();
            if parts.is_empty() {
                return Ok(false);
            }
            if self.work(&Task::new(&tenure, &snapshot, current, Piece::Drop(parts), &Origin::default()), None).await? {
                return Ok(true);
            }
        }
        Err(Error::new(SqlState::SERIALIZATION_FAILURE, "could not drop the partition due to concurrent changes"))
    }

    /// Does one piece of work and tells the journal. False if others changed the parts meanwhile. A `worker` does the merging.
    async fn work(&self, task: &Task, worker: Option<NodeId>) -> Result<bool> {
        let Task { tenure, tenant, table, piece, origin: _ } = task;
        let (kind, parts) = match piece {
            Piece::Compact(group, _) if group.why == Why::Key => ("encryption", group.parts.clone()),
            Piece::Compact(group, _) if group.why == Why::Erased => ("erasure", group.parts.clone()),
            Piece::Compact(group, _) => ("compaction", group.parts.clone()),
            Piece::Expire(parts) => ("retention", parts.clone()),
            Piece::Drop(parts) => ("drop partition", parts.clone()),
        };
        let mut run = Run::new(kind, tenant.tenant, table.def.id, self.clock.now_us());
        (run.partition, run.worker) = (parts.first().map(|p| p.meta.partition.clone()), worker);
        (run.parts_in, run.bytes_in) = (parts.len() as u64, parts.iter().map(|p| p.meta.size).sum());
        let number = self.published.journal.begin(run);
        let done = match piece {
            Piece::Compact(group, forgotten) => self.compact(task, group.clone(), *forgotten, worker).await,
            // Only as long as the table is defined as it was when it was decided.
            Piece::Expire(parts) => {
                let version = Some(tenant.catalog.version);
                self.remove(tenure, tenant, table.def.id, parts, version).await.map(|outcome| (outcome, Vec::new()))
            }
            Piece::Drop(parts) => {
                self.remove(tenure, tenant, table.def.id, parts, None).await.map(|outcome| (outcome, Vec::new()))
            }
        };
        let counters = &self.published.counters;
        let rows_in = parts.iter().map(|p| p.meta.rows).sum::<u64>();
        match &done {
            Ok((Outcome::Applied(_), made)) => {
                counters.compactions.fetch_add(1, Ordering::Relaxed);
                counters.compacted_bytes.fetch_add(parts.iter().map(|p| p.meta.size).sum(), Ordering::Relaxed);
                let rows_dropped = rows_in.saturating_sub(made.iter().map(|p| p.rows).sum());
                let (tenant, table) = (tenant.tenant, table.def.id);
                tracing::debug!(%tenant, %table, kind, parts = parts.len(), made = made.len(), rows_dropped, "aged");
                self.published.journal.end(number, |run| {
                    (run.parts_out, run.bytes_out) = (made.len() as u64, made.iter().map(|p| p.size).sum());
                    (run.rows_dropped, run.ended_at) = (rows_dropped, Some(self.clock.now_us()));
                });
            }
            Ok((Outcome::Stale | Outcome::Moved | Outcome::Conflict, _)) => self.published.journal.forget(number),
            Err(e) if worker.is_some() && is_declined(e) => self.published.journal.forget(number),
            Err(e) => {
                if e.code() != SqlState::QUERY_CANCELED && !has_lost_tenure(e) {
                    // What has failed on another node is done here next.
                    counters.compaction_errors.fetch_add(u64::from(worker.is_none()), Ordering::Relaxed);
                    let (tenant, table) = (tenant.tenant, table.def.id);
                    let worker = worker.map(|node| node.0);
                    tracing::warn!(%tenant, %table, kind, worker, error = %e, "maintenance failed; it will be tried again");
                }
                self.published.journal.end(number, |run| {
                    (run.error, run.ended_at) = (Some(e.message().to_string()), Some(self.clock.now_us()));
                });
            }
        }
        done.map(|(outcome, _)| matches!(outcome, Outcome::Applied(_)))
    }

    async fn compact(
        &self,
        task: &Task,
        group: Group,
        forgotten: Index,
        worker: Option<NodeId>,
    ) -> Result<(Outcome, Vec<PartMeta>)> {
        let Task { tenure, tenant, table, piece: _, origin: Origin { is_awaited, withdrawn } } = task;
        if group.why == Why::Forgotten {
            return Ok((self.remove(tenure, tenant, table.def.id, &group.parts, None).await?, Vec::new()));
        }
        let cancel = Cancel::default();
        let compaction = Compaction {
            ager: self,
            tenure,
            store: self.store.for_tenure(Some(tenure.origin())),
            tenant: tenant.clone(),
            table: table.clone(),
            group,
            forgotten,
            cancel: cancel.clone(),
            withdrawn,
            worker,
        };
        let work = async {
            let held = match worker {
                Some(_) => Some(self.published.memory.hold(Holder::Maintenance, 0)),
                None if *is_awaited => Some(self.room(&cancel).await?),
                // If nobody waits for it, it does not wait either.
                None => self.share(),
            };
            let Some(mut held) = held else { return Ok((Outcome::Stale, Vec::new())) };
            // Of another node's merge, only the numbers of rows are read here, and only if some are deleted.
            let read = compaction.group.parts.iter().filter(|part| worker.is_none() || part.deletion.is_some());
            held.resize(held.bytes() + estimate_merge_bytes(read));
            compaction.run().await
        };
        let mut work = pin!(work);
        tokio::select! {
            done = &mut work => return done,
            () = withdrawn.cancelled() => {}
            () = tenure.closed.cancelled() => {}
        }
        // Not dropped: it has to clean up.
        cancel.store(true, Ordering::Relaxed);
        match work.await.map_err(|e| tenure.check().err().unwrap_or(e)) {
            Err(e) if !is_awaited && e.code() == SqlState::QUERY_CANCELED => Ok((Outcome::Stale, Vec::new())),
            done => done,
        }
    }

    /// Its share of the memory, if there is room.
    fn share(&self) -> Option<Hold> {
        self.published.memory.try_hold(Holder::Maintenance, self.part_bytes * 2)
    }

    /// Waits for its share of the memory: it has time.
    async fn room(&self, cancel: &Cancel) -> Result<Hold> {
        loop {
            if let Some(hold) = self.share() {
                return Ok(hold);
            }
            if cancel.load(Ordering::Relaxed) {
                return Err(canceled());
            }
            tokio::time::sleep(ROOM_TICK).await;
        }
    }

    /// Proposes that parts go, with all that is in them.
    async fn remove(
        &self,
        tenure: &Tenure,
        tenant: &TenantSnapshot,
        table: TableId,
        parts: &[Arc<Part>],
        catalog_version: Option<u64>,
    ) -> Result<Outcome> {
        let remove = parts.iter().map(|p| (p.meta.path.clone(), p.deleted_rows())).collect();
        let replace = Op::Replace { table, remove, add: Vec::new(), deleted: Vec::new() };
        let mut command = Command::new(Some(tenant.tenant), self.clock.now_us(), tenant.index, vec![replace]);
        command.catalog_version = catalog_version;
        self.log.propose(tenant.group, command.within(Some(tenure))).await
    }
}

fn canceled() -> Error {
    Error::new(SqlState::QUERY_CANCELED, "maintenance was canceled")
}

/// The last entry whose deleted rows the table's history no longer shows.
fn find_forgotten(hot: &HotStore, tenant: &TenantSnapshot, def: &TableDef, now_us: i64) -> Result<Index> {
    let change = hot.last_change((tenant.group, tenant.tenant, def.id), def.history.begins_us(now_us))?;
    Ok(change.map_or(Index(0), |change| Index(change.index)))
}

/// What there is to do in a table. `damaged` parts are not merged, so that they do not hold up the others.
fn pieces(
    ager: &Ager,
    hot: &HotStore,
    tenant: &TenantSnapshot,
    table: &TableSnapshot,
    now_us: i64,
    asked: Option<&HashSet<String>>,
    damaged: &BTreeSet<String>,
) -> Result<Vec<Piece>> {
    let old = expired(&table.def, &table.parts, now_us);
    if !old.is_empty() {
        return Ok(vec![Piece::Expire(old)]);
    }
    let forgotten = find_forgotten(hot, tenant, &table.def, now_us)?;
    let is_usable = |part: &&Arc<Part>| part.rows() == 0 || !damaged.contains(&part.meta.path);
    let parts = table.parts.iter().filter(is_usable).cloned().collect::<Vec<_>>();
    let terms = Terms { part_bytes: ager.part_bytes, forgotten, asked, may_shred: ager.store.may_shred() };
    let mut groups = groups(&table.def, &parts, &terms);
    // Last, because any other work gives its parts new keys too.
    if let Some(generation) = ager.store.choose_generation(tenant.tenant).filter(|_| groups.is_empty()) {
        let outdated =
            parts.into_iter().filter(|part| part.meta.needs_key(generation) && !damaged.contains(&part.meta.path));
        groups.extend(outdated.map(|part| Group { why: Why::Key, parts: vec![part] }));
    }
    Ok(groups.into_iter().map(|group| Piece::Compact(group, forgotten)).collect())
}
