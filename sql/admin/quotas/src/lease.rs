//! What a node other than the tenant's home may spend, and the messages that renew it.

use serde::{Deserialize, Serialize};
use sightline_context::meter::{Metric, Weight};

use crate::client::Client;
use crate::counters::{Counters, LEASE_US};
use crate::definition::{METRICS, Totals};
use crate::refusal::Refusal;
use crate::rules::WindowRule;

/// What a statement is charged before it runs. A query also needs some execution time to be left.
pub(crate) fn list_admission(weight: Weight) -> &'static [(Metric, u64)] {
    match weight {
        Weight::Free => &[],
        Weight::Request => &[(Metric::Requests, 1)],
        Weight::Query => &[(Metric::Requests, 1), (Metric::Queries, 1), (Metric::ExecutionTime, 0)],
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Report {
    pub(crate) tenant: u32,
    /// A node and a login role.
    pub(crate) lessee: (u64, u32),
    #[serde(default)]
    pub(crate) client: Option<Client>,
    pub(crate) spent: Totals,
    /// A statement that the lease did not cover, and that the home admits or refuses.
    pub(crate) admission: Vec<(Metric, u64)>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Grant {
    pub(crate) refusal: Option<Refusal>,
    pub(crate) warnings: Vec<String>,
    allowed: Totals,
    exhausted: Vec<(Metric, Refusal)>,
}

impl Report {
    pub(crate) fn settle(&self, counters: &mut Counters, rules: &[WindowRule], now_us: i64) -> Grant {
        counters.add(rules, &METRICS.map(|(metric, _)| (metric, self.spent[metric as usize])), now_us);
        let (refusal, warnings) = counters.admit(rules, &self.admission, now_us);
        let check = |(metric, _): (Metric, &str)| Some((metric, counters.check(rules, &[(metric, 0)], now_us)?));
        let exhausted = METRICS.into_iter().filter_map(check).collect();
        let lessee = (self.lessee.0, self.lessee.1, self.client.as_ref().map(Client::hash_identity));
        Grant { refusal, warnings, allowed: counters.grant_lease(rules, lessee, now_us), exhausted }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Lease {
    /// Not reported yet. The last batch may have exceeded `allowed`.
    spent: Totals,
    allowed: Totals,
    exhausted: Vec<(Metric, Refusal)>,
    expires_us: i64,
}

impl Lease {
    pub(crate) fn read_spent(&self) -> Totals {
        self.spent
    }

    pub(crate) fn spend(&mut self, metric: Metric, amount: u64) {
        self.spent[metric as usize] = self.spent[metric as usize].saturating_add(amount);
    }

    /// Spends the amounts if the lease covers them all.
    pub(crate) fn try_spend(&mut self, amounts: &[(Metric, u64)], now_us: i64) -> bool {
        let covers = |(metric, amount): &(Metric, u64)| {
            self.spent[*metric as usize].saturating_add((*amount).max(1)) <= self.allowed[*metric as usize]
        };
        let is_covered = !self.is_used_up(now_us) && amounts.iter().all(covers);
        if is_covered {
            amounts.iter().for_each(|(metric, amount)| self.spend(*metric, *amount));
        }
        is_covered
    }

    /// Spends an amount unless the home has said that nothing is left.
    pub(crate) fn charge(&mut self, metric: Metric, amount: u64, now_us: i64) -> Option<Refusal> {
        let refusal = self.exhausted.iter().find(|(of, refusal)| *of == metric && refusal.resets_us > Some(now_us));
        let refusal = refusal.map(|(_, refusal)| refusal.clone());
        if refusal.is_none() {
            self.spend(metric, amount);
        }
        refusal
    }

    pub(crate) fn is_used_up(&self, now_us: i64) -> bool {
        now_us >= self.expires_us || self.spent.iter().zip(&self.allowed).any(|(spent, allowed)| spent > allowed)
    }

    pub(crate) fn renew(&mut self, reported: &Totals, grant: Grant, sent_us: i64) {
        self.spent.iter_mut().zip(reported).for_each(|(spent, reported)| *spent = spent.saturating_sub(*reported));
        (self.allowed, self.exhausted, self.expires_us) = (grant.allowed, grant.exhausted, sent_us + LEASE_US);
    }

    /// The rules may have changed, so the next statement asks again.
    pub(crate) fn revoke(&mut self) {
        self.expires_us = 0;
        self.exhausted.clear();
    }
}
