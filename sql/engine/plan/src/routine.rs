//! The extension point for calls of user-defined functions, and the scope in which their bodies are planned.
//!
//! A call is *bound* to one overload before macros are expanded, *lowered* to calls that DataFusion can plan after that, and
//! its body is planned just before DataFusion's planner runs.

use std::cell::Cell;
use std::collections::{BTreeMap, HashMap};
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use arrow::datatypes::FieldRef;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{DFSchema, ScalarValue};
use datafusion::execution::SendableRecordBatchStream;
use datafusion::logical_expr::planner::{PlannedRelation, RelationPlanner, RelationPlannerContext, RelationPlanning};
use datafusion::logical_expr::{AggregateUDF, Expr, LogicalPlan, ScalarUDF};
use sightline_analysis::routine::may_call;
use sightline_context::error::from_datafusion;
use sightline_context::identity::Identity;
use sightline_context::query::{QueryContext, run_blocking};
use sightline_context::routine::{BoundCall, Lookup, Routine, has_routines, visit_call_names};
use sightline_functions::error::to_datafusion;
use sightline_macros::boxed;
use sightline_passes::walk::{Walk, WalkNested};
use sightline_storage::catalog::ViewDef;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;
use sqlparser::ast::{self, TableFactor, Visit};

use crate::collation::{declared, seal};
use crate::function::transaction_time;
use crate::links;
use crate::provider::Provider;
use crate::subquery::materialized_cte;
use crate::{NameScope, analyzed, execute, output_columns, plan_stored};

/// How deep functions may call functions.
const DEPTH_MAX: usize = 24;
/// How many calls one call may expand to. Functions that each call the next one twice would otherwise run for ever.
const CALLS_MAX: usize = 1000;
/// How deep standalone expressions with calls may nest, which they do through the checks of domains.
const EXPRESSION_DEPTH_MAX: usize = 5;

thread_local! {
    static EXPRESSION_DEPTH: Cell<usize> = const { Cell::new(0) };
}

pub struct RoutinePlanner {
    pub bind_query: BindQuery,
    /// Gets the search path of the query's types.
    pub lower_query: fn(&QueryContext, &[String], &mut ast::Query) -> Result<()>,
    /// Binds and lowers the calls in a standalone expression.
    pub lower_expr: fn(&Arc<QueryContext>, &mut ast::Expr, &DFSchema) -> Result<()>,
    pub plan_function: fn(&CallScope, &Routine, &BoundCall) -> Result<PlannedFunction>,
    pub plan_relation: PlanRelation,
}

pub type BindQuery = fn(&Arc<QueryContext>, &Lookup, &mut ast::Query, &[Option<SqlType>]) -> Result<()>;
pub type PlanRelation =
    fn(&CallScope, &Routine, &BoundCall, TableFactor, &mut dyn RelationPlannerContext) -> Result<PlannedRelation>;

#[derive(Clone, Debug)]
pub enum PlannedFunction {
    Scalar(Arc<ScalarUDF>),
    Aggregate(Arc<AggregateUDF>),
}

/// The routines that one query calls in expressions, by the names of their calls.
#[derive(Debug, Default)]
pub(crate) struct PlannedFunctions(HashMap<String, PlannedFunction>);

impl PlannedFunctions {
    pub(crate) fn find_scalar(&self, name: &str) -> Option<Arc<ScalarUDF>> {
        if let PlannedFunction::Scalar(function) = self.0.get(name)? { Some(function.clone()) } else { None }
    }

    pub(crate) fn find_aggregate(&self, name: &str) -> Option<Arc<AggregateUDF>> {
        if let PlannedFunction::Aggregate(function) = self.0.get(name)? { Some(function.clone()) } else { None }
    }
}

/// The functions whose bodies enclose a query, and how many calls the innermost one has expanded to.
#[derive(Clone, Debug, Default)]
pub(crate) struct CallStack {
    routines: Vec<u32>,
    calls: Option<Arc<AtomicUsize>>,
}

impl CallStack {
    pub(crate) fn is_inside_routine(&self) -> bool {
        !self.routines.is_empty()
    }

    fn count_calls(&self) -> usize {
        self.calls.as_ref().map_or(0, |calls| calls.load(Ordering::Relaxed))
    }

    fn add_calls(&self, count: usize) -> Result<()> {
        match self.calls.as_ref().map(|calls| calls.fetch_add(count, Ordering::Relaxed) + count) {
            Some(total) if total > CALLS_MAX => {
                let message = format!("a function call expands to more than {CALLS_MAX} calls");
                Err(Error::new(SqlState::STATEMENT_TOO_COMPLEX, message))
            }
            _ => Ok(()),
        }
    }
}

fn report_depth() -> Error {
    Error::new(SqlState::STATEMENT_TOO_COMPLEX, "function calls are nested too deeply")
}

/// Where a function's body is planned: with the rights of its caller, and without the caller's names.
#[derive(Clone)]
pub struct CallScope {
    pub ctx: Arc<QueryContext>,
    /// The parameters of the query that has the call.
    pub parameters: Vec<Option<FieldRef>>,
    names: NameScope,
}

impl fmt::Debug for CallScope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CallScope").finish_non_exhaustive()
    }
}

impl CallScope {
    /// The scope of a statement of the session.
    pub fn new(ctx: &Arc<QueryContext>) -> CallScope {
        CallScope { ctx: ctx.clone(), parameters: Vec::new(), names: NameScope::session(ctx) }
    }

    /// The scope of a query that a built-in function takes as a string. It runs as the body of a function does.
    pub(crate) fn enter_built_in(ctx: &Arc<QueryContext>, outer: &NameScope) -> CallScope {
        let names = NameScope { depth: outer.depth + 1, readers: outer.readers.enter_function(ctx), ..outer.clone() };
        CallScope { ctx: ctx.clone(), parameters: Vec::new(), names }
    }

    /// The same scope for planning while the statement runs, in a context that may have more transient relations.
    #[must_use]
    pub fn with_context(&self, ctx: Arc<QueryContext>) -> CallScope {
        let mut scope = CallScope { ctx, ..self.clone() };
        scope.names.callers.calls = None;
        scope
    }

    /// That of the query which has the call.
    pub fn search_path(&self) -> &[String] {
        &self.names.search_path
    }

    /// In whose name the body runs.
    pub fn caller(&self) -> &Identity {
        &self.names.readers.reader
    }

    /// Does `work` in the scope of a routine's body, for a routine that is called `count` times from this one.
    ///
    /// # Errors
    /// 0A000 for recursion; 54001; those of the work.
    pub fn enter<T>(&self, routine: &Routine, count: usize, work: impl FnOnce(&CallScope) -> Result<T>) -> Result<T> {
        self.ctx.limits.check()?;
        let callers = &self.names.callers;
        if callers.routines.contains(&routine.id) {
            return Err(Error::unsupported(format!("function {} calls itself", routine.name))
                .hint("Recursive functions are not supported. Use WITH RECURSIVE."));
        }
        if callers.routines.len() >= DEPTH_MAX {
            return Err(report_depth());
        }
        let mut inner = self.clone();
        inner.names.depth += 1;
        inner.names.readers = self.names.readers.enter_function(&self.ctx);
        inner.names.callers.routines.push(routine.id);
        inner.names.callers.calls = Some(Arc::new(AtomicUsize::new(1)));
        // Functions that call functions can make a short statement long.
        let done = run_blocking(callers.routines.len() == 1, || work(&inner))?;
        callers.add_calls(inner.names.callers.count_calls() * count)?;
        Ok(done)
    }

    /// Plans a query whose calls are bound, with the name and search path of `view`. Also returns the columns of its result.
    ///
    /// # Errors
    /// Those of planning.
    pub fn plan_query(
        &self,
        view: &ViewDef,
        query: ast::Query,
        parameters: Vec<Option<FieldRef>>,
    ) -> Result<(LogicalPlan, Arc<[Column]>)> {
        let names = NameScope { search_path: view.search_path.clone(), ..self.names.clone() };
        let has_parameters = !parameters.is_empty();
        let (mut plan, sealed) = seal::remove_seal(plan_stored(&self.ctx, view, query, parameters, &names, None)?);
        let columns = output_columns(&self.ctx, &analyzed(&self.ctx, plan.clone(), has_parameters)?, &plan, &[]);
        // A body without a relation has no collations left, and must stay a bare projection to be inlined.
        if sealed.is_some() && reads_relation(&plan)? {
            plan = seal::add_seal(plan, &[]).map_err(from_datafusion)?;
        }
        Ok((plan, columns))
    }

    /// Runs a plan with these values for its parameters.
    ///
    /// # Errors
    /// Those of the query.
    #[boxed]
    pub async fn run_plan(&self, plan: LogicalPlan, values: Vec<ScalarValue>) -> Result<SendableRecordBatchStream> {
        let plan = crate::parameters::bind_parameters(plan, values)?;
        Box::pin(execute::raw(&self.ctx, plan)).await
    }
}

fn reads_relation(plan: &LogicalPlan) -> Result<bool> {
    let mut found = false;
    let walked = plan.apply_nested(|node| {
        found |= matches!(node, LogicalPlan::TableScan(_));
        Ok(TreeNodeRecursion::Continue)
    });
    walked.map(|_| found).map_err(from_datafusion)
}

/// Whether a plan, one of its subqueries or one of its WITH queries calls a function that passes `test`.
///
/// # Errors
/// 57014.
pub fn has_function(plan: &LogicalPlan, test: fn(&ScalarUDF) -> bool) -> Result<bool> {
    let mut found = false;
    for part in materialized_cte::parts(plan).map_err(from_datafusion)? {
        let walked = part.apply_nested(|node| {
            node.apply_expressions(|expr| {
                found |= expr.exists(|e| Ok(matches!(e, Expr::ScalarFunction(call) if test(&call.func))))?;
                Ok(TreeNodeRecursion::Continue)
            })
        });
        walked.map_err(from_datafusion)?;
    }
    Ok(found)
}

/// Whether a function returns the time of the statement that it was planned for.
pub fn is_statement_time(function: &ScalarUDF) -> bool {
    transaction_time::is_time(function)
}

fn find_planner(ctx: &QueryContext) -> Option<&'static RoutinePlanner> {
    has_routines(&ctx.snapshot.catalog).then(|| &links::get().routine_planner)
}

/// Binds the calls in a query of the session.
pub(crate) fn bind_calls(ctx: &Arc<QueryContext>, query: &mut ast::Query, declared: &[Option<SqlType>]) -> Result<()> {
    find_planner(ctx).map_or(Ok(()), |planner| (planner.bind_query)(ctx, &Lookup::Session, query, declared))
}

/// Binds the calls in a stored query to the routines that it depends on.
pub(crate) fn bind_stored_calls(ctx: &QueryContext, view: &ViewDef, query: &mut ast::Query) -> Result<()> {
    let calls_any =
        view.depends_on.iter().any(|oid| sightline_context::routine::is_routine(&ctx.snapshot.catalog, *oid));
    let Some(planner) = find_planner(ctx).filter(|_| calls_any) else { return Ok(()) };
    (planner.bind_query)(&Arc::new(ctx.of_view(view)?), &Lookup::Recorded(view.depends_on.clone()), query, &[])
}

pub(crate) fn lower_calls(ctx: &QueryContext, path: &[String], query: &mut ast::Query) -> Result<()> {
    find_planner(ctx).map_or(Ok(()), |planner| (planner.lower_query)(ctx, path, query))
}

/// Counts as one level of standalone expressions until it is dropped.
pub(crate) struct ExpressionLevel(());

impl Drop for ExpressionLevel {
    fn drop(&mut self) {
        EXPRESSION_DEPTH.set(EXPRESSION_DEPTH.get() - 1);
    }
}

/// Binds and lowers the calls in a standalone expression. The caller holds the result while it plans the expression.
pub(crate) fn lower_expr_calls(
    ctx: &Arc<QueryContext>,
    expr: &mut ast::Expr,
    schema: &DFSchema,
) -> Result<Option<ExpressionLevel>> {
    let Some(planner) = find_planner(ctx).filter(|_| may_call(ctx, &Lookup::Qualified, &*expr)) else {
        return Ok(None);
    };
    if EXPRESSION_DEPTH.get() >= EXPRESSION_DEPTH_MAX {
        return Err(report_depth());
    }
    EXPRESSION_DEPTH.set(EXPRESSION_DEPTH.get() + 1);
    let level = ExpressionLevel(());
    (planner.lower_expr)(ctx, expr, schema)?;
    Ok(Some(level))
}

/// Gives a provider the routines that a lowered tree calls.
pub(crate) fn plan_calls(provider: &mut Provider<'_>, tree: &impl Visit) -> Result<()> {
    let Some(planner) = find_planner(provider.ctx) else { return Ok(()) };
    let (mut counts, mut has_relation) = (BTreeMap::<String, usize>::new(), false);
    visit_call_names(tree, &mut |name| match BoundCall::of(name) {
        Some(call) if name.0.len() == 1 => *counts.entry(call.encode()).or_default() += 1,
        Some(_) => has_relation = true,
        None => {}
    });
    if counts.is_empty() && !has_relation {
        return Ok(());
    }
    let (ctx, parameters) = (provider.ctx.clone(), provider.parameters.clone());
    let scope = CallScope { ctx, parameters, names: provider.scope.clone() };
    for (name, count) in counts {
        let Some(call) = BoundCall::decode(&name) else { continue };
        let function =
            enter_call(&scope, &call, count, |inner, routine| (planner.plan_function)(inner, routine, &call))?;
        provider.routines.0.insert(name, function);
    }
    if has_relation {
        provider.relation_planners.insert(0, Arc::new(RelationCalls { scope, plan: planner.plan_relation }));
    }
    Ok(())
}

fn enter_call<T>(
    scope: &CallScope,
    call: &BoundCall,
    count: usize,
    work: impl FnOnce(&CallScope, &Routine) -> Result<T>,
) -> Result<T> {
    let routine = Routine::get(&scope.ctx.snapshot.catalog, call.oid)?;
    scope.enter(&routine, count, |inner| {
        routine.check_execute(inner.caller())?;
        work(inner, &routine)
    })
}

/// Plans the routines in FROM, whose lowered names have two parts.
#[derive(Debug)]
struct RelationCalls {
    scope: CallScope,
    plan: PlanRelation,
}

impl RelationPlanner for RelationCalls {
    fn plan_relation(
        &self,
        relation: TableFactor,
        context: &mut dyn RelationPlannerContext,
    ) -> datafusion::common::Result<RelationPlanning> {
        let call = if let TableFactor::Function { name, .. } = &relation { BoundCall::of(name) } else { None };
        let Some(call) = call else { return Ok(RelationPlanning::Original(Box::new(relation))) };
        let plan = |inner: &CallScope, routine: &Routine| {
            let mut planned = (self.plan)(inner, routine, &call, relation, context)?;
            let collations = declared::list_result_collations(&inner.ctx, routine, &call)?;
            if collations.iter().any(Option::is_some) {
                self.scope.names.collations.record(true);
                planned.plan = declared::mark_columns(planned.plan, &collations)?;
            }
            Ok(planned)
        };
        Ok(RelationPlanning::Planned(Box::new(enter_call(&self.scope, &call, 1, plan).map_err(to_datafusion)?)))
    }
}
