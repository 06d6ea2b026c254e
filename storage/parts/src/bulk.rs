//! The writer of loads that are too large for the hot tier: rows go to parts directly, in bounded memory.

use std::collections::VecDeque;
use std::num::NonZero;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use arrow::array::RecordBatch;
use sightline_catalog::TableDef;
use sightline_macros::boxed;
use sightline_types::error::{Error, Result};
use sightline_types::ids::{Index, TenantId};
use tokio::task::JoinHandle;

use crate::PartMeta;
use crate::encode::Cancel;
use crate::memory::{Coalescer, compacted, held_bytes};
use crate::part::{PartJob, Written, WrittenPart};
use crate::partition::Partitioner;
use crate::store::PartStore;
use crate::stored::to_stored;

/// Bytes of rows gathered before they are written as parts. While one buffer is written the next one fills, so a load
/// holds up to [`BULK_BUFFERS`] of this.
const BUFFER_BYTES: u64 = 128 << 20;

/// A batch that holds more than this may be a slice of a large array. Each slice would count as the whole array, and so a few of
/// them would fill the buffer and become a tiny part.
const SLICE_BYTES_MAX: u64 = 8 << 20;

/// How many threads encode the last buffer at most: each makes a part of its own.
const LAST_AT_ONCE_MAX: usize = 4;

/// How many buffers a load holds at most: one that fills, one that is written, and as much again for the encoder.
pub const BULK_BUFFERS: u64 = 3;

/// How many buffers may be written, but not be durable yet.
const SYNCS_MAX: usize = 4;

/// Sorts rows and writes them as parts. Sorting and encoding of one buffer overlap with the filling of the next and with the sync
/// of those before; the last one, which nothing is left to overlap with, is encoded by several threads. Parts it
/// wrote are deleted again if it is dropped before [`finish`](BulkWriter::finish).
#[derive(Debug)]
pub struct BulkWriter {
    job: PartJob,
    coalescer: Coalescer,
    buffer: Vec<RecordBatch>,
    bytes: u64,
    buffer_bytes: u64,
    rows: u64,
    /// Knows the partitions met so far; away while a buffer is being written.
    partitioner: Option<Partitioner>,
    writing: Option<JoinHandle<Result<Written>>>,
    /// Parts that become durable, oldest first.
    syncing: VecDeque<Syncing>,
    parts: Vec<PartMeta>,
}

type Syncing = JoinHandle<Result<Vec<WrittenPart>>>;

impl BulkWriter {
    /// A writer for one load into the table.
    pub fn new(store: PartStore, tenant: TenantId, def: Arc<TableDef>, created_at: i64) -> BulkWriter {
        let cancel = Cancel::default();
        let (first, last) = (Index(0), Index(0));
        let job =
            PartJob { store, tenant, def, first, last, created_at, cancel, counted: None, pace: None, dense: false };
        BulkWriter {
            job,
            coalescer: Coalescer::default(),
            buffer: Vec::new(),
            bytes: 0,
            buffer_bytes: BUFFER_BYTES,
            rows: 0,
            partitioner: None,
            writing: None,
            syncing: VecDeque::new(),
            parts: Vec::new(),
        }
    }

    /// With another size of the buffer, in bytes.
    pub fn with_buffer_bytes(mut self, bytes: u64) -> BulkWriter {
        self.buffer_bytes = bytes;
        self
    }

    /// How many rows were given to [`write`](BulkWriter::write) so far.
    pub fn rows(&self) -> u64 {
        self.rows
    }

    /// The size of the parts that are complete so far.
    pub fn stored_bytes(&self) -> u64 {
        self.parts.iter().map(|part| part.size).sum()
    }

    /// Adds rows in the columns of `TableDef::arrow_schema`. Waits only if a whole buffer is full while the one before it
    /// is still being written.
    ///
    /// # Errors
    /// 54000 for too many partitions, 58030 or 53100 from the store; the load cannot go on then.
    #[boxed]
    pub async fn write(&mut self, rows: RecordBatch) -> Result<()> {
        if rows.num_rows() == 0 {
            return Ok(());
        }
        let rows = to_stored(&self.job.def, &rows)?;
        let rows = if held_bytes(&rows) > SLICE_BYTES_MAX { compacted(rows)? } else { rows };
        self.rows += rows.num_rows() as u64;
        for rows in self.coalescer.push(rows)? {
            self.append(rows);
        }
        if self.bytes >= self.buffer_bytes { self.write_buffer(1).await } else { Ok(()) }
    }

    fn append(&mut self, rows: RecordBatch) {
        self.bytes += held_bytes(&rows);
        self.buffer.push(rows);
    }

    /// Writes what is left. The parts are durable, and the caller's: to be published by
    /// `Op::AddParts` or deleted by [`PartStore::remove`].
    ///
    /// # Errors
    /// As for [`write`](BulkWriter::write); no part is left then.
    #[boxed]
    pub async fn finish(mut self) -> Result<Vec<PartMeta>> {
        if let Some(rows) = self.coalescer.flush()? {
            self.append(rows);
        }
        if !self.buffer.is_empty() {
            let threads = std::thread::available_parallelism().map_or(1, NonZero::get);
            self.write_buffer(threads.min(LAST_AT_ONCE_MAX)).await?;
        }
        self.wait().await?;
        self.wait_for_syncs(0).await?;
        self.job.store.hand_over(&self.parts);
        Ok(std::mem::take(&mut self.parts))
    }

    /// Starts to write the buffer in the background, by so many threads.
    async fn write_buffer(&mut self, at_once: usize) -> Result<()> {
        self.wait().await?;
        self.job.store.check_room(self.bytes)?;
        let partitioner = match self.partitioner.take() {
            Some(known) => known,
            None => Partitioner::new(&self.job.def)?,
        };
        let (job, rows) = (self.job.clone(), std::mem::take(&mut self.buffer));
        self.bytes = 0;
        self.writing = Some(tokio::spawn(async move { job.encode(rows, partitioner, at_once).await }));
        Ok(())
    }

    /// Waits for the buffer that is being written.
    async fn wait(&mut self) -> Result<()> {
        // Awaited in place: if this future is dropped meanwhile, `drop` still finds the task.
        let Some(writing) = &mut self.writing else { return Ok(()) };
        let written = writing.await;
        self.writing = None;
        let written = written.map_err(|e| Error::internal("writing of parts failed").source(e));
        let (parts, partitioner) = written??;
        self.partitioner = Some(partitioner);
        let job = self.job.clone();
        self.syncing.push_back(tokio::spawn(async move { job.sync(parts).await }));
        self.wait_for_syncs(SYNCS_MAX).await
    }

    /// Waits until so many buffers, or fewer, are still to become durable.
    async fn wait_for_syncs(&mut self, most: usize) -> Result<()> {
        while self.syncing.len() > most {
            let Some(oldest) = self.syncing.front_mut() else { break };
            let synced = oldest.await;
            self.syncing.pop_front();
            let synced = synced.map_err(|e| Error::internal("a sync of parts failed").source(e))?;
            self.parts.extend(synced?.into_iter().map(|p| p.meta));
        }
        Ok(())
    }
}

impl Drop for BulkWriter {
    fn drop(&mut self) {
        self.job.cancel.store(true, Ordering::Relaxed);
        let (writing, mut parts) = (self.writing.take(), std::mem::take(&mut self.parts));
        let syncing = std::mem::take(&mut self.syncing);
        if writing.is_none() && syncing.is_empty() && parts.is_empty() {
            return;
        }
        let store = self.job.store.clone();
        let clean = async move {
            if let Some(writing) = writing
                && let Ok(Ok((written, _))) = writing.await
            {
                parts.extend(written.into_iter().map(|p| p.meta));
            }
            for synced in syncing {
                // Who fails has deleted them.
                if let Ok(Ok(synced)) = synced.await {
                    parts.extend(synced.into_iter().map(|p| p.meta));
                }
            }
            store.remove_in_time(&parts).await;
        };
        // Outside a runtime nothing can be deleted; the sweep of orphans at the next start does it.
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            drop(runtime.spawn(clean));
        }
    }
}
