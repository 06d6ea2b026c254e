//! Places at which a test lets the process die, to see what is left on disk. An optimised build passes them by.
//!
//! Not the crate `fail`: it is switched on by a feature, for which everything above storage would be compiled twice.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicI64, Ordering};

/// What a test has asked for: a place, and how often it is passed until the process ends there.
static ASKED: OnceLock<(String, AtomicI64)> = OnceLock::new();

/// Lets the process end, as by SIGKILL, when it passes `place` for the `times`th time. Only the first call counts.
pub fn die_at(place: &str, times: i64) {
    ASKED.get_or_init(|| (place.to_string(), times.into()));
}

/// A place where the process may be asked to die.
#[inline]
pub fn pass(place: &str) {
    if cfg!(debug_assertions)
        && let Some((asked, left)) = ASKED.get()
        && asked == place
        && left.fetch_sub(1, Ordering::Relaxed) == 1
    {
        std::process::abort();
    }
}

/// Whether any place can end the process.
#[inline]
pub fn is_armed() -> bool {
    cfg!(debug_assertions) && ASKED.get().is_some()
}
