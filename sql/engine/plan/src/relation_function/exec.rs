//! The operator that streams rows through a processor's workers, off the async threads.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use arrow::array::{RecordBatch, RecordBatchOptions};
use arrow::compute::{SortOptions, concat_batches, partition};
use arrow::datatypes::{DataType, Field, FieldRef, Schema, SchemaRef};
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{Result, ScalarValue, internal_datafusion_err};
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_expr::expressions::Column;
use datafusion::physical_expr::{
    EquivalenceProperties, LexOrdering, OrderingRequirements, PhysicalSortExpr, ScalarFunctionExpr,
};
use datafusion::physical_plan::execution_plan::{Boundedness, EmissionType};
use datafusion::physical_plan::metrics::{BaselineMetrics, ExecutionPlanMetricsSet, MetricsSet, RecordOutput, Time};
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{
    DisplayAs, DisplayFormatType, Distribution, ExecutionPlan, ExecutionPlanProperties, InputDistributionRequirements,
    Partitioning, PhysicalExpr, PlanProperties, execute_stream,
};
use futures::TryStreamExt;
use futures::stream::{iter, once, try_unfold};
use sightline_context::error::from_datafusion;
use sightline_functions::comparable::{comparable, is_plain, ordered_bytes};
use sightline_functions::error::to_datafusion;
use sightline_passes::inline_udf::{Body, Kernel};
use sightline_types::error;
use sightline_types::zone::Zone;
use tokio::sync::OnceCell;

use super::node::Computation;
use super::{Feed, Run, Worker};
use crate::memory::{coalesce, used_bytes};

type Plan = Arc<dyn ExecutionPlan>;
type Expression = Arc<dyn PhysicalExpr>;

#[derive(Clone, Debug)]
pub(super) struct ProcessorExec {
    computation: Arc<Computation>,
    inputs: Vec<Plan>,
    settings: Vec<Expression>,
    /// The first partition reads them for all.
    side_inputs: Arc<OnceCell<(Vec<RecordBatch>, MemoryReservation)>>,
    properties: Arc<PlanProperties>,
    metrics: ExecutionPlanMetricsSet,
}

fn is_parallel(feed: Feed) -> bool {
    matches!(feed, Feed::Batches { parallel: true } | Feed::Groups { keys: 1.., parallel: true, .. })
}

/// Bytes that are equal if the values are, such as 1.0 and 1.00, or a `citext` in two spellings.
fn build_key(column: Expression, field: FieldRef) -> Expression {
    const NAME: &str = "group key";
    let result = Arc::new(Field::new("", DataType::Binary, true));
    let body: Body = Arc::new(move |arrays| Ok(Arc::new(ordered_bytes(&arrays[0], &field)?)));
    let function = Arc::new(Kernel::function(NAME, result.clone(), 1, body));
    Arc::new(ScalarFunctionExpr::new(NAME, function, vec![column], result, Arc::default()))
}

impl ProcessorExec {
    pub(super) fn new(
        computation: Arc<Computation>,
        inputs: Vec<Plan>,
        settings: Vec<Expression>,
        schema: SchemaRef,
    ) -> Self {
        let partitions =
            if is_parallel(computation.feed) { inputs[0].output_partitioning().partition_count() } else { 1 };
        let properties = Arc::new(PlanProperties::new(
            EquivalenceProperties::new(schema),
            Partitioning::UnknownPartitioning(partitions),
            EmissionType::Both,
            Boundedness::Bounded,
        ));
        let (side_inputs, metrics) = Default::default();
        ProcessorExec { computation, inputs, settings, side_inputs, properties, metrics }
    }

    fn list_first_columns(&self, count: usize) -> Vec<Expression> {
        let schema = self.inputs[0].schema();
        let keys = if let Feed::Groups { keys, .. } = self.computation.feed { keys } else { 0 };
        let read = |(n, field): (usize, &FieldRef)| {
            let column: Expression = Arc::new(Column::new(field.name(), n));
            if n < keys && !is_plain(field) { build_key(column, field.clone()) } else { column }
        };
        schema.fields().iter().enumerate().take(count).map(read).collect()
    }

    fn reserve(&self, context: &TaskContext) -> MemoryReservation {
        MemoryConsumer::new(self.computation.name).register(context.memory_pool())
    }

    async fn read_side_inputs(&self, context: &Arc<TaskContext>) -> Result<(Vec<RecordBatch>, MemoryReservation)> {
        let (mut tables, memory) = (Vec::new(), self.reserve(context));
        for input in &self.inputs[1..] {
            let (mut rows, mut batches, mut bytes) = (execute_stream(input.clone(), context.clone())?, Vec::new(), 0);
            while let Some(batch) = rows.try_next().await? {
                // Concatenation copies the rows.
                memory.try_grow(2 * used_bytes(&batch))?;
                bytes += used_bytes(&batch);
                batches.push(batch);
            }
            tables.push(concatenate(&input.schema(), &batches).map_err(to_datafusion)?);
            memory.shrink(bytes);
        }
        Ok((tables, memory))
    }

    async fn start(self, partition: usize, context: Arc<TaskContext>, time: Time) -> Result<Pump> {
        let (side_inputs, _) = self.side_inputs.get_or_try_init(|| self.read_side_inputs(&context)).await?;
        let cancel = CancelOnDrop(Arc::default());
        let zone = context.session_config().options().execution.time_zone.as_deref().and_then(Zone::of_setting);
        let mut run = Run {
            settings: self
                .settings
                .iter()
                .map(evaluate_constant)
                .collect::<error::Result<_>>()
                .map_err(to_datafusion)?,
            side_inputs: side_inputs.clone(),
            input_schema: self.inputs[0].schema(),
            output_schema: self.schema(),
            zone: zone.unwrap_or(Zone::UTC),
            ctx: self.computation.ctx.clone(),
            is_cancelled: cancel.0.clone(),
            worker_memory: self.reserve(&context),
            output: Vec::new(),
            output_memory: self.reserve(&context),
        };
        let (computation, memory) = (self.computation.clone(), self.reserve(&context));
        let driver = run_off_thread(time.clone(), move || {
            let worker = computation.processor.start(&mut run)?;
            Ok(Driver { feed: computation.feed, worker, run, pending: Vec::new(), memory })
        });
        let driver = Box::new(driver.await?);
        let input = Some(coalesce(self.inputs[0].execute(partition, context.clone())?));
        Ok(Pump { input, driver, time, batch_rows: context.session_config().batch_size(), _cancel: cancel, exec: self })
    }
}

impl DisplayAs for ProcessorExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "RelationFunctionExec: {}", self.computation.name)
    }
}

impl ExecutionPlan for ProcessorExec {
    fn name(&self) -> &'static str {
        "RelationFunctionExec"
    }

    fn children(&self) -> Vec<&Plan> {
        self.inputs.iter().collect()
    }

    fn with_new_children(self: Arc<Self>, children: Vec<Plan>) -> Result<Plan> {
        Ok(Arc::new(ProcessorExec::new(self.computation.clone(), children, self.settings.clone(), self.schema())))
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        &self.properties
    }

    fn input_distribution_requirements(&self) -> InputDistributionRequirements {
        let mut required = vec![Distribution::SinglePartition; self.inputs.len()];
        if is_parallel(self.computation.feed) {
            required[0] = match self.computation.feed {
                Feed::Batches { .. } => Distribution::UnspecifiedDistribution,
                Feed::Groups { keys, .. } => Distribution::KeyPartitioned(self.list_first_columns(keys)),
            };
        }
        InputDistributionRequirements::new(required)
    }

    fn required_input_ordering(&self) -> Vec<Option<OrderingRequirements>> {
        let mut required = vec![None; self.inputs.len()];
        if let Feed::Groups { keys, order, .. } = self.computation.feed {
            let ascending = |key| PhysicalSortExpr::new(key, SortOptions { descending: false, nulls_first: false });
            let ordering = LexOrdering::new(self.list_first_columns(keys + order).into_iter().map(ascending));
            required[0] = ordering.map(OrderingRequirements::from);
        }
        required
    }

    fn apply_expressions(
        &self,
        f: &mut dyn FnMut(&Expression) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        for setting in &self.settings {
            if f(setting)? == TreeNodeRecursion::Stop {
                return Ok(TreeNodeRecursion::Stop);
            }
        }
        Ok(TreeNodeRecursion::Continue)
    }

    fn metrics(&self) -> Option<MetricsSet> {
        Some(self.metrics.clone_inner())
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let metrics = BaselineMetrics::new(&self.metrics, partition);
        let started = once(Box::pin(self.clone().start(partition, context, metrics.elapsed_compute().clone())));
        let steps = started.map_ok(|pump| try_unfold(pump, Pump::advance)).try_flatten();
        let batches = steps.map_ok(|batches| iter(batches.into_iter().map(Result::<_>::Ok))).try_flatten();
        let rows = batches.map_ok(move |batch| batch.record_output(&metrics));
        Ok(coalesce(Box::pin(RecordBatchStreamAdapter::new(self.schema(), rows))))
    }
}

/// Stops the worker when its stream is dropped.
struct CancelOnDrop(Arc<AtomicBool>);

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// The asynchronous half of a partition.
struct Pump {
    /// None after the last batch.
    input: Option<SendableRecordBatchStream>,
    driver: Box<Driver>,
    time: Time,
    batch_rows: usize,
    _cancel: CancelOnDrop,
    /// Also keeps the side inputs reserved.
    exec: ProcessorExec,
}

impl Pump {
    /// Hands the next batch to the worker, and returns what it has emitted.
    async fn advance(mut self) -> Result<Option<(Vec<RecordBatch>, Pump)>> {
        self.driver.run.output_memory.free();
        let batch = match &mut self.input {
            Some(input) => {
                input.try_next().await.map_err(|e| self.exec.computation.processor.convert_input_error(e))?
            }
            None if self.driver.worker.has_more() => None,
            None => return Ok(None),
        };
        if batch.is_none() {
            self.input = None;
        }
        let mut driver = self.driver;
        let work = move || {
            match batch {
                Some(batch) => driver.push(batch)?,
                None => driver.finish()?,
            }
            Ok(driver)
        };
        self.driver = run_off_thread(self.time.clone(), work).await?;
        let mut pieces = Vec::new();
        for batch in std::mem::take(&mut self.driver.run.output) {
            let starts = (0..batch.num_rows()).step_by(self.batch_rows);
            pieces.extend(starts.map(|start| batch.slice(start, self.batch_rows.min(batch.num_rows() - start))));
        }
        Ok(Some((pieces, self)))
    }
}

async fn run_off_thread<T: Send + 'static>(
    time: Time,
    work: impl FnOnce() -> error::Result<T> + Send + 'static,
) -> Result<T> {
    let done = tokio::task::spawn_blocking(move || {
        let _timer = time.timer();
        work()
    });
    done.await.map_err(|e| internal_datafusion_err!("a relation function ended early: {e}"))?.map_err(to_datafusion)
}

/// The blocking half: it cuts the input at the boundaries of groups.
struct Driver {
    feed: Feed,
    worker: Box<dyn Worker>,
    run: Run,
    /// The rows of a group that the next batch may continue.
    pending: Vec<RecordBatch>,
    memory: MemoryReservation,
}

impl Driver {
    fn push(&mut self, batch: RecordBatch) -> error::Result<()> {
        let rows = batch.num_rows();
        if rows == 0 {
            return Ok(());
        }
        let Feed::Groups { keys, .. } = self.feed else {
            return self.worker.push(&batch, std::slice::from_ref(&(0..rows)), &mut self.run);
        };
        let last_start = find_groups(&batch, keys)?.last().map_or(0, |group| group.start);
        if last_start > 0 {
            self.hold(batch.slice(0, last_start))?;
            self.flush()?;
        } else if let Some(previous) = self.pending.last() {
            let pair = concatenate(&self.run.input_schema, &[previous.slice(0, 1), batch.slice(0, 1)])?;
            if find_groups(&pair, keys)?.len() > 1 {
                self.flush()?;
            }
        }
        self.hold(batch.slice(last_start, rows - last_start))
    }

    fn hold(&mut self, batch: RecordBatch) -> error::Result<()> {
        // Concatenation copies the rows.
        self.memory.try_grow(2 * used_bytes(&batch)).map_err(from_datafusion)?;
        self.pending.push(batch);
        Ok(())
    }

    fn flush(&mut self) -> error::Result<()> {
        if let (Feed::Groups { keys, .. }, false) = (self.feed, self.pending.is_empty()) {
            let batch = concatenate(&self.run.input_schema, &std::mem::take(&mut self.pending))?;
            self.memory.shrink(self.memory.size() / 2);
            self.worker.push(&batch, &find_groups(&batch, keys)?, &mut self.run)?;
            self.memory.free();
        }
        Ok(())
    }

    fn finish(&mut self) -> error::Result<()> {
        self.flush()?;
        self.worker.finish(&mut self.run)
    }
}

fn find_groups(batch: &RecordBatch, keys: usize) -> error::Result<Vec<Range<usize>>> {
    Ok(match keys {
        0 => std::iter::once(0..batch.num_rows()).collect(),
        _ => {
            let columns = batch.columns().iter().zip(batch.schema_ref().fields()).take(keys);
            let keys = columns.map(|(column, field)| comparable(column, field)).collect::<Result<Vec<_>>>();
            partition(&keys.map_err(from_datafusion)?)?.ranges()
        }
    })
}

/// The batches of one stream may disagree on which columns are nullable.
fn concatenate(schema: &SchemaRef, batches: &[RecordBatch]) -> error::Result<RecordBatch> {
    let fields = batches.first().map_or(schema, RecordBatch::schema_ref).fields().iter();
    let nullable = Vec::from_iter(fields.map(|field| field.as_ref().clone().with_nullable(true)));
    Ok(concat_batches(&Arc::new(Schema::new(nullable)), batches)?)
}

/// Evaluates an expression that reads no column.
///
/// # Errors
/// Those of the expression.
pub fn evaluate_constant(expr: &Expression) -> error::Result<ScalarValue> {
    let options = RecordBatchOptions::new().with_row_count(Some(1));
    let row = RecordBatch::try_new_with_options(Arc::new(Schema::empty()), Vec::new(), &options)?;
    let array = expr.evaluate(&row).and_then(|value| value.into_array(1)).map_err(from_datafusion)?;
    ScalarValue::try_from_array(&array, 0).map_err(from_datafusion)
}
