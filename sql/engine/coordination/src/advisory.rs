//! What the sessions of a tenant lock for each other (<https://www.postgresql.org/docs/15/explicit-locking.html>): numbers of
//! `pg_advisory_lock`, as migration tools take them so that only one of them runs, tables, entries of the catalog, and the
//! [`rows`] that a transaction changes or locks. Nobody who only reads waits for any of them.
//!
//! They are kept in memory and go with their session; those of a transaction go with its end. A request waits behind
//! those before it that exclude it, so that nobody starves. Whoever would wait for himself in the end, over however many
//! others, is told so at once (40P01).

pub mod rows;

use std::collections::{BTreeMap, HashMap, HashSet};
use std::fmt;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use sightline_macros::boxed;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TenantId;
use tokio::sync::oneshot;

/// The most locks of a tenant, each time that one is taken counted: about 5 MB.
const TENANT_MAX: usize = 1 << 15;
/// And of a node.
const LOCKS_MAX: usize = 8 * TENANT_MAX;

/// What is locked: one number of 64 bits, or two of 32, a table, or a row. The kinds never meet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Key {
    One(i64),
    Two(i32, i32),
    /// By its OID. Its writers share it.
    Table(u32),
    /// The queue for one row or key of the table with this OID.
    Row(u32, u64),
    /// Some [`rows`] of the table with this OID, by the ticket of their claim. Those who wait for the claim ask to share it.
    Rows(u32, u64),
    /// A definition or name that DDL changes or relies on, by its hash.
    Catalog(u64),
}

impl Key {
    /// `classid`, `objid` and `objsubid` of `pg_locks`, for numbers.
    pub fn shown(self) -> Option<(u32, u32, i32)> {
        match self {
            Key::One(n) => Some(((n >> 32) as u32, n as u32, 1)),
            Key::Two(a, b) => Some((a.cast_unsigned(), b.cast_unsigned(), 2)),
            Key::Table(_) | Key::Row(..) | Key::Rows(..) | Key::Catalog(_) => None,
        }
    }

    /// `locktype` of `pg_locks`.
    pub fn kind(self) -> &'static str {
        match self {
            Key::One(_) | Key::Two(..) => "advisory",
            Key::Table(_) => "relation",
            Key::Row(..) => "tuple",
            Key::Rows(..) => "transactionid",
            Key::Catalog(_) => "object",
        }
    }

    /// The table that it is, or is in.
    pub fn table(self) -> Option<u32> {
        match self {
            Key::Table(table) | Key::Row(table, _) | Key::Rows(table, _) => Some(table),
            Key::One(_) | Key::Two(..) | Key::Catalog(_) => None,
        }
    }
}

/// When a lock is released by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum LockScope {
    Session,
    Transaction,
}

/// Who wants what.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Request {
    /// The session.
    pub pid: i32,
    pub tenant: TenantId,
    pub key: Key,
    /// Others may share it.
    pub shared: bool,
    pub lasts: LockScope,
}

impl Request {
    fn place(&self) -> Place {
        (self.tenant, self.key)
    }

    /// Whether it and another that is held or wanted exclude each other.
    fn excludes(&self, pid: i32, shared: bool) -> bool {
        pid != self.pid && !(shared && self.shared)
    }
}

/// One row of `pg_locks`.
#[derive(Clone, Copy, Debug)]
pub struct Shown {
    pub request: Request,
    /// Since when it waits, microseconds since 1970; none if it is held.
    pub waits_since_us: Option<i64>,
}

/// The name of a lock's mode, as PostgreSQL has it.
pub fn mode(shared: bool) -> &'static str {
    if shared { "ShareLock" } else { "ExclusiveLock" }
}

type Place = (TenantId, Key);

/// All locks of a node.
#[derive(Debug, Default)]
pub struct Locks {
    state: Mutex<State>,
    /// How many are held: most statements have nothing to do with them.
    held: AtomicUsize,
    /// How many unique keys are claimed.
    keys: AtomicUsize,
}

#[derive(Debug, Default)]
struct State {
    locks: HashMap<Place, Lock>,
    /// By session.
    taken: HashMap<i32, Taken>,
    /// By session, what it waits for.
    waits: HashMap<i32, Vec<Request>>,
    next: u64,
    held: usize,
    held_by_tenant: HashMap<TenantId, usize>,
    /// How many rows of a table are locked.
    rows: HashMap<(TenantId, u32), usize>,
    claims: rows::Claims,
}

/// What a session has taken.
#[derive(Debug, Default)]
struct Taken {
    /// Until the session ends: how many times.
    lasting: HashMap<Request, usize>,
    /// Until the transaction ends, by ticket: later ones may be undone alone.
    passing: BTreeMap<u64, Request>,
}

#[derive(Debug, Default)]
struct Lock {
    held: Vec<Holder>,
    /// Oldest first.
    waiting: Vec<Waiter>,
}

/// A session that holds a lock, once for each mode.
#[derive(Clone, Copy, Debug)]
struct Holder {
    pid: i32,
    shared: bool,
    times: usize,
}

#[derive(Debug)]
struct Waiter {
    ticket: u64,
    request: Request,
    since_us: i64,
    /// Told when it holds the lock.
    granted: oneshot::Sender<()>,
}

impl Lock {
    fn holds(&self, pid: i32) -> bool {
        self.held.iter().any(|h| h.pid == pid)
    }

    fn held_as(&mut self, request: &Request) -> Option<usize> {
        self.held.iter().position(|h| (h.pid, h.shared) == (request.pid, request.shared))
    }

    /// The sessions that a request has to wait for, with `ahead` of those that wait.
    fn blockers<'a>(&'a self, request: &'a Request, ahead: usize) -> impl Iterator<Item = i32> + 'a {
        // Who holds it already need not queue, as others may wait for him.
        let ahead = if self.holds(request.pid) { 0 } else { ahead };
        let held = self.held.iter().map(|h| (h.pid, h.shared));
        let waiting = self.waiting[..ahead].iter().map(|w| (w.request.pid, w.request.shared));
        held.chain(waiting).filter(move |(pid, shared)| request.excludes(*pid, *shared)).map(|(pid, _)| pid)
    }
}

impl Taken {
    /// Takes out the locks of the transaction since a mark.
    fn since(&mut self, mark: u64) -> impl Iterator<Item = (Request, usize)> + use<> {
        self.passing.split_off(&(mark + 1)).into_values().map(|request| (request, 1))
    }
}

impl State {
    fn grant(&mut self, ticket: u64, request: Request) {
        let lock = self.locks.entry(request.place()).or_default();
        match lock.held_as(&request) {
            Some(at) => lock.held[at].times += 1,
            None => lock.held.push(Holder { pid: request.pid, shared: request.shared, times: 1 }),
        }
        let taken = self.taken.entry(request.pid).or_default();
        match request.lasts {
            LockScope::Session => *taken.lasting.entry(request).or_default() += 1,
            LockScope::Transaction => {
                taken.passing.insert(ticket, request);
            }
        }
        self.held += 1;
        *self.held_by_tenant.entry(request.tenant).or_default() += 1;
        if let Key::Row(table, _) = request.key {
            *self.rows.entry((request.tenant, table)).or_default() += 1;
        }
    }

    fn ticket(&mut self) -> u64 {
        self.next += 1;
        self.next
    }

    /// Takes the lock if nobody stands in the way, and answers whether it did.
    ///
    /// # Errors
    /// 53200 if there are too many.
    fn try_lock(&mut self, request: Request) -> Result<bool> {
        let of_tenant = self.held_by_tenant.get(&request.tenant).copied().unwrap_or_default();
        if of_tenant >= TENANT_MAX || self.held >= LOCKS_MAX {
            return Err(Error::new(SqlState::OUT_OF_MEMORY, "out of shared memory")
                .detail(format!("Sessions of this tenant hold {of_tenant} locks, those of all {}.", self.held)));
        }
        let lock = self.locks.get(&request.place());
        if lock.is_some_and(|l| l.blockers(&request, l.waiting.len()).next().is_some()) {
            return Ok(false);
        }
        let ticket = self.ticket();
        self.grant(ticket, request);
        Ok(true)
    }

    /// Releases a lock once; false if the session does not hold it.
    fn release(&mut self, ticket: u64, request: &Request) -> bool {
        let Some(taken) = self.taken.get_mut(&request.pid) else { return false };
        let released = match request.lasts {
            LockScope::Session => match taken.lasting.get_mut(request) {
                Some(1) => taken.lasting.remove(request).is_some(),
                Some(times) => {
                    *times -= 1;
                    true
                }
                None => false,
            },
            LockScope::Transaction => taken.passing.remove(&ticket).is_some(),
        };
        if released {
            self.give_back(request, 1);
        }
        released
    }

    /// Takes out of a session's locks what `chosen` does, and releases it.
    fn release_all<T: IntoIterator<Item = (Request, usize)>>(
        &mut self,
        pid: i32,
        chosen: impl FnOnce(&mut Taken) -> T,
    ) {
        let Some(taken) = self.taken.get_mut(&pid) else { return };
        for (request, times) in chosen(taken) {
            self.give_back(&request, times);
        }
    }

    /// Lets others have what a session had.
    fn give_back(&mut self, request: &Request, times: usize) {
        if let Some(lock) = self.locks.get_mut(&request.place())
            && let Some(at) = lock.held_as(request)
        {
            lock.held[at].times -= times;
            if lock.held[at].times == 0 {
                lock.held.swap_remove(at);
            }
        }
        self.held -= times;
        if let (Key::Rows(table, ticket), false) = (request.key, request.shared) {
            self.remove_claim((request.tenant, table), ticket);
        }
        if let Some(held) = self.held_by_tenant.get_mut(&request.tenant) {
            *held -= times;
            if *held == 0 {
                self.held_by_tenant.remove(&request.tenant);
            }
        }
        if let Key::Row(table, _) = request.key
            && let Some(rows) = self.rows.get_mut(&(request.tenant, table))
        {
            *rows -= times;
            if *rows == 0 {
                self.rows.remove(&(request.tenant, table));
            }
        }
        if self.taken.get(&request.pid).is_some_and(|t| t.lasting.is_empty() && t.passing.is_empty()) {
            self.taken.remove(&request.pid);
        }
        self.wake(request.place());
    }

    /// Grants a lock to those who wait and need not any more.
    fn wake(&mut self, place: Place) {
        let mut at = 0;
        while let Some(lock) = self.locks.get_mut(&place).filter(|l| at < l.waiting.len()) {
            if lock.blockers(&lock.waiting[at].request, at).next().is_some() {
                at += 1;
                continue;
            }
            let waiter = lock.waiting.remove(at);
            self.no_longer_waits(&waiter.request);
            self.grant(waiter.ticket, waiter.request);
            // Who has gone meanwhile gives it back.
            let _gone = waiter.granted.send(());
        }
        if self.locks.get(&place).is_some_and(|l| l.held.is_empty() && l.waiting.is_empty()) {
            self.locks.remove(&place);
        }
    }

    /// Whether only the order of a queue blocks a request. Waiting DDL must not turn the writers behind it into a deadlock.
    fn may_skip_queue(&self, request: &Request) -> bool {
        matches!(request.key, Key::Table(_) | Key::Catalog(_))
            && self.locks.get(&request.place()).is_some_and(|lock| lock.blockers(request, 0).next().is_none())
    }

    /// Moves a request to the front of its queue; false if it is not there.
    fn skip_queue(&mut self, request: &Request) -> bool {
        let Some(lock) = self.locks.get_mut(&request.place()) else { return false };
        let Some(at) = lock.waiting.iter().position(|waiter| waiter.request == *request) else { return false };
        lock.waiting[..=at].rotate_right(1);
        self.wake(request.place());
        true
    }

    fn no_longer_waits(&mut self, request: &Request) {
        let Some(waits) = self.waits.get_mut(&request.pid) else { return };
        if let Some(at) = waits.iter().position(|w| w.key == request.key && w.shared == request.shared) {
            waits.swap_remove(at);
        }
        if waits.is_empty() {
            self.waits.remove(&request.pid);
        }
    }

    /// The chain of those who wait for each other, if it leads from a request back to who makes it: each with whom he waits for.
    fn circle(&self, request: &Request) -> Option<Vec<(Request, i32)>> {
        let (mut chain, mut seen) = (Vec::new(), HashSet::new());
        self.leads(request, request.pid, &mut chain, &mut seen).then_some(chain)
    }

    fn leads(&self, request: &Request, to: i32, chain: &mut Vec<(Request, i32)>, seen: &mut HashSet<i32>) -> bool {
        let Some(lock) = self.locks.get(&request.place()) else { return false };
        let ahead = lock.waiting.iter().position(|w| w.request.pid == request.pid).unwrap_or(lock.waiting.len());
        for blocker in lock.blockers(request, ahead) {
            chain.push((*request, blocker));
            let mut next = self.waits.get(&blocker).into_iter().flatten();
            if blocker == to || (seen.insert(blocker) && next.any(|r| self.leads(r, to, chain, seen))) {
                return true;
            }
            chain.pop();
        }
        false
    }
}

impl Locks {
    /// Takes the lock if nobody stands in the way, and answers whether it did.
    ///
    /// # Errors
    /// 53200 if there are too many.
    pub fn try_lock(&self, request: Request) -> Result<bool> {
        self.with(|state| state.try_lock(request))
    }

    /// Takes the lock, and waits for it if it must. What is dropped before it is done holds nothing.
    ///
    /// # Errors
    /// 40P01 if it would wait for itself, 55P03 after `timeout`, 53200.
    #[boxed]
    pub async fn lock(&self, request: Request, timeout: Option<Duration>, now_us: i64) -> Result<()> {
        let asked: Result<Option<_>> = self.with(|state| {
            if state.try_lock(request)? {
                return Ok(None);
            }
            while let Some(circle) = state.circle(&request) {
                match circle.iter().find(|(queued, _)| state.may_skip_queue(queued)) {
                    Some((queued, _)) if *queued == request => {
                        let ticket = state.ticket();
                        state.grant(ticket, request);
                        return Ok(None);
                    }
                    Some((queued, _)) if state.skip_queue(queued) => {}
                    _ => return Err(deadlock(&circle)),
                }
            }
            let (ticket, (granted, receiver)) = (state.ticket(), oneshot::channel());
            state.waits.entry(request.pid).or_default().push(request);
            let lock = state.locks.entry(request.place()).or_default();
            let at = if lock.holds(request.pid) { 0 } else { lock.waiting.len() };
            lock.waiting.insert(at, Waiter { ticket, request, since_us: now_us, granted });
            Ok(Some((ticket, receiver)))
        });
        let Some((ticket, receiver)) = asked? else { return Ok(()) };
        let mut waiting = Waiting { locks: self, request, ticket, done: false };
        let late = || Error::new(SqlState::LOCK_NOT_AVAILABLE, "canceling statement due to lock timeout");
        let granted = match timeout {
            Some(timeout) => tokio::time::timeout(timeout, receiver).await.map_err(|_| late())?,
            None => receiver.await,
        };
        waiting.done = true;
        // Only the end of the session takes it out of the queue.
        granted.map_err(|_| Error::new(SqlState::ADMIN_SHUTDOWN, "the session has ended"))
    }

    /// Whether a session has what it would ask for.
    pub fn holds(&self, request: &Request) -> bool {
        let has = |h: &Holder| h.pid == request.pid && (!h.shared || request.shared);
        self.any() && self.state.lock().locks.get(&request.place()).is_some_and(|l| l.held.iter().any(has))
    }

    /// How many locks a session's transaction holds.
    pub fn count_held(&self, pid: i32) -> usize {
        self.state.lock().taken.get(&pid).map_or(0, |taken| taken.passing.len())
    }

    /// Whether a request would have to wait.
    pub fn is_taken(&self, request: &Request) -> bool {
        let blocked = |l: &Lock| l.blockers(request, l.waiting.len()).next().is_some();
        self.any() && self.state.lock().locks.get(&request.place()).is_some_and(blocked)
    }

    /// For how many rows of a table other sessions are first in the queue.
    pub fn rows_of_others(&self, tenant: TenantId, table: u32, pid: i32) -> usize {
        if !self.any() {
            return 0;
        }
        let state = self.state.lock();
        let all = state.rows.get(&(tenant, table)).copied().unwrap_or_default();
        let own = |r: &&Request| r.tenant == tenant && matches!(r.key, Key::Row(of, _) if of == table);
        let taken = state.taken.get(&pid).filter(|_| all > 0);
        all - taken.map_or(0, |taken| taken.passing.values().filter(own).count())
    }

    /// Releases a session's lock once; false if it does not hold it, or only until its transaction ends.
    pub fn unlock(&self, request: &Request) -> bool {
        self.with(|state| state.release(0, &Request { lasts: LockScope::Session, ..*request }))
    }

    /// Releases all locks that a session has taken for itself, not those of its transaction.
    pub fn unlock_all(&self, pid: i32) {
        if self.any() {
            self.with(|state| state.release_all(pid, |taken| std::mem::take(&mut taken.lasting)));
        }
    }

    /// Where a savepoint stands among the locks.
    pub fn mark(&self) -> u64 {
        self.state.lock().next
    }

    /// The transaction of a session has ended, or what it did since a [`mark`](Locks::mark).
    pub fn end_transaction(&self, pid: i32, mark: u64) {
        if self.any() {
            self.with(|state| state.release_all(pid, |taken| taken.since(mark)));
        }
    }

    /// A session has ended.
    pub fn leave(&self, pid: i32) {
        self.with(|state| {
            for request in state.waits.remove(&pid).unwrap_or_default() {
                if let Some(lock) = state.locks.get_mut(&request.place()) {
                    lock.waiting.retain(|w| w.request.pid != pid);
                }
                state.wake(request.place());
            }
            state.release_all(pid, |taken| taken.since(0));
            state.release_all(pid, |taken| std::mem::take(&mut taken.lasting));
        });
    }

    fn any(&self) -> bool {
        self.held.load(Ordering::Relaxed) > 0
    }

    fn with<T>(&self, work: impl FnOnce(&mut State) -> T) -> T {
        let mut state = self.state.lock();
        let done = work(&mut state);
        self.held.store(state.held, Ordering::Relaxed);
        self.keys.store(state.claims.keys, Ordering::Relaxed);
        done
    }

    /// Who a session waits for, for `pg_blocking_pids`, if it is of a tenant that `shown` is true of.
    pub fn blocking(&self, pid: i32, shown: impl Fn(TenantId) -> bool) -> Vec<i32> {
        let state = self.state.lock();
        let mut found = Vec::new();
        for request in state.waits.get(&pid).into_iter().flatten().filter(|r| shown(r.tenant)) {
            let Some(lock) = state.locks.get(&request.place()) else { continue };
            let ahead = lock.waiting.iter().position(|w| w.request.pid == pid).unwrap_or_default();
            found.extend(lock.blockers(request, ahead));
        }
        found.sort_unstable();
        found.dedup();
        found
    }

    /// All that are held or waited for, each once for each session and mode.
    pub fn all(&self) -> Vec<Shown> {
        let state = self.state.lock();
        let mut seen = HashSet::new();
        let held = state.taken.values().flat_map(|t| t.lasting.keys().chain(t.passing.values())).copied();
        let held = held.filter(|r| seen.insert((r.pid, r.place(), r.shared)));
        let held = held.map(|request| Shown { request, waits_since_us: None }).collect::<Vec<_>>();
        let waiting = state.locks.values().flat_map(|l| &l.waiting);
        let waiting = waiting.map(|w| Shown { request: w.request, waits_since_us: Some(w.since_us) });
        held.into_iter().chain(waiting).collect()
    }
}

/// A place in the queue, given up when it is dropped.
struct Waiting<'a> {
    locks: &'a Locks,
    request: Request,
    ticket: u64,
    done: bool,
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        if self.done {
            return;
        }
        self.locks.with(|state| {
            let place = self.request.place();
            if let Some(lock) = state.locks.get_mut(&place)
                && let Some(at) = lock.waiting.iter().position(|w| w.ticket == self.ticket)
            {
                lock.waiting.remove(at);
                state.no_longer_waits(&self.request);
                state.wake(place);
            } else {
                // It was granted a moment ago.
                state.release(self.ticket, &self.request);
            }
        });
    }
}

impl fmt::Display for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (mode, tenant) = (mode(self.shared), self.tenant);
        match (self.key.shown(), self.key) {
            (Some((class, object, kind)), _) => {
                write!(f, "{mode} on advisory lock [{tenant},{class},{object},{kind}]")
            }
            (None, Key::Row(table, _) | Key::Rows(table, _)) => {
                write!(f, "{mode} on a row of relation {table} of database {tenant}")
            }
            (None, Key::Catalog(_)) => write!(f, "{mode} on an object of database {tenant}"),
            (None, key) => {
                write!(f, "{mode} on relation {} of database {tenant}", key.table().unwrap_or_default())
            }
        }
    }
}

fn deadlock(circle: &[(Request, i32)]) -> Error {
    let line =
        |(r, blocker): &(Request, i32)| format!("Process {} waits for {r}; blocked by process {blocker}.", r.pid);
    Error::new(SqlState::DEADLOCK_DETECTED, "deadlock detected")
        .detail(circle.iter().map(line).collect::<Vec<_>>().join("\n"))
}

#[cfg(test)]
mod tests;
