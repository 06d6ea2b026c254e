//! Whether a node starts, serves or stops.

use std::sync::atomic::{AtomicU8, Ordering};

use parking_lot::Mutex;

/// How far a node is in its life, as its listeners tell it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Phase {
    Starting = 0,
    Serving = 1,
    Stopping = 2,
}

/// The phase of a node, written by the node and read by `/ready`.
#[derive(Debug, Default)]
pub struct Readiness {
    phase: AtomicU8,
    step: Mutex<Option<&'static str>>,
}

impl Readiness {
    /// Says that the node is in `phase` from now on.
    pub fn set(&self, phase: Phase) {
        self.phase.store(phase as u8, Ordering::SeqCst);
    }

    /// Says what a node that starts is waiting for.
    pub fn set_step(&self, step: &'static str) {
        *self.step.lock() = Some(step);
    }

    /// None once it has started.
    pub fn find_step(&self) -> Option<&'static str> {
        self.step.lock().filter(|_| self.get() == Phase::Starting)
    }

    /// The node's phase now.
    pub fn get(&self) -> Phase {
        match self.phase.load(Ordering::SeqCst) {
            0 => Phase::Starting,
            1 => Phase::Serving,
            _ => Phase::Stopping,
        }
    }
}
