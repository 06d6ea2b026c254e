//! The system column `ctid`: a row's `_row`, which no flush or compaction changes, as a `tid`.
//!
//! Blocks and offsets have a fixed number of digits, so that their texts too have the order in which the rows came. Rows that the
//! transaction itself brings get their `_row` at its end: until then they are counted apart, behind all others.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, BinaryArray, Int64Array};
use arrow::datatypes::{Int64Type, Schema, SchemaRef};
use datafusion::catalog::{Session, TableProvider};
use datafusion::common::{DFSchema, Result, ScalarValue, TableReference, plan_err};
use datafusion::datasource::{provider_as_source, source_as_provider};
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryPool};
use datafusion::logical_expr::{
    BinaryExpr, Expr, Operator, TableProviderFilterPushDown, TableSource, TableType, ident,
};
use datafusion::physical_plan::ExecutionPlan;
use datafusion::physical_plan::empty::EmptyExec;
use datafusion::physical_plan::projection::ProjectionExec;
use sightline_context::query::QueryContext;
use sightline_functions::comparable::ordered_bytes;
use sightline_functions::error::to_datafusion;
use sightline_macros::async_impl;
use sightline_passes::datatype::comparison_keys::find_keyed;
use sightline_passes::inline_udf::Kernel;
use sightline_scan::Place;
use sightline_scan::table::Table;
use sightline_storage::table::read::row_numbers;
use sightline_types::extension::{ExtensionType, stored_bytes};
use sightline_types::ids::TableId;

/// What the column's name begins with in a plan. A table is asked for with it by that name behind its own.
pub(crate) const COLUMN: &str = "\u{2}ctid of ";

const FIRST_BLOCK: u64 = 1_000_000_000;
/// Each transaction counts from another of the blocks from here to twice as far, so that what it was told names no row of the next.
const FIRST_OWN_BLOCK: u64 = 2_000_000_000;
/// Offsets stay below 32768, because some clients read them as signed, and below those of earlier releases, which start at 10000, so
/// that a value that was saved then names no other row.
const FIRST_OFFSET: u64 = 1_000;
const BLOCK_ROWS: u64 = 9_000;

/// The table and the column that such a name asks for.
pub(crate) fn asked(name: &TableReference) -> Option<(TableReference, &str)> {
    let (own, column) = name.table().split_at(name.table().find(COLUMN)?);
    Some((
        name.schema().map_or_else(|| TableReference::bare(own), |schema| TableReference::partial(schema, own)),
        column,
    ))
}

/// A table with the column behind its others.
pub(crate) fn added(ctx: &QueryContext, source: &Arc<dyn TableSource>, column: &str) -> Result<Arc<dyn TableSource>> {
    crate::protect::replace_rows(source, |rows| add_column(ctx, rows, column))
}

fn add_column(ctx: &QueryContext, source: &Arc<dyn TableSource>, column: &str) -> Result<Arc<dyn TableSource>> {
    let provider = source_as_provider(source)?;
    let Some(table) = provider.downcast_ref::<Table>() else { return plan_err!("this relation has no ctid") };
    // A plan that is kept would hold on to the snapshot.
    ctx.mark_uncacheable();
    let mut fields = table.schema().fields().to_vec();
    fields.push(ExtensionType::Tid.sql().field_ref(column));
    let schema = Arc::new(Schema::new(fields));
    let own_block = FIRST_OWN_BLOCK + ctx.now_us.cast_unsigned() % FIRST_OWN_BLOCK;
    Ok(provider_as_source(Arc::new(Identified {
        table: table.with_places(),
        schema,
        own_block,
        memory: ctx.memory.pool(),
    })))
}

/// A table with that column and, behind it, the places of its rows. None for any other provider.
pub(super) fn add_places(provider: &dyn TableProvider) -> Option<(Arc<dyn TableProvider>, TableId)> {
    let found = provider.downcast_ref::<Identified>()?;
    let (def, stored) = (&found.table.snapshot().def, found.table.schema());
    let fields = found.schema.fields().iter().chain(&stored.fields()[def.columns.len()..]).cloned();
    let schema = Arc::new(Schema::new(fields.collect::<Vec<_>>()));
    Some((Arc::new(Identified { schema, ..found.clone() }), def.id))
}

#[derive(Clone, Debug)]
struct Identified {
    table: Arc<Table>,
    schema: SchemaRef,
    own_block: u64,
    memory: Arc<dyn MemoryPool>,
}

impl Identified {
    /// The column, computed of the places of the rows.
    async fn column(&self) -> Result<Expr> {
        let (snapshot, store) = (self.table.snapshot().clone(), self.table.part_store());
        let reservation = MemoryConsumer::new("numbers of rows").register(&self.memory);
        let mut stored = vec![Vec::new(); snapshot.parts.len()];
        for (part, numbers) in snapshot.parts.iter().zip(&mut stored) {
            if part.meta.row_base.is_none() && part.rows() > 0 {
                reservation.try_grow(part.meta.rows as usize * size_of::<u64>())?;
                *numbers = row_numbers(&store, &part.meta).await.map_err(to_datafusion)?;
            }
        }
        let own_block = self.own_block;
        let body = move |places: &[ArrayRef]| -> Result<ArrayRef> {
            let _held = &reservation;
            let of = |(part, position): (Option<i64>, Option<i64>)| {
                let position = position?.cast_unsigned();
                let row = match usize::try_from(part?) {
                    Err(_) => position,
                    Ok(part) => match snapshot.parts.get(part)?.meta.row_base {
                        Some(base) => base + position,
                        None => *stored[part].get(position as usize)?,
                    },
                };
                Some(encode_tid(row, snapshot.first_own_row(), own_block))
            };
            let places = places[0].as_primitive::<Int64Type>().iter().zip(places[1].as_primitive::<Int64Type>());
            Ok(ExtensionType::Tid.wrap(places.map(of).collect::<BinaryArray>()))
        };
        let places = vec![ident(Place::PART), ident(Place::POSITION)];
        Ok(Kernel::call("ctid", ExtensionType::Tid.sql().field_ref("ctid"), places, Arc::new(body)))
    }
}

fn encode_tid(row: u64, first_own: u64, own_block: u64) -> [u8; 6] {
    let (block, n) = row.checked_sub(first_own).map_or((FIRST_BLOCK, row), |own| (own_block, own));
    let [_, _, bytes @ ..] = (((block + n / BLOCK_ROWS) << 16) | (FIRST_OFFSET + n % BLOCK_ROWS)).to_be_bytes();
    bytes
}

/// The `_row` of each `ctid` of committed rows.
pub fn decode_row_numbers(tids: &ArrayRef) -> Int64Array {
    let decode = |bytes: &[u8]| {
        let tid = bytes.iter().fold(0, |tid, byte| (tid << 8) | u64::from(*byte));
        (((tid >> 16) - FIRST_BLOCK) * BLOCK_ROWS + (tid & 0xffff) - FIRST_OFFSET).cast_signed()
    };
    stored_bytes(tids).iter().map(|bytes| bytes.map(decode)).collect()
}

/// Whether a condition limits `ctid` to the blocks before the first. Clients split a table into many such ranges by `relpages`,
/// and each would scan all of it.
fn excludes_all_rows(filter: &Expr) -> bool {
    let Expr::BinaryExpr(BinaryExpr { left, op: Operator::Lt | Operator::LtEq | Operator::Eq, right }) = filter else {
        return false;
    };
    let Expr::Literal(ScalarValue::Binary(Some(bound)), _) = right.as_ref() else { return false };
    let (tid, first) = (ExtensionType::Tid, BinaryArray::from_iter_values([encode_tid(0, 1, 0)]));
    matches!(find_keyed(left), Some(Expr::Column(column)) if column.name.starts_with(COLUMN))
        && ordered_bytes(&tid.wrap(first), &tid.sql().field_ref("")).is_ok_and(|keys| bound.as_slice() < keys.value(0))
}

#[async_impl]
impl TableProvider for Identified {
    fn schema(&self) -> SchemaRef {
        self.schema.clone()
    }

    fn table_type(&self) -> TableType {
        TableType::Base
    }

    async fn scan(
        &self,
        state: &dyn Session,
        projection: Option<&Vec<usize>>,
        filters: &[Expr],
        limit: Option<usize>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        let (width, last) = (self.table.snapshot().def.columns.len(), self.schema.fields().len() - 1);
        let wanted = projection.cloned().unwrap_or_else(|| (0..=last).collect());
        if filters.iter().any(excludes_all_rows) {
            return Ok(Arc::new(EmptyExec::new(Arc::new(self.schema.project(&wanted)?))));
        }
        let read = wanted.iter().copied().filter(|n| *n < width).chain([width, width + 1]).collect();
        let rows = self.table.scan(state, Some(&read), filters, limit).await?;
        let schema = DFSchema::try_from(rows.schema())?;
        let mut columns = Vec::with_capacity(wanted.len());
        for n in wanted {
            let name = self.schema.field(n).name();
            let value = if name.starts_with(COLUMN) { self.column().await? } else { ident(name) };
            columns.push((state.create_physical_expr(value, &schema)?, name.clone()));
        }
        Ok(Arc::new(ProjectionExec::try_new(columns, rows)?))
    }

    fn supports_filters_pushdown(&self, filters: &[&Expr]) -> Result<Vec<TableProviderFilterPushDown>> {
        let of = |filter: &&Expr| match filter.column_refs().iter().any(|c| c.name.starts_with(COLUMN)) {
            true if !excludes_all_rows(filter) => TableProviderFilterPushDown::Unsupported,
            _ => TableProviderFilterPushDown::Inexact,
        };
        Ok(filters.iter().map(of).collect())
    }
}
