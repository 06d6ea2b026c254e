//! Extension points for the plan rewrites of features, and for the planning of their logical nodes.

use std::sync::Arc;

use datafusion::common::DFSchema;
use datafusion::execution::context::ExecutionProps;
use datafusion::execution::session_state::SessionState;
use datafusion::logical_expr::LogicalPlan;
use datafusion::physical_expr::expressions::Column;
use datafusion::physical_plan::projection::ProjectionExec;
use datafusion::physical_plan::{ExecutionPlan, PhysicalExpr};
use datafusion::physical_planner::ExtensionPlanner;
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_context::registry::{self, ExtensionPoint};
use sightline_passes::datatype::numeric::unpack_numerics;
use sightline_passes::lower::short_circuit::guard_plan;
use sightline_passes::workaround::finished;
use sightline_types::error::Result;

pub use crate::index_expressions::attach_key_expressions;
use crate::time_ranges::add_time_ranges;

/// Rewrites a plan from the SQL planner before its types are resolved. It sees the plan of a view a second time, inside its reader.
pub struct FeaturePass(pub fn(LogicalPlan) -> datafusion::common::Result<LogicalPlan>);

impl ExtensionPoint for FeaturePass {}

/// Two rewrites of an optimised plan, which run at each execution. No logical rule runs on their results.
pub struct PlanRefinement {
    /// What does not depend on the data, so that it can be cached. It leaves a plan that it has prepared unchanged.
    pub prepare: Rewrite,
    /// The rest. Its input is prepared and has no parameters.
    pub refine: Rewrite,
}

pub type Rewrite = fn(&QueryContext, &SessionState, LogicalPlan) -> datafusion::common::Result<LogicalPlan>;

impl ExtensionPoint for PlanRefinement {}

/// Creates the operators for a feature's logical nodes.
pub struct NodePlanner(pub Arc<dyn ExtensionPlanner + Send + Sync>);

impl ExtensionPoint for NodePlanner {}

/// Applies all refinements.
///
/// # Errors
/// 57014 if the statement is cancelled; those of optimising its WITH queries.
pub fn refine(ctx: &QueryContext, state: &SessionState, plan: LogicalPlan) -> Result<LogicalPlan> {
    let mut steps = registry::entries::<PlanRefinement>().iter().flat_map(|steps| [steps.prepare, steps.refine]);
    let refined = steps.try_fold(plan, |plan, step| step(ctx, state, plan));
    let ranged = refined.and_then(|plan| add_time_ranges(plan, ctx.settings.time_zone()));
    ranged.and_then(|plan| attach_key_expressions(ctx, plan)).map_err(from_datafusion)
}

/// Applies the steps whose result can be cached.
///
/// # Errors
/// As [`refine`].
pub fn prepare(ctx: &QueryContext, state: &SessionState, plan: LogicalPlan) -> Result<LogicalPlan> {
    let mut refinements = registry::entries::<PlanRefinement>().iter();
    refinements.try_fold(plan, |plan, steps| (steps.prepare)(ctx, state, plan)).map_err(from_datafusion)
}

/// Applies the last rewrites of a logical plan, after which only the physical planner may see it.
///
/// # Errors
/// 57014 if the statement is cancelled; those of compiling a condition.
pub fn prepare_for_execution(plan: LogicalPlan, props: &ExecutionProps) -> datafusion::common::Result<LogicalPlan> {
    let plan = finished(crate::effects::complete_plan(plan)?)?;
    guard_plan(unpack_numerics(crate::json_paths::extract_paths(plan)?)?, props)
}

/// The planners that a refined plan needs.
pub fn list_node_planners() -> impl Iterator<Item = Arc<dyn ExtensionPlanner + Send + Sync>> {
    registry::entries::<NodePlanner>().iter().map(|planner| planner.0.clone())
}

/// DataFusion requires the logical names of an extension's columns, though its own operators may use others.
pub fn rename_columns(
    input: Arc<dyn ExecutionPlan>,
    schema: &DFSchema,
) -> datafusion::common::Result<Arc<dyn ExecutionPlan>> {
    let actual = input.schema();
    if schema.matches_arrow_schema(&actual) {
        return Ok(input);
    }
    let columns = actual.fields().iter().zip(schema.fields()).enumerate().map(|(n, (actual, wanted))| {
        (Arc::new(Column::new(actual.name(), n)) as Arc<dyn PhysicalExpr>, wanted.name().clone())
    });
    Ok(Arc::new(ProjectionExec::try_new(columns, input)?))
}
