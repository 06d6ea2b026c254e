//! What statements cost, for `pg_stat_statements` and the log of slow ones: counted by tenant, role and [`Shape`], in memory, since
//! the node's start or the last `pg_stat_statements_reset()`.
//!
//! A statement counts when all that it answers has been written; one that fails does not. There is room for so many: when it is
//! used up, those that ran least go, as in PostgreSQL.

use std::sync::Arc;
use std::time::Duration;

use hashbrown::HashMap;
use parking_lot::Mutex;
use sightline_syntax::fingerprint::Shape;
use sightline_syntax::parser::Statement;
use sightline_types::ids::{RoleId, TenantId};
use tokio::time::Instant;

use crate::latency::StatementKind;

/// The most statements of a tenant, so that one cannot push out what others want to see, …
const TENANT_MAX: usize = 1000;
/// … and of a node, as `pg_stat_statements.max` is from the start: at most 20 MB.
const NODE_MAX: usize = 5000;
/// One in so many goes when there is no more room.
const LEAVING: usize = 20;

/// Whose statement it is, and which.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Key {
    pub tenant: TenantId,
    pub role: RoleId,
    pub id: i64,
}

/// What a statement has cost, times in milliseconds.
#[derive(Clone, Debug)]
pub struct Cost {
    pub text: Arc<str>,
    pub calls: i64,
    pub rows: i64,
    pub total: f64,
    pub min: f64,
    pub max: f64,
    pub mean: f64,
    /// The sum of the squares of what the times differ from their mean (Welford).
    squares: f64,
}

impl Cost {
    fn new(text: Arc<str>) -> Cost {
        Cost { text, calls: 0, rows: 0, total: 0.0, min: f64::INFINITY, max: 0.0, mean: 0.0, squares: 0.0 }
    }

    fn add(&mut self, ms: f64, rows: i64) {
        self.calls += 1;
        self.rows += rows;
        self.total += ms;
        (self.min, self.max) = (self.min.min(ms), self.max.max(ms));
        let off = ms - self.mean;
        self.mean += off / self.calls as f64;
        self.squares += off * (ms - self.mean);
    }

    /// The standard deviation of the times.
    pub fn deviation(&self) -> f64 {
        if self.calls > 1 { (self.squares / self.calls as f64).sqrt() } else { 0.0 }
    }
}

/// The statements of a node.
#[derive(Debug, Default)]
pub struct StatementStats(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    costs: HashMap<Key, Cost>,
    by_tenant: HashMap<TenantId, usize>,
    /// How often there was no more room.
    full: i64,
    /// When all was forgotten, microseconds since 1970; 0 if it never was.
    reset_us: i64,
    /// How many statements have ended, and how long they took together; never forgotten.
    ended: (u64, Duration),
}

impl StatementStats {
    /// Counts a statement that has ended.
    pub fn add(&self, tenant: TenantId, role: RoleId, shape: &Shape, took: Duration, rows: i64) {
        let (key, ms) = (Key { tenant, role, id: shape.id }, took.as_secs_f64() * 1e3);
        let mut state = self.0.lock();
        state.ended = (state.ended.0 + 1, state.ended.1 + took);
        if let Some(cost) = state.costs.get_mut(&key) {
            return cost.add(ms, rows);
        }
        state.make_room(tenant);
        let mut cost = Cost::new(shape.text.clone());
        cost.add(ms, rows);
        state.costs.insert(key, cost);
        *state.by_tenant.entry(tenant).or_default() += 1;
    }

    /// How many statements have ended since the start, and how long they took together.
    pub fn read_totals(&self) -> (u64, Duration) {
        self.0.lock().ended
    }

    /// The statements that `shown` is true of.
    pub fn costs(&self, shown: impl Fn(TenantId) -> bool) -> Vec<(Key, Cost)> {
        let state = self.0.lock();
        state.costs.iter().filter(|(key, _)| shown(key.tenant)).map(|(key, cost)| (*key, cost.clone())).collect()
    }

    /// How often there was no more room, and since when it is counted, if not since the start.
    pub fn since(&self) -> (i64, Option<i64>) {
        let state = self.0.lock();
        (state.full, Some(state.reset_us).filter(|us| *us != 0))
    }

    /// Forgets the statements that `chosen` is true of; with `all`, it counts from now on.
    pub fn forget(&self, chosen: impl Fn(&Key) -> bool, all: bool, now_us: i64) {
        let mut state = self.0.lock();
        state.costs.retain(|key, _| !chosen(key));
        state.count();
        if all {
            (state.full, state.reset_us) = (0, now_us);
        }
    }
}

impl State {
    /// Lets those go that ran least, of the tenant if it has its share, else of all.
    fn make_room(&mut self, tenant: TenantId) {
        let own = self.by_tenant.get(&tenant).is_some_and(|n| *n >= TENANT_MAX);
        if !own && self.costs.len() < NODE_MAX {
            return;
        }
        let mut calls = self.costs.iter().filter(|(key, _)| !own || key.tenant == tenant).collect::<Vec<_>>();
        calls.sort_unstable_by_key(|(_, cost)| cost.calls);
        let leaving = calls.iter().take(calls.len() / LEAVING).map(|(key, _)| **key).collect::<Vec<_>>();
        for key in &leaving {
            self.costs.remove(key);
        }
        self.full += 1;
        self.count();
    }

    fn count(&mut self) {
        self.by_tenant.clear();
        for key in self.costs.keys() {
            *self.by_tenant.entry(key.tenant).or_default() += 1;
        }
    }
}

/// The statement at work.
#[derive(Clone, Debug)]
pub struct Measured {
    pub shape: Arc<Shape>,
    pub kind: StatementKind,
    pub since: Instant,
}

impl Measured {
    /// One that begins now.
    pub fn new(statement: &Statement) -> Measured {
        Measured { shape: statement.shape(), kind: StatementKind::of(&statement.body), since: Instant::now() }
    }

    /// `queryid` of `pg_stat_statements`.
    pub fn id(&self) -> i64 {
        self.shape.id
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shape(id: i64) -> Shape {
        Shape { text: format!("SELECT {id}").into(), id }
    }

    #[test]
    fn times_are_summed_up() {
        let tally = StatementStats::default();
        for ms in [2, 4, 4, 4, 5, 5, 7, 9] {
            tally.add(TenantId(1), RoleId(2), &shape(3), Duration::from_millis(ms), 10);
        }
        let (key, cost) = tally.costs(|tenant| tenant == TenantId(1)).remove(0);
        assert_eq!((key.id, cost.calls, cost.rows), (3, 8, 80));
        assert_eq!((cost.min, cost.max, cost.total.round(), cost.mean.round()), (2.0, 9.0, 40.0, 5.0));
        assert!((cost.deviation() - 2.0).abs() < 1e-9);
        assert!(tally.costs(|tenant| tenant == TenantId(2)).is_empty());
        tally.forget(|key| key.id == 3, false, 7);
        assert!(tally.costs(|_| true).is_empty() && tally.since() == (0, None));
    }

    #[test]
    fn what_runs_often_stays() {
        let tally = StatementStats::default();
        let add = |tenant, id| tally.add(TenantId(tenant), RoleId(2), &shape(id), Duration::from_millis(1), 1);
        add(9, 1);
        (0..3).for_each(|_| add(1, 0));
        (1..5000).for_each(|id| add(1, id));
        assert!(tally.costs(|tenant| tenant == TenantId(1)).len() <= TENANT_MAX);
        assert!(tally.costs(|_| true).iter().any(|(key, _)| key.id == 0), "it ran three times");
        assert_eq!(tally.costs(|tenant| tenant == TenantId(9)).len(), 1, "another tenant's");
        assert!(tally.since().0 > 0);
    }
}
