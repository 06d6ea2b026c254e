//! The pass that replaces gap filling calls by a [`GapFill`] node and windows.

use std::sync::Arc;

use datafusion::common::tree_node::Transformed;
use datafusion::common::{Column, Result, ScalarValue, internal_datafusion_err};
use datafusion::logical_expr::expr::{Placeholder, WindowFunction};
use datafusion::logical_expr::expr_rewriter::NamePreserver;
use datafusion::logical_expr::{Aggregate, Expr, ExprSchemable, Filter, LogicalPlan, Projection, Window};
use sightline_functions::error::to_datafusion;
use sightline_passes::coerce::unknown_literals::cast_to;
use sightline_passes::inspect::has_subquery;
use sightline_passes::walk::{Walk, WalkNested};
use sightline_types::error::Error;
use sightline_types::sql_type::SqlType;

use super::buckets::{Bound, Settings};
use super::marker::Marker;
use super::node::{GapFill, IS_ADDED};
use super::{fill, reject_argument, reject_missing_bound};

/// What the names of the windows' results start with.
const FILLED: &str = "__gapfill_value_";

pub(super) fn lower_gap_filling(plan: LogicalPlan) -> Result<LogicalPlan> {
    let mut has_gapfill = false;
    let lowered = plan.transform_up_nested(|node| match node {
        LogicalPlan::Aggregate(aggregate) if aggregate.group_expr.iter().any(|key| match_bucket(key).is_some()) => {
            has_gapfill = true;
            lower_aggregate(aggregate).map(Transformed::yes)
        }
        // Aggregates become nullable, so the schemas above are stale.
        node if has_gapfill => lower_fill_calls(move_having_below(node)?)?.recompute_schema().map(Transformed::yes),
        node => Ok(Transformed::no(node)),
    });
    Ok(lowered?.data)
}

fn match_bucket(key: &Expr) -> Option<&[Expr]> {
    match key {
        Expr::Alias(alias) => match_bucket(&alias.expr),
        _ => Marker::match_call(key).filter(|(marker, _)| *marker == Marker::Bucket).map(|(_, args)| args),
    }
}

fn lower_aggregate(aggregate: Aggregate) -> Result<LogicalPlan> {
    let Aggregate { input, mut group_expr, aggr_expr, schema, .. } = aggregate;
    let calls = Vec::from_iter(group_expr.iter().enumerate().filter_map(|(n, key)| Some((n, match_bucket(key)?))));
    let [(position, args)] = calls[..] else {
        return Err(to_datafusion(Error::unsupported("multiple time_bucket_gapfill calls are not allowed")));
    };
    let field = schema.field(position);
    let settings = read_settings(args, &SqlType::of_field(field))?;
    let zone = (!args[2].get_type(input.schema()).is_ok_and(|ty| ty.is_null())).then_some(settings.zone.clone());
    let time_bucket =
        sightline_functions::scalar("time_bucket").ok_or_else(|| internal_datafusion_err!("time_bucket is missing"))?;
    let bucket = time_bucket.call([settings.width.clone(), args[1].clone()].into_iter().chain(zone).collect());
    group_expr[position] = bucket.alias(field.name());

    let mut keys = Vec::from_iter(schema.columns().into_iter().take(group_expr.len()).map(Expr::Column));
    let bucket = keys.remove(position);
    let input = LogicalPlan::Aggregate(Aggregate::try_new(input, group_expr, aggr_expr)?);
    Ok(GapFill::try_new(input, keys, bucket, settings)?.into_plan())
}

/// Reads the arguments of a normalised call whose buckets have this type.
fn read_settings(args: &[Expr], ty: &SqlType) -> Result<Settings<Expr>> {
    let [width, _, zone, start, finish, Expr::Literal(operators, _), conditions @ ..] = args else {
        return Err(Marker::Bucket.reject_types());
    };
    for (name, value) in [("bucket_width", width), ("timezone", zone), ("start", start), ("finish", finish)] {
        if !is_constant(value)? {
            return Err(reject_argument(&format!(
                "{name} must not contain a column, a subquery or a volatile function"
            )));
        }
    }
    // A date may be compared with a time of day.
    let bound_type = if *ty == SqlType::Date { SqlType::Timestamp } else { ty.clone() };
    let mut bounds = Vec::new();
    for (bound, value) in [(Bound::Start, start), (Bound::Finish, finish)] {
        if !is_null(value) {
            bounds.push((bound, cast_to(type_parameter(value, ty), &bound_type)));
        }
    }
    let operators = operators.try_as_str().flatten().ok_or_else(|| Marker::Bucket.reject_types())?;
    for (operator, value) in operators.split(' ').zip(conditions) {
        let bound = Bound::parse_operator(operator).ok_or_else(|| Marker::Bucket.reject_types())?;
        if is_constant(value)? {
            bounds.push((bound, cast_to(value.clone(), &bound_type)));
        }
    }
    for (name, is_lower) in [("start", true), ("finish", false)] {
        if !bounds.iter().any(|(bound, _)| bound.is_lower() == is_lower) {
            return Err(reject_missing_bound(name));
        }
    }
    let width_type = if *ty == SqlType::BigInt { SqlType::BigInt } else { SqlType::Interval };
    Ok(Settings {
        width: cast_to(type_parameter(width, &width_type), &width_type),
        zone: cast_to(zone.clone(), &SqlType::Text),
        bounds,
    })
}

fn is_null(expr: &Expr) -> bool {
    matches!(expr, Expr::Literal(value, _) if value.is_null())
}

fn is_constant(expr: &Expr) -> Result<bool> {
    Ok(!expr.any_column_refs() && !expr.is_volatile() && !has_subquery(expr)?)
}

fn type_parameter(expr: &Expr, ty: &SqlType) -> Expr {
    match expr {
        Expr::Placeholder(Placeholder { id, field: None }) => {
            Expr::Placeholder(Placeholder::new_with_field(id.clone(), Some(ty.field_ref(""))))
        }
        other => other.clone(),
    }
}

/// HAVING runs before gap filling. No other filter stands directly on the node, since the select list comes between them.
fn move_having_below(node: LogicalPlan) -> Result<LogicalPlan> {
    if let LogicalPlan::Filter(filter) = &node
        && let Some(gapfill) = GapFill::match_plan(&filter.input)
    {
        let having = Filter::try_new(filter.predicate.clone(), Arc::new(gapfill.input.clone()))?;
        let GapFill { keys, bucket, settings, .. } = gapfill.clone();
        return Ok(GapFill::try_new(LogicalPlan::Filter(having), keys, bucket, settings)?.into_plan());
    }
    Ok(node)
}

/// The gap filling of the same SELECT as `plan`: the flag column ends at the select list.
fn find_gapfill(plan: &LogicalPlan) -> Option<&GapFill> {
    if !plan.schema().has_column_with_unqualified_name(IS_ADDED) {
        return None;
    }
    GapFill::match_plan(plan).or_else(|| plan.inputs().into_iter().find_map(find_gapfill))
}

/// Computes the node's calls of `locf` and `interpolate` in windows below it, innermost first.
fn lower_fill_calls(node: LogicalPlan) -> Result<LogicalPlan> {
    let (mut input, gapfill) = match node.inputs()[..] {
        [input] if let Some(gapfill) = find_gapfill(input) => (input.clone(), gapfill.clone()),
        _ => return Ok(node),
    };
    let names = NamePreserver::new(&node);
    let rewritten = node.map_expressions(|expr| {
        let name = names.save(&expr);
        let lowered = expr.transform_up(|part| match Marker::match_call(&part) {
            Some((marker @ (Marker::Locf | Marker::Interpolate), args)) => {
                add_window(&mut input, &gapfill, marker, args).map(Transformed::yes)
            }
            _ => Ok(Transformed::no(part)),
        })?;
        Ok(lowered.update_data(|expr| name.restore(expr)))
    })?;
    Ok(rewritten.data.map_children(|_| Ok(Transformed::yes(input.clone())))?.data)
}

/// Puts the window of one call on top of `input`, and returns the column of its result.
fn add_window(input: &mut LogicalPlan, gapfill: &GapFill, marker: Marker, args: &[Expr]) -> Result<Expr> {
    let name = format!("{FILLED}{}", input.schema().fields().len());
    let is_nested = args[0].column_refs().iter().any(|column| column.name.starts_with(FILLED));
    let mut args = args.to_vec();
    args.resize(3, Expr::Literal(ScalarValue::Null, None));
    // The arguments of a window cannot hold subqueries, which `prev` and `next` usually are.
    let mut columns = Vec::from_iter(input.schema().columns().into_iter().map(Expr::Column));
    for (n, arg) in args.iter_mut().enumerate().filter(|(_, arg)| !matches!(arg, Expr::Literal(..) | Expr::Column(_))) {
        let name = format!("{name}_{n}");
        columns.push(std::mem::replace(arg, Expr::Column(Column::from_name(&name))).alias(name));
    }
    if columns.len() > input.schema().fields().len() {
        *input = LogicalPlan::Projection(Projection::try_new(columns, Arc::new(input.clone()))?);
    }
    // What an inner call has filled is no gap for the outer one.
    let is_added = Expr::Column(Column::from_name(IS_ADDED));
    let is_gap = if is_nested { is_added.and(args[0].clone().is_null()) } else { is_added };
    args.extend([is_gap, gapfill.bucket.clone()]);
    let mut window = WindowFunction::new(Arc::new(fill::build_function(marker)), args);
    window.params.partition_by.clone_from(&gapfill.keys);
    window.params.order_by = vec![gapfill.bucket.clone().sort(true, false)];
    *input = LogicalPlan::Window(Window::try_new(vec![Expr::from(window).alias(&name)], Arc::new(input.clone()))?);
    Ok(Expr::Column(Column::from_name(name)))
}
