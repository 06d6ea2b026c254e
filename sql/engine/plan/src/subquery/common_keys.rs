//! Moves a correlated equality that each branch of an OR repeats in front of the OR, so that it can become a join key.
//!
//! `(k = outer.k AND a) OR (k = outer.k AND b)` becomes `k = outer.k AND (a OR b)`. DataFusion does the same for conditions
//! without outer references, but only after a subquery has been chosen to run once for each outer row.

use datafusion::common::tree_node::Transformed;
use datafusion::logical_expr::utils::{conjunction, disjunction, split_binary, split_conjunction};
use datafusion::logical_expr::{BinaryExpr, Expr, Filter, LogicalPlan, Operator};

use super::correlated::equality;

pub(super) fn factor_out(mut filter: Filter) -> Transformed<LogicalPlan> {
    let mut is_changed = false;
    if filter.predicate.contains_outer() {
        let mut conditions = Vec::new();
        for condition in split_conjunction(&filter.predicate) {
            let factors = find_factors(condition);
            is_changed |= factors.is_some();
            conditions.extend(factors.unwrap_or_else(|| vec![condition.clone()]));
        }
        if let Some(predicate) = conjunction(conditions).filter(|_| is_changed) {
            filter.predicate = predicate;
        }
    }
    Transformed::new_transformed(LogicalPlan::Filter(filter), is_changed)
}

/// The common equalities of an OR, followed by what remains of it.
fn find_factors(condition: &Expr) -> Option<Vec<Expr>> {
    let branches = split_binary(condition, Operator::Or).into_iter().map(split_conjunction).collect::<Vec<_>>();
    let (first, others) = branches.split_first().filter(|(_, others)| !others.is_empty())?;
    let is_common = |key: &&Expr| others.iter().all(|branch| branch.iter().any(|other| is_same_equality(key, other)));
    let keys = first.iter().copied().filter(|key| key.contains_outer() && equality(key)).filter(is_common);
    let keys = keys.collect::<Vec<_>>();
    if keys.is_empty() || condition.is_volatile() {
        return None;
    }
    let rests = branches.iter().map(|branch| {
        let rest = branch.iter().filter(|part| !keys.iter().any(|key| is_same_equality(key, part)));
        conjunction(rest.copied().cloned())
    });
    // A branch with nothing left is true whenever the keys are.
    let rest = rests.collect::<Option<Vec<_>>>().and_then(disjunction);
    Some(keys.into_iter().cloned().chain(rest).collect())
}

fn is_same_equality(a: &Expr, b: &Expr) -> bool {
    match (a, b) {
        (
            Expr::BinaryExpr(BinaryExpr { left, op: Operator::Eq, right }),
            Expr::BinaryExpr(BinaryExpr { left: other_left, op: Operator::Eq, right: other_right }),
        ) => (left, right) == (other_left, other_right) || (left, right) == (other_right, other_left),
        _ => false,
    }
}
