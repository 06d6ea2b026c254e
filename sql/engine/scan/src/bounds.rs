//! The comparisons of columns with constants in a filter, which zone maps can refute and indexes can answer.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray};
use arrow::datatypes::{DataType, Int32Type, Int64Type, Schema, TimestampMicrosecondType};
use datafusion::common::ScalarValue;
use datafusion::logical_expr::Operator;
use datafusion::physical_expr::PhysicalExpr;
use datafusion::physical_expr::expressions::{BinaryExpr, CastExpr, Column, InListExpr, Literal};

use crate::zones::{has_order, is_zero};

/// How the least and the greatest value of a container compare with a constant, where that is known.
pub(crate) type Position = (Option<Ordering>, Option<Ordering>);

/// A condition that all rows meet which pass the filter. Each constant has its column's type, and is not NULL.
pub(crate) enum Bounds<'a> {
    Compare { column: usize, op: Operator, value: Cow<'a, ScalarValue> },
    All(Vec<Bounds<'a>>),
    Any(Vec<Bounds<'a>>),
}

impl<'a> Bounds<'a> {
    /// None if zone maps say nothing about the condition.
    fn of(condition: &'a Arc<dyn PhysicalExpr>, schema: &Schema) -> Option<Bounds<'a>> {
        if let Some(list) = condition.downcast_ref::<InListExpr>().filter(|list| !list.negated()) {
            let items = list.list().iter().map(|item| Bounds::compare(list.expr(), Operator::Eq, item, schema));
            return items.collect::<Option<_>>().map(Bounds::Any);
        }
        let binary = condition.downcast_ref::<BinaryExpr>()?;
        let (left, right) = (binary.left(), binary.right());
        match *binary.op() {
            Operator::And => Bounds::all([left, right], schema),
            Operator::Or => Some(Bounds::Any(vec![Bounds::of(left, schema)?, Bounds::of(right, schema)?])),
            op @ (Operator::Eq | Operator::Lt | Operator::LtEq | Operator::Gt | Operator::GtEq) => {
                Bounds::compare(left, op, right, schema).or_else(|| Bounds::compare(right, op.swap()?, left, schema))
            }
            _ => None,
        }
    }

    pub(crate) fn all(
        conditions: impl IntoIterator<Item = &'a Arc<dyn PhysicalExpr>>,
        schema: &Schema,
    ) -> Option<Bounds<'a>> {
        let known = conditions.into_iter().filter_map(|condition| Bounds::of(condition, schema)).collect::<Vec<_>>();
        (!known.is_empty()).then_some(Bounds::All(known))
    }

    fn compare(
        column: &Arc<dyn PhysicalExpr>,
        op: Operator,
        value: &'a Arc<dyn PhysicalExpr>,
        schema: &Schema,
    ) -> Option<Bounds<'a>> {
        let (column, value) = read_comparison(column, value.downcast_ref::<Literal>()?.value(), schema)?;
        let ty = schema.fields().get(column)?.data_type();
        let is_ordered = has_order(ty) && !has_ambiguous_sign(&value) && !value.is_null() && value.data_type() == *ty;
        is_ordered.then_some(Bounds::Compare { column, op, value })
    }

    /// Whether a container may have a row that passes.
    pub(crate) fn may_match(&self, locate: &dyn Fn(usize, &ScalarValue) -> Position) -> bool {
        match self {
            Bounds::All(all) => all.iter().all(|bounds| bounds.may_match(locate)),
            Bounds::Any(any) => any.iter().any(|bounds| bounds.may_match(locate)),
            Bounds::Compare { column, op, value } => {
                let (least, greatest) = locate(*column, value.as_ref());
                match op {
                    Operator::Lt => least.is_none_or(Ordering::is_lt),
                    Operator::LtEq => least.is_none_or(Ordering::is_le),
                    Operator::Gt => greatest.is_none_or(Ordering::is_gt),
                    Operator::GtEq => greatest.is_none_or(Ordering::is_ge),
                    _ => least.is_none_or(Ordering::is_le) && greatest.is_none_or(Ordering::is_ge),
                }
            }
        }
    }

    pub(crate) fn collect_columns(&self, columns: &mut Vec<usize>) {
        match self {
            Bounds::All(inner) | Bounds::Any(inner) => inner.iter().for_each(|bounds| bounds.collect_columns(columns)),
            Bounds::Compare { column, .. } if !columns.contains(column) => columns.push(*column),
            Bounds::Compare { .. } => {}
        }
    }
}

/// The column that an operand reads, and a constant of the operand's type in the type of that column.
fn read_comparison<'a>(
    operand: &Arc<dyn PhysicalExpr>,
    value: &'a ScalarValue,
    schema: &Schema,
) -> Option<(usize, Cow<'a, ScalarValue>)> {
    let Some(cast) = operand.downcast_ref::<CastExpr>() else {
        return Some((operand.downcast_ref::<Column>()?.index(), Cow::Borrowed(value)));
    };
    // Drivers often send a `bigint` parameter for an `integer` column.
    let column = cast.expr().downcast_ref::<Column>()?.index();
    let narrowed = match (schema.fields().get(column)?.data_type(), value) {
        (DataType::Int32, ScalarValue::Int64(Some(n))) => ScalarValue::Int32(Some((*n).try_into().ok()?)),
        (DataType::Int16, ScalarValue::Int64(Some(n))) => ScalarValue::Int16(Some((*n).try_into().ok()?)),
        (DataType::Int16, ScalarValue::Int32(Some(n))) => ScalarValue::Int16(Some((*n).try_into().ok()?)),
        _ => return None,
    };
    Some((column, Cow::Owned(narrowed)))
}

/// Whether it is a zero or a NaN, whose signs SQL ignores and Arrow does not.
fn has_ambiguous_sign(value: &ScalarValue) -> bool {
    match value {
        ScalarValue::Float32(Some(float)) if float.is_nan() => true,
        ScalarValue::Float64(Some(float)) if float.is_nan() => true,
        other => is_zero(other),
    }
}

/// Compares one bound with a constant of the same type.
pub(crate) fn compare_bound(bounds: &ArrayRef, row: usize, value: &ScalarValue) -> Option<Ordering> {
    if bounds.is_null(row) {
        return None;
    }
    match value {
        ScalarValue::TimestampMicrosecond(Some(value), _) => {
            Some(bounds.as_primitive_opt::<TimestampMicrosecondType>()?.value(row).cmp(value))
        }
        ScalarValue::Int64(Some(value)) => Some(bounds.as_primitive_opt::<Int64Type>()?.value(row).cmp(value)),
        ScalarValue::Int32(Some(value)) => Some(bounds.as_primitive_opt::<Int32Type>()?.value(row).cmp(value)),
        _ => ScalarValue::try_from_array(bounds, row).ok()?.partial_cmp(value),
    }
}
