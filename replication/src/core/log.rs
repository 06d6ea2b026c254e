//! A group's log as raft reads it: the tail is in memory, and older entries are fetched through the writer.

use std::collections::VecDeque;

use raft::eraftpb::{self, Entry, EntryType, Snapshot};
use raft::{GetEntriesContext, RaftState, Storage, StorageError};
use sightline_storage::cluster::{LogEntry, StoredGroup};
use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::ids::Index;

use super::members::{decode_change, is_well_formed, to_conf_state};

/// How many bytes of applied entries a group caches for followers that are slightly behind.
const CACHE_BYTES: u64 = 2 << 20;

/// The entries that were handed to the writer, durable or not.
pub(super) struct Log {
    initial: RaftState,
    /// The last entry that is no longer on disk. The cache may still hold it.
    truncated: u64,
    /// The first index of each term, ascending.
    terms: Vec<(u64, u64)>,
    /// The index of the first entry of `tail`. It is at most `applied + 1`, because raft reads unapplied entries synchronously.
    offset: u64,
    tail: VecDeque<Entry>,
    applied: u64,
    cached_bytes: u64,
    /// Runs of entries before `offset`, held from their arrival to the end of the next poll.
    fetched: Vec<Vec<Entry>>,
    /// Raft gets entries for a follower only while this is set, so that flow control decides when they are sent.
    pub(super) sending: bool,
}

impl Log {
    pub(super) fn new(stored: StoredGroup) -> Result<Log> {
        let StoredGroup { group, hard, members, truncated, terms, applied, tail } = stored;
        let damaged = |what: &str| Error::new(SqlState::DATA_CORRUPTED, format!("the log of group {group} {what}"));
        let last = applied.0 + tail.len() as u64;
        if truncated > applied || hard.commit < applied || hard.commit.0 > last {
            return Err(damaged("has positions that contradict each other"));
        }
        let tail: Vec<Entry> = tail.into_iter().map(to_raft_entry).collect();
        if tail.iter().zip(applied.0 + 1..).any(|(entry, index)| entry.index != index || !is_valid_entry(entry)) {
            return Err(damaged("has a missing or invalid entry"));
        }
        if !is_well_formed(&members) && (last > 0 || !members.all().is_empty()) {
            return Err(damaged("has an invalid list of members"));
        }
        let mut log = Log {
            initial: RaftState::new(eraftpb::HardState::default(), to_conf_state(&members)),
            truncated: truncated.0,
            terms: terms.into_iter().map(|(index, term)| (index.0, term)).collect(),
            offset: applied.0 + 1,
            tail: VecDeque::new(),
            applied: applied.0,
            cached_bytes: 0,
            fetched: Vec::new(),
            sending: false,
        };
        log.append(&tail);
        let lacks_term = applied.0 > 0 && log.find_term(truncated.0.max(1)) == 0;
        if lacks_term || !log.terms.is_sorted() || hard.term < log.find_term(last) {
            return Err(damaged("has terms that contradict each other"));
        }
        let state = &mut log.initial.hard_state;
        (state.term, state.vote, state.commit) = (hard.term, hard.vote, hard.commit.0);
        Ok(log)
    }

    /// Replaces all entries from the first one's index on.
    pub(super) fn append(&mut self, entries: &[Entry]) {
        let Some(first) = entries.first() else { return };
        debug_assert!(first.index > self.applied, "an applied entry is never replaced");
        debug_assert!(first.index <= self.last() + 1, "the log has no gaps");
        self.tail.truncate((first.index - self.offset) as usize);
        self.terms.truncate(self.terms.partition_point(|(index, _)| *index < first.index));
        for entry in entries {
            if self.terms.last().is_none_or(|(_, term)| *term != entry.term) {
                self.terms.push((entry.index, entry.term));
            }
            self.tail.push_back(entry.clone());
        }
    }

    /// Replaces the whole log with a snapshot's position.
    pub(super) fn restore(&mut self, index: u64, term: u64) {
        (self.truncated, self.applied, self.offset, self.cached_bytes) = (index, index, index + 1, 0);
        self.terms = vec![(index, term)];
        self.tail.clear();
        self.fetched.clear();
    }

    /// Moves the entries up to `index` into the cache, and evicts the oldest.
    pub(super) fn mark_applied(&mut self, index: u64) {
        while self.applied < index {
            self.applied += 1;
            self.cached_bytes += measure_entry(&self.tail[(self.applied - self.offset) as usize]);
        }
        while self.cached_bytes > CACHE_BYTES
            && let Some(entry) = self.tail.pop_front()
        {
            self.cached_bytes -= measure_entry(&entry);
            self.offset += 1;
        }
    }

    /// Records that the disk no longer has the entries up to `index`.
    pub(super) fn truncate(&mut self, index: u64) {
        self.truncated = self.truncated.max(index);
        let oldest = self.first() - 1;
        let obsolete = self.terms.partition_point(|(first, _)| *first <= oldest).saturating_sub(1);
        self.terms.drain(..obsolete);
    }

    /// Whether the entry is on disk only.
    pub(super) fn needs_fetch(&self, index: u64) -> bool {
        (self.first()..self.offset).contains(&index) && self.find_fetched(index).is_none()
    }

    /// Whether the entries from `index` on are in memory and take less than `bytes`.
    pub(super) fn is_tail_smaller(&self, index: u64, bytes: u64) -> bool {
        let mut sum = 0;
        (self.offset..=self.last()).contains(&index)
            && self.tail.range((index - self.offset) as usize..).all(|entry| {
                sum += measure_entry(entry);
                sum < bytes
            })
    }

    pub(super) fn add_fetched(&mut self, from: u64, entries: Vec<LogEntry>) {
        if entries.is_empty() {
            return self.truncate(from);
        }
        // Entries from `offset` on may have been overwritten since they were read.
        let current = entries.into_iter().zip(from..self.offset).take_while(|(entry, index)| entry.index.0 == *index);
        self.fetched.push(current.map(|(entry, _)| to_raft_entry(entry)).collect());
    }

    pub(super) fn release_fetched(&mut self) {
        self.fetched.clear();
    }

    fn find_fetched(&self, index: u64) -> Option<&[Entry]> {
        self.fetched.iter().find_map(|run| {
            let skipped = index.checked_sub(run.first()?.index)?;
            run.get(skipped as usize..).filter(|rest| !rest.is_empty())
        })
    }

    fn first(&self) -> u64 {
        self.offset.min(self.truncated + 1)
    }

    fn last(&self) -> u64 {
        self.offset + self.tail.len() as u64 - 1
    }

    fn find_term(&self, index: u64) -> u64 {
        self.terms.iter().rev().find(|(first, _)| index > 0 && *first <= index).map_or(0, |(_, term)| *term)
    }
}

impl Storage for Log {
    fn initial_state(&self) -> raft::Result<RaftState> {
        Ok(self.initial.clone())
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        context: GetEntriesContext,
    ) -> raft::Result<Vec<Entry>> {
        // Only appends are asynchronous. A follower that lacks entry 1 is new, and the first voter is in no entry.
        let is_append = context.can_async();
        if low < self.first() || (is_append && low == 1) {
            return Err(StorageError::Compacted.into());
        }
        if is_append && !self.sending {
            return Err(StorageError::LogTemporarilyUnavailable.into());
        }
        let (count, max_bytes) = ((high - low) as usize, max_size.into().unwrap_or(u64::MAX));
        if low >= self.offset {
            return Ok(take_bytes(self.tail.range((low - self.offset) as usize..).take(count), max_bytes));
        }
        let run = self.find_fetched(low).ok_or(StorageError::LogTemporarilyUnavailable)?;
        Ok(take_bytes(run.iter().take(count), max_bytes))
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        if index + 1 < self.first() {
            Err(StorageError::Compacted.into())
        } else if index > self.last() {
            Err(StorageError::Unavailable.into())
        } else {
            Ok(self.find_term(index))
        }
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok(self.first())
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok(self.last())
    }

    /// Only a position: the driver exports the state, at this index or a later one.
    fn snapshot(&self, request_index: u64, _to: u64) -> raft::Result<Snapshot> {
        if self.applied < request_index.max(1) {
            return Err(StorageError::SnapshotTemporarilyUnavailable.into());
        }
        let mut snapshot = Snapshot::default();
        snapshot.mut_metadata().index = self.applied;
        snapshot.mut_metadata().term = self.find_term(self.applied);
        Ok(snapshot)
    }
}

/// Takes the first entry, and those that follow within `max_bytes`.
fn take_bytes<'a>(entries: impl Iterator<Item = &'a Entry>, max_bytes: u64) -> Vec<Entry> {
    let (mut taken, mut bytes) = (Vec::new(), 0);
    for entry in entries {
        bytes += measure_entry(entry);
        if bytes > max_bytes && !taken.is_empty() {
            break;
        }
        taken.push(entry.clone());
    }
    taken
}

/// The memory that an entry takes.
pub(super) fn measure_entry(entry: &Entry) -> u64 {
    (size_of::<Entry>() + entry.data.len() + entry.context.len()) as u64
}

pub(super) fn is_valid_entry(entry: &Entry) -> bool {
    entry.term > 0 && (entry.entry_type == EntryType::EntryNormal || decode_change(entry).is_some())
}

pub(super) fn to_log_entry(entry: Entry) -> LogEntry {
    let Entry { index, term, entry_type, data, context, .. } = entry;
    LogEntry { index: Index(index), term, kind: entry_type as u32, data, context }
}

fn to_raft_entry(entry: LogEntry) -> Entry {
    let LogEntry { index, term, kind, data, context } = entry;
    let entry_type = if kind == 0 { EntryType::EntryNormal } else { EntryType::EntryConfChangeV2 };
    Entry { index: index.0, term, entry_type, data, context, ..Entry::default() }
}
