//! `x IN (…)`. DataFusion takes a list for a set of constants that are not NULL: it works a CASE in it out once, and joins two lists
//! by how their items are written.

use datafusion::common::Result;
use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::logical_expr::expr::InList;
use datafusion::logical_expr::{BinaryExpr, Expr, Operator};
use sightline_storage::types::SqlType;

use super::kernel::Kernel;

/// Items that are no constants become comparisons of their own, which `meant` gives their meaning.
pub(super) fn of_constants(mut list: InList, meant: impl Fn(Expr) -> Result<Expr>) -> Result<Transformed<Expr>> {
    let others = list.list.extract_if(.., |item| !is_constant(item)).collect::<Vec<_>>();
    if others.is_empty() {
        return Ok(Transformed::no(Expr::InList(list)));
    }
    let compared = others.into_iter().map(|item| meant(list.expr.as_ref().clone().eq(item)));
    let (mut all, negated) = (compared.collect::<Result<Vec<_>>>()?, std::mem::take(&mut list.negated));
    all.extend((!list.list.is_empty()).then_some(Expr::InList(list)));
    let any = any(&mut all);
    Ok(Transformed::yes(if negated { !any } else { any }))
}

/// Of two lists that have nothing in common would be made `false`, also for a NULL.
pub(super) fn apart(mut both: BinaryExpr) -> Transformed<Expr> {
    let same = sought(&both.left).is_some() && sought(&both.left) == sought(&both.right);
    let equalities = both.op == Operator::Or
        && [&both.left, &both.right].iter().all(|side| matches!(side.as_ref(), Expr::BinaryExpr(_)));
    if same && !equalities {
        *both.right = hidden(std::mem::take(&mut *both.right));
    }
    Transformed::new_transformed(Expr::BinaryExpr(both), same && !equalities)
}

/// What is looked for in a list, or in what becomes one.
fn sought(condition: &Expr) -> Option<&Expr> {
    match condition {
        Expr::InList(list) => Some(&list.expr),
        Expr::Not(inner) => sought(inner),
        Expr::BinaryExpr(BinaryExpr { op: Operator::Or, right, .. }) => match right.as_ref() {
            Expr::BinaryExpr(BinaryExpr { left, op: Operator::Eq, .. }) => Some(left),
            other => sought(other),
        },
        _ => None,
    }
}

fn is_constant(item: &Expr) -> bool {
    let varies = |e: &Expr| Ok(matches!(e, Expr::Column(_) | Expr::OuterReferenceColumn(..) | Expr::ScalarSubquery(_)));
    item.exists(varies).is_ok_and(|found| !found)
}

fn hidden(condition: Expr) -> Expr {
    Kernel::same(SqlType::Boolean.field_ref(""), condition)
}

/// As a bush, since a chain would be as deep as the list is long.
fn any(conditions: &mut [Expr]) -> Expr {
    match conditions.split_at_mut(conditions.len() / 2) {
        ([], one) => std::mem::take(&mut one[0]),
        (left, right) => any(left).or(any(right)),
    }
}
