//! `currval` and `lastval` in a statement that also calls `nextval`.
//!
//! A batch of rows draws its numbers at once, so the session knows only the last of them. A select list with both kinds of
//! calls is computed row by row. Anywhere else these warn if they run for several rows at once.

use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::common::Result;
use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::logical_expr::{Expr, LogicalPlan, ScalarUDF};
use sightline_context::answer::Notice;
use sightline_passes::traverse::over_expressions;
use sightline_passes::walk::{Walk, WalkNested};
use sightline_types::error::SqlState;
use sightline_types::ids::SequenceId;

use super::{SequenceFunction, named};

/// Makes `currval` and `lastval` warn if they may read what the statement has drawn for another row.
pub(crate) fn warn_of_batched_draws(plan: LogicalPlan) -> Result<LogicalPlan> {
    let (mut drawn, mut has_reads) = (Vec::new(), false);
    plan.apply_nested(|node| {
        node.apply_expressions(|expr| {
            expr.apply(|e| {
                match find_function(e).map(|function| function.name) {
                    Some("nextval") => drawn.push(find_sequence(e)),
                    Some("currval" | "lastval") => has_reads = true,
                    _ => {}
                }
                Ok(TreeNodeRecursion::Continue)
            })
        })
    })?;
    if drawn.is_empty() || !has_reads {
        return Ok(plan);
    }
    let rewritten = plan.transform_up_nested(|node| {
        over_expressions(node, |expr, _| expr.transform_up(|e| Ok(add_warning(e, &drawn))))
    });
    Ok(rewritten?.data)
}

pub(super) fn build_warning(function: &str) -> Notice {
    Notice::warning(SqlState::new("01000"), format!("{function} may return the value of another row"))
        .detail("The statement draws the values of several rows at once.")
        .hint("Call nextval in a subquery, and read its column instead.")
}

fn add_warning(mut expr: Expr, drawn: &[Option<SequenceId>]) -> Transformed<Expr> {
    let reader = find_function(&expr).filter(|function| matches!(function.name, "currval" | "lastval")).cloned();
    let Some(reader) = reader else { return Transformed::no(expr) };
    let read = find_sequence(&expr);
    if let Expr::ScalarFunction(call) = &mut expr
        && drawn.iter().any(|id| id.is_none() || read.is_none() || *id == read)
    {
        call.func = Arc::new(ScalarUDF::new_from_impl(SequenceFunction { rows_max: 1, ..reader }));
    }
    Transformed::yes(expr)
}

fn find_function(expr: &Expr) -> Option<&SequenceFunction> {
    let Expr::ScalarFunction(call) = expr else { return None };
    call.func.inner().downcast_ref()
}

/// The sequence that a call names by a constant.
fn find_sequence(expr: &Expr) -> Option<SequenceId> {
    let Expr::ScalarFunction(call) = expr else { return None };
    let mut name = call.args.first()?;
    loop {
        name = match name {
            Expr::Cast(cast) => &cast.expr,
            Expr::ScalarFunction(cast) if cast.name() == "regclass_in" => cast.args.first()?,
            Expr::Literal(value, _) => {
                let text = value.cast_to(&DataType::Utf8View).ok()?.to_array().ok()?;
                return named(&find_function(expr)?.ctx, &text, 0).ok()?;
            }
            _ => return None,
        };
    }
}
