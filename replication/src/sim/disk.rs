//! One group on a simulated disk. The log is synced by `Persist`; applied state is durable only after a flush.

use std::collections::{BTreeMap, BTreeSet};

use sightline_storage::cluster::{GroupWrite, HardState, LogEntry, Members, StoredGroup};
use sightline_storage::ids::{GroupId, Index};

use super::workload::{Command, Effect, Part, decode_command};
use super::{Flaw, mix};

/// The replicated state of a group.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct State {
    pub(super) applied: u64,
    pub(super) term: u64,
    /// Of all entries so far.
    pub(super) hash: u64,
    pub(super) members: Members,
    /// How often each command took effect.
    pub(super) effects: BTreeMap<usize, u32>,
    pub(super) parts: BTreeSet<Part>,
}

impl State {
    /// The state of an initialised cluster.
    pub(super) fn first(members: Members) -> State {
        State { applied: 1, term: 1, members, ..State::default() }
    }

    /// Returns the command if it took effect.
    pub(super) fn apply(&mut self, entry: &LogEntry, commands: &[Command], flaw: Option<Flaw>) -> Option<usize> {
        (self.applied, self.term) = (entry.index.0, entry.term);
        self.hash = entry.context.iter().fold(mix(self.hash, entry.term), |hash, byte| mix(hash, u64::from(*byte)));
        self.hash = mix(self.hash, entry.data.len() as u64);
        if entry.kind != 0 {
            self.members = Members::decode(&entry.context).unwrap();
            return None;
        }
        let id = decode_command(&entry.context)?;
        // Only forwarded commands are retried, and recognised by their id. Consensus alone must not repeat the others.
        if commands[id].tenure.is_none() && self.effects.contains_key(&id) && flaw != Some(Flaw::NoDeduplication) {
            return None;
        }
        *self.effects.entry(id).or_default() += 1;
        match commands[id].effect {
            Effect::Write => {}
            Effect::AddPart(part) => _ = self.parts.insert(part),
            Effect::RemovePart(part) => _ = self.parts.remove(&part),
        }
        Some(id)
    }
}

#[derive(Clone, Default)]
pub(super) struct Disk {
    pub(super) hard: HardState,
    /// The index and the term of the last entry that was cut.
    truncated: (u64, u64),
    pub(super) log: Vec<LogEntry>,
    pub(super) state: State,
    flushed: State,
    /// What a crash leaves if a flaw skips the sync.
    flushed_hard: HardState,
    flushed_last: u64,
}

impl Disk {
    /// A disk that holds a state and no log.
    pub(super) fn new(state: State, hard: HardState) -> Disk {
        let mut disk = Disk { hard, truncated: (state.applied, state.term), state, ..Disk::default() };
        disk.flush();
        disk
    }

    pub(super) fn persist(&mut self, write: &GroupWrite) -> Result<(), String> {
        let (old, new) = (self.hard, write.hard);
        if new.term < old.term || (new.term == old.term && old.vote != 0 && new.vote != old.vote) {
            return Err(format!("{new:?} replaces {old:?}"));
        }
        if let Some(first) = write.entries.first().map(|entry| entry.index.0) {
            if first <= self.state.applied.max(old.commit.0) || first > self.last() + 1 {
                return Err(format!("entry {first} is written to a log that ends at {} with {old:?}", self.last()));
            }
            self.log.truncate((first - self.truncated.0 - 1) as usize);
            self.log.extend_from_slice(&write.entries);
            self.flushed_last = self.flushed_last.min(first - 1);
        }
        self.hard = new;
        if new.commit.0 > self.last() { Err(format!("{new:?} is past the end of the log")) } else { Ok(()) }
    }

    /// Whether the entry is stored, and is the next one to apply.
    pub(super) fn is_next(&self, entry: &LogEntry) -> bool {
        let stored = self.read_from(entry.index.0).first();
        entry.index.0 == self.state.applied + 1
            && stored.is_some_and(|e| (e.term, &e.context) == (entry.term, &entry.context))
    }

    pub(super) fn fetch(&self, from: u64, max_bytes: u64) -> Vec<LogEntry> {
        let mut bytes = 0;
        let fits = |entry: &&LogEntry| {
            let fits = bytes < max_bytes;
            bytes += entry.data.len() as u64;
            fits
        };
        self.read_from(from).iter().take_while(fits).cloned().collect()
    }

    pub(super) fn flush(&mut self) {
        (self.flushed, self.flushed_hard, self.flushed_last) = (self.state.clone(), self.hard, self.last());
    }

    /// Cuts the log up to `keep` entries before the flushed state, and returns the last entry that is gone.
    pub(super) fn cut(&mut self, keep: u64) -> Index {
        let count = self.flushed.applied.saturating_sub(keep).saturating_sub(self.truncated.0);
        if let Some(last) = self.log.drain(..count as usize).next_back() {
            self.truncated = (last.index.0, last.term);
        }
        Index(self.truncated.0)
    }

    pub(super) fn crash(&mut self, flaw: Option<Flaw>) {
        self.state = self.flushed.clone();
        if flaw == Some(Flaw::NoEntrySync) {
            self.log.truncate((self.flushed_last - self.truncated.0) as usize);
            self.hard.commit = self.hard.commit.min(Index(self.last()));
        }
        if flaw == Some(Flaw::NoVoteSync) && self.hard.term > self.flushed_hard.term {
            self.hard.vote = 0;
        }
    }

    pub(super) fn load(&self, group: GroupId) -> StoredGroup {
        let mut terms = vec![(Index(self.truncated.0), self.truncated.1)];
        terms.extend(self.log.iter().map(|entry| (entry.index, entry.term)));
        terms.dedup_by_key(|(_, term)| *term);
        let applied = Index(self.state.applied);
        StoredGroup {
            group,
            hard: HardState { commit: self.hard.commit.max(applied), ..self.hard },
            members: self.state.members.clone(),
            truncated: Index(self.truncated.0),
            terms,
            applied,
            tail: self.read_from(applied.0 + 1).to_vec(),
        }
    }

    fn read_from(&self, index: u64) -> &[LogEntry] {
        let position = index.checked_sub(self.truncated.0 + 1);
        position.and_then(|position| self.log.get(position as usize..)).unwrap_or_default()
    }

    fn last(&self) -> u64 {
        self.truncated.0 + self.log.len() as u64
    }
}
