//! Runs a plan and streams its rows, under cancel and deadline.

use std::collections::HashSet;
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch};
use arrow::compute::{CastOptions, cast, cast_with_options};
use arrow::datatypes::{DataType, FieldRef, Schema};
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::datasource::source_as_provider;
use datafusion::execution::session_state::SessionState;
use datafusion::logical_expr::expr_rewriter::unnormalize_cols;
use datafusion::logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder};
use datafusion::physical_plan::{ExecutionPlan, SendableRecordBatchStream, execute_stream};
use datafusion::scalar::ScalarValue;
use futures::future::BoxFuture;
use futures::{StreamExt, TryStreamExt};
use sightline_context::answer::RowStream;
use sightline_context::audit::reads::may_need_event;
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_context::session_handle::SessionHandle;
use sightline_context::supervision::supervise_plan;
use sightline_macros::boxed;
use sightline_passes::walk::WalkNested;
use sightline_scan::table::Table;
use sightline_types::codec::array::check_nesting;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result};
use sightline_types::sql_type::SqlType;

use crate::audit::report_scans;
use crate::cache::results::list_tables;
use crate::destination::Destination;
use crate::distribute::{Origin, Source, plan_distributed};
use crate::interrupt::{await_planning, make_interruptible, run_planning};
use crate::relation::as_of::PastTable;
use crate::runtime::{self, CachedSessionState, Parallelism};
use crate::{Planned, PlannerRuntime};

/// Runs a plan: optimises, makes it physical, and streams. Rows come as `columns` say (see `Answer::Rows`).
///
/// # Errors
/// 57014 once the statement is cancelled or `statement_timeout` is over, also from the stream.
pub fn run(
    ctx: &Arc<QueryContext>,
    planned: Planned,
    parameters: Vec<ScalarValue>,
) -> BoxFuture<'_, Result<RowStream>> {
    run_into(ctx, planned, parameters, None)
}

/// As [`run`]. If the nodes that compute the rows write them to the destination, the stream has none.
///
/// # Errors
/// As [`run`]; from the stream also those of writing.
#[boxed]
pub async fn run_into(
    ctx: &Arc<QueryContext>,
    mut planned: Planned,
    parameters: Vec<ScalarValue>,
    destination: Option<Arc<Destination>>,
) -> Result<RowStream> {
    let results = &PlannerRuntime::of(&ctx.database).results;
    // A result without its rows must not be cached.
    planned.optimized = planned.optimized.filter(|_| destination.is_none());
    let origin = Origin::new(ctx, &mut planned, &parameters, destination);
    // Hidden parameters tell apart the results of sessions that share a plan.
    let (kept, parameters) = (planned.is_optimized(), planned.with_hidden(parameters));
    // Cached results and direct pipelines bypass the check in `optimized`.
    if kept && may_need_event(ctx) {
        Box::pin(report_scans(ctx, &planned.plan)).await?;
    }
    let gathering = match results.find(planned.optimized, || list_tables(&planned.plan), &parameters) {
        Ok(rows) => return Ok(rows),
        Err(gathering) => gathering,
    };
    let is_forced = origin.as_ref().is_some_and(Origin::is_forced);
    let rows = match ctx.limits.race(run_direct(ctx, &planned, &parameters, is_forced)).await? {
        Some(rows) => rows,
        None => {
            let running = physical(ctx, planned.plan, &planned.columns, kept, parameters, origin);
            let (physical, task, parallelism) = Box::pin(ctx.limits.race(running)).await??;
            let queue = &PlannerRuntime::of(&ctx.database).queue;
            stream(queue.enqueue(ctx, physical, task, parallelism), planned.columns, ctx.limits.clone())
        }
    };
    Ok(results.gathered(gathering, rows))
}

/// The rows of the plan's pipeline, if it has one and the query is small.
async fn run_direct(
    ctx: &QueryContext,
    planned: &Planned,
    parameters: &[ScalarValue],
    is_forced: bool,
) -> Option<RowStream> {
    planned.generic.as_ref()?.pipeline.as_ref().filter(|_| !is_forced)?.run(ctx, parameters).await
}

/// The optimised plan, and the physical one as DataFusion displays it, for EXPLAIN; with `analyze` it has been run, and
/// has its metrics.
///
/// # Errors
/// As [`run`].
#[boxed]
pub async fn explain(
    ctx: &Arc<QueryContext>,
    mut planned: Planned,
    parameters: Vec<ScalarValue>,
    analyze: bool,
) -> Result<(LogicalPlan, Arc<dyn ExecutionPlan>)> {
    let origin = Origin::new(ctx, &mut planned, &parameters, None).filter(|_| Source::is_explained(ctx));
    let (kept, parameters) = (planned.is_optimized(), planned.with_hidden(parameters));
    let running = optimized(ctx, planned.plan, &planned.columns, kept, parameters, origin, analyze);
    let (optimized, mut physical, task, parallelism) = ctx.limits.race(running).await??;
    if analyze {
        // This rebuilds operators, and only those that run have metrics.
        physical = make_interruptible(ctx, physical).map_err(from_datafusion)?;
        let queue = &PlannerRuntime::of(&ctx.database).queue;
        let mut rows = queue.enqueue(ctx, physical.clone(), task, parallelism);
        while ctx.limits.race(rows.try_next()).await?.map_err(from_datafusion)?.is_some() {}
    }
    Ok((optimized, physical))
}

/// The optimised plan; with `kept` it is optimised already but for the values of its parameters.
pub(crate) async fn optimize_logical(
    ctx: &Arc<QueryContext>,
    plan: LogicalPlan,
    columns: &[Column],
    kept: bool,
    parameters: Vec<ScalarValue>,
) -> Result<LogicalPlan> {
    let ready = PlannerRuntime::of(&ctx.database).state(&ctx.settings);
    let optimized = match kept {
        false => {
            let plan = with_parameters(shown_names(ctx, plan, columns)?, parameters)?;
            run_planning(ctx, || ready.state.optimize(&plan).map_err(from_datafusion))?
        }
        true => bind_optimized(&ready, plan, parameters)?,
    };
    crate::subquery::limit_expr::computed(ctx, optimized).await
}

/// Puts the values of its parameters into an optimised plan, and computes what has become constant.
pub(crate) fn bind_optimized(
    ready: &CachedSessionState,
    plan: LogicalPlan,
    parameters: Vec<ScalarValue>,
) -> Result<LogicalPlan> {
    if parameters.is_empty() {
        return Ok(plan);
    }
    ready.simplifier.optimize(with_parameters(plan, parameters)?, &ready.state, |_, _| {}).map_err(from_datafusion)
}

pub(crate) fn choose_parallelism(ctx: &QueryContext, plan: &LogicalPlan) -> Parallelism {
    match ctx.settings.get("force_parallel_mode") {
        _ if crate::effects::needs_one_thread(plan) => Parallelism::Serial,
        Some("regress") => Parallelism::Regress,
        Some("on") => Parallelism::Parallel,
        // No session can set this value. The server forces it where rows must stay in order.
        Some("serial") => Parallelism::Serial,
        _ if is_small(ctx, plan, &PlannerRuntime::of(&ctx.database).state(&ctx.settings).state) => Parallelism::Serial,
        _ => Parallelism::Parallel,
    }
}

/// The optimised plan and the physical one.
async fn optimized(
    ctx: &Arc<QueryContext>,
    plan: LogicalPlan,
    columns: &[Column],
    kept: bool,
    parameters: Vec<ScalarValue>,
    origin: Option<Origin>,
    will_run: bool,
) -> Result<(LogicalPlan, Arc<dyn ExecutionPlan>, Arc<datafusion::execution::TaskContext>, Parallelism)> {
    let optimized = optimize_logical(ctx, plan, columns, kept, parameters).await?;
    if will_run && may_need_event(ctx) {
        Box::pin(report_scans(ctx, &optimized)).await?;
    }
    let parallelism = choose_parallelism(ctx, &optimized);
    let ready = PlannerRuntime::of(&ctx.database).ready(&ctx.settings, parallelism);
    let optimized = crate::refine::refine(ctx, &ready.state, optimized)?;
    let physical = match plan_distributed(ctx, origin, &optimized, &ready).await {
        Some(distributed) => distributed,
        None => {
            let planning = ready.state.query_planner().create_physical_plan(&optimized, &ready.state);
            await_planning(ctx, async { planning.await.map_err(from_datafusion) }).await?
        }
    };
    let task = ready.task(&ctx.memory, PlannerRuntime::of(&ctx.database).runtime())?;
    Ok((optimized, physical, task, parallelism))
}

async fn physical(
    ctx: &Arc<QueryContext>,
    plan: LogicalPlan,
    columns: &[Column],
    kept: bool,
    parameters: Vec<ScalarValue>,
    origin: Option<Origin>,
) -> Result<(Arc<dyn ExecutionPlan>, Arc<datafusion::execution::TaskContext>, Parallelism)> {
    let (_, physical, task, parallelism) =
        Box::pin(optimized(ctx, plan, columns, kept, parameters, origin, true)).await?;
    Ok((make_interruptible(ctx, physical).map_err(from_datafusion)?, task, parallelism))
}

fn with_parameters(plan: LogicalPlan, parameters: Vec<ScalarValue>) -> Result<LogicalPlan> {
    if parameters.is_empty() {
        return Ok(plan);
    }
    crate::parameters::bind_parameters(plan, parameters)
}

/// Columns of a `reg*` type leave as names, vectors as their items. `told` are the columns that the client was told of.
fn shown_names(ctx: &Arc<QueryContext>, plan: LogicalPlan, told: &[Column]) -> Result<LogicalPlan> {
    // Rows of a subquery are told to nobody: the query around it goes on with their numbers.
    if told.is_empty() || !is_shown_otherwise(&plan) && told.iter().all(|c| printer(&c.ty).is_none()) {
        return Ok(plan);
    }
    let type_of = |n: usize, field: &FieldRef| match told.get(n).map(|c| &c.ty) {
        Some(ty) if printer(ty).is_some() || *ty == SqlType::Oid => ty.clone(),
        _ => SqlType::of_field(field),
    };
    let schema = plan.schema().clone();
    let origins = crate::output_columns::origins(ctx, &plan);
    let exprs = schema
        .columns()
        .into_iter()
        .zip(schema.fields())
        .enumerate()
        .map(|(n, (column, field))| match printed_by(origins.get(n).copied().flatten(), &type_of(n, field)) {
            Some(name) => match sightline_context::registry::bind_function(ctx, &name) {
                Some(function) => Ok(function.call(vec![Expr::Column(column)]).alias(field.name())),
                None => Err(Error::internal(format!("function {name} is missing"))),
            },
            None => Ok(Expr::Column(column)),
        })
        .collect::<Result<Vec<_>>>()?;
    LogicalPlanBuilder::from(plan).project(exprs).and_then(|b| b.build()).map_err(from_datafusion)
}

/// Whether a column may leave in another form than it is held in, which a function of the session makes.
pub(crate) fn is_shown_otherwise(plan: &LogicalPlan) -> bool {
    let mut types = plan.schema().fields().iter().map(|f| SqlType::of_field(f));
    types.any(|ty| printer(&ty).is_some() || is_numbers(&ty))
}

/// What an `int2vector` or `oidvector` is held as.
fn is_numbers(ty: &SqlType) -> bool {
    matches!(ty, SqlType::Array(item) if matches!(**item, SqlType::SmallInt | SqlType::Oid))
}

/// The function that prints a column, which is of the catalog if `origin` says so.
fn printed_by(origin: Option<(u32, i16)>, ty: &SqlType) -> Option<String> {
    let vector = origin.is_some_and(|(table, number)| sightline_context::catalog::is_vector(table, number));
    if vector && is_numbers(ty) { Some("vector_out".to_string()) } else { printer(ty) }
}

/// The function that prints a type whose values are numbers and leave as names.
pub(crate) fn printer(ty: &SqlType) -> Option<String> {
    match ty {
        SqlType::Reg(kind) => Some(format!("{}_out", kind.name())),
        SqlType::Array(item) => match **item {
            SqlType::Reg(kind) => Some(format!("{}[]_out", kind.name())),
            _ => None,
        },
        _ => None,
    }
}

/// Whether the plan reads so few rows that one partition is faster.
fn is_small(ctx: &QueryContext, plan: &LogicalPlan, state: &SessionState) -> bool {
    let given = ctx.given.iter().map(|g| g.rows()).sum::<u64>();
    read_rows(plan, Some(state), &mut HashSet::new()).is_ok_and(|rows| rows + given < runtime::SMALL_ROWS as u64)
}

/// The rows of the tables that a plan scans, whatever its filters.
///
/// # Errors
/// Those of walking the plan.
pub fn count_table_rows(plan: &LogicalPlan) -> datafusion::common::Result<u64> {
    read_rows(plan, None, &mut HashSet::new())
}

/// How many rows its tables have; a query that is read several times counts once. With a `state`, skipped parts do not count.
fn read_rows(
    plan: &LogicalPlan,
    state: Option<&SessionState>,
    seen: &mut HashSet<usize>,
) -> datafusion::common::Result<u64> {
    let mut rows = 0_u64;
    plan.apply_nested(|node| {
        if let LogicalPlan::TableScan(scan) = node
            && let Ok(provider) = source_as_provider(&scan.source)
        {
            if let Some(table) = (provider.as_ref() as &dyn std::any::Any).downcast_ref::<Table>() {
                let all = table.snapshot().rows();
                // To look at zone maps takes a while, too.
                let many = all >= runtime::SMALL_ROWS as u64 && !scan.filters.is_empty();
                rows += match state.filter(|_| many) {
                    Some(state) => table.rows_left(state, &unnormalize_cols(scan.filters.iter().cloned()))?,
                    None => all,
                };
            } else if let Some(table) = provider.downcast_ref::<PastTable>() {
                rows += table.rows();
            } else if let Some(inner) = crate::subquery::materialized_cte::inside(provider.as_ref())
                && seen.insert(std::ptr::from_ref(inner) as usize)
            {
                rows += read_rows(inner, state, seen)?;
            }
        }
        Ok(TreeNodeRecursion::Continue)
    })?;
    Ok(rows)
}

fn stream(rows: SendableRecordBatchStream, columns: Arc<[Column]>, limits: SessionHandle) -> RowStream {
    Box::pin(futures::stream::unfold(Some((rows, limits)), move |state| {
        let columns = columns.clone();
        async move {
            let (mut rows, limits) = state?;
            let timing = limits.meter().start_timing();
            let next = match limits.race(rows.next()).await {
                Ok(Some(Ok(batch))) => conform(&batch, &columns),
                Ok(Some(Err(e))) => Err(from_datafusion(e)),
                Ok(None) => return None,
                Err(e) => Err(e),
            };
            drop(timing);
            let rest = next.is_ok().then_some((rows, limits));
            Some((next, rest))
        }
    }))
}

/// The batch in its columns' own Arrow types.
pub fn conform(batch: &RecordBatch, columns: &[Column]) -> Result<RecordBatch> {
    let arrays =
        batch.columns().iter().zip(columns).map(|(a, c)| conform_array(a, &c.ty)).collect::<Result<Vec<_>>>()?;
    let fields = arrays
        .iter()
        .zip(columns)
        .map(|(a, c)| c.ty.field(&c.name, true).with_data_type(a.data_type().clone()))
        .collect::<Vec<_>>();
    let options = arrow::array::RecordBatchOptions::new().with_row_count(Some(batch.num_rows()));
    Ok(RecordBatch::try_new_with_options(Arc::new(Schema::new(fields)), arrays, &options)?)
}

fn conform_array(array: &ArrayRef, ty: &SqlType) -> Result<ArrayRef> {
    if let DataType::Dictionary(_, values) = array.data_type() {
        return conform_array(&cast(array, values)?, ty);
    }
    let wanted = ty.arrow();
    let keep = match ty {
        SqlType::Numeric(_) => array.data_type().is_decimal() || *array.data_type() == wanted,
        SqlType::Reg(_) | SqlType::Void => true,
        // Rows are shown as they are, by what their fields say.
        SqlType::Composite(_) | SqlType::Text if matches!(array.data_type(), DataType::Struct(_)) => true,
        SqlType::Array(_) if printer(ty).is_some() => true,
        _ => *array.data_type() == wanted,
    };
    if keep {
        return Ok(array.clone());
    }
    check_nesting(array.data_type(), &wanted)?;
    if let (DataType::List(_), Some(item)) =
        (array.data_type(), sightline_passes::coerce::element_types::item_field(&wanted))
        && let Some(body) =
            sightline_passes::datatype::numeric::cast_body(array.data_type(), &ty.field("", true).into())
        && *item.data_type() == sightline_functions::numeric::NUMERIC
    {
        return body(std::slice::from_ref(array)).map_err(from_datafusion);
    }
    let strict = CastOptions { safe: false, ..CastOptions::default() };
    Ok(cast_with_options(array, &wanted, &strict)?)
}

/// Runs a plan inside another statement: rows as DataFusion makes them, under the other's limits.
pub(crate) async fn raw(ctx: &Arc<QueryContext>, plan: LogicalPlan) -> Result<SendableRecordBatchStream> {
    let (physical, task, _) = physical(ctx, plan, &[], false, vec![], None).await?;
    supervise_plan(|| execute_stream(physical, task)).map_err(from_datafusion)
}
