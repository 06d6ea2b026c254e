//! Where the rows of a chunk or of a part are, by the hashes of their keys: 9 bytes a row, made when first asked for.

use std::sync::Arc;

use parking_lot::RwLock;

use super::index::SortedKeys;
use crate::budget::{Budget, Hold, Holder};
use crate::error::Result;
use crate::ids::IndexId;

/// Rows of a bucket, about: what is looked through for one key.
const BUCKET_ROWS: usize = 8;

/// Positions of rows by hash. The upper bits of a hash tell the bucket, the lower half is kept beside the position.
#[derive(Debug)]
pub(crate) struct KeyTable {
    /// Where each bucket begins in `rows`, and the end of the last one.
    starts: Vec<u32>,
    rows: Vec<(u32, u32)>,
    /// How many bits of a hash are not the bucket's.
    shift: u32,
}

impl KeyTable {
    /// Of the hashes of all rows, in their order; keys without a hash cannot be looked for.
    pub(crate) fn new(hashes: &[Option<u64>]) -> KeyTable {
        let count = hashes.iter().flatten().count();
        let bits = (count / BUCKET_ROWS).max(1).ilog2();
        let shift = u64::BITS - bits;
        let mut starts = vec![0_u32; (1 << bits) + 1];
        for hash in hashes.iter().flatten() {
            starts[bucket(*hash, shift) + 1] += 1;
        }
        for at in 1..starts.len() {
            starts[at] += starts[at - 1];
        }
        let (mut next, mut rows) = (starts.clone(), vec![(0, 0); count]);
        for (position, hash) in (0_u32..).zip(hashes) {
            let Some(hash) = hash else { continue };
            let at = &mut next[bucket(*hash, shift)];
            rows[*at as usize] = (*hash as u32, position);
            *at += 1;
        }
        KeyTable { starts, rows, shift }
    }

    /// The rows that may have a key with this hash.
    pub(crate) fn positions(&self, hash: u64) -> impl Iterator<Item = u32> + '_ {
        let bucket = bucket(hash, self.shift);
        let rows = &self.rows[self.starts[bucket] as usize..self.starts[bucket + 1] as usize];
        rows.iter().filter(move |(half, _)| *half == hash as u32).map(|(_, position)| *position)
    }

    /// Bytes of memory.
    pub(crate) fn bytes(&self) -> u64 {
        (self.starts.len() * size_of::<u32>() + self.rows.len() * size_of::<(u32, u32)>()) as u64
    }
}

fn bucket(hash: u64, shift: u32) -> usize {
    hash.checked_shr(shift).unwrap_or(0) as usize
}

/// What a table of keys is of: an index, in a version of its table, since a column's type may change and its rows stay as they
/// are, but not the hashes. The last is the signature of its columns.
pub(crate) type Keyed = (IndexId, u32, u64);

/// The tables of one chunk of hot rows, one for each index that was asked for. They go with the chunk.
#[derive(Debug, Default)]
pub(crate) struct ChunkKeys {
    tables: RwLock<Vec<(Keyed, Arc<KeyTable>, Hold)>>,
    /// Sorted indexes, by the signature of their columns.
    indexes: RwLock<Vec<(u64, Arc<SortedKeys>, Hold)>>,
}

impl ChunkKeys {
    pub(super) fn find_index(&self, signature: u64) -> Option<Arc<SortedKeys>> {
        self.indexes.read().iter().find(|(known, ..)| *known == signature).map(|(_, keys, _)| keys.clone())
    }

    pub(super) fn add_index(&self, signature: u64, keys: Arc<SortedKeys>, hold: Hold) {
        let mut indexes = self.indexes.write();
        indexes.retain(|(known, ..)| *known != signature);
        indexes.push((signature, keys, hold));
    }

    /// The table of an index, made of `hashes` if there is none yet.
    pub(crate) fn of(
        &self,
        index: Keyed,
        memory: &Arc<Budget>,
        hashes: impl FnOnce() -> Result<Vec<Option<u64>>>,
    ) -> Result<Arc<KeyTable>> {
        let known = |tables: &[(Keyed, Arc<KeyTable>, Hold)]| {
            tables.iter().find(|(id, ..)| *id == index).map(|(_, table, _)| table.clone())
        };
        if let Some(table) = known(&self.tables.read()) {
            return Ok(table);
        }
        let table = Arc::new(KeyTable::new(&hashes()?));
        let mut tables = self.tables.write();
        // Somebody else may have made it meanwhile.
        if let Some(table) = known(&tables) {
            return Ok(table);
        }
        tables.retain(|((id, ..), ..)| *id != index.0);
        tables.push((index, table.clone(), memory.hold(Holder::Keys, table.bytes())));
        Ok(table)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::table::partition::hash_bytes;

    #[test]
    fn every_row_is_found_by_its_hash() {
        for count in [0_u32, 1, 7, 8, 100, 5000] {
            let hash = |n: u32| hash_bytes(&(n / 2).to_le_bytes());
            let hashes = (0..count).map(|n| (n % 10 != 3).then(|| hash(n))).collect::<Vec<_>>();
            let table = KeyTable::new(&hashes);
            for n in 0..count {
                let twin = n ^ 1;
                let wanted = [n.min(twin), n.max(twin)].into_iter().filter(|n| *n < count && n % 10 != 3);
                assert_eq!(table.positions(hash(n)).collect::<Vec<_>>(), wanted.collect::<Vec<_>>(), "{n} of {count}");
            }
            assert_eq!(table.positions(hash(count + 2)).next(), None);
        }
    }
}
