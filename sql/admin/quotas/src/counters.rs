//! How much of each window is used. A tenant's counters are on its home, which leases small slices of them to other nodes.
//!
//! A lease lets a node spend before it reports. The home does not set leased amounts aside, so no budget is stranded on an idle
//! or lost node; instead all leases of a counter together are at most a twentieth of it, which bounds the overshoot.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use sightline_context::meter::Metric;
use sightline_types::codec::datetime::US_PER_SECOND;

use crate::calendar::format_time;
use crate::definition::{METRICS, Totals, Unit, name_metric};
use crate::refusal::Refusal;
use crate::rules::{CounterKey, WindowRule};

/// How long a node may spend a lease.
pub(crate) const LEASE_US: i64 = 2 * US_PER_SECOND;
/// The home counts it for longer, until the last of it has been reported.
const LEASE_REPORTED_US: i64 = 2 * LEASE_US;
const LEASED_SHARE: f64 = 0.05;
const LEASE_SHARE: f64 = 0.02;
const WARNING_SHARE: f64 = 0.8;
/// A window is not restarted because a new home's clock is behind by this much.
const CLOCK_TOLERANCE_US: i64 = 60 * US_PER_SECOND;

/// The counters of clients are spread over so many records, so that a save writes only a few of thousands.
const CLIENT_PAGES: u64 = 256;

/// A node, a login role, and the hash of a client.
pub(crate) type Lessee = (u64, u32, Option<u64>);

/// Which record holds a counter; none for that of the tenant and its roles.
pub(crate) type Page = Option<u64>;

pub(crate) fn list_pages() -> impl Iterator<Item = Page> {
    (0..CLIENT_PAGES).map(Some).chain([None])
}

fn find_page(key: &CounterKey) -> Page {
    key.budget.share.map(|id| id % CLIENT_PAGES)
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Counter {
    pub(crate) used: f64,
    /// The start of the window; for a token bucket, the time of `used`.
    pub(crate) start_us: i64,
    /// When nothing of `used` counts any more.
    pub(crate) end_us: i64,
    is_warned: bool,
    /// Names the client whose budget it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) label: Option<String>,
    /// Amounts, and when they expire.
    #[serde(skip)]
    leases: BTreeMap<Lessee, (f64, i64)>,
}

impl Counter {
    fn is_used(&self, now_us: i64) -> bool {
        self.used > 0.0 && self.end_us > now_us
    }

    /// Refills a bucket, or starts the next window.
    pub(crate) fn advance(&mut self, rule: &WindowRule, now_us: i64) {
        if let Some(length_us) = rule.key.period.to_bucket_us() {
            let refilled = (now_us - self.start_us).max(0) as f64 * rule.max as f64 / length_us;
            self.used = if now_us >= self.end_us { 0.0 } else { (self.used - refilled).max(0.0) };
            self.start_us = now_us;
        } else if now_us >= self.end_us || now_us < self.start_us - CLOCK_TOLERANCE_US {
            (self.start_us, self.end_us) = rule.key.period.find_bounds(now_us);
            (self.used, self.is_warned) = (0.0, false);
        }
    }

    fn add(&mut self, rule: &WindowRule, amount: u64) {
        self.used += amount as f64;
        if let Some(length_us) = rule.key.period.to_bucket_us() {
            self.end_us = self.start_us.saturating_add((self.used * length_us / rule.max.max(1) as f64).ceil() as i64);
        }
    }

    /// The refusal of an amount that does not fit. Zero needs room for one.
    fn check(&self, rule: &WindowRule, amount: u64) -> Option<Refusal> {
        let (needed, max) = (amount.max(1) as f64, rule.max as f64);
        if self.used + needed <= max {
            return None;
        }
        let resets_us = match rule.key.period.to_bucket_us() {
            Some(length_us) if needed > max => self.end_us.max(self.start_us + length_us as i64),
            Some(length_us) => {
                self.start_us.saturating_add(((self.used + needed - max) * length_us / max).ceil() as i64)
            }
            None => self.end_us,
        };
        let unit = Unit::of(rule.key.metric);
        let more =
            if amount > 1 { format!(", and the statement needs {} more", unit.format(amount)) } else { String::new() };
        Some(Refusal {
            quota: rule.quota.to_string(),
            subject: name_metric(rule.key.metric).to_owned(),
            allowed: format!("{} in {}", unit.format(rule.max), rule.key.period),
            detail: format!("The usage is {}{more}.", unit.format(self.used.ceil() as u64)),
            resets_us: Some(resets_us),
        })
    }
}

/// The counters of one tenant.
#[derive(Debug, Default)]
pub(crate) struct Counters {
    counters: BTreeMap<CounterKey, Counter>,
    /// Where a long window has changed since it was saved.
    pub(crate) dirty: BTreeSet<Page>,
}

impl Counters {
    pub(crate) fn new(saved: Vec<(CounterKey, Counter)>) -> Counters {
        Counters { counters: saved.into_iter().collect(), dirty: BTreeSet::new() }
    }

    fn find_current(&mut self, rule: &WindowRule, now_us: i64) -> &mut Counter {
        let counter = self
            .counters
            .entry(rule.key)
            .or_insert_with(|| Counter { label: rule.label.clone(), ..Counter::default() });
        counter.advance(rule, now_us);
        counter
    }

    /// The refusal that lasts longest, if any amount does not fit.
    pub(crate) fn check(&mut self, rules: &[WindowRule], amounts: &[(Metric, u64)], now_us: i64) -> Option<Refusal> {
        let refusals = rules.iter().filter_map(|rule| {
            let (_, amount) = amounts.iter().find(|(metric, _)| *metric == rule.key.metric)?;
            self.find_current(rule, now_us).check(rule, *amount)
        });
        refusals.max_by_key(|refusal| refusal.resets_us)
    }

    pub(crate) fn add(&mut self, rules: &[WindowRule], amounts: &[(Metric, u64)], now_us: i64) {
        for (metric, amount) in amounts.iter().filter(|(_, amount)| *amount > 0) {
            for rule in rules.iter().filter(|rule| rule.key.metric == *metric) {
                self.find_current(rule, now_us).add(rule, *amount);
                self.dirty.extend(rule.key.period.to_bucket_us().is_none().then(|| find_page(&rule.key)));
            }
        }
    }

    /// Adds all amounts or none.
    pub(crate) fn charge(&mut self, rules: &[WindowRule], amounts: &[(Metric, u64)], now_us: i64) -> Option<Refusal> {
        let refusal = self.check(rules, amounts, now_us);
        if refusal.is_none() {
            self.add(rules, amounts, now_us);
        }
        refusal
    }

    /// Charges a statement. Returns its refusal, or its warnings.
    pub(crate) fn admit(
        &mut self,
        rules: &[WindowRule],
        amounts: &[(Metric, u64)],
        now_us: i64,
    ) -> (Option<Refusal>, Vec<String>) {
        match self.charge(rules, amounts, now_us) {
            None if !amounts.is_empty() => (None, self.take_warnings(rules, now_us)),
            refusal => (refusal, Vec::new()),
        }
    }

    /// A message for each long window that is nearly used up, once in that window.
    fn take_warnings(&mut self, rules: &[WindowRule], now_us: i64) -> Vec<String> {
        let long = rules.iter().filter(|rule| rule.key.period.to_bucket_us().is_none() && rule.max > 0);
        let warn = |rule: &WindowRule| {
            let counter = self.find_current(rule, now_us);
            let share = counter.used / rule.max as f64;
            if share < WARNING_SHARE || std::mem::replace(&mut counter.is_warned, true) {
                return None;
            }
            let (quota, metric, percent) = (&rule.quota, name_metric(rule.key.metric), (share * 100.0).floor());
            Some(format!(
                "quota \"{quota}\": {percent}% of {metric} is used; it resets at {}",
                format_time(counter.end_us)
            ))
        };
        long.filter_map(warn).collect()
    }

    /// Replaces a lease, and returns its amounts.
    pub(crate) fn grant_lease(&mut self, rules: &[WindowRule], lessee: Lessee, now_us: i64) -> Totals {
        let mut amounts = [u64::MAX; METRICS.len()];
        for rule in rules {
            let counter = self.find_current(rule, now_us);
            counter.leases.retain(|other, (_, expires_us)| *other != lessee && *expires_us > now_us);
            let (leased, max) = (counter.leases.values().map(|(amount, _)| amount).sum::<f64>(), rule.max as f64);
            let free = (max * LEASED_SHARE).min(max - counter.used) - leased;
            let amount = &mut amounts[rule.key.metric as usize];
            *amount = (*amount).min(free.min(max * LEASE_SHARE) as u64);
        }
        for rule in rules {
            let lease = (amounts[rule.key.metric as usize] as f64, now_us + LEASE_REPORTED_US);
            self.find_current(rule, now_us).leases.insert(lessee, lease);
        }
        amounts
    }

    pub(crate) fn list_used(&self, now_us: i64) -> Vec<(CounterKey, Counter)> {
        let used = self.counters.iter().filter(|(_, counter)| counter.is_used(now_us));
        used.map(|(key, counter)| (*key, counter.clone())).collect()
    }

    /// The contents of the pages that must be saved.
    pub(crate) fn take_dirty(&mut self, now_us: i64) -> BTreeMap<Page, Vec<(CounterKey, Counter)>> {
        let mut pages = BTreeMap::from_iter(std::mem::take(&mut self.dirty).into_iter().map(|page| (page, Vec::new())));
        for (key, counter) in self.counters.iter().filter(|(_, counter)| counter.is_used(now_us)) {
            pages.entry(find_page(key)).and_modify(|page| page.push((*key, counter.clone())));
        }
        pages
    }

    /// Forgets windows that are over, which includes those of dropped quotas.
    pub(crate) fn remove_expired(&mut self, now_us: i64) {
        self.counters.retain(|_, counter| counter.end_us.max(counter.start_us + LEASE_REPORTED_US) > now_us);
    }
}

#[cfg(test)]
mod tests;
