//! The extension point for running parts of a query on other nodes, and the planning steps that it needs.

use std::sync::Arc;

use datafusion::execution::TaskContext;
use datafusion::logical_expr::LogicalPlan;
use datafusion::physical_plan::ExecutionPlan;
use datafusion::scalar::ScalarValue;
use futures::future::BoxFuture;
use sightline_context::query::QueryContext;
use sightline_macros::boxed;
use sightline_syntax::parser::{Body, Statement};
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use crate::links;
use crate::runtime::{CachedSessionState, Parallelism};
use crate::{Planned, PlannerRuntime, execute};

const SETTING: &str = "distributed_queries";

/// What another node needs to plan a query again.
#[derive(Clone, Debug)]
pub struct Source {
    pub statement: Arc<Statement>,
    pub types: Vec<SqlType>,
    pub parameters: Vec<ScalarValue>,
    /// The query is distributed wherever that is possible, whatever it costs.
    pub is_forced: bool,
}

impl Source {
    /// Returns none if the statement runs on this node alone.
    pub fn new(
        ctx: &QueryContext,
        statement: &Arc<Statement>,
        types: &[SqlType],
        parameters: &[ScalarValue],
    ) -> Option<Box<Source>> {
        if !ctx.database.engine.is_clustered()
            || !matches!(&statement.body, Body::Query(query) if query.locks.is_empty())
        {
            return None;
        }
        let is_forced = ctx.settings.get(SETTING).filter(|mode| *mode != "off")? != "on";
        let (statement, types, parameters) = (statement.clone(), types.to_vec(), parameters.to_vec());
        Some(Box::new(Source { statement, types, parameters, is_forced }))
    }

    /// Whether EXPLAIN shows the distributed plan. Under `regress` it does not, so that scripts see the plans of one node.
    pub fn is_explained(ctx: &QueryContext) -> bool {
        ctx.settings.get(SETTING) != Some("regress")
    }
}

/// Returns a physical plan that uses other nodes, or none. It is given the optimised plan and the state to plan with.
pub struct Distributor(pub Distribute);

pub type Distribute = for<'a> fn(
    &'a Arc<QueryContext>,
    &'a Source,
    &'a LogicalPlan,
    &'a Arc<CachedSessionState>,
) -> BoxFuture<'a, Option<Arc<dyn ExecutionPlan>>>;

/// The distributed plan of a query, if it has one.
pub(crate) async fn plan_distributed(
    ctx: &Arc<QueryContext>,
    source: Option<&Source>,
    plan: &LogicalPlan,
    parallelism: Parallelism,
) -> Option<Arc<dyn ExecutionPlan>> {
    let source = source.filter(|source| source.is_forced || parallelism != Parallelism::Serial)?;
    let state = PlannerRuntime::of(&ctx.database).ready(&ctx.settings, parallelism);
    (links::get().distributor.0)(ctx, source, plan, &state).await
}

/// Binds the parameters and finishes logical optimisation.
///
/// # Errors
/// Those of evaluating constants.
#[boxed]
pub async fn optimize_plan(
    ctx: &Arc<QueryContext>,
    planned: Planned,
    parameters: Vec<ScalarValue>,
) -> Result<LogicalPlan> {
    let (kept, parameters) = (planned.is_optimized(), planned.with_hidden(parameters));
    Box::pin(execute::optimize_logical(ctx, planned.plan, &planned.columns, kept, parameters)).await
}

/// The state whose number of partitions suits an optimised plan.
pub fn choose_state(ctx: &QueryContext, plan: &LogicalPlan) -> Arc<CachedSessionState> {
    PlannerRuntime::of(&ctx.database).ready(&ctx.settings, execute::choose_parallelism(ctx, plan))
}

/// The context in which a plan of that state runs under the statement's memory limits.
///
/// # Errors
/// XX000 if DataFusion refuses the settings.
pub fn create_task(ctx: &QueryContext, state: &CachedSessionState) -> Result<Arc<TaskContext>> {
    state.task(&ctx.memory, PlannerRuntime::of(&ctx.database).runtime())
}
