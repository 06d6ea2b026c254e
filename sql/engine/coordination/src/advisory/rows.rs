//! Row locks. A statement first finds the rows that it changes, and then locks all of them or none.
//!
//! The rows of one request are a *claim*: bitmaps of their positions, so a row costs at most a few bytes. Each claim is also one
//! entry of the lock table, [`Key::Rows`], which gives it queues, deadlock detection, timeouts and savepoints. New unique keys are
//! claimed by their hashes.

use std::collections::{HashMap, HashSet, VecDeque};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use sightline_macros::boxed;
use sightline_storage::engine::Engine;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_storage::table::Deletes;
use sightline_types::error::Result;
use sightline_types::ids::{TableId, TenantId};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::{Key, LockScope, Locks, Request, State};

/// A session with more claims on one table has them merged, as far as its savepoints allow.
const MERGE_FROM: usize = 8;
/// With more than this, only the innermost savepoint keeps claims apart.
const CLAIMS_MAX: usize = 64;
/// The most keys that a transaction claims in one table, and that a node remembers after their release. Others are checked only
/// at commit.
const KEYS_MAX: usize = 1 << 16;
/// The most claimed keys of a node: about 20 MB.
const NODE_KEYS_MAX: usize = 16 * KEYS_MAX;

type Table = (TenantId, u32);

/// Committed rows of one table, by their positions in a snapshot.
#[derive(Clone, Debug)]
pub struct RowSet {
    snapshot: Arc<TenantSnapshot>,
    /// Identifies the table's parts. Positions are comparable only if it is equal.
    layout: u64,
    rows: Deletes,
}

impl RowSet {
    /// Those of the rows that others can see in the committed state `snapshot`. None if there are no such rows.
    pub fn new(snapshot: &Arc<TenantSnapshot>, table: TableId, rows: &Deletes) -> Option<RowSet> {
        let parts = &snapshot.tables.get(&table)?.parts;
        let mut rows = rows.clone();
        rows.own.clear();
        rows.parts.retain(|path, _| parts.find(path).is_some());
        (!rows.is_empty()).then(|| RowSet { layout: hash_layout(snapshot, table), snapshot: snapshot.clone(), rows })
    }

    /// The same rows in a later snapshot.
    async fn relocate(&self, engine: &Engine, table: TableId, snapshot: &Arc<TenantSnapshot>) -> Result<RowSet> {
        let moved = engine.find_again(&self.snapshot, snapshot, table, &self.rows).await?;
        let rows = moved.unwrap_or_else(|| self.rows.clone());
        Ok(RowSet { snapshot: snapshot.clone(), layout: hash_layout(snapshot, table), rows })
    }

    /// Whether no commit since its snapshot has changed one of the rows.
    async fn is_current(&self, engine: &Engine, table: TableId) -> Result<bool> {
        let now = engine.snapshot(self.snapshot.tenant)?;
        let Some((before, after)) = self.snapshot.tables.get(&table).zip(now.tables.get(&table)) else {
            return Ok(false);
        };
        if Arc::ptr_eq(before, after) || before.changes() == after.changes() {
            return Ok(true);
        }
        let moved = engine.find_again(&self.snapshot, &now, table, &self.rows).await?;
        Ok(after.has_rows(moved.as_ref().unwrap_or(&self.rows)))
    }

    /// A number for the first row that both sets have.
    fn find_common(&self, other: &RowSet) -> Option<u64> {
        let (mine, theirs) = (&self.rows, &other.rows);
        if !mine.hot.is_disjoint(&theirs.hot) {
            return (&mine.hot & &theirs.hot).min();
        }
        mine.parts.iter().find_map(|(path, positions)| {
            let mut hasher = DefaultHasher::new();
            (path, (positions & theirs.parts.get(path)?).min()?).hash(&mut hasher);
            Some(hasher.finish())
        })
    }
}

fn hash_layout(snapshot: &TenantSnapshot, table: TableId) -> u64 {
    snapshot.tables.get(&table).map_or(0, |table| table.parts.hash_paths())
}

/// Who wants rows and keys of a table, and how.
#[derive(Clone, Copy, Debug)]
pub struct RowRequest<'a> {
    pub pid: i32,
    pub tenant: TenantId,
    pub table: TableId,
    /// FOR SHARE.
    pub shared: bool,
    /// The hashes of new unique keys, or of referenced ones.
    pub keys: &'a [u64],
    /// False if it only waits for others and takes nothing.
    pub holds: bool,
    /// The [mark](Locks::mark) of the innermost savepoint.
    pub savepoint: u64,
    /// The mark from before the statement took its snapshot.
    pub attempt: u64,
    /// Running the statement again would show it later commits.
    pub can_retry: bool,
    /// It lets a statement with priority go first.
    pub yields: bool,
}

/// Why rows were not locked.
#[derive(Debug)]
pub enum Obstacle {
    /// Another transaction holds one of them until `holder` is granted. Requests for the same row line up at `queue`.
    Locked { holder: Request, queue: Option<Request> },
    /// A transaction has changed one of them since the snapshot.
    Changed,
    /// Another statement has priority until the token is cancelled, or at the latest until this time.
    Preceded(CancellationToken, Instant),
}

#[derive(Debug)]
struct Claim {
    ticket: u64,
    pid: i32,
    shared: bool,
    rows: Option<RowSet>,
    keys: HashSet<u64>,
}

impl Claim {
    fn to_request(&self, (tenant, table): Table) -> Request {
        let key = Key::Rows(table, self.ticket);
        Request { pid: self.pid, tenant, key, shared: false, lasts: LockScope::Transaction }
    }

    /// Moves another claim's rows and keys into this one, unless their positions are not comparable.
    fn absorb(&mut self, other: &mut Claim) -> bool {
        match (&mut self.rows, other.rows.take()) {
            (Some(mine), Some(theirs)) if mine.layout != theirs.layout => {
                other.rows = Some(theirs);
                return false;
            }
            (Some(mine), Some(theirs)) => {
                mine.snapshot = theirs.snapshot;
                mine.rows.hot |= theirs.rows.hot;
                for (path, positions) in theirs.rows.parts {
                    *mine.rows.parts.entry(path).or_default() |= positions;
                }
            }
            (mine, theirs @ Some(_)) => *mine = theirs,
            (_, None) => {}
        }
        self.keys.extend(other.keys.drain());
        true
    }
}

/// The claims of a node.
#[derive(Debug, Default)]
pub(super) struct Claims {
    /// Oldest first.
    by_table: HashMap<Table, Vec<Claim>>,
    pub(super) keys: usize,
    /// The last keys that were released, with the mark of that moment: a statement that began before has not seen them.
    released: HashMap<u64, u64>,
    release_order: VecDeque<(u64, u64)>,
    priorities: HashMap<Table, (i32, CancellationToken, Instant)>,
}

enum Step {
    Granted,
    Refused(Obstacle),
    /// The claim with this ticket names its rows in an older layout.
    RelocateClaim(u64, RowSet),
    /// A claim has this newer layout.
    RelocateRequest(Arc<TenantSnapshot>),
}

impl State {
    /// Forgets the claim whose lock was released.
    pub(super) fn remove_claim(&mut self, table: Table, ticket: u64) {
        let mark = self.ticket();
        let Claims { by_table, keys, released, release_order, .. } = &mut self.claims;
        let Some(claims) = by_table.get_mut(&table) else { return };
        let Some(at) = claims.iter().position(|claim| claim.ticket == ticket) else { return };
        let claim = claims.remove(at);
        if claims.is_empty() {
            by_table.remove(&table);
        }
        *keys -= claim.keys.len();
        for key in claim.keys.into_iter().filter(|_| !claim.shared) {
            released.insert(key, mark);
            release_order.push_back((key, mark));
        }
        for (key, mark) in release_order.drain(..release_order.len().saturating_sub(KEYS_MAX)) {
            if released.get(&key) == Some(&mark) {
                released.remove(&key);
            }
        }
    }

    fn find_obstacle(&self, request: &RowRequest<'_>, rows: Option<&RowSet>) -> Option<Step> {
        let (pid, table) = (request.pid, (request.tenant, request.table.0));
        let claims = self.claims.by_table.get(&table).map_or(&[][..], Vec::as_slice);
        let own = || claims.iter().filter(move |claim| claim.pid == pid);
        if let Some(mine) = rows {
            if let Some((first, done, until)) = self.claims.priorities.get(&table)
                && (request.yields && *first != pid && *until > Instant::now() && own().next().is_none())
            {
                return Some(Step::Refused(Obstacle::Preceded(done.clone(), *until)));
            }
            let mut sets = claims.iter().filter_map(|claim| Some((claim.ticket, claim.rows.as_ref()?)));
            if let Some((ticket, theirs)) = sets.find(|(_, theirs)| theirs.layout != mine.layout) {
                return Some(match theirs.snapshot.index < mine.snapshot.index {
                    true => Step::RelocateClaim(ticket, theirs.clone()),
                    false => Step::RelocateRequest(theirs.snapshot.clone()),
                });
            }
        }
        let find_key = |claim: &Claim| request.keys.iter().copied().find(|key| claim.keys.contains(key));
        let find_row = |claim: &Claim| rows?.find_common(claim.rows.as_ref()?);
        for claim in claims.iter().filter(|claim| claim.pid != pid && !(claim.shared && request.shared)) {
            let Some(row) = find_row(claim).or_else(|| find_key(claim)) else { continue };
            let holder = Request { pid, shared: true, lasts: LockScope::Session, ..claim.to_request(table) };
            // A session that shares the row already must not queue behind those that wait for it.
            let queues = !request.shared && own().all(|claim| find_row(claim).is_none() && !claim.keys.contains(&row));
            let queue = queues.then(|| Request { pid, key: Key::Row(table.1, row), ..claim.to_request(table) });
            return Some(Step::Refused(Obstacle::Locked { holder, queue }));
        }
        let is_unseen = |key: &u64| self.claims.released.get(key).is_some_and(|mark| *mark > request.attempt);
        (request.can_retry && request.keys.iter().any(is_unseen)).then_some(Step::Refused(Obstacle::Changed))
    }

    fn claim(&mut self, request: &RowRequest<'_>, rows: Option<&RowSet>) -> Step {
        if let Some(step) = self.find_obstacle(request, rows) {
            return step;
        }
        if !request.holds {
            return Step::Granted;
        }
        self.merge_claims(request);
        let (pid, table) = (request.pid, (request.tenant, request.table.0));
        let own = self.claims.by_table.get(&table).into_iter().flatten().filter(|claim| claim.pid == pid);
        let own = own.collect::<Vec<_>>();
        let held = own.iter().map(|claim| claim.keys.len()).sum::<usize>();
        let room = KEYS_MAX.saturating_sub(held).min(NODE_KEYS_MAX.saturating_sub(self.claims.keys));
        let is_held = |key: &u64| own.iter().any(|claim| (request.shared || !claim.shared) && claim.keys.contains(key));
        let keys = request.keys.iter().copied().filter(|key| !is_held(key));
        let keys = keys.take(room).collect::<HashSet<_>>();
        if rows.is_some() || !keys.is_empty() {
            let claim = Claim { ticket: self.ticket(), pid, shared: request.shared, rows: rows.cloned(), keys };
            self.grant(claim.ticket, claim.to_request(table));
            self.claims.keys += claim.keys.len();
            self.claims.by_table.entry(table).or_default().push(claim);
        }
        Step::Granted
    }

    /// Merges claims of a session that are released together. Those who wait for the later one then find the earlier one.
    fn merge_claims(&mut self, request: &RowRequest<'_>) {
        let table = (request.tenant, request.table.0);
        let Some(claims) = self.claims.by_table.get_mut(&table) else { return };
        let own = claims.iter_mut().filter(|claim| claim.pid == request.pid).collect::<Vec<_>>();
        let count = own.len();
        if count < MERGE_FROM {
            return;
        }
        let (mut firsts, mut emptied) = (HashMap::<_, &mut Claim>::new(), Vec::new());
        for claim in own.into_iter().filter(|claim| claim.ticket > request.savepoint || count > CLAIMS_MAX) {
            let group = (claim.shared, claim.ticket > request.savepoint, claim.ticket > request.attempt);
            if firsts.get_mut(&group).is_some_and(|first| first.absorb(claim)) {
                emptied.push((claim.ticket, claim.to_request(table)));
            } else {
                firsts.insert(group, claim);
            }
        }
        for (ticket, lock) in emptied {
            self.release(ticket, &lock);
        }
    }

    /// Replaces the positions of a claim, unless it has changed since they were read.
    fn replace_rows(&mut self, table: Table, ticket: u64, old: &RowSet, new: RowSet) {
        let mut claims = self.claims.by_table.get_mut(&table).into_iter().flatten();
        let rows = claims.find(|claim| claim.ticket == ticket).and_then(|claim| claim.rows.as_mut());
        if let Some(rows) = rows.filter(|rows| rows.layout == old.layout && rows.rows == old.rows) {
            *rows = new;
        }
    }
}

impl Locks {
    /// Locks rows and keys until the transaction ends, without waiting. After [`Obstacle::Changed`] the caller releases what the
    /// attempt has taken.
    ///
    /// # Errors
    /// Those of reading parts, if maintenance has moved locked rows; 3D000 if the tenant is gone.
    #[boxed]
    pub async fn lock_rows(
        &self,
        engine: &Engine,
        request: RowRequest<'_>,
        mut rows: Option<RowSet>,
    ) -> Result<Option<Obstacle>> {
        let table = request.table;
        loop {
            let step = self.with(|state| state.claim(&request, rows.as_ref()));
            let Some(mine) = &rows else {
                return Ok(if let Step::Refused(obstacle) = step { Some(obstacle) } else { None });
            };
            match step {
                Step::Granted => return Ok((!mine.is_current(engine, table).await?).then_some(Obstacle::Changed)),
                Step::Refused(obstacle) => return Ok(Some(obstacle)),
                Step::RelocateClaim(ticket, old) => {
                    let new = old.relocate(engine, table, &mine.snapshot).await?;
                    self.with(|state| state.replace_rows((request.tenant, table.0), ticket, &old, new));
                }
                Step::RelocateRequest(snapshot) => rows = Some(mine.relocate(engine, table, &snapshot).await?),
            }
        }
    }

    /// Whether any session has claimed a new key.
    pub fn has_locked_keys(&self) -> bool {
        self.keys.load(Ordering::Relaxed) > 0
    }

    /// How many rows of a table other sessions have locked, at most.
    pub fn count_locked_rows(&self, tenant: TenantId, table: TableId, pid: i32) -> u64 {
        let state = self.state.lock();
        let claims = state.claims.by_table.get(&(tenant, table.0)).into_iter().flatten();
        claims.filter(|claim| claim.pid != pid).flat_map(|claim| &claim.rows).map(|set| set.rows.rows()).sum()
    }

    /// Makes new writers of a table wait for a session, unless another one has priority. The caller cancels the token after
    /// [`release_priority`](Locks::release_priority), which wakes them.
    pub fn take_priority(&self, table: (TenantId, TableId), pid: i32, until: Instant) -> Option<CancellationToken> {
        let (table, done) = ((table.0, table.1.0), CancellationToken::new());
        let priorities = &mut self.state.lock().claims.priorities;
        if priorities.get(&table).is_some_and(|(first, _, until)| *first != pid && *until > Instant::now()) {
            return None;
        }
        priorities.insert(table, (pid, done.clone(), until));
        Some(done)
    }

    /// Extends a session's priority. Returns false if another one has taken over.
    pub fn extend_priority(&self, table: (TenantId, TableId), pid: i32, until: Instant) -> bool {
        let mut state = self.state.lock();
        let own = state.claims.priorities.get_mut(&(table.0, table.1.0)).filter(|(first, ..)| *first == pid);
        own.map(|(.., end)| *end = until).is_some()
    }

    /// Ends a session's priority, unless another one has taken over.
    pub fn release_priority(&self, table: (TenantId, TableId), pid: i32) {
        let table = (table.0, table.1.0);
        let priorities = &mut self.state.lock().claims.priorities;
        if priorities.get(&table).is_some_and(|(first, ..)| *first == pid) {
            priorities.remove(&table);
        }
    }
}
