//! The log store in a cluster: real terms and votes, a tail that may be overwritten, and the mark of a snapshot install.

use prost::Message;
use rocksdb::{DB, WriteBatch};

use super::{Extent, LOG, RaftStore, STATE, family, put_truncated, read_hard_state, read_truncated, state_key};
use crate::cluster::{GroupWrite, HardState, LogEntry, Members, SnapshotMeta, StoredGroup};
use crate::error::{Error, Result};
use crate::format::entry::{decode_log_entry, decode_term, encode_log_entry};
use crate::format::state;
use crate::ids::{GroupId, Index};
use crate::kv::{damaged, key};

/// Set while a snapshot is being installed; its value is the name of the spooled file.
const INSTALL_MARK: u8 = b'm';

impl RaftStore {
    /// Writes hard states and entries in this order, with one sync. Returns the bytes of the entries.
    ///
    /// # Errors
    /// As for [`append`](RaftStore::append).
    pub(crate) fn persist(&mut self, writes: &[GroupWrite]) -> Result<u64> {
        self.ready()?;
        let db = self.db()?;
        let (mut batch, mut extents, mut bytes) = (WriteBatch::default(), self.extents.clone(), 0);
        for GroupWrite { group, hard, entries } in writes {
            let extent = &mut extents[group.0 as usize];
            if let (Some(first), Some(last)) = (entries.first(), entries.last()) {
                if first.index <= extent.commit || first.index.0 > extent.last.0 + 1 {
                    let message = format!("entry {} does not fit the log of group {group}, {extent:?}", first.index);
                    return Err(Error::internal(message));
                }
                // Single deletes: a range tombstone would slow every later read, and such tails are short.
                for index in last.index.0 + 1..=extent.last.0 {
                    batch.delete_cf(family(db, LOG), key::log(*group, Index(index)));
                }
                extent.last = last.index;
            }
            for entry in entries {
                let (key, value) = (key::log(*group, entry.index), encode_log_entry(entry));
                bytes += value.len() as u64;
                batch.put_cf(family(db, LOG), key, self.encrypt_entry(&key, &value));
            }
            extent.commit = extent.commit.max(hard.commit.min(extent.last));
            put_hard_state(&mut batch, db, *group, HardState { commit: extent.commit, ..*hard });
        }
        self.write(batch)?;
        self.extents = extents;
        Ok(bytes)
    }

    /// Entries from `from` on: at least one, and no more once they have `max_bytes`. None if `from` was cut.
    pub(crate) fn fetch(&self, group: GroupId, from: Index, max_bytes: u64) -> Result<Vec<LogEntry>> {
        let (extent, mut entries, mut bytes) = (self.extent(group), Vec::new(), 0);
        if from > extent.truncated {
            self.scan(group, Index(from.0 - 1), extent.last, |index, value| {
                entries.push(decode_log_entry(index, value)?);
                bytes += value.len() as u64;
                Ok(bytes < max_bytes)
            })?;
        }
        Ok(entries)
    }

    /// Everything that raft needs to resume a group.
    pub(crate) fn load(&self, group: GroupId, applied: Index, members: Members) -> Result<StoredGroup> {
        let (extent, hard) = (self.extent(group), read_hard_state(self.db()?, group)?);
        let (mut terms, mut tail) = (vec![read_truncated(self.db()?, group)?], Vec::new());
        self.scan(group, extent.truncated, extent.last, |index, value| {
            let term = decode_term(value)?;
            if terms.last().is_none_or(|(_, last)| *last != term) {
                terms.push((index, term));
            }
            if index > applied {
                tail.push(decode_log_entry(index, value)?);
            }
            Ok(true)
        })?;
        let hard = HardState { term: hard.term, vote: hard.vote, commit: extent.commit.max(applied) };
        Ok(StoredGroup { group, hard, members, truncated: extent.truncated, terms, applied, tail })
    }

    /// Replaces the group's log with the position of a snapshot, and records that `file` must be installed.
    pub(crate) fn mark_install(&mut self, meta: &SnapshotMeta, hard: HardState, file: &str) -> Result<()> {
        self.ready()?;
        let (db, mut batch, group, index) = (self.db()?, WriteBatch::default(), meta.group, meta.index);
        batch.delete_range_cf(family(db, LOG), key::log(group, Index(0)), key::log(group, Index(u64::MAX)));
        put_truncated(&mut batch, db, group, index, meta.term);
        put_hard_state(&mut batch, db, group, HardState { commit: index, ..hard });
        batch.put_cf(family(db, STATE), state_key(group, INSTALL_MARK), file);
        self.write(batch)?;
        self.extents[group.0 as usize] = Extent { truncated: index, commit: index, last: index };
        Ok(())
    }

    /// The file of an install that has not finished.
    pub(crate) fn pending_install(&self, group: GroupId) -> Result<Option<String>> {
        let db = self.db()?;
        let name = db.get_cf(family(db, STATE), state_key(group, INSTALL_MARK))?;
        name.map(|name| String::from_utf8(name).map_err(|_| damaged("the mark of a snapshot"))).transpose()
    }

    /// Records that the hot store durably holds the snapshot.
    pub(crate) fn clear_install(&mut self, group: GroupId) -> Result<()> {
        let mut batch = WriteBatch::default();
        batch.delete_cf(family(self.db()?, STATE), state_key(group, INSTALL_MARK));
        self.write(batch)
    }

    fn write(&mut self, batch: WriteBatch) -> Result<()> {
        let written = self.db()?.write_opt(batch, &self.write_options());
        written.map_err(|e| self.fail(e))
    }
}

fn put_hard_state(batch: &mut WriteBatch, db: &DB, group: GroupId, hard: HardState) {
    let message = state::HardState { term: hard.term, vote: hard.vote, commit: hard.commit.0 };
    batch.put_cf(family(db, STATE), state_key(group, b'h'), message.encode_to_vec());
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::budget::Sizes;

    const GROUP: GroupId = GroupId(3);

    fn open(dir: &std::path::Path) -> RaftStore {
        RaftStore::open(dir, true, false, Sizes::new(256 << 20), None).unwrap()
    }

    fn write(term: u64, commit: u64, indexes: std::ops::RangeInclusive<u64>) -> GroupWrite {
        let entries = indexes.map(|index| LogEntry { index: Index(index), term, ..LogEntry::default() }).collect();
        GroupWrite { group: GROUP, hard: HardState { term, vote: 2, commit: Index(commit) }, entries }
    }

    #[test]
    fn an_overwritten_tail_and_the_term_of_a_cut_survive_a_restart() {
        let dir = tempfile::tempdir().unwrap();
        let mut store = open(dir.path());
        store.persist(&[write(2, 2, 1..=9), write(5, 3, 4..=5)]).unwrap();
        store.truncate(&[(GROUP, Index(2))]).unwrap();
        drop(store);
        let store = open(dir.path());
        let stored = store.load(GROUP, Index(3), Members::default()).unwrap();
        assert_eq!(stored.hard, HardState { term: 5, vote: 2, commit: Index(3) });
        assert_eq!(stored.terms, [(Index(2), 2), (Index(4), 5)]);
        assert_eq!(stored.tail, write(5, 0, 4..=5).entries);
        assert!(store.fetch(GROUP, Index(2), 1).unwrap().is_empty());
        assert_eq!(store.fetch(GROUP, Index(3), 1).unwrap(), write(2, 0, 3..=3).entries);
    }

    #[test]
    fn committed_entries_are_never_overwritten() {
        let dir = tempfile::tempdir().unwrap();
        let mut store = open(dir.path());
        store.persist(&[write(2, 2, 1..=3)]).unwrap();
        assert!(store.persist(&[write(3, 2, 2..=2)]).is_err());
        assert!(store.persist(&[write(3, 2, 5..=5)]).is_err());
    }
}
