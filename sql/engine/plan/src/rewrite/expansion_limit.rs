//! Planning writes some operands twice: `coalesce(a, b)` becomes `CASE WHEN a IS NOT NULL THEN a ELSE b END`. Nested, each level
//! doubles the plan, so that 250 bytes of SQL would take gigabytes. Such a statement is refused.

use std::collections::HashSet;
use std::ops::ControlFlow;

use datafusion::sql::sqlparser::ast::{Expr, FunctionArg, FunctionArgExpr, FunctionArguments, Visit, Visitor};
use sightline_syntax::walk;
use sightline_types::error::{Error, Result, SqlState};

use super::calls::plain_name;

/// So many copies of anything are not counted: a long statement may have a few levels all over.
const COPIES_FREE: usize = 16;
/// The most nodes that are copied more often: those of a dozen levels, about a second's work.
const NODES_MAX: usize = 32_768;

/// Refuses what would grow too large.
///
/// # Errors
/// 54001.
pub(super) fn check(tree: &impl Visit) -> Result<()> {
    match walk::tree(tree, &mut Count::default()) {
        ControlFlow::Continue(()) => Ok(()),
        ControlFlow::Break(()) => Err(Error::new(SqlState::STATEMENT_TOO_COMPLEX, "expressions are nested too deeply")
            .hint("Write coalesce(a, b, c) for coalesce(coalesce(a, b), c), or compute the inner ones in a subquery.")),
    }
}

#[derive(Default)]
struct Count {
    /// How often each expression around the place is written.
    copies: Vec<usize>,
    /// Operands that are yet to come, and written twice.
    doubled: HashSet<*const Expr>,
    nodes: usize,
}

impl Visitor for Count {
    type Break = ();

    fn pre_visit_expr(&mut self, expr: &Expr) -> ControlFlow<()> {
        let is_doubled = !self.doubled.is_empty() && self.doubled.remove(&std::ptr::from_ref(expr));
        let copies = self.copies.last().unwrap_or(&1) << usize::from(is_doubled);
        self.copies.push(copies);
        self.doubled.extend(doubled(expr).into_iter().map(std::ptr::from_ref));
        self.nodes += if copies > COPIES_FREE { copies } else { 0 };
        if self.nodes > NODES_MAX { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    }

    fn post_visit_expr(&mut self, _: &Expr) -> ControlFlow<()> {
        self.copies.pop();
        ControlFlow::Continue(())
    }
}

/// The operands that may be written twice.
fn doubled(expr: &Expr) -> Vec<&Expr> {
    match expr {
        Expr::Between { expr, .. } => vec![expr],
        Expr::IsDistinctFrom(left, right) | Expr::IsNotDistinctFrom(left, right) => vec![left, right],
        Expr::Function(f) if matches!(plain_name(f).as_str(), "coalesce" | "nullif") => {
            let FunctionArguments::List(list) = &f.args else { return Vec::new() };
            let but_last = list.args.iter().rev().skip(1).filter_map(|arg| match arg {
                FunctionArg::Unnamed(FunctionArgExpr::Expr(operand)) => Some(operand),
                _ => None,
            });
            but_last.collect()
        }
        _ => Vec::new(),
    }
}
