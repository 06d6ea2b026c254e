//! Counts the uncompressed bytes that scans read, and stops a scan that may read no more.

use std::fmt::Debug;
use std::sync::Arc;

use arrow::array::{Array, AsArray, RecordBatch};
use arrow::datatypes::DataType;
use datafusion::datasource::physical_plan::{FileSource, ParquetSource};
use datafusion::physical_expr::utils::collect_columns;
use datafusion::physical_plan::metrics::ExecutionPlanMetricsSet;
use futures::future::BoxFuture;
use futures::{StreamExt, TryStreamExt, stream};
use sightline_functions::error::to_datafusion;
use sightline_storage::column_cache::Values;
use sightline_storage::table::memory::used_bytes;
use sightline_types::error::Result;

use crate::fused::{Batches, MorselAdapter};
use crate::statistics::RowWidth;

/// The size of a column of strings is extrapolated from this many: to add up all lengths would slow a scan down.
const SAMPLE_ROWS: usize = 16;

/// Receives what the scans of a session read.
pub trait ReadMeter: Debug + Send + Sync {
    /// Counts bytes that are about to be used. With zero it only checks.
    ///
    /// # Errors
    /// 53400 if they exceed a quota.
    fn charge_read(&self, bytes: u64) -> Result<()>;

    /// Counts bytes that have been used already.
    fn record_read(&self, bytes: u64);

    /// Whether the budget is on another node, so that [`renew_lease`](ReadMeter::renew_lease) must follow each batch.
    fn is_leased(&self) -> bool;

    /// Asks that node for more, if necessary.
    fn renew_lease(&self) -> BoxFuture<'_, Result<()>>;
}

/// The uncompressed size of a batch's values.
pub fn estimate_batch_bytes(batch: &RecordBatch) -> u64 {
    batch.columns().iter().map(|column| estimate_array_bytes(column)).sum()
}

fn estimate_array_bytes(array: &dyn Array) -> u64 {
    let rows = array.len();
    match array.data_type() {
        DataType::Boolean => rows as u64,
        DataType::Utf8View | DataType::BinaryView => extrapolate(rows, |row| measure_string(array, row)),
        DataType::Dictionary(..) => {
            let values = array.as_any_dictionary().values();
            estimate_array_bytes(values) * rows as u64 / values.len().max(1) as u64
        }
        other => other.primitive_width().map_or_else(|| used_bytes(array), |width| (width * rows) as u64),
    }
}

/// As [`estimate_batch_bytes`], for one column that may be encoded.
pub(crate) fn estimate_values_bytes(values: &Values) -> u64 {
    match values {
        Values::Plain(array) => estimate_array_bytes(array),
        Values::Narrow { numbers, ty } => (ty.primitive_width().unwrap_or_default() * numbers.len()) as u64,
        Values::Coded { codes, dictionary } => {
            extrapolate(codes.len(), |row| measure_string(dictionary, codes.value(row).into()))
        }
    }
}

fn measure_string(array: &dyn Array, row: usize) -> u64 {
    let views = array.as_string_view_opt().map(|strings| strings.views());
    let views = views.or_else(|| array.as_binary_view_opt().map(|bytes| bytes.views()));
    // The length is the low word of a view.
    let view = views.and_then(|views| views.get(row)).filter(|_| array.is_valid(row));
    view.map_or(0, |view| u64::from(*view as u32))
}

fn extrapolate(rows: usize, measure: impl Fn(usize) -> u64) -> u64 {
    let samples = rows.min(SAMPLE_ROWS);
    let sum = (0..samples).map(|n| measure(n * rows / samples)).sum::<u64>();
    sum * rows as u64 / samples.max(1) as u64
}

/// Counts what one partition of a scan decodes from Parquet.
#[derive(Debug)]
pub(crate) struct ParquetMeter {
    meter: Arc<dyn ReadMeter>,
    /// The fixed-width columns of a row, which a computed projection would hide.
    row_bytes: u64,
    /// The columns of the filter that runs while decoding; 0 without one.
    filter_bytes: u64,
    metrics: ExecutionPlanMetricsSet,
    partition: usize,
}

impl ParquetMeter {
    pub(crate) fn new(meter: Arc<dyn ReadMeter>, source: &ParquetSource, need: &[usize], partition: usize) -> Self {
        let schema = source.table_schema().table_schema();
        let widths = need.iter().filter_map(|column| schema.field(*column).data_type().primitive_width());
        let filter = source.filter().filter(|_| source.table_parquet_options().global.pushdown_filters);
        let filter_bytes = filter.map_or(0, |filter| {
            let width = RowWidth::new(schema);
            collect_columns(&filter).iter().map(|column| width.column(column.index())).sum()
        });
        let (row_bytes, metrics) = (widths.sum::<usize>() as u64, source.metrics().clone());
        ParquetMeter { meter, row_bytes, filter_bytes, metrics, partition }
    }
}

impl MorselAdapter for ParquetMeter {
    fn adapt(self: Arc<Self>, rows: Batches) -> Batches {
        // A selective filter may produce no batch to refuse.
        if let Err(error) = self.meter.charge_read(0) {
            return stream::iter([Err(to_datafusion(error))]).boxed();
        }
        let charge = move |batch: RecordBatch| {
            let bytes = estimate_batch_bytes(&batch).max(self.row_bytes * batch.num_rows() as u64);
            self.meter.charge_read(bytes).map(|()| batch).map_err(to_datafusion)
        };
        rows.map(move |batch| charge(batch?)).boxed()
    }
}

/// Rows that the decoder filters out appear only in its metrics.
impl Drop for ParquetMeter {
    fn drop(&mut self) {
        if self.filter_bytes > 0 {
            let metrics = self.metrics.clone_inner();
            let own = metrics.iter().filter(|metric| metric.partition() == Some(self.partition));
            let pruned = own.map(|metric| metric.value()).filter(|value| value.name() == "pushdown_rows_pruned");
            self.meter.record_read(pruned.map(|value| value.as_usize() as u64).sum::<u64>() * self.filter_bytes);
        }
    }
}

/// Renews a lease between batches.
#[derive(Debug)]
pub(crate) struct LeaseRenewal(pub(crate) Arc<dyn ReadMeter>);

impl MorselAdapter for LeaseRenewal {
    fn adapt(self: Arc<Self>, rows: Batches) -> Batches {
        let renew = move |batch| {
            let meter = self.0.clone();
            async move { meter.renew_lease().await.map(|()| batch).map_err(to_datafusion) }
        };
        rows.and_then(renew).boxed()
    }
}
