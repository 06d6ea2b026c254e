//! Spreads work over time: maintenance leaves most of the machine to those who wait for an answer.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use sightline_macros::boxed;

/// The default of `maintenance_rate`, in bytes a second.
pub const DEFAULT_RATE: u64 = 64 << 20;
/// Work that was late may be made up for by so much.
const CREDIT: Duration = Duration::from_millis(100);

/// So many bytes in a second, and no more.
#[derive(Debug)]
pub struct Pace {
    rate: Arc<Rate>,
    /// How often [`spend`](Pace::spend) was called.
    steps: AtomicU64,
}

#[derive(Debug)]
struct Rate {
    /// 0 for as fast as it goes.
    bytes_per_second: AtomicU64,
    /// When all work so far would be done at that rate.
    due: Mutex<Instant>,
    /// How many [`Urgency`]s exist.
    urgent: AtomicUsize,
}

/// While it exists, compaction runs at full speed. An operator who has lowered the rate below its default keeps that limit.
#[derive(Debug)]
pub struct Urgency<'a>(&'a Pace);

impl Drop for Urgency<'_> {
    fn drop(&mut self) {
        self.0.rate.urgent.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Pace {
    pub fn new(bytes_per_second: u64) -> Pace {
        let rate =
            Rate { bytes_per_second: bytes_per_second.into(), due: Mutex::new(Instant::now()), urgent: 0.into() };
        Pace { rate: Arc::new(rate), steps: 0.into() }
    }

    /// Shares the rate, and counts its own steps.
    pub fn fork(&self) -> Pace {
        Pace { rate: self.rate.clone(), steps: 0.into() }
    }

    /// Grows for as long as the work makes progress.
    pub fn count_steps(&self) -> u64 {
        self.steps.load(Ordering::Relaxed)
    }

    /// For a statement that waits for compaction.
    pub fn hurry(&self) -> Urgency<'_> {
        self.rate.urgent.fetch_add(1, Ordering::Relaxed);
        Urgency(self)
    }

    /// Whether work is not to be delayed now.
    pub fn is_hurried(&self) -> bool {
        self.rate.urgent.load(Ordering::Relaxed) > 0
            && self.rate.bytes_per_second.load(Ordering::Relaxed) >= DEFAULT_RATE
    }

    /// Changes the rate, and forgets the delay that the old one has built up.
    pub fn set_rate(&self, bytes_per_second: u64) {
        if self.rate.bytes_per_second.swap(bytes_per_second, Ordering::Relaxed) != bytes_per_second {
            *self.rate.due.lock() = Instant::now();
        }
    }

    /// After work on so many bytes: sleeps if it was too fast, else gives way. Not for threads of the async runtime.
    #[expect(clippy::disallowed_methods, reason = "a thread for blocking work, whose purpose is to take its time")]
    pub fn spend(&self, bytes: u64) {
        self.steps.fetch_add(1, Ordering::Relaxed);
        // A thread that was woken on this core would wait for the kernel's next tick, up to 4 ms, though another core idles.
        let early = if self.is_hurried() { None } else { self.early(bytes, Instant::now()) };
        early.map_or_else(std::thread::yield_now, std::thread::sleep);
    }

    /// The same for a task, which is never hurried.
    #[boxed]
    pub async fn wait(&self, bytes: u64) {
        if let Some(delay) = self.early(bytes, Instant::now()) {
            tokio::time::sleep(delay).await;
        }
    }

    fn early(&self, bytes: u64, now: Instant) -> Option<Duration> {
        let bytes_per_second = self.rate.bytes_per_second.load(Ordering::Relaxed);
        if bytes_per_second == 0 {
            return None;
        }
        let mut due = self.rate.due.lock();
        let from = now.checked_sub(CREDIT).map_or(*due, |oldest| oldest.max(*due));
        *due = from + Duration::from_secs_f64(bytes as f64 / bytes_per_second as f64);
        due.checked_duration_since(now).filter(|early| !early.is_zero())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_is_fast_sleeps_and_who_is_slow_does_not() {
        let pace = Pace::new(1000);
        let start = *pace.rate.due.lock();
        let ms = |ms| start + Duration::from_millis(ms);
        assert_eq!(pace.early(500, ms(0)), Some(Duration::from_millis(500)));
        assert_eq!(pace.early(500, ms(900)), Some(Duration::from_millis(400)));
        assert_eq!(pace.early(10, ms(5000)), None, "late already");
        // What was not used long ago is gone.
        assert_eq!(pace.early(500, ms(5000)), Some(Duration::from_millis(410)));
        assert_eq!(Pace::new(0).early(u64::MAX, start), None);
    }

    #[test]
    fn only_a_lowered_rate_binds_urgent_work() {
        let pace = Pace::new(DEFAULT_RATE);
        let urgency = pace.hurry();
        assert!(pace.is_hurried());
        pace.set_rate(DEFAULT_RATE - 1);
        assert!(!pace.is_hurried());
        pace.set_rate(DEFAULT_RATE);
        drop(urgency);
        assert!(!pace.is_hurried());
    }
}
