//! Lets an operator hand its rows, both those it holds and those still to come, to another plan.
//!
//! Input cannot be read twice. So the operator chains its buffered batches with the rest of the stream, and a leaf node
//! serves that stream to a plan that is built during execution. The optimizer never sees such a plan, so the rule that
//! bounds memory is applied to it here.

use std::fmt;
use std::sync::Arc;

use arrow::datatypes::SchemaRef;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{Result, internal_err};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_expr::EquivalenceProperties;
use datafusion::physical_plan::coop::make_cooperative;
use datafusion::physical_plan::execution_plan::{Boundedness, EmissionType, replace_children_if_necessary};
use datafusion::physical_plan::metrics::MetricBuilder;
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{DisplayAs, DisplayFormatType, ExecutionPlan, Partitioning, PlanProperties};
use futures::StreamExt;
use parking_lot::Mutex;

use crate::node::{Batches, Execution};
use crate::{Expression, Plan};

/// A leaf with a partition for each stream, and no known order.
pub(crate) fn create_leaf(schema: SchemaRef, streams: Vec<Batches>) -> Plan {
    let properties = PlanProperties::new(
        EquivalenceProperties::new(schema),
        Partitioning::UnknownPartitioning(streams.len()),
        EmissionType::Incremental,
        Boundedness::Bounded,
    );
    let streams = Mutex::new(streams.into_iter().map(Some).collect());
    Arc::new(StreamsExec { streams, properties: Arc::new(properties) })
}

impl Execution {
    /// A leaf that stands for the operator's input, of which only one partition can be read.
    pub(crate) fn resume_input(&self, partition: usize, rest: Batches) -> Plan {
        let streams = std::iter::repeat_with(|| None).take(partition).chain([Some(rest)]).collect();
        Arc::new(StreamsExec { streams: Mutex::new(streams), properties: self.input.properties().clone() })
    }

    /// Runs one partition of a plan.
    pub(crate) fn run_fallback(&self, plan: Plan, partition: usize) -> Result<Batches> {
        MetricBuilder::new(&self.metrics).global_counter("fallbacks").add(1);
        Ok(self.bound_memory(plan)?.execute(partition, self.context.clone())?.boxed())
    }

    /// Runs all partitions of a template, with a stream for each partition of the operator's input.
    pub(crate) fn run_template(&self, template: &Template, inputs: Vec<Batches>) -> Result<Vec<Batches>> {
        MetricBuilder::new(&self.metrics).global_counter(template.counter).add(1);
        let streams = Mutex::new(inputs.into_iter().map(Some).collect());
        let leaf = Arc::new(StreamsExec { streams, properties: self.input.properties().clone() });
        let plan = self.bound_memory(replace_leaf(&template.plan, template.depth, leaf)?)?;
        (0..self.outputs).map(|partition| Ok(plan.execute(partition, self.context.clone())?.boxed())).collect()
    }

    fn bound_memory(&self, plan: Plan) -> Result<Plan> {
        self.bound_memory.optimize(plan, self.context.session_config().options())
    }
}

/// A chain of operators whose input is given when it runs.
pub(crate) struct Template {
    plan: Plan,
    depth: usize,
    /// The metric that counts its runs.
    counter: &'static str,
}

impl Template {
    /// The operators from `plan` down to `input`, without that.
    pub(crate) fn new(plan: &Plan, input: &Plan, counter: &'static str) -> Option<Template> {
        let mut chain = std::iter::successors(Some(plan), |node| node.children().first().copied());
        Some(Template { plan: plan.clone(), depth: chain.position(|node| Arc::ptr_eq(node, input))?, counter })
    }
}

fn replace_leaf(plan: &Plan, depth: usize, leaf: Plan) -> Result<Plan> {
    match depth {
        0 => Ok(leaf),
        _ => replace_children_if_necessary(plan.clone(), vec![replace_leaf(plan.children()[0], depth - 1, leaf)?]),
    }
}

/// Each partition can be read once.
struct StreamsExec {
    streams: Mutex<Vec<Option<Batches>>>,
    properties: Arc<PlanProperties>,
}

impl fmt::Debug for StreamsExec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl DisplayAs for StreamsExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl ExecutionPlan for StreamsExec {
    fn name(&self) -> &'static str {
        "StreamsExec"
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        &self.properties
    }

    fn children(&self) -> Vec<&Plan> {
        Vec::new()
    }

    fn apply_expressions(
        &self,
        _: &mut dyn FnMut(&Expression) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        Ok(TreeNodeRecursion::Continue)
    }

    fn with_new_children(self: Arc<Self>, _: Vec<Plan>) -> Result<Plan> {
        Ok(self)
    }

    fn execute(&self, partition: usize, _: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let Some(batches) = self.streams.lock().get_mut(partition).and_then(Option::take) else {
            return internal_err!("partition {partition} was read twice");
        };
        Ok(make_cooperative(Box::pin(RecordBatchStreamAdapter::new(self.schema(), batches))))
    }
}
