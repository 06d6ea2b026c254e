//! Measures what a session uses, and charges it to an [`Account`], which may refuse it.

use std::any::Any;
use std::fmt::Debug;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::future::BoxFuture;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
pub use sightline_scan::meter::{ReadMeter, estimate_batch_bytes};
use sightline_storage::command::Op;
use sightline_types::error::{Error, Result};
use sightline_types::ids::{RoleId, TenantId};
use tokio::time::Instant;

use crate::answer::Notice;
use crate::database::Database;
use crate::links;
use crate::login::Login;

/// How often a statement with a limit on its time is charged.
const TIME_CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// What is counted. Names and order are stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Metric {
    Requests,
    Queries,
    /// In microseconds.
    ExecutionTime,
    ReadBytes,
    WrittenBytes,
    ResultBytes,
    Notifications,
}

/// How a statement counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Weight {
    /// It is never refused, so that a session can always end its transaction.
    Free,
    Request,
    /// A request that reads or writes rows.
    Query,
}

/// What has a limit on its size.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Size {
    Request,
    /// The parts of one load that is not committed yet.
    Load,
}

/// The right to run a query, until it is dropped.
pub type QuerySlot = Box<dyn Any + Send + Sync>;

/// The usage and the limits of one login role in one tenant. Errors are 53400 unless stated.
pub trait Account: Debug + Send + Sync {
    /// Counts a statement and returns its warnings; none if another node must decide.
    fn try_admit(&self, weight: Weight) -> Result<Option<Vec<Notice>>>;

    /// As [`try_admit`](Account::try_admit), by the tenant's home; 57P03 if there is none.
    fn admit_at_home(&self, weight: Weight) -> BoxFuture<'_, Result<Vec<Notice>>>;

    /// Counts all of an amount, or refuses all of it. With zero it only checks that something is left.
    fn charge(&self, metric: Metric, amount: u64) -> Result<()>;

    /// Counts what has been used already.
    fn record(&self, metric: Metric, amount: u64);

    fn has_limit(&self, metric: Metric) -> bool;

    fn check_size(&self, size: Size, bytes: &dyn Fn() -> u64) -> Result<()>;

    /// Checks the storage that a commit takes, and charges its notifications.
    fn admit_commit(&self, ops: &[Op]) -> Result<()>;

    /// Waits until a query may run; none if their number has no limit.
    fn request_slot(&self) -> Option<BoxFuture<'_, Result<QuerySlot>>>;

    /// Whether it has budgets that another node holds.
    fn is_leased(&self) -> bool;

    /// Reports to that node, if the lease is used up.
    fn renew_lease(&self) -> BoxFuture<'_, Result<()>>;

    /// The account of those sessions of the role that have this key and these claims; none if it is this one.
    fn open_client(&self, _database: &Database, _login: &Login) -> Option<Arc<dyn Account>> {
        None
    }
}

/// Returns the account of a login role.
pub struct AccountOpener(pub fn(&Database, TenantId, RoleId) -> Arc<dyn Account>);

/// The meter of one session. Without an account it counts nothing.
#[derive(Debug)]
pub struct Meter {
    account: OnceLock<Arc<dyn Account>>,
    created: Instant,
    /// Microseconds after `created`, plus one, up to which time has been charged; 0 while the session does no work.
    timed_until: AtomicU64,
    /// Whether the running statement can run out of time.
    is_timed: AtomicBool,
    /// Whether it has, so that all of its threads stop.
    is_overtime: AtomicBool,
    slot: Mutex<Option<QuerySlot>>,
}

impl Default for Meter {
    fn default() -> Meter {
        Meter {
            account: OnceLock::new(),
            created: Instant::now(),
            timed_until: AtomicU64::new(0),
            is_timed: AtomicBool::new(false),
            is_overtime: AtomicBool::new(false),
            slot: Mutex::default(),
        }
    }
}

/// Reverses [`Meter::start_timing`] or [`Meter::pause_timing`] when it is dropped.
#[derive(Debug)]
#[must_use]
pub struct TimingGuard<'a> {
    /// None if that call changed nothing.
    meter: Option<&'a Meter>,
    is_pause: bool,
}

impl Drop for TimingGuard<'_> {
    fn drop(&mut self) {
        if let Some(meter) = self.meter {
            if self.is_pause {
                meter.resume_timing()
            } else {
                meter.stop_timing()
            };
        }
    }
}

/// Releases the session's query slot when it is dropped.
#[derive(Debug)]
pub struct SlotGuard<'a>(&'a Meter);

impl Drop for SlotGuard<'_> {
    fn drop(&mut self) {
        self.0.release_slot();
    }
}

impl Meter {
    /// Charges the role from now on.
    pub fn open_account(&self, database: &Database, tenant: TenantId, role: RoleId) {
        self.open_client_account(database, tenant, role, &Login::default());
    }

    /// Charges the role, and the key or claims of the login, from now on.
    pub fn open_client_account(&self, database: &Database, tenant: TenantId, role: RoleId, login: &Login) {
        let account = (links::get().account_opener.0)(database, tenant, role);
        self.account.get_or_init(|| account.open_client(database, login).unwrap_or(account));
    }

    pub fn account(&self) -> Option<&dyn Account> {
        self.account.get().map(Arc::as_ref)
    }

    /// See [`Account::charge`]; zero is never refused.
    ///
    /// # Errors
    /// 53400.
    pub fn charge(&self, metric: Metric, amount: u64) -> Result<()> {
        self.account().filter(|_| amount > 0).map_or(Ok(()), |account| account.charge(metric, amount))
    }

    /// # Errors
    /// 53400 if it is too large.
    pub fn check_size(&self, size: Size, bytes: &dyn Fn() -> u64) -> Result<()> {
        self.account().map_or(Ok(()), |account| account.check_size(size, bytes))
    }

    /// See [`Account::admit_commit`].
    ///
    /// # Errors
    /// 53400.
    pub fn admit_commit(&self, ops: &[Op]) -> Result<()> {
        self.account().filter(|_| !ops.is_empty()).map_or(Ok(()), |account| account.admit_commit(ops))
    }

    /// Counts time as execution time, unless an enclosing call does.
    pub fn start_timing(&self) -> TimingGuard<'_> {
        TimingGuard { meter: self.resume_timing().then_some(self), is_pause: false }
    }

    /// Leaves a wait out of the execution time.
    pub fn pause_timing(&self) -> TimingGuard<'_> {
        TimingGuard { meter: self.stop_timing().then_some(self), is_pause: true }
    }

    /// Charges the time so far and counts no more. Returns false if none was being counted.
    pub fn stop_timing(&self) -> bool {
        let is_running = self.timed_until.load(Ordering::Relaxed) != 0;
        let since = if is_running { self.timed_until.swap(0, Ordering::Relaxed) } else { 0 };
        if let Some(account) = self.account().filter(|_| since != 0) {
            account.record(Metric::ExecutionTime, self.read_clock().saturating_sub(since));
        }
        since != 0
    }

    fn resume_timing(&self) -> bool {
        self.timed_until.load(Ordering::Relaxed) == 0
            && self.timed_until.compare_exchange(0, self.read_clock(), Ordering::Relaxed, Ordering::Relaxed).is_ok()
    }

    fn read_clock(&self) -> u64 {
        self.created.elapsed().as_micros() as u64 + 1
    }

    /// Sets whether the running statement is stopped once its account has no execution time left.
    pub fn set_timed(&self, is_timed: bool) {
        self.is_timed.store(is_timed, Ordering::Relaxed);
        self.is_overtime.store(false, Ordering::Relaxed);
    }

    pub(crate) fn is_timed(&self) -> bool {
        self.is_timed.load(Ordering::Relaxed)
    }

    /// As [`wait_for_overtime`](Meter::wait_for_overtime), for work that computes without yielding. It cannot renew a lease.
    pub(crate) fn check_time(&self) -> Result<()> {
        let since = self.timed_until.load(Ordering::Relaxed);
        let Some(account) = self.account().filter(|_| since != 0 && self.is_timed()) else {
            return Ok(());
        };
        let is_due = Duration::from_micros(self.read_clock().saturating_sub(since)) >= TIME_CHECK_INTERVAL;
        if !is_due && !self.is_overtime.load(Ordering::Relaxed) {
            return Ok(());
        }
        self.record_time(account);
        account.charge(Metric::ExecutionTime, 0).inspect_err(|_| self.is_overtime.store(true, Ordering::Relaxed))
    }

    fn record_time(&self, account: &dyn Account) {
        let now = self.read_clock();
        let advance = |since| (since != 0 && since < now).then_some(now);
        if let Ok(since) = self.timed_until.try_update(Ordering::Relaxed, Ordering::Relaxed, advance) {
            account.record(Metric::ExecutionTime, now - since);
        }
    }

    /// Returns when the running statement has run out of time, which may be never.
    pub(crate) async fn wait_for_overtime(&self) -> Error {
        match self.account().filter(|_| self.is_timed()) {
            Some(account) => Box::pin(self.watch_time(account)).await,
            None => std::future::pending().await,
        }
    }

    async fn watch_time(&self, account: &dyn Account) -> Error {
        let charge = || async {
            self.record_time(account);
            account.renew_lease().await?;
            account.charge(Metric::ExecutionTime, 0)
        };
        loop {
            if let Err(error) = charge().await {
                return error;
            }
            tokio::time::sleep(TIME_CHECK_INTERVAL).await;
        }
    }

    /// Waits until the session may run a query. A query that runs inside another one shares its slot.
    ///
    /// # Errors
    /// 53400 if that takes too long.
    pub async fn acquire_slot(&self) -> Result<Option<SlotGuard<'_>>> {
        let request = self.account().and_then(Account::request_slot);
        let Some(request) = request.filter(|_| self.slot.lock().is_none()) else { return Ok(None) };
        let _paused = self.pause_timing();
        let slot = request.await?;
        let mut held = self.slot.lock();
        Ok(held.is_none().then(|| {
            *held = Some(slot);
            SlotGuard(self)
        }))
    }

    /// Lets other queries run, as the running one must when it waits for a lock.
    pub fn release_slot(&self) {
        drop(self.slot.lock().take());
    }
}

impl ReadMeter for Meter {
    fn charge_read(&self, bytes: u64) -> Result<()> {
        self.account().map_or(Ok(()), |account| account.charge(Metric::ReadBytes, bytes))
    }

    fn record_read(&self, bytes: u64) {
        if let Some(account) = self.account() {
            account.record(Metric::ReadBytes, bytes);
        }
    }

    fn is_leased(&self) -> bool {
        self.account().is_some_and(Account::is_leased)
    }

    fn renew_lease(&self) -> BoxFuture<'_, Result<()>> {
        self.account().map_or_else(|| Box::pin(std::future::ready(Ok(()))) as _, Account::renew_lease)
    }
}
