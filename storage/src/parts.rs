//! Parts as snapshots hold them. A part that left the manifest is deleted when the last snapshot that shows it is gone;
//! in a cluster the ledger decides when.

mod list;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use roaring::RoaringBitmap;
use sightline_parts::cluster::ledger::Ledger;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

pub use self::list::{PartBlock, PartList, PartTotals};
use crate::column_cache::PartColumns;
use crate::ids::{ColumnId, Index};
use crate::keys::Kept;
use crate::table::{Deletion, PartMeta, PartStore};

/// A part as of one snapshot. Its file stays on disk as long as somebody holds it.
#[derive(Clone, Debug)]
pub struct Part {
    pub meta: Arc<PartMeta>,
    /// Its deleted rows, if there are any.
    pub deletion: Option<Deletion>,
    /// Its columns in memory.
    pub(crate) columns: Arc<PartColumns>,
    /// The last entry that deleted some of its rows.
    last_deleted: Index,
    file: Arc<PartFile>,
}

/// What all versions of a part hold in common.
#[derive(Debug)]
struct PartFile {
    meta: Arc<PartMeta>,
    removed: AtomicBool,
    deleter: Option<Deleter>,
    kept: Arc<Kept>,
}

/// What deletes the files of parts that nobody needs any more.
#[derive(Clone, Debug)]
pub(crate) enum Deleter {
    /// Without peers: a task deletes them at once.
    Queue(UnboundedSender<PartMeta>),
    /// In a cluster: it tracks every holder, because a snapshot install drops parts without removing them.
    Ledger(Arc<Ledger>),
}

impl Part {
    /// A part whose file somebody else looks after.
    pub fn new(meta: PartMeta) -> Part {
        Part::listed(meta, None)
    }

    /// A part of the manifest; [`remove`](Part::remove) deletes its file in time.
    pub(crate) fn listed(meta: PartMeta, deleter: Option<Deleter>) -> Part {
        let meta = Arc::new(meta);
        if let Some(Deleter::Ledger(ledger)) = &deleter {
            ledger.pin(&meta);
        }
        let file = PartFile { meta: meta.clone(), removed: AtomicBool::new(false), deleter, kept: Arc::default() };
        let file = Arc::new(file);
        Part { meta, deletion: None, columns: Arc::default(), last_deleted: Index(0), file }
    }

    /// The same part with more of its rows deleted; none if one of them is deleted already, or was never there.
    pub fn without(&self, positions: &RoaringBitmap) -> Option<Part> {
        if positions.max().is_some_and(|last| u64::from(last) >= self.meta.rows) {
            return None;
        }
        let deletion = self.deletion.clone().unwrap_or_default().with(positions)?;
        Some(Part { deletion: Some(deletion).filter(|d| d.rows() > 0), ..self.clone() })
    }

    /// The same part with just these of its rows deleted; none if one of them was never there.
    pub(crate) fn with_deleted(&self, positions: &RoaringBitmap) -> Option<Part> {
        Part { deletion: None, ..self.clone() }.without(positions)
    }

    /// The same part for a reader who wants only the rows at these ascending positions.
    #[must_use]
    pub fn with_only(&self, positions: &[u32]) -> Part {
        let (mut others, mut next) = (RoaringBitmap::new(), 0);
        for position in positions {
            others.insert_range(next..*position);
            next = position + 1;
        }
        others.insert_range(next..u32::try_from(self.meta.rows).unwrap_or(u32::MAX));
        self.with_deleted(&others).unwrap_or_else(|| self.clone())
    }

    /// Notes which entry deleted the rows that it lacks now.
    #[must_use]
    pub(crate) fn deleted_by(mut self, entry: Index) -> Part {
        self.last_deleted = self.last_deleted.max(entry);
        self
    }

    /// The last entry that deleted some of its rows; 0 if none did.
    pub(crate) fn last_deleted(&self) -> Index {
        self.last_deleted
    }

    /// How many rows it shows.
    pub fn rows(&self) -> u64 {
        self.meta.rows - self.deleted_rows()
    }

    /// How many of its rows are deleted.
    pub fn deleted_rows(&self) -> u64 {
        self.deletion.as_ref().map_or(0, Deletion::rows)
    }

    /// What is kept of it in memory to find single rows.
    pub(crate) fn kept(&self) -> &Arc<Kept> {
        &self.file.kept
    }

    /// Bytes that a column takes in memory, where it is kept decoded.
    pub fn decoded_bytes(&self, column: ColumnId) -> u64 {
        self.columns.bytes(column)
    }

    /// The manifest no longer lists it.
    pub(crate) fn remove(&self) {
        self.columns.remove();
        self.file.removed.store(true, Ordering::Release);
        if let Some(Deleter::Ledger(ledger)) = &self.file.deleter {
            ledger.unlist(&self.meta.path);
        }
    }
}

impl Drop for PartFile {
    fn drop(&mut self) {
        match &self.deleter {
            Some(Deleter::Ledger(ledger)) => ledger.unpin(&self.meta.path),
            Some(Deleter::Queue(queue)) if self.removed.load(Ordering::Acquire) => {
                // At shutdown nobody listens any more; the sweep of orphans at the next start deletes the file then.
                drop(queue.send(PartMeta::clone(&self.meta)));
            }
            Some(Deleter::Queue(_)) | None => {}
        }
    }
}

/// The queue of files to delete.
pub(crate) fn deleter() -> (Deleter, UnboundedReceiver<PartMeta>) {
    let (sender, receiver) = unbounded_channel();
    (Deleter::Queue(sender), receiver)
}

/// Deletes files until all senders are gone.
pub(crate) async fn delete_all(store: PartStore, mut paths: UnboundedReceiver<PartMeta>) {
    while let Some(part) = paths.recv().await {
        store.remove_in_time(std::slice::from_ref(&part)).await;
    }
}
