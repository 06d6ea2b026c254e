//! A body that reads relations. It runs once for each distinct list of arguments, or once for a whole batch of them if the
//! planner can turn it into a join.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use arrow::array::{Array, ArrayRef, AsArray, Int64Array, ListArray, RecordBatch, UInt64Array, new_empty_array};
use arrow::buffer::OffsetBuffer;
use arrow::compute::{concat, take};
use arrow::datatypes::{DataType, Int64Type};
use datafusion::common::ScalarValue;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::logical_expr::{LogicalPlan, LogicalPlanBuilder};
use futures::TryStreamExt;
use parking_lot::Mutex;
use sightline_context::error::from_datafusion;
use sightline_context::transient_relation::TransientRelation;
use sightline_functions::scalars::collect_scalars;
use sightline_plan::routine::{CallScope, has_function};
use sightline_syntax::parser;
use sightline_syntax::words::ident;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;
use sqlparser::ast::{Expr, Ident, LimitClause, Query, SelectItem, SetExpr, TableFactor};
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::Semaphore;

use super::body::{Body, PlannedBody, assemble};
use crate::function::{Evaluate, conform};

/// A body blocks its thread while it runs. The others of the runtime's blocking threads must remain for what it waits for.
static THREADS: Semaphore = Semaphore::const_new(192);
/// From so many distinct lists of arguments on, a join is tried.
const JOIN_ROWS_MIN: usize = 8;
/// The most bytes of results that are remembered from one batch to the next.
const CACHE_BYTES_MAX: usize = 16 << 20;
/// Roughly what an array takes without its values.
const ARRAY_BYTES: usize = 160;
/// The relation of arguments in a join, and its column that numbers them.
const ARGUMENTS: &str = "\u{1}arguments";
const NUMBER: &str = "arguments number";

type Key = Vec<ScalarValue>;

pub(super) struct QueryBody {
    scope: CallScope,
    body: Body,
    planned: PlannedBody,
    returns_set: bool,
    is_volatile: bool,
    may_join: AtomicBool,
    /// The rows for earlier arguments.
    cache: Mutex<(HashMap<Key, ArrayRef>, MemoryReservation)>,
}

fn concat_all(parts: &[ArrayRef], ty: &DataType) -> Result<ArrayRef> {
    Ok(if parts.is_empty() {
        new_empty_array(ty)
    } else {
        concat(&parts.iter().map(AsRef::as_ref).collect::<Vec<_>>())?
    })
}

fn reserve_memory(scope: &CallScope) -> MemoryReservation {
    MemoryConsumer::new("results of a function").register(&scope.ctx.memory.pool())
}

impl QueryBody {
    pub(super) fn new(
        scope: &CallScope,
        body: Body,
        planned: PlannedBody,
        returns_set: bool,
        is_volatile: bool,
    ) -> QueryBody {
        let may_join = AtomicBool::new(!is_volatile && body.uses_parameters());
        let cache = Mutex::new((HashMap::new(), reserve_memory(scope)));
        QueryBody { scope: scope.clone(), body, planned, returns_set, is_volatile, may_join, cache }
    }

    /// Waits for a query after handing the thread's other tasks to another one. Such waits may nest.
    fn wait_for<T>(&self, work: impl Future<Output = Result<T>>) -> Result<T> {
        let busy = |_| Error::new(SqlState::new("53000"), "too many functions are running queries");
        let _thread = THREADS.try_acquire().map_err(busy)?;
        let work = Box::pin(self.scope.ctx.limits.race(work));
        match Handle::try_current() {
            Ok(runtime) if runtime.runtime_flavor() == RuntimeFlavor::MultiThread => {
                tokio::task::block_in_place(|| runtime.block_on(work))?
            }
            _ => Err(Error::unsupported("a function that reads relations needs a runtime with several threads")),
        }
    }

    /// The rows for one list of arguments. A function that returns no set has at most the first.
    async fn run_once(&self, key: &Key, memory: &MemoryReservation) -> Result<ArrayRef> {
        let (ty, mut plan, mut parts) = (self.body.result.arrow(), self.planned.plan.clone(), Vec::new());
        if !self.returns_set {
            let first = LogicalPlanBuilder::from(plan).limit(0, Some(1));
            plan = first.and_then(LogicalPlanBuilder::build).map_err(from_datafusion)?;
        }
        let mut batches = self.scope.run_plan(plan, key.clone()).await?;
        while let Some(batch) = batches.try_next().await.map_err(from_datafusion)? {
            memory.try_grow(batch.get_array_memory_size()).map_err(from_datafusion)?;
            parts.push(assemble(batch.columns(), self.planned.has_fields, &ty)?);
        }
        concat_all(&parts, &ty)
    }

    /// The body as a query over the relation of arguments, whose first column is their number.
    fn build_join(&self, relation: &str) -> Result<Option<Query>> {
        let column = |position: usize, _: &SqlType| {
            let names = [ARGUMENTS.to_owned(), format!("arguments {position}")];
            Expr::CompoundIdentifier(names.map(|name| Ident::with_quote('"', name)).to_vec())
        };
        let mut body = self.body.substitute(column);
        if let Some(LimitClause::LimitOffset { limit: Some(limit), offset: None, .. }) = &body.limit_clause
            && !self.returns_set
            && limit.to_string() == "1"
        {
            body.limit_clause = None;
        }
        if body.order_by.is_some() || body.limit_clause.is_some() || body.fetch.is_some() || body.with.is_some() {
            return Ok(None);
        }
        let (alias, relation) = (ident(ARGUMENTS), ident(relation));
        let text =
            format!("SELECT {alias}.{}, body.* FROM {relation} AS {alias}, LATERAL (SELECT 1) AS body", ident(NUMBER));
        let mut query = parser::query(&text)?;
        let SetExpr::Select(select) = query.body.as_mut() else { return Ok(None) };
        let list =
            body.body.as_select().filter(|own| own.from.is_empty() && own.selection.is_none() && !self.returns_set);
        let items = match list {
            Some(own) => own.projection.clone(),
            None if !self.returns_set && !self.planned.has_fields && is_one_aggregate(&self.planned.plan) => {
                vec![SelectItem::UnnamedExpr(Expr::Subquery(Box::new(body)))]
            }
            None => {
                if let TableFactor::Derived { subquery, .. } = &mut select.from[1].relation {
                    **subquery = body;
                }
                return Ok(Some(query));
            }
        };
        select.from.truncate(1);
        select.projection.truncate(1);
        select.projection.extend(items);
        Ok(Some(query))
    }

    /// Plans the body for all of these lists of arguments. None if it would run for each of them anyway.
    fn plan_join(&self, keys: &[&Key]) -> Result<Option<(CallScope, PlannedBody)>> {
        let describe = |name: &str, ty: &SqlType| Column {
            name: name.to_owned(),
            ty: ty.clone(),
            table: 0,
            number: 0,
            collation: None,
        };
        let mut columns = vec![describe(NUMBER, &SqlType::BigInt)];
        let mut arrays =
            vec![(NUMBER.to_owned(), Arc::new((0..).take(keys.len()).collect::<Int64Array>()) as ArrayRef)];
        for (position, ty) in self.body.inputs.iter().enumerate() {
            let name = format!("arguments {position}");
            let values =
                collect_scalars(keys.iter().map(|key| key[position].clone()).collect()).map_err(from_datafusion)?;
            columns.push(describe(&name, ty.base()));
            arrays.push((name, conform(&values, &ty.arrow())?));
        }
        let rows = TransientRelation::of_query(ARGUMENTS, &columns, vec![RecordBatch::try_from_iter(arrays)?], None)?;
        let (ctx, relation) = self.scope.ctx.with_given(Arc::new(rows));
        let scope = self.scope.with_context(ctx);
        let Some(query) = self.build_join(&relation)? else { return Ok(None) };
        let planned = self.body.plan(&scope, query, Vec::new(), 1)?;
        let runs_per_row = has_function(&planned.plan, |function| function.as_async().is_some())?;
        Ok((!runs_per_row).then_some((scope, planned)))
    }

    /// The rows for each list of arguments, or none if the body cannot run as a join.
    async fn run_join(&self, keys: &[&Key], memory: &MemoryReservation) -> Result<Option<Vec<ArrayRef>>> {
        // Not every place that takes a parameter takes a column of an outer query.
        let Ok(Some((scope, planned))) = self.plan_join(keys) else { return Ok(None) };
        let Ok(mut batches) = scope.run_plan(planned.plan, Vec::new()).await else { return Ok(None) };
        let (ty, mut parts) = (self.body.result.arrow(), vec![Vec::new(); keys.len()]);
        while let Some(batch) = batches.try_next().await.map_err(from_datafusion)? {
            let (values, mut used) = (assemble(&batch.columns()[1..], planned.has_fields, &ty)?, 0);
            for (row, number) in batch.column(0).as_primitive::<Int64Type>().values().iter().enumerate() {
                let found = usize::try_from(*number).ok().and_then(|number| parts.get_mut(number));
                if let Some(found) = found.filter(|found| self.returns_set || found.is_empty()) {
                    found.push(values.slice(row, 1));
                    used += 1;
                }
            }
            let bytes = if used > 0 { values.get_array_memory_size() + used * ARRAY_BYTES } else { 0 };
            memory.try_grow(bytes).map_err(from_datafusion)?;
        }
        parts.iter().map(|parts| concat_all(parts, &ty)).collect::<Result<_>>().map(Some)
    }

    async fn run_all(&self, keys: &[&Key], memory: &MemoryReservation) -> Result<Vec<ArrayRef>> {
        if keys.len() >= JOIN_ROWS_MIN && self.may_join.load(Ordering::Relaxed) {
            match Box::pin(self.run_join(keys, memory)).await? {
                Some(results) => return Ok(results),
                None => self.may_join.store(false, Ordering::Relaxed),
            }
        }
        let mut results = Vec::with_capacity(keys.len());
        for key in keys {
            self.scope.ctx.limits.check()?;
            results.push(Box::pin(self.run_once(key, memory)).await?);
        }
        Ok(results)
    }

    /// The rows for each of these distinct lists of arguments, from the cache or from a query.
    fn find_results(&self, keys: Vec<Key>, memory: &MemoryReservation) -> Result<Vec<ArrayRef>> {
        let cache = self.cache.lock();
        let known = keys.iter().map(|key| cache.0.get(key).cloned()).collect::<Vec<_>>();
        drop(cache);
        let missing =
            keys.iter().zip(&known).filter(|(_, rows)| rows.is_none()).map(|(key, _)| key).collect::<Vec<_>>();
        let fresh = if missing.is_empty() { Vec::new() } else { self.wait_for(self.run_all(&missing, memory))? };
        let bytes =
            memory.size() + missing.iter().map(|key| ScalarValue::size_of_vec(key) + ARRAY_BYTES).sum::<usize>();
        let mut cache = self.cache.lock();
        if !self.is_volatile && cache.1.size() + bytes <= CACHE_BYTES_MAX && cache.1.try_grow(bytes).is_ok() {
            cache.0.extend(missing.into_iter().cloned().zip(fresh.iter().cloned()));
        }
        let mut fresh = fresh.into_iter();
        Ok(known.into_iter().filter_map(|rows| rows.or_else(|| fresh.next())).collect())
    }
}

/// Whether a plan is an aggregate without groups, and so has exactly one row.
fn is_one_aggregate(plan: &LogicalPlan) -> bool {
    match plan {
        LogicalPlan::Projection(projection) => is_one_aggregate(&projection.input),
        other => matches!(other, LogicalPlan::Aggregate(aggregate) if aggregate.group_expr.is_empty()),
    }
}

impl Evaluate for QueryBody {
    fn evaluate(&self, arguments: &[ArrayRef], rows: usize) -> Result<ArrayRef> {
        let (mut keys, mut numbers, mut slots) = (Vec::new(), HashMap::<Key, usize>::new(), Vec::with_capacity(rows));
        for row in 0..rows {
            let key = arguments.iter().map(|array| ScalarValue::try_from_array(array, row));
            let key = key.collect::<datafusion::common::Result<Key>>().map_err(from_datafusion)?;
            let slot = if self.is_volatile { keys.len() } else { *numbers.entry(key.clone()).or_insert(keys.len()) };
            keys.extend((slot == keys.len()).then_some(key));
            slots.push(slot);
        }
        let memory = reserve_memory(&self.scope);
        let results = self.find_results(keys, &memory)?;
        let all = concat_all(&results, &self.body.result.arrow())?;
        let starts = results.iter().scan(0, |end, rows| Some(std::mem::replace(end, *end + rows.len() as u64)));
        let (starts, lengths) = (starts.collect::<Vec<u64>>(), slots.iter().map(|slot| results[*slot].len()));
        // Each row gets its own copy of a result.
        let (count, width) =
            (lengths.clone().sum::<usize>(), all.to_data().get_slice_memory_size()? / all.len().max(1));
        memory.try_grow(count.saturating_mul(width + size_of::<u64>())).map_err(from_datafusion)?;
        if !self.returns_set {
            let positions = slots.iter().map(|slot| (!results[*slot].is_empty()).then_some(starts[*slot]));
            return Ok(take(&all, &positions.collect::<UInt64Array>(), None)?);
        }
        if i32::try_from(count).is_err() {
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "a function returns too many rows"));
        }
        let positions = slots.iter().flat_map(|slot| (starts[*slot]..).take(results[*slot].len()));
        let values = take(&all, &UInt64Array::from_iter_values(positions), None)?;
        let item = self.body.result.field_ref("item");
        Ok(Arc::new(ListArray::try_new(item, OffsetBuffer::from_lengths(lengths), values, None)?))
    }
}
