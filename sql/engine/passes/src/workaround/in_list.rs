//! Works around DataFusion 55 treating the list of `x IN (…)` as a set of non-NULL constants.
//!
//! - Bug: it evaluates a CASE in the list once instead of per row, and merges two lists by how their items are written.
//! - Examples: `2 IN (3, CASE WHEN b THEN 1 ELSE k END, 5, 6)`; `i IN (1, 2) AND i IN (3, 4)`, which becomes false
//!   even when `i` is NULL.
//! - Remedy: turn non-constant items into separate comparisons, and hide one of two lists in an identity function.
//!   Before filters are pushed down, take type metadata out of their lists, and NULLs out of NOT IN.
//! - Removal test: `tests/slt/select/optimizer.slt`, the `IN` records under "Expressions." and "Lists in other words."
//! - Upstream: <https://github.com/apache/datafusion/issues/24246> covers the lost NULL of merged lists, with a fix in
//!   <https://github.com/apache/datafusion/pull/24258>. For non-constant items, no upstream issue is known.

use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::common::{Result, ScalarValue};
use datafusion::logical_expr::expr::InList;
use datafusion::logical_expr::{BinaryExpr, Expr, Operator, binary_expr, lit};
use sightline_functions::error::to_datafusion;
use sightline_syntax::parser::too_deep;
use sightline_types::sql_type::SqlType;

use crate::inline_udf::Kernel;
use crate::walk::Walk;

/// The most expression nodes that may be copied. Each comparison copies the tested value, which may itself contain a
/// list.
const COPIED_MAX: usize = 8192;

/// Turns the non-constant items into comparisons of their own, and passes each resulting test through `resolve`.
pub(crate) fn of_constants(mut list: InList, resolve: impl Fn(Expr) -> Result<Expr>) -> Result<Transformed<Expr>> {
    let others = list.list.extract_if(.., |item| !is_constant(item)).collect::<Vec<_>>();
    if others.is_empty() {
        return Ok(Transformed::no(Expr::InList(list)));
    }
    compare_each(list, others, resolve).map(Transformed::yes)
}

/// Compares the value of a list with each of `others`, and with the items that are left in the list.
pub(crate) fn compare_each(
    mut list: InList,
    others: Vec<Expr>,
    resolve: impl Fn(Expr) -> Result<Expr>,
) -> Result<Expr> {
    check_copies(&list.expr, others.len())?;
    let compared = others.into_iter().map(|item| resolve(list.expr.as_ref().clone().eq(item)));
    let (mut all, negated) = (compared.collect::<Result<Vec<_>>>()?, std::mem::take(&mut list.negated));
    if !list.list.is_empty() {
        all.push(resolve(Expr::InList(list))?);
    }
    let any = join_balanced(&mut all, Operator::Or);
    Ok(if negated { !any } else { any })
}

/// Refuses to copy a large value many times.
pub(crate) fn check_copies(value: &Expr, copies: usize) -> Result<()> {
    let mut copied = 0;
    let count = |_: &Expr| {
        copied += copies;
        if copied > COPIED_MAX { Err(to_datafusion(too_deep())) } else { Ok(TreeNodeRecursion::Continue) }
    };
    value.apply(count).map(drop)
}

/// Hides the second of two lists that test the same value. Disjoint lists would be folded into a constant, which is
/// wrong for NULL. Lists that would be merged into their union are left alone.
pub(crate) fn apart(mut both: BinaryExpr) -> Transformed<Expr> {
    let and = both.op == Operator::And;
    let tested = (find_tested_value(&both.left), find_tested_value(&both.right));
    let must_hide = matches!(tested, (Some(a), Some(b)) if a.0 == b.0 && (a.1, b.1) != (and, and));
    if must_hide {
        *both.right = Kernel::same(SqlType::Boolean.field_ref(""), std::mem::take(&mut *both.right));
    }
    Transformed::new_transformed(Expr::BinaryExpr(both), must_hide)
}

/// Filter pushdown can bring two lists together after [`apart`] has run. They merge correctly only if equal items look
/// alike and NOT IN has no NULL.
pub(super) fn normalize_items(expr: Expr) -> Transformed<Expr> {
    let Expr::InList(mut list) = expr else { return Transformed::no(expr) };
    let mut is_changed = false;
    for item in &mut list.list {
        if let Expr::Literal(_, metadata) = item {
            is_changed |= metadata.take().is_some();
        }
    }
    let count = list.list.len();
    if list.negated {
        list.list.retain(|item| !item.as_literal().is_some_and(ScalarValue::is_null));
    }
    let unknown = lit(ScalarValue::Boolean(None));
    match list.list.len() {
        left if left == count => Transformed::new_transformed(Expr::InList(list), is_changed),
        0 => Transformed::yes(unknown),
        _ => Transformed::yes(Expr::InList(list).and(unknown)),
    }
}

/// The value that a list tests, and whether the test is negated. It also recognizes conditions that will become lists.
fn find_tested_value(condition: &Expr) -> Option<(&Expr, bool)> {
    match condition {
        Expr::InList(list) => Some((&list.expr, list.negated)),
        Expr::Not(inner) => find_tested_value(inner).map(|(value, is_negated)| (value, !is_negated)),
        Expr::ScalarFunction(call) if call.name().starts_with("any_") || call.name().starts_with("all_") => {
            Some((call.args.first()?, call.name().starts_with("all_")))
        }
        Expr::BinaryExpr(BinaryExpr { op, right: last, .. }) if op.is_logic_operator() => match (op, last.as_ref()) {
            (Operator::Or, Expr::BinaryExpr(BinaryExpr { left, op: Operator::Eq, right }))
            | (Operator::And, Expr::BinaryExpr(BinaryExpr { left, op: Operator::NotEq, right })) => {
                Some((if is_constant(left) { right } else { left }, *op == Operator::And))
            }
            (_, other) => find_tested_value(other),
        },
        _ => None,
    }
}

fn is_constant(item: &Expr) -> bool {
    let varies = |e: &Expr| Ok(matches!(e, Expr::Column(_) | Expr::OuterReferenceColumn(..) | Expr::ScalarSubquery(_)));
    item.exists(varies).is_ok_and(|found| !found)
}

/// Builds a balanced tree, since a chain would be as deep as the list is long.
pub(super) fn join_balanced(conditions: &mut [Expr], op: Operator) -> Expr {
    match conditions.split_at_mut(conditions.len() / 2) {
        ([], one) => std::mem::take(&mut one[0]),
        (left, right) => binary_expr(join_balanced(left, op), op, join_balanced(right, op)),
    }
}
