//! Keeps DataFusion's operators within the memory pool where they reserve less than they hold.
//!
//! [`BoundMemory`] is the last physical rule. It wraps operators in a [`Wrapper`], which has the name, children and properties of
//! the operator and changes only how it runs, so EXPLAIN shows the same plan.

mod array_agg;
mod backlog;
mod groups;
mod join;
mod join_sides;
mod repeat;
mod sort;
mod window;

use std::any::Any;
use std::collections::HashMap;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use arrow::array::RecordBatch;
use arrow::datatypes::{DataType, Schema};
use datafusion::common::config::ConfigOptions;
use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::common::{Result, ScalarValue, internal_err};
use datafusion::execution::memory_pool::MemoryLimit;
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_optimizer::PhysicalOptimizerRule;
use datafusion::physical_plan::aggregates::AggregateExec;
use datafusion::physical_plan::execution_plan::replace_children_if_necessary;
use datafusion::physical_plan::filter::FilterExec;
use datafusion::physical_plan::joins::{CrossJoinExec, HashJoinExec, NestedLoopJoinExec};
use datafusion::physical_plan::metrics::{
    BaselineMetrics, ExecutionPlanMetricsSet, MetricsSet, RecordOutput, SpillMetrics,
};
use datafusion::physical_plan::recursive_query::RecursiveQueryExec;
use datafusion::physical_plan::repartition::RepartitionExec;
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::unnest::UnnestExec;
use datafusion::physical_plan::windows::{BoundedWindowAggExec, WindowAggExec};
use datafusion::physical_plan::{
    DisplayAs, DisplayFormatType, ExecutionPlan, InputOrderMode, PhysicalExpr, PlanProperties,
};
use futures::stream::{iter, try_unfold};
use futures::{Stream, TryStreamExt};
use parking_lot::Mutex;
use sightline_functions::aggregate::size::{ARRAY_BYTES, copied_bytes, shared_bytes};
use sightline_functions::error::to_datafusion;
use sightline_passes::optimize::cooperative::Replacement;
use sightline_passes::walk::Walk;
use sightline_storage::table::memory::Coalescer;

pub(crate) use self::array_agg::measured_array_agg;
pub(crate) use self::join_sides::with_join_sides;

type Plan = Arc<dyn ExecutionPlan>;

/// State that two wrappers share, by partition.
type Shared<T> = Arc<Mutex<HashMap<usize, T>>>;

/// With this batch size, a filter or an exchange passes on each batch as it is.
const UNMERGED_BATCH_ROWS: usize = 1;

/// The rule.
#[derive(Debug)]
pub(crate) struct BoundMemory;

impl PhysicalOptimizerRule for BoundMemory {
    fn optimize(&self, plan: Plan, _: &ConfigOptions) -> Result<Plan> {
        // Other operators merge small batches themselves.
        let has_small_batches =
            plan.exists(|node| Ok(node.is::<RecursiveQueryExec>() || node.is::<CrossJoinExec>()))?;
        let has_large_groups = plan.exists(|node| Ok(emits_large_groups(node)))?;
        let bound = |node: Plan| {
            let operator = bound_operator(node, has_small_batches)?;
            operator.transform_data(|node| bound_large_rows(node, has_large_groups))
        };
        Ok(plan.transform_up(bound)?.data)
    }

    fn name(&self) -> &'static str {
        "bound_memory"
    }

    fn schema_check(&self) -> bool {
        true
    }
}

fn bound_operator(node: Plan, has_small_batches: bool) -> Result<Transformed<Plan>> {
    let input = |n: usize, role: Role| wrap(node.children()[n].clone(), role);
    let bounded = if node.is::<HashJoinExec>() {
        let inputs = vec![input(0, Role::Coalesce), node.children()[1].clone()];
        bound_join(node, inputs)?
    } else if let Some(join) = node.downcast_ref::<NestedLoopJoinExec>() {
        let left = input(0, Role::LoopLeft { may_spill: join::may_spill(join) });
        let inputs = vec![left, join.right().clone()];
        bound_join(node, inputs)?
    } else if let Some(unnest) = node.downcast_ref::<UnnestExec>() {
        let lists = unnest.list_column_indices().iter().map(|list| list.index_in_input_schema).collect();
        let inputs = vec![input(0, Role::UnnestInput(lists))];
        replace_children_if_necessary(node, inputs)?
    } else if node.is::<CrossJoinExec>() {
        wrap(node, Role::CrossJoin(join::LeftSide::default()))
    } else if node.is::<WindowAggExec>() {
        wrap(node, Role::Window)
    } else if let Some(window) = node.downcast_ref::<BoundedWindowAggExec>() {
        let backlogs = backlog::Backlogs::new(window);
        let inputs = vec![input(0, Role::WindowInput(backlogs.clone()))];
        wrap(replace_children_if_necessary(node, inputs)?, Role::WindowOutput(backlogs))
    } else if has_small_batches && retains_input(node.as_ref()) {
        let inputs = vec![input(0, Role::Coalesce)];
        replace_children_if_necessary(node, inputs)?
    } else {
        return Ok(Transformed::no(node));
    };
    Ok(Transformed::yes(bounded))
}

/// Bounds the aggregates that produce large rows, and the operators that would gather thousands of those in a batch.
fn bound_large_rows(node: Plan, has_large_groups: bool) -> Result<Transformed<Plan>> {
    let reads_large_groups = || -> Result<bool> {
        Ok(has_large_groups && has_varying_width(&node.schema()) && node.exists(|node| Ok(emits_large_groups(node)))?)
    };
    let has_arrays = || node.schema().fields().iter().any(|field| matches!(field.data_type(), DataType::List(_)));
    let with_input =
        |role: Role| replace_children_if_necessary(node.clone(), vec![wrap(node.children()[0].clone(), role)]);
    let is_exchange = node.downcast_ref::<RepartitionExec>().is_some_and(|exchange| !exchange.preserve_order());
    let bounded: Plan = if node.downcast_ref::<AggregateExec>().is_some_and(groups::has_growing_state) {
        wrap(node.clone(), Role::Groups)
    } else if node.name() == "SortExec" && (has_arrays() || reads_large_groups()?) {
        with_input(Role::SortInput(sort::Estimates::default()))?
    } else if is_exchange && reads_large_groups()? {
        wrap(with_input(Role::ExchangeInput)?, Role::Exchange)
    } else if let Some(filter) = node.downcast_ref::<FilterExec>()
        && reads_large_groups()?
    {
        Arc::new(filter.with_batch_size(UNMERGED_BATCH_ROWS)?)
    } else {
        return Ok(Transformed::no(node));
    };
    Ok(Transformed::yes(bounded))
}

fn emits_large_groups(node: &Plan) -> bool {
    let collects_rows = node.downcast_ref::<AggregateExec>().is_some_and(groups::has_growing_state)
        || node.name() == "SortedAggregateExec";
    collects_rows && has_varying_width(&node.schema())
}

fn has_varying_width(schema: &Schema) -> bool {
    schema.fields().iter().any(|field| !field.data_type().is_primitive() && *field.data_type() != DataType::Boolean)
}

fn bound_join(join: Plan, inputs: Vec<Plan>) -> Result<Plan> {
    if !repeat::has_large_values(&join.schema()) {
        return replace_children_if_necessary(join, inputs);
    }
    let row_bytes = repeat::RowBytes::default();
    let roles = [Role::LargeLeft(row_bytes.clone()), Role::LargeRight(row_bytes)];
    let inputs = inputs.into_iter().zip(roles).map(|(input, role)| wrap(input, role)).collect();
    Ok(wrap(replace_children_if_necessary(join, inputs)?, Role::LargeJoin))
}

/// Whether an operator reads all of its input before it emits rows. Only then is it safe to read ahead: a recursive query
/// under a LIMIT may be endless, or fail in a later step.
fn retains_input(node: &dyn ExecutionPlan) -> bool {
    match node.downcast_ref::<AggregateExec>() {
        Some(groups) => !groups.aggr_expr().is_empty() && *groups.input_order_mode() == InputOrderMode::Linear,
        None => node.name().starts_with("SortExec"),
    }
}

/// What a [`Wrapper`] does.
#[derive(Clone, Debug)]
enum Role {
    /// Merges small batches.
    Coalesce,
    /// The left side of a nested loop join.
    LoopLeft { may_spill: bool },
    /// A join whose output may have large values.
    LargeJoin,
    /// Its left side.
    LargeLeft(repeat::RowBytes),
    /// Its right side.
    LargeRight(repeat::RowBytes),
    /// The input of an `UnnestExec`, and the columns that are unnested.
    UnnestInput(Arc<[usize]>),
    /// Runs in place of a `CrossJoinExec`.
    CrossJoin(join::LeftSide),
    /// Runs in place of an `AggregateExec` whose state grows with its input.
    Groups,
    /// A `RepartitionExec` that must not merge batches.
    Exchange,
    /// Its input, which runs with the usual batch size.
    ExchangeInput,
    /// The input of a sort whose rows may be large.
    SortInput(sort::Estimates),
    /// Runs in place of a `WindowAggExec`.
    Window,
    /// The input of a `BoundedWindowAggExec`.
    WindowInput(Arc<backlog::Backlogs>),
    /// A `BoundedWindowAggExec`.
    WindowOutput(Arc<backlog::Backlogs>),
}

#[derive(Debug)]
struct Wrapper {
    inner: Plan,
    role: Role,
    /// Used by the roles that do not run `inner`.
    metrics: ExecutionPlanMetricsSet,
    has_started: AtomicBool,
}

fn wrap(inner: Plan, role: Role) -> Plan {
    Arc::new(Wrapper { inner, role, metrics: ExecutionPlanMetricsSet::new(), has_started: AtomicBool::new(false) })
}

impl Wrapper {
    fn with_inner(&self, inner: Plan) -> Plan {
        match &self.role {
            // Each step of a recursive query reads the left side again.
            Role::CrossJoin(_) => wrap(inner, Role::CrossJoin(join::LeftSide::default())),
            role => wrap(inner, role.clone()),
        }
    }

    fn record(&self, partition: usize, rows: SendableRecordBatchStream) -> SendableRecordBatchStream {
        let metrics = BaselineMetrics::new(&self.metrics, partition);
        adapt(self, rows.map_ok(move |batch| batch.record_output(&metrics)))
    }
}

impl DisplayAs for Wrapper {
    fn fmt_as(&self, format: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.inner.fmt_as(format, f)
    }
}

impl ExecutionPlan for Wrapper {
    fn name(&self) -> &str {
        self.inner.name()
    }

    fn downcast_delegate(&self) -> Option<&dyn ExecutionPlan> {
        Some(self.inner.as_ref())
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        self.inner.properties()
    }

    fn children(&self) -> Vec<&Plan> {
        self.inner.children()
    }

    fn dynamic_expressions_produced(&self) -> Vec<Arc<dyn PhysicalExpr>> {
        self.inner.dynamic_expressions_produced()
    }

    fn apply_expressions(
        &self,
        f: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        self.inner.apply_expressions(f)
    }

    fn with_new_children(self: Arc<Self>, children: Vec<Plan>) -> Result<Plan> {
        Ok(self.with_inner(replace_children_if_necessary(self.inner.clone(), children)?))
    }

    fn reset_state(self: Arc<Self>) -> Result<Plan> {
        Ok(self.with_inner(self.inner.clone().reset_state()?))
    }

    fn with_new_state(&self, state: Arc<dyn Any + Send + Sync>) -> Option<Plan> {
        let replacement = state.downcast_ref::<Replacement>().map(|replacement| replacement.0.clone());
        self.inner.with_new_state(state).or(replacement).map(|inner| self.with_inner(inner))
    }

    fn fetch(&self) -> Option<usize> {
        self.inner.fetch()
    }

    fn metrics(&self) -> Option<MetricsSet> {
        match self.role {
            Role::CrossJoin(_) | Role::Groups | Role::Window => Some(self.metrics.clone_inner()),
            _ => self.inner.metrics(),
        }
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let context = repeat::original_context(context);
        let rows = || self.inner.execute(partition, context.clone());
        Ok(match &self.role {
            Role::Coalesce => coalesce(rows()?),
            Role::LoopLeft { may_spill } => coalesce(match self.has_started.swap(true, Ordering::Relaxed) {
                false => rows()?,
                true => join::read_again(&self.inner, *may_spill, &context)?,
            }),
            Role::LargeJoin => {
                self.inner.execute(partition, repeat::with_batch_rows(&context, repeat::JOIN_BATCH_ROWS))?
            }
            Role::LargeLeft(row_bytes) => adapt(self, repeat::measure_rows(rows()?, row_bytes)),
            Role::LargeRight(left_bytes) => adapt(self, repeat::reserve_join_output(rows()?, left_bytes, &context)),
            Role::UnnestInput(lists) => adapt(self, repeat::reserve_unnest_output(rows()?, lists.clone(), &context)),
            Role::CrossJoin(left) => self.record(partition, join::cross(self, left, partition, &context)?),
            Role::Groups => {
                let Some(plan) = self.inner.downcast_ref::<AggregateExec>() else {
                    return internal_err!("{} is not an aggregate", self.name());
                };
                let metrics = SpillMetrics::new(&self.metrics, partition);
                self.record(partition, groups::aggregate(plan, partition, &context, metrics)?)
            }
            Role::Exchange => self.inner.execute(partition, repeat::with_batch_rows(&context, UNMERGED_BATCH_ROWS))?,
            Role::ExchangeInput => rows()?,
            Role::SortInput(estimates) => {
                let partitions = self.properties().output_partitioning().partition_count();
                adapt(self, sort::check_merge(rows()?, estimates, (partition, partitions), &context))
            }
            Role::Window => self.record(partition, window::by_partition(self, partition, &context)?),
            Role::WindowInput(backlogs) => adapt(self, backlog::input(rows()?, backlogs, partition, &context)),
            Role::WindowOutput(backlogs) => adapt(self, backlog::output(rows()?, backlogs, partition)),
        })
    }
}

fn adapt(
    plan: &dyn ExecutionPlan,
    rows: impl Stream<Item = Result<RecordBatch>> + Send + 'static,
) -> SendableRecordBatchStream {
    Box::pin(RecordBatchStreamAdapter::new(plan.schema(), rows))
}

/// The same rows, with runs of small batches merged.
pub(crate) fn coalesce(rows: SendableRecordBatchStream) -> SendableRecordBatchStream {
    let schema = rows.schema();
    let merged = try_unfold(Some((rows, Coalescer::default())), |state| async move {
        let Some((mut rows, mut coalescer)) = state else { return Ok(None) };
        let (complete, state) = match rows.try_next().await? {
            Some(batch) => (coalescer.push(batch).map_err(to_datafusion)?, Some((rows, coalescer))),
            None => (Vec::from_iter(coalescer.flush().map_err(to_datafusion)?), None),
        };
        Result::<_>::Ok(Some((iter(complete.into_iter().map(Result::<_>::Ok)), state)))
    });
    Box::pin(RecordBatchStreamAdapter::new(schema, merged.try_flatten()))
}

/// The bytes that a copy of a batch's rows takes.
fn copy_size(batch: &RecordBatch) -> usize {
    batch.columns().iter().map(|column| copied_bytes(column)).sum()
}

/// The bytes of a batch's rows, with their text.
pub(crate) fn used_bytes(batch: &RecordBatch) -> usize {
    copy_size(batch) + batch.columns().iter().map(|column| shared_bytes(column)).sum::<usize>()
}

/// The most bytes that the statement may hold.
fn memory_limit(context: &TaskContext) -> usize {
    match context.memory_pool().memory_limit() {
        MemoryLimit::Finite(bytes) => bytes,
        MemoryLimit::Infinite | MemoryLimit::Unknown => usize::MAX,
    }
}

/// The memory that a value has beside the enum, and again for its copy in the result.
pub(crate) fn heap_bytes(value: &ScalarValue) -> usize {
    match value {
        ScalarValue::List(list) => 2 * (ARRAY_BYTES + copied_bytes(list.as_ref())),
        other => 2 * (other.size() - size_of::<ScalarValue>()),
    }
}

/// Removes a partition's shared state when its stream is dropped.
struct Release<T> {
    shared: Shared<T>,
    partition: usize,
}

impl<T> Drop for Release<T> {
    fn drop(&mut self) {
        self.shared.lock().remove(&self.partition);
    }
}
