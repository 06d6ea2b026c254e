//! Returns freed memory to the system at once while the process is near `memory_limit`.
//!
//! mimalloc waits a second before it does, which saves page faults. A sort or an aggregate frees more in that time than
//! the 30% that the process may exceed its limit by.

use std::sync::Weak;
use std::time::Duration;

use sightline_storage::engine::Engine;
use sightline_storage::error::Result;

const THRESHOLD_PERCENT: u64 = 80;
/// Faster than a process can fault in new pages; it determines when the threshold can be reached at the earliest.
const GROWTH_BYTES_PER_MS: u64 = 2 << 20;
const PAUSE_MS: std::ops::RangeInclusive<u64> = 5..=500;

#[expect(unsafe_code, reason = "the mimalloc crate does not wrap this function, which has no preconditions")]
unsafe extern "C" {
    safe fn mi_collect(force: bool);
}

/// Starts the thread that watches the size of the process. It ends when the engine is dropped.
pub(crate) fn start_purging(engine: Weak<Engine>, memory_limit: u64) -> Result<()> {
    let threshold = memory_limit / 100 * THRESHOLD_PERCENT;
    let watch = move || {
        while let Some(resident) = read_resident_bytes().filter(|_| engine.strong_count() > 0) {
            if resident > threshold {
                mi_collect(true);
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
