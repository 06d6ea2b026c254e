//! A pass over the expressions of a plan, with the columns that each stands over.

use std::sync::Arc;

use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::common::{DFSchema, DFSchemaRef, Result};
use datafusion::logical_expr::expr_rewriter::NamePreserver;
use datafusion::logical_expr::utils::merge_schema;
use datafusion::logical_expr::{Expr, LogicalPlan};

use crate::interrupt::check_interrupt;
use crate::walk::{Walk, WalkNested};

/// The columns that the expressions of a node can refer to. Merging schemas is slow, so it is left out where possible.
pub fn input_schema(node: &LogicalPlan) -> DFSchemaRef {
    let has_expressions =
        || node.apply_expressions(|_| Ok(TreeNodeRecursion::Stop)).ok() != Some(TreeNodeRecursion::Continue);
    match node.inputs().as_slice() {
        [only] => only.schema().clone(),
        inputs if has_expressions() => Arc::new(merge_schema(inputs)),
        _ => Arc::new(DFSchema::empty()),
    }
}

/// The node with each of its expressions rewritten, under their old names: what stands above names them by those. Its
/// schema is not made anew.
pub fn over_expressions(
    node: LogicalPlan,
    rule: impl Fn(Expr, &DFSchema) -> Result<Transformed<Expr>>,
) -> Result<Transformed<LogicalPlan>> {
    let schema = input_schema(&node);
    let names = NamePreserver::new(&node);
    node.map_expressions(|expr| {
        check_interrupt()?;
        let saved = names.save(&expr);
        Ok(rule(expr, &schema)?.update_data(|e| saved.restore(e)))
    })
}

/// The node with each of its expressions rewritten from the leaves up.
pub(crate) fn over_node(
    node: LogicalPlan,
    rule: impl Fn(Expr, &DFSchema) -> Result<Transformed<Expr>>,
) -> Result<Transformed<LogicalPlan>> {
    let changed = over_expressions(node, |expr, schema| expr.transform_up(|e| rule(e, schema)))?;
    if changed.transformed { changed.map_data(LogicalPlan::recompute_schema) } else { Ok(changed) }
}

/// The plan with the expressions of all its nodes rewritten, those of subqueries included.
pub fn over_plan(
    plan: LogicalPlan,
    rule: impl Fn(Expr, &DFSchema) -> Result<Transformed<Expr>>,
) -> Result<LogicalPlan> {
    plan.transform_up_nested(|node| over_node(node, &rule)).map(|t| t.data)
}
