//! Makes the physical plan that a node runs on its share.

use std::sync::Arc;

use datafusion::catalog::Session;
use datafusion::common::{DFSchema, DFSchemaRef, Result, internal_datafusion_err};
use datafusion::execution::session_state::SessionState;
use datafusion::logical_expr::physical_planning_context::PhysicalPlanningContext;
use datafusion::logical_expr::{Expr, Extension, LogicalPlan, UserDefinedLogicalNode, UserDefinedLogicalNodeCore};
use datafusion::physical_plan::ExecutionPlan;
use datafusion::physical_plan::aggregates::{AggregateExec, AggregateMode};
use datafusion::physical_plan::empty::EmptyExec;
use datafusion::physical_planner::{DefaultPhysicalPlanner, ExtensionPlanner, PhysicalPlanner};
use parking_lot::Mutex;
use sightline_context::query::QueryContext;
use sightline_functions::error::to_datafusion;
use sightline_macros::async_impl;
use sightline_plan::refine::{list_node_planners, prepare_for_execution, refine};

use crate::fragment::Kind;

pub(crate) type Plan = Arc<dyn ExecutionPlan>;

pub(crate) struct SharePlan {
    /// Optimised, but without yield points.
    pub plan: Plan,
    /// For an aggregate: the final step, still on top of the unoptimised partial one.
    pub merge: Option<Plan>,
}

pub(crate) async fn plan_share(
    ctx: &QueryContext,
    kind: Kind,
    plan: LogicalPlan,
    state: &SessionState,
) -> Result<SharePlan> {
    let plan = refine(ctx, state, plan).map_err(to_datafusion)?;
    if kind != Kind::Aggregate {
        return Ok(SharePlan { plan: state.query_planner().create_physical_plan(&plan, state).await?, merge: None });
    }
    // The optimizer may fuse the two steps, so the partial one is taken out first and optimised alone.
    let capture = Arc::new(Capture::default());
    let planners = std::iter::once(capture.clone() as _).chain(list_node_planners());
    let planner = DefaultPhysicalPlanner::with_extension_planners(planners.collect());
    let plan = prepare_for_execution(plan, state.execution_props())?;
    let marked = LogicalPlan::Extension(Extension { node: Arc::new(Marker(plan)) });
    planner.create_physical_plan(&marked, state).await?;
    let merge = capture.0.lock().take();
    let partial = merge.as_ref().and_then(|merge| find_partial(merge)).map(|partial| Arc::new(partial.clone()));
    let partial = partial.ok_or_else(|| internal_datafusion_err!("an aggregate was not planned in two steps"))?;
    Ok(SharePlan { plan: planner.optimize_physical_plan(partial, state, |_, _| {})?, merge })
}

/// The partial aggregate below a final one.
pub(crate) fn find_partial(merge: &Plan) -> Option<&AggregateExec> {
    let input = merge.downcast_ref::<AggregateExec>()?.input();
    input.downcast_ref::<AggregateExec>().filter(|partial| *partial.mode() == AggregateMode::Partial)
}

/// Marks the plan that [`Capture`] takes. DataFusion shows an unoptimised physical plan only to extension planners.
#[derive(Debug, PartialEq, Eq, PartialOrd, Hash)]
struct Marker(LogicalPlan);

impl UserDefinedLogicalNodeCore for Marker {
    fn name(&self) -> &'static str {
        "Fragment"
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
        f.write_str("Fragment")
    }

    fn with_exprs_and_inputs(&self, _: Vec<Expr>, mut inputs: Vec<LogicalPlan>) -> Result<Marker> {
        inputs.pop().map(Marker).ok_or_else(|| internal_datafusion_err!("a fragment has one input"))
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
