//! The building blocks of refreshes. All queries see the same snapshot, plus the rows buffered by earlier steps.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, RecordBatch};
use arrow::datatypes::Int64Type;
use datafusion::execution::memory_pool::MemoryConsumer;
use futures::TryStreamExt;
use parking_lot::Mutex;
use sightline_context::answer::RowStream;
use sightline_context::error::from_datafusion;
use sightline_context::identity::Identity;
use sightline_context::object::RUN_ID;
use sightline_context::query::QueryContext;
use sightline_context::resolve::plain_name;
use sightline_context::transient_relation::TransientRelation;
use sightline_macros::boxed;
use sightline_plan::{plan_query, run};
use sightline_session::exec::write::{OrphanPartsGuard, TableWriter};
use sightline_session::session::PendingWrite;
use sightline_session::session::transaction::Transaction;
use sightline_session::statement::{change, table};
use sightline_storage::catalog::{ObjectDef, TableDef};
use sightline_storage::command::Op;
use sightline_storage::snapshot::{TableSnapshot, TenantSnapshot};
use sightline_syntax::parser::object::literal;
use sightline_syntax::parser::{self, Body};
use sightline_syntax::words::ident;
use sightline_types::codec::Cells;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result};
use sightline_types::ids::TableId;

use super::progress::{Progress, Refreshes};

/// The maximum number of keys inlined into a query, where they are pushed down to scans. Larger sets are only joined.
const LISTED_MAX: u64 = 2000;

/// A refresh in progress. Dropping it deletes the parts that it has written.
pub struct Steps {
    pub ctx: Arc<QueryContext>,
    made: Vec<(PendingWrite, OrphanPartsGuard)>,
    progress: Arc<Mutex<Progress>>,
    /// How many rows of the object it has changed.
    pub rows: u64,
}

/// Buffered rows. `Display` prints their name for use in FROM.
pub struct Held {
    name: String,
    pub given: Arc<TransientRelation>,
}

impl Steps {
    pub fn new(ctx: &Arc<QueryContext>, def: &Arc<ObjectDef>) -> Steps {
        let progress = ctx.database.extension::<Refreshes>().show(Progress {
            tenant: ctx.identity.tenant,
            object: def.clone(),
            pid: ctx.pid,
            run_id: ctx.settings.get(RUN_ID).and_then(|id| id.parse().ok()),
            started_at: ctx.database.engine.clock().now_us(),
            phase: "finding changes",
            done: 0,
            total: None,
        });
        Steps { ctx: ctx.clone(), made: Vec::new(), progress, rows: 0 }
    }

    /// Moves all pending writes into a transaction.
    ///
    /// # Errors
    /// 53400.
    pub fn finish(self, transaction: &mut Transaction) -> Result<()> {
        for (PendingWrite { ops, bytes, reservation }, unclaimed) in self.made {
            transaction.push(ops, bytes, reservation)?;
            unclaimed.claim();
        }
        Ok(())
    }

    pub fn phase(&self, phase: &'static str, total: Option<u64>) {
        let mut progress = self.progress.lock();
        (progress.phase, progress.done, progress.total) = (phase, 0, total);
    }

    pub fn run_id(&self) -> Option<i64> {
        self.progress.lock().run_id
    }

    pub fn table(&self, id: TableId) -> Result<Arc<TableSnapshot>> {
        self.ctx.snapshot.tables.get(&id).cloned().ok_or_else(|| Error::internal("the table of an object is missing"))
    }

    /// Runs a query and buffers its rows.
    #[boxed]
    pub async fn hold(&mut self, sql: &str) -> Result<Held> {
        self.hold_as(&self.ctx.clone(), sql).await
    }

    /// As [`hold`](Steps::hold), with the contents of one table replaced by `rows`.
    #[boxed]
    pub async fn hold_over(&mut self, rows: &Arc<TableSnapshot>, sql: &str) -> Result<Held> {
        self.hold_over_all(std::slice::from_ref(rows), sql).await
    }

    /// As [`hold_over`](Steps::hold_over), for any number of tables.
    #[boxed]
    pub async fn hold_over_all(&mut self, tables: &[Arc<TableSnapshot>], sql: &str) -> Result<Held> {
        let mut snapshot = TenantSnapshot::clone(&self.ctx.snapshot);
        for rows in tables {
            snapshot.tables.insert(rows.def.id, rows.clone());
        }
        self.hold_as(&Arc::new(self.ctx.with_snapshot(Arc::new(snapshot), None)), sql).await
    }

    /// As [`hold`](Steps::hold), in the given query context.
    async fn hold_as(&mut self, ctx: &Arc<QueryContext>, sql: &str) -> Result<Held> {
        let (columns, mut rows) = start(ctx, sql).await?;
        let (mut batches, memory) = (Vec::new(), MemoryConsumer::new("refresh").register(&ctx.memory.pool()));
        while let Some(batch) = rows.try_next().await? {
            memory.try_grow(batch.get_array_memory_size()).map_err(from_datafusion)?;
            self.progress.lock().done += batch.num_rows() as u64;
            batches.push(batch);
        }
        Ok(self.keep(TransientRelation::of_query("refresh", &columns, batches, Some(memory))?))
    }

    pub fn keep(&mut self, given: impl Into<Arc<TransientRelation>>) -> Held {
        let given: Arc<TransientRelation> = given.into();
        let (ctx, name) = self.ctx.with_given(given.clone());
        self.ctx = ctx;
        Held { name, given }
    }

    /// Returns the single row of a query whose columns are all bigint.
    pub async fn counts<const N: usize>(&self, sql: &str) -> Result<[i64; N]> {
        let batches: Vec<RecordBatch> = start(&self.ctx, sql).await?.1.try_collect().await?;
        let row =
            batches.iter().find(|batch| batch.num_rows() > 0).ok_or_else(|| Error::internal("a count has no row"))?;
        Ok(std::array::from_fn(|n| row.column(n).as_primitive::<Int64Type>().value(0)))
    }

    /// Writes the rows of a query to a table, and returns the row count.
    #[boxed]
    pub async fn insert(&mut self, into: &Arc<TableDef>, sql: &str) -> Result<u64> {
        let planned = plan_query(&self.ctx, &parser::query(sql)?, &[])?;
        let (columns, progress) = (planned.columns.clone(), self.progress.clone());
        let before = progress.lock().done;
        let report = move |rows| progress.lock().done = before + rows;
        let mut writer = TableWriter::new(&self.ctx, into, (0..into.columns.len()).collect())?;
        let mut rows = writer.run_source(&self.ctx, (planned, Vec::new()), &columns, Box::new(report.clone())).await?;
        while let Some(batch) = rows.try_next().await? {
            writer.write(table::typed(batch, &columns)?).await?;
            report(writer.rows());
        }
        let written = writer.finish().await?;
        self.take(written.arrived);
        Ok(written.rows)
    }

    /// Writes rows that have the table's columns and types.
    #[boxed]
    pub async fn insert_rows(&mut self, into: &Arc<TableDef>, batches: Vec<Vec<ArrayRef>>) -> Result<()> {
        let mut writer = TableWriter::new(&self.ctx, into, (0..into.columns.len()).collect())?;
        for columns in batches {
            let batch = RecordBatch::try_new(self.ctx.schema_of(into), columns)?;
            self.progress.lock().done += batch.num_rows() as u64;
            writer.write(batch).await?;
        }
        self.take(writer.finish().await?.arrived);
        Ok(())
    }

    /// Deletes the rows of a table (alias `o`) that join the buffered rows (alias `t`) on `condition`.
    #[boxed]
    pub async fn delete(&mut self, from: TableId, using: &Held, condition: &str) -> Result<()> {
        let sql = format!("DELETE FROM {} AS o USING {using} AS t WHERE {condition}", named(from));
        let statement = parser::parse(&sql)?.remove(0);
        let Body::Change(delete) = &statement.body else {
            return Err(Error::internal("a DELETE is read as something else"));
        };
        // The statement contains no user-written SQL.
        let identity = Identity { superuser: true, refreshes: true, ..self.ctx.identity.clone() };
        let ctx = Arc::new(QueryContext { identity, ..self.ctx.with_snapshot(self.ctx.snapshot.clone(), None) });
        let made = change::make(&ctx, delete, (&[], Vec::new())).await?;
        self.remove(made.written.arrived)
    }

    pub fn truncate(&mut self, table: TableId) -> Result<()> {
        self.remove(PendingWrite { ops: vec![Op::Truncate(table)], ..PendingWrite::default() })
    }

    /// Adds operations that later steps do not need to see.
    pub fn note(&mut self, ops: impl IntoIterator<Item = Op>) {
        self.take(PendingWrite { ops: ops.into_iter().collect(), ..PendingWrite::default() });
    }

    /// Adds a deletion and makes it visible to later steps, so that inserts can reuse the deleted keys.
    pub fn remove(&mut self, arrived: PendingWrite) -> Result<()> {
        self.ctx = Arc::new(self.ctx.with_pending_ops(&arrived.ops)?);
        self.take(arrived);
        Ok(())
    }

    fn take(&mut self, arrived: PendingWrite) {
        let unclaimed = OrphanPartsGuard::new(&self.ctx.database.engine, &arrived.ops);
        self.made.push((arrived, unclaimed));
    }

    /// A predicate that is true at least where `column` equals a value in the first column of `held`.
    pub fn among(&self, column: &str, held: &Held) -> Result<String> {
        let ty = &held.given.def.columns[0].ty;
        // For other types, the text form may depend on settings or be ambiguous.
        let exact = ty.arrow().is_integer() || ty.arrow() == arrow::datatypes::DataType::Utf8View;
        if held.rows() > LISTED_MAX || !exact {
            return Ok("true".to_string());
        }
        let mut values = std::collections::BTreeSet::new();
        for batch in held.given.batches() {
            let cells = Cells::new(batch.column(0), ty)?;
            for row in 0..batch.num_rows() {
                if cells.is_null(row) {
                    return Ok("true".to_string());
                }
                let mut text = Vec::new();
                cells.write_text(row, self.ctx.settings.style(), &mut text);
                values.insert(literal(&String::from_utf8_lossy(&text)));
            }
        }
        Ok(if values.is_empty() {
            "false".to_string()
        } else {
            format!("{column} IN ({})", Vec::from_iter(values).join(", "))
        })
    }
}

impl Held {
    pub fn rows(&self) -> u64 {
        self.given.rows()
    }
}

impl std::fmt::Display for Held {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&ident(&self.name))
    }
}

/// The name of a table in FROM, for SQL that is authorized to read it.
pub fn named(table: TableId) -> String {
    ident(&plain_name(table))
}

#[boxed]
pub async fn start(ctx: &Arc<QueryContext>, sql: &str) -> Result<(Arc<[Column]>, RowStream)> {
    let planned = plan_query(ctx, &parser::query(sql)?, &[])?;
    Ok((planned.columns.clone(), run(ctx, planned, Vec::new()).await?))
}
