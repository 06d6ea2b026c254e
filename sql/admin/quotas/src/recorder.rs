//! The background work of a node: it reports usage to the homes of tenants, and saves that of the tenants whose home it is.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::{FutureExt, StreamExt, stream};
use sightline_context::database::Database;
use sightline_macros::boxed;
use sightline_storage::catalog::tenant::DEFAULT_TENANT;
use sightline_storage::cluster::{DEFINITIONS_LEVEL, no_majority};
use sightline_storage::moves::is_in_transit;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::{Result, SqlState};
use sightline_types::ids::GroupId;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{debug, warn};

use crate::Quotas;
use crate::book::{Book, ClosedMonth, commit_ops, name_windows, put_record, store_copy};
use crate::counters::Counters;
use crate::ledger::{Ledger, find_tenure};
use crate::prices::Prices;
use crate::remote::{Request, call_home};
use crate::storage::measure_storage;

const REPORT_INTERVAL: Duration = Duration::from_secs(1);
/// Idle tenants are looked at, and unused state is freed, in one round of so many.
const SWEEP_ROUNDS: u64 = 6;
/// Commands that are proposed together share a sync of the log.
const TENANTS_AT_ONCE: usize = 64;
/// The longest that a handover, a shutdown or a round waits for other nodes.
const WAIT_MAX: Duration = Duration::from_secs(3);

/// Runs until `stop`, and then once more. Without an interval nothing is saved.
#[boxed]
pub async fn record_usage(database: &Database, interval: Option<Duration>, stop: CancellationToken) {
    let quotas = Quotas::of(database);
    quotas.is_saving.store(interval.is_some(), Ordering::Relaxed);
    let reporting = async {
        loop {
            sleep(REPORT_INTERVAL).await;
            report_all(quotas).await;
        }
    };
    // A round of saves is not interrupted, because its usage would be lost.
    let saving = async {
        let mut round = 0;
        while stop.run_until_cancelled(sleep(interval.unwrap_or(10 * REPORT_INTERVAL))).await.is_some() {
            if round % SWEEP_ROUNDS == 0 {
                sweep_tenants(quotas);
            }
            save_all(quotas, None).await;
            round += 1;
        }
    };
    futures::join!(stop.run_until_cancelled(reporting), saving);
    futures::join!(report_all(quotas), save_promptly(quotas, None));
}

/// Saves the usage and the windows of a group's tenants, before another node becomes their home.
#[boxed]
pub async fn save_group(database: &Database, group: GroupId) {
    save_promptly(Quotas::of(database), Some(group)).await;
}

async fn save_promptly(quotas: &Quotas, group: Option<GroupId>) {
    if timeout(WAIT_MAX, save_all(quotas, group)).await.is_err() {
        warn!("the latest usage was not saved in time");
    }
}

async fn report_all(quotas: &Quotas) {
    let (mut accounts, mut ledgers) = (quotas.list_accounts(), quotas.list_ledgers());
    accounts.iter().for_each(|account| account.collect_usage());
    ledgers.iter().for_each(|ledger| ledger.forget_storage_estimate());
    if !quotas.engine.is_clustered() || !quotas.engine.meta().supports(DEFINITIONS_LEVEL) {
        return;
    }
    accounts.retain(|account| account.has_unreported());
    ledgers.retain(|ledger| ledger.has_unsaved() && ledger.find_tenure().is_none());
    let spending = accounts.into_iter().map(|account| async move { account.report_spending().await }.boxed());
    let reports = Vec::from_iter(spending.chain(ledgers.into_iter().map(|ledger| report_usage(ledger).boxed())));
    let reporting = stream::iter(reports).buffer_unordered(TENANTS_AT_ONCE).collect::<Vec<_>>();
    if let Some(error) = timeout(WAIT_MAX, reporting).await.unwrap_or_default().into_iter().find_map(Result::err) {
        debug!(%error, "usage was not reported to a tenant's home");
    }
}

/// Usage whose delivery is in doubt is dropped, so that nothing is billed twice.
async fn report_usage(ledger: Arc<Ledger>) -> Result<()> {
    let entries = ledger.take_unsaved();
    let request = Request::Usage { tenant: ledger.tenant.0, entries: entries.clone() };
    let sent = call_home::<()>(&ledger, &request, Duration::ZERO, || None).await;
    if sent.as_ref().is_err_and(|error| error.code() == SqlState::CANNOT_CONNECT_NOW) {
        ledger.add_entries(entries);
    }
    sent
}

/// Marks the idle tenants that must be saved all the same, and frees unused state.
fn sweep_tenants(quotas: &Quotas) {
    let (engine, meta) = (&quotas.engine, quotas.engine.meta());
    let is_at_home = |group| quotas.is_saving.load(Ordering::Relaxed) && find_tenure(engine, group).is_some();
    for tenant in meta.tenants.values().filter(|tenant| is_at_home(tenant.group)) {
        let Ok(snapshot) = engine.snapshot(tenant.id) else { continue };
        let is_due = |book: Book| {
            !book.uncopied.is_empty() || book.is_outdated(measure_storage(&snapshot), engine.clock().now_us())
        };
        if Book::load(&snapshot).is_ok_and(is_due) {
            quotas.open_ledger(tenant.id).is_due.store(true, Ordering::Relaxed);
        }
    }
    let mut state = quotas.state.lock();
    state.accounts.retain(|_, account| {
        let is_used = Arc::strong_count(account) > 1;
        account.collect_usage();
        is_used || account.has_unreported()
    });
    // Read under the lock, so that it is at least as new as the ledgers.
    let tenants = engine.meta().tenants.values().map(|tenant| tenant.id).collect::<HashSet<_>>();
    state.accounts.retain(|(tenant, ..), _| tenants.contains(tenant));
    state.ledgers.retain(|tenant, _| tenants.contains(tenant));
    state.ledgers.values().for_each(|ledger| ledger.remove_unused());
}

async fn save_all(quotas: &Quotas, group: Option<GroupId>) {
    quotas.list_accounts().iter().for_each(|account| account.collect_usage());
    if !quotas.is_saving.load(Ordering::Relaxed) || !quotas.engine.meta().supports(DEFINITIONS_LEVEL) {
        return;
    }
    let mut ledgers = quotas.list_ledgers();
    ledgers.retain(|ledger| group.is_none() || ledger.find_group() == group);
    let saves = Vec::from_iter(ledgers.into_iter().map(|ledger| save_tenant(quotas, ledger).boxed()));
    let results = stream::iter(saves).buffer_unordered(TENANTS_AT_ONCE).collect::<Vec<_>>().await;
    let mut errors = results.into_iter().filter_map(Result::err);
    if let Some(error) = errors.find(|error| error.code() != SqlState::INVALID_CATALOG_NAME && !is_in_transit(error)) {
        warn!(%error, "usage was not saved");
    }
}

async fn save_tenant(quotas: &Quotas, ledger: Arc<Ledger>) -> Result<()> {
    let (engine, _saving) = (&ledger.engine, ledger.saving.lock().await);
    let Some(tenure) = ledger.find_tenure() else { return Ok(()) };
    let is_due = ledger.is_due.swap(false, Ordering::Relaxed);
    if !is_due && !ledger.has_unsaved() && ledger.with_counters(|counters, _| counters.dirty.is_empty()) != Some(false)
    {
        return Ok(());
    }
    let snapshot = engine.snapshot(ledger.tenant)?;
    let (mut book, prices) = (Book::load(&snapshot)?, Prices::load(&engine.meta(), ledger.tenant)?);
    let has_copied = copy_closed_months(quotas, &snapshot, &mut book).await;
    let (stored_bytes, now_us) = (measure_storage(&snapshot), ledger.now_us());
    let windows = ledger.with_counters(Counters::take_dirty);
    let (windows, entries) = (windows.unwrap_or_default(), ledger.begin_save(&snapshot));
    if !has_copied && windows.is_empty() && entries.is_empty() && !book.is_outdated(stored_bytes, now_us) {
        return Ok(());
    }
    book.add_entries(entries, &prices);
    book.accrue_storage(&prices, now_us);
    // Rows would wait for a full hot tier, and a record does not.
    let has_room = matches!(engine.room().now_or_never(), Some(Ok(())));
    let mut ops = if has_room { book.close_periods(&snapshot, now_us)? } else { Vec::new() };
    ops.push(book.save(&snapshot, stored_bytes));
    ops.extend(windows.iter().map(|(page, windows)| put_record(&snapshot, &name_windows(*page), windows)));
    let saved = commit_ops(engine, &tenure, &snapshot, ops).await;
    if let Err(error) = &saved {
        ledger.with_counters(|counters, _| counters.dirty.extend(windows.keys()));
        if error.is_refusal() {
            ledger.undo_save();
        }
    }
    ledger.is_due.fetch_or(!book.uncopied.is_empty(), Ordering::Relaxed);
    saved
}

/// Copies closed months to the operator's tenant, as far as that works now. Returns whether it copied any.
async fn copy_closed_months(quotas: &Quotas, snapshot: &TenantSnapshot, book: &mut Book) -> bool {
    let count = book.uncopied.len();
    while let Some(month) = book.uncopied.first() {
        match timeout(WAIT_MAX, copy_month(quotas, snapshot, month)).await.unwrap_or_else(|_| Err(no_majority())) {
            Ok(()) => drop(book.uncopied.remove(0)),
            Err(error) => {
                warn!(tenant = %snapshot.tenant, month, %error, "a closed month is not copied to the operator yet");
                break;
            }
        }
    }
    book.uncopied.len() < count
}

async fn copy_month(quotas: &Quotas, snapshot: &TenantSnapshot, month: &str) -> Result<()> {
    let meta = quotas.engine.meta();
    let (tenant, operator) =
        meta.tenant(snapshot.tenant).zip(meta.tenants.get(DEFAULT_TENANT)).ok_or_else(no_majority)?;
    let (closed, operator) = (ClosedMonth::load(snapshot, &tenant.name, month)?, quotas.open_ledger(operator.id));
    match operator.find_tenure() {
        Some(_) => store_copy(&quotas.engine, &closed).await,
        None => call_home::<()>(&operator, &Request::Copy(closed), Duration::ZERO, || None).await,
    }
}
