//! The members of a segment with a single integer key, as a bitmap for `in_segment`.
//!
//! It is planned as `member_of((SELECT members(oid)), key)`. The subquery reads the segment once, asynchronously. The
//! test of each key is synchronous, so it can appear in any expression.

use std::collections::HashMap;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, BooleanArray};
use arrow::buffer::BooleanBuffer;
use arrow::compute::cast;
use arrow::datatypes::{DataType, Int64Type};
use datafusion::common::{Result as PlanResult, exec_err};
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::logical_expr::async_udf::{AsyncScalarUDF, AsyncScalarUDFImpl};
use datafusion::logical_expr::{
    ColumnarValue, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility, create_udf,
};
use futures::TryStreamExt;
use parking_lot::Mutex;
use roaring::RoaringTreemap;
use sightline_context::answer::RowStream;
use sightline_context::authorize::{Action, authorize};
use sightline_context::derived;
use sightline_context::error::from_datafusion;
use sightline_context::protect::is_protected;
use sightline_context::query::{QueryContext, Relation};
use sightline_context::resolve::plain_name;
use sightline_functions::error::to_datafusion;
use sightline_functions::numeric::cast_array;
use sightline_macros::async_impl;
use sightline_plan::{plan_query, run};
use sightline_storage::catalog::TableDef;
use sightline_syntax::words::ident;
use sightline_types::error::{Error, Result};
use sightline_types::ids::TableId;
use sightline_types::privileges::denied;
use sightline_types::sql_type::SqlType;

/// The names of the two functions.
pub const LOAD: &str = "\u{2}members";
pub(crate) const TEST: &str = "\u{2}member of";
/// The worst-case size of a key, when it is alone in its container and its bitmap.
const KEY_BYTES_MAX: usize = 128;
/// Keys below this are held as plain bits: 8 MiB at most.
const DENSE_BELOW: u64 = 1 << 26;

/// A set of integers, stored as bitmaps.
#[derive(Debug)]
pub(crate) struct Members {
    /// One bit per key from 0, sized to cover the keys below [`DENSE_BELOW`].
    dense: Vec<u64>,
    sparse: RoaringTreemap,
    _memory: MemoryReservation,
}

/// The segments that a statement has read, by OID.
pub(crate) type Loaded = Mutex<HashMap<i64, Arc<Members>>>;

impl Members {
    /// Whether the set can hold keys of this type.
    pub(crate) fn hold(ty: &SqlType) -> bool {
        matches!(ty, SqlType::SmallInt | SqlType::Integer | SqlType::BigInt)
    }

    /// The values of the first column; none if one is NULL.
    pub(crate) async fn of(ctx: &QueryContext, mut rows: RowStream) -> Result<Option<Members>> {
        let (mut sparse, mut dense, memory) = (RoaringTreemap::new(), Vec::new(), Members::reserve(ctx, 0)?);
        while let Some(batch) = rows.try_next().await? {
            let column = cast(batch.column(0), &DataType::Int64)?;
            if column.null_count() > 0 {
                return Ok(None);
            }
            memory
                .try_grow(add(column.as_primitive::<Int64Type>().values(), &mut dense, &mut sparse))
                .map_err(from_datafusion)?;
        }
        Ok(Some(Members { dense, sparse, _memory: memory }))
    }

    /// Reads all members from a segment's table, regardless of the current role.
    async fn of_segment(ctx: &Arc<QueryContext>, table: &TableDef) -> Result<Members> {
        let sql = format!("SELECT {} FROM {}", ident(&table.columns[0].name), ident(&plain_name(table.id)));
        let rows = run(ctx, plan_query(ctx, &sightline_syntax::parser::query(&sql)?, &[])?, Vec::new()).await?;
        Members::of(ctx, rows).await?.ok_or_else(|| Error::internal("a segment has a key that is NULL"))
    }

    /// Reserves `bytes` of the statement's memory.
    pub(crate) fn reserve(ctx: &QueryContext, bytes: usize) -> Result<MemoryReservation> {
        let memory = MemoryConsumer::new("members of a segment").register(&ctx.memory.pool());
        memory.try_grow(bytes).map_err(from_datafusion)?;
        Ok(memory)
    }

    /// Removes these keys, and returns the positions of those that were absent.
    pub(crate) fn remove(&mut self, keys: &[i64]) -> Vec<u32> {
        let mut was_in = |key: u64| match self.dense.get_mut((key / 64) as usize) {
            Some(word) => std::mem::replace(word, *word & !(1 << (key % 64))) != *word,
            None => self.sparse.remove(key),
        };
        (0..).zip(keys).filter(|(_, key)| !was_in(key.cast_unsigned())).map(|(place, _)| place).collect()
    }

    /// The keys in ascending order, but with the negative ones last.
    pub(crate) fn keys(&self) -> impl Iterator<Item = i64> {
        let bits = |(n, word): (u64, u64)| (0..64).filter(move |bit| word >> bit & 1 == 1).map(move |bit| n * 64 + bit);
        (0..)
            .zip(self.dense.iter().copied())
            .filter(|(_, word)| *word != 0)
            .flat_map(bits)
            .chain(&self.sparse)
            .map(u64::cast_signed)
    }

    fn contain(&self, keys: &ArrayRef) -> BooleanArray {
        let values = keys.as_primitive::<Int64Type>().values();
        let found = BooleanBuffer::collect_bool(values.len(), |row| {
            let key = values[row].cast_unsigned();
            self.dense
                .get((key / 64) as usize)
                .map_or_else(|| self.sparse.contains(key), |word| word >> (key % 64) & 1 == 1)
        });
        BooleanArray::new(found, keys.nulls().cloned())
    }
}

/// Adds small keys to the dense bitset, which needs no sorting, and the others to the sparse bitmap. Returns the
/// additional bytes used.
fn add(keys: &[i64], dense: &mut Vec<u64>, sparse: &mut RoaringTreemap) -> usize {
    let (before, mut others) = (dense.len(), Vec::new());
    for key in keys.iter().map(|key| key.cast_unsigned()) {
        if key >= DENSE_BELOW {
            others.push(key);
            continue;
        }
        let word = key as usize / 64;
        if word >= dense.len() {
            dense.resize((word + 1).next_power_of_two(), 0);
        }
        dense[word] |= 1 << (key % 64);
    }
    others.sort_unstable();
    let runs = others.chunk_by(|a, b| a >> 32 == b >> 32);
    let bytes = (dense.len() - before) * size_of::<u64>()
        + runs.clone().count() * KEY_BYTES_MAX
        + others.len() * size_of::<u16>();
    *sparse |= RoaringTreemap::from_bitmaps(
        runs.map(|run| ((run[0] >> 32) as u32, run.iter().map(|key| *key as u32).collect())),
    );
    bytes
}

/// The implementation of [`LOAD`].
async fn load(ctx: &Arc<QueryContext>, oid: i64) -> Result<()> {
    let table = u32::try_from(oid).ok().and_then(|oid| ctx.snapshot.tables.get(&TableId(oid)));
    let table = &table.ok_or_else(|| Error::internal("a segment is missing"))?.def;
    authorize(&ctx.identity, Action::Read(&Relation::Table(table.clone())))?;
    authorize(&ctx.identity, Action::ReadColumns(table, &[table.columns[0].id]))?;
    derived::check_session(ctx, table.id.0)?;
    // The bitmap has all members, whatever the table's own policies say.
    if is_protected(ctx, table) {
        return Err(denied(table.kind.noun(), &table.name));
    }
    if !ctx.by_oid.extension::<Loaded>().lock().contains_key(&oid) {
        let members = Arc::new(Members::of_segment(ctx, table).await?);
        ctx.by_oid.extension::<Loaded>().lock().insert(oid, members);
    }
    Ok(())
}

/// The function [`LOAD`]. It returns its argument, the OID, once the segment has been read.
struct Loader {
    ctx: Arc<QueryContext>,
    signature: Signature,
}

impl std::fmt::Debug for Loader {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(LOAD)
    }
}

impl PartialEq for Loader {
    fn eq(&self, _: &Loader) -> bool {
        true
    }
}

impl Eq for Loader {}

impl Hash for Loader {
    fn hash<H: Hasher>(&self, state: &mut H) {
        LOAD.hash(state);
    }
}

impl ScalarUDFImpl for Loader {
    fn name(&self) -> &str {
        LOAD
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> PlanResult<DataType> {
        Ok(DataType::Int64)
    }

    fn invoke_with_args(&self, _: ScalarFunctionArgs) -> PlanResult<ColumnarValue> {
        exec_err!("a segment is read asynchronously")
    }
}

#[async_impl]
impl AsyncScalarUDFImpl for Loader {
    async fn invoke_async_with_args(&self, args: ScalarFunctionArgs) -> PlanResult<ColumnarValue> {
        let oids = cast_array(&args.args[0].to_array(args.number_rows)?, &DataType::Int64)?;
        for oid in oids.as_primitive::<Int64Type>().iter().flatten() {
            Box::pin(load(&self.ctx, oid)).await.map_err(to_datafusion)?;
        }
        Ok(ColumnarValue::Array(oids))
    }
}

/// [`LOAD`] or [`TEST`], if that is the name.
pub(crate) fn function(ctx: &Arc<QueryContext>, name: &str) -> Option<Arc<ScalarUDF>> {
    if name == LOAD {
        let loader = Loader { ctx: ctx.clone(), signature: Signature::any(1, Volatility::Volatile) };
        return Some(Arc::new(AsyncScalarUDF::new(Arc::new(loader)).into_scalar_udf()));
    }
    let ctx = (name == TEST).then(|| ctx.clone())?;
    let test = move |args: &[ColumnarValue]| {
        let rows =
            args.iter().find_map(|arg| if let ColumnarValue::Array(array) = arg { Some(array.len()) } else { None });
        let (oid, keys) = (args[0].to_array(1)?, args[1].to_array(rows.unwrap_or(1))?);
        let found = match oid.as_primitive::<Int64Type>().values().first() {
            Some(oid) => {
                let members = ctx.by_oid.extension::<Loaded>().lock().get(oid).cloned();
                members.ok_or_else(|| to_datafusion(Error::internal("a segment was not read")))?.contain(&keys)
            }
            None => BooleanArray::new_null(0),
        };
        Ok(match rows {
            Some(_) => ColumnarValue::Array(Arc::new(found)),
            None => ColumnarValue::Scalar(found.iter().next().flatten().into()),
        })
    };
    Some(Arc::new(create_udf(TEST, vec![DataType::Int64; 2], DataType::Boolean, Volatility::Stable, Arc::new(test))))
}
