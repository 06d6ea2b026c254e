//! Leaves out the joins of metrics that a query does not need. A LEFT JOIN that finds at most one row adds only columns.

use std::collections::HashSet;
use std::sync::Arc;

use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{Column, JoinType, Result};
use datafusion::logical_expr::{Expr, Filter, LogicalPlan, Projection};
use sightline_passes::walk::{Walk, WalkNested};

use super::keys::{has_subquery, replace_inputs};

/// The names of all columns that a plan reads anywhere, so no fewer than those of the dimensions that it needs.
pub(super) fn list_mentions(plan: &LogicalPlan) -> Result<HashSet<String>> {
    let mut names = HashSet::new();
    plan.apply_nested(|node| {
        node.apply_expressions(|expr| {
            expr.apply(|part| {
                if let Expr::Column(column) | Expr::OuterReferenceColumn(_, column) = part {
                    names.insert(column.name.clone());
                }
                Ok(TreeNodeRecursion::Continue)
            })
        })
    })?;
    Ok(names)
}

/// The rows of metrics without the joins whose columns no reader needs.
pub(super) fn remove_unread_joins(rows: &Arc<LogicalPlan>, readers: &[Expr]) -> Result<Arc<LogicalPlan>> {
    let mut needed = HashSet::new();
    if add_reads(&mut needed, readers)? { prune_node(rows, needed) } else { Ok(rows.clone()) }
}

/// False if a subquery may read further columns.
fn add_reads<'a>(needed: &mut HashSet<Column>, exprs: impl IntoIterator<Item = &'a Expr>) -> Result<bool> {
    for expr in exprs {
        if has_subquery(expr)? {
            return Ok(false);
        }
        needed.extend(expr.column_refs().into_iter().cloned());
    }
    Ok(true)
}

fn prune_node(plan: &Arc<LogicalPlan>, mut needed: HashSet<Column>) -> Result<Arc<LogicalPlan>> {
    let is_read = |plan: &LogicalPlan| needed.iter().any(|column| plan.schema().has_column(column));
    let pruned = match plan.as_ref() {
        LogicalPlan::Join(join) if join.join_type == JoinType::Left && !is_read(&join.right) => {
            return prune_node(&join.left, needed);
        }
        LogicalPlan::Join(join) => {
            let keys = join.on.iter().flat_map(|(left, right)| [left, right]);
            if !add_reads(&mut needed, keys.chain(&join.filter))? {
                return Ok(plan.clone());
            }
            replace_inputs(join, prune_node(&join.left, needed)?, join.right.clone())?
        }
        LogicalPlan::Filter(filter) => {
            if !add_reads(&mut needed, [&filter.predicate])? {
                return Ok(plan.clone());
            }
            LogicalPlan::Filter(Filter::try_new(filter.predicate.clone(), prune_node(&filter.input, needed)?)?)
        }
        // Of a join with USING.
        LogicalPlan::Projection(node) => {
            let positions =
                HashSet::<usize>::from_iter(needed.iter().filter_map(|c| node.schema.maybe_index_of_column(c)));
            let items = node.expr.iter().enumerate().filter(|(position, _)| positions.contains(position));
            let (items, mut read) = (Vec::from_iter(items.map(|(_, item)| item.clone())), HashSet::new());
            if !add_reads(&mut read, &items)? {
                return Ok(plan.clone());
            }
            LogicalPlan::Projection(Projection::try_new(items, prune_node(&node.input, read)?)?)
        }
        _ => return Ok(plan.clone()),
    };
    Ok(Arc::new(pruned))
}
