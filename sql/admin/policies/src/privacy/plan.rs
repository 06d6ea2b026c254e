//! Replaces an aggregation by totals for each unit and group, and the [`Mechanism`] above them.
//!
//! WHERE removes no row, and only turns values into NULLs. The bytes read and the number of totals then do not depend on it.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, Float64Array};
use arrow::compute::{and_kleene, cast, or_kleene};
use arrow::datatypes::{DataType, Float64Type};
use datafusion::common::tree_node::Transformed;
use datafusion::common::{DataFusionError, Result};
use datafusion::functions_aggregate::expr_fn::{count, sum};
use datafusion::logical_expr::{
    Aggregate, BinaryExpr, Expr, ExprSchemable, LogicalPlan, LogicalPlanBuilder, Operator, ident, lit,
};
use sightline_context::query::QueryContext;
use sightline_functions::error::to_datafusion;
use sightline_functions::numeric::{NUMERIC, Numbers};
use sightline_passes::inline_udf::{Body, Kernel};
use sightline_passes::walk::{Walk, WalkNested};
use sightline_plan::protect::privacy::PrivateRows;
use sightline_plan::relation_function::{Feed, cast_to, plan_processor};
use sightline_types::error::{Error, SqlState};
use sightline_types::privileges::{denied, privilege};
use sightline_types::sql_type::SqlType;

use super::allowed::{is_condition, is_constant, is_key_type, is_operand};
use super::functions::{Statistic, find_call};
use super::mechanism::Mechanism;

/// Values are clamped to this magnitude, so that no unit's total overflows.
const VALUE_MAX: f64 = 1e200;

pub(super) fn replace_aggregates(ctx: &Arc<QueryContext>, plan: LogicalPlan) -> Result<LogicalPlan> {
    let replaced = plan.transform_up_nested(|node| {
        let replacement = match &node {
            LogicalPlan::Aggregate(aggregate) if aggregate.aggr_expr.iter().any(|call| find_call(call).is_some()) => {
                plan_aggregate(ctx, aggregate)?
            }
            _ => None,
        };
        Ok(replacement.map_or(Transformed::no(node), Transformed::yes))
    });
    Ok(replaced?.data)
}

fn plan_aggregate(ctx: &Arc<QueryContext>, aggregate: &Aggregate) -> Result<Option<LogicalPlan>> {
    let (relation, condition) = match aggregate.input.as_ref() {
        LogicalPlan::Filter(filter) => (filter.input.as_ref(), filter.predicate.clone()),
        other => (other, lit(true)),
    };
    let Some(rows) = PrivateRows::open(ctx, relation)? else { return Ok(None) };
    let keys = &aggregate.group_expr;
    keys.iter().try_for_each(|key| check_key(&rows, key))?;
    let mut measures = Measures::default();
    if !keys.is_empty() {
        // The first measure counts the units of a group, for the threshold.
        measures.add(Statistic::Count, plan_value(&rows, lit(1), condition.clone())?, Vec::new());
    }
    let outputs = aggregate.aggr_expr.iter().map(|call| measures.add_call(&rows, call, &condition));
    let outputs = outputs.collect::<Result<Vec<_>>>()?;

    let totals = plan_totals(&rows, keys, &measures)?;
    let statistics = measures.0.iter().map(|(statistic, ..)| *statistic).collect();
    let bounds = measures.0.into_iter().flat_map(|(.., bounds)| bounds).collect();
    let (privacy, is_charged) = (rows.privacy.clone(), rows.is_bound);
    let mechanism = Box::new(Mechanism { ctx: ctx.clone(), privacy, is_charged, keys: keys.len(), statistics });
    // Without GROUP BY a unit has one row of totals, so there is nothing to sort.
    let feed = match keys.is_empty() {
        true => Feed::Batches { parallel: false },
        false => Feed::Groups { keys: 1, order: 0, parallel: false },
    };
    let noisy =
        plan_processor(ctx, "differential privacy", vec![totals], bounds, feed, mechanism).map_err(to_datafusion)?;
    ctx.limits.0.inputs.mark_unstable();

    let columns = noisy.schema().columns();
    let positions = (0..keys.len()).chain(outputs.into_iter().map(|measure| keys.len() + measure));
    let named = positions.zip(aggregate.schema.iter()).map(|(position, (qualifier, field))| {
        Expr::Column(columns[position].clone()).alias_qualified(qualifier.cloned(), field.name())
    });
    LogicalPlanBuilder::from(rows.add_barrier(ctx, noisy)).project(named)?.build().map(Some)
}

/// The distinct statistics of a query, each with its value and bounds.
#[derive(Default)]
struct Measures(Vec<(Statistic, Expr, Vec<Expr>)>);

impl Measures {
    /// Returns the position of the measure.
    fn add(&mut self, statistic: Statistic, value: Expr, bounds: Vec<Expr>) -> usize {
        let measure = (statistic, value, bounds);
        self.0.iter().position(|known| *known == measure).unwrap_or_else(|| {
            self.0.push(measure);
            self.0.len() - 1
        })
    }

    fn add_call(&mut self, rows: &PrivateRows, call: &Expr, condition: &Expr) -> Result<usize> {
        let schema = rows.plan.schema();
        let Some((statistic, call)) = find_call(call).filter(|(_, call)| !call.distinct && call.order_by.is_empty())
        else {
            return Err(refuse(
                rows,
                "aggregate",
                "Use only dp_count, dp_sum and dp_avg, without DISTINCT or ORDER BY.",
            ));
        };
        let mut arguments = call.args.iter();
        if !arguments.next().is_some_and(|value| is_operand(value, schema)) || !arguments.all(is_constant) {
            return Err(refuse(
                rows,
                "argument",
                "The value must be a column or a constant, and the bounds constants.",
            ));
        }
        let condition = call.filter.as_deref().cloned().into_iter().fold(condition.clone(), Expr::and);
        let is_number = |value: &Expr| {
            use SqlType::{BigInt, Double, Integer, Numeric, Real, SmallInt};
            let ty = value.to_field(schema).map(|(_, field)| SqlType::of_field(&field));
            matches!(ty, Ok(SmallInt | Integer | BigInt | Real | Double | Numeric(_)))
        };
        let (value, condition) = match (statistic, &call.args[..]) {
            (Statistic::Count, [Expr::Literal(value, _)]) if !value.is_null() => (lit(1), condition),
            (Statistic::Count, [value]) => (lit(1), condition.and(value.clone().is_not_null())),
            (Statistic::Sum | Statistic::Average, [value, _, _]) if is_number(value) => (value.clone(), condition),
            _ => {
                let error =
                    Error::new(SqlState::UNDEFINED_FUNCTION, format!("wrong arguments for {}", statistic.name()));
                return Err(to_datafusion(error.hint(format!(
                    "Use {}. Only dp_count takes other types than numbers.",
                    statistic.write_syntax()
                ))));
            }
        };
        let bounds = call.args[1..].iter().map(|bound| cast_to(bound.clone(), &SqlType::Double)).collect();
        Ok(self.add(statistic, plan_value(rows, value, condition)?, bounds))
    }
}

fn refuse(rows: &PrivateRows, what: &str, hint: &str) -> DataFusionError {
    let (name, table) = (&rows.privacy.name, &rows.privacy.table.name);
    let message = format!("privacy policy \"{name}\" on table \"{table}\" does not allow this {what}");
    to_datafusion(privilege(&message).hint(hint))
}

fn check_key(rows: &PrivateRows, key: &Expr) -> Result<()> {
    let schema = rows.plan.schema();
    if is_operand(key, schema) && is_key_type(&key.to_field(schema)?.1) {
        return Ok(());
    }
    let hint = "Group by text, integer, boolean, enum, UUID or time columns, or by date_trunc of a column.";
    Err(refuse(rows, "GROUP BY", hint))
}

/// The unit and the keys, and then the count and sum of each measure's values.
fn plan_totals(rows: &PrivateRows, keys: &[Expr], measures: &Measures) -> Result<LogicalPlan> {
    let (table, read) = (&rows.privacy.table, keys.iter().chain(measures.0.iter().map(|(_, value, _)| value)));
    // A system column such as `ctid` depends on the rows of other units.
    let is_readable = |name: &str| table.column(name).is_some_and(|column| !rows.refused.contains(&column.id));
    if !read.clone().flat_map(Expr::column_refs).all(|column| is_readable(&column.name)) {
        return Err(to_datafusion(denied("table", &table.name)));
    }
    let name = |n: usize| format!("private {n}");
    let columns = [&rows.unit].into_iter().chain(read).enumerate().map(|(n, expr)| expr.clone().alias(name(n)));
    let values = (1..=measures.0.len()).map(|n| ident(name(keys.len() + n)));
    let totals = values.flat_map(|value| [count(value.clone()), sum(value)]);
    let projected = LogicalPlanBuilder::from(rows.plan.clone()).project(columns)?;
    projected.aggregate((0..=keys.len()).map(|n| ident(name(n))), totals)?.build()
}

/// The value as a finite float where the condition holds, and otherwise NULL.
fn plan_value(rows: &PrivateRows, value: Expr, condition: Expr) -> Result<Expr> {
    if !is_condition(&condition, rows.plan.schema()) {
        let hint = "Compare columns with constants, using =, <>, <, >, BETWEEN, IN, IS NULL, AND, OR and NOT.";
        return Err(refuse(rows, "condition", hint));
    }
    let body: Body = Arc::new(|arrays| {
        let (values, selected) = (read_floats(&arrays[0])?, cast(&arrays[1], &DataType::Boolean)?);
        let kept = values.iter().zip(selected.as_boolean()).map(|(value, is_selected)| {
            Some(value.filter(|value| !value.is_nan() && is_selected == Some(true))?.clamp(-VALUE_MAX, VALUE_MAX))
        });
        Ok(Arc::new(kept.collect::<Float64Array>()))
    });
    let field = Arc::new(SqlType::Double.field("", true));
    Ok(Kernel::call("private value", field, vec![value, remove_short_circuits(condition)?], body))
}

fn read_floats(array: &ArrayRef) -> Result<Float64Array> {
    if *array.data_type() != NUMERIC {
        return Ok(cast(array, &DataType::Float64)?.as_primitive::<Float64Type>().clone());
    }
    let numbers = Numbers::new(array)?;
    Ok((0..array.len()).map(|row| array.is_valid(row).then(|| numbers.value(row).to_f64()).flatten()).collect())
}

/// Makes AND and OR evaluate both sides. Otherwise `id = 42 AND n = 1 / 0` would fail only if that person exists.
fn remove_short_circuits(condition: Expr) -> Result<Expr> {
    let replaced = condition.transform_up(|expr| {
        let Expr::BinaryExpr(BinaryExpr { left, op: op @ (Operator::And | Operator::Or), right }) = expr else {
            return Ok(Transformed::no(expr));
        };
        let combine = if op == Operator::And { and_kleene } else { or_kleene };
        let body: Body = Arc::new(move |sides| {
            let (left, right) = (cast(&sides[0], &DataType::Boolean)?, cast(&sides[1], &DataType::Boolean)?);
            Ok(Arc::new(combine(left.as_boolean(), right.as_boolean())?))
        });
        let field = Arc::new(SqlType::Boolean.field("", true));
        Ok(Transformed::yes(Kernel::call(&format!("eager {op}"), field, vec![*left, *right], body)))
    });
    Ok(replaced?.data)
}
