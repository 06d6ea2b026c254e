//! Answers a correlated subquery for all keys in one run, once its runs for single rows have cost as much.
//!
//! The plan does not tell how many outer rows will ask, and a few lookups in a large table are much faster than reading it.
//! The index is only ever a shortcut. It computes rows that nobody asks for, so after any error it is dropped, and the single
//! runs go on.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch, UInt64Array};
use arrow::compute::{cast, interleave, take};
use arrow::datatypes::{DataType, Field, Schema, SchemaRef, UInt64Type};
use arrow::row::{RowConverter, Rows, SortField};
use datafusion::common::tree_node::Transformed;
use datafusion::common::{DataFusionError, Result, exec_err};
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
use sightline_passes::lower::outer_references::Outer;
use sightline_passes::walk::Walk;
use tokio::sync::OnceCell;

use super::correlated::{read_row, run_subquery};
use super::formula::Formula;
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
    /// The batches of the subquery's value, or of each input of the formula. They are the first fields of `schema`.
    values: Vec<Vec<ArrayRef>>,
    schema: SchemaRef,
    formula: Option<Formula>,
    /// The answer for keys without rows, from a single run for one of them.
    absent: OnceCell<ScalarValue>,
    /// The same for the inputs of the formula. Only an aggregate has a row of them.
    absent_inputs: OnceCell<Option<RecordBatch>>,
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
    /// The values of the formula, if there is one.
    computed: Option<Vec<ArrayRef>>,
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
                let values = self.computed.as_ref().unwrap_or(&self.table.values[0]);
                Match::One(ScalarValue::try_from_array(&values[batch as usize], row as usize)?)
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
            let mut slots = table.probe(call).await?;
            let computed = match &table.formula {
                Some(formula) => Some(table.apply_formula(formula, call, &mut slots).await?),
                None => None,
            };
            Ok::<_, DataFusionError>(Some(Matches { table, slots, computed }))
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
        let first = read_row(call.args, 0)?;
        let mut stream = run_subquery(call.ctx, &query.plan, call.outer, &first).await?;
        let schema = stream.schema();
        let width = schema.fields().len() - query.operands.len();
        let keys = schema.fields()[width..].iter().map(|key| choose_key_type(key).map(SortField::new));
        let converter = RowConverter::new(keys.collect::<Result<_>>()?)?;
        let pool = call.ctx.memory.pool();
        let bytes_max = match pool.memory_limit() {
            MemoryLimit::Finite(limit) => limit / MEMORY_FRACTION,
            _ => usize::MAX,
        };
        let reservation = MemoryConsumer::new("index of a subquery").register(&pool);
        let (mut slots, mut values) = (HashMap::<Box<[u8]>, Slot>::new(), vec![Vec::new(); width]);
        while let Some(batch) = stream.try_next().await? {
            let (columns, keys) = batch.columns().split_at(width);
            let mut bytes = columns.iter().map(|column| copied_bytes(column) + shared_bytes(column)).sum::<usize>();
            let has_key = |row: usize| keys.iter().all(|key| key.is_valid(row));
            for (row, key) in encode_keys(&converter, &batch, width)?.iter().enumerate().filter(|(n, _)| has_key(*n)) {
                match slots.get_mut(key.data()) {
                    Some(_) if query.takes_first => {}
                    Some(slot) => *slot = Slot::Several,
                    None => {
                        bytes += key.data().len() + ENTRY_BYTES;
                        slots.insert(key.data().into(), Slot::One { batch: values[0].len() as u32, row: row as u32 });
                    }
                }
            }
            if reservation.size() + bytes > bytes_max {
                return exec_err!("the index of a subquery is too large");
            }
            reservation.try_grow(bytes)?;
            values.iter_mut().zip(columns).for_each(|(batches, column)| batches.push(column.clone()));
        }
        let parameters = first.into_iter().enumerate().filter(|(n, _)| matches!(call.outer[*n], Outer::Parameter(_)));
        Ok(Table {
            operands: query.operands,
            parameters: parameters.collect(),
            converter,
            slots,
            values,
            schema,
            formula: query.formula,
            absent: OnceCell::new(),
            absent_inputs: OnceCell::new(),
            _reservation: reservation,
        })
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
        let mut stream = call.evaluate(&self.operands, (0..slots.len() as u64).collect(), Vec::new()).await?;
        while let Some(batch) = stream.try_next().await? {
            let rows = batch.column(0).as_primitive::<UInt64Type>().values();
            for (row, key) in rows.iter().zip(&encode_keys(&self.converter, &batch, 1)?) {
                slots[*row as usize] = self.slots.get(key.data()).copied().unwrap_or(Slot::Absent);
            }
        }
        Ok(slots)
    }

    /// Computes the formula for each row that has inputs. Returns the values, at which the slots then point.
    async fn apply_formula(&self, formula: &Formula, call: Call<'_>, slots: &mut [Slot]) -> Result<Vec<ArrayRef>> {
        let totals = match slots.iter().position(|slot| matches!(slot, Slot::Absent)) {
            Some(row) => self.absent_inputs.get_or_try_init(|| read_inputs(formula, call, row)).await?.as_ref(),
            None => None,
        };
        let locate = |(number, slot): (usize, &Slot)| match *slot {
            Slot::One { batch, row } => Some((number as u64, (batch as usize, row as usize))),
            Slot::Absent => totals.map(|_| (number as u64, (self.values[0].len(), 0))),
            Slot::Several => None,
        };
        let (rows, places): (Vec<_>, Vec<_>) = slots.iter().enumerate().filter_map(locate).unzip();
        let mut values = Vec::new();
        if rows.is_empty() {
            return Ok(values);
        }
        let mut inputs = Vec::new();
        for (position, batches) in self.values.iter().enumerate() {
            let arrays = batches.iter().chain(totals.map(|totals| totals.column(position)));
            let gathered = interleave(&arrays.map(AsRef::as_ref).collect::<Vec<_>>(), &places)?;
            inputs.push((self.schema.field(position).clone().with_nullable(true), gathered));
        }
        let mut stream = call.evaluate(std::slice::from_ref(&formula.expr), rows.into(), inputs).await?;
        while let Some(batch) = stream.try_next().await? {
            for (row, number) in batch.column(0).as_primitive::<UInt64Type>().values().iter().enumerate() {
                slots[*number as usize] = Slot::One { batch: values.len() as u32, row: row as u32 };
            }
            values.push(batch.column(1).clone());
        }
        Ok(values)
    }
}

/// The inputs of a formula for one outer row, if the subquery has a row for it.
async fn read_inputs(formula: &Formula, call: Call<'_>, row: usize) -> Result<Option<RecordBatch>> {
    let plan = LogicalPlanBuilder::from(formula.plan.clone()).project(formula.list_inputs())?.build()?;
    let stream = run_subquery(call.ctx, &plan, call.outer, &read_row(call.args, row)?).await?;
    stream.try_filter(|batch| std::future::ready(batch.num_rows() > 0)).try_next().await
}

impl Call<'_> {
    /// Returns the number of each of these outer rows, and the expressions over it and the further columns.
    /// They are run as a query, since planning completes their meaning.
    async fn evaluate(
        self,
        exprs: &[Expr],
        rows: UInt64Array,
        mut columns: Vec<(Field, ArrayRef)>,
    ) -> Result<SendableRecordBatchStream> {
        let name_arg = |position: usize| format!("arg{position}");
        for (position, (outer, arg)) in self.outer.iter().zip(self.args).enumerate() {
            let mut field = Field::new(name_arg(position), arg.data_type().clone(), true);
            if let Outer::Column(declared, _) = outer {
                field.set_metadata(declared.metadata().clone());
            }
            columns.push((field, take(arg, &rows, None)?));
        }
        columns.push((Field::new("row", DataType::UInt64, false), Arc::new(rows)));
        let (fields, arrays): (Vec<_>, Vec<_>) = columns.into_iter().unzip();
        let batch = RecordBatch::try_new(Arc::new(Schema::new(fields)), arrays)?;
        let source = provider_as_source(Arc::new(MemTable::try_new(batch.schema(), vec![vec![batch]])?));
        let bind = |part: Expr| match self.outer.iter().position(|outer| outer.is(&part)) {
            Some(position) => Ok(Transformed::yes(ident(name_arg(position)))),
            None => Ok(Transformed::no(part)),
        };
        let mut items = vec![ident("row")];
        for (n, expr) in exprs.iter().enumerate() {
            items.push(expr.clone().transform_up(bind)?.data.alias(format!("value{n}")));
        }
        let plan = LogicalPlanBuilder::scan("outer", source, None)?.project(items)?.build()?;
        execute::raw(self.ctx, plan).await.map_err(to_datafusion)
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

/// The keys are the columns from `first` on.
fn encode_keys(converter: &RowConverter, batch: &RecordBatch, first: usize) -> Result<Rows> {
    let keys = batch.columns().iter().zip(batch.schema_ref().fields()).skip(first);
    let keys = keys.map(|(key, field)| Ok(cast(key, &choose_key_type(field)?)?)).collect::<Result<Vec<_>>>()?;
    Ok(converter.convert_columns(&keys)?)
}
