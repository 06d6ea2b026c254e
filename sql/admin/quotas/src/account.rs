//! The account of one login role in one tenant, or of one of its clients, which all of their sessions on a node share.
//!
//! Without a quota, a charge is one atomic load and one addition. With one, the home takes the lock of the tenant's counters, and
//! any other node spends its [lease](crate::lease).

use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::future::BoxFuture;
use parking_lot::{Mutex, RwLock};
use sightline_context::answer::Notice;
use sightline_context::database::Database;
use sightline_context::login::Login;
use sightline_context::meter::{Account, Metric, QuerySlot, Size, Weight};
use sightline_context::settings::system::Limits;
use sightline_storage::catalog::{MetaCatalog, TenantCatalog};
use sightline_storage::command::Op;
use sightline_storage::records::RecordKind;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::RoleId;

use crate::Quotas;
use crate::calendar::find_hour_start;
use crate::client::Client;
use crate::counters::Counters;
use crate::definition::{METRICS, Resource, Totals, Unit};
use crate::lease::{Grant, Lease, Report, list_admission};
use crate::ledger::{Ledger, UsageKey};
use crate::prices::Prices;
use crate::refusal::Refusal;
use crate::remote::{Request, STATEMENT_PATIENCE, call_home};
use crate::rules::{LimitRule, QuotaIndex, Rules, find_role, list_quotas};
use crate::storage::{measure_change, measure_storage};

/// The bits of all metrics in [`RoleAccount::limited`].
const WINDOW_BITS: u32 = (1 << METRICS.len()) - 1;

#[derive(Debug)]
pub(crate) struct RoleAccount {
    pub(crate) ledger: Arc<Ledger>,
    role: RoleId,
    client: Option<Client>,
    index: Arc<Mutex<QuotaIndex>>,
    node_limits: Arc<Limits>,
    /// Usage that the ledger has yet to collect.
    pending: [AtomicU64; METRICS.len()],
    /// A bit for each metric and resource that has a rule.
    limited: AtomicU32,
    terms: RwLock<Terms>,
    lease: Mutex<Lease>,
    /// Held during a report, so that no amount is reported twice.
    reporting: tokio::sync::Mutex<()>,
}

/// What is derived from the catalogs.
#[derive(Debug, Default)]
struct Terms {
    meta: Weak<MetaCatalog>,
    catalog: Weak<TenantCatalog>,
    role_name: String,
    priced_us: i64,
    rules: Rules,
}

fn find_resource_bit(resource: Resource) -> u32 {
    1 << (METRICS.len() + resource as usize)
}

impl RoleAccount {
    pub(crate) fn new(
        ledger: Arc<Ledger>,
        role: RoleId,
        client: Option<Client>,
        index: Arc<Mutex<QuotaIndex>>,
        node_limits: Arc<Limits>,
    ) -> Self {
        RoleAccount {
            ledger,
            role,
            client,
            index,
            node_limits,
            pending: Default::default(),
            limited: AtomicU32::new(0),
            terms: RwLock::default(),
            lease: Mutex::default(),
            reporting: tokio::sync::Mutex::default(),
        }
    }

    /// Derives the terms again if a catalog has changed.
    ///
    /// # Errors
    /// XX001 for a damaged quota, which must not mean that there is no limit.
    pub(crate) fn refresh_terms(&self) -> Result<()> {
        let engine = &self.ledger.engine;
        // A statement finds out by itself that its tenant is gone.
        let (meta, Ok(snapshot)) = (engine.meta(), engine.snapshot(self.ledger.tenant)) else { return Ok(()) };
        let catalog = &snapshot.catalog;
        let terms = self.terms.read();
        if terms.meta.as_ptr() == Arc::as_ptr(&meta) && terms.catalog.as_ptr() == Arc::as_ptr(catalog) {
            return Ok(());
        }
        drop(terms);
        let role = find_role(&meta, catalog, self.role);
        let rules = match role {
            Some(role) if role.superuser => Rules::default(),
            _ => {
                let operators = self.index.lock().list_for_tenant(&meta, self.ledger.tenant)?;
                Rules::collect(
                    &meta,
                    catalog,
                    (&operators, &list_quotas(&catalog.definitions)?),
                    role,
                    self.client.as_ref(),
                )
            }
        };
        let bits = rules.windows.iter().map(|rule| 1 << rule.key.metric as u32);
        let bits = bits.chain(rules.limits.iter().map(|rule| find_resource_bit(rule.resource)));
        let limited = bits.fold(0, |all, bit| all | bit);
        let priced_us = Prices::load(&meta, self.ledger.tenant).map_or(0, |prices| prices.find_last_change());
        // What was used so far has the old price.
        self.collect_usage();
        let mut terms = self.terms.write();
        let role_name = role.map_or_else(|| terms.role_name.clone(), |role| role.name.clone());
        *terms = Terms { meta: Arc::downgrade(&meta), catalog: Arc::downgrade(catalog), role_name, priced_us, rules };
        self.limited.store(limited, Ordering::Relaxed);
        drop(terms);
        self.lease.lock().revoke();
        Ok(())
    }

    /// Moves the pending usage to the ledger.
    pub(crate) fn collect_usage(&self) {
        if self.pending.iter().all(|amount| amount.load(Ordering::Relaxed) == 0) {
            return;
        }
        let totals: Totals = self.pending.each_ref().map(|amount| amount.swap(0, Ordering::Relaxed));
        let (terms, hour_us) = (self.terms.read(), find_hour_start(self.ledger.now_us()));
        self.ledger.add_usage(
            UsageKey {
                hour_us,
                role: terms.role_name.clone(),
                priced_us: terms.priced_us,
                client: self.client.clone(),
            },
            &totals,
        );
    }

    fn is_limited(&self, bits: u32) -> bool {
        self.limited.load(Ordering::Relaxed) & bits != 0
    }

    fn add_pending(&self, amounts: &[(Metric, u64)]) {
        for (metric, amount) in amounts.iter().filter(|(_, amount)| *amount > 0) {
            self.pending[*metric as usize].fetch_add(*amount, Ordering::Relaxed);
        }
    }

    /// As [`Ledger::with_counters`], with this role's rules.
    fn with_counters<T>(&self, work: impl FnOnce(&mut Counters, &Rules, i64) -> T) -> Option<T> {
        let terms = self.terms.read();
        self.ledger.with_counters(|counters, now_us| work(counters, &terms.rules, now_us))
    }

    fn refuse(&self, refusal: &Refusal) -> Error {
        self.ledger.refusals.fetch_add(1, Ordering::Relaxed);
        refusal.to_error(self.ledger.now_us())
    }

    fn refuse_resource(&self, rule: &LimitRule, detail: String) -> Error {
        self.refuse(&Refusal::of_resource(&rule.quota, rule.resource, rule.max, detail))
    }

    fn find_tightest(&self, resource: Resource) -> Option<LimitRule> {
        let is_limited = self.is_limited(find_resource_bit(resource));
        is_limited.then(|| self.terms.read().rules.find_tightest(resource).cloned()).flatten()
    }

    fn finish_admission(&self, weight: Weight, refusal: Option<Refusal>, warnings: Vec<String>) -> Result<Vec<Notice>> {
        if let Some(refusal) = refusal {
            return Err(self.refuse(&refusal));
        }
        self.add_pending(list_admission(weight));
        let notify = |message: String| {
            tracing::warn!(tenant = %self.ledger.tenant, role = self.terms.read().role_name, "{message}");
            Notice::new(SqlState::new("01000"), message)
        };
        Ok(warnings.into_iter().map(notify).collect())
    }

    /// Counts what a node has spent and grants it a new lease; none unless this node is the home.
    pub(crate) fn accept_report(&self, report: &Report) -> Option<Grant> {
        self.with_counters(|counters, rules, now_us| report.settle(counters, &rules.windows, now_us))
    }

    /// Reports to the home, and has it admit a statement if there is one. The caller holds `reporting`.
    async fn send_report(&self, weight: Weight) -> Result<(Option<Refusal>, Vec<String>)> {
        let (ledger, sent_us) = (&self.ledger, self.ledger.now_us());
        let report = Report {
            tenant: ledger.tenant.0,
            lessee: (ledger.engine.node().0, self.role.0),
            client: self.client.clone(),
            spent: self.lease.lock().read_spent(),
            admission: list_admission(weight).to_vec(),
        };
        let request = Request::Report(report.clone());
        let mut grant = call_home(ledger, &request, STATEMENT_PATIENCE, || self.accept_report(&report)).await?;
        let verdict = (grant.refusal.take(), std::mem::take(&mut grant.warnings));
        self.lease.lock().renew(&report.spent, grant, sent_us);
        Ok(verdict)
    }

    pub(crate) fn has_unreported(&self) -> bool {
        self.lease.lock().read_spent().iter().any(|amount| *amount > 0)
    }

    /// Reports what has been spent, unless a statement is doing so.
    pub(crate) async fn report_spending(&self) -> Result<()> {
        let Ok(_reporting) = self.reporting.try_lock() else { return Ok(()) };
        self.send_report(Weight::Free).await.map(drop)
    }

    fn check_storage(&self, rule: &LimitRule, ops: &[Op]) -> Result<()> {
        let snapshot = self.ledger.engine.snapshot(self.ledger.tenant)?;
        let (added, freed) = measure_change(&snapshot, ops);
        let fit = |bytes: u64| bytes.checked_add(added).filter(|sum| *sum <= rule.max);
        let estimate = &self.ledger.storage_estimate;
        if added == 0 || estimate.try_update(Ordering::Relaxed, Ordering::Relaxed, fit).is_ok() {
            return Ok(());
        }
        let stored = measure_storage(&snapshot);
        if fit(stored.saturating_sub(freed)).is_some() {
            estimate.store(stored + added, Ordering::Relaxed);
            return Ok(());
        }
        let (stored, added) = (Unit::Bytes.format(stored), Unit::Bytes.format(added));
        let detail = format!("The database stores {stored}, and the transaction adds {added}.");
        Err(self.refuse_resource(rule, detail).hint("Delete rows or drop tables."))
    }

    async fn acquire_slots(&self) -> Result<QuerySlot> {
        let rules = Vec::from_iter(self.terms.read().rules.list_limits(Resource::ConcurrentQueries).cloned());
        let timeout = Some(self.node_limits.queue().timeout).filter(|limit| !limit.is_zero()).unwrap_or(Duration::MAX);
        let (started, mut permits) = (tokio::time::Instant::now(), Vec::new());
        for rule in rules {
            let acquire = self.ledger.find_slots(&rule).acquire_owned();
            let Ok(Ok(permit)) = tokio::time::timeout(timeout.saturating_sub(started.elapsed()), acquire).await else {
                let detail = format!("The query waited {timeout:?} for its turn.");
                return Err(self.refuse_resource(&rule, detail).hint("Try again when fewer queries run."));
            };
            permits.push(permit);
        }
        Ok(Box::new(permits))
    }
}

impl Account for RoleAccount {
    fn open_client(&self, database: &Database, login: &Login) -> Option<Arc<dyn Account>> {
        Some(Quotas::of(database).open_account(self.ledger.tenant, self.role, Some(Client::of(login)?)))
    }

    fn try_admit(&self, weight: Weight) -> Result<Option<Vec<Notice>>> {
        self.refresh_terms()?;
        let amounts = list_admission(weight);
        if !self.is_limited(WINDOW_BITS) {
            self.add_pending(amounts);
            return Ok(Some(Vec::new()));
        }
        let at_home = self.with_counters(|counters, rules, now_us| counters.admit(&rules.windows, amounts, now_us));
        let by_lease = || self.lease.lock().try_spend(amounts, self.ledger.now_us()).then(Default::default);
        let verdict = at_home.or_else(by_lease);
        verdict.map(|(refusal, warnings)| self.finish_admission(weight, refusal, warnings)).transpose()
    }

    fn admit_at_home(&self, weight: Weight) -> BoxFuture<'_, Result<Vec<Notice>>> {
        Box::pin(async move {
            let _reporting = self.reporting.lock().await;
            if let Some(warnings) = self.try_admit(weight)? {
                return Ok(warnings);
            }
            let (refusal, warnings) = self.send_report(weight).await?;
            self.finish_admission(weight, refusal, warnings)
        })
    }

    fn charge(&self, metric: Metric, amount: u64) -> Result<()> {
        let amounts = [(metric, amount)];
        if self.has_limit(metric) {
            let at_home =
                self.with_counters(|counters, rules, now_us| counters.charge(&rules.windows, &amounts, now_us));
            if let Some(refusal) =
                at_home.unwrap_or_else(|| self.lease.lock().charge(metric, amount, self.ledger.now_us()))
            {
                return Err(self.refuse(&refusal));
            }
        }
        self.add_pending(&amounts);
        Ok(())
    }

    fn record(&self, metric: Metric, amount: u64) {
        let amounts = [(metric, amount)];
        let add = |counters: &mut Counters, rules: &Rules, now_us| counters.add(&rules.windows, &amounts, now_us);
        if self.has_limit(metric) && self.with_counters(add).is_none() {
            self.lease.lock().spend(metric, amount);
        }
        self.add_pending(&amounts);
    }

    fn has_limit(&self, metric: Metric) -> bool {
        self.is_limited(1 << metric as u32)
    }

    fn check_size(&self, size: Size, bytes: &dyn Fn() -> u64) -> Result<()> {
        let (resource, noun) = match size {
            Size::Request => (Resource::RequestBytes, "request"),
            Size::Load => (Resource::Storage, "load"),
        };
        match self.find_tightest(resource).map(|rule| (rule, bytes())) {
            Some((rule, bytes)) if bytes > rule.max => {
                Err(self.refuse_resource(&rule, format!("The {noun} has at least {}.", Unit::Bytes.format(bytes))))
            }
            _ => Ok(()),
        }
    }

    fn admit_commit(&self, ops: &[Op]) -> Result<()> {
        if let Some(rule) = self.find_tightest(Resource::Storage) {
            self.check_storage(&rule, ops)?;
        }
        let is_notification = |op: &&Op| matches!(op, Op::PutRecord(new) if new.key.kind == RecordKind::Notification && new.seen == 0 && new.value.is_some());
        match ops.iter().filter(is_notification).count() {
            0 => Ok(()),
            count => self.charge(Metric::Notifications, count as u64),
        }
    }

    fn request_slot(&self) -> Option<BoxFuture<'_, Result<QuerySlot>>> {
        self.is_limited(find_resource_bit(Resource::ConcurrentQueries)).then(|| Box::pin(self.acquire_slots()) as _)
    }

    fn is_leased(&self) -> bool {
        self.is_limited(WINDOW_BITS) && self.ledger.find_tenure().is_none()
    }

    fn renew_lease(&self) -> BoxFuture<'_, Result<()>> {
        let is_needed = || self.is_leased() && self.lease.lock().is_used_up(self.ledger.now_us());
        Box::pin(async move {
            if is_needed() {
                let _reporting = self.reporting.lock().await;
                if is_needed() {
                    self.send_report(Weight::Free).await?;
                }
            }
            Ok(())
        })
    }
}
