//! Makes the operators that one node runs for a stage.

use std::sync::Arc;

use arrow::datatypes::{Schema, SchemaRef};
use datafusion::catalog::Session;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{DFSchema, DFSchemaRef, Result, internal_datafusion_err};
use datafusion::execution::session_state::SessionState;
use datafusion::logical_expr::physical_planning_context::PhysicalPlanningContext;
use datafusion::logical_expr::{Expr, LogicalPlan, UserDefinedLogicalNode, UserDefinedLogicalNodeCore};
use datafusion::physical_plan::aggregates::{AggregateExec, AggregateMode};
use datafusion::physical_plan::empty::EmptyExec;
use datafusion::physical_plan::execution_plan::replace_children_if_necessary;
use datafusion::physical_plan::scalar_subquery::ScalarSubqueryExec;
use datafusion::physical_planner::{DefaultPhysicalPlanner, ExtensionPlanner, PhysicalPlanner};
use parking_lot::Mutex;
use sightline_macros::async_impl;
use sightline_passes::walk::Walk;
use sightline_plan::refine::{list_node_planners, prepare_for_execution};

use crate::Plan;
use crate::load::{Load, WriteExec};
use crate::runtime::input_exec::StageInputExec;
use crate::runtime::link::Link;
use crate::runtime::stage_exec::StageExec;
use crate::stage::{Exchange, Stage, wrap_extension};

/// A stage as one node runs it.
#[derive(Clone)]
pub(crate) struct Task {
    pub link: Arc<Link>,
    /// A [`StageExec`]; none on a worker if the stage runs at the home.
    pub plan: Option<Plan>,
}

/// Plans the stage that follows `earlier`. `plan` is its plan with this node's shares, if this node runs it. A worker is
/// told the `schema` of its rows. With a `load`, it writes them.
pub(crate) async fn plan_task(
    stage: &Stage,
    earlier: &[Arc<Stage>],
    plan: Option<LogicalPlan>,
    schema: Option<SchemaRef>,
    load: Option<&Arc<Load>>,
    state: &SessionState,
) -> Result<Task> {
    let (rows, merge) = match plan {
        Some(plan) if stage.is_partial => {
            plan_partial(plan, state).await.map(|(rows, merge)| (Some(rows), Some(merge)))?
        }
        Some(plan) => (Some(state.query_planner().create_physical_plan(&plan, state).await?), None),
        None => (None, None),
    };
    let rows = rows.map(|rows| load.iter().fold(rows, |rows, &load| Arc::new(WriteExec::new(load.clone(), rows))));
    let own = rows.as_ref().map(|rows| allow_nulls(&rows.schema()));
    let list_types = |schema: &Schema| Vec::from_iter(schema.fields().iter().map(|field| field.data_type().clone()));
    let schema = schema.or(own.clone()).filter(|schema| own.is_none_or(|own| list_types(&own) == list_types(schema)));
    let schema = schema.ok_or_else(|| internal_datafusion_err!("a stage has other types on this node"))?;
    let link = Arc::new(Link::new(earlier.len(), stage, stage.list_inputs(earlier)?, schema, load.is_some()));
    let input: Plan = Arc::new(StageInputExec::new(link.clone(), stage.rows));
    stage.output.set_operator(match merge {
        Some(merge) => replace_children_if_necessary(merge, vec![input])?,
        None => input,
    });
    let Some(rows) = rows else { return Ok(Task { link, plan: None }) };
    let keys = if let Exchange::Shuffle(keys) = &stage.exchange { &keys[..] } else { &[] };
    let keys = keys.iter().map(|key| state.create_physical_expr(key.clone(), stage.plan.schema()));
    let plan = StageExec::try_new(link.clone(), rows, keys.collect::<Result<_>>()?)?;
    Ok(Task { link, plan: Some(Arc::new(plan)) })
}

/// Plans for other shares may know more of what can be NULL.
fn allow_nulls(schema: &Schema) -> SchemaRef {
    let fields = schema.fields().iter().map(|field| field.as_ref().clone().with_nullable(true));
    Arc::new(Schema::new_with_metadata(fields.collect::<Vec<_>>(), schema.metadata().clone()))
}

/// Returns the partial step of an aggregate, and the final step, which is still on top of an unoptimised partial one.
async fn plan_partial(plan: LogicalPlan, state: &SessionState) -> Result<(Plan, Plan)> {
    // The optimizer may fuse the two steps, so the partial one is taken out first and optimised alone.
    let capture = Arc::new(Capture::default());
    let planners = std::iter::once(capture.clone() as _).chain(list_node_planners());
    let planner = DefaultPhysicalPlanner::with_extension_planners(planners.collect());
    let plan = prepare_for_execution(plan, state.execution_props())?;
    let marked = planner.create_physical_plan(&wrap_extension(Marker(plan)), state).await?;
    let merge = capture.0.lock().take();
    let partial = merge.as_ref().and_then(find_partial).map(|partial| Arc::new(partial.clone()));
    let (partial, merge) =
        partial.zip(merge).ok_or_else(|| internal_datafusion_err!("an aggregate was not planned in two steps"))?;
    Ok((planner.optimize_physical_plan(add_subqueries(partial, &marked)?, state, |_, _| {})?, merge))
}

/// Makes `plan` run the scalar subqueries that were planned above the marker.
fn add_subqueries(mut plan: Plan, marked: &Plan) -> Result<Plan> {
    marked.apply(|node| {
        let Some(found) = node.downcast_ref::<ScalarSubqueryExec>() else { return Ok(TreeNodeRecursion::Continue) };
        plan = Arc::new(ScalarSubqueryExec::new(plan.clone(), found.subqueries().to_vec(), found.results().clone()));
        Ok(TreeNodeRecursion::Stop)
    })?;
    Ok(plan)
}

/// The partial aggregate below a final one.
fn find_partial(merge: &Plan) -> Option<&AggregateExec> {
    let input = merge.downcast_ref::<AggregateExec>()?.input();
    input.downcast_ref::<AggregateExec>().filter(|partial| *partial.mode() == AggregateMode::Partial)
}

/// Marks the plan that [`Capture`] takes. DataFusion shows an unoptimised physical plan only to extension planners.
#[derive(Debug, PartialEq, Eq, PartialOrd, Hash)]
struct Marker(LogicalPlan);

impl UserDefinedLogicalNodeCore for Marker {
    fn name(&self) -> &'static str {
        "Marker"
    }

    fn inputs(&self) -> Vec<&LogicalPlan> {
        vec![&self.0]
    }

    fn schema(&self) -> &DFSchemaRef {
        DFSchema::empty_ref()
    }

    fn expressions(&self) -> Vec<Expr> {
        Vec::new()
    }

    fn fmt_for_explain(&self, f: &mut std::fmt::Formatter) -> std::fmt::Result {
        f.write_str("Marker")
    }

    fn with_exprs_and_inputs(&self, _: Vec<Expr>, mut inputs: Vec<LogicalPlan>) -> Result<Marker> {
        inputs.pop().map(Marker).ok_or_else(|| internal_datafusion_err!("a marker has one input"))
    }
}

#[derive(Default)]
struct Capture(Mutex<Option<Plan>>);

#[async_impl]
impl ExtensionPlanner for Capture {
    async fn plan_extension(
        &self,
        _: &dyn PhysicalPlanner,
        node: &dyn UserDefinedLogicalNode,
        _: &[&LogicalPlan],
        inputs: &[Plan],
        _: &dyn Session,
        _: &PhysicalPlanningContext,
    ) -> Result<Option<Plan>> {
        if !node.as_any().is::<Marker>() {
            return Ok(None);
        }
        *self.0.lock() = inputs.first().cloned();
        Ok(Some(Arc::new(EmptyExec::new(node.schema().inner().clone()))))
    }
}
