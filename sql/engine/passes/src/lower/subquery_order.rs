//! The order of a subquery, WITH query or view holds for what reads its rows one after the other, as in PostgreSQL, whose manual
//! promises it for aggregates (<https://www.postgresql.org/docs/15/functions-aggregate.html>). DataFusion takes rows as they come,
//! and drops a sort that nobody asks for. So aggregates, windows, DISTINCT ON and LIMIT get the sort's keys as an order of their own.
//!
//! And a sort gets the columns that only the subqueries among its keys name.

mod combined;
mod windows;

use std::sync::{Arc, LazyLock};

use arrow::compute::SortOptions;
use datafusion::common::tree_node::Transformed;
use datafusion::common::{Column, Result};
use datafusion::logical_expr::expr::AggregateFunction;
use datafusion::logical_expr::{
    Aggregate, AggregateUDF, Distinct, DistinctOn, Expr, LogicalPlan, LogicalPlanBuilder, Projection, Sort, SortExpr,
    Window, lit,
};
use sightline_functions::aggregate::collected::order_spec;

use self::combined::is_join;
use super::distinct_on::from_order;
use crate::datatype::enums::bare;
use crate::inspect::{has_subquery, named_by};
use crate::traverse::over_expressions;
use crate::walk::{Walk, WalkNested};

/// The function that stands for a window's frame, as the last key of its ORDER BY, until the frames are lowered.
pub const FRAME_MARK: &str = "__frame";

/// Aggregates whose answer hangs on the order of their rows.
const SENSITIVE: [&str; 2] = ["array_agg", "string_agg"];

/// How the names of the columns that carry a key up begin; no user can write it. A number follows.
const KEY: &str = "\u{1}order ";

/// The form of `string_agg` that takes its keys as arguments. The plain one merges its partial results as they come.
static ORDERED_STRING_AGG: LazyLock<Arc<AggregateUDF>> = LazyLock::new(|| {
    let mut all = sightline_functions::register_all_aggregates().into_iter();
    all.find(|function| function.name() == "ordered_string_agg").expect("it is built in")
});

/// A plan with some more columns at its end, and the order of its rows by those.
type Carried = (LogicalPlan, Vec<SortExpr>);

/// The plan with the order of subqueries in the nodes that depend on it.
pub fn inherit_subquery_order(plan: LogicalPlan) -> Result<LogicalPlan> {
    plan.transform_up_nested(|node| match node {
        LogicalPlan::Aggregate(aggregate) if aggregate.aggr_expr.iter().any(hangs_on_order) => {
            order_aggregate(aggregate)
        }
        LogicalPlan::Window(window) => windows::order_window(window),
        LogicalPlan::Distinct(Distinct::On(on)) => order_distinct_on(on),
        LogicalPlan::Limit(mut limit) => {
            let sorted = restore_order(&limit.input)?;
            let is_changed = sorted.is_some();
            limit.input = sorted.map_or(limit.input, Arc::new);
            Ok(Transformed::new_transformed(LogicalPlan::Limit(limit), is_changed))
        }
        LogicalPlan::Sort(sort) => with_named_columns(sort),
        other => Ok(Transformed::no(other)),
    })
    .map(|t| t.data)
}

/// The planner hands on to a sort the columns of its keys that the select list lacks, but does not look into subqueries.
fn with_named_columns(mut sort: Sort) -> Result<Transformed<LogicalPlan>> {
    let LogicalPlan::Projection(list) = sort.input.as_ref() else {
        return Ok(Transformed::no(LogicalPlan::Sort(sort)));
    };
    let mut lacking = Vec::new();
    for key in &sort.expr {
        for column in named_by(&key.expr)? {
            if !list.schema.has_column(&column) && list.input.schema().has_column(&column) && !lacking.contains(&column)
            {
                lacking.push(column);
            }
        }
    }
    if lacking.is_empty() {
        return Ok(Transformed::no(LogicalPlan::Sort(sort)));
    }
    let shown = list.schema.columns().into_iter().map(Expr::Column).collect();
    let all = list.expr.iter().cloned().chain(lacking.into_iter().map(Expr::Column)).collect();
    sort.input = Arc::new(LogicalPlan::Projection(Projection::try_new(all, list.input.clone())?));
    Ok(Transformed::yes(LogicalPlan::Projection(Projection::try_new(shown, Arc::new(LogicalPlan::Sort(sort)))?)))
}

fn hangs_on_order(expr: &Expr) -> bool {
    expr.exists(|e| Ok(matches!(e, Expr::AggregateFunction(call) if is_sensitive(call)))).is_ok_and(|found| found)
}

fn is_sensitive(call: &AggregateFunction) -> bool {
    call.params.order_by.is_empty() && !call.params.distinct && SENSITIVE.contains(&bare(&call.func).name())
}

/// Whether this pass has added the key. It sees the plan of a view once more in each query that names the view.
fn is_inherited(key: &SortExpr) -> bool {
    key.expr.column_refs().iter().any(|column| column.name.starts_with(KEY))
}

fn order_aggregate(mut aggregate: Aggregate) -> Result<Transformed<LogicalPlan>> {
    let Some((input, keys)) = find_order(&aggregate.input)? else {
        return Ok(Transformed::no(LogicalPlan::Aggregate(aggregate)));
    };
    aggregate.input = Arc::new(input);
    over_expressions(LogicalPlan::Aggregate(aggregate), |expr, _| {
        expr.transform_up(|e| match e {
            Expr::AggregateFunction(mut call) if is_sensitive(&call) => {
                if call.func.name() == "string_agg" {
                    let options = |key: &SortExpr| SortOptions { descending: !key.asc, nulls_first: key.nulls_first };
                    call.func = Arc::clone(&ORDERED_STRING_AGG);
                    call.params.args.insert(0, lit(order_spec(keys.iter().map(options))));
                    call.params.args.extend(keys.iter().map(|key| key.expr.clone()));
                } else {
                    call.params.order_by.clone_from(&keys);
                }
                Ok(Transformed::yes(Expr::AggregateFunction(call)))
            }
            other => Ok(Transformed::no(other)),
        })
    })?
    .map_data(LogicalPlan::recompute_schema)
}

/// Of the rows that its own ORDER BY leaves equal, DISTINCT ON takes the subquery's first.
fn order_distinct_on(mut on: DistinctOn) -> Result<Transformed<LogicalPlan>> {
    let found = if on.sort_expr.iter().flatten().any(is_inherited) { None } else { find_order(&on.input)? };
    let is_changed = found.is_some();
    if let Some((input, keys)) = found {
        let ascending = || on.on_expr.iter().map(|key| key.clone().sort(true, false)).collect();
        on.sort_expr.get_or_insert_with(ascending).extend(keys);
        on.input = Arc::new(input);
    }
    Ok(Transformed::new_transformed(LogicalPlan::Distinct(Distinct::On(on)), is_changed))
}

/// The input of a LIMIT with a sort of its own, if more than projections and filters stand between it and the subquery's.
/// DataFusion brings a limit and a sort together only through those.
fn restore_order(plan: &LogicalPlan) -> Result<Option<LogicalPlan>> {
    match plan {
        LogicalPlan::Projection(_) | LogicalPlan::SubqueryAlias(_) | LogicalPlan::Filter(_) if !is_join(plan) => {
            let Some(input) = restore_order(plan.inputs()[0])? else { return Ok(None) };
            plan.with_new_exprs(plan.expressions(), vec![input]).map(Some)
        }
        LogicalPlan::Sort(_) | LogicalPlan::Distinct(_) => Ok(None),
        _ => find_order(plan)?.map(|(input, keys)| sort_by_carried(input, &keys)).transpose(),
    }
}

/// Sorts a plan by its last columns, which [`carried`] has added for `keys`, and drops those.
pub fn sort_by_carried(plan: LogicalPlan, keys: &[SortExpr]) -> Result<LogicalPlan> {
    let mut shown = plan.schema().columns();
    let own = shown.split_off(shown.len() - keys.len());
    let expr = keys.iter().zip(own).map(|(key, column)| key.with_expr(Expr::Column(column))).collect();
    let sorted = LogicalPlan::Sort(Sort { expr, input: Arc::new(plan), fetch: None });
    project(shown.into_iter().map(Expr::Column), sorted)
}

fn project(exprs: impl Iterator<Item = Expr>, input: LogicalPlan) -> Result<LogicalPlan> {
    Projection::try_new(exprs.collect(), Arc::new(input)).map(LogicalPlan::Projection)
}

fn list_columns(plan: &LogicalPlan) -> impl Iterator<Item = Expr> + use<> {
    plan.schema().columns().into_iter().map(Expr::Column)
}

fn list_exprs(keys: &[SortExpr]) -> impl Iterator<Item = Expr> {
    keys.iter().map(|key| key.expr.clone())
}

/// The plan with the keys of the sort below it as its last columns, if its rows are those of the sort, in that order.
pub fn carried(plan: &LogicalPlan) -> Result<Option<(LogicalPlan, Vec<SortExpr>)>> {
    if is_sorted(plan) { carry_keys(plan, &mut 0) } else { Ok(None) }
}

/// As [`carried`], also for rows that are made of sorted ones.
pub fn find_order(plan: &LogicalPlan) -> Result<Option<(LogicalPlan, Vec<SortExpr>)>> {
    if is_ordered(plan) { carry_keys(plan, &mut 0) } else { Ok(None) }
}

fn is_sorted(plan: &LogicalPlan) -> bool {
    match plan {
        LogicalPlan::Sort(_) => true,
        LogicalPlan::Distinct(Distinct::On(on)) => on.sort_expr.is_some(),
        other => passes_order(other) && is_sorted(other.inputs()[0]),
    }
}

fn is_ordered(plan: &LogicalPlan) -> bool {
    match plan {
        LogicalPlan::Union(union) => union.inputs.iter().any(|branch| is_ordered(branch)),
        LogicalPlan::Unnest(unnest) => is_ordered(&unnest.input),
        _ if is_join(plan) || passes_order(plan) => is_ordered(plan.inputs()[0]),
        _ => is_sorted(plan),
    }
}

/// Whether the order of a node's one input still counts above it.
fn passes_order(plan: &LogicalPlan) -> bool {
    match plan {
        LogicalPlan::Projection(_)
        | LogicalPlan::SubqueryAlias(_)
        | LogicalPlan::Filter(_)
        | LogicalPlan::Limit(_)
        | LogicalPlan::Window(_) => true,
        // That of a view with `security_barrier`, whose LIMIT keeps its sort below it.
        LogicalPlan::Extension(extension) => extension.node.name() == "Barrier",
        _ => false,
    }
}

/// `next` is the number of the next column. It is kept above those that the nodes on the way have already.
fn carry_keys(plan: &LogicalPlan, next: &mut usize) -> Result<Option<Carried>> {
    for node in std::iter::once(plan).chain(plan.inputs()) {
        let numbers = node.schema().fields().iter().filter_map(|f| f.name().strip_prefix(KEY)?.parse::<usize>().ok());
        *next = numbers.fold(*next, |next, number| next.max(number + 1));
    }
    match plan {
        LogicalPlan::Sort(sort) => match with_named_columns(sort.clone())?.data {
            LogicalPlan::Sort(sort) => carry_from_sort(sort, next),
            widened => carry_keys(&widened, next),
        },
        LogicalPlan::Distinct(Distinct::On(on)) => carry_from_distinct_on(on.clone(), next),
        LogicalPlan::Union(union) => combined::carry_through_union(union, next).map(Some),
        LogicalPlan::Unnest(unnest) => combined::carry_through_unnest(unnest, next),
        _ if is_join(plan) => combined::carry_through_joins(plan, next),
        _ => match carry_keys(plan.inputs()[0], next)? {
            Some((input, keys)) => carry_through(plan, input, keys, next),
            None => Ok(None),
        },
    }
}

fn take_name(next: &mut usize) -> String {
    *next += 1;
    format!("{KEY}{}", *next - 1)
}

/// Gives each key that is not constant a column. Returns their definitions, and the same order by those columns.
fn name_keys(keys: &[SortExpr], next: &mut usize) -> (Vec<Expr>, Vec<SortExpr>) {
    let name_key = |key: &SortExpr| {
        let name = take_name(next);
        (key.expr.clone().unalias().alias(&name), key.with_expr(Expr::Column(Column::from_name(name))))
    };
    keys.iter().filter(|key| key.expr.as_literal().is_none()).map(name_key).unzip()
}

/// Whether a second evaluation of the keys could give other values, or would run a subquery again.
fn is_unrepeatable(keys: &[SortExpr]) -> bool {
    keys.iter().any(|key| key.expr.is_volatile() || has_subquery(&key.expr).unwrap_or(true))
}

fn carry_from_sort(sort: Sort, next: &mut usize) -> Result<Option<Carried>> {
    let (columns, keys) = name_keys(&sort.expr, next);
    if keys.is_empty() {
        return Ok(None);
    }
    let all = list_columns(&sort.input).chain(columns);
    let plan = if is_unrepeatable(&sort.expr) {
        let input = Arc::new(project(all, Arc::unwrap_or_clone(sort.input))?);
        LogicalPlan::Sort(Sort { expr: keys.clone(), input, fetch: sort.fetch })
    } else {
        project(all, LogicalPlan::Sort(sort))?
    };
    Ok(Some((plan, keys)))
}

fn carry_from_distinct_on(mut on: DistinctOn, next: &mut usize) -> Result<Option<Carried>> {
    // Shared WITH queries and charts ask before any pass has run.
    from_order(&mut on);
    let order = on.sort_expr.as_deref().and_then(|order| order.get(..on.on_expr.len())).unwrap_or_default();
    let (columns, keys) = name_keys(order, next);
    if keys.is_empty() || is_unrepeatable(order) {
        return Ok(None);
    }
    let columns = on.select_expr.into_iter().chain(columns).collect();
    let with = DistinctOn::try_new(on.on_expr, columns, on.sort_expr, on.input)?;
    // An aggregate only keeps a sort that there is.
    let input = Arc::new(LogicalPlan::Distinct(Distinct::On(with)));
    Ok(Some((LogicalPlan::Sort(Sort { expr: keys.clone(), input, fetch: None }), keys)))
}

/// A node that [`passes_order`], over the input that has the keys.
fn carry_through(
    plan: &LogicalPlan,
    input: LogicalPlan,
    keys: Vec<SortExpr>,
    next: &mut usize,
) -> Result<Option<Carried>> {
    Ok(Some(match plan {
        LogicalPlan::Projection(projection) => {
            (project(projection.expr.iter().cloned().chain(list_exprs(&keys)), input)?, keys)
        }
        LogicalPlan::SubqueryAlias(alias) => {
            let plan = LogicalPlanBuilder::from(input).alias(alias.alias.clone())?.build()?;
            let own = list_columns(&plan).skip(plan.schema().fields().len() - keys.len());
            let keys = keys.iter().zip(own).map(|(key, column)| key.with_expr(column)).collect();
            (plan, keys)
        }
        LogicalPlan::Window(window) => {
            let own = windows::list_keys(window);
            if is_unrepeatable(&own) {
                return Ok(None);
            }
            let (columns, own) = name_keys(&own, next);
            let computed = LogicalPlan::Window(Window::try_new(window.window_expr.clone(), Arc::new(input))?);
            let plan = project(list_columns(plan).chain(columns).chain(list_exprs(&keys)), computed)?;
            (plan, [own, keys].concat())
        }
        _ => (plan.with_new_exprs(plan.expressions(), vec![input])?, keys),
    }))
}
