//! Replaces the parameters of a plan by their values.

use datafusion::common::metadata::{FieldMetadata, ScalarAndMetadata};
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{ParamValues, ScalarValue};
use datafusion::logical_expr::expr::Placeholder;
use datafusion::logical_expr::{Expr, LogicalPlan};
use sightline_context::error::from_datafusion;
use sightline_passes::walk::{Walk, WalkNested};
use sightline_types::error::Result;

use crate::subquery::materialized_cte;

/// Each value takes the metadata of its parameter, which alone tells `jsonb` from `text`, or an enum from an integer.
pub(crate) fn bind_parameters(plan: LogicalPlan, values: Vec<ScalarValue>) -> Result<LogicalPlan> {
    let mut values = Vec::from_iter(values.into_iter().map(|value| ScalarAndMetadata { value, metadata: None }));
    for part in materialized_cte::parts(&plan).map_err(from_datafusion)? {
        part.apply_nested(|node| node.apply_expressions(|expr| expr.apply(|expr| Ok(copy_type(expr, &mut values)))))
            .map_err(from_datafusion)?;
    }
    materialized_cte::with_parameters(plan, &ParamValues::List(values)).map_err(from_datafusion)
}

fn copy_type(expr: &Expr, values: &mut [ScalarAndMetadata]) -> TreeNodeRecursion {
    let is_leaf = |operand: &Expr| matches!(operand, Expr::Column(_) | Expr::Placeholder(_) | Expr::Literal(..));
    match expr {
        // DataFusion's operators ignore metadata, and a template's plan must equal the one with plain literals.
        Expr::BinaryExpr(binary) if is_leaf(&binary.left) && is_leaf(&binary.right) => return TreeNodeRecursion::Jump,
        Expr::InList(test) if is_leaf(&test.expr) && test.list.iter().all(is_leaf) => return TreeNodeRecursion::Jump,
        Expr::Placeholder(Placeholder { id, field: Some(field) }) if !field.metadata().is_empty() => {
            let position = id.trim_start_matches('$').parse::<usize>().ok().and_then(|n| n.checked_sub(1));
            // The value of a `reg*` type may still be a name.
            if let Some(given) = position.and_then(|position| values.get_mut(position))
                && given.value.data_type() == *field.data_type()
            {
                given.metadata = Some(FieldMetadata::from(field.as_ref()));
            }
        }
        _ => {}
    }
    TreeNodeRecursion::Continue
}
