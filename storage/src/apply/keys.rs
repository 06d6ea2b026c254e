//! Remembers which keys were written lately, so that of two commands that bring the same one the second is refused, though
//! neither saw the other's row. Keys are hashes ([`KeyHasher`](crate::keys::KeyHasher)). Bounded by number and by age, both
//! counted in the group's own time: what is forgotten depends on the log only.

use std::collections::{HashMap, HashSet, VecDeque};

use prost::Message;

use super::stage::{Reject, Stage, stale};
use crate::command::{KeyGuard, Outcome};
use crate::format::state::KeysMessage;
use crate::ids::{GroupId, Index, TableId};
use crate::keys::all_keys;
use crate::kv::{Effect, Family, key};

/// How many keys are remembered: about 40 MiB of memory in a group that is that busy.
const KEYS_MAX: usize = 1 << 20;
/// For how long, in microseconds of the group's time.
const AGE_MAX_US: i64 = 3_600_000_000;
/// Bytes that one key takes in the map and in the list.
const KEY_BYTES: usize = 40;

/// The keys that a group's last commands wrote.
#[derive(Debug, Default)]
pub(crate) struct WrittenKeys {
    /// The last entry that wrote each of them.
    last: HashMap<u64, Index>,
    /// Oldest first.
    entries: VecDeque<EntryKeys>,
    count: usize,
    /// Keys of entries up to this one may be forgotten.
    forgotten: Index,
}

#[derive(Debug)]
struct EntryKeys {
    index: Index,
    at: i64,
    keys: Vec<u64>,
}

impl WrittenKeys {
    /// The entries whose keys are remembered, oldest first, and how many those are.
    pub(crate) fn entries(&self) -> impl Iterator<Item = (Index, usize)> + '_ {
        self.entries.iter().map(|e| (e.index, e.keys.len()))
    }

    /// The last entry whose keys are forgotten.
    pub(crate) fn forgotten(&self) -> Index {
        self.forgotten
    }

    /// Bytes of memory held.
    pub(crate) fn bytes(&self) -> u64 {
        (self.count * KEY_BYTES) as u64
    }

    /// Remembers the keys of an entry and forgets the oldest.
    pub(super) fn push(&mut self, group: GroupId, index: Index, at: i64, keys: Vec<u64>) -> Vec<Effect> {
        let mut effects = Vec::new();
        if !keys.is_empty() {
            let value = KeysMessage { keys: keys.clone(), at }.encode_to_vec();
            effects.push(Effect::Put(Family::State, key::written_keys(group, index), value));
            self.remember(EntryKeys { index, at, keys });
        }
        let oldest = at.saturating_sub(AGE_MAX_US);
        while self.entries.front().is_some_and(|e| self.count > KEYS_MAX || e.at < oldest) {
            let Some(entry) = self.entries.pop_front() else { break };
            self.count -= entry.keys.len();
            self.forgotten = entry.index;
            for key in entry.keys {
                if self.last.get(&key) == Some(&entry.index) {
                    self.last.remove(&key);
                }
            }
            effects.push(Effect::Delete(Family::State, key::written_keys(group, entry.index)));
        }
        effects
    }

    /// Takes over what is stored of an entry.
    pub(crate) fn load(&mut self, index: Index, message: KeysMessage) {
        self.remember(EntryKeys { index, at: message.at, keys: message.keys });
    }

    /// Takes over what is stored of the group.
    pub(crate) fn load_forgotten(&mut self, forgotten: Index) {
        self.forgotten = forgotten;
    }

    fn remember(&mut self, entry: EntryKeys) {
        self.count += entry.keys.len();
        self.last.extend(entry.keys.iter().map(|key| (*key, entry.index)));
        self.entries.push_back(entry);
    }
}

/// The keys that were written before a command: by earlier entries, and by earlier commands of its own.
#[derive(Clone, Copy, Debug)]
pub(super) struct KeysBefore<'a> {
    pub(super) written: &'a WrittenKeys,
    pub(super) entry: &'a HashSet<u64>,
}

impl KeysBefore<'_> {
    /// Whether one of the keys was written after an entry.
    fn check(&self, since: Index, keys: impl IntoIterator<Item = u64>) -> Result<(), Reject> {
        if since < self.written.forgotten {
            return stale();
        }
        let later = |key: &u64| self.written.last.get(key).is_some_and(|index| *index > since);
        match keys.into_iter().any(|key| self.entry.contains(&key) || later(&key)) {
            true => Err(Reject::Outcome(Outcome::Conflict)),
            false => Ok(()),
        }
    }
}

impl Stage<'_> {
    /// A removal is remembered like the write of one more key, which stands for all removals from the table.
    pub(super) fn guard_keys(&mut self, id: TableId, guard: KeyGuard) -> Result<(), Reject> {
        let (index, removal) = (self.index, !all_keys(self.base.tenant, id));
        let Some(table) = self.base.tables.get(&id) else { return stale() };
        let holds = match guard {
            KeyGuard::Removed => {
                self.table_mut(id).into_iter().for_each(|table| table.keyed = index);
                self.keys.push(removal);
                true
            }
            KeyGuard::KeptSince(since) => {
                let before = self.keys_before.filter(|_| since < table.keyed);
                table.since <= since && before.is_none_or(|before| before.check(since, [removal]).is_ok())
            }
            KeyGuard::Version(version) => table.def.version == version || self.find_referencing(&table.def).is_none(),
        };
        if holds { Ok(()) } else { stale() }
    }

    /// The keys are new to the table if nobody wrote them after the state in which they were looked for. Those that the
    /// command itself wrote before do not count: whoever made it saw them.
    pub(super) fn new_keys(&mut self, id: TableId, since: Index, keys: Option<&[u64]>) -> Result<(), Reject> {
        let index = self.index;
        let Some(table) = self.table_mut(id) else { return stale() };
        let id = table.def.id;
        table.keyed = index;
        let all = all_keys(self.base.tenant, id);
        let Some(keys) = keys else {
            // It comes with the proof that no row has come to the table at all.
            self.keys.push(all);
            return Ok(());
        };
        // If nobody brought keys to the table since, it does not matter how many others of the group have written.
        let overtaken = self.base.tables.get(&id).is_some_and(|table| since < table.keyed);
        if let Some(before) = self.keys_before.filter(|_| overtaken) {
            before.check(since, keys.iter().copied().chain([all]))?;
        }
        self.keys.extend_from_slice(keys);
        Ok(())
    }
}
