//! From a parsed query to a plan that runs: names, PostgreSQL's meaning, DataFusion's planner and optimizer.
//!
//! A query passes through here as follows:
//!
//! 1. [`rewrite`] says in DataFusion's terms what PostgreSQL means: column names, `integer` literals, `reg*` casts.
//! 2. DataFusion's planner makes a logical plan; [`provider`] tells it what names stand for, in one snapshot of one
//!    tenant; `type_names` the types, `numeric_promotion` those of numbers.
//! 3. The plans of queries that come again are `plans`, and so may be their `results`.
//! 4. `run()` puts parameters in, optimises (`cast_semantics` is an analyzer rule of ours among DataFusion's: PostgreSQL's
//!    text forms, rounding and overflow), makes the plan physical and streams it under cancel and deadline.
//!    A small cached plan over one table runs as a `direct` pipeline instead.

pub mod assignment_cast;
mod audit;
pub mod cache;
pub mod chart;
mod collation;
mod datatype;
pub mod destination;
mod direct;
pub mod distribute;
pub mod effects;
pub mod endpoint;
pub mod error_position;
pub mod execute;
mod fair_queue;
mod function;
mod index_expressions;
pub mod interrupt;
mod json_paths;
pub mod links;
mod memory;
pub mod metrics;
mod output_columns;
mod parameters;
mod pipeline;
pub mod protect;
mod provider;
mod query_queue;
pub mod refine;
pub mod relation;
pub mod relation_function;
mod rewrite;
pub mod routine;
pub mod runtime;
mod subquery;
mod time_ranges;
pub mod window;

use std::cell::Cell;
use std::collections::HashMap;
use std::ops::ControlFlow;
use std::sync::Arc;

use arrow::datatypes::{DataType, Field, FieldRef};
use datafusion::common::DFSchema;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::execution::session_state::SessionState;
use datafusion::logical_expr::{Expr, ExprSchemable, LogicalPlan};
use datafusion::sql::planner::{ParserOptions, PlannerContext, SqlToRel};
use datafusion::sql::sqlparser::ast;
use sightline_analysis::ResolvedNames;
use sightline_analysis::overload::takes_text;
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::error::from_datafusion;
use sightline_context::protect::Readers;
use sightline_context::query::QueryContext;
use sightline_context::registry::{self, FunctionFamily, NodeState, Registry};
use sightline_context::user_types;
use sightline_passes::coerce::{common_type, result_types};
use sightline_passes::overload::planner::mark_calls;
use sightline_passes::planner_bypass;
use sightline_passes::walk::{Walk, WalkNested};
use sightline_storage::catalog::table::COLUMNS_MAX;
use sightline_storage::catalog::{ObjectDef, TableDef, ViewDef};
use sightline_syntax::{column_names, walk};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ObjectId, RoleId, SchemaId, TableId, ViewId};
use sightline_types::sql_type::SqlType;

pub use self::assignment_cast::{assignable, assignment_cast, compile, evaluate, unassignable};
pub use self::audit::find_scanned_table;
pub use self::cache::plans::{PlanCache, has_time};
pub use self::datatype::domains::{DomainChecks, VALUE, column_default};
pub use self::error_position::attach_position;
pub use self::execute::{conform, explain, run};
use self::function::{advisory_lock, sequences, sleep};
pub use self::index_expressions::can_index_expression;
pub use self::relation::ctid::decode_row_numbers;
use self::relation::join_using;
pub use self::relation::join_using::is_using_projection;
pub use self::rewrite::aggregate_placement::is_aggregate;
pub use self::rewrite::casts::TRY_CAST_PREFIX;
pub use self::rewrite::from_functions::table_alias;
pub use self::rewrite::pivot::check_fixed_columns;
pub use self::rewrite::shorthands::list_group_positions;
pub use self::runtime::PlannerRuntime;
use self::subquery::materialized_cte;
pub use self::subquery::materialized_cte::{SharedQuery, shared_plans};

/// A planned query.
#[derive(Clone, Debug)]
pub struct Planned {
    /// Placeholders `$1` … still inside.
    pub plan: LogicalPlan,
    pub columns: Arc<[Column]>,
    pub parameters: Vec<SqlType>,
    /// What it reads may be read.
    pub allowed: Allowed,
    /// For a cached plan whose rows depend only on its tables and parameters: its number.
    pub optimized: Option<u64>,
    /// Set for a cached plan that is optimised already.
    pub generic: Option<cache::generic::Generic>,
    /// Set by a caller that has the query's text. Otherwise other nodes are sent the text of `query`.
    pub source: Option<Box<distribute::Source>>,
    /// What was planned, kept only in a cluster.
    pub query: Option<Arc<ast::Query>>,
}

fn parser_options() -> ParserOptions {
    ParserOptions::new()
        .with_parse_float_as_decimal(true)
        .with_map_string_types_to_utf8view(true)
        .with_support_varchar_with_length(true)
}

/// Plans a query (SELECT, VALUES, WITH …). `declared` are parameter types the client gave.
///
/// # Errors
/// All that PostgreSQL's analysis finds: 42P01, 42703, 42883, 42803 …; 0A000 for what DataFusion can't plan.
pub fn plan_query(ctx: &Arc<QueryContext>, query: &ast::Query, declared: &[Option<SqlType>]) -> Result<Planned> {
    interrupt::run_planning(ctx, || {
        Ok(Planned { query: distribute::keep_query(ctx, query), ..plan_here(ctx, query, declared)? })
    })
}

/// Plans a query of a stored object as if the session had called the object: it reads as the owner, and the row policies and
/// masks of the session's role apply too. The caller checks that the role may use the object.
///
/// # Errors
/// As for [`plan_query`].
pub fn plan_object_query(ctx: &Arc<QueryContext>, def: &ObjectDef, query: ast::Query) -> Result<Planned> {
    interrupt::run_planning(ctx, || {
        let (view, kept) = (chart::named::as_view(def), distribute::keep_query(ctx, &query));
        let plan = plan_stored(ctx, &view, query, Vec::new(), &NameScope::session(ctx).enter(ctx, &view, 1)?, None)?;
        Ok(Planned { query: kept, ..finish_plan(ctx, endpoint::name_columns(plan)?, 0, |_| None)? })
    })
}

/// Plans a query with the names of a view so that all its subqueries stay visible. The plan cannot run.
///
/// # Errors
/// As for [`plan_query`].
pub fn plan_for_inspection(
    ctx: &Arc<QueryContext>,
    view: &ViewDef,
    query: ast::Query,
    parameters: &[SqlType],
) -> Result<LogicalPlan> {
    let scope = NameScope { search_path: view.search_path.clone(), is_inspected: true, ..NameScope::session(ctx) };
    let parameters = parameters.iter().map(|ty| Some(ty.field_ref(""))).collect();
    interrupt::run_planning(ctx, || plan_stored(ctx, view, query, parameters, &scope, None))
}

/// Describes how the names in a query are resolved, in the form that [`plan_for_inspection`] takes.
pub fn build_scope(owner: RoleId, search_path: Vec<String>, depends_on: Vec<u32>) -> ViewDef {
    ViewDef {
        id: ViewId(0),
        schema: SchemaId(0),
        name: String::new(),
        owner,
        query: String::new(),
        search_path,
        columns: Vec::new(),
        depends_on,
        comment: None,
        column_comments: Vec::new(),
    }
}

/// Wraps a plan that the server has built itself, and whose access it has checked.
///
/// # Errors
/// Those of resolving its types.
pub fn plan_internal(ctx: &Arc<QueryContext>, plan: LogicalPlan) -> Result<Planned> {
    finish_plan(ctx, plan, 0, |_| None)
}

fn plan_here(ctx: &Arc<QueryContext>, query: &ast::Query, declared: &[Option<SqlType>]) -> Result<Planned> {
    if ctx.limits.0.inputs.is_recording() && has_time(query) {
        ctx.limits.0.inputs.mark_unstable();
    }
    let mut query = query.clone();
    if ctx.settings.is_on("transform_null_equals") {
        sightline_syntax::null_equals::transform_null_equals(&mut query);
    }
    let path = ctx.relation_path();
    routine::bind_calls(ctx, &mut query, declared)?;
    registry::expand_macros(ctx, &path, &mut query)?;
    if rewrite::shorthands::has_shorthands(&query) || relation::external::names_source(ctx, &query) {
        rewrite::shorthands::expand_shorthands(ctx, &mut query, declared)?;
    }
    routine::lower_calls(ctx, &path, &mut query)?;
    user_types::resolve(ctx, &path, &mut query);
    let meanings = match rewrite::needs_meanings(&query, || ctx.has_keys()) {
        true => sightline_analysis::meanings(ctx, &query, declared),
        false => ResolvedNames::default(),
    };
    rewrite::name_ctids(ctx, &path, &mut query);
    collation::declared::mark_parameters(&ctx.snapshot.catalog, &mut query, declared);
    rewrite::cast_parameters(&mut query, declared);
    let learned = rewrite::rewrite(&mut query, &meanings);
    let count = learned.count.max(declared.len());
    let known = |n: usize| declared.get(n).cloned().flatten().or_else(|| learned.parameters.get(&(n + 1)).cloned());
    let fields = (0..count).map(|n| known(n).map(|t| t.field_ref(""))).collect::<Vec<_>>();
    learned.check()?;
    if count == 0 {
        return finish_plan(ctx, to_plan(ctx, query, fields, &NameScope::session(ctx), None)?, count, known);
    }
    let plan = to_plan(ctx, query.clone(), fields, &NameScope::session(ctx), None)?;
    let found = found_parameters(&plan)?;
    if found.iter().any(|(n, _)| known(*n).is_none()) {
        let told = |n: usize| known(n).or_else(|| found.iter().find(|(m, _)| *m == n).map(|(_, t)| t.clone()));
        let declared = (0..count).map(told).collect::<Vec<_>>();
        return plan_rewritten(ctx, query, &declared);
    }
    finish_plan(ctx, plan, count, known)
}

/// Plans a query that [`rewrite`] has been over, with more known of its parameters.
fn plan_rewritten(ctx: &Arc<QueryContext>, query: ast::Query, declared: &[Option<SqlType>]) -> Result<Planned> {
    let fields = declared.iter().map(|t| t.as_ref().map(|t| t.field_ref(""))).collect();
    let plan = to_plan(ctx, query, fields, &NameScope::session(ctx), None)?;
    finish_plan(ctx, plan, declared.len(), |n| declared.get(n).cloned().flatten())
}

/// Parameters that `x = ANY ($1)` makes an array of x's type, and those that `coalesce($1, 5)` and its kin give the type of
/// what they stand among, by number from 0.
fn found_parameters(plan: &LogicalPlan) -> Result<Vec<(usize, SqlType)>> {
    let mut found = Vec::new();
    let parts = materialized_cte::parts(plan).map_err(from_datafusion)?;
    let looked = parts.iter().try_for_each(|part| {
        part.apply_nested(|node| {
            let schema = sightline_passes::traverse::input_schema(node);
            node.apply_expressions(|expr| {
                expr.apply(|e| {
                    if let Expr::ScalarFunction(call) = e
                        && let [item, Expr::Placeholder(array)] = call.args.as_slice()
                        && (call.func.name().starts_with("any_") || call.func.name().starts_with("all_"))
                        && let Ok(n) = array.id.trim_start_matches('$').parse::<usize>()
                        && let Ok((_, field)) = item.to_field(&schema)
                    {
                        let item = match SqlType::of_field(&field) {
                            // Of any length, and with blanks that do not count beside it.
                            SqlType::Char(_) => SqlType::Varchar(None),
                            other => other,
                        };
                        found.push((n - 1, SqlType::Array(Box::new(item))));
                    }
                    found.extend(common_type::parameters(e, &schema));
                    found.extend(infer_arguments(e, &schema).unwrap_or_default());
                    Ok(TreeNodeRecursion::Continue)
                })
            })
        })
        .map(drop)
    });
    looked.map_err(from_datafusion)?;
    Ok(found)
}

/// The types of untyped parameters in a call that cannot take them as text, such as `time_bucket($1, at)`. Analysis infers them
/// only for the functions that PostgreSQL has.
fn infer_arguments(expr: &Expr, schema: &DFSchema) -> Option<Vec<(usize, SqlType)>> {
    let Expr::ScalarFunction(call) = expr else { return None };
    let find_untyped = |argument: &Expr| match argument {
        Expr::Placeholder(open) if open.field.is_none() => open.id[1..].parse::<usize>().ok()?.checked_sub(1),
        _ => None,
    };
    call.args.iter().find_map(find_untyped)?;
    let resolve_with = |untyped: DataType| {
        let find_type = |e: &Expr| find_untyped(e).map_or_else(|| e.get_type(schema).ok(), |_| Some(untyped.clone()));
        sightline_functions::numeric::targets(&call.func, &call.args.iter().map(find_type).collect::<Option<Vec<_>>>()?)
    };
    if resolve_with(DataType::Utf8View).is_some() {
        return None;
    }
    // Utf8 is the type of an untyped literal.
    let wanted = call.args.iter().zip(resolve_with(DataType::Utf8)?);
    let scalars = wanted.filter(|(_, ty)| ty.is_primitive() || *ty == DataType::Boolean);
    Some(Vec::from_iter(
        scalars.filter_map(|(e, ty)| Some((find_untyped(e)?, SqlType::of_field(&Field::new("", ty, true))))),
    ))
}

/// The most columns of a result: two of the widest tables side by side (PostgreSQL's limit is 1664).
const TARGETS_MAX: usize = 2 * COLUMNS_MAX;

fn finish_plan(
    ctx: &Arc<QueryContext>,
    plan: LogicalPlan,
    count: usize,
    known: impl Fn(usize) -> Option<SqlType>,
) -> Result<Planned> {
    if plan.schema().fields().len() > TARGETS_MAX {
        let message = format!("target lists can have at most {TARGETS_MAX} entries");
        return Err(Error::new(SqlState::TOO_MANY_COLUMNS, message));
    }
    let (plan, collations) = collation::seal::remove_seal(plan);
    let parameters = parameter_types(&plan, count, known)?;
    let fresh = plan.clone();
    let plan = analyzed(ctx, plan, count > 0)?;
    let columns = output_columns(ctx, &plan, &fresh, &collations.unwrap_or_default());
    // Each relation was checked when its name was looked up.
    let allowed = authorize(&ctx.identity, Action::OwnSession)?;
    Ok(Planned { plan, columns, parameters, allowed, optimized: None, generic: None, source: None, query: None })
}

/// The plan with types coerced, so that its columns have the types they will have. Parameters without a type yet can
/// stand in the way: then the types are those of the bare plan.
fn analyzed(ctx: &Arc<QueryContext>, plan: LogicalPlan, parameters: bool) -> Result<LogicalPlan> {
    let ready = PlannerRuntime::of(&ctx.database).state(&ctx.settings);
    let analyzer = ready.state.analyzer();
    match analyzer.execute_and_check(plan.clone(), ready.state.config_options(), |_, _| {}) {
        Ok(plan) => Ok(plan),
        Err(_) if parameters => Ok(plan),
        Err(e) => Err(from_datafusion(e)),
    }
}

/// How a query looks names up, and in whose name it reads.
#[derive(Clone, Debug)]
struct NameScope {
    /// How many views deep.
    depth: usize,
    pub(crate) search_path: Vec<String>,
    readers: Readers,
    /// The tables whose policies enclose the query.
    expanding: Vec<TableId>,
    callers: routine::CallStack,
    /// The plan is only inspected, and never runs.
    is_inspected: bool,
    collations: collation::Usage,
}

impl NameScope {
    fn session(ctx: &QueryContext) -> NameScope {
        NameScope {
            depth: 0,
            search_path: ctx.relation_path(),
            readers: Readers::new(&ctx.identity),
            expanding: Vec::new(),
            callers: routine::CallStack::default(),
            is_inspected: false,
            collations: collation::Usage::default(),
        }
    }

    /// The scope inside a view or chart that is named in this one.
    fn enter(&self, ctx: &QueryContext, view: &ViewDef, depth: usize) -> Result<NameScope> {
        let (readers, expanding) = (self.readers.enter(ctx, view)?, self.expanding.clone());
        Ok(NameScope {
            depth,
            search_path: view.search_path.clone(),
            readers,
            expanding,
            callers: self.callers.clone(),
            is_inspected: self.is_inspected,
            collations: self.collations.clone(),
        })
    }

    fn provider<'a>(&'a self, ctx: &'a Arc<QueryContext>, state: &'a SessionState) -> provider::Provider<'a> {
        let NameScope { depth, search_path, readers, expanding: _, callers: _, is_inspected: _, collations } = self;
        let charts = Arc::new(chart::Charts {
            ctx: ctx.clone(),
            depth: *depth,
            search_path: search_path.clone(),
            collations: collations.clone(),
        });
        let calls = Arc::new(relation_function::CallPlanner::new(ctx, self));
        let own = [charts as _, Arc::new(endpoint::EndpointPlanner) as _, calls as _];
        provider::Provider {
            relation_planners: state.relation_planners().iter().cloned().chain(own).collect(),
            ctx,
            state,
            depth: *depth,
            search_path: search_path.clone(),
            readers,
            scope: self,
            base: Cell::new(None),
            routines: routine::PlannedFunctions::default(),
            parameters: Vec::new(),
        }
    }
}

fn to_plan(
    ctx: &Arc<QueryContext>,
    query: ast::Query,
    parameters: Vec<Option<FieldRef>>,
    reading: &NameScope,
    base: Option<provider::Base>,
) -> Result<LogicalPlan> {
    let asked = join_using::asked(&query);
    complete_draft(ctx, draft_plan(ctx, query, parameters, reading, base)?, &asked, reading)
}

/// The plan as DataFusion's SQL planner makes it.
fn draft_plan(
    ctx: &Arc<QueryContext>,
    query: ast::Query,
    parameters: Vec<Option<FieldRef>>,
    reading: &NameScope,
    base: Option<provider::Base>,
) -> Result<LogicalPlan> {
    let ready = PlannerRuntime::of(&ctx.database).state(&ctx.settings);
    let mut provider = provider::Provider {
        parameters: parameters.clone(),
        base: Cell::new(base),
        ..reading.provider(ctx, &ready.state)
    };
    routine::plan_calls(&mut provider, &query)?;
    let planner = SqlToRel::new_with_options(&provider, parser_options());
    let mut context = PlannerContext::new().with_prepare_param_data_types(parameters);
    let mut query = planner_bypass::marked(query);
    mark_calls(&mut query, takes_text);
    let statement = ast::Statement::Query(Box::new(query));
    planner.sql_statement_to_plan_with_context(statement, &mut context).map_err(from_datafusion)
}

/// Runs the passes over a draft and its WITH queries. `asked` are the merged columns of USING that the query names.
fn complete_draft(
    ctx: &Arc<QueryContext>,
    plan: LogicalPlan,
    asked: &[datafusion::common::Column],
    reading: &NameScope,
) -> Result<LogicalPlan> {
    join_using::unambiguous(&plan, asked).map_err(from_datafusion)?;
    let plan = materialized_cte::resolved(plan, &ctx.limits, &|plan| {
        join_using::unambiguous(&plan, asked).map_err(from_datafusion)?;
        let parameters = !plan.get_parameter_names().map_err(from_datafusion)?.is_empty();
        let plan = pipeline::apply_pg_semantics(ctx, plan, reading)?;
        if reading.is_inspected { Ok(plan) } else { analyzed(ctx, plan, parameters) }
    });
    pipeline::apply_pg_semantics(ctx, plan.map_err(from_datafusion)?, reading)
}

/// Whether the tenant has types of its own, for which a plan is looked through.
fn has_types(ctx: &QueryContext) -> bool {
    !ctx.snapshot.catalog.types.is_empty()
}

/// The session's style, which knows what time it is.
pub fn style_now(ctx: &QueryContext) -> sightline_types::codec::Style {
    sightline_types::codec::Style { now_us: Some(ctx.now_us), ..ctx.settings.style().clone() }
}

/// The plan of a view's query, its columns under the view's names.
fn plan_view(ctx: &Arc<QueryContext>, view: &Arc<ViewDef>, scope: &NameScope) -> Result<LogicalPlan> {
    let query = sightline_syntax::parser::packed_query(&view.query)?;
    // That of an object names only the object.
    if ctx.snapshot.catalog.object(ObjectId(view.id.0)).is_none() {
        sightline_context::catalog::object_view::check_unhidden(ctx, view, &query)?;
    }
    let plan = plan_stored(ctx, view, query, Vec::new(), scope, None)?;
    let exprs = plan
        .schema()
        .columns()
        .into_iter()
        .zip(&view.columns)
        .map(|(column, (name, _))| Expr::Column(column).alias(name))
        .collect::<Vec<_>>();
    datafusion::logical_expr::LogicalPlanBuilder::from(plan)
        .project(exprs)
        .and_then(|b| b.build())
        .map_err(from_datafusion)
        .and_then(|plan| protect::protect_view(ctx, view, plan))
}

/// The plan of a stored query, with the names of a view and the rights of a scope.
fn plan_stored(
    ctx: &Arc<QueryContext>,
    view: &ViewDef,
    query: ast::Query,
    parameters: Vec<Option<FieldRef>>,
    scope: &NameScope,
    base: Option<provider::Base>,
) -> Result<LogicalPlan> {
    to_plan(ctx, rewrite_stored(ctx, view, query)?, parameters, scope, base)
}

/// A stored query in DataFusion's terms, with the names of a view.
fn rewrite_stored(ctx: &Arc<QueryContext>, view: &ViewDef, mut query: ast::Query) -> Result<ast::Query> {
    if has_time(&query) {
        ctx.mark_uncacheable();
        ctx.limits.0.inputs.mark_unstable();
    }
    routine::bind_stored_calls(ctx, view, &mut query)?;
    registry::expand_macros(ctx, &view.search_path, &mut query)?;
    if rewrite::shorthands::has_shorthands(&query) || relation::external::names_source(ctx, &query) {
        // The view's context has all privileges, so it must not read rows.
        check_fixed_columns(&query)?;
        rewrite::shorthands::expand_shorthands(&Arc::new(ctx.of_view(view)?), &mut query, &[])?;
    }
    routine::lower_calls(ctx, &view.search_path, &mut query)?;
    user_types::resolve(ctx, &view.search_path, &mut query);
    let meanings = match rewrite::needs_meanings(&query, || ctx.has_keys()) {
        true => sightline_analysis::meanings(&Arc::new(ctx.of_view(view)?), &query, &[]),
        false => ResolvedNames::default(),
    };
    rewrite::name_ctids(ctx, &view.search_path, &mut query);
    let learned = rewrite::rewrite_view(&mut query, &view.name, &meanings);
    learned.check()?;
    Ok(query)
}

fn parameter_types(plan: &LogicalPlan, count: usize, known: impl Fn(usize) -> Option<SqlType>) -> Result<Vec<SqlType>> {
    let mut found = HashMap::new();
    for part in materialized_cte::parts(plan).map_err(from_datafusion)? {
        for (name, field) in part.get_parameter_fields().map_err(from_datafusion)? {
            let known: &mut Option<FieldRef> = found.entry(name).or_default();
            *known = known.take().or(field);
        }
    }
    let of = |n: usize| {
        known(n).unwrap_or_else(|| match found.get(&format!("${}", n + 1)) {
            Some(Some(field)) if *field.data_type() != DataType::Null => SqlType::of_field(field),
            _ => SqlType::Text,
        })
    };
    Ok((0..count).map(of).collect())
}

/// The columns a client sees. `fresh` is the plan before its types were coerced.
fn output_columns(
    ctx: &QueryContext,
    plan: &LogicalPlan,
    fresh: &LogicalPlan,
    collations: &[Option<u32>],
) -> Arc<[Column]> {
    let schema = plan.schema();
    let origins = output_columns::origins(ctx, plan);
    schema
        .fields()
        .iter()
        .enumerate()
        .map(|(n, field)| {
            let origin = origins.get(n).copied().flatten().or_else(|| output_columns::disguised(fresh, n));
            let (table, number) = origin.unwrap_or((0, 0));
            let ty = match sightline_context::catalog::is_vector(table, number) {
                true => SqlType::Text,
                false => result_types::result_type(fresh, n, SqlType::of_field(field)),
            };
            let collation = collations.get(n).copied().flatten();
            Column { name: column_names::unhide(field.name()).to_string(), ty, table, number, collation }
        })
        .collect()
}

/// Plans one expression over the columns of `schema`, e.g. a DEFAULT (empty schema) or a CHECK. It finds a user's function only
/// by its qualified name.
///
/// # Errors
/// As [`plan_query`]; 0A000 for a subquery, 42803 for an aggregate.
pub fn plan_expr(ctx: &Arc<QueryContext>, expr: &ast::Expr, schema: &DFSchema) -> Result<Expr> {
    plan_collated_expr(ctx, expr, schema, &[]).map(|(planned, _)| planned)
}

/// As [`plan_expr`], where `schema` has the columns of a table, whose collations apply.
///
/// # Errors
/// As [`plan_expr`].
pub fn plan_table_expr(ctx: &Arc<QueryContext>, expr: &ast::Expr, schema: &DFSchema, table: &TableDef) -> Result<Expr> {
    let collations = if table.has_collations() { collation::list_table_collations(table, schema) } else { Vec::new() };
    plan_collated_expr(ctx, expr, schema, &collations).map(|(planned, _)| planned)
}

/// As [`plan_expr`], given the collations of the first columns. Also returns that of the result.
///
/// # Errors
/// As [`plan_expr`].
pub fn plan_collated_expr(
    ctx: &Arc<QueryContext>,
    expr: &ast::Expr,
    schema: &DFSchema,
    collations: &[Option<u32>],
) -> Result<(Expr, Option<u32>)> {
    let mut expr = expr.clone();
    let _level = routine::lower_expr_calls(ctx, &mut expr, schema)?;
    user_types::resolve(ctx, &ctx.relation_path(), &mut expr);
    rewrite::rewrite_expr(&mut expr).check()?;
    let mut subquery = false;
    let _: ControlFlow<()> = walk::expressions(&expr, |e| {
        subquery |= matches!(e, ast::Expr::Subquery(_) | ast::Expr::Exists { .. } | ast::Expr::InSubquery { .. });
        ControlFlow::Continue(())
    });
    if subquery {
        return Err(Error::unsupported("cannot use subquery in this expression"));
    }
    let ready = PlannerRuntime::of(&ctx.database).state(&ctx.settings);
    // Defaults and checks are stored SQL, as views are.
    let scope = NameScope { depth: 1, ..NameScope::session(ctx) };
    let mut provider = scope.provider(ctx, &ready.state);
    routine::plan_calls(&mut provider, &expr)?;
    let planner = SqlToRel::new_with_options(&provider, parser_options());
    mark_calls(&mut expr, takes_text);
    let planned = planner.sql_to_expr(expr, schema, &mut PlannerContext::new()).map_err(from_datafusion)?;
    let (planned, derived) = match scope.collations.is_used() || collations.iter().any(Option::is_some) {
        true => collation::apply_collations_in(ctx, planned, schema, collations).map_err(from_datafusion)?,
        false => (planned, None),
    };
    let planned = pipeline::apply_pg_semantics_to_expr(ctx, planned, schema)?;
    let mut aggregate = false;
    Walk::apply(&planned, |e: &Expr| {
        aggregate |= matches!(e, Expr::AggregateFunction(_) | Expr::WindowFunction(_));
        Ok(TreeNodeRecursion::Continue)
    })
    .map_err(from_datafusion)?;
    if aggregate {
        return Err(Error::new(SqlState::GROUPING_ERROR, "aggregate functions are not allowed in this expression"));
    }
    Ok((planned, derived))
}

/// Registers the planner's state and the functions that it implements itself.
pub fn register(registry: &mut Registry) {
    registry.add(NodeState::new(PlannerRuntime::new));
    protect::barrier::register(registry);
    effects::register(registry);
    function::aggregates::register(registry);
    relation_function::register(registry);
    registry.add(FunctionFamily {
        argument_type: |name, _| sleep::argument(name),
        ..FunctionFamily::new(sleep::NAMES, sleep::function)
    });
    registry.add(FunctionFamily {
        argument_type: advisory_lock::argument,
        ..FunctionFamily::new(advisory_lock::NAMES, advisory_lock::function)
    });
    registry.add(FunctionFamily::new(sequences::NAMES, sequences::function));
}
