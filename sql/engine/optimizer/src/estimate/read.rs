//! Reads a sample of one column of a table.
//!
//! At most [`WINDOWS`] evenly spaced runs of consecutive rows are decoded. All of their rows count towards the number of
//! distinct values, and a scattered subset is stored. The positions depend only on the snapshot, so samples of several
//! columns of one snapshot describe the same rows.

use std::hash::BuildHasher;
use std::ops::Range;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, RecordBatch, UInt32Array};
use arrow::compute::{concat, take};
use datafusion::common::hash_utils::{RandomState, create_hashes};
use datafusion::common::{HashMap, Result, exec_datafusion_err};
use datafusion::datasource::physical_plan::ParquetFileReaderFactory;
use datafusion::physical_plan::metrics::ExecutionPlanMetricsSet;
use futures::{StreamExt, TryStreamExt};
use parquet::arrow::arrow_reader::{RowSelection, RowSelectionPolicy};
use parquet::arrow::async_reader::AsyncFileReader;
use parquet::arrow::{ParquetRecordBatchStreamBuilder, ProjectionMask};
use sightline_functions::error::to_datafusion;
use sightline_scan::describe_file;
use sightline_storage::catalog::ColumnDef;
use sightline_storage::parts::Part;
use sightline_storage::snapshot::TableSnapshot;
use sightline_storage::table::memory::compacted;
use sightline_storage::table::shredding;
use sightline_storage::table::stored::{converted, missing_value};

pub(super) const WINDOWS: usize = 32;
const WINDOW_ROWS: usize = 4096;
/// The approximate number of rows that are stored.
const SAMPLE_ROWS: usize = 8192;
/// A column with longer values is not sampled.
const VALUE_BYTES_MAX: i64 = 512;
const CONCURRENT_READS: usize = 8;

/// Rows of a column, and the number of distinct values estimated for the whole table.
pub(super) struct ColumnRows {
    pub(super) values: ArrayRef,
    pub(super) distinct: f64,
}

/// The windows of one row group or hot chunk. They are read together, because they share pages and a dictionary.
struct Windows {
    source: Source,
    ranges: Vec<Range<usize>>,
}

/// The values of each window.
type WindowValues = Box<dyn Iterator<Item = Result<ArrayRef>> + Send>;

enum Source {
    RowGroup(Arc<Part>, usize),
    Hot(RecordBatch),
}

/// The number of rows, including those that are deleted but still stored in parts.
pub(super) fn count_stored_rows(snapshot: &TableSnapshot) -> u64 {
    snapshot.hot_rows() + snapshot.parts.totals().stored_rows
}

/// A number that is equal for snapshots whose samples have the same rows.
pub(super) fn hash_layout(snapshot: &TableSnapshot) -> u64 {
    RandomState::default().hash_one((snapshot.next_row(), snapshot.hot_rows(), snapshot.parts.hash_paths()))
}

/// Samples the column at `position`. Returns `None` for an empty table and for long values.
pub(super) async fn read_column(
    snapshot: &TableSnapshot,
    position: usize,
    readers: &dyn ParquetFileReaderFactory,
) -> Result<Option<ColumnRows>> {
    let windows = choose_windows(snapshot)?;
    let read_rows = windows.iter().flat_map(|windows| &windows.ranges).map(Range::len).sum::<usize>();
    let stride = read_rows.div_ceil(SAMPLE_ROWS).max(1);
    let column = &snapshot.def.columns[position];
    let reads = windows.into_iter().map(|own| open_windows(own, column, position, readers)).collect::<Vec<_>>();
    let mut sources = futures::stream::iter(reads).buffered(CONCURRENT_READS);
    let (mut counter, mut pieces) = (DistinctCounter::default(), Vec::new());
    while let Some(arrays) = sources.try_next().await? {
        let Some(arrays) = arrays else { return Ok(None) };
        for array in arrays {
            let array = array?;
            counter.add_window(&array)?;
            let rows = scatter_rows(array.len(), stride, pieces.len());
            pieces.push(compact_array(take(&array, &rows, None)?)?);
        }
    }
    if pieces.is_empty() {
        return Ok(None);
    }
    let values = compact_array(concat(&pieces.iter().map(AsRef::as_ref).collect::<Vec<_>>())?)?;
    let share = read_rows as f64 / count_stored_rows(snapshot).max(1) as f64;
    Ok(Some(ColumnRows { values, distinct: counter.estimate(share) }))
}

fn compact_array(array: ArrayRef) -> Result<ArrayRef> {
    let batch = compacted(RecordBatch::try_from_iter([("", array)])?).map_err(to_datafusion)?;
    Ok(batch.column(0).clone())
}

/// One row of every `stride`, at a varying offset, so that periodic data does not bias the sample.
fn scatter_rows(rows: usize, stride: usize, window: usize) -> UInt32Array {
    let offset = |start: usize| {
        let mixed = ((window * WINDOW_ROWS + start) as u64).wrapping_mul(0x9E37_79B9_7F4A_7C15);
        ((mixed ^ (mixed >> 29)).wrapping_mul(0xBF58_476D_1CE4_E5B9) >> 33) as usize % stride
    };
    let chosen = (0..rows).step_by(stride).map(|start| start + offset(start));
    UInt32Array::from_iter_values(chosen.filter(|row| *row < rows).map(|row| row as u32))
}

fn choose_windows(snapshot: &TableSnapshot) -> Result<Vec<Windows>> {
    let hot = snapshot.hot().map_err(to_datafusion)?;
    let row_groups = snapshot.parts.iter().flat_map(|part| {
        let groups = part.meta.row_groups.iter().enumerate();
        groups.map(move |(group, rows)| (Source::RowGroup(part.clone(), group), *rows as usize))
    });
    let sources = row_groups.chain(hot.iter().map(|chunk| (Source::Hot(chunk.clone()), chunk.num_rows())));
    let last_row = (count_stored_rows(snapshot) as usize).saturating_sub(1);
    let mut targets = (0..WINDOWS).map(|n| n * last_row / (WINDOWS - 1)).peekable();
    let (mut windows, mut first_row) = (Vec::new(), 0);
    for (source, rows) in sources {
        let mut ranges = Vec::new();
        while let Some(target) = targets.next_if(|target| *target < first_row + rows) {
            let start = (target - first_row) / WINDOW_ROWS * WINDOW_ROWS;
            ranges.push(start..rows.min(start + WINDOW_ROWS));
        }
        ranges.dedup();
        if !ranges.is_empty() {
            windows.push(Windows { source, ranges });
        }
        first_row += rows;
    }
    Ok(windows)
}

async fn open_windows(
    Windows { source, ranges }: Windows,
    column: &ColumnDef,
    position: usize,
    readers: &dyn ParquetFileReaderFactory,
) -> Result<Option<WindowValues>> {
    let (part, group) = match source {
        Source::Hot(chunk) => {
            let slice = move |rows: Range<usize>| Ok(chunk.column(position).slice(rows.start, rows.len()));
            return Ok(Some(Box::new(ranges.into_iter().map(slice))));
        }
        Source::RowGroup(part, group) => (part, group),
    };
    if !part.meta.columns.iter().any(|stats| stats.column == column.id) {
        let value = missing_value(column).map_err(to_datafusion)?;
        let repeat = move |rows: Range<usize>| Ok(take(&value, &UInt32Array::from(vec![0; rows.len()]), None)?);
        return Ok(Some(Box::new(ranges.into_iter().map(repeat))));
    }
    let file = describe_file(&part);
    let reader: Box<dyn AsyncFileReader> = readers.create_reader(0, file, None, &ExecutionPlanMetricsSet::new())?;
    let builder = ParquetRecordBatchStreamBuilder::new(reader).await?;
    let chunks = builder.metadata().row_groups().get(group).map_or(&[][..], |group| group.columns());
    let Some(leaf) = chunks.iter().position(|chunk| chunk.column_descr().name() == column.stored_name) else {
        return Ok(None);
    };
    let root = builder.parquet_schema().get_column_root_idx(leaf);
    let source = shredding::Source::of_column(builder.schema(), root).map_err(to_datafusion)?;
    let value_bytes = match source {
        shredding::Source::Column(_) => chunks[leaf].uncompressed_size() / chunks[leaf].num_values().max(1),
        // The footer does not tell how long the documents are.
        shredding::Source::Assembled(_) => (part.meta.raw_bytes / part.meta.rows.max(1)).cast_signed(),
    };
    if value_bytes > VALUE_BYTES_MAX {
        return Ok(None);
    }
    let roots = shredding::Source::list_roots([&source]);
    let mask = ProjectionMask::roots(builder.parquet_schema(), roots.iter().copied());
    let builder = builder.with_projection(mask).with_row_groups(vec![group]).with_batch_size(WINDOW_ROWS);
    let selection = RowSelection::from_consecutive_ranges(ranges.iter().cloned(), part.meta.row_groups[group] as usize);
    let builder = builder.with_row_selection(selection).with_row_selection_policy(RowSelectionPolicy::Selectors);
    let (mut batches, ty) = (builder.build()?.next_row_group().await?, column.ty.arrow());
    // Only the last window of a row group can be short, so each batch is one window.
    let decode = move |rows: Range<usize>| {
        let batch = batches.as_mut().and_then(Iterator::next).transpose()?.filter(|b| b.num_rows() == rows.len());
        let batch = batch.ok_or_else(|| exec_datafusion_err!("a row group has too few rows"))?;
        source.read(&roots, batch.columns()).and_then(|values| converted(&values, &ty)).map_err(to_datafusion)
    };
    Ok(Some(Box::new(ranges.into_iter().map(decode))))
}

/// Counts in how many windows each value occurs. Counting rows instead would mistake clustered values for frequent ones.
#[derive(Default)]
struct DistinctCounter {
    /// By hash: the last window that had the value, and how many had it.
    values: HashMap<u64, (u32, u32)>,
    windows: u32,
}

impl DistinctCounter {
    fn add_window(&mut self, array: &ArrayRef) -> Result<()> {
        self.windows += 1;
        let mut hashes = vec![0; array.len()];
        create_hashes([array], &RandomState::default(), &mut hashes)?;
        if let Some(nulls) = array.nulls() {
            hashes = nulls.valid_indices().map(|row| hashes[row]).collect();
        }
        hashes.dedup();
        for hash in hashes {
            let (last, count) = self.values.entry(hash).or_default();
            *count += u32::from(*last != self.windows);
            *last = self.windows;
        }
        Ok(())
    }

    fn estimate(&self, share: f64) -> f64 {
        extrapolate_distinct(self.values.values().map(|(_, count)| *count), share)
    }
}

/// Haas and Stokes' first-order jackknife, given how often each value occurs in a `share` of the population.
pub(super) fn extrapolate_distinct(counts: impl Iterator<Item = u32>, share: f64) -> f64 {
    let (mut distinct, mut singles, mut total) = (0.0, 0.0, 0.0_f64);
    for count in counts {
        distinct += 1.0;
        singles += f64::from(count == 1);
        total += f64::from(count);
    }
    (distinct / (1.0 - (1.0 - share.clamp(1e-12, 1.0)) * singles / total.max(1.0))).max(1.0)
}
