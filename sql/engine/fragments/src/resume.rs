//! Continues a result after a node was lost, without holding back or storing its rows.
//!
//! The home keeps a 128-bit hash of each row that it has returned, in a temporary file. The next attempt returns the rows in another
//! order, so it drops one row for each hash. The others wait in a file until every hash has recurred. Only then is it known that the
//! returned rows belong to this attempt's result too, which a sum of floats or `random()` can prevent.

use std::sync::Arc;

use ahash::RandomState;
use arrow::array::{AsArray, BooleanArray, RecordBatch, UInt64Array};
use arrow::compute::filter_record_batch;
use arrow::datatypes::{DataType, Field, Schema, SchemaRef, UInt64Type};
use arrow::row::{RowConverter, SortField};
use datafusion::common::Result;
use datafusion::execution::memory_pool::MemoryConsumer;
use datafusion::execution::{SpillFile, TaskContext};
use datafusion::physical_plan::SpillManager;
use datafusion::physical_plan::metrics::{ExecutionPlanMetricsSet, SpillMetrics};
use futures::{StreamExt, TryStreamExt, stream};
use sightline_functions::error::to_datafusion;
use sightline_storage::cluster::run_blocking;

use crate::Batches;

type RowHash = [u64; 2];

/// The rows that a query has returned.
pub(crate) struct ReturnedRows {
    context: Arc<TaskContext>,
    hashers: [RandomState; 2],
    hashes: Spool,
    count: usize,
}

impl ReturnedRows {
    pub(crate) fn new(context: &Arc<TaskContext>) -> ReturnedRows {
        let schema = Schema::new(["first", "second"].map(|name| Field::new(name, DataType::UInt64, false)).to_vec());
        let (hashers, hashes) = ([RandomState::new(), RandomState::new()], Spool::new(context, Arc::new(schema)));
        ReturnedRows { context: context.clone(), hashers, hashes, count: 0 }
    }

    /// After an error, such as a full disk, it is of no further use.
    pub(crate) fn add(&mut self, batch: &RecordBatch) -> Result<()> {
        let hashes = self.hash_rows(batch)?;
        let halves = [0, 1].map(|half| Arc::new(UInt64Array::from_iter_values(hashes.iter().map(|h| h[half]))) as _);
        self.count += hashes.len();
        self.hashes.append(&RecordBatch::try_new(self.hashes.schema.clone(), halves.to_vec())?)
    }

    fn hash_rows(&self, batch: &RecordBatch) -> Result<Vec<RowHash>> {
        if batch.num_columns() == 0 {
            return Ok(vec![RowHash::default(); batch.num_rows()]);
        }
        // DataFusion's hashes skip NULLs, so (NULL, 1) and (1, NULL) would be equal.
        let fields = batch.columns().iter().map(|column| SortField::new(column.data_type().clone()));
        let rows = RowConverter::new(fields.collect())?.convert_columns(batch.columns())?;
        Ok(rows.iter().map(|row| self.hashers.each_ref().map(|hasher| hasher.hash_one(row.data()))).collect())
    }

    /// Returns the rows of another attempt that have not been returned; none if that attempt lacks one that has.
    pub(crate) async fn skip_returned(&mut self, mut rows: Batches) -> Result<Option<Batches>> {
        let memory = MemoryConsumer::new("returned rows").register(self.context.memory_pool());
        memory.try_grow(self.count * (size_of::<RowHash>() + size_of::<u32>()))?;
        let (mut pending, mut waiting) = (self.load_hashes().await?, None);
        while pending.count > 0 {
            let Some(batch) = rows.try_next().await? else { return Ok(None) };
            let is_new = BooleanArray::from_iter(self.hash_rows(&batch)?.iter().map(|hash| Some(!pending.take(hash))));
            let waiting = waiting.get_or_insert_with(|| Spool::new(&self.context, batch.schema()));
            waiting.append(&filter_record_batch(&batch, &is_new)?)?;
        }
        let waiting = waiting.map(|mut waiting| waiting.read()).transpose()?;
        Ok(Some(stream::iter(waiting).flatten().chain(rows).boxed()))
    }

    async fn load_hashes(&mut self) -> Result<PendingHashes> {
        let (mut batches, mut sorted) = (self.hashes.read()?, Vec::with_capacity(self.count));
        while let Some(batch) = batches.try_next().await? {
            let [first, second] = [0, 1].map(|half| batch.column(half).as_primitive::<UInt64Type>().values());
            sorted.extend(first.iter().zip(second).map(|(first, second)| [*first, *second]));
        }
        let sort = move || {
            sorted.sort_unstable();
            Ok(PendingHashes { taken: vec![0; sorted.len()], count: sorted.len(), sorted })
        };
        run_blocking(sort).await.map_err(to_datafusion)
    }
}

/// A multiset of the hashes that have not recurred yet.
struct PendingHashes {
    sorted: Vec<RowHash>,
    /// At the first of some equal hashes, how many of them have recurred.
    taken: Vec<u32>,
    count: usize,
}

impl PendingHashes {
    fn take(&mut self, hash: &RowHash) -> bool {
        let first = self.sorted.partition_point(|other| other < hash);
        let Some(taken) = self.taken.get_mut(first) else { return false };
        let is_pending = self.sorted.get(first + *taken as usize) == Some(hash) && *taken < u32::MAX;
        *taken += u32::from(is_pending);
        self.count -= usize::from(is_pending);
        is_pending
    }
}

/// Appends a batch to a file, or without one finishes it. DataFusion does not export the type of an open file.
type OpenFile = Box<dyn FnMut(Option<&RecordBatch>) -> Result<Option<Arc<dyn SpillFile>>> + Send>;

/// Batches in temporary files, which can be read and then added to.
struct Spool {
    schema: SchemaRef,
    manager: SpillManager,
    finished: Vec<Arc<dyn SpillFile>>,
    open: Option<OpenFile>,
}

impl Spool {
    fn new(context: &TaskContext, schema: SchemaRef) -> Spool {
        let metrics = SpillMetrics::new(&ExecutionPlanMetricsSet::new(), 0);
        let manager = SpillManager::new(context.runtime_env(), metrics, schema.clone());
        Spool { schema, manager, finished: Vec::new(), open: None }
    }

    fn append(&mut self, batch: &RecordBatch) -> Result<()> {
        let file = match &mut self.open {
            _ if batch.num_rows() == 0 => return Ok(()),
            Some(file) => file,
            None => {
                let mut file = self.manager.create_in_progress_file("returned rows")?;
                self.open.insert(Box::new(move |batch| match batch {
                    Some(batch) => file.append_batch(batch).map(|_| None),
                    None => file.finish(),
                }))
            }
        };
        file(Some(batch)).map(drop)
    }

    fn read(&mut self) -> Result<Batches> {
        self.finished.extend(self.open.take().map(|mut file| file(None)).transpose()?.flatten());
        let files = self.finished.iter().map(|file| self.manager.read_spill_as_stream(file.clone(), None));
        Ok(stream::iter(files.collect::<Result<Vec<_>>>()?).flatten().boxed())
    }
}
