//! Environment variables with which tests change a debug build. An optimised build ignores them.

use std::str::FromStr;
use std::sync::Arc;

use sightline_storage::clock::{Clock, SystemClock};
use sightline_storage::{cluster, failpoint};

#[derive(Debug)]
struct SkewedClock {
    offset_us: i64,
}

impl Clock for SkewedClock {
    fn now_us(&self) -> i64 {
        SystemClock.now_us().saturating_add(self.offset_us)
    }
}

fn read<T: FromStr>(name: &str) -> Option<T> {
    if cfg!(debug_assertions) { std::env::var(name).ok()?.parse().ok() } else { None }
}

/// The node's clock, moved by `SIGHTLINE_TEST_CLOCK_OFFSET_MS`.
pub(crate) fn clock() -> Arc<dyn Clock> {
    match read::<i64>("SIGHTLINE_TEST_CLOCK_OFFSET_MS") {
        Some(offset_ms) => Arc::new(SkewedClock { offset_us: offset_ms.saturating_mul(1000) }),
        None => Arc::new(SystemClock),
    }
}

/// The feature level that the node reports, or `SIGHTLINE_TEST_LEVEL`.
pub(crate) fn level() -> u32 {
    read("SIGHTLINE_TEST_LEVEL").unwrap_or(cluster::LEVEL)
}

/// Sets the failpoint in `SIGHTLINE_TEST_DIE_AT`: a place, and how often it is passed until the process dies.
pub(crate) fn set_failpoint() {
    if let Some(text) = read::<String>("SIGHTLINE_TEST_DIE_AT") {
        let (place, times) = text.split_once(' ').unwrap_or((&text, "1"));
        failpoint::die_at(place, times.parse().unwrap_or(1));
    }
}
