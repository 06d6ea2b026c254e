//! Answers a correlated subquery for all keys in one run, once its runs for single rows have cost as much.
//!
//! The plan does not tell how many outer rows will ask, and a few lookups in a large table are much faster than reading it.
//! The index is only ever a shortcut. It computes rows that nobody asks for, so after any error it is dropped, and the single
//! runs go on.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch, UInt64Array};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Field, Schema, UInt64Type};
use arrow::row::{RowConverter, Rows, SortField};
use datafusion::common::tree_node::Transformed;
use datafusion::common::{Result, exec_err};
use datafusion::datasource::{MemTable, provider_as_source};
use datafusion::execution::SendableRecordBatchStream;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryLimit, MemoryReservation};
use datafusion::logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, ident};
use datafusion::scalar::ScalarValue;
use futures::TryStreamExt;
use sightline_context::query::QueryContext;
use sightline_functions::aggregate::size::{copied_bytes, shared_bytes};
use sightline_functions::comparable::is_plain;
use sightline_functions::error::to_datafusion;
use sightline_functions::input::only_scalar;
use sightline_passes::lower::outer_references::Outer;
use sightline_passes::walk::Walk;
use tokio::sync::OnceCell;

use super::correlated::run_subquery;
use super::keyed_query::KeyedQuery;
use crate::execute;

/// Fewer single runs do not pay for planning two more queries.
const RUNS_MIN: u32 = 16;
/// The estimated time of an index for each row of the tables that it reads.
const ROW_NANOS: u64 = 50;
/// An attempt ends after this multiple of the time of all single runs so far.
const TIMEOUT_FACTOR: u32 = 4;
/// The next attempt follows when that time has grown by this factor.
const RETRY_FACTOR: u32 = 8;
/// An index takes at most this fraction of the statement's memory.
const MEMORY_FRACTION: usize = 4;
/// What a key costs in the map, beside its bytes.
const ENTRY_BYTES: usize = 64;

#[derive(Default)]
pub(super) struct AnswerIndex {
    cost: parking_lot::Mutex<Cost>,
    /// Locked during an attempt, so that other partitions wait for it.
    table: tokio::sync::Mutex<Option<Arc<Table>>>,
}

/// Of the single runs.
#[derive(Clone, Copy, Default)]
struct Cost {
    runs: u32,
    spent: Duration,
    /// The index is used, or attempted, once so much is spent.
    threshold: Duration,
}

struct Table {
    operands: Vec<Expr>,
    /// The positions and values of the arguments that are parameters of the statement.
    parameters: Vec<(usize, ScalarValue)>,
    converter: RowConverter,
    slots: HashMap<Box<[u8]>, Slot>,
    values: Vec<ArrayRef>,
    /// The answer for keys without rows, from a single run for one of them.
    absent: OnceCell<ScalarValue>,
    _reservation: MemoryReservation,
}

#[derive(Clone, Copy)]
enum Slot {
    Absent,
    One { batch: u32, row: u32 },
    Several,
}

/// What the index has for each row of a batch.
pub(super) struct Matches {
    table: Arc<Table>,
    slots: Vec<Slot>,
}

/// The rows of the subquery for one outer row.
pub(super) enum Match<'a> {
    /// All keys without rows share this answer.
    Absent(&'a OnceCell<ScalarValue>),
    One(ScalarValue),
    Several,
}

impl Matches {
    pub(super) fn get(&self, row: usize) -> Result<Match<'_>> {
        Ok(match self.slots[row] {
            Slot::Absent => Match::Absent(&self.table.absent),
            Slot::One { batch, row } => {
                Match::One(ScalarValue::try_from_array(&self.table.values[batch as usize], row as usize)?)
            }
            Slot::Several => Match::Several,
        })
    }
}

/// A subquery, and what it takes from each row of a batch.
#[derive(Clone, Copy)]
pub(super) struct Call<'a> {
    pub ctx: &'a Arc<QueryContext>,
    pub plan: &'a LogicalPlan,
    pub outer: &'a [Outer],
    pub args: &'a [ArrayRef],
}

impl AnswerIndex {
    pub(super) fn record_run(&self, time: Duration) {
        let mut cost = self.cost.lock();
        (cost.runs, cost.spent) = (cost.runs.saturating_add(1), cost.spent + time);
    }

    pub(super) fn is_due(&self) -> bool {
        let cost = self.cost.lock();
        cost.runs >= RUNS_MIN && cost.spent >= cost.threshold
    }

    /// Returns none if the rows must be answered one by one.
    pub(super) async fn find_matches(&self, call: Call<'_>) -> Option<Matches> {
        let work = Box::pin(async {
            let Some(table) = self.open_table(call).await? else { return Ok(None) };
            table.probe(call).await.map(|slots| Some(Matches { table, slots }))
        });
        match call.ctx.limits.race(work).await.map_err(to_datafusion).flatten() {
            Ok(matches) => matches,
            Err(_) => {
                self.cost.lock().threshold = Duration::MAX;
                *self.table.lock().await = None;
                None
            }
        }
    }

    async fn open_table(&self, call: Call<'_>) -> Result<Option<Arc<Table>>> {
        let mut table = self.table.lock().await;
        if table.is_some() || !self.is_due() {
            return Ok(table.clone());
        }
        let Some(query) = KeyedQuery::new(call.plan)? else { return exec_err!("the subquery has no keys") };
        let estimate = Duration::from_nanos(execute::count_table_rows(&query.plan)?.saturating_mul(ROW_NANOS));
        let spent = self.cost.lock().spent;
        if spent < estimate {
            self.cost.lock().threshold = estimate;
            return Ok(None);
        }
        match tokio::time::timeout(spent * TIMEOUT_FACTOR, Box::pin(Table::build(call, query))).await {
            Ok(built) => *table = Some(Arc::new(built?)),
            Err(_) => self.cost.lock().threshold = spent * RETRY_FACTOR,
        }
        Ok(table.clone())
    }
}

impl Table {
    async fn build(call: Call<'_>, query: KeyedQuery) -> Result<Table> {
        let first = call.args.iter().map(|arg| only_scalar(&arg.slice(0, 1))).collect::<Result<Vec<_>>>()?;
        let mut stream = run_subquery(call.ctx, &query.plan, call.outer, &first).await?;
        let schema = stream.schema();
        let keys = schema.fields()[1..].iter().map(|key| choose_key_type(key).map(SortField::new));
        let converter = RowConverter::new(keys.collect::<Result<_>>()?)?;
        let pool = call.ctx.memory.pool();
        let bytes_max = match pool.memory_limit() {
            MemoryLimit::Finite(limit) => limit / MEMORY_FRACTION,
            _ => usize::MAX,
        };
        let reservation = MemoryConsumer::new("index of a subquery").register(&pool);
        let (mut slots, mut values) = (HashMap::<Box<[u8]>, Slot>::new(), Vec::new());
        while let Some(batch) = stream.try_next().await? {
            let mut bytes = copied_bytes(batch.column(0)) + shared_bytes(batch.column(0));
            let has_null = |row: usize| batch.columns()[1..].iter().any(|key| key.is_null(row));
            for (row, key) in encode_keys(&converter, &batch)?.iter().enumerate().filter(|(row, _)| !has_null(*row)) {
                match slots.get_mut(key.data()) {
                    Some(_) if query.takes_first => {}
                    Some(slot) => *slot = Slot::Several,
                    None => {
                        bytes += key.data().len() + ENTRY_BYTES;
                        slots.insert(key.data().into(), Slot::One { batch: values.len() as u32, row: row as u32 });
                    }
                }
            }
            if reservation.size() + bytes > bytes_max {
                return exec_err!("the index of a subquery is too large");
            }
            reservation.try_grow(bytes)?;
            values.push(batch.column(0).clone());
        }
        let parameters = first.into_iter().enumerate().filter(|(n, _)| matches!(call.outer[*n], Outer::Parameter(_)));
        let (operands, parameters) = (query.operands, parameters.collect());
        Ok(Table { operands, parameters, converter, slots, values, absent: OnceCell::new(), _reservation: reservation })
    }

    async fn probe(&self, call: Call<'_>) -> Result<Vec<Slot>> {
        let mut slots = vec![Slot::Absent; call.args.first().map_or(0, Array::len)];
        for (position, value) in &self.parameters {
            for row in 0..slots.len() {
                if !value.eq_array(&call.args[*position], row)? {
                    return exec_err!("a parameter has changed");
                }
            }
        }
        let mut stream = self.evaluate_operands(call, slots.len()).await?;
        while let Some(batch) = stream.try_next().await? {
            let rows = batch.column(0).as_primitive::<UInt64Type>().values();
            for (row, key) in rows.iter().zip(&encode_keys(&self.converter, &batch)?) {
                slots[*row as usize] = self.slots.get(key.data()).copied().unwrap_or(Slot::Absent);
            }
        }
        Ok(slots)
    }

    /// Returns the number of each row, and its operands. They are run as a query, since planning completes their meaning.
    async fn evaluate_operands(&self, call: Call<'_>, rows: usize) -> Result<SendableRecordBatchStream> {
        let name_arg = |position: usize| format!("arg{position}");
        let fields = call.outer.iter().zip(call.args).enumerate().map(|(n, (outer, arg))| {
            let field = Field::new(name_arg(n), arg.data_type().clone(), true);
            match outer {
                Outer::Column(declared, _) => field.with_metadata(declared.metadata().clone()),
                Outer::Parameter(_) => field,
            }
        });
        let schema = Schema::new(fields.chain([Field::new("row", DataType::UInt64, false)]).collect::<Vec<_>>());
        let numbers: ArrayRef = Arc::new(UInt64Array::from_iter_values(0..rows as u64));
        let batch = RecordBatch::try_new(Arc::new(schema), [call.args, &[numbers]].concat())?;
        let source = provider_as_source(Arc::new(MemTable::try_new(batch.schema(), vec![vec![batch]])?));
        let bind = |part: Expr| match call.outer.iter().position(|outer| outer.is(&part)) {
            Some(position) => Ok(Transformed::yes(ident(name_arg(position)))),
            None => Ok(Transformed::no(part)),
        };
        let mut columns = vec![ident("row")];
        for (n, operand) in self.operands.iter().enumerate() {
            columns.push(operand.clone().transform_up(bind)?.data.alias(format!("key{n}")));
        }
        let plan = LogicalPlanBuilder::scan("outer", source, None)?.project(columns)?.build()?;
        execute::raw(call.ctx, plan).await.map_err(to_datafusion)
    }
}

/// A type in which equal keys have equal bytes. Keys that end up in different types are refused by the row converter.
fn choose_key_type(field: &Field) -> Result<DataType> {
    match field.data_type() {
        ty if ty.is_nested() || ty.is_null() || matches!(ty, DataType::Dictionary(..)) || !is_plain(field) => {
            exec_err!("keys of type {ty} are not indexed")
        }
        ty if ty.is_signed_integer() => Ok(DataType::Int64),
        ty if ty.is_string() => Ok(DataType::Utf8View),
        ty => Ok(ty.clone()),
    }
}

/// The keys are all columns but the first.
fn encode_keys(converter: &RowConverter, batch: &RecordBatch) -> Result<Rows> {
    let keys = batch.columns().iter().zip(batch.schema_ref().fields()).skip(1);
    let keys = keys.map(|(key, field)| Ok(cast(key, &choose_key_type(field)?)?)).collect::<Result<Vec<_>>>()?;
    Ok(converter.convert_columns(&keys)?)
}
