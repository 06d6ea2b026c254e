//! An array that does not start at 1 is refused, unless it is a literal in a place where its bounds cannot change the result.

use std::ops::ControlFlow;

use datafusion::sql::sqlparser::ast::{
    BinaryOperator, DataType, Expr, FunctionArg, FunctionArgExpr, FunctionArguments, TableFactor, Value, VisitMut,
    VisitorMut,
};
use sightline_syntax::walk;
use sightline_syntax::words::fold;
use sightline_types::codec::array::has_shifted_bounds;

/// Functions that read only the elements of an array.
const ELEMENT_READERS: [&str; 8] =
    ["array_length", "array_ndims", "array_to_json", "array_to_string", "cardinality", "to_json", "to_jsonb", "unnest"];

pub(super) fn drop_unread_bounds(tree: &mut impl VisitMut) {
    let _: ControlFlow<()> = walk::tree_mut(tree, &mut UnreadBounds);
}

struct UnreadBounds;

impl VisitorMut for UnreadBounds {
    type Break = ();

    fn pre_visit_expr(&mut self, expr: &mut Expr) -> ControlFlow<()> {
        use BinaryOperator::{ArrowAt, AtArrow, PGOverlap};
        match expr {
            Expr::AnyOp { right, .. } | Expr::AllOp { right, .. } => drop_bounds(right, true),
            Expr::BinaryOp { left, op: AtArrow | ArrowAt | PGOverlap, right } => {
                drop_bounds(left, true);
                drop_bounds(right, true);
            }
            Expr::Function(call) => {
                if let FunctionArguments::List(list) = &mut call.args
                    && let Some(FunctionArg::Unnamed(FunctionArgExpr::Expr(array))) = list.args.first_mut()
                    && let Some(name) = call.name.0.last().and_then(|part| part.as_ident())
                    && ELEMENT_READERS.contains(&fold(name).as_str())
                {
                    drop_bounds(array, false);
                }
            }
            _ => {}
        }
        ControlFlow::Continue(())
    }

    fn pre_visit_table_factor(&mut self, factor: &mut TableFactor) -> ControlFlow<()> {
        if let TableFactor::UNNEST { array_exprs, .. } = factor {
            array_exprs.iter_mut().for_each(|array| drop_bounds(array, false));
        }
        ControlFlow::Continue(())
    }
}

/// `is_array` says that a string is read as an array even without a cast.
fn drop_bounds(expr: &mut Expr, is_array: bool) {
    match expr {
        Expr::Nested(inner) => drop_bounds(inner, is_array),
        Expr::Cast { expr, data_type: DataType::Array(_), .. } => drop_bounds(expr, true),
        Expr::Value(literal) if is_array => {
            if let Value::SingleQuotedString(text) = &mut literal.value
                && has_shifted_bounds(text)
                && let Some((_, elements)) = text.split_once('=')
            {
                *text = elements.to_string();
            }
        }
        _ => {}
    }
}
