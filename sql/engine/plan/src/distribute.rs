//! The extension point for running parts of a query on other nodes, and the planning steps that it needs.

use std::sync::Arc;

use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::datasource::DefaultTableSource;
use datafusion::execution::TaskContext;
use datafusion::logical_expr::{LogicalPlan, TableScan};
use datafusion::physical_plan::ExecutionPlan;
use datafusion::scalar::ScalarValue;
use datafusion::sql::sqlparser::ast;
use futures::future::BoxFuture;
use sightline_context::query::QueryContext;
use sightline_files::BucketFiles;
use sightline_macros::boxed;
use sightline_passes::walk::Walk;
use sightline_syntax::parser::{Body, Statement};
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use crate::destination::Destination;
use crate::links;
use crate::runtime::{CachedSessionState, Parallelism};
use crate::{Planned, PlannerRuntime, effects, execute};

const SETTING: &str = "distributed_queries";
/// A query of smaller tables takes about as long as asking another node.
const TABLE_ROWS_MIN: u64 = 1_000_000;
/// Loading so many bytes of a file takes about as long as a query takes for one row of a table.
const FILE_BYTES_PER_ROW: u64 = 16;

/// What another node needs to plan a query again.
#[derive(Clone, Debug)]
pub struct Source {
    pub statement: Arc<Statement>,
    pub types: Vec<SqlType>,
    pub parameters: Vec<ScalarValue>,
    /// The query is distributed wherever that is possible, whatever it costs.
    pub is_forced: bool,
    /// Set if other nodes may write its rows.
    pub destination: Option<Arc<Destination>>,
}

impl Source {
    /// Returns none if the statement runs on this node alone.
    pub fn new(
        ctx: &QueryContext,
        statement: &Arc<Statement>,
        types: &[SqlType],
        parameters: &[ScalarValue],
    ) -> Option<Box<Source>> {
        let is_forced = read_mode(ctx)?;
        if !matches!(&statement.body, Body::Query(query) if query.locks.is_empty()) {
            return None;
        }
        let (statement, types, parameters) = (statement.clone(), types.to_vec(), parameters.to_vec());
        Some(Box::new(Source { statement, types, parameters, is_forced, destination: None }))
    }

    /// Whether EXPLAIN shows the distributed plan. Under `regress` it does not, so that scripts see the plans of one node.
    pub fn is_explained(ctx: &QueryContext) -> bool {
        ctx.settings.get(SETTING) != Some("regress")
    }
}

/// Whether distribution is forced; none if it is off.
pub fn read_mode(ctx: &QueryContext) -> Option<bool> {
    let mode = ctx.database.engine.is_clustered().then(|| ctx.settings.get(SETTING))??;
    (mode != "off").then_some(mode != "on")
}

/// A copy of a query that other nodes may have to plan.
pub(crate) fn keep_query(ctx: &QueryContext, query: &ast::Query) -> Option<Arc<ast::Query>> {
    let may_scan = !matches!(*query.body, ast::SetExpr::Values(_));
    (may_scan && ctx.database.engine.is_clustered()).then(|| Arc::new(query.clone()))
}

/// Where the text of a query comes from.
pub(crate) enum Origin {
    Text(Box<Source>),
    /// Printed only if the query is large enough to be distributed.
    Syntax {
        query: Arc<ast::Query>,
        types: Vec<SqlType>,
        parameters: Vec<ScalarValue>,
        is_forced: bool,
        destination: Option<Arc<Destination>>,
    },
}

impl Origin {
    /// Returns none if the query runs on this node alone.
    pub(crate) fn new(
        ctx: &QueryContext,
        planned: &mut Planned,
        parameters: &[ScalarValue],
        destination: Option<Arc<Destination>>,
    ) -> Option<Origin> {
        planned.source.take().map(Origin::Text).or_else(|| {
            let (query, is_forced) = (planned.query.take()?, read_mode(ctx)?);
            Some(Origin::Syntax {
                query,
                types: planned.parameters.clone(),
                parameters: parameters.to_vec(),
                is_forced,
                destination,
            })
        })
    }

    pub(crate) fn is_forced(&self) -> bool {
        match self {
            Origin::Text(source) => source.is_forced,
            Origin::Syntax { is_forced, .. } => *is_forced,
        }
    }

    fn into_source(self, ctx: &QueryContext) -> Option<Box<Source>> {
        match self {
            Origin::Text(source) => Some(source),
            Origin::Syntax { query, types, parameters, is_forced: _, destination } => {
                let statement = PlannerRuntime::of(&ctx.database).texts.parse(&query.to_string()).ok()?.pop()?;
                Some(Box::new(Source { destination, ..*Source::new(ctx, &statement, &types, &parameters)? }))
            }
        }
    }
}

/// Returns a physical plan that uses other nodes, or none. It is given the refined plan and the state to plan with.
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
    origin: Option<Origin>,
    plan: &LogicalPlan,
    state: &Arc<CachedSessionState>,
) -> Option<Arc<dyn ExecutionPlan>> {
    let origin = origin?;
    let is_load = matches!(origin, Origin::Syntax { destination: Some(_), .. });
    let file_rows = if is_load { weigh_files(plan) } else { 0 };
    let rows_min = match origin.is_forced() {
        _ if ctx.settings.get("force_parallel_mode") == Some("serial") => return None,
        true => 1,
        // Files are read in one partition, which keeps their order.
        false if state.parallelism == Parallelism::Serial && file_rows == 0 => return None,
        false => TABLE_ROWS_MIN,
    };
    // A distributed plan runs ahead of its reader, and again after a fault.
    if execute::count_table_rows(plan).ok()? + file_rows < rows_min || effects::plan_acts(plan).ok()? {
        return None;
    }
    (links::get().distributor.0)(ctx, &*origin.into_source(ctx)?, plan, state).await
}

/// The files that a scan reads, if they can be divided among nodes.
pub fn find_files(scan: &TableScan) -> Option<BucketFiles<'_>> {
    let provider = &scan.source.downcast_ref::<DefaultTableSource>()?.table_provider;
    BucketFiles::find(provider.as_ref()).filter(|files| files.count() > 1)
}

/// How many rows of a table are as much work as the plan's files that can be divided.
pub fn weigh_files(plan: &LogicalPlan) -> u64 {
    let mut rows = 0;
    let walked = plan.apply(|node| {
        if let LogicalPlan::TableScan(scan) = node {
            rows += find_files(scan).map_or(0, |files| files.count_bytes().div_ceil(FILE_BYTES_PER_ROW));
        }
        Ok(TreeNodeRecursion::Continue)
    });
    walked.map_or(0, |_| rows)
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
