//! Rate limits, counted by the receiver's address: a vendor limits a bot, however many channels send to it.

use std::collections::HashMap;
use std::time::Duration;

use parking_lot::Mutex;
use sightline_sql::watch::outbox::RecentSends;

/// The longest window that a limit can have, in microseconds.
const WINDOW_US_MAX: i64 = 3_600_000_000;
/// How many of an address's latest attempts survive a restart.
const STORED_MAX: usize = 200;
/// Expired addresses are removed whenever there are this many more.
const SWEEP_EVERY: usize = 1024;

/// At most this many messages within this time.
pub(super) type Limit = (usize, Duration);

/// The times of recent attempts by address, in microseconds since 1970, ascending.
#[derive(Default)]
pub(super) struct RateLimiter(Mutex<HashMap<String, Vec<i64>>>);

impl RateLimiter {
    /// Continues from what channels stored. Of several lists for one address, the latest includes the others.
    pub(super) fn restore(&self, stored: impl Iterator<Item = RecentSends>, now_us: i64) {
        let mut all = self.0.lock();
        for recent in stored.filter(|recent| !recent.times.is_empty()) {
            // The clock may have been set back.
            let times = recent.times.into_iter().map(|at| at.min(now_us)).collect::<Vec<_>>();
            let known = all.entry(recent.address).or_default();
            if known.last() < times.last() {
                *known = times;
            }
        }
    }

    /// How long to wait before the next attempt; zero if it may start.
    pub(super) fn wait(&self, address: &str, limits: &[Limit], now_us: i64) -> Duration {
        self.0.lock().get(address).map_or(Duration::ZERO, |times| compute_wait(times, limits, now_us))
    }

    /// Counts an attempt that starts now, or returns how long to wait.
    pub(super) fn acquire(&self, address: &str, limits: &[Limit], now_us: i64) -> Result<(), Duration> {
        let mut all = self.0.lock();
        if !all.contains_key(address) && all.len().is_multiple_of(SWEEP_EVERY) {
            all.retain(|_, times| times.last().is_some_and(|at| now_us - at < WINDOW_US_MAX));
        }
        let times = all.entry(address.to_string()).or_default();
        times.drain(..times.partition_point(|at| now_us - at >= WINDOW_US_MAX));
        let wait = compute_wait(times, limits, now_us);
        if !wait.is_zero() {
            return Err(wait);
        }
        times.push(now_us);
        Ok(())
    }

    /// Moves an attempt to its end, since the receiver may have counted it as late as that. Returns what to store.
    pub(super) fn finish(&self, address: &str, limits: &[Limit], started_us: i64, now_us: i64) -> RecentSends {
        let mut all = self.0.lock();
        let times = all.entry(address.to_string()).or_default();
        if let Some(position) = times.iter().rposition(|at| *at == started_us) {
            times.remove(position);
        }
        times.push(now_us);
        let needed = limits.iter().map(|(most, _)| *most).max().unwrap_or_default().min(STORED_MAX);
        RecentSends { address: address.to_string(), times: times[times.len().saturating_sub(needed)..].to_vec() }
    }
}

fn compute_wait(times: &[i64], limits: &[Limit], now_us: i64) -> Duration {
    let wait = |(most, window): &Limit| {
        let oldest = times[times.len().checked_sub(*most)?];
        window.checked_sub(super::microseconds(now_us - oldest))
    };
    limits.iter().filter_map(wait).max().unwrap_or_default()
}
