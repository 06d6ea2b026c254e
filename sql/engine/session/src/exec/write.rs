//! How rows get into a table: INSERT, CREATE TABLE AS and COPY all end in a [`TableWriter`].
//!
//! A batch comes in the columns of its source. [`Shape`] makes rows of the table of it: assignment casts, defaults for
//! what is missing, NOT NULL and CHECK. The writer gathers them: few rows become one `Append` of the command, many go
//! to parts while they come ([`BulkWriter`]) and the command only names the parts. Either way nothing is visible or
//! durable before the command is, and all of it is then. In a cluster with a bucket, the nodes that compute the rows of a large query
//! each write their own ([`ShareWriter`]), and the writer gets only the parts. So they do with the [`pieces`] of COPY and of pipelines.

mod distinct;
pub mod expect;
mod generated;
pub mod pieces;
pub(crate) mod route;
mod shape;
mod share;
pub(crate) mod unique;

use sightline_context::meter::{Metric, Size, estimate_batch_bytes};
use sightline_context::protect::policy::Command;
pub use sightline_integrity::changes::KeyChanges;
use sightline_macros::boxed;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, RecordBatch, RecordBatchOptions};
use arrow::compute::{concat_batches, filter, filter_record_batch};
use arrow::datatypes::SchemaRef;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::scalar::ScalarValue;
use datafusion::sql::sqlparser::ast;
use sightline_context::answer::RowStream;
use sightline_context::database::Database;
use sightline_context::error::from_datafusion;
use sightline_context::partition::{find_root, is_partitioned};
use sightline_context::query::QueryContext;
use sightline_plan::Planned;
use sightline_plan::destination::{Destination, ProgressListener};
use sightline_plan::execute::run_into;
use sightline_storage::budget::Sizes;
use sightline_storage::catalog::{IndexDef, TableDef};
use sightline_storage::command::Op;
use sightline_storage::engine::Engine;
use sightline_storage::table::memory::used_by_rows;
use sightline_storage::table::{BULK_BUFFERS, BulkWriter, check_partitions};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result};
use sightline_types::ids::{ColumnId, IndexId, TenantId};

use self::distinct::Distinct;
use self::expect::{Screen, divert_rows, finish_screen, open_screen};
pub(crate) use self::shape::{Shape, StoredRows, has_more_checks};
pub use self::share::ShareWriter;
use self::unique::Known;
pub use crate::integrity::ddl::invalidate_broken_keys;
use crate::session::PendingWrite;

/// Rows up to which a write goes through the log, and so the hot tier.
const APPEND_ROWS_MAX: u64 = 128 * 1024;
/// Bytes up to which a write goes through the log.
const APPEND_BYTES_MAX: u64 = 16 << 20;
/// The smallest buffer of a load into parts: with less memory it fails.
const BUFFER_MIN: u64 = 2 << 20;

/// Writes the rows of one statement into one table.
pub struct TableWriter {
    ctx: Arc<QueryContext>,
    database: Arc<Database>,
    tenant: TenantId,
    /// The table that stores the rows.
    table: Arc<TableDef>,
    /// The partition of it that the statement names, if it names one.
    partition: Option<Arc<TableDef>>,
    schema: SchemaRef,
    shape: Shape,
    screen: Option<Box<dyn Screen>>,
    gathered: Vec<RecordBatch>,
    bytes: u64,
    rows: u64,
    bulk: Option<BulkWriter>,
    /// Keys of what goes to parts.
    distinct: Option<Distinct>,
    reservation: MemoryReservation,
    /// For the buffers of `bulk`.
    buffers: MemoryReservation,
    /// The columns in which rows differ from those that they replace.
    changed: Option<Vec<ColumnId>>,
    /// Unique indexes that the rows were held against already.
    held: Vec<IndexId>,
    is_exclusive: bool,
    /// Set if other nodes may write the rows instead.
    destination: Option<Arc<Destination>>,
    /// Of the rows that it has taken, as quotas count them.
    metered_bytes: u64,
}

/// What a writer leaves for the transaction.
pub struct Written {
    pub rows: u64,
    pub arrived: PendingWrite,
    pub keys: KeyChanges,
}

impl Written {
    /// A write that removes no referenced key.
    pub fn new(rows: u64, arrived: PendingWrite) -> Written {
        Written { rows, arrived, keys: KeyChanges::default() }
    }
}

impl TableWriter {
    /// A writer into `table`, as it is in the context's snapshot. `targets` are the positions of the table's columns that
    /// the source's columns go to, in order.
    ///
    /// # Errors
    /// Those of a DEFAULT or CHECK that no longer plans.
    pub fn new(ctx: &Arc<QueryContext>, table: &Arc<TableDef>, targets: Vec<usize>) -> Result<TableWriter> {
        TableWriter::with_policies(ctx, table, targets, &[Command::Insert])
    }

    /// As [`new`](TableWriter::new), for rows that must pass the row policies of these commands and not those of INSERT.
    /// Without commands, no expectations apply either.
    ///
    /// # Errors
    /// The same.
    pub(crate) fn with_policies(
        ctx: &Arc<QueryContext>,
        table: &Arc<TableDef>,
        targets: Vec<usize>,
        commands: &[Command],
    ) -> Result<TableWriter> {
        let (consumer, root) = (consumer(table), find_root(&ctx.snapshot, table));
        Ok(TableWriter {
            ctx: ctx.clone(),
            database: ctx.database.clone(),
            tenant: ctx.identity.tenant,
            table: root.clone(),
            partition: (root.id != table.id).then(|| table.clone()),
            schema: ctx.schema_of(root),
            shape: Shape::with_policies(ctx, table, targets, commands)?,
            screen: if commands.is_empty() { None } else { open_screen(ctx, table)? },
            gathered: Vec::new(),
            bytes: 0,
            rows: 0,
            bulk: None,
            distinct: None,
            buffers: consumer.clone_with_new_id().register(&ctx.memory.writes()),
            reservation: consumer.register(&ctx.memory.loads()),
            changed: None,
            held: Vec::new(),
            is_exclusive: false,
            destination: None,
            metered_bytes: 0,
        })
    }

    /// A writer of whole rows that replace stored ones, from which they differ in `changed`. Only the table's constraints apply.
    ///
    /// # Errors
    /// As for [`new`](TableWriter::new).
    pub fn for_replacements(
        ctx: &Arc<QueryContext>,
        table: &Arc<TableDef>,
        changed: Vec<ColumnId>,
    ) -> Result<TableWriter> {
        let mut writer = TableWriter::with_policies(ctx, table, (0..table.columns.len()).collect(), &[])?;
        writer.skip_unvalidated_checks(&changed);
        writer.replaces(changed);
        Ok(writer)
    }

    /// For rows that were stored already, and so may violate a CHECK that is NOT VALID. Only `changed` have new values.
    pub(crate) fn skip_unvalidated_checks(&mut self, changed: &[ColumnId]) {
        self.shape.skip_unvalidated_checks(changed);
    }

    /// Screens rows that the caller has checked against the policies itself.
    pub(crate) fn add_screen(&mut self) -> Result<()> {
        self.screen = open_screen(&self.ctx, self.partition.as_ref().unwrap_or(&self.table))?;
        Ok(())
    }

    /// Takes the dead letters out of new, [shaped](TableWriter::shaped) rows, and returns the rest.
    pub(crate) async fn divert(&mut self, rows: RecordBatch) -> Result<RecordBatch> {
        match &mut self.screen {
            Some(screen) => divert_rows(screen.as_mut(), rows).await,
            None => Ok(rows),
        }
    }

    /// As [`divert`](TableWriter::divert), with more columns that have a value for each row.
    pub(crate) async fn divert_beside(
        &mut self,
        rows: RecordBatch,
        others: &[ArrayRef],
    ) -> Result<(RecordBatch, Vec<ArrayRef>)> {
        let staying = match &mut self.screen {
            Some(screen) => screen.divert(&rows).await?,
            None => None,
        };
        let Some(staying) = staying else { return Ok((rows, others.to_vec())) };
        let others = others.iter().map(|column| filter(column, &staying)).collect::<Result<Vec<_>, _>>()?;
        Ok((filter_record_batch(&rows, &staying)?, others))
    }

    /// The rows were held against a unique index, in the state that the statement sees.
    pub(crate) fn held_against(&mut self, index: IndexId) {
        // Another part of the statement may have written since.
        if self.ctx.done.is_none() {
            self.held.push(index);
        }
    }

    /// The command will hold only if no other row has come to the table, and need not list its keys.
    pub(crate) fn exclude_others(&mut self) {
        self.is_exclusive = true;
    }

    /// Each row replaces one, and differs from it in these columns only, and in what is generated of them.
    pub(crate) fn replaces(&mut self, changed: Vec<ColumnId>) {
        let named = self.partition.as_ref().unwrap_or(&self.table);
        self.changed = Some(changed.into_iter().map(|id| route::move_column(id, named, &self.table)).collect());
    }

    /// Leaves out rows that the condition does not hold for.
    ///
    /// # Errors
    /// Those of planning it; 42804 if it is no condition.
    pub fn filter(&mut self, condition: &ast::Expr) -> Result<()> {
        self.shape.filter(condition)
    }

    /// Runs the only query whose rows it gets, with `sources` as their columns. The caller writes the rows that the stream returns,
    /// unchanged. There are none if the nodes that compute them have written them.
    ///
    /// # Errors
    /// Those of running the query; from the stream also those of [`write`](TableWriter::write).
    #[boxed]
    pub async fn run_source(
        &mut self,
        ctx: &Arc<QueryContext>,
        (planned, parameters): (Planned, Vec<ScalarValue>),
        sources: &[Column],
        report_progress: ProgressListener,
    ) -> Result<RowStream> {
        if planned.query.is_some() {
            self.open_destination(&planned.columns, sources, report_progress)?;
        }
        run_into(ctx, planned, parameters, self.destination.clone()).await
    }

    /// Lets other nodes write the rows, unless they cannot.
    fn open_destination(
        &mut self,
        columns: &Arc<[Column]>,
        sources: &[Column],
        report_progress: ProgressListener,
    ) -> Result<Option<&Arc<Destination>>> {
        if self.database.engine.has_leases() && self.screen.is_none() {
            let mapping = self.shape.to_mapping(columns, sources)?;
            self.destination =
                mapping.map(|mapping| Arc::new(Destination::new(mapping, self.table.clone(), report_progress)));
        }
        Ok(self.destination.as_ref())
    }

    /// The rows that it has taken so far.
    pub fn rows(&self) -> u64 {
        self.rows
    }

    /// The first row of a batch that cannot be written, and why.
    pub fn first_wrong(&mut self, batch: &RecordBatch) -> Option<(usize, Error)> {
        self.shape.find_first_wrong(batch)
    }

    /// Takes rows in the columns of the source.
    ///
    /// # Errors
    /// 22003, 22001, 23502, 23514, 42804 for rows that do not fit; 53200 without memory; those of a load.
    #[boxed]
    pub async fn write(&mut self, batch: RecordBatch) -> Result<()> {
        if batch.num_rows() == 0 {
            return Ok(());
        }
        let rows = self.shape.apply(batch)?;
        let rows = self.divert(rows).await?;
        self.write_shaped(rows).await
    }

    /// What [`write`](TableWriter::write) would write of rows in the columns of the source.
    ///
    /// # Errors
    /// As for [`write`](TableWriter::write).
    pub(crate) fn shaped(&mut self, batch: RecordBatch) -> Result<RecordBatch> {
        self.shape.apply(batch)
    }

    /// See [`Shape::apply_sparse`].
    pub(crate) fn shape_sparse(&mut self, batch: &RecordBatch, stored: Option<&StoredRows>) -> Result<RecordBatch> {
        self.shape.apply_sparse(batch, stored, self.screen.is_some())
    }

    /// Takes rows that are already in the table's columns, and checked.
    ///
    /// # Errors
    /// As for [`write`](TableWriter::write).
    pub(crate) async fn write_shaped(&mut self, mut rows: RecordBatch) -> Result<()> {
        if let Some(screen) = &mut self.screen {
            if rows.num_rows() == 0 {
                return Ok(());
            }
            screen.observe(&rows)?;
        }
        if self.partition.is_some() {
            rows = route::reorder_columns(&rows, self.schema.clone())?;
        }
        let (meter, metered) = (self.ctx.limits.meter(), estimate_batch_bytes(&rows));
        self.metered_bytes += metered;
        match &self.destination {
            Some(destination) => destination.charge_total(meter, self.metered_bytes)?,
            None => meter.charge(Metric::WrittenBytes, metered)?,
        }
        let bytes = rows.get_array_memory_size() as u64;
        self.rows += rows.num_rows() as u64;
        if let Some(bulk) = &mut self.bulk {
            if let Some(distinct) = &mut self.distinct {
                distinct.add(&rows)?;
            }
            self.ctx.limits.meter().check_size(Size::Load, &|| bulk.stored_bytes())?;
            return bulk.write(rows).await;
        }
        reserve(&self.reservation, bytes)?;
        self.bytes += bytes;
        self.gathered.push(rows);
        // A block that has much already leaves room for statements that cannot do without.
        if self.rows > APPEND_ROWS_MAX || self.bytes > APPEND_BYTES_MAX.min(self.ctx.write_budget_bytes / 2) {
            self.start_bulk().await?;
        }
        Ok(())
    }

    /// From now on rows go to parts.
    async fn start_bulk(&mut self) -> Result<()> {
        let mut bulk = self.bulk_writer()?;
        let mut distinct = self.has_keys().then(|| self.distinct());
        for rows in std::mem::take(&mut self.gathered) {
            if let Some(distinct) = &mut distinct {
                distinct.add(&rows)?;
            }
            bulk.write(rows).await?;
        }
        (self.bulk, self.distinct) = (Some(bulk), distinct);
        Ok(())
    }

    /// Looks at keys that may come twice.
    fn distinct(&self) -> Distinct {
        let wanted = |index: &IndexDef| {
            let changes = self.changed.as_ref().is_none_or(|changed| unique::may_change(&self.table, index, changed));
            changes && !self.held.contains(&index.id)
        };
        Distinct::new(self.tenant, &self.table, wanted, consumer(&self.table).register(&self.ctx.memory.loads()))
    }

    /// A writer of parts with buffers as large as there is memory for.
    fn bulk_writer(&mut self) -> Result<BulkWriter> {
        let engine = self.database.engine.clone();
        let buffer = reserve_buffers(&engine, &self.buffers, self.bytes)?;
        Ok(engine.bulk_writer(self.tenant, self.table.clone()).with_buffer_bytes(buffer))
    }

    /// The operations that make the rows visible.
    ///
    /// # Errors
    /// 54000 for too many partitions, 58030 or 53100 from the disk; no part is left then.
    #[boxed]
    pub async fn finish(self) -> Result<Written> {
        self.finish_after(Vec::new()).await
    }

    /// Whether rows are held against unique indexes.
    pub(crate) fn has_keys(&self) -> bool {
        self.table.unique_indexes().next().is_some() || is_partitioned(&self.ctx.snapshot.catalog, self.table.id)
    }

    /// Looks at the rows that are there now, and not at those of the start.
    ///
    /// # Errors
    /// 3D000 if the tenant is gone.
    pub(crate) fn look_again(&mut self) -> Result<()> {
        let now = self.database.engine.snapshot(self.tenant)?;
        self.ctx = Arc::new(self.ctx.with_snapshot(now, None));
        Ok(())
    }

    /// As [`finish`](TableWriter::finish), behind operations that delete rows of the table.
    ///
    /// # Errors
    /// As for [`finish`](TableWriter::finish).
    #[boxed]
    pub async fn finish_after(mut self, deletes: Vec<Op>) -> Result<Written> {
        let (changed, held) = (self.changed.take(), std::mem::take(&mut self.held));
        let (distinct, is_exclusive) = (self.distinct.take().map(Distinct::look), self.is_exclusive);
        let (ctx, table, engine) = (self.ctx.clone(), self.table.clone(), self.database.engine.clone());
        let screen = self.screen.take();
        let Written { rows, arrived: PendingWrite { ops: new, bytes, reservation }, .. } =
            self.finish_unchecked().await?;
        let unclaimed = OrphanPartsGuard::new(&engine, &new);
        let mut ops = deletes;
        ops.extend(new.iter().cloned());
        let guarded = async {
            let distinct = match distinct {
                Some(distinct) => distinct.end().await?,
                None => Vec::new(),
            };
            let known =
                Known { changed: changed.as_deref(), held: &held, distinct: &distinct, is_exclusive, is_final: false };
            unique::guarded(&ctx.with_pending_snapshot(), &table, ops, known).await
        };
        match guarded.await {
            Ok(ops) => {
                unclaimed.claim();
                finish_screen(&ctx, screen, Written::new(rows, PendingWrite { ops, bytes, reservation })).await
            }
            Err(e) => {
                unclaimed.claim();
                crate::session::transaction::discard_parts(&engine, &new).await;
                Err(e)
            }
        }
    }

    /// As [`finish`](TableWriter::finish), without a look at unique indexes.
    ///
    /// # Errors
    /// As for [`finish`](TableWriter::finish).
    pub(crate) async fn finish_unchecked(mut self) -> Result<Written> {
        let (table, version) = (self.table.id, self.table.version);
        let lease = self.destination.take().and_then(|destination| destination.lease.lock().take());
        if let Some(lease) = lease {
            assert_eq!(self.rows, 0, "a query whose nodes write its rows returns none");
            let parts = lease.finish().await?;
            let rows = parts.iter().map(|part| part.rows).sum();
            let ops = Vec::from_iter((rows > 0).then_some(Op::AddParts { table, version, parts }));
            return Ok(Written::new(rows, PendingWrite { ops, ..PendingWrite::default() }));
        }
        if let Some(bulk) = self.bulk.take() {
            let parts = bulk.finish().await?;
            let ops = vec![Op::AddParts { table, version, parts }];
            return Ok(Written::new(self.rows, PendingWrite { ops, ..PendingWrite::default() }));
        }
        let rows = match self.gathered.len() {
            0 => return Ok(Written::new(0, PendingWrite::default())),
            1 => self.gathered.remove(0),
            _ => concat_batches(&self.schema, &self.gathered)?,
        };
        self.gathered.clear();
        check_partitions(&self.table, &rows)?;
        let bytes = used_by_rows(&rows);
        let ops = vec![Op::Append { table, version, rows }];
        Ok(Written::new(self.rows, PendingWrite { ops, bytes, reservation: Some(self.reservation) }))
    }
}

/// Reserves the buffers of a load, of which `held` bytes are reserved elsewhere, and returns the size of one.
fn reserve_buffers(engine: &Engine, buffers: &MemoryReservation, held: u64) -> Result<u64> {
    // Large buffers make large parts; with little memory left smaller ones do, too. The step to parts lets memory go, so the
    // pages that the system has not got back yet do not count here.
    let mut buffer = Sizes::new(engine.memory().limit()).load_buffer;
    while let Err(e) = reserve(buffers, (buffer * BULK_BUFFERS).saturating_sub(held)) {
        if buffer <= BUFFER_MIN {
            return Err(e);
        }
        buffer /= 2;
    }
    Ok(buffer)
}

fn consumer(table: &TableDef) -> MemoryConsumer {
    MemoryConsumer::new(format!("insert into {}", table.name))
}

fn reserve(reservation: &MemoryReservation, bytes: u64) -> Result<()> {
    reservation.try_grow(usize::try_from(bytes).unwrap_or(usize::MAX)).map_err(from_datafusion)
}

/// One small batch of checked rows in the table's columns, without a writer: for INSERT … VALUES.
///
/// # Errors
/// 54000 for too many partitions, 53200 without memory.
pub(crate) fn append(ctx: &QueryContext, table: &TableDef, rows: RecordBatch) -> Result<Written> {
    check_partitions(table, &rows)?;
    ctx.limits.meter().charge(Metric::WrittenBytes, estimate_batch_bytes(&rows))?;
    let rows = shrunk(rows)?;
    let (count, bytes) = (rows.num_rows() as u64, used_by_rows(&rows));
    let reservation = consumer(table).register(&ctx.memory.writes());
    reserve(&reservation, rows.get_array_memory_size() as u64)?;
    let ops = vec![Op::Append { table: table.id, version: table.version, rows }];
    Ok(Written::new(count, PendingWrite { ops, bytes, reservation: Some(reservation) }))
}

/// Turns what [`append`] has made for a partition into rows of its root.
///
/// # Errors
/// 54000 for too many partitions.
pub(crate) fn redirect_to_root(
    ctx: &QueryContext,
    partition: &TableDef,
    root: &Arc<TableDef>,
    ops: &mut [Op],
) -> Result<()> {
    for op in ops {
        if let Op::Append { table, version, rows } = op
            && *table == partition.id
        {
            (*table, *version, *rows) = (root.id, root.version, route::reorder_columns(rows, ctx.schema_of(root))?);
            check_partitions(root, rows)?;
        }
    }
    Ok(())
}

/// The rows without the room that builders leave for more: a block may bring a hundred thousand rows one by one, and for a
/// string of each there would be 16 KiB.
fn shrunk(rows: RecordBatch) -> Result<RecordBatch> {
    let (schema, mut columns, count) = rows.into_parts();
    columns.iter_mut().for_each(|column| column.shrink_to_fit());
    let options = RecordBatchOptions::new().with_row_count(Some(count));
    Ok(RecordBatch::try_new_with_options(schema, columns, &options)?)
}

/// Parts that a writer has left and that no transaction has yet: they go with this, should the statement be dropped while it
/// is still at work.
pub struct OrphanPartsGuard {
    engine: Arc<Engine>,
    parts: Vec<Op>,
}

impl OrphanPartsGuard {
    pub fn new(engine: &Arc<Engine>, ops: &[Op]) -> OrphanPartsGuard {
        let parts = ops.iter().filter(|op| matches!(op, Op::AddParts { .. })).cloned().collect();
        OrphanPartsGuard { engine: engine.clone(), parts }
    }

    /// Somebody else sees to them from now on.
    pub fn claim(mut self) {
        self.parts.clear();
    }
}

impl Drop for OrphanPartsGuard {
    fn drop(&mut self) {
        let (engine, parts) = (self.engine.clone(), std::mem::take(&mut self.parts));
        // Outside a runtime nothing can be deleted; the sweep of orphans at the next start does it.
        if !parts.is_empty()
            && let Ok(runtime) = tokio::runtime::Handle::try_current()
        {
            drop(runtime.spawn(async move { crate::session::transaction::discard_parts(&engine, &parts).await }));
        }
    }
}

/// Deletes what a writer has left, if its transaction will not take it.
pub(crate) async fn abandon(engine: &Engine, written: &Written) {
    crate::session::transaction::discard_parts(engine, &written.arrived.ops).await;
}
