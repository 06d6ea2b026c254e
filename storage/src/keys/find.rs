//! Finds rows by their keys: hot ones by the tables of their chunks, those of parts by zone maps, then by a table of the part.
//! Nothing here is durable, and no answer depends on what is in memory: only how long it takes does.

pub(super) mod many;

use std::cmp::Ordering;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch, make_comparator};
use arrow::compute::{SortOptions, concat_batches};
use arrow::datatypes::{DataType, Int64Type};
use futures::TryStreamExt;
use parquet::arrow::arrow_reader::ArrowReaderMetadata;
use sightline_parts::pick;

use super::KeyHasher;
use super::hash::sign_columns;
use super::index::Indexes;
use super::kept::{Keeper, Thing, What};
use super::table::{KeyTable, Keyed};
use crate::budget::Budget;
use crate::catalog::{ColumnDef, IndexDef, TableDef};
use crate::error::{Error, Result};
use crate::ids::TenantId;
use crate::parts::Part;
use crate::snapshot::TableSnapshot;
use crate::table::PartMeta;
use crate::table::store::PartStore;
use crate::table::stored::{column_of, converted, missing_value};

/// Rows that are decoded together when one of them is wanted. A row group is a whole number of them.
const BLOCK_ROWS: u64 = 16 * 1024;
/// Rows of a part that one look without a table of keys may cost: a larger part gets its table once it was asked often.
const ROWS_AN_ASK: u64 = 128 * 1024;
/// Rows of a batch when all keys of a part are read.
const BATCH_ROWS: usize = 8192;

/// A unique index over columns, as keys are looked for in it.
#[derive(Clone, Debug)]
pub struct KeySearch {
    index: Keyed,
    columns: Vec<ColumnDef>,
    hasher: KeyHasher,
}

/// What became of a search for one row.
#[derive(Debug)]
pub enum Found {
    /// The values of the columns asked for, each an array of one row.
    Row(Vec<ArrayRef>),
    Nothing,
    /// It would take longer than a query.
    Unknown,
}

impl KeySearch {
    /// None for an index over expressions or a part of the rows, and for keys that have no hash.
    pub fn new(tenant: TenantId, table: &TableDef, index: &IndexDef) -> Option<KeySearch> {
        if index.predicate.is_some() {
            return None;
        }
        let columns = index.key_columns()?.into_iter().map(|id| table.column_by_id(id).cloned());
        let columns = columns.collect::<Option<Vec<_>>>()?;
        Some(KeySearch {
            index: (index.id, table.version, sign_columns(&columns) ^ u64::from(index.nulls_not_distinct)),
            columns,
            hasher: KeyHasher::new(tenant, table, index)?,
        })
    }

    /// The hashes of keys.
    ///
    /// # Errors
    /// XX000 for columns of another index.
    pub fn hashes(&self, keys: &[ArrayRef]) -> Result<Vec<Option<u64>>> {
        self.hasher.hashes(keys)
    }

    /// The keys of rows as they are stored.
    fn keys_of(&self, rows: &RecordBatch) -> Result<Vec<ArrayRef>> {
        self.columns.iter().map(|column| column_of(column, rows)).collect()
    }

    /// The hashes of the keys of rows as they are stored.
    pub(crate) fn hashes_of(&self, rows: &RecordBatch) -> Result<Vec<Option<u64>>> {
        self.hashes(&self.keys_of(rows)?)
    }

    pub(crate) fn index(&self) -> Keyed {
        self.index
    }

    /// The parts that have rows, without the blocks of them in which none of the keys can be.
    fn list_parts<'a>(
        &self,
        table: &'a TableSnapshot,
        keys: &[ArrayRef],
        hashes: &[Option<u64>],
    ) -> Vec<&'a Arc<Part>> {
        let mut parts = table.parts.narrow(|meta| !self.within(meta, keys, hashes).is_ok_and(|keys| keys.is_empty()));
        parts.retain(|part| part.rows() > 0);
        parts
    }

    /// The hashes of those keys that may be in the part by its zone map.
    fn within(&self, part: &PartMeta, keys: &[ArrayRef], hashes: &[Option<u64>]) -> Result<Vec<u64>> {
        let mut may = hashes.to_vec();
        for (column, keys) in self.columns.iter().zip(keys) {
            let stats = part.columns.iter().find(|s| s.column == column.id);
            let bounds = stats.and_then(|s| s.bounds.as_ref());
            let Some(bounds) = bounds.filter(|b| b.data_type() == keys.data_type() && orders(b.data_type())) else {
                continue;
            };
            if let (Some(key), Some(bounds)) = (only_integer(keys), bounds.as_primitive_opt::<Int64Type>()) {
                if bounds.null_count() == 0 && !(bounds.value(0)..=bounds.value(1)).contains(&key) {
                    return Ok(Vec::new());
                }
                continue;
            }
            let compare = make_comparator(keys, bounds, SortOptions::default())?;
            for (row, hash) in may.iter_mut().enumerate() {
                let outside = || compare(row, 0) == Ordering::Less || compare(row, 1) == Ordering::Greater;
                if hash.is_some() && !keys.is_null(row) && outside() {
                    *hash = None;
                }
            }
        }
        Ok(may.into_iter().flatten().collect())
    }
}

/// The value of one `bigint` key, the most common kind, which is compared without Arrow's general kernels.
fn only_integer(key: &ArrayRef) -> Option<i64> {
    let key = key.as_primitive_opt::<Int64Type>()?;
    (key.len() == 1 && key.is_valid(0)).then(|| key.value(0))
}

fn is_same_key(found: &[ArrayRef], wanted: &[ArrayRef]) -> bool {
    let is_same =
        |(a, b): (&ArrayRef, &ArrayRef)| only_integer(a).zip(only_integer(b)).map_or_else(|| a == b, |(a, b)| a == b);
    found.len() == wanted.len() && found.iter().zip(wanted).all(is_same)
}

/// Types whose Arrow order is that of SQL, equal values being equal to the last bit.
fn orders(ty: &DataType) -> bool {
    matches!(
        ty,
        DataType::Int16
            | DataType::Int32
            | DataType::Int64
            | DataType::Date32
            | DataType::Timestamp(_, _)
            | DataType::Utf8View
            | DataType::FixedSizeBinary(_)
    )
}

/// Looks for keys in the tables of a node.
#[derive(Debug)]
pub(crate) struct Finder {
    keeper: Arc<Keeper>,
    parts: PartStore,
    pub(crate) indexes: Indexes,
}

impl Finder {
    pub(crate) fn new(parts: PartStore, memory: &Arc<Budget>) -> Finder {
        let keeper = Keeper::new(memory);
        Finder { indexes: Indexes::new(keeper.clone(), parts.clone()), keeper, parts }
    }

    /// Whether a row may have one of these keys; false is certain.
    pub(crate) async fn may_have(
        &self,
        table: &TableSnapshot,
        search: &KeySearch,
        keys: &[ArrayRef],
        hashes: &[Option<u64>],
    ) -> Result<bool> {
        let wanted = hashes.iter().flatten().copied().collect::<Vec<_>>();
        if wanted.is_empty() {
            return Ok(false);
        }
        if table.rows.has_hash(search, &self.keeper.memory, &wanted)? {
            return Ok(true);
        }
        for part in search.list_parts(table, keys, hashes) {
            let wanted = search.within(&part.meta, keys, hashes)?;
            if wanted.is_empty() {
                continue;
            }
            let Some(rows) = self.table(part, search).await? else { return Ok(true) };
            let live = |position: &u32| part.deletion.as_ref().is_none_or(|d| !d.contains(*position));
            if wanted.iter().any(|hash| rows.positions(*hash).any(|position| live(&position))) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The row with a key, which is one row of the index's columns, none of them NULL, and of types where equal values are
    /// equal to Arrow.
    pub(crate) async fn row(
        &self,
        table: &TableSnapshot,
        search: &KeySearch,
        key: &[ArrayRef],
        columns: &[ColumnDef],
    ) -> Result<Found> {
        let hashes = search.hashes(key)?;
        let [Some(hash)] = hashes[..] else { return Err(Error::internal("a search for several keys, or for NULL")) };
        let is_it = |row: &RecordBatch| Ok::<_, Error>(is_same_key(&search.keys_of(row)?, key));
        if let Some(row) = table.rows.with_hash(search, &self.keeper.memory, hash, is_it)? {
            return Ok(Found::Row(columns.iter().map(|c| column_of(c, &row)).collect::<Result<_>>()?));
        }
        for part in search.list_parts(table, key, &hashes) {
            if search.within(&part.meta, key, &hashes)?.is_empty() {
                continue;
            }
            let Some(rows) = self.table(part, search).await? else { return Ok(Found::Unknown) };
            for position in rows.positions(hash) {
                if part.deletion.as_ref().is_some_and(|d| d.contains(position)) {
                    continue;
                }
                if is_same_key(&self.values(part, &search.columns, position).await?, key) {
                    return Ok(Found::Row(self.values(part, columns, position).await?));
                }
            }
        }
        Ok(Found::Nothing)
    }

    /// The part's table of keys; none while it is not worth to make one.
    async fn table(&self, part: &Part, search: &KeySearch) -> Result<Option<Arc<KeyTable>>> {
        let what = What::Keys(search.index);
        let known = part.kept().get(what);
        if known.is_none() {
            let asked = part.kept().asked.fetch_add(1, Relaxed) + 1;
            if asked.saturating_mul(ROWS_AN_ASK) < part.meta.rows {
                return Ok(None);
            }
        }
        let table = match known {
            Some(known) => known,
            // Boxed, as what is below is rare and large.
            None => Box::pin(self.make_table(part, search)).await?,
        };
        match table {
            Thing::Keys(table) => Ok(Some(table)),
            _ => Err(Error::internal("a table of keys is something else")),
        }
    }

    async fn make_table(&self, part: &Part, search: &KeySearch) -> Result<Thing> {
        let (what, footer) = (What::Keys(search.index), self.footer(part).await?);
        let made = self.keeper.get_or(part.kept(), what, || self.read_keys(part, search, footer)).await?;
        // Once it had to make way, the next one has to be worth its time as well.
        part.kept().asked.store(0, Relaxed);
        Ok(made)
    }

    async fn read_keys(&self, part: &Part, search: &KeySearch, footer: ArrowReaderMetadata) -> Result<(Thing, u64)> {
        let names = search.columns.iter().map(|c| c.stored_name.as_str()).collect::<Vec<_>>();
        let mut batches =
            Box::pin(pick::rows(&self.parts, &part.meta, &footer, &names, 0..part.meta.rows, BATCH_ROWS)?);
        let mut hashes = Vec::with_capacity(usize::try_from(part.meta.rows).unwrap_or_default());
        while let Some(batch) = batches.try_next().await? {
            hashes.extend(search.hashes_of(&batch)?);
            // The whole part may be in the system's cache: others want to run, too.
            tokio::task::yield_now().await;
        }
        let table = KeyTable::new(&hashes);
        let bytes = table.bytes();
        Ok((Thing::Keys(Arc::new(table)), bytes))
    }

    async fn footer(&self, part: &Part) -> Result<ArrowReaderMetadata> {
        let read = || async {
            let footer = pick::footer(&self.parts, &part.meta).await?;
            let bytes = footer.metadata().memory_size() as u64;
            Ok((Thing::Footer(footer), bytes))
        };
        match self.keeper.get_or(part.kept(), What::Footer, read).await? {
            Thing::Footer(footer) => Ok(footer),
            _ => Err(Error::internal("a footer is something else")),
        }
    }

    /// Values of one row, each an array of one row.
    async fn values(&self, part: &Part, columns: &[ColumnDef], position: u32) -> Result<Vec<ArrayRef>> {
        let (block, row) = (u64::from(position) / BLOCK_ROWS, u64::from(position) % BLOCK_ROWS);
        let mut values = Vec::with_capacity(columns.len());
        for column in columns {
            if let Some(value) = part.columns.value(column, &part.meta.row_groups, position.into()) {
                values.push(value);
                continue;
            }
            // A default is not cached: a transaction that is rolled back gives up the column's number.
            if !part.meta.columns.iter().any(|stats| stats.column == column.id) {
                values.push(missing_value(column)?);
                continue;
            }
            let what = What::Block(column.id, block as u32);
            let thing = match part.kept().get(what) {
                Some(thing) => thing,
                None => Box::pin(self.make_block(part, column, block)).await?,
            };
            let Thing::Values(block) = thing else { return Err(Error::internal("a column is something else")) };
            // The column may have got a wider type since the block was read.
            values.push(converted(&block.slice(row as usize, 1), &column.ty.arrow())?);
        }
        Ok(values)
    }

    async fn make_block(&self, part: &Part, column: &ColumnDef, block: u64) -> Result<Thing> {
        let (what, footer) = (What::Block(column.id, block as u32), self.footer(part).await?);
        self.keeper.get_or(part.kept(), what, || self.read_block(part, column, footer, block)).await
    }

    async fn read_block(
        &self,
        part: &Part,
        column: &ColumnDef,
        footer: ArrowReaderMetadata,
        block: u64,
    ) -> Result<(Thing, u64)> {
        let rows = block * BLOCK_ROWS..part.meta.rows.min((block + 1) * BLOCK_ROWS);
        let names = [column.stored_name.as_str()];
        let batches = pick::rows(&self.parts, &part.meta, &footer, &names, rows, BLOCK_ROWS as usize)?;
        let batches = batches.try_collect::<Vec<_>>().await?;
        let first = batches.first().ok_or_else(|| Error::internal("a part has fewer rows than it should"))?;
        let whole = concat_batches(first.schema_ref(), &batches)?;
        let values = column_of(column, &crate::table::compacted(whole)?)?;
        let bytes = values.get_array_memory_size() as u64;
        Ok((Thing::Values(values), bytes))
    }
}
