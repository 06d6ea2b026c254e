//! Replaces the scans of metrics in a plan, in these steps:
//!
//! 1. An aggregate node with calls of `measure` gets the aggregates of those measures in their place. The scan becomes the rows
//!    of the tables, with hidden columns for the aggregates to read (`blueprint`), and these are carried up to it (`path`). Names
//!    are resolved by then, so no query can read a hidden column.
//! 2. Any other scan below an aggregate or window node becomes the rows of the tables too. Its measures have no values, since
//!    they would be added up.
//! 3. Elsewhere, a select list that names a measure without `measure` is grouped by its other items, and then treated as in 1.

mod blueprint;
mod keys;
mod path;
mod prune;
mod trap;

use std::collections::HashSet;
use std::sync::Arc;

use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::common::{Column, DFSchema, Result};
use datafusion::logical_expr::expr::AggregateFunction;
use datafusion::logical_expr::{Aggregate, Cast, Expr, ExprSchemable, LogicalPlan, Projection};
use sightline_context::query::QueryContext;
use sightline_functions::error::to_datafusion;
use sightline_passes::walk::{Walk, WalkNested};
use sightline_plan::is_using_projection;
use sightline_plan::metrics::MetricsSource;
use sightline_syntax::column_names::hide;
use sightline_types::error::{Error, SqlState};
use sightline_types::sql_type::SqlType;

pub(crate) use self::blueprint::Blueprint;
pub(crate) use self::keys::may_restore;
use self::path::{MeasurePath, check_unread};
use crate::function;

/// The functions that the SQL planner puts around the cast in `sum(x::type)`.
const CAST_FUNCTIONS: [&str; 4] = ["explicit", "numeric_cast", "numeric_of_field", "foreseen summand"];

pub(crate) fn expand_metrics(ctx: &Arc<QueryContext>, plan: LogicalPlan) -> Result<LogicalPlan> {
    if plan.apply_nested(find_metrics)? != TreeNodeRecursion::Stop {
        return Ok(plan);
    }
    let mentions = &prune::list_mentions(&plan)?;
    let plan = plan.transform_down_nested(|node| match node {
        LogicalPlan::Aggregate(aggregate) => expand_aggregate(ctx, aggregate, mentions),
        other => Ok(Transformed::no(other)),
    })?;
    let plan = plan.data.transform_up_nested(|node| match node {
        LogicalPlan::Aggregate(_) | LogicalPlan::Window(_) => node.transform_down(|below| {
            check_unread(ctx, &below)?;
            expand_scan(ctx, below, mentions)
        }),
        other => check_sort_keys(ctx, &other).map(|()| Transformed::no(other)),
    })?;
    let plan = plan.data.transform_up_nested(|node| match node {
        LogicalPlan::Projection(list) if !is_using_projection(&list) => group_projection(ctx, list, mentions),
        other => check_unread(ctx, &other).map(|()| Transformed::no(other)),
    })?;
    Ok(plan.data.transform_up_nested(|node| expand_scan(ctx, node, mentions))?.data)
}

/// Replaces a scan of metrics that is asked only for dimensions.
fn expand_scan(
    ctx: &Arc<QueryContext>,
    node: LogicalPlan,
    mentions: &HashSet<String>,
) -> Result<Transformed<LogicalPlan>> {
    let LogicalPlan::TableScan(scan) = &node else { return Ok(Transformed::no(node)) };
    let Some(source) = MetricsSource::of(scan) else { return Ok(Transformed::no(node)) };
    let rows =
        Blueprint::plan(ctx, source).map_err(to_datafusion)?.build_rows(ctx, source, scan, mentions, Vec::new())?;
    Ok(Transformed::new(rows, true, TreeNodeRecursion::Jump))
}

/// The SQL planner adds the columns that only ORDER BY names to the select list, where they would split its groups.
fn check_sort_keys(ctx: &QueryContext, node: &LogicalPlan) -> Result<()> {
    let LogicalPlan::Projection(shown) = node else { return Ok(()) };
    let LogicalPlan::Sort(sort) = shown.input.as_ref() else { return Ok(()) };
    let LogicalPlan::Projection(list) = sort.input.as_ref() else { return Ok(()) };
    let counts = list.expr.iter().map(|item| Ok(path::list_measures(ctx, item, &list.input)?.len()));
    let counts = counts.collect::<Result<Vec<_>>>()?;
    let added = (shown.expr.len()..counts.len()).find(|position| counts[*position] == 0);
    let Some(position) = added.filter(|_| counts.iter().any(|count| *count > 0)) else { return Ok(()) };
    let message = format!("column \"{}\" must be selected to sort measures by it", list.schema.field(position).name());
    Err(to_datafusion(Error::new(SqlState::GROUPING_ERROR, message)))
}

/// Stops at a scan of metrics or a call of `measure`.
fn find_metrics(node: &LogicalPlan) -> Result<TreeNodeRecursion> {
    let is_call = |expr: &Expr| Ok(matches!(expr, Expr::AggregateFunction(call) if call.func.name() == function::NAME));
    let found = match node {
        LogicalPlan::TableScan(scan) => MetricsSource::of(scan).is_some(),
        LogicalPlan::Aggregate(node) => node.aggr_expr.iter().any(|expr| expr.exists(is_call).unwrap_or(true)),
        _ => false,
    };
    Ok(if found { TreeNodeRecursion::Stop } else { TreeNodeRecursion::Continue })
}

/// A call that stands for the value of a measure.
struct MeasureCall<'a> {
    call: &'a AggregateFunction,
    path: MeasurePath<'a>,
}

impl<'a> MeasureCall<'a> {
    /// BI tools know only `sum`, so that of a measure is the measure too.
    fn find(ctx: &QueryContext, expr: &'a Expr, input: &'a LogicalPlan) -> Result<Option<MeasureCall<'a>>> {
        let call = match expr {
            Expr::Alias(alias) => return MeasureCall::find(ctx, &alias.expr, input),
            Expr::AggregateFunction(call) if [function::NAME, "sum"].contains(&call.func.name()) => call,
            _ => return Ok(None),
        };
        let column = call.params.args.first().and_then(find_cast_column);
        match column.map(|column| MeasurePath::find(ctx, input, column)).transpose()?.flatten() {
            Some(path) if call.params.distinct || !call.params.order_by.is_empty() => {
                let message = format!("measure \"{}\" takes neither DISTINCT nor ORDER BY", path.name());
                Err(to_datafusion(Error::new(SqlState::WRONG_OBJECT_TYPE, message)))
            }
            None if call.func.name() == function::NAME => Err(to_datafusion(function::refuse_argument())),
            path => Ok(path.map(|path| MeasureCall { call, path })),
        }
    }

    /// The call's value, given that of the measure. It has the type that the call has in PostgreSQL.
    fn wrap_value(&self, value: Expr, schema: &DFSchema) -> Result<Expr> {
        let value = cast_unless_typed(value, self.path.ty(), schema)?;
        let replace =
            |part| Ok(if let Expr::Column(_) = part { Transformed::yes(value.clone()) } else { Transformed::no(part) });
        let value = self.call.params.args[0].clone().transform_up(replace)?.data;
        match (self.call.func.name(), SqlType::of_field(&value.to_field(schema)?.1)) {
            ("sum", SqlType::SmallInt | SqlType::Integer) => cast_unless_typed(value, &SqlType::BigInt, schema),
            ("sum", SqlType::BigInt) => cast_unless_typed(value, &SqlType::Numeric(None), schema),
            _ => Ok(value),
        }
    }
}

/// The column of `x`, `x::type` or `x::type::type`.
fn find_cast_column(expr: &Expr) -> Option<&Column> {
    match expr {
        Expr::Column(column) => Some(column),
        Expr::Cast(cast) => find_cast_column(&cast.expr),
        Expr::ScalarFunction(call) if CAST_FUNCTIONS.contains(&call.name()) => find_cast_column(call.args.first()?),
        _ => None,
    }
}

/// The query was planned for a measure's final type, which an aggregate such as `avg` gets only in a later pass.
fn cast_unless_typed(value: Expr, ty: &SqlType, schema: &DFSchema) -> Result<Expr> {
    let field = ty.field_ref("");
    let is_typed = value.get_type(schema)? == *field.data_type();
    Ok(if is_typed { value } else { Expr::Cast(Cast { expr: Box::new(value), field }) })
}

fn expand_aggregate(
    ctx: &Arc<QueryContext>,
    node: Aggregate,
    mentions: &HashSet<String>,
) -> Result<Transformed<LogicalPlan>> {
    let calls =
        node.aggr_expr.iter().map(|expr| MeasureCall::find(ctx, expr, &node.input)).collect::<Result<Vec<_>>>()?;
    let Some(first) = calls.iter().flatten().next().map(|found| &found.path) else {
        return Ok(Transformed::no(LogicalPlan::Aggregate(node)));
    };
    let blueprint = Blueprint::plan(ctx, first.source).map_err(to_datafusion)?;
    let (mut aggregates, mut arguments, mut formulas) = (Vec::new(), Vec::new(), Vec::new());
    for (expr, found) in node.aggr_expr.iter().zip(&calls) {
        let Some(MeasureCall { call, path }) = found else {
            path::check_expression(ctx, expr, &node.input)?;
            continue;
        };
        path.check_reader(first)?;
        let filter = call.params.filter.as_deref();
        filter.into_iter().try_for_each(|filter| path::check_expression(ctx, filter, &node.input))?;
        formulas.push(blueprint.split_formula(path.column, filter, &mut aggregates, &mut arguments)?);
    }
    node.group_expr.iter().try_for_each(|key| path::check_expression(ctx, key, &node.input))?;
    let count = arguments.len();
    let rows = blueprint.build_rows(ctx, first.source, first.scan, mentions, arguments)?;
    let input = first.carry_arguments(ctx, &node.input, rows, count)?;

    let kept = node.aggr_expr.iter().zip(&calls).filter(|(_, found)| found.is_none()).map(|(expr, _)| expr.clone());
    let added = aggregates.into_iter().enumerate().map(|(n, call)| call.alias(blueprint::name_aggregate(n)));
    let expanded = Aggregate::try_new(Arc::new(input), node.group_expr.clone(), kept.chain(added).collect())?;
    let (mut formulas, keys) = (formulas.into_iter(), node.schema.fields().len() - calls.len());
    let mut items = Vec::new();
    for (position, column) in node.schema.columns().into_iter().enumerate() {
        let found = position.checked_sub(keys).and_then(|n| calls[n].as_ref());
        items.push(match found.and_then(|found| Some((found, formulas.next()?))) {
            Some((found, formula)) => found.wrap_value(formula, &expanded.schema)?.alias(column.name),
            // A later step renames it, and nothing above reads it.
            None if column.name == Aggregate::INTERNAL_GROUPING_ID => continue,
            None => Expr::Column(column),
        });
    }
    let projection = Projection::try_new(items, Arc::new(LogicalPlan::Aggregate(expanded)))?;
    Ok(Transformed::yes(LogicalPlan::Projection(projection)))
}

/// Turns `SELECT city, revenue` into `SELECT city, measure(revenue) … GROUP BY city`.
fn group_projection(
    ctx: &Arc<QueryContext>,
    node: Projection,
    mentions: &HashSet<String>,
) -> Result<Transformed<LogicalPlan>> {
    let mut measures = Vec::new();
    for expr in &node.expr {
        measures.extend(path::list_measures(ctx, expr, &node.input)?.into_iter().map(|(column, _)| column.clone()));
    }
    if measures.is_empty() {
        return Ok(Transformed::no(LogicalPlan::Projection(node)));
    }
    // The largest parts of the items that read no measure are the keys.
    let (mut parts, mut items) = (Vec::new(), Vec::new());
    let name_part = |n| hide("part", n);
    for (expr, column) in node.expr.iter().zip(node.schema.columns()) {
        let item = expr.clone().unalias().transform_down(|part| {
            let columns = part.column_refs();
            let reads_measure = columns.iter().any(|column| measures.contains(column));
            if reads_measure && !matches!(part, Expr::Column(_)) || columns.is_empty() && !keys::has_subquery(&part)? {
                return Ok(Transformed::no(part));
            }
            let name = name_part(blueprint::intern(&mut parts, (part, reads_measure)));
            Ok(Transformed::new(Expr::Column(Column::new_unqualified(name)), true, TreeNodeRecursion::Jump))
        })?;
        items.push(item.data.alias_qualified(column.relation, column.name));
    }
    let (mut below, mut keys, mut calls) = (Vec::new(), Vec::new(), Vec::new());
    for (n, (part, is_measure)) in parts.into_iter().enumerate() {
        let name = if is_measure { hide("measure", n) } else { name_part(n) };
        let column = Expr::Column(Column::new_unqualified(&name));
        below.push(part.alias(name));
        match is_measure {
            true => calls.push(function::build_measure().call(vec![column]).alias(name_part(n))),
            false => keys.push(column),
        }
    }
    let below = LogicalPlan::Projection(Projection::try_new(below, node.input)?);
    let grouped = expand_aggregate(ctx, Aggregate::try_new(Arc::new(below), keys, calls)?, mentions)?.data;
    Ok(Transformed::yes(LogicalPlan::Projection(Projection::try_new(items, Arc::new(grouped))?)))
}
