//! Writes one node's share of a load to parts, under a lease of the tenant's home. The home checks keys, and commits.

use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::datatypes::SchemaRef;
use datafusion::execution::memory_pool::MemoryReservation;
use sightline_context::meter::estimate_batch_bytes;
use sightline_context::partition::find_root;
use sightline_context::query::QueryContext;
use sightline_macros::boxed;
use sightline_plan::destination::RowMapping;
use sightline_plan::execute::conform;
use sightline_storage::table::{BulkWriter, Grant, PartMeta};
use sightline_types::error::{Error, Result};

use super::{Shape, consumer, reserve_buffers, route};
use crate::statement::table::typed;

/// Its parts are deleted if it is dropped before [`finish`](ShareWriter::finish).
pub struct ShareWriter {
    mapping: RowMapping,
    shape: Shape,
    /// The root's, if the statement names a partition.
    root_schema: Option<SchemaRef>,
    bulk: BulkWriter,
    bytes: u64,
    /// Of `bulk`, which may then have some rows of the write that failed.
    failure: Option<Error>,
    _buffers: MemoryReservation,
}

impl ShareWriter {
    /// # Errors
    /// 53200 without memory for its buffers; 55000 without a bucket.
    pub fn new(ctx: &Arc<QueryContext>, mapping: RowMapping, grant: Grant) -> Result<ShareWriter> {
        let (engine, root) = (&ctx.database.engine, find_root(&ctx.snapshot, &mapping.table).clone());
        let buffers = consumer(&root).register(&ctx.memory.writes());
        let buffer_bytes = reserve_buffers(engine, &buffers, 0)?;
        Ok(ShareWriter {
            shape: Shape::from_mapping(ctx, &mapping)?,
            root_schema: (root.id != mapping.table.id).then(|| ctx.schema_of(&root)),
            bulk: engine.open_leased_writer(grant, ctx.identity.tenant, root)?.with_buffer_bytes(buffer_bytes),
            mapping,
            bytes: 0,
            failure: None,
            _buffers: buffers,
        })
    }

    /// Takes rows as the query's plan returns them.
    ///
    /// # Errors
    /// As for [`TableWriter::write`](super::TableWriter::write).
    #[boxed]
    pub async fn write(&mut self, batch: &RecordBatch) -> Result<()> {
        self.write_typed(vec![typed(conform(batch, &self.mapping.columns)?, &self.mapping.sources)?]).await
    }

    /// Takes rows that have the types of the source's columns. If one of them does not fit, it takes none, and can go on.
    ///
    /// # Errors
    /// As for [`write`](ShareWriter::write).
    #[boxed]
    pub async fn write_typed(&mut self, batches: Vec<RecordBatch>) -> Result<()> {
        let batches = batches.into_iter().filter(|batch| batch.num_rows() > 0);
        let shaped = batches.map(|batch| self.shape.apply(batch)).collect::<Result<Vec<_>>>()?;
        for mut rows in shaped {
            if let Some(schema) = &self.root_schema {
                rows = route::reorder_columns(&rows, schema.clone())?;
            }
            self.bytes += estimate_batch_bytes(&rows);
            self.bulk.write(rows).await.inspect_err(|error| self.failure = Some(error.again()))?;
        }
        Ok(())
    }

    /// As [`TableWriter::first_wrong`](super::TableWriter::first_wrong).
    pub fn first_wrong(&mut self, batch: &RecordBatch) -> Option<(usize, Error)> {
        self.shape.find_first_wrong(batch)
    }

    pub fn get_mapping(&self) -> &RowMapping {
        &self.mapping
    }

    pub fn count_rows(&self) -> u64 {
        self.bulk.rows()
    }

    /// Of the rows so far, as quotas count them.
    pub fn count_bytes(&self) -> u64 {
        self.bytes
    }

    /// Of the parts that are complete.
    pub fn count_stored_bytes(&self) -> u64 {
        self.bulk.stored_bytes()
    }

    /// Returns the parts, which from now on only the home deletes.
    ///
    /// # Errors
    /// 54000 for too many partitions; those of the bucket.
    #[boxed]
    pub async fn finish(self) -> Result<Vec<PartMeta>> {
        let ShareWriter { bulk, failure, _buffers, .. } = self;
        failure.map_or(Ok(()), Err)?;
        bulk.finish().await
    }
}
