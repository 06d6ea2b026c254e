//! Keeps sockets, timers and signals served while one task computes for long.
//!
//! Only one idle worker of tokio waits for I/O. If it receives a statement and runs it itself, the others sleep on, and
//! nobody sees a cancel request until that statement yields. A task from outside wakes one of them, which then takes over.
//! The same thread tells long function calls when to check their statement.

use std::sync::Weak;
use std::time::Duration;

use sightline_context::supervision::advance_clock;
use sightline_storage::engine::Engine;
use sightline_storage::error::Result;
use tokio::runtime::Handle;

const INTERVAL: Duration = Duration::from_millis(50);

/// Starts the thread that wakes a worker of the current runtime. It ends when the engine is dropped.
pub(crate) fn start_watchdog(engine: Weak<Engine>) -> Result<()> {
    let runtime = Handle::current();
    let wake_workers = move || {
        while engine.strong_count() > 0 {
            runtime.spawn(async {});
            advance_clock();
            std::thread::park_timeout(INTERVAL);
        }
    };
    std::thread::Builder::new().name("sightline-wake".to_string()).spawn(wake_workers)?;
    Ok(())
}
