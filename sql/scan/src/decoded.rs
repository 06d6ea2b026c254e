//! Parts that are read from memory, because all columns that a scan needs of them are there
//! ([`ColumnCache`]). Deleted rows are left out here; places of rows are made as Parquet's reader makes them.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::ops::Range;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, BooleanArray, Int64Array, RecordBatch, RecordBatchOptions, UInt64Array};
use arrow::compute::{FilterBuilder, SortOptions, sort_to_indices};
use arrow::datatypes::{Schema, SchemaRef};
use datafusion::common::pruning::PruningStatistics;
use datafusion::common::{self, Result, ScalarValue};
use datafusion::datasource::listing::{FileRange, PartitionedFile};
use datafusion::physical_expr::expressions::Column;
use datafusion::physical_expr::utils::collect_columns;
use object_store::path::Path as ObjectPath;
use parking_lot::Mutex;
use sightline_storage::catalog::TableDef;
use sightline_storage::column_cache::{self, Chunk, ColumnCache, Zones, chunks};
use sightline_storage::parts::Part;
use sightline_storage::table::LiveMasks;

use crate::zones::Pruner;

/// A part as a file of a plan. It keeps the part on disk as long as a plan or a stream may read it.
pub(crate) struct PartExtension(pub(super) Arc<Part>);

/// Finds parts of one scan in memory. Two partitions that read shares of a part have to cut it in the same way, and it may come to
/// memory between them: so it is decided for all shares at once.
#[derive(Clone, Debug)]
pub(crate) struct DecodedParts {
    def: Arc<TableDef>,
    cache: Arc<ColumnCache>,
    decided: Arc<Mutex<HashMap<ObjectPath, Decision>>>,
}

/// About a part of which not all shares are read yet. It goes with the last one, since it keeps the columns in memory.
#[derive(Debug, Default)]
struct Decision {
    part: Option<Arc<DecodedPart>>,
    /// What is read already, in bytes of the file.
    shares: Vec<FileRange>,
}

/// A part of which all columns that a scan needs are in memory.
#[derive(Debug)]
pub(crate) struct DecodedPart {
    columns: Vec<Needed>,
    chunks: Vec<Chunk>,
    /// Which rows are left, if any are deleted.
    live: Option<Arc<LiveMasks>>,
}

/// A column of a scan.
#[derive(Debug)]
enum Needed {
    Stored(Arc<column_cache::Column>),
    /// The same for all rows: the first hidden column ([`Place::PART`](crate::places::Place::PART)).
    Constant(ScalarValue),
    /// The position in the part: the second hidden column.
    Position,
}

impl DecodedParts {
    pub(crate) fn new(def: Arc<TableDef>, cache: Arc<ColumnCache>) -> DecodedParts {
        DecodedParts { def, cache, decided: Arc::default() }
    }

    /// For a scan that needs other columns.
    pub(crate) fn undecided(&self) -> DecodedParts {
        DecodedParts::new(self.def.clone(), self.cache.clone())
    }

    /// The part behind a file if all columns at the positions `need` are in memory.
    pub(crate) fn find(&self, file: &PartitionedFile, need: &[usize]) -> Option<Arc<DecodedPart>> {
        let Some(share) = &file.range else { return self.decoded(file, need) };
        let mut decided = self.decided.lock();
        let place = &file.object_meta.location;
        let mut decision =
            decided.remove(place).unwrap_or_else(|| Decision { part: self.decoded(file, need), shares: Vec::new() });
        // A plan may run once more, after it was stopped early.
        if decision.shares.iter().any(|s| s.start == share.start) {
            decision.shares.clear();
        }
        decision.shares.push(share.clone());
        let found = decision.part.clone();
        let read = decision.shares.iter().map(|s| (s.end - s.start).unsigned_abs()).sum::<u64>();
        if read < file.object_meta.size {
            decided.insert(place.clone(), decision);
        }
        found
    }

    fn decoded(&self, file: &PartitionedFile, need: &[usize]) -> Option<Arc<DecodedPart>> {
        let part = &file.extension::<PartExtension>()?.0;
        let stored = self.def.columns.len();
        // Hidden columns stand behind those of the table.
        let (wanted, hidden) = need.split_at(need.partition_point(|n| *n < stored));
        let columns = self.cache.find(&self.def, part, wanted)?.into_iter().map(Needed::Stored);
        let hidden = hidden.iter().map(|n| match file.partition_values.get(n - stored) {
            Some(value) => Needed::Constant(value.clone()),
            None => Needed::Position,
        });
        Some(Arc::new(DecodedPart::new(part, columns.chain(hidden).collect())))
    }
}

/// How many rows a scan has to look at for those that a predicate over `schema` leaves, as far as is known from the columns in
/// memory.
pub(crate) fn rows_left(cache: &ColumnCache, def: &TableDef, part: &Part, schema: &SchemaRef, pruner: &Pruner) -> u64 {
    let need = collect_columns(pruner.predicate()).iter().map(Column::index).collect::<BTreeSet<_>>();
    let need = need.into_iter().collect::<Vec<_>>();
    let (Some(columns), Ok(needed)) = (cache.peek(def, part, &need), schema.project(&need)) else { return part.rows() };
    let decoded = DecodedPart::new(part, columns.into_iter().map(Needed::Stored).collect());
    let zones = DecodedZones { part: &decoded, range: &(0..decoded.chunks()), schema: &needed };
    match pruner.prune(&zones) {
        Some(keep) => decoded.chunks.iter().zip(keep).filter(|(_, keep)| *keep).map(|(c, _)| c.rows as u64).sum(),
        None => part.rows(),
    }
}

impl DecodedPart {
    fn new(part: &Part, columns: Vec<Needed>) -> DecodedPart {
        let live = part.deletion.as_ref().map(|d| d.live(&part.meta.row_groups));
        DecodedPart { columns, chunks: chunks::chunks(&part.meta.row_groups), live }
    }

    pub(crate) fn chunks(&self) -> usize {
        self.chunks.len()
    }

    /// The rows of a chunk that are left, in the columns of `schema`.
    pub(crate) fn batch(&self, chunk: usize, schema: &SchemaRef) -> Result<RecordBatch> {
        let place = self.chunks[chunk];
        let mut columns = self.columns.iter().map(|c| c.array(chunk, place)).collect::<Result<Vec<_>>>()?;
        let mut rows = place.rows;
        let live = self.live.as_ref().and_then(|live| live.get(place.row_group)?.as_ref());
        if let Some(live) = live.map(|live| live.slice(place.from, place.rows))
            && live.count_set_bits() < place.rows
        {
            // Before there is a batch: deleted rows may have NULLs where there are none any more.
            let filter = FilterBuilder::new(&BooleanArray::new(live, None)).optimize().build();
            columns = columns.iter().map(|c| Ok(filter.filter(c)?)).collect::<Result<_>>()?;
            rows = filter.count();
        }
        let options = RecordBatchOptions::new().with_row_count(Some(rows));
        Ok(RecordBatch::try_new_with_options(schema.clone(), columns, &options)?)
    }

    /// Bounds of the column at a position of `need`, for some of the chunks.
    fn zones(&self, column: usize, range: &Range<usize>) -> Option<Zones> {
        let Needed::Stored(column) = self.columns.get(column)? else { return None };
        Some(column.zones.as_ref()?.slice(range.start, range.len()))
    }

    /// The chunks of a range, those first that begin the order of a column.
    pub(crate) fn ordered(&self, column: usize, descending: bool, range: &Range<usize>) -> Option<Vec<usize>> {
        let zones = self.zones(column, range)?;
        let bounds = if descending { zones.greatest } else { zones.least };
        let order = sort_to_indices(&bounds, Some(SortOptions { descending, nulls_first: false }), None).ok()?;
        Some(order.values().iter().map(|n| range.start + *n as usize).collect())
    }
}

/// Some chunks of a part as containers to prune, in the columns that are needed.
pub(crate) struct DecodedZones<'a> {
    pub(crate) part: &'a DecodedPart,
    pub(crate) range: &'a Range<usize>,
    pub(crate) schema: &'a Schema,
}

impl DecodedZones<'_> {
    fn zones(&self, column: &common::Column) -> Option<Zones> {
        self.part.zones(self.schema.index_of(column.name()).ok()?, self.range)
    }
}

/// Deleted rows count like others: whether a chunk has nothing but NULLs is asked, and that holds for what is left of it.
impl PruningStatistics for DecodedZones<'_> {
    fn min_values(&self, column: &common::Column) -> Option<ArrayRef> {
        self.zones(column).map(|zones| zones.least)
    }

    fn max_values(&self, column: &common::Column) -> Option<ArrayRef> {
        self.zones(column).map(|zones| zones.greatest)
    }

    fn num_containers(&self) -> usize {
        self.range.len()
    }

    fn null_counts(&self, column: &common::Column) -> Option<ArrayRef> {
        let position = self.schema.index_of(column.name()).ok()?;
        let Needed::Stored(stored) = self.part.columns.get(position)? else { return None };
        let nulls = stored.chunks[self.range.clone()].iter().map(|c| c.null_count() as u64);
        Some(Arc::new(UInt64Array::from_iter_values(nulls)))
    }

    fn row_counts(&self) -> Option<ArrayRef> {
        let rows = self.part.chunks[self.range.clone()].iter().map(|c| c.rows as u64);
        Some(Arc::new(UInt64Array::from_iter_values(rows)))
    }

    fn contained(&self, _column: &common::Column, _values: &HashSet<ScalarValue>) -> Option<BooleanArray> {
        None
    }
}

impl Needed {
    fn array(&self, chunk: usize, place: Chunk) -> Result<ArrayRef> {
        Ok(match self {
            Needed::Stored(column) => column.chunks[chunk].clone(),
            Needed::Constant(value) => value.to_array_of_size(place.rows)?,
            Needed::Position => {
                let first = place.first.cast_signed();
                Arc::new(Int64Array::from_iter_values(first..first + place.rows as i64))
            }
        })
    }
}
