//! Merges what is left of some parts into new ones, a bounded number of rows at a time. It needs only the store of parts, so any
//! node can do it.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use arrow::array::RecordBatch;
use roaring::RoaringBitmap;
use sightline_parts::Cancel;
use tokio::runtime::Handle;

use super::choice::estimate_reader_bytes;
use super::{Pace, canceled};
use crate::catalog::{ColumnDef, TableDef};
use crate::error::{Error, Result};
use crate::ids::TenantId;
use crate::parts::Part;
use crate::table::leftover::Leftover;
use crate::table::memory::{compacted, used_by_rows};
use crate::table::merge::Merge;
use crate::table::part::PartJob;
use crate::table::partition::Partitioner;
use crate::table::{PartStore, WrittenPart};

/// What to write.
pub(super) struct Rewrite {
    pub(super) tenant: TenantId,
    pub(super) def: Arc<TableDef>,
    /// Each with the positions of deleted rows that are to be kept. Those go to parts of their own.
    pub(super) parts: Vec<(Arc<Part>, RoaringBitmap)>,
    /// Bytes in memory of the rows of a new part.
    pub(super) part_bytes: u64,
    /// Whether to take more time for fewer bytes.
    pub(super) is_dense: bool,
}

/// What a merge holds in memory beside the rows of a new part: a row group and a batch of each part, and `_row` of the new rows,
/// and of the old ones where some are deleted.
pub(super) fn estimate_merge_bytes<'a>(parts: impl Iterator<Item = &'a Arc<Part>>) -> u64 {
    let count_numbers = |part: &Part| part.rows() + if part.deletion.is_some() { part.meta.rows } else { 0 };
    parts.map(|part| estimate_reader_bytes(part) + count_numbers(part) * size_of::<u64>() as u64).sum()
}

impl Rewrite {
    /// Adds the new parts to `written` as it goes, so that the caller can delete them after an error.
    pub(super) async fn run(
        self,
        store: &PartStore,
        pace: &Arc<Pace>,
        cancel: &Cancel,
        written: &mut Vec<WrittenPart>,
    ) -> Result<()> {
        // Deleted rows may hold a NULL where a column takes none by now.
        let nullable = |c: &ColumnDef| ColumnDef { not_null: false, ..c.clone() };
        let columns = self.def.columns.iter().map(nullable).collect();
        let def = Arc::new(TableDef { columns, ..TableDef::clone(&self.def) });
        let metas = || self.parts.iter().map(|(part, _)| &part.meta);
        let job = PartJob {
            store: store.clone(),
            tenant: self.tenant,
            def: self.def.clone(),
            first: metas().map(|m| m.first).min().unwrap_or_default(),
            last: metas().map(|m| m.last).max().unwrap_or_default(),
            created_at: metas().map(|m| m.created_at).max().unwrap_or_default(),
            cancel: cancel.clone(),
            counted: store.memory().cloned(),
            pace: Some(pace.clone()),
            dense: self.is_dense,
        };
        let mut leftovers = Vec::with_capacity(self.parts.len());
        for (part, kept) in self.parts {
            leftovers.push(Leftover::open(store, part, kept, def.clone()).await?);
        }
        let mut rows = Rows { merge: Merge::new(&def, leftovers)?, live: Taken::default(), dead: Taken::default() };
        let mut end = false;
        while !end {
            (rows, end) = rows.fill(self.part_bytes, pace.clone(), cancel.clone()).await?;
            for taken in [&mut rows.live, &mut rows.dead] {
                if end || taken.bytes >= self.part_bytes {
                    let batches = std::mem::take(taken).batches;
                    written.extend(job.write(batches, Partitioner::unlimited(&def)?).await?.0);
                }
            }
        }
        Ok(())
    }
}

/// Rows that are being gathered.
struct Rows {
    merge: Merge,
    live: Taken,
    /// Deleted, but to be kept.
    dead: Taken,
}

impl Rows {
    /// Reads until there are enough rows for a part; true at the end. On a blocking thread, as decoding is work.
    async fn fill(mut self, part_bytes: u64, pace: Arc<Pace>, cancel: Cancel) -> Result<(Rows, bool)> {
        // A little more than a part is meant to have, so that little more does not make a part of its own.
        let (most, runtime) = (part_bytes / 4 * 5, Handle::current());
        let read = async move {
            while self.live.bytes < most && self.dead.bytes < most {
                if cancel.load(Ordering::Relaxed) {
                    return Err(canceled());
                }
                let mut dead = Vec::new();
                let live = self.merge.next(&mut dead).await?;
                let before = self.live.bytes + self.dead.bytes;
                dead.into_iter().try_for_each(|batch| self.dead.take(batch))?;
                let Some(live) = live else { return Ok((self, true)) };
                self.live.take(live)?;
                pace.spend(self.live.bytes + self.dead.bytes - before);
            }
            Ok((self, false))
        };
        let read = tokio::task::spawn_blocking(move || runtime.block_on(read)).await;
        read.map_err(|e| Error::internal("reading of parts failed").source(e))?
    }
}

#[derive(Default)]
struct Taken {
    batches: Vec<RecordBatch>,
    bytes: u64,
}

impl Taken {
    fn take(&mut self, batch: RecordBatch) -> Result<()> {
        let batch = compacted(batch)?;
        self.bytes += used_by_rows(&batch);
        self.batches.push(batch);
        Ok(())
    }
}
