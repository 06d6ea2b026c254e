//! Loads whose input can be cut into pieces without reading it: a file of COPY, or the backlog of a pipeline.
//!
//! Any node reads a piece and writes its rows, under a lease for that piece alone. So a node that fails costs one piece. The
//! caller [accepts](PieceLoad::accept) the pieces in their order, and the statement's [`TableWriter`] then has their parts.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use sightline_context::meter::Size;
use sightline_context::query::QueryContext;
use sightline_context::registry::ExtensionPoint;
use sightline_macros::boxed;
use sightline_plan::destination::{Destination, RowMapping};
use sightline_plan::distribute::read_mode;
use sightline_storage::cluster::NodeId;
use sightline_storage::table::partition::check_partition_count;
use sightline_storage::table::{Grant, Lease, PartMeta};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};

use super::{ShareWriter, TableWriter};
use crate::links;

/// A smaller piece would make small parts, and gain little time.
const PIECE_BYTES_MIN: u64 = 8 << 20;
/// The most bytes of rejected input in the report on one piece.
const REJECTED_BYTES_MAX: usize = 8 << 20;

/// Reads one kind of piece on any node, and returns a report for the home.
#[derive(Clone, Copy)]
pub struct PieceReader {
    pub kind: &'static str,
    pub read: ReadPiece,
}

pub type ReadPiece = for<'a> fn(&'a [u8], &'a mut PieceWriter) -> BoxFuture<'a, Result<Vec<u8>>>;

/// In the order of the input.
pub type LoadedPieces = BoxStream<'static, Result<LoadedPiece>>;

impl ExtensionPoint for PieceReader {}

/// Gives pieces to other nodes.
pub struct Dealer {
    /// The other nodes that can write to the destination now. The flag includes those that would be slow.
    pub list_workers: fn(&QueryContext, &Destination, bool) -> Vec<NodeId>,
    /// Loads the pieces on these nodes and this one. Dropping the stream stops all.
    pub deal: fn(PieceJob, &[NodeId], Vec<Bytes>) -> LoadedPieces,
}

/// What a [`PieceReader`] works with.
pub struct PieceWriter {
    pub ctx: Arc<QueryContext>,
    pub rows: ShareWriter,
    steps: Arc<AtomicU64>,
    rejected_bytes: usize,
}

impl PieceWriter {
    /// Notes that some input has been read, and lets other tasks run. A node that stops calling it loses its piece.
    #[boxed]
    pub async fn note_progress(&mut self) {
        self.steps.fetch_add(1, Ordering::Relaxed);
        tokio::task::yield_now().await;
    }

    /// Counts rejected input that the report is to have.
    ///
    /// # Errors
    /// 54000 if there is too much. The home must then read the input itself.
    pub fn count_rejected(&mut self, bytes: usize) -> Result<()> {
        self.rejected_bytes += bytes;
        match self.rejected_bytes > REJECTED_BYTES_MAX {
            true => Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "a piece has too many rejected rows")),
            false => Ok(()),
        }
    }
}

/// What a node has made of a piece.
pub struct WrittenPiece {
    pub parts: Vec<PartMeta>,
    /// Of the rows, as quotas count them.
    pub bytes: u64,
    pub report: Bytes,
}

impl PieceReader {
    /// The holder's side. `steps` grows while it makes progress.
    ///
    /// # Errors
    /// Those of the reader and of [`ShareWriter`].
    #[boxed]
    pub async fn write_piece(
        &self,
        ctx: &Arc<QueryContext>,
        (mapping, grant): (RowMapping, Grant),
        piece: &[u8],
        steps: Arc<AtomicU64>,
    ) -> Result<WrittenPiece> {
        let rows = ShareWriter::new(ctx, mapping, grant)?;
        let mut writer = PieceWriter { ctx: ctx.clone(), rows, steps, rejected_bytes: 0 };
        let (report, bytes) = ((self.read)(piece, &mut writer).await?.into(), writer.rows.count_bytes());
        Ok(WrittenPiece { parts: writer.rows.finish().await?, bytes, report })
    }
}

/// A piece as the home has it. Dropping it deletes its parts.
pub struct LoadedPiece {
    lease: Lease,
    bytes: u64,
    pub report: Bytes,
}

impl LoadedPiece {
    /// # Errors
    /// 08P01 for a part that is not the lease's.
    pub fn new(mut lease: Lease, WrittenPiece { parts, bytes, report }: WrittenPiece) -> Result<LoadedPiece> {
        parts.into_iter().try_for_each(|part| lease.add_part(part))?;
        Ok(LoadedPiece { lease, bytes, report })
    }
}

/// What all pieces of a load have in common.
#[derive(Clone)]
pub struct PieceJob {
    pub ctx: Arc<QueryContext>,
    pub destination: Arc<Destination>,
    pub reader: PieceReader,
}

impl PieceJob {
    pub fn open_lease(&self) -> Lease {
        let (ctx, table) = (&self.ctx, self.destination.root.id);
        let lease = ctx.database.engine.open_lease(ctx.limits.tenure(), ctx.identity.tenant, table);
        lease.expect("only a node with leases has a destination")
    }

    /// Loads a piece on this node.
    ///
    /// # Errors
    /// As for [`PieceReader::write_piece`].
    #[boxed]
    pub async fn load_here(&self, piece: &[u8]) -> Result<LoadedPiece> {
        let lease = self.open_lease();
        let target = (self.destination.mapping.clone(), lease.grant());
        LoadedPiece::new(lease, self.reader.write_piece(&self.ctx, target, piece, Arc::default()).await?)
    }
}

/// The home's side of a load. Dropping it deletes the parts.
pub struct PieceLoad {
    pub job: PieceJob,
    workers: Vec<NodeId>,
    is_forced: bool,
    /// Has the parts of all accepted pieces.
    lease: Option<Lease>,
    rows: u64,
    bytes: u64,
    stored_bytes: u64,
}

impl PieceLoad {
    /// None unless other nodes can write the rows for `writer`. The columns are as in [`RowMapping`].
    ///
    /// # Errors
    /// XX001 if the definition of a partition is damaged.
    pub fn open(
        writer: &mut TableWriter,
        reader: PieceReader,
        columns: &Arc<[Column]>,
        sources: &[Column],
    ) -> Result<Option<PieceLoad>> {
        let ctx = writer.ctx.clone();
        let Some(is_forced) = read_mode(&ctx) else { return Ok(None) };
        let Some(destination) = writer.open_destination(columns, sources, Box::new(drop))?.cloned() else {
            return Ok(None);
        };
        let workers = (links::get().dealer.list_workers)(&ctx, &destination, is_forced);
        let job = PieceJob { ctx, destination, reader };
        let load = PieceLoad { job, workers, is_forced, lease: None, rows: 0, bytes: 0, stored_bytes: 0 };
        Ok((!load.workers.is_empty()).then_some(load))
    }

    /// With this one.
    pub fn count_nodes(&self) -> usize {
        self.workers.len() + 1
    }

    /// Into how many equal pieces to cut so many bytes. With fewer than two, this node should load them alone.
    pub fn count_pieces(&self, bytes: u64, piece_bytes_max: u64) -> usize {
        let even = bytes.div_ceil(piece_bytes_max).next_multiple_of(self.count_nodes() as u64);
        even.min(bytes / if self.is_forced { 1 } else { PIECE_BYTES_MIN }) as usize
    }

    /// See [`Dealer::deal`].
    pub fn deal(&self, pieces: Vec<Bytes>) -> LoadedPieces {
        (links::get().dealer.deal)(self.job.clone(), &self.workers, pieces)
    }

    /// Adds the rows of a piece after those of the earlier ones.
    ///
    /// # Errors
    /// 53400, after which the load is as before.
    pub fn accept(&mut self, LoadedPiece { lease, bytes, report: _ }: LoadedPiece) -> Result<()> {
        let stored_bytes = self.stored_bytes + lease.parts().iter().map(|part| part.size).sum::<u64>();
        let meter = self.job.ctx.limits.meter();
        meter.check_size(Size::Load, &|| stored_bytes)?;
        self.job.destination.charge_total(meter, self.bytes + bytes)?;
        self.rows += lease.parts().iter().map(|part| part.rows).sum::<u64>();
        (self.bytes, self.stored_bytes) = (self.bytes + bytes, stored_bytes);
        match &mut self.lease {
            Some(all) => all.absorb(lease),
            None => self.lease = Some(lease),
        }
        Ok(())
    }

    /// Of the accepted pieces.
    pub fn count_rows(&self) -> u64 {
        self.rows
    }

    /// Gives the accepted parts to a writer that has no rows yet.
    ///
    /// # Errors
    /// 40001 if its table has been altered since; 54000 for too many partitions.
    pub fn finish(self, writer: &mut TableWriter) -> Result<()> {
        let destination = self.job.destination;
        let named = writer.partition.as_ref().unwrap_or(&writer.table);
        if writer.table != destination.root || *named != destination.mapping.table || writer.screen.is_some() {
            return Err(Error::new(SqlState::SERIALIZATION_FAILURE, "the table was altered during the load"));
        }
        check_partition_count(&destination.root, self.lease.as_ref().map_or(&[], Lease::parts))?;
        *destination.lease.lock() = self.lease;
        writer.destination = Some(destination);
        Ok(())
    }
}
