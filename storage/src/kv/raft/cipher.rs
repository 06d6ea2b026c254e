//! The entries of an encrypted log. Terms, votes and positions stay plain.

use std::borrow::Cow;

use rocksdb::{IteratorMode, WriteBatch};

use super::{LOG, RaftStore, STATE, family};
use crate::error::Result;
use crate::ids::{GroupId, Index};
use crate::kv::{damaged, key};

/// Bytes of one write of a copy.
const BATCH_BYTES: usize = 4 << 20;

impl RaftStore {
    pub(super) fn encrypt_entry<'a>(&self, key: &[u8], entry: &'a [u8]) -> Cow<'a, [u8]> {
        self.encryption.as_ref().map_or(entry.into(), |encryption| encryption.values.encrypt(key, entry).into())
    }

    pub(super) fn decrypt_entry<'a>(&self, group: GroupId, index: Index, stored: &'a [u8]) -> Result<Cow<'a, [u8]>> {
        let Some(encryption) = &self.encryption else { return Ok(stored.into()) };
        let entry = encryption.values.decrypt(&key::log(group, index), stored);
        entry.map(Cow::Owned).ok_or_else(|| damaged(&format!("entry {index} of group {group} in \"raft\"")))
    }

    /// Copies this plain store to an empty one, which must be opened again before it is used.
    pub(crate) fn copy_to(&self, target: &RaftStore) -> Result<()> {
        let (from, to, mut batch) = (self.db()?, target.db()?, WriteBatch::default());
        for name in [LOG, STATE] {
            for pair in from.iterator_cf(family(from, name), IteratorMode::Start) {
                let (key, value) = pair?;
                let value = if name == LOG { target.encrypt_entry(&key, &value) } else { Cow::Borrowed(&*value) };
                batch.put_cf(family(to, name), key, value);
                if batch.size_in_bytes() >= BATCH_BYTES {
                    to.write_opt(std::mem::take(&mut batch), &target.write_options())?;
                }
            }
        }
        Ok(to.write_opt(batch, &target.write_options())?)
    }
}
