//! Reads a few rows straight from memory, for plans that run without DataFusion's physical planner.
//!
//! Zone maps are compared with the constants of the filter directly: building a `PruningPredicate` takes longer than such a query.
//! Where they leave many rows, an index may find fewer.

use std::borrow::Cow;
use std::sync::Arc;

use arrow::array::{ArrayRef, BooleanArray, RecordBatch, RecordBatchOptions};
use arrow::compute::filter_record_batch;
use arrow::datatypes::SchemaRef;
use datafusion::common::{Result, ScalarValue, internal_datafusion_err};
use datafusion::physical_expr::PhysicalExpr;
use sightline_functions::error::to_datafusion;
use sightline_macros::boxed;
use sightline_storage::column_cache::chunks::{Chunk, chunks, place};
use sightline_storage::column_cache::{CHUNK_ROWS, EncodedColumn, Values};
pub use sightline_storage::keys::index::FirstRows;
use sightline_storage::keys::index::{Hits, Search};
use sightline_storage::parts::Part;
use sightline_storage::snapshot::TableSnapshot;
use sightline_storage::table::PartMeta;

use crate::bounds::{Bounds, compare_bound};
use crate::index::{SCAN_ROWS_MAX, choose_lookups, count_rows_worth};
use crate::table::TableOptions;

/// If an index leaves some conditions to the filter, twice the wanted rows are read, but at most so many more.
const SPARE_ROWS_MAX: usize = 64;

/// A read of the rows that zone maps or an index leave.
#[derive(Debug)]
pub struct DirectScan<'a> {
    pub snapshot: &'a TableSnapshot,
    pub options: &'a TableOptions,
    /// Positions of the wanted columns in the table.
    pub projection: &'a [usize],
    /// Those columns, all nullable: deleted rows may have NULLs.
    pub schema: &'a SchemaRef,
    /// Over `schema`. Rows that fail them may be skipped, but need not be.
    pub conditions: &'a [Arc<dyn PhysicalExpr>],
    pub rows_max: usize,
}

/// What a direct scan has read.
#[derive(Debug)]
pub struct DirectRows {
    pub batches: Vec<RecordBatch>,
    /// They are in the order that was asked for, without ties. Otherwise they are in that of a scan with one partition.
    pub is_sorted: bool,
    /// False if these are only the first rows that were asked for, and more exist.
    pub is_complete: bool,
    pub is_from_index: bool,
}

type NumberedChunks = Vec<(usize, Chunk)>;

/// The chunks that zone maps leave.
struct Selection<'a> {
    parts: Vec<(&'a Arc<Part>, NumberedChunks)>,
    hot: Vec<&'a RecordBatch>,
    rows: usize,
}

impl DirectScan<'_> {
    /// The rows, in the order of a scan with one partition, and without the help of indexes. None if there are `rows_max` or
    /// more, or if a column that is needed is not in memory.
    ///
    /// # Errors
    /// XX001 if hot rows are damaged.
    pub fn read(&self) -> Result<Option<Vec<RecordBatch>>> {
        let (bounds, hot) = (Bounds::all(self.conditions, self.schema), self.snapshot.hot().map_err(to_datafusion)?);
        let selection = self.select_chunks(&self.select_parts(bounds.as_ref()), &hot, bounds.as_ref())?;
        selection.map_or(Ok(None), |selection| self.read_chunks(selection))
    }

    /// As [`read`](DirectScan::read), but by an index where that is faster. With `order`, a column of `schema` and the first rows
    /// by it, the later rows may be left out.
    ///
    /// # Errors
    /// As for [`read`](DirectScan::read).
    #[boxed]
    pub async fn search(&self, order: Option<(usize, FirstRows)>) -> Result<Option<DirectRows>> {
        let (bounds, hot) = (Bounds::all(self.conditions, self.schema), self.snapshot.hot().map_err(to_datafusion)?);
        let parts = self.select_parts(bounds.as_ref());
        let selection = self.select_chunks(&parts, &hot, bounds.as_ref())?;
        let left = selection.as_ref().map(|selection| selection.rows as u64);
        if !self.snapshot.def.indexes.is_empty()
            && left.is_none_or(|rows| rows > SCAN_ROWS_MAX)
            && let Some(hits) = self.search_indexes(&parts, bounds.as_ref(), order, left).await?
        {
            let batches = self.gather(&parts, &hot, &hits)?;
            return Ok(batches.map(|batches| DirectRows {
                batches,
                is_sorted: hits.is_sorted,
                is_complete: hits.is_complete,
                is_from_index: true,
            }));
        }
        let batches = selection.map_or(Ok(None), |selection| self.read_chunks(selection))?;
        Ok(batches.map(|batches| DirectRows { batches, is_sorted: false, is_complete: true, is_from_index: false }))
    }

    /// `left` are the rows that zone maps leave, if they are few enough to be read.
    async fn search_indexes(
        &self,
        parts: &[&Arc<Part>],
        bounds: Option<&Bounds<'_>>,
        order: Option<(usize, FirstRows)>,
        left: Option<u64>,
    ) -> Result<Option<Hits>> {
        let Some(engine) = &self.options.engine else { return Ok(None) };
        let (def, all) = (&self.snapshot.def, self.snapshot.rows());
        let rows_max = count_rows_worth(left.unwrap_or(all)).min(self.rows_max);
        let sorted = order.map(|(column, _)| self.projection[column]);
        for lookup in choose_lookups(def, &[], bounds, self.projection, sorted) {
            // Zone maps that skip most of the table have answered a range as well as an index would.
            if lookup.is_only_range() && left.is_some_and(|left| left < all / 2) {
                continue;
            }
            let mut first = order.map(|(_, first)| first).filter(|_| lookup.is_sorted);
            if let Some(first) = first.as_mut().filter(|_| self.conditions.len() > lookup.count_conditions()) {
                first.count = first.count.saturating_add(first.count.min(SPARE_ROWS_MAX));
            }
            let probe = lookup.build_probe(def, &[])?;
            let search = engine.indexes().search_table(self.snapshot, parts, &probe, first, rows_max);
            match search.await.map_err(to_datafusion)? {
                Search::Found(hits) => return Ok(Some(hits)),
                Search::TooManyRows => {}
                Search::Unavailable => break,
            }
        }
        Ok(None)
    }

    /// The rows that an index has found; none if a column is not in memory.
    fn gather(&self, parts: &[&Arc<Part>], hot: &[RecordBatch], hits: &Hits) -> Result<Option<Vec<RecordBatch>>> {
        if hits.rows.is_empty() {
            return Ok(Some(Vec::new()));
        }
        // The chunks that have such rows, each as a source and a number in it.
        let (mut touched, mut places) = (Vec::with_capacity(hits.rows.len()), Vec::with_capacity(hits.rows.len()));
        let mut cached: Vec<Option<Vec<Arc<EncodedColumn>>>> = vec![None; parts.len()];
        for (source, position) in hits.rows.iter().map(|(source, position)| (*source as usize, *position)) {
            let (chunk, row) = match parts.get(source) {
                Some(part) => {
                    if cached[source].is_none() {
                        let Some(columns) = self.find_columns(part) else { return Ok(None) };
                        cached[source] = Some(columns);
                    }
                    let found = place(&part.meta.row_groups, position.into());
                    found.ok_or_else(|| internal_datafusion_err!("a row beyond its part"))?
                }
                None => (source - parts.len(), position as usize),
            };
            if touched.last() != Some(&(source, chunk)) {
                touched.push((source, chunk));
            }
            places.push((touched.len() - 1, row));
        }
        let gather_column = |(column, position): (usize, &usize)| {
            let values = |&(source, chunk): &(usize, usize)| match cached.get(source) {
                Some(Some(columns)) => Cow::Borrowed(&columns[column].chunks[chunk]),
                _ => Cow::Owned(Values::Plain(hot[chunk].column(*position).clone())),
            };
            Values::gather(&touched.iter().map(values).collect::<Vec<_>>(), &places)
        };
        let columns = self.projection.iter().enumerate().map(gather_column).collect::<Result<_, _>>()?;
        Ok(Some(split_batch(&self.build_batch(columns, places.len())?)))
    }

    /// Unlike a peek, this counts as a use, which loads the columns or protects them from eviction.
    fn find_columns(&self, part: &Arc<Part>) -> Option<Vec<Arc<EncodedColumn>>> {
        self.options.columns.as_ref()?.find_encoded(&self.snapshot.def, part, self.projection)
    }

    fn select_parts(&self, bounds: Option<&Bounds<'_>>) -> Vec<&Arc<Part>> {
        let mut parts = self.snapshot.parts.narrow(|meta| self.may_match_part(meta, bounds));
        parts.retain(|part| part.rows() > 0 && self.may_match_part(&part.meta, bounds));
        parts
    }

    /// None if `rows_max` rows or more are left, or if a column is not in memory.
    fn select_chunks<'s>(
        &self,
        parts: &[&'s Arc<Part>],
        hot: &'s [RecordBatch],
        bounds: Option<&Bounds<'_>>,
    ) -> Result<Option<Selection<'s>>> {
        if bounds.is_none() && self.snapshot.rows() >= self.rows_max as u64 {
            return Ok(None);
        }
        let mut selection = Selection { parts: Vec::new(), hot: Vec::new(), rows: 0 };
        for part in parts {
            let Some(cache) = &self.options.columns else { return Ok(None) };
            let Some(columns) = cache.peek_encoded(&self.snapshot.def, part, self.projection) else { return Ok(None) };
            let mut selected = Vec::new();
            for (n, chunk) in chunks(&part.meta.row_groups).into_iter().enumerate() {
                let locate = |column: usize, value: &ScalarValue| match &columns[column].zones {
                    Some(zones) => (compare_bound(&zones.least, n, value), compare_bound(&zones.greatest, n, value)),
                    None => (None, None),
                };
                if bounds.is_none_or(|bounds| bounds.may_match(&locate)) {
                    selection.rows += chunk.rows;
                    selected.push((n, chunk));
                }
                if selection.rows >= self.rows_max {
                    return Ok(None);
                }
            }
            selection.parts.push((part, selected));
        }
        selection.hot = self.select_hot(hot, bounds)?;
        selection.rows += selection.hot.iter().map(|chunk| chunk.num_rows()).sum::<usize>();
        Ok(Some(selection).filter(|selection| selection.rows < self.rows_max))
    }

    fn read_chunks(&self, selection: Selection<'_>) -> Result<Option<Vec<RecordBatch>>> {
        let mut batches = Vec::new();
        for (part, selected) in selection.parts {
            let Some(columns) = self.find_columns(part) else { return Ok(None) };
            let live = part.deletion.as_ref().map(|deletion| deletion.live(&part.meta.row_groups));
            for (n, chunk) in selected {
                let arrays = columns.iter().map(|column| column.chunks[n].to_array()).collect::<Result<Vec<_>, _>>()?;
                let batch = self.build_batch(arrays, chunk.rows)?;
                batches.push(match live.as_ref().and_then(|live| live.get(chunk.row_group)?.as_ref()) {
                    Some(live) => {
                        filter_record_batch(&batch, &BooleanArray::new(live.slice(chunk.from, chunk.rows), None))?
                    }
                    None => batch,
                });
            }
        }
        for chunk in selection.hot {
            let columns = self.projection.iter().map(|n| chunk.column(*n).clone()).collect();
            batches.extend(split_batch(&self.build_batch(columns, chunk.num_rows())?));
        }
        Ok(Some(batches))
    }

    fn build_batch(&self, columns: Vec<ArrayRef>, rows: usize) -> Result<RecordBatch> {
        let options = RecordBatchOptions::new().with_row_count(Some(rows));
        Ok(RecordBatch::try_new_with_options(self.schema.clone(), columns, &options)?)
    }

    fn may_match_part(&self, part: &PartMeta, bounds: Option<&Bounds<'_>>) -> bool {
        let locate = |column: usize, value: &ScalarValue| {
            let id = self.snapshot.def.columns[self.projection[column]].id;
            let stored = part.columns.iter().find(|stats| stats.column == id);
            // The column may have had another type when the part was written.
            let pair = stored.and_then(|stats| stats.bounds.as_ref());
            match pair.filter(|pair| pair.data_type() == self.schema.field(column).data_type()) {
                Some(pair) => (compare_bound(pair, 0, value), compare_bound(pair, 1, value)),
                None => (None, None),
            }
        };
        bounds.is_none_or(|bounds| bounds.may_match(&locate))
    }

    fn select_hot<'h>(&self, hot: &'h [RecordBatch], bounds: Option<&Bounds<'_>>) -> Result<Vec<&'h RecordBatch>> {
        let Some(bounds) = bounds.filter(|_| !hot.is_empty()) else { return Ok(hot.iter().collect()) };
        let (mut compared, mut zones) = (Vec::new(), vec![Vec::new(); self.projection.len()]);
        bounds.collect_columns(&mut compared);
        for column in compared {
            let position = self.projection[column];
            zones[column] = self.options.zones.zones(hot.iter().map(|chunk| chunk.column(position)))?;
        }
        let may_match = |n: usize| {
            bounds.may_match(&|column, value| {
                let zone = &zones[column][n];
                (zone.min().and_then(|min| min.partial_cmp(value)), zone.max().and_then(|max| max.partial_cmp(value)))
            })
        };
        Ok(hot.iter().enumerate().filter(|(n, _)| may_match(*n)).map(|(_, chunk)| chunk).collect())
    }
}

/// Cuts a batch into batches of the usual size.
pub fn split_batch(batch: &RecordBatch) -> Vec<RecordBatch> {
    let rows = batch.num_rows();
    if (1..=CHUNK_ROWS).contains(&rows) {
        return vec![batch.clone()];
    }
    (0..rows).step_by(CHUNK_ROWS).map(|from| batch.slice(from, CHUNK_ROWS.min(rows - from))).collect()
}
