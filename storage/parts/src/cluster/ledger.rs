//! What this process knows about each part file, and the rule that decides whether one may be deleted.
//!
//! A file is *pinned* while a manifest or a snapshot holds it, and a *draft* from the moment it gets its name until it is
//! discarded, removed from the manifest or outdated by a later term. A file that another node writes is held by its
//! [lease](super::lease) while that is open. Any other file is a *candidate* for deletion.

use std::collections::{HashMap, HashSet};
use std::sync::{Arc, OnceLock, Weak};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use sightline_types::ids::{DATA_GROUPS, GroupId};
use tokio::sync::Notify;

use super::PartPeers;
use super::name::{Origin, PartId, find_group, find_lease};
use crate::PartMeta;

/// The part files of a node in a cluster.
#[derive(Debug)]
pub struct Ledger {
    /// False if the parts are in a bucket.
    pub is_local: bool,
    state: Mutex<State>,
    /// Signals a new unchecked part.
    pub(super) unchecked_added: Notify,
    pub peers: OnceLock<Weak<dyn PartPeers>>,
}

#[derive(Debug, Default)]
struct State {
    pins: HashMap<String, Pin>,
    drafts: HashMap<String, (Origin, Stage)>,
    /// The ids of the open leases.
    leases: HashSet<u64>,
    candidates: HashMap<String, Candidate>,
    /// Listed parts that are not known to be on the local disk.
    unchecked: PathsByGroup,
}

/// A set of paths that can be counted by group.
#[derive(Debug, Default)]
struct PathsByGroup([HashSet<String>; DATA_GROUPS as usize + 1]);

impl PathsByGroup {
    fn select(&mut self, path: &str) -> &mut HashSet<String> {
        &mut self.0[find_group(path).unwrap_or_default().0 as usize]
    }

    fn insert(&mut self, path: &str) {
        self.select(path).insert(path.to_string());
    }

    fn remove(&mut self, path: &str) {
        self.select(path).remove(path);
    }

    fn len(&self) -> usize {
        self.0.iter().map(HashSet::len).sum()
    }
}

#[derive(Debug)]
struct Pin {
    meta: Arc<PartMeta>,
    /// After a snapshot install, the old and the new state hold the same file separately.
    holders: usize,
    is_removed: bool,
}

/// How far a draft is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stage {
    /// It ends with its [`Drafts`].
    Writing,
    /// A transaction owns it.
    Finished,
    /// A command that adds it may be in the log.
    Proposed,
}

#[derive(Clone, Copy, Debug)]
struct Candidate {
    since: Instant,
    reason: Reason,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Reason {
    /// An applied entry removed it from the manifest.
    Removed,
    /// It was copied here for a command that has not been applied.
    Received,
    Unlisted,
}

impl Candidate {
    fn is_due(&self, now: Instant, grace: Duration) -> bool {
        now.saturating_duration_since(self.since) >= grace
    }
}

/// A group as this node sees it between two entries.
#[derive(Clone, Copy, Debug, Default)]
pub struct GroupTerms {
    /// The term of the last applied entry.
    pub applied: u64,
    /// The term of this node's tenure, if it is the home.
    pub tenure: Option<u64>,
}

/// What to do with a candidate.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Verdict {
    Keep,
    Delete,
    /// Only the home knows whether it may still be listed.
    AskHome(GroupId),
}

impl State {
    fn is_held(&self, path: &str) -> bool {
        let is_leased = || find_lease(path).is_some_and(|id| self.leases.contains(&id));
        self.pins.contains_key(path) || self.drafts.contains_key(path) || is_leased()
    }

    fn add_candidate(&mut self, path: &str, reason: Reason) {
        if !self.is_held(path) && !self.candidates.contains_key(path) {
            self.candidates.insert(path.to_string(), Candidate { since: Instant::now(), reason });
        }
    }
}

impl Ledger {
    pub fn new(is_local: bool) -> Arc<Ledger> {
        Arc::new(Ledger { is_local, state: Mutex::default(), unchecked_added: Notify::new(), peers: OnceLock::new() })
    }

    pub fn peers(&self) -> Option<Arc<dyn PartPeers>> {
        self.peers.get().and_then(Weak::upgrade)
    }

    /// Records one more holder of a part.
    pub fn pin(&self, meta: &Arc<PartMeta>) {
        let mut state = self.state.lock();
        if let Some(pin) = state.pins.get_mut(&meta.path) {
            pin.holders += 1;
            return;
        }
        let is_received = state.candidates.get(&meta.path).is_some_and(|c| c.reason == Reason::Received);
        if self.is_local && !is_received && !state.drafts.contains_key(&meta.path) {
            state.unchecked.insert(&meta.path);
            self.unchecked_added.notify_one();
        }
        state.pins.insert(meta.path.clone(), Pin { meta: meta.clone(), holders: 1, is_removed: false });
    }

    /// Records that an applied entry removed a pinned part from the manifest.
    pub fn unlist(&self, path: &str) {
        let mut state = self.state.lock();
        state.drafts.remove(path);
        state.unchecked.remove(path);
        if let Some(pin) = state.pins.get_mut(path) {
            pin.is_removed = true;
        }
    }

    /// Records one holder less. The grace period starts when the last one is gone.
    pub fn unpin(&self, path: &str) {
        let mut state = self.state.lock();
        let Some(pin) = state.pins.get_mut(path) else { return };
        pin.holders -= 1;
        if pin.holders > 0 {
            return;
        }
        let reason = match pin.is_removed {
            true => Reason::Removed,
            // A command that apply rejects pins its parts for a moment.
            false => state.candidates.get(path).map_or(Reason::Unlisted, |candidate| candidate.reason),
        };
        state.pins.remove(path);
        state.unchecked.remove(path);
        state.candidates.remove(path);
        state.add_candidate(path, reason);
    }

    /// Whether a snapshot still holds the part although the manifest no longer lists it.
    pub(super) fn is_outlived(&self, path: &str) -> bool {
        self.state.lock().pins.get(path).is_some_and(|pin| pin.is_removed)
    }

    /// The size and checksum of a pinned part.
    pub(super) fn find_pinned(&self, path: &str) -> Option<PartId> {
        self.state.lock().pins.get(path).map(|pin| PartId::from(&*pin.meta))
    }

    /// Moves drafts on to a stage. False if one of them is no draft, and may therefore be deleted already.
    pub fn advance<'a>(&self, paths: impl IntoIterator<Item = &'a str>, to: Stage) -> bool {
        let mut state = self.state.lock();
        paths.into_iter().all(|path| state.drafts.get_mut(path).map(|(_, stage)| *stage = to.max(*stage)).is_some())
    }

    /// Returns the id of a new lease.
    pub(super) fn open_lease(&self) -> u64 {
        // Each half of a uuid has some fixed bits.
        let (high, low) = uuid::Uuid::new_v4().as_u64_pair();
        self.state.lock().leases.insert(high ^ low);
        high ^ low
    }

    pub(super) fn close_lease(&self, id: u64) {
        self.state.lock().leases.remove(&id);
    }

    /// Makes finished drafts of the parts of an open lease.
    pub(super) fn adopt_drafts(&self, origin: Origin, paths: impl Iterator<Item = String>) {
        self.state.lock().drafts.extend(paths.map(|path| (path, (origin, Stage::Finished))));
    }

    /// Whether the path is that of a lease which this node has not open.
    pub fn is_revoked(&self, path: &str) -> bool {
        find_lease(path).is_some_and(|id| !self.state.lock().leases.contains(&id))
    }

    /// Ends the drafts that have not got past a stage.
    pub fn abandon<'a>(&self, paths: impl IntoIterator<Item = &'a str>, through: Stage) {
        let mut state = self.state.lock();
        for path in paths {
            if state.drafts.get(path).is_some_and(|(_, stage)| *stage <= through) {
                state.drafts.remove(path);
                state.add_candidate(path, Reason::Unlisted);
            }
        }
    }

    /// Ends drafts that their owner knows will never be listed, and returns those that may be deleted now.
    pub(crate) fn discard(&self, mut paths: Vec<String>) -> Vec<String> {
        self.abandon(paths.iter().map(String::as_str), Stage::Proposed);
        let state = self.state.lock();
        paths.retain(|path| !state.is_held(path));
        paths
    }

    /// Ends the drafts of terms that are over. `terms` is indexed by group.
    pub fn expire_drafts(&self, terms: &[GroupTerms]) {
        let mut state = self.state.lock();
        let expired = state.drafts.extract_if(|_, (origin, _)| origin.term < terms[origin.group.0 as usize].applied);
        for (path, _) in expired.collect::<Vec<_>>() {
            state.add_candidate(&path, Reason::Unlisted);
        }
    }

    /// Records that files were deleted.
    pub fn forget(&self, paths: &[String]) {
        let mut state = self.state.lock();
        for path in paths {
            state.candidates.remove(path);
            // The node may have been given the part's group again during the deletion.
            if self.is_local && state.pins.get(path).is_some_and(|pin| !pin.is_removed) {
                state.unchecked.insert(path);
                self.unchecked_added.notify_one();
            }
        }
    }

    /// Records that a verified copy is on the local disk.
    pub(super) fn mark_present(&self, path: &str) {
        let mut state = self.state.lock();
        state.unchecked.remove(path);
        state.add_candidate(path, Reason::Received);
    }

    /// Records a file that a sweep found.
    pub fn mark_found(&self, path: &str) {
        self.state.lock().add_candidate(path, Reason::Unlisted);
    }

    /// Schedules a check of every listed part that is not among the files.
    pub fn mark_absent(&self, files: &HashSet<String>) {
        let state = &mut *self.state.lock();
        let absent = state.pins.iter().filter(|(path, pin)| !pin.is_removed && !files.contains(*path));
        for (path, _) in absent {
            state.unchecked.insert(path);
        }
        if state.unchecked.len() > 0 {
            self.unchecked_added.notify_one();
        }
    }

    pub(super) fn count_unchecked(&self) -> u64 {
        self.state.lock().unchecked.len() as u64
    }

    pub(super) fn count_unchecked_in(&self, group: GroupId) -> u64 {
        self.state.lock().unchecked.0[group.0 as usize].len() as u64
    }

    pub(super) fn is_unchecked(&self, path: &str) -> bool {
        self.state.lock().unchecked.select(path).contains(path)
    }

    pub(super) fn list_unchecked(&self) -> Vec<PartId> {
        let state = self.state.lock();
        let pins = state.unchecked.0.iter().flatten().filter_map(|path| state.pins.get(path));
        pins.map(|pin| PartId::from(&*pin.meta)).collect()
    }

    /// The candidates for which [`judge`](Ledger::judge) may return something other than `Keep`.
    pub fn list_due(&self, now: Instant, grace: Duration) -> Vec<String> {
        let state = self.state.lock();
        let due = state.candidates.iter().filter(|(_, c)| c.reason == Reason::Received || c.is_due(now, grace));
        due.map(|(path, _)| path.clone()).collect()
    }

    /// Decides on a candidate. It must run between two entries, with the terms as of then.
    pub fn judge(&self, path: &str, terms: &[GroupTerms], now: Instant, grace: Duration) -> Verdict {
        let mut state = self.state.lock();
        let Some(candidate) = state.candidates.get(path).copied() else { return Verdict::Keep };
        let origin = Origin::parse(path).map(|origin| (origin, terms[origin.group.0 as usize]));
        let is_ours = |group: &GroupTerms| self.is_local || group.tenure.is_some();
        let Some((origin, group)) = origin.filter(|(_, group)| is_ours(group) && !state.is_held(path)) else {
            state.candidates.remove(path);
            return Verdict::Keep;
        };
        let is_final =
            candidate.reason == Reason::Removed || origin.term < group.applied || group.tenure == Some(origin.term);
        let is_due = candidate.is_due(now, grace);
        if is_final && is_due {
            Verdict::Delete
        } else if !is_final && self.is_local && (is_due || candidate.reason == Reason::Received) {
            Verdict::AskHome(origin.group)
        } else {
            Verdict::Keep
        }
    }

    /// Whether this node wrote the part in a tenure that it still holds, and neither lists it nor will. It must run between two
    /// entries, with the terms as of then.
    pub fn is_obsolete(&self, path: &str, terms: &[GroupTerms]) -> bool {
        let is_own = |origin: Origin| terms[origin.group.0 as usize].tenure == Some(origin.term);
        Origin::parse(path).is_some_and(is_own) && !self.state.lock().is_held(path)
    }
}

/// The parts of one flush, compaction or load. Those still being written when it is dropped become candidates.
#[derive(Debug)]
pub(crate) struct Drafts {
    ledger: Arc<Ledger>,
    origin: Origin,
    paths: Mutex<Vec<String>>,
}

impl Drafts {
    /// Without an origin the parts get term 0, which no command accepts.
    pub(crate) fn new(ledger: Arc<Ledger>, origin: Option<Origin>) -> Drafts {
        let origin = origin.unwrap_or(Origin { group: GroupId(0), term: 0 });
        Drafts { ledger, origin, paths: Mutex::default() }
    }

    /// Completes the path of a new part and protects it from deletion.
    pub(crate) fn add(&self, stem: &str) -> String {
        let path = self.origin.name_part(stem);
        self.ledger.state.lock().drafts.insert(path.clone(), (self.origin, Stage::Writing));
        self.paths.lock().push(path.clone());
        path
    }
}

impl Drop for Drafts {
    fn drop(&mut self) {
        self.ledger.abandon(self.paths.get_mut().iter().map(String::as_str), Stage::Writing);
    }
}
