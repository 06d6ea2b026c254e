//! Arrays and rows with elements that are equal though they look otherwise: `'{1.0}'` is `'{1.00}'`, `ARRAY['1 day']` is
//! `ARRAY['24:00:00']`. They are compared, joined, grouped and sorted by bytes that tell the values apart
//! ([`ordered_bytes`]); single values have passes of their own (`numeric`, `intervals`, `json`), but a `bpchar`, which `blanks`
//! compares, is sorted and grouped so, too.
//!
//! A pass over a plan fresh from the planner, whose literals and numbers have their types.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, ListArray, StringViewBuilder};
use arrow::datatypes::{DataType, Field, FieldRef};
use datafusion::common::tree_node::Transformed;
use datafusion::common::{Column, DFSchema, Result};
use datafusion::logical_expr::expr::{AggregateFunction, InList, InSubquery, ScalarFunction};
use datafusion::logical_expr::{
    BinaryExpr, Case, Distinct, Expr, ExprSchemable, LogicalPlan, LogicalPlanBuilder, Operator, SortExpr,
};
use datafusion::scalar::ScalarValue;
use sightline_functions::comparable::{comparable, is_plain, ordered_bytes, own_values};
use sightline_types::sql_type::SqlType;

use super::datetime_operators::compares;
use super::distinct_values::heed_distinct;
use crate::inline_udf::{Body, Kernel};
use crate::traverse::over_node;
use crate::walk::{Walk, WalkNested};

/// The name of the function that gives floats one zero and one NaN.
pub const ONE_ZERO: &str = "one zero";
const KEY_OF: &str = "key of ";

/// Rewrites a plan fresh from the planner.
pub fn add_comparison_keys(plan: LogicalPlan) -> Result<LogicalPlan> {
    plan.transform_up_nested(|node| {
        let node = over_node(node, rewrite)?;
        node.transform_data(|node| match node {
            LogicalPlan::Sort(mut sort) => {
                let schema = sort.input.schema().clone();
                let mut changed = order(&mut sort.expr, &schema, bytes);
                // Between -0 and 0 the next key decides.
                for key in sort.expr.iter_mut().rev().skip(1) {
                    changed |= by_key(&mut key.expr, &schema, |f| f.data_type().is_floating(), one_zero);
                }
                Ok(Transformed::new_transformed(LogicalPlan::Sort(sort), changed))
            }
            LogicalPlan::Distinct(Distinct::On(mut on)) => {
                let schema = on.input.schema().clone();
                let mut changed = false;
                for expr in on.on_expr.iter_mut().chain(on.sort_expr.iter_mut().flatten().map(|s| &mut s.expr)) {
                    changed |= by_value(expr, &schema);
                }
                Ok(Transformed::new_transformed(LogicalPlan::Distinct(Distinct::On(on)), changed))
            }
            other => Ok(Transformed::no(other)),
        })
    })
    .map(|t| t.data)
}

/// Rewrites an expression fresh from the planner.
pub fn add_comparison_keys_in(expr: Expr, schema: &DFSchema) -> Result<Expr> {
    expr.transform_up(|e| rewrite(e, schema)).map(|t| t.data)
}

/// Whether it is a `bpchar`, or an array or a row with elements that are equal though they look otherwise.
pub(super) fn needed(field: &Field) -> bool {
    is_sorted_by_key(field) && !is_plain(field)
}

/// The values of a `character(n)` all have one length, and need no key.
fn is_sorted_by_key(field: &Field) -> bool {
    is_nested(field) || SqlType::of_field(field) == SqlType::Char(None)
}

/// Whether it is an array or a row: nothing below us orders structs within lists, or has windows by either.
pub(crate) fn is_nested(field: &Field) -> bool {
    matches!(field.data_type(), DataType::List(_) | DataType::Struct(_))
}

/// Bytes that are equal where the values are, and in their order.
pub(crate) fn bytes(expr: Expr, field: &FieldRef) -> Expr {
    let of = field.clone();
    let body: Body = Arc::new(move |arrays| Ok(Arc::new(ordered_bytes(&arrays[0], &of)?) as ArrayRef));
    call(KEY_OF, DataType::Binary, expr, field, body)
}

/// The expression that `key` is the comparison key of.
pub fn find_keyed(key: &Expr) -> Option<&Expr> {
    match key {
        Expr::ScalarFunction(call) if call.func.name().starts_with(KEY_OF) => call.args.first(),
        _ => None,
    }
}

/// What an operator that goes by bytes must be given for values of the field, to match and order them as `=` and `<` do.
pub fn build_key(expr: Expr, field: &FieldRef) -> Expr {
    match field.data_type().is_floating() {
        true => one_zero(expr, field),
        false if is_plain(field) && !is_nested(field) => expr,
        false => bytes(expr, field),
    }
}

/// As [`bytes`], in hexadecimal: windows know no order of bytes.
pub fn digits(expr: Expr, field: &FieldRef) -> Expr {
    let of = field.clone();
    let body: Body = Arc::new(move |arrays| {
        let mut out = StringViewBuilder::new();
        for key in &ordered_bytes(&arrays[0], &of)? {
            out.append_option(key.map(|key| {
                let digit = |n: u8| char::from(if n < 10 { b'0' + n } else { b'a' + n - 10 });
                key.iter().flat_map(|b| [digit(b >> 4), digit(b & 15)]).collect::<String>()
            }));
        }
        Ok(Arc::new(out.finish()) as ArrayRef)
    });
    call("digits of ", DataType::Utf8View, expr, field, body)
}

/// A float: `-0` is `0`.
pub(crate) fn one_zero(expr: Expr, field: &FieldRef) -> Expr {
    let of = field.clone();
    let body: Body = Arc::new(move |arrays| comparable(&arrays[0], &of));
    Kernel::call(ONE_ZERO, field.clone(), vec![expr], body)
}

fn call(name: &str, ty: DataType, expr: Expr, field: &FieldRef, body: Body) -> Expr {
    let name = format!("{name}{} {}", SqlType::of_field(field), field.data_type());
    Kernel::call(&name, Arc::new(Field::new("", ty, true)), vec![expr], body)
}

/// Puts an expression of such a field as its key.
fn by_key(expr: &mut Expr, schema: &DFSchema, needed: fn(&Field) -> bool, key: fn(Expr, &FieldRef) -> Expr) -> bool {
    match expr.to_field(schema) {
        Ok((_, field)) if needed(&field) => {
            *expr = key(std::mem::take(expr), &field);
            true
        }
        _ => false,
    }
}

fn order(by: &mut [SortExpr], schema: &DFSchema, key: fn(Expr, &FieldRef) -> Expr) -> bool {
    let mut changed = false;
    for sort in by {
        changed |= by_key(&mut sort.expr, schema, is_sorted_by_key, key);
    }
    changed
}

/// A key of an aggregate or of DISTINCT ON, where the passes of intervals and of `jsonb` do not look.
fn by_value(key: &mut Expr, schema: &DFSchema) -> bool {
    let in_bytes =
        |f: &Field| is_sorted_by_key(f) || matches!(SqlType::of_field(f).plain(), SqlType::Interval | SqlType::Jsonb);
    by_key(key, schema, in_bytes, bytes) || by_key(key, schema, |f| f.data_type().is_floating(), one_zero)
}

fn needs(expr: &Expr, schema: &DFSchema) -> bool {
    expr.to_field(schema).is_ok_and(|(_, field)| needed(&field))
}

/// Puts all as keys if they are of one type and need to be.
fn all_by_key(exprs: &mut [&mut Expr], schema: &DFSchema) -> bool {
    let fields = exprs.iter().map(|e| e.to_field(schema).map(|(_, field)| field)).collect::<Result<Vec<_>>>();
    let Ok(fields) = fields else { return false };
    let alike = |f: &FieldRef| f.data_type() == fields[0].data_type() || f.data_type().is_null();
    if !fields.iter().any(|f| needed(f)) || !fields.iter().all(alike) {
        return false;
    }
    for (expr, field) in exprs.iter_mut().zip(&fields) {
        **expr = match field.data_type().is_null() {
            true => Expr::Literal(ScalarValue::Binary(None), None),
            false => bytes(std::mem::take(*expr), field),
        };
    }
    true
}

fn rewrite(expr: Expr, schema: &DFSchema) -> Result<Transformed<Expr>> {
    Ok(match expr {
        Expr::BinaryExpr(BinaryExpr { mut left, op, mut right }) if compares(op) => {
            let mut changed = all_by_key(&mut [&mut left, &mut right], schema);
            // What may become a join: its filters take -0 for less than 0.
            let columns = matches!((left.as_ref(), right.as_ref()), (Expr::Column(_), Expr::Column(_)));
            if columns && (is_float(&left, schema) || is_float(&right, schema)) {
                for e in [&mut left, &mut right] {
                    changed |= by_key(e, schema, |f| f.data_type().is_floating(), one_zero);
                }
            }
            Transformed::new_transformed(Expr::BinaryExpr(BinaryExpr { left, op, right }), changed)
        }
        Expr::InList(InList { mut expr, mut list, negated })
            if is_float(&expr, schema) && list.iter().any(may_be_zero) =>
        {
            let mut changed = false;
            for e in std::iter::once(expr.as_mut()).chain(&mut list) {
                changed |= by_key(e, schema, |f| f.data_type().is_floating(), one_zero);
            }
            Transformed::new_transformed(Expr::InList(InList { expr, list, negated }), changed)
        }
        Expr::InList(InList { mut expr, mut list, negated }) => {
            let mut all = std::iter::once(expr.as_mut()).chain(&mut list).collect::<Vec<_>>();
            let changed = all_by_key(&mut all, schema);
            Transformed::new_transformed(Expr::InList(InList { expr, list, negated }), changed)
        }
        Expr::Case(mut case) => {
            let Some(operand) = case.expr.as_deref_mut() else { return Ok(Transformed::no(Expr::Case(case))) };
            // DataFusion's lookup table for constant branches panics on a `uuid`.
            let in_bytes = |f: &Field| matches!(f.data_type(), DataType::FixedSizeBinary(_) | DataType::Interval(_));
            if by_key(operand, schema, in_bytes, bytes) {
                for (when, _) in &mut case.when_then_expr {
                    by_key(when, schema, in_bytes, bytes);
                }
                return Ok(Transformed::yes(Expr::Case(case)));
            }
            if is_float(operand, schema) {
                let whens = case.when_then_expr.iter_mut().map(|(when, _)| when.as_mut());
                let mut changed = false;
                for e in std::iter::once(operand).chain(whens) {
                    changed |= by_key(e, schema, |f| f.data_type().is_floating(), one_zero);
                }
                return Ok(Transformed::new_transformed(Expr::Case(case), changed));
            }
            let whens = case.when_then_expr.iter_mut().map(|(when, _)| when.as_mut());
            let changed = all_by_key(&mut std::iter::once(operand).chain(whens).collect::<Vec<_>>(), schema);
            Transformed::new_transformed(Expr::Case(case), changed)
        }
        Expr::ScalarFunction(call) if call.func.name() == "nullif" => null_if(call, schema),
        Expr::ScalarFunction(mut call)
            if call.func.name().starts_with("any_") || call.func.name().starts_with("all_") =>
        {
            let changed = among(&mut call.args, schema);
            Transformed::new_transformed(Expr::ScalarFunction(call), changed)
        }
        Expr::InSubquery(query) => in_subquery(query, schema)?,
        Expr::AggregateFunction(mut call) => {
            let mut changed = counts(&mut call, schema) || heed_distinct(&mut call, schema);
            // What is made distinct is sorted by itself.
            for key in call.params.order_by.iter_mut().filter(|_| !call.params.distinct) {
                changed |= by_value(&mut key.expr, schema);
            }
            // Its keys follow the order's spec, the value and the delimiter. It would sort NULL elements first.
            if call.func.name() == "ordered_string_agg" {
                for key in call.params.args.iter_mut().skip(3) {
                    changed |= by_key(key, schema, is_nested, bytes);
                }
            }
            Transformed::new_transformed(Expr::AggregateFunction(call), changed)
        }
        Expr::WindowFunction(mut call) => {
            let mut changed = order(&mut call.params.order_by, schema, digits);
            for expr in &mut call.params.partition_by {
                changed |= by_key(expr, schema, needed, bytes);
            }
            let order = call.params.order_by.iter_mut().map(|s| &mut s.expr);
            for expr in order.chain(&mut call.params.partition_by) {
                changed |= by_key(expr, schema, |f| f.data_type().is_floating(), one_zero);
            }
            Transformed::new_transformed(Expr::WindowFunction(call), changed)
        }
        other => Transformed::no(other),
    })
}

/// Whether it is `greatest` or `least` of such.
pub(crate) fn chooses(call: &ScalarFunction, schema: &DFSchema) -> bool {
    let keyed = |arg: &Expr| arg.to_field(schema).is_ok_and(|(_, field)| is_sorted_by_key(&field));
    matches!(call.name(), "greatest" | "least") && call.args.first().is_some_and(keyed)
}

/// That call, by keys.
pub(crate) fn choice(call: ScalarFunction, schema: &DFSchema) -> Result<Expr> {
    let (field, greatest) = (call.args[0].to_field(schema)?.1, call.name() == "greatest");
    let of = field.clone();
    let body: Body = Arc::new(move |arrays| {
        let arrays = arrays.iter().map(|a| Ok(arrow::compute::cast(a, of.data_type())?)).collect::<Result<Vec<_>>>()?;
        let keys = arrays.iter().map(|array| ordered_bytes(array, &of)).collect::<Result<Vec<_>>>()?;
        let chosen = (0..arrays[0].len()).map(|row| {
            let (valid, key) = ((0..keys.len()).filter(|n| arrays[*n].is_valid(row)), |n: &usize| keys[*n].value(row));
            (if greatest { valid.rev().max_by_key(key) } else { valid.min_by_key(key) }.unwrap_or(0), row)
        });
        let all = arrays.iter().map(AsRef::as_ref).collect::<Vec<&dyn Array>>();
        Ok(arrow::compute::interleave(&all, &chosen.collect::<Vec<_>>())?)
    });
    Ok(Kernel::call(&format!("{} by keys", call.name()), field, call.args, body))
}

fn is_float(expr: &Expr, schema: &DFSchema) -> bool {
    expr.get_type(schema).is_ok_and(|t| t.is_floating())
}

/// Whether it is no literal of another number.
fn may_be_zero(expr: &Expr) -> bool {
    match expr {
        Expr::Cast(cast) => may_be_zero(&cast.expr),
        Expr::Literal(value, _) => match value.cast_to(&DataType::Float64) {
            Ok(ScalarValue::Float64(Some(number))) => number == 0.0,
            _ => true,
        },
        _ => true,
    }
}

/// `count(DISTINCT x)`, also of floats, where there is one zero, and of any array or row: DataFusion charges each of those the memory
/// of its whole batch.
fn counts(call: &mut AggregateFunction, schema: &DFSchema) -> bool {
    let (true, "count", [arg]) = (call.params.distinct, call.func.name(), call.params.args.as_mut_slice()) else {
        return false;
    };
    by_key(arg, schema, |f| f.data_type().is_floating(), one_zero) || by_key(arg, schema, is_sorted_by_key, bytes)
}

/// A row and an array of rows are compared by keys: nothing below us compares structs.
fn among(args: &mut [Expr], schema: &DFSchema) -> bool {
    let [value, array] = args else { return false };
    let (Ok((_, of)), Ok((_, list))) = (value.to_field(schema), array.to_field(schema)) else { return false };
    let item = match list.data_type() {
        DataType::List(item) if matches!(item.data_type(), DataType::Struct(_)) => item.clone(),
        _ => return false,
    };
    if !matches!(of.data_type(), DataType::Struct(_)) {
        return false;
    }
    *value = bytes(std::mem::take(value), &of);
    let keys = Arc::new(Field::new("item", DataType::Binary, true));
    let made = DataType::List(keys.clone());
    let body: Body = Arc::new(move |arrays| {
        let (offsets, values) = own_values(arrays[0].as_list());
        let values: ArrayRef = Arc::new(ordered_bytes(&values, &item)?);
        Ok(Arc::new(ListArray::try_new(keys.clone(), offsets, values, arrays[0].logical_nulls())?))
    });
    *array = call("keys in ", made, std::mem::take(array), &list, body);
    true
}

/// `nullif(a, b)`, with what the first looks like.
fn null_if(mut call: ScalarFunction, schema: &DFSchema) -> Transformed<Expr> {
    let [a, b] = call.args.as_mut_slice() else { return Transformed::no(Expr::ScalarFunction(call)) };
    let shown = a.clone();
    // Of floats there is one zero to `=`.
    if !is_float(a, schema) && !all_by_key(&mut [a, b], schema) {
        return Transformed::no(Expr::ScalarFunction(call));
    }
    let (left, right) = (Box::new(std::mem::take(a)), Box::new(std::mem::take(b)));
    let equal = Expr::BinaryExpr(BinaryExpr { left, op: Operator::Eq, right });
    let none = Expr::Literal(ScalarValue::Null, None);
    let case =
        Case { expr: None, when_then_expr: vec![(Box::new(equal), Box::new(none))], else_expr: Some(Box::new(shown)) };
    Transformed::yes(Expr::Case(case))
}

fn in_subquery(query: InSubquery, schema: &DFSchema) -> Result<Transformed<Expr>> {
    let InSubquery { mut expr, mut subquery, negated } = query;
    let inner = subquery.subquery.schema().clone();
    let field = inner.field(0).clone();
    let alike = expr.get_type(schema).is_ok_and(|t| t == *field.data_type());
    let floats = field.data_type().is_floating() && is_float(&expr, schema);
    if floats {
        let column = Expr::Column(Column::from(inner.qualified_field(0)));
        let plan = LogicalPlanBuilder::from(subquery.subquery.as_ref().clone())
            .project(vec![one_zero(column, &field).alias(field.name())])?
            .build()?;
        subquery.subquery = Arc::new(plan);
        by_key(&mut expr, schema, |f| f.data_type().is_floating(), one_zero);
        return Ok(Transformed::yes(Expr::InSubquery(InSubquery { expr, subquery, negated })));
    }
    if !alike || !(needed(&field) || needs(&expr, schema)) {
        return Ok(Transformed::no(Expr::InSubquery(InSubquery { expr, subquery, negated })));
    }
    let column = Expr::Column(Column::from(inner.qualified_field(0)));
    let plan = LogicalPlanBuilder::from(subquery.subquery.as_ref().clone())
        .project(vec![bytes(column, &field).alias(field.name())])?
        .build()?;
    subquery.subquery = Arc::new(plan);
    by_key(&mut expr, schema, needed, bytes);
    Ok(Transformed::yes(Expr::InSubquery(InSubquery { expr, subquery, negated })))
}
