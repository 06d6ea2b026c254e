//! Returns freed memory to the system at once while the process is near `memory_limit`.
//!
//! Otherwise mimalloc waits [`PURGE_DELAY_MS`], which saves page faults. A sort or an aggregate frees more in that time than
//! the 30% that the process may exceed its limit by.
//!
//! Transparent huge pages are off near the limit. With them, touching one returned page brings back the 2 MiB around it, and
//! mimalloc does not return those again. It must also be told to return ranges that are smaller than a huge page.

use std::ffi::{c_int, c_long, c_ulong};
use std::sync::Weak;
use std::time::Duration;

use mimalloc::sys::{mi_option_arena_purge_min_size, mi_option_purge_delay, mi_option_t};
use sightline_storage::engine::Engine;
use sightline_storage::error::Result;

/// The threshold is this far below the limit …
const ROOM_BYTES: u64 = 256 << 20;
/// … but within these percentages of it.
const THRESHOLD_PERCENT: [u64; 2] = [60, 80];
/// Huge pages are used only while the process is this far below the threshold.
const HUGE_PAGES_ROOM_BYTES: u64 = 512 << 20;
/// Faster than a process can fault in new pages; it determines when the threshold can be reached at the earliest.
const GROWTH_BYTES_PER_MS: u64 = 2 << 20;
const PAUSE_MS: std::ops::RangeInclusive<u64> = 5..=500;
/// With mimalloc's default of one second, the queries of one dashboard fault in the same memory again and again.
const PURGE_DELAY_MS: c_long = 10_000;
/// The smallest range that is returned near the limit. Elsewhere mimalloc chooses.
const PURGE_MIN_KIB: c_long = 64;

const PR_SET_THP_DISABLE: c_int = 41;
const PR_GET_THP_DISABLE: c_int = 42;

#[expect(unsafe_code, reason = "no dependency has safe forms of these functions")]
unsafe extern "C" {
    safe fn mi_collect(force: bool);
    safe fn mi_option_set_default(option: mi_option_t, value: c_long);
    fn prctl(option: c_int, ...) -> c_int;
}

/// Calls `prctl` with one of its two options above.
#[expect(unsafe_code, reason = "other options of prctl take pointers")]
fn control_huge_pages(option: c_int, is_disabled: bool) -> c_int {
    let unused: c_ulong = 0;
    // SAFETY: both options take four integers, and access no memory of the process.
    unsafe { prctl(option, c_ulong::from(is_disabled), unused, unused, unused) }
}

/// Starts the thread that watches the size of the process. It ends when the engine is dropped.
pub(crate) fn start_purging(engine: Weak<Engine>, memory_limit: u64) -> Result<()> {
    mi_option_set_default(mi_option_purge_delay, PURGE_DELAY_MS);
    let [lowest, highest] = THRESHOLD_PERCENT.map(|percent| memory_limit / 100 * percent);
    let threshold = memory_limit.saturating_sub(ROOM_BYTES).clamp(lowest, highest);
    // If whoever started the process has turned them off, they stay off.
    let controls_huge_pages = control_huge_pages(PR_GET_THP_DISABLE, false) == 0;
    let watch = move || {
        let mut was_near = false;
        while let Some(resident) = read_resident_bytes().filter(|_| engine.strong_count() > 0) {
            if resident > threshold {
                mi_collect(true);
            }
            let is_near = resident + HUGE_PAGES_ROOM_BYTES > threshold;
            if controls_huge_pages && is_near != was_near {
                control_huge_pages(PR_SET_THP_DISABLE, is_near);
                mi_option_set_default(mi_option_arena_purge_min_size, if is_near { PURGE_MIN_KIB } else { 0 });
                was_near = is_near;
            }
            let pause_ms = threshold.saturating_sub(resident) / GROWTH_BYTES_PER_MS;
            std::thread::park_timeout(Duration::from_millis(pause_ms.clamp(*PAUSE_MS.start(), *PAUSE_MS.end())));
        }
    };
    std::thread::Builder::new().name("sightline-purge".to_string()).spawn(watch)?;
    Ok(())
}

/// The resident size without the pages of files, such as the binary. None only if the system does not report it.
fn read_resident_bytes() -> Option<u64> {
    // Reading fails while no file descriptor is free.
    let Ok(status) = std::fs::read_to_string("/proc/self/status") else { return Some(0) };
    let kib = status.lines().find_map(|line| line.strip_prefix("RssAnon:"))?.trim().strip_suffix("kB")?;
    Some(kib.trim().parse::<u64>().ok()? << 10)
}
