//! A [`Processor`] in a logical plan.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use arrow::datatypes::Schema;
use datafusion::catalog::Session;
use datafusion::common::{DFSchema, DFSchemaRef, Result};
use datafusion::logical_expr::physical_planning_context::PhysicalPlanningContext;
use datafusion::logical_expr::{Expr, Extension, LogicalPlan, UserDefinedLogicalNode, UserDefinedLogicalNodeCore};
use datafusion::physical_plan::ExecutionPlan;
use datafusion::physical_planner::{ExtensionPlanner, PhysicalPlanner};
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_functions::error::to_datafusion;
use sightline_macros::async_impl;

use super::exec::ProcessorExec;
use super::{Feed, Processor};

/// What the logical and the physical node share.
#[derive(Debug)]
pub(super) struct Computation {
    /// That of the function.
    pub(super) name: &'static str,
    pub(super) feed: Feed,
    pub(super) processor: Box<dyn Processor>,
    /// None if the plan may be cached.
    pub(super) ctx: Option<Arc<QueryContext>>,
}

/// Plans a processor that streams the first of `inputs`. The others are its side inputs.
///
/// # Errors
/// Those of [`Processor::output_fields`].
pub fn plan_processor(
    ctx: &Arc<QueryContext>,
    name: &'static str,
    inputs: Vec<LogicalPlan>,
    settings: Vec<Expr>,
    feed: Feed,
    processor: Box<dyn Processor>,
) -> sightline_types::error::Result<LogicalPlan> {
    // A plan that refers to its statement is never cached.
    let ctx = (!processor.is_cacheable()).then(|| ctx.clone());
    let node = ProcessorNode::new(Arc::new(Computation { name, feed, processor, ctx }), inputs, settings)?;
    Ok(LogicalPlan::Extension(Extension { node: Arc::new(node) }))
}

#[derive(Debug)]
struct ProcessorNode {
    computation: Arc<Computation>,
    /// The streamed input, then the side inputs.
    inputs: Vec<LogicalPlan>,
    settings: Vec<Expr>,
    schema: DFSchemaRef,
}

impl ProcessorNode {
    fn new(
        computation: Arc<Computation>,
        inputs: Vec<LogicalPlan>,
        settings: Vec<Expr>,
    ) -> sightline_types::error::Result<ProcessorNode> {
        let fields = computation.processor.output_fields(inputs[0].schema().as_arrow())?;
        let fields = Vec::from_iter(fields.into_iter().map(|field| field.with_nullable(true)));
        let schema = Arc::new(DFSchema::try_from(Schema::new(fields)).map_err(from_datafusion)?);
        Ok(ProcessorNode { computation, inputs, settings, schema })
    }
}

impl PartialEq for ProcessorNode {
    fn eq(&self, other: &ProcessorNode) -> bool {
        Arc::ptr_eq(&self.computation, &other.computation)
            && self.inputs == other.inputs
            && self.settings == other.settings
    }
}

impl Eq for ProcessorNode {}

impl Hash for ProcessorNode {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.inputs.hash(state);
        self.settings.hash(state);
    }
}

impl PartialOrd for ProcessorNode {
    fn partial_cmp(&self, other: &ProcessorNode) -> Option<std::cmp::Ordering> {
        (self == other).then_some(std::cmp::Ordering::Equal)
    }
}

impl UserDefinedLogicalNodeCore for ProcessorNode {
    fn name(&self) -> &'static str {
        "RelationFunction"
    }

    fn inputs(&self) -> Vec<&LogicalPlan> {
        self.inputs.iter().collect()
    }

    fn schema(&self) -> &DFSchemaRef {
        &self.schema
    }

    fn expressions(&self) -> Vec<Expr> {
        self.settings.clone()
    }

    fn fmt_for_explain(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "RelationFunction: {}", self.computation.name)
    }

    fn with_exprs_and_inputs(&self, settings: Vec<Expr>, inputs: Vec<LogicalPlan>) -> Result<ProcessorNode> {
        ProcessorNode::new(self.computation.clone(), inputs, settings).map_err(to_datafusion)
    }
}

pub(super) struct Planner;

#[async_impl]
impl ExtensionPlanner for Planner {
    async fn plan_extension(
        &self,
        planner: &dyn PhysicalPlanner,
        node: &dyn UserDefinedLogicalNode,
        _: &[&LogicalPlan],
        inputs: &[Arc<dyn ExecutionPlan>],
        session: &dyn Session,
        context: &PhysicalPlanningContext,
    ) -> Result<Option<Arc<dyn ExecutionPlan>>> {
        let Some(node) = node.as_any().downcast_ref::<ProcessorNode>() else { return Ok(None) };
        let compile = |setting| planner.create_physical_expr(setting, &DFSchema::empty(), session, context);
        let settings = node.settings.iter().map(compile).collect::<Result<_>>()?;
        let exec = ProcessorExec::new(node.computation.clone(), inputs.to_vec(), settings, node.schema.inner().clone());
        Ok(Some(Arc::new(exec)))
    }
}
