//! The operator of [`GapFill`]: merges rows that are sorted by group and bucket with the list of all buckets.

use std::fmt;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, BooleanArray, Int64Array, RecordBatch, RecordBatchOptions, UInt64Array};
use arrow::compute::{SortOptions, cast, concat_batches, partition, take};
use arrow::datatypes::{DataType, Field, FieldRef, Int64Type, Schema, SchemaRef};
use datafusion::catalog::Session;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{DFSchema, Result, ScalarValue, internal_datafusion_err};
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::logical_expr::physical_planning_context::PhysicalPlanningContext;
use datafusion::logical_expr::{Expr, LogicalPlan, UserDefinedLogicalNode};
use datafusion::physical_expr::{EquivalenceProperties, LexOrdering, OrderingRequirements, PhysicalSortExpr};
use datafusion::physical_plan::execution_plan::{Boundedness, EmissionType};
use datafusion::physical_plan::metrics::{BaselineMetrics, ExecutionPlanMetricsSet, MetricsSet};
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{
    DisplayAs, DisplayFormatType, Distribution, ExecutionPlan, InputDistributionRequirements, Partitioning,
    PhysicalExpr, PlanProperties,
};
use datafusion::physical_planner::{ExtensionPlanner, PhysicalPlanner};
use futures::TryStreamExt;
use futures::stream::{once, try_unfold};
use sightline_functions::comparable::{is_plain, ordered_bytes};
use sightline_macros::async_impl;
use sightline_passes::inline_udf::{Body, Kernel};
use sightline_plan::refine::rename_columns;

use super::buckets::Settings;
use super::node::{GapFill, build_output_fields};

pub(super) struct GapFillPlanner;

#[async_impl]
impl ExtensionPlanner for GapFillPlanner {
    async fn plan_extension(
        &self,
        planner: &dyn PhysicalPlanner,
        node: &dyn UserDefinedLogicalNode,
        _: &[&LogicalPlan],
        inputs: &[Arc<dyn ExecutionPlan>],
        session: &dyn Session,
        context: &PhysicalPlanningContext,
    ) -> Result<Option<Arc<dyn ExecutionPlan>>> {
        let Some(node) = node.as_any().downcast_ref::<GapFill>() else { return Ok(None) };
        let columns = node.input.schema();
        let input = rename_columns(inputs[0].clone(), columns)?;

        let options = RecordBatchOptions::new().with_row_count(Some(1));
        let unit = RecordBatch::try_new_with_options(Arc::new(Schema::empty()), Vec::new(), &options)?;
        let evaluate = |expr: &Expr| -> Result<ScalarValue> {
            let value = planner.create_physical_expr(expr, &DFSchema::empty(), session, context)?.evaluate(&unit)?;
            ScalarValue::try_from_array(&value.into_array(1)?, 0)
        };
        let Settings { width, zone, bounds } = &node.settings;
        let bounds = bounds.iter().map(|(bound, value)| Ok((*bound, evaluate(value)?))).collect::<Result<_>>()?;
        let settings = Settings { width: evaluate(width)?, zone: evaluate(zone)?, bounds };

        let (mut keys, mut order) = (Vec::new(), Vec::new());
        for key in node.keys.iter().chain([&node.bucket]) {
            let column = key.try_as_col().ok_or_else(|| internal_datafusion_err!("a gap filling key is no column"))?;
            let position = columns.index_of_column(column)?;
            let key = build_sort_key(key, columns.field(position));
            let options = SortOptions { descending: false, nulls_first: false };
            order.push(PhysicalSortExpr::new(planner.create_physical_expr(&key, columns, session, context)?, options));
            keys.push(position);
        }
        let bucket = keys.pop().ok_or_else(|| internal_datafusion_err!("gap filling has no bucket"))?;
        let fields = build_output_fields(input.schema().fields());
        let schema = Arc::new(Schema::new_with_metadata(fields, input.schema().metadata().clone()));
        let properties = Arc::new(PlanProperties::new(
            EquivalenceProperties::new_with_orderings(schema.clone(), [order.clone()]),
            Partitioning::UnknownPartitioning(1),
            EmissionType::Incremental,
            Boundedness::Bounded,
        ));
        let layout = Arc::new(Layout { keys, bucket, order, settings, schema });
        Ok(Some(Arc::new(GapFillExec { input, layout, properties, metrics: ExecutionPlanMetricsSet::new() })))
    }
}

/// An expression that is equal for the values of one group, such as `1.0` and `1.00`.
fn build_sort_key(column: &Expr, field: &FieldRef) -> Expr {
    if is_plain(field) && !field.data_type().is_nested() {
        return column.clone();
    }
    let field = field.clone();
    let body: Body = Arc::new(move |arrays| Ok(Arc::new(ordered_bytes(&arrays[0], &field)?) as ArrayRef));
    Kernel::call("gap filling key", Arc::new(Field::new("", DataType::Binary, true)), vec![column.clone()], body)
}

#[derive(Debug)]
struct Layout {
    /// The positions of the other group keys.
    keys: Vec<usize>,
    bucket: usize,
    /// One expression for each key, then the bucket.
    order: Vec<PhysicalSortExpr>,
    settings: Settings<ScalarValue>,
    schema: SchemaRef,
}

#[derive(Clone, Debug)]
struct GapFillExec {
    input: Arc<dyn ExecutionPlan>,
    layout: Arc<Layout>,
    properties: Arc<PlanProperties>,
    metrics: ExecutionPlanMetricsSet,
}

impl DisplayAs for GapFillExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "GapFillExec: {}", self.layout.settings)
    }
}

impl ExecutionPlan for GapFillExec {
    fn name(&self) -> &'static str {
        "GapFillExec"
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        &self.properties
    }

    fn children(&self) -> Vec<&Arc<dyn ExecutionPlan>> {
        vec![&self.input]
    }

    fn with_new_children(self: Arc<Self>, mut children: Vec<Arc<dyn ExecutionPlan>>) -> Result<Arc<dyn ExecutionPlan>> {
        Ok(Arc::new(GapFillExec { input: children.swap_remove(0), ..GapFillExec::clone(&self) }))
    }

    fn input_distribution_requirements(&self) -> InputDistributionRequirements {
        InputDistributionRequirements::new(vec![Distribution::SinglePartition])
    }

    fn required_input_ordering(&self) -> Vec<Option<OrderingRequirements>> {
        vec![LexOrdering::new(self.layout.order.clone()).map(OrderingRequirements::from)]
    }

    fn apply_expressions(
        &self,
        _: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        Ok(TreeNodeRecursion::Continue)
    }

    fn metrics(&self) -> Option<MetricsSet> {
        Some(self.metrics.clone_inner())
    }

    fn execute(&self, partition: usize, task: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let (input, layout) = (self.input.execute(partition, task.clone())?, self.layout.clone());
        let metrics = BaselineMetrics::new(&self.metrics, partition);
        let rows = async move {
            let memory = MemoryConsumer::new("gap filling").register(task.memory_pool());
            let buckets = layout.settings.list_buckets(layout.schema.field(layout.bucket).data_type(), &memory).await?;
            let merger = Merger {
                rows: RecordBatch::new_empty(input.schema()),
                input: Some(input),
                times: Int64Array::new_null(0),
                starts_group: Vec::new(),
                row: 0,
                // Without other keys there is one group even if there is no row.
                next_bucket: layout.keys.is_empty().then_some(0),
                batch_size: task.session_config().batch_size(),
                layout,
                buckets,
                _memory: memory,
            };
            Result::<_>::Ok(try_unfold(merger, Merger::advance))
        };
        let rows = once(rows).try_flatten().inspect_ok(move |batch| metrics.record_output(batch.num_rows()));
        Ok(Box::pin(RecordBatchStreamAdapter::new(self.schema(), rows)))
    }
}

struct Merger {
    layout: Arc<Layout>,
    /// None after its end.
    input: Option<SendableRecordBatchStream>,
    buckets: Vec<i64>,
    _memory: MemoryReservation,
    batch_size: usize,
    /// The current batch, after the last row of the previous one, which has the keys of the open group.
    rows: RecordBatch,
    times: Int64Array,
    starts_group: Vec<bool>,
    /// The next row to emit.
    row: usize,
    /// The next bucket of the open group, if there is one.
    next_bucket: Option<usize>,
}

/// A row of the result.
struct OutputRow {
    /// The input row, or for an added row one that has its keys.
    source: usize,
    time: Option<i64>,
    is_added: bool,
}

impl Merger {
    async fn advance(mut self) -> Result<Option<(RecordBatch, Merger)>> {
        // One input row can stand for millions of added ones.
        tokio::task::yield_now().await;
        loop {
            let batch_size = self.batch_size;
            let output = Vec::from_iter(std::iter::from_fn(|| self.next_row()).take(batch_size));
            if !output.is_empty() {
                return Ok(Some((self.build_batch(&output)?, self)));
            }
            let Some(input) = &mut self.input else { return Ok(None) };
            match input.try_next().await? {
                Some(batch) => self.load_batch(&batch)?,
                None => self.input = None,
            }
        }
    }

    fn load_batch(&mut self, batch: &RecordBatch) -> Result<()> {
        self.row = self.rows.num_rows().min(1);
        let previous = self.rows.slice(self.rows.num_rows() - self.row, self.row);
        self.rows = concat_batches(&batch.schema(), [&previous, batch])?;
        let count = self.rows.num_rows();
        self.times = cast(self.rows.column(self.layout.bucket), &DataType::Int64)?.as_primitive::<Int64Type>().clone();
        self.starts_group = vec![false; count];
        let keys = &self.layout.order[..self.layout.keys.len()];
        if !keys.is_empty() && count > 0 {
            let keys = keys.iter().map(|key| key.expr.evaluate(&self.rows)?.into_array(count));
            for group in partition(&keys.collect::<Result<Vec<_>>>()?)?.ranges().into_iter().skip(1) {
                self.starts_group[group.start] = true;
            }
        }
        Ok(())
    }

    /// None if it needs more input, or at the end.
    fn next_row(&mut self) -> Option<OutputRow> {
        let is_exhausted = self.row == self.rows.num_rows();
        if is_exhausted && self.input.is_some() {
            return None;
        }
        if is_exhausted || self.starts_group[self.row] {
            if let Some(next) = self.next_bucket.filter(|next| *next < self.buckets.len()) {
                self.next_bucket = Some(next + 1);
                return Some(OutputRow {
                    source: self.row.saturating_sub(1),
                    time: Some(self.buckets[next]),
                    is_added: true,
                });
            }
            self.next_bucket = None;
            *self.starts_group.get_mut(self.row)? = false;
        }
        let (source, next) = (self.row, self.next_bucket.get_or_insert(0));
        let time = self.times.is_valid(source).then(|| self.times.value(source));
        // A NULL time sorts after all buckets.
        let bucket = self.buckets.get(*next).copied().filter(|bucket| time.is_none_or(|time| *bucket <= time));
        *next += usize::from(bucket.is_some());
        let is_added = bucket.is_some() && bucket != time;
        self.row += usize::from(!is_added);
        Some(OutputRow { source, time: bucket.or(time), is_added })
    }

    fn build_batch(&self, output: &[OutputRow]) -> Result<RecordBatch> {
        let of_keys = UInt64Array::from_iter_values(output.iter().map(|row| row.source as u64));
        let of_values = UInt64Array::from_iter(output.iter().map(|row| (!row.is_added).then_some(row.source as u64)));
        let mut columns = Vec::with_capacity(self.rows.num_columns() + 1);
        for (n, column) in self.rows.columns().iter().enumerate() {
            columns.push(if n == self.layout.bucket {
                cast(&Int64Array::from_iter(output.iter().map(|row| row.time)), column.data_type())?
            } else if column.is_empty() {
                arrow::array::new_null_array(column.data_type(), output.len())
            } else {
                take(column, if self.layout.keys.contains(&n) { &of_keys } else { &of_values }, None)?
            });
        }
        columns.push(Arc::new(BooleanArray::from_iter(output.iter().map(|row| Some(row.is_added)))));
        Ok(RecordBatch::try_new(self.layout.schema.clone(), columns)?)
    }
}
