//! Finds hot rows by their keys.

use std::sync::Arc;

use arrow::array::RecordBatch;
use roaring::RoaringBitmap;

use super::{Chunk, HotRows};
use crate::budget::Budget;
use crate::error::Result;
use crate::keys::{ChunkKeys, KeySearch, KeyTable};

impl HotRows {
    /// For each batch of [`chunks`](HotRows::chunks): its stored rows, their indexes, and which of them are deleted.
    pub(crate) fn list_live_chunks(&self) -> Vec<(&RecordBatch, &ChunkKeys, &RoaringBitmap)> {
        let live = self.all().filter(|chunk| chunk.deleted.len() < chunk.rows.num_rows() as u64);
        live.map(|chunk| (&chunk.rows, chunk.keys.as_ref(), &chunk.deleted)).collect()
    }

    /// Whether a row may have a key with one of these hashes.
    pub(crate) fn has_hash(&self, search: &KeySearch, memory: &Arc<Budget>, hashes: &[u64]) -> Result<bool> {
        for chunk in self.all() {
            let rows = chunk.key_table(search, memory)?;
            if hashes.iter().any(|hash| rows.positions(*hash).any(|position| !chunk.deleted.contains(position))) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The row, as it is stored, whose key has this hash and that `is_it` knows.
    pub(crate) fn with_hash(
        &self,
        search: &KeySearch,
        memory: &Arc<Budget>,
        hash: u64,
        is_it: impl Fn(&RecordBatch) -> Result<bool>,
    ) -> Result<Option<RecordBatch>> {
        for chunk in self.all() {
            let rows = chunk.key_table(search, memory)?;
            for position in rows.positions(hash).filter(|position| !chunk.deleted.contains(*position)) {
                let row = chunk.rows.slice(position as usize, 1);
                if is_it(&row)? {
                    return Ok(Some(row));
                }
            }
        }
        Ok(None)
    }

    /// Visits each row whose key may have one of these hashes, with the hash's position, the row's `_row` and the stored row.
    pub(crate) fn visit_candidates(
        &self,
        search: &KeySearch,
        memory: &Arc<Budget>,
        hashes: &[Option<u64>],
        mut visit: impl FnMut(usize, u64, &RecordBatch) -> Result<()>,
    ) -> Result<()> {
        for chunk in self.all() {
            let rows = chunk.key_table(search, memory)?;
            for (at, hash) in hashes.iter().enumerate() {
                let Some(hash) = hash else { continue };
                for position in rows.positions(*hash).filter(|position| !chunk.deleted.contains(*position)) {
                    visit(at, chunk.numbers()[position as usize], &chunk.rows.slice(position as usize, 1))?;
                }
            }
        }
        Ok(())
    }
}

impl Chunk {
    fn key_table(&self, search: &KeySearch, memory: &Arc<Budget>) -> Result<Arc<KeyTable>> {
        self.keys.of(search.index(), memory, || search.hashes_of(&self.rows))
    }
}
