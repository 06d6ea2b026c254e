//! Parts that are read from memory, because all columns that a scan needs of them are there
//! ([`ColumnCache`]). Deleted rows are masked here; places of rows are made as Parquet's reader makes them.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::ops::Range;
use std::sync::Arc;

use arrow::array::{ArrayRef, BooleanArray, RecordBatch, UInt64Array};
use arrow::datatypes::{Schema, SchemaRef};
use datafusion::common::pruning::PruningStatistics;
use datafusion::common::{self, Result, ScalarValue};
use datafusion::datasource::listing::{FileRange, PartitionedFile};
use datafusion::physical_expr::expressions::Column;
use datafusion::physical_expr::utils::collect_columns;
use futures::FutureExt;
use futures::future::{BoxFuture, Shared};
use object_store::path::Path as ObjectPath;
use parking_lot::Mutex;
use sightline_functions::error::to_datafusion;
use sightline_storage::catalog::TableDef;
use sightline_storage::column_cache::{self, Chunk, ColumnCache, Values, Zones, chunks};
use sightline_storage::parts::Part;
use sightline_storage::table::LiveMasks;

use crate::extracted::ExtractedColumns;
use crate::filter::selection::Block;
use crate::places::count_positions;
use crate::zones::Pruner;

/// A part as a file of a plan. It keeps the part on disk as long as a plan or a stream may read it.
pub(crate) struct PartExtension(pub(super) Arc<Part>);

/// Finds parts of one scan in memory. Two partitions that read shares of a part have to cut it in the same way, and it may come to
/// memory between them: so it is decided for all shares at once.
#[derive(Clone, Debug)]
pub(crate) struct DecodedParts {
    def: Arc<TableDef>,
    extracted: ExtractedColumns,
    cache: Arc<ColumnCache>,
    decided: Arc<Mutex<HashMap<ObjectPath, Decision>>>,
}

/// About a part of which not all shares are read yet. It goes with the last one, since it keeps the columns in memory.
#[derive(Debug)]
struct Decision {
    part: Lookup,
    /// What is read already, in bytes of the file.
    shares: Vec<FileRange>,
}

/// Whether a part is read from memory.
#[derive(Clone, Debug)]
pub(crate) enum Lookup {
    /// None if it is read from Parquet.
    Ready(Option<Arc<DecodedPart>>),
    Loading(Loading),
}

/// The scan decodes the part into the cache. All shares of the part wait for the same outcome.
pub(crate) type Loading = Shared<BoxFuture<'static, Option<Arc<DecodedPart>>>>;

/// Asks whether a scan should decode the part into the cache. None is an immediate no.
type LoadCheck<'a> = &'a dyn Fn() -> Option<BoxFuture<'static, bool>>;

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
    Stored(Arc<column_cache::EncodedColumn>),
    /// The same for all rows: the first hidden column ([`Place::PART`](crate::places::Place::PART)).
    Constant(ScalarValue),
    /// The position in the part: the second hidden column.
    Position,
}

impl DecodedParts {
    pub(crate) fn new(def: Arc<TableDef>, extracted: ExtractedColumns, cache: Arc<ColumnCache>) -> DecodedParts {
        DecodedParts { def, extracted, cache, decided: Arc::default() }
    }

    /// For a scan that needs other columns.
    pub(crate) fn undecided(&self) -> DecodedParts {
        DecodedParts::new(self.def.clone(), self.extracted.clone(), self.cache.clone())
    }

    pub(crate) fn def(&self) -> &TableDef {
        &self.def
    }

    /// One column of a part, if it is in memory.
    pub(crate) fn peek_column(&self, part: &Part, position: usize) -> Option<Arc<column_cache::EncodedColumn>> {
        self.cache.peek_derived(&self.def, self.extracted.list_derived(), part, &[position])?.pop()
    }

    pub(crate) fn keeps_hot(&self) -> bool {
        self.cache.keeps_hot()
    }

    /// A block of a hot chunk, if the column at this position is extracted.
    pub(crate) fn extract_hot(&self, position: usize, chunk: &RecordBatch, from: usize) -> Option<Result<Values>> {
        let column = self.extracted.find_derived(position)?;
        Some(self.cache.derive_hot(column, chunk.column(column.source), from).map_err(to_datafusion))
    }

    /// Counts a use of these columns, so that they are cached if it is repeated.
    pub(crate) fn count_use(&self, part: &Arc<Part>, positions: &[usize]) {
        self.cache.find_derived(&self.def, self.extracted.list_derived(), part, positions);
    }

    /// The part behind a file if all columns at the positions `need` are in memory, or can be loaded and `check_load` agrees.
    pub(crate) fn find(&self, file: &PartitionedFile, need: &[usize], check_load: LoadCheck<'_>) -> Lookup {
        let look_up = || self.look_up(file, need, check_load);
        let Some(share) = &file.range else { return look_up() };
        let mut decided = self.decided.lock();
        let place = &file.object_meta.location;
        let mut decision = decided.remove(place).unwrap_or_else(|| Decision { part: look_up(), shares: Vec::new() });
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

    fn look_up(&self, file: &PartitionedFile, need: &[usize], check_load: LoadCheck<'_>) -> Lookup {
        let Some(PartExtension(part)) = file.extension::<PartExtension>() else { return Lookup::Ready(None) };
        let derived = self.extracted.list_derived();
        let stored = self.def.columns.len() + derived.len();
        // Hidden columns stand behind those of the table.
        let (wanted, hidden) = need.split_at(need.partition_point(|n| *n < stored));
        let hidden = hidden.iter().map(|n| match file.partition_values.get(n - stored) {
            Some(value) => Needed::Constant(value.clone()),
            None => Needed::Position,
        });
        let (hidden, owner) = (hidden.collect::<Vec<_>>(), part.clone());
        let assemble = move |columns: Vec<Arc<column_cache::EncodedColumn>>| {
            Arc::new(DecodedPart::new(&owner, columns.into_iter().map(Needed::Stored).chain(hidden).collect()))
        };
        if self.cache.peek_derived(&self.def, derived, part, wanted).is_none()
            && let Some(should_load) = check_load()
            && let Some(load) = self.cache.claim_derived(&self.def, derived, part, wanted)
        {
            let loading = async move {
                if !should_load.await {
                    load.postpone();
                    return None;
                }
                load.run().await.map(assemble)
            };
            return Lookup::Loading(loading.boxed().shared());
        }
        Lookup::Ready(self.cache.find_derived(&self.def, derived, part, wanted).map(assemble))
    }
}

/// How many rows a scan has to look at for those that a predicate over `schema` leaves, as far as is known from the columns in
/// memory.
pub(crate) fn rows_left(cache: &ColumnCache, def: &TableDef, part: &Part, schema: &SchemaRef, pruner: &Pruner) -> u64 {
    let need = collect_columns(pruner.predicate()).iter().map(Column::index).collect::<BTreeSet<_>>();
    let need = need.into_iter().collect::<Vec<_>>();
    let (Some(columns), Ok(needed)) = (cache.peek_encoded(def, part, &need), schema.project(&need)) else {
        return part.rows();
    };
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

    /// The needed columns of a chunk; none if all its rows are deleted.
    pub(crate) fn block(&self, chunk: usize) -> Result<Option<Block>> {
        let place = self.chunks[chunk];
        let live = self.live.as_ref().and_then(|live| live.get(place.row_group)?.as_ref());
        let live = live.map(|live| live.slice(place.from, place.rows));
        if live.as_ref().is_some_and(|live| live.set_indices().next().is_none()) {
            return Ok(None);
        }
        let columns = self.columns.iter().map(|c| c.values(chunk, place)).collect::<Result<_>>()?;
        Ok(Some(Block { columns, rows: place.rows, live }))
    }

    /// A chunk of the column at a position of `need` as a dictionary array, if it is stored as codes.
    pub(crate) fn find_codes(&self, column: usize, chunk: usize) -> Option<ArrayRef> {
        let Needed::Stored(column) = self.columns.get(column)? else { return None };
        column.find_codes(chunk)
    }

    /// Bounds of the column at a position of `need`, for some of the chunks.
    fn zones(&self, column: usize, range: &Range<usize>) -> Option<Zones> {
        let Needed::Stored(column) = self.columns.get(column)? else { return None };
        Some(column.zones.as_ref()?.slice(range.start, range.len()))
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
        let nulls = stored.nulls[self.range.clone()].iter().copied();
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
    fn values(&self, chunk: usize, place: Chunk) -> Result<Values> {
        Ok(match self {
            Needed::Stored(column) => column.chunks[chunk].clone(),
            Needed::Constant(value) => Values::Plain(value.to_array_of_size(place.rows)?),
            Needed::Position => Values::Plain(count_positions(place.first, place.rows)),
        })
    }
}
