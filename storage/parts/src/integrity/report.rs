//! The damage that a node has found, for `sys`, metrics and its peers.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Instant;

use parking_lot::Mutex;
use sightline_types::ids::TenantId;
use tokio::sync::Notify;

use super::Purpose;

/// Entries of a report. Peers ask for one twice a second.
const REPORTED_MAX: usize = 100;

/// What a node has checked and found since its start. Times are in microseconds since 1970.
#[derive(Clone, PartialEq, prost::Message)]
pub struct IntegrityReport {
    #[prost(uint64, tag = "1")]
    pub scrubbed_parts: u64,
    #[prost(uint64, tag = "2")]
    pub scrubbed_bytes: u64,
    #[prost(sint64, optional, tag = "3")]
    pub last_scrubbed_at: Option<i64>,
    /// Parts that are damaged now.
    #[prost(uint64, tag = "4")]
    pub damaged_parts: u64,
    #[prost(uint64, tag = "5")]
    pub repaired_parts: u64,
    /// Damaged parts, then the latest repaired ones, up to a limit.
    #[prost(message, repeated, tag = "6")]
    pub damages: Vec<Damage>,
}

/// A copy of a part that failed a check.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Damage {
    #[prost(string, tag = "1")]
    pub path: String,
    #[prost(string, tag = "2")]
    pub problem: String,
    /// `read`, `backup` or `scrub`.
    #[prost(string, tag = "3")]
    pub found_by: String,
    #[prost(sint64, tag = "4")]
    pub found_at: i64,
    #[prost(sint64, optional, tag = "5")]
    pub repaired_at: Option<i64>,
    /// Why the last repair failed.
    #[prost(string, optional, tag = "6")]
    pub repair_error: Option<String>,
}

impl Damage {
    /// The tenant that the path names.
    pub fn tenant(&self) -> Option<TenantId> {
        crate::cluster::name::find_tenant(&self.path)
    }
}

/// Returns the microseconds since 1970.
pub type ReadClock = Box<dyn Fn() -> i64 + Send + Sync>;

/// What has been found, and what is to be checked.
#[derive(Default)]
pub struct DamageLog {
    clock: Option<ReadClock>,
    state: Mutex<State>,
    /// Signals new damage or a new suspect.
    pub added: Notify,
}

#[derive(Debug, Default)]
struct State {
    counts: IntegrityReport,
    /// By path, with the end of the last failed repair.
    open: BTreeMap<String, (Damage, Option<Instant>)>,
    /// Newest first.
    repaired: VecDeque<Damage>,
    suspects: BTreeSet<String>,
}

impl std::fmt::Debug for DamageLog {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("DamageLog").finish_non_exhaustive()
    }
}

impl DamageLog {
    pub(super) fn new(clock: ReadClock) -> DamageLog {
        DamageLog { clock: Some(clock), ..DamageLog::default() }
    }

    pub fn now_us(&self) -> i64 {
        self.clock.as_ref().map_or(0, |clock| clock())
    }

    pub fn record_damage(&self, path: &str, problem: &str, purpose: Purpose) {
        let found_by = match purpose {
            Purpose::Read => "read",
            Purpose::Backup => "backup",
            Purpose::Scrub => "scrub",
        };
        self.state.lock().open.entry(path.to_string()).or_insert_with(|| {
            tracing::error!(part = path, problem, found_by, "a part is damaged");
            self.added.notify_one();
            let (path, problem, found_by) = (path.into(), problem.into(), found_by.into());
            (Damage { path, problem, found_by, found_at: self.now_us(), ..Damage::default() }, None)
        });
    }

    /// Does nothing unless the part was damaged.
    pub fn record_repair(&self, path: &str) {
        let mut state = self.state.lock();
        let Some((damage, _)) = state.open.remove(path) else { return };
        tracing::info!(part = path, "a damaged part is intact again");
        state.counts.repaired_parts += 1;
        state.repaired.push_front(Damage { repaired_at: Some(self.now_us()), repair_error: None, ..damage });
        state.repaired.truncate(REPORTED_MAX);
    }

    pub(super) fn record_failure(&self, path: &str, reason: &str) {
        if let Some((damage, failed)) = self.state.lock().open.get_mut(path) {
            (damage.repair_error, *failed) = (Some(reason.to_string()), Some(Instant::now()));
        }
    }

    pub(super) fn find_failure_since(&self, path: &str, since: Instant) -> Option<String> {
        self.state.lock().open.get(path).filter(|(_, failed)| *failed >= Some(since))?.0.repair_error.clone()
    }

    pub fn record_scrub(&self, bytes: u64) {
        let counts = &mut self.state.lock().counts;
        counts.scrubbed_parts += 1;
        counts.scrubbed_bytes += bytes;
        counts.last_scrubbed_at = Some(self.now_us());
    }

    /// Asks the scrub to check a part now, unless it is known to be damaged.
    pub fn add_suspect(&self, path: &str) {
        let mut state = self.state.lock();
        if !state.open.contains_key(path) && state.suspects.insert(path.to_string()) {
            self.added.notify_one();
        }
    }

    pub fn take_suspects(&self) -> BTreeSet<String> {
        std::mem::take(&mut self.state.lock().suspects)
    }

    /// Forgets the damage of a part that no table lists.
    pub fn forget_damage(&self, path: &str) {
        self.state.lock().open.remove(path);
    }

    pub fn list_damaged(&self) -> BTreeSet<String> {
        self.state.lock().open.keys().cloned().collect()
    }

    pub fn count_damaged(&self, matches: impl Fn(&str) -> bool) -> u64 {
        self.state.lock().open.keys().filter(|path| matches(path)).count() as u64
    }

    pub fn build_report(&self) -> IntegrityReport {
        let state = self.state.lock();
        let damages = state.open.values().map(|(damage, _)| damage).chain(&state.repaired).take(REPORTED_MAX);
        IntegrityReport { damaged_parts: state.open.len() as u64, damages: damages.cloned().collect(), ..state.counts }
    }
}
