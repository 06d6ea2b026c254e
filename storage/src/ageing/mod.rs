//! Tables age well: small parts are joined, deleted rows go, sorted parts are kept apart, old rows are dropped.
//!
//! One task does it, one piece at a time, with a share of the memory and at a pace that leaves the machine to others
//! ([`Pace`]). What is worth doing is decided by the manifest alone ([`choice`], [`retention`]); OPTIMIZE TABLE and VACUUM ask
//! for it, and are served first. Each piece ends in one command that holds or fails as a whole ([`compaction`]), so that a
//! crash leaves files that nothing lists, and no reader or writer is disturbed: snapshots keep their parts, and who deletes a
//! row that moved finds it again by its `_row`. In a cluster only a tenant's home does it, each piece within one tenure.

pub(crate) mod choice;
mod compaction;
pub mod journal;
mod overlap;
mod purge;
mod rekey;
mod retention;

use std::collections::{BTreeSet, HashMap, HashSet, VecDeque};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::mpsc::UnboundedReceiver;
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;

pub(crate) use sightline_budget::pace::{DEFAULT_RATE, Pace};

use self::choice::{Group, Terms, Why, groups};
use self::compaction::Compaction;
use self::journal::Run;
use self::retention::expired;
use crate::budget::{Hold, Holder, Sizes};
use crate::catalog::TableDef;
use crate::clock::Clock;
use crate::cluster::{Tenure, all_groups};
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
enum Origin<'a> {
    /// A statement, which waits for it.
    Request(&'a mut Reply),
    /// The background task. The token withdraws the work without an error.
    Background(CancellationToken),
}

/// Tables that had a failure, and until when they are left alone.
type Resting = HashMap<(TenantId, TableId), i64>;

/// Where a piece of work was found.
type Found = (Tenure, Arc<TenantSnapshot>, Arc<TableSnapshot>, Piece);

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
        }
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
                Ok(Some((tenure, tenant, table, piece))) => {
                    last = (tenant.tenant, table.def.id);
                    let withdrawn = CancellationToken::new();
                    let mut work =
                        pin!(self.work(&tenure, &tenant, &table, piece, Origin::Background(withdrawn.clone())));
                    let done = loop {
                        tokio::select! {
                            done = &mut work => break done,
                            Some(request) = requests.recv() => {
                                // OPTIMIZE would write the same rows again.
                                if matches!(request.wish, Wish::All) && (request.tenant, request.table) == last {
                                    withdrawn.cancel();
                                }
                                waiting.push_back(request);
                            }
                        }
                    };
                    match done {
                        Ok(true) => {}
                        Ok(false) if withdrawn.is_cancelled() => {}
                        Err(_) if tenure.closed.is_cancelled() => {}
                        Ok(false) | Err(_) => drop(resting.insert(last, now + REST_US)),
                    }
                    continue;
                }
                Ok(None) => {}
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

    /// The first thing to do, beginning with the table after the last one.
    async fn due(&self, resting: &Resting, last: (TenantId, TableId)) -> Result<Option<Found>> {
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
            return Ok(None);
        }
        tables.sort_by_key(|(id, ..)| (*id <= last, *id));
        let (hot, now) = (self.hot().await?, self.clock.now_us());
        let (ager, damaged) = (self.clone(), self.store.integrity.log.list_damaged());
        let look = move || {
            for (_, tenure, tenant, table) in tables {
                if let Some(piece) = pieces(&ager, &hot, &tenant, &table, now, None, &damaged)?.into_iter().next() {
                    return Ok(Some((tenure, tenant, table, piece)));
                }
            }
            Ok(None)
        };
        let found = tokio::task::spawn_blocking(look).await;
        found.map_err(|e| Error::internal("looking for maintenance failed").source(e))?
    }

    async fn hot(&self) -> Result<Arc<HotStore>> {
        self.log.call_async(|w| w.store.hot.clone()).await
    }

    async fn serve(&self, request: Request) {
        let Request { tenant, table, wish, mut reply } = request;
        let done = match wish {
            Wish::Purge => self.purge_table(tenant, table, &mut reply).await,
            Wish::Due | Wish::All => self.put_in_order(tenant, table, matches!(wish, Wish::All), &mut reply).await,
        };
        // Nobody may wait any more.
        drop(reply.send(done));
    }

    /// Does all that can be done to the parts that the table has now.
    async fn put_in_order(&self, tenant: TenantId, table: TableId, thorough: bool, reply: &mut Reply) -> Result<()> {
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
            for piece in found {
                self.work(&tenure, &snapshot, &seen, piece, Origin::Request(&mut *reply)).await?;
                if reply.is_closed() {
                    return Err(canceled());
                }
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
            let origin = Origin::Background(CancellationToken::new());
            if self.work(&tenure, &snapshot, current, Piece::Drop(parts), origin).await? {
                return Ok(true);
            }
        }
        Err(Error::new(SqlState::SERIALIZATION_FAILURE, "could not drop the partition due to concurrent changes"))
    }

    /// Does one piece of work and tells the journal. False if others changed the parts meanwhile.
    async fn work(
        &self,
        tenure: &Tenure,
        tenant: &Arc<TenantSnapshot>,
        table: &Arc<TableSnapshot>,
        piece: Piece,
        origin: Origin<'_>,
    ) -> Result<bool> {
        let (kind, parts) = match &piece {
            Piece::Compact(group, _) if group.why == Why::Key => ("encryption", group.parts.clone()),
            Piece::Compact(group, _) if group.why == Why::Erased => ("erasure", group.parts.clone()),
            Piece::Compact(group, _) => ("compaction", group.parts.clone()),
            Piece::Expire(parts) => ("retention", parts.clone()),
            Piece::Drop(parts) => ("drop partition", parts.clone()),
        };
        let mut run = Run::new(kind, tenant.tenant, table.def.id, self.clock.now_us());
        run.partition = parts.first().map(|p| p.meta.partition.clone());
        (run.parts_in, run.bytes_in) = (parts.len() as u64, parts.iter().map(|p| p.meta.size).sum());
        let number = self.published.journal.begin(run);
        let done = match piece {
            Piece::Compact(group, forgotten) => self.compact(tenure, tenant, table, group, forgotten, origin).await,
            // Only as long as the table is defined as it was when it was decided.
            Piece::Expire(parts) => {
                let version = Some(tenant.catalog.version);
                self.remove(tenure, tenant, table.def.id, &parts, version).await.map(|outcome| (outcome, Vec::new()))
            }
            Piece::Drop(parts) => {
                self.remove(tenure, tenant, table.def.id, &parts, None).await.map(|outcome| (outcome, Vec::new()))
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
            Err(e) => {
                if e.code() != SqlState::QUERY_CANCELED && !has_lost_tenure(e) {
                    counters.compaction_errors.fetch_add(1, Ordering::Relaxed);
                    let (tenant, table) = (tenant.tenant, table.def.id);
                    tracing::warn!(%tenant, %table, kind, error = %e, "maintenance failed; it will be tried again");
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
        tenure: &Tenure,
        tenant: &Arc<TenantSnapshot>,
        table: &Arc<TableSnapshot>,
        group: Group,
        forgotten: Index,
        origin: Origin<'_>,
    ) -> Result<(Outcome, Vec<PartMeta>)> {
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
        };
        let is_awaited = matches!(origin, Origin::Request(_));
        let work = async {
            // If nobody waits for it, it does not wait either.
            let held = if is_awaited { Some(self.room(&cancel).await?) } else { self.share() };
            let Some(mut held) = held else { return Ok((Outcome::Stale, Vec::new())) };
            held.resize(held.bytes() + compaction.bytes());
            compaction.run().await
        };
        let abandoned = async {
            match origin {
                Origin::Request(reply) => reply.closed().await,
                Origin::Background(withdrawn) => withdrawn.cancelled().await,
            }
        };
        let mut work = pin!(work);
        tokio::select! {
            done = &mut work => return done,
            () = abandoned => {}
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
