//! Writes rows as parts: split by partition, sorted, encoded, uploaded and synced.

use std::sync::Arc;

use arrow::array::{Array, RecordBatch};
use arrow::datatypes::SchemaRef;
use futures::future::join_all;
use sightline_budget::Budget;
use sightline_budget::pace::Pace;
use sightline_catalog::{ColumnDef, TableDef};
use sightline_macros::boxed;
use sightline_types::error::{Error, Result};
use sightline_types::ids::{Index, TableId, TenantId};

use crate::PartMeta;
use crate::encode::{Cancel, Encoder, write_run};
use crate::failpoint;
use crate::partition::{PARTITIONS_MAX, Partitioner, hash_bytes};
use crate::shredding::list_candidates;
use crate::sort::{Run, runs};
use crate::store::PartStore;
use crate::stored::{Alignment, to_stored};

/// The most rows of a part: with more, deletes and compaction of a part become coarse.
pub const PART_ROWS_MAX: usize = 8 << 20;
/// Fewer rows are not divided so that they can be written at the same time: small parts would have to be joined again.
const DIVIDED_ROWS_MIN: usize = 256 << 10;
/// Longer directory names are cut: file systems allow 255 bytes.
const DIRECTORY_BYTES_MAX: usize = 100;

/// A part that was written.
#[derive(Clone, Debug, PartialEq)]
pub struct WrittenPart {
    pub meta: PartMeta,
    /// `_row` of each row in the order of the file, if the rows had numbers.
    pub numbers: Vec<u64>,
}

/// Writes rows as parts for `Op::Publish`. Batches have stored names and `_row`; columns
/// that are younger than a batch are filled in, columns that were dropped are left out. When this returns the parts are
/// durable; on an error none are left.
///
/// # Errors
/// 58030 or 53100 from the store.
#[boxed]
pub async fn write_parts(
    store: &PartStore,
    tenant: TenantId,
    def: &TableDef,
    rows: Vec<RecordBatch>,
    first: Index,
    last: Index,
    created_at: i64,
) -> Result<Vec<WrittenPart>> {
    let def = Arc::new(def.clone());
    let counted = store.memory().cloned();
    let (store, cancel) = (store.clone(), Cancel::default());
    let job = PartJob { store, tenant, def, first, last, created_at, cancel, counted, pace: None, dense: false };
    let partitioner = Partitioner::unlimited(&job.def)?;
    job.write(rows, partitioner).await.map(|(parts, _)| parts)
}

/// Checks that the rows of one statement, in the columns of `TableDef::arrow_schema`, fall into few enough partitions to be
/// flushed one day.
///
/// # Errors
/// 54000 if they do not.
pub fn check_partitions(def: &TableDef, rows: &RecordBatch) -> Result<()> {
    if def.partition_by.is_empty() || rows.num_rows() <= PARTITIONS_MAX {
        return Ok(());
    }
    Partitioner::new(def)?.assign(&to_stored(def, rows)?).map(|_| ())
}

/// What all parts of one flush or load have in common.
#[derive(Clone, Debug)]
pub struct PartJob {
    pub store: PartStore,
    pub tenant: TenantId,
    pub def: Arc<TableDef>,
    pub first: Index,
    pub last: Index,
    pub created_at: i64,
    pub cancel: Cancel,
    /// Counts what the encoder holds; none if somebody else does.
    pub counted: Option<Arc<Budget>>,
    /// How fast it may be written; none if somebody waits for it.
    pub pace: Option<Arc<Pace>>,
    /// Whether to take more time for fewer bytes.
    pub dense: bool,
}

/// The parts written, and what is known of partitions now.
pub type Written = (Vec<WrittenPart>, Partitioner);

impl PartJob {
    /// Writes and syncs the rows; the partitioner comes back knowing their partitions.
    #[boxed]
    pub async fn write(&self, rows: Vec<RecordBatch>, partitioner: Partitioner) -> Result<Written> {
        let (parts, partitioner) = self.encode(rows, partitioner, 1).await?;
        Ok((self.sync(parts).await?, partitioner))
    }

    /// As [`write`](PartJob::write), but the parts are still to be [synced](PartJob::sync). So many are written at a time, and many rows
    /// for one part are written as that many.
    pub(super) async fn encode(
        &self,
        rows: Vec<RecordBatch>,
        mut partitioner: Partitioner,
        at_once: usize,
    ) -> Result<Written> {
        if let Some(def) = with_nulls(&self.def, &rows) {
            let job = PartJob { def: Arc::new(def), ..self.clone() };
            return Box::pin(job.encode(rows, partitioner, at_once)).await;
        }
        let def = self.def.clone();
        let plan = move || {
            let rows = aligned(&def, rows)?;
            let count = rows.iter().map(RecordBatch::num_rows).sum::<usize>();
            let most = if count < DIVIDED_ROWS_MIN { count } else { count.div_ceil(at_once) };
            let runs = runs(&def, &mut partitioner, rows, most.clamp(1, PART_ROWS_MAX))?;
            Ok::<_, Error>((runs, partitioner))
        };
        let planned = tokio::task::spawn_blocking(plan).await;
        let (runs, partitioner) = planned.map_err(|e| Error::internal("sorting of a part failed").source(e))??;
        let mut parts = Vec::with_capacity(runs.len());
        match self.write_runs(runs, &partitioner, at_once, &mut parts).await {
            Ok(()) => Ok((parts, partitioner)),
            Err(e) => Err(self.without(parts, e).await),
        }
    }

    async fn write_runs(
        &self,
        runs: Vec<Run>,
        partitioner: &Partitioner,
        at_once: usize,
        parts: &mut Vec<WrittenPart>,
    ) -> Result<()> {
        let mut runs = runs.into_iter();
        loop {
            let some = runs.by_ref().take(at_once);
            let some = some.map(|run| {
                let partition = partitioner.name(run.partition).to_string();
                self.write_part(run, partition)
            });
            let written = join_all(some).await;
            if written.is_empty() {
                return Ok(());
            }
            // One that fails leaves the others written, which are to be deleted.
            let mut failed = None;
            for part in written {
                match part {
                    Ok(part) => parts.push(part),
                    Err(e) => failed = Some(e),
                }
            }
            if let Some(e) = failed {
                return Err(e);
            }
        }
    }

    /// Makes parts durable; on an error none are left.
    ///
    /// # Errors
    /// 58030 or 53100 from the store.
    pub(super) async fn sync(&self, parts: Vec<WrittenPart>) -> Result<Vec<WrittenPart>> {
        failpoint::pass("part::written");
        let synced = self.store.sync(parts.iter().map(|p| p.meta.path.clone()).collect()).await;
        failpoint::pass("part::synced");
        match synced {
            Ok(()) => Ok(parts),
            Err(e) => Err(self.without(parts, e).await),
        }
    }

    /// Deletes parts that nobody will list, because of an error.
    async fn without(&self, parts: Vec<WrittenPart>, e: Error) -> Error {
        self.store.discard(parts.into_iter().map(|p| p.meta).collect()).await;
        e
    }

    async fn write_part(&self, run: Run, partition: String) -> Result<WrittenPart> {
        let key = self.store.create_key(self.tenant)?;
        let path = self.path(if key.is_some() { "" } else { &partition });
        let rows = run.rows() as u64;
        let numbers = run.numbers();
        let (cancel, counted, pace) = (self.cancel.clone(), self.counted.clone(), self.pace.clone());
        let is_shredded = self.store.may_shred() && list_candidates(&self.def, rows).next().is_some();
        let encoder = Encoder { run, cancel, counted, pace, dense: self.dense, is_shredded, key: key.clone() };
        let encoded = write_run(&self.store, &path, self.def.clone(), encoder).await?;
        let meta = PartMeta {
            path,
            size: encoded.size,
            crc32: encoded.crc32,
            rows,
            row_groups: encoded.row_groups,
            table_version: self.def.version,
            partition,
            first: self.first,
            last: self.last,
            row_base: None,
            columns: encoded.columns,
            created_at: self.created_at,
            raw_bytes: encoded.raw_bytes,
            key,
            is_shredded,
        };
        Ok(WrittenPart { meta, numbers })
    }

    fn path(&self, partition: &str) -> String {
        self.store.name_part(&build_stem(self.tenant, self.def.id, partition, self.first, self.last))
    }
}

/// A unique path for a new part, which [`PartStore::name_part`] completes.
pub(crate) fn build_stem(tenant: TenantId, table: TableId, partition: &str, first: Index, last: Index) -> String {
    let (directory, id) = (directory(partition), uuid::Uuid::new_v4().simple());
    format!("cold/{tenant}/{table}/{directory}/{:016x}-{:016x}-{id}", first.0, last.0)
}

/// The definition as the rows need it; none if they fit. Rows that are deleted are written like others, and may hold a NULL
/// where a column takes none by now.
fn with_nulls(def: &TableDef, rows: &[RecordBatch]) -> Option<TableDef> {
    let holds_null = |column: &ColumnDef| {
        let holds = |batch: &RecordBatch| match batch.column_by_name(&column.stored_name) {
            Some(values) => values.null_count() > 0,
            None => column.missing.is_none() && batch.num_rows() > 0,
        };
        column.not_null && rows.iter().any(holds)
    };
    if !def.columns.iter().any(holds_null) {
        return None;
    }
    let fitting = |column: &ColumnDef| ColumnDef { not_null: column.not_null && !holds_null(column), ..column.clone() };
    Some(TableDef { columns: def.columns.iter().map(fitting).collect(), ..def.clone() })
}

/// The rows in the stored columns of `def`, whatever version they were written with.
fn aligned(def: &TableDef, rows: Vec<RecordBatch>) -> Result<Vec<RecordBatch>> {
    let mut known: Option<(SchemaRef, Alignment)> = None;
    let mut result = Vec::with_capacity(rows.len());
    for batch in rows.into_iter().filter(|b| b.num_rows() > 0) {
        let alignment = match &known {
            Some((schema, a)) if Arc::ptr_eq(schema, batch.schema_ref()) => a,
            _ => &known.insert((batch.schema(), Alignment::to_stored(def, batch.schema_ref())?)).1,
        };
        result.push(alignment.apply(&batch)?);
    }
    Ok(result)
}

/// The directory of a partition, for people who look at the store; programs read [`PartMeta::partition`]. Escapes are
/// written with `!`, as `%` would be escaped again by object stores, and long names are cut.
fn directory(partition: &str) -> String {
    if partition.is_empty() {
        return "all".to_string();
    }
    let names = partition.split('/').map(|name| {
        let safe = name.replace('%', "!");
        if safe.len() <= DIRECTORY_BYTES_MAX {
            return safe;
        }
        format!("{}-{:016x}", &safe[..DIRECTORY_BYTES_MAX], hash_bytes(name.as_bytes()))
    });
    names.collect::<Vec<_>>().join("/")
}
