//! DataFusion's tree walks, compiled once.
//!
//! `TreeNode` compiles a walk over every kind of node again for each closure. The traits here pass the closure on as
//! `&mut dyn FnMut`, so a call costs only its closure. Import [`Walk`] instead of `TreeNode`: the methods are the same.

use std::sync::Arc;

use datafusion::common::Result;
use datafusion::common::tree_node::{Transformed, TreeNode, TreeNodeRecursion};
use datafusion::logical_expr::{Expr, LogicalPlan};
use datafusion::physical_plan::{ExecutionPlan, PhysicalExpr};

use crate::interrupt::check_interrupt;

type Visitor<'a, 'n, T> = &'a mut dyn FnMut(&'n T) -> Result<TreeNodeRecursion>;
type Rewriter<'a, T> = &'a mut dyn FnMut(T) -> Result<Transformed<T>>;

/// Which nodes a rewrite reaches, and in which order.
#[derive(Clone, Copy, Debug)]
pub enum Order {
    Up,
    Down,
    Children,
}

/// The methods of `TreeNode` that the passes use.
pub trait Walk: Sized {
    #[doc(hidden)]
    fn visit_nodes<'n>(&'n self, visitor: Visitor<'_, 'n, Self>) -> Result<TreeNodeRecursion>;

    #[doc(hidden)]
    fn rewrite_nodes(self, order: Order, rewriter: Rewriter<'_, Self>) -> Result<Transformed<Self>>;

    /// Visits each node before its children.
    fn apply<'n>(&'n self, mut f: impl FnMut(&'n Self) -> Result<TreeNodeRecursion>) -> Result<TreeNodeRecursion> {
        self.visit_nodes(&mut f)
    }

    /// Whether `f` holds for some node.
    fn exists(&self, mut f: impl FnMut(&Self) -> Result<bool>) -> Result<bool> {
        let mut found = false;
        self.visit_nodes(&mut |node| {
            found = f(node)?;
            Ok(if found { TreeNodeRecursion::Stop } else { TreeNodeRecursion::Continue })
        })?;
        Ok(found)
    }

    /// Rewrites each node after its children.
    fn transform_up(self, mut f: impl FnMut(Self) -> Result<Transformed<Self>>) -> Result<Transformed<Self>> {
        self.rewrite_nodes(Order::Up, &mut f)
    }

    /// Rewrites each node before its children.
    fn transform_down(self, mut f: impl FnMut(Self) -> Result<Transformed<Self>>) -> Result<Transformed<Self>> {
        self.rewrite_nodes(Order::Down, &mut f)
    }

    /// Rewrites the direct children.
    fn map_children(self, mut f: impl FnMut(Self) -> Result<Transformed<Self>>) -> Result<Transformed<Self>> {
        self.rewrite_nodes(Order::Children, &mut f)
    }
}

// A generic implementation would be compiled again in each crate that uses it.
macro_rules! implement_walk {
    ($($node:ty),+) => {$(
        impl Walk for $node {
            fn visit_nodes<'n>(&'n self, visitor: Visitor<'_, 'n, Self>) -> Result<TreeNodeRecursion> {
                TreeNode::apply(self, visitor)
            }

            fn rewrite_nodes(self, order: Order, rewriter: Rewriter<'_, Self>) -> Result<Transformed<Self>> {
                match order {
                    Order::Up => TreeNode::transform_up(self, rewriter),
                    Order::Down => TreeNode::transform_down(self, rewriter),
                    Order::Children => TreeNode::map_children(self, rewriter),
                }
            }
        }
    )+};
}

implement_walk!(Expr, LogicalPlan, Arc<dyn ExecutionPlan>, Arc<dyn PhysicalExpr>);

/// The walks of a logical plan that also enter the subqueries of its expressions.
pub trait WalkNested: Into<LogicalPlan> + std::borrow::Borrow<LogicalPlan> {
    /// As `LogicalPlan::apply_with_subqueries`.
    fn apply_nested(&self, mut f: impl FnMut(&LogicalPlan) -> Result<TreeNodeRecursion>) -> Result<TreeNodeRecursion> {
        visit_nested(self.borrow(), &mut f)
    }

    /// As `LogicalPlan::transform_up_with_subqueries`.
    fn transform_up_nested(
        self,
        mut f: impl FnMut(LogicalPlan) -> Result<Transformed<LogicalPlan>>,
    ) -> Result<Transformed<LogicalPlan>> {
        rewrite_nested(self.into(), &mut f)
    }

    /// As `LogicalPlan::transform_down_with_subqueries`.
    fn transform_down_nested(
        self,
        mut f: impl FnMut(LogicalPlan) -> Result<Transformed<LogicalPlan>>,
    ) -> Result<Transformed<LogicalPlan>> {
        rewrite_nested_down(self.into(), &mut f)
    }
}

impl WalkNested for LogicalPlan {}

#[expect(clippy::disallowed_methods, reason = "the one instance")]
#[inline(never)]
fn visit_nested(
    plan: &LogicalPlan,
    visitor: &mut dyn FnMut(&LogicalPlan) -> Result<TreeNodeRecursion>,
) -> Result<TreeNodeRecursion> {
    plan.apply_with_subqueries(visitor)
}

#[expect(clippy::disallowed_methods, reason = "the one instance")]
#[inline(never)]
fn rewrite_nested(plan: LogicalPlan, rewriter: Rewriter<'_, LogicalPlan>) -> Result<Transformed<LogicalPlan>> {
    plan.transform_up_with_subqueries(|node| check_interrupt().and_then(|()| rewriter(node)))
}

#[expect(clippy::disallowed_methods, reason = "the one instance")]
#[inline(never)]
fn rewrite_nested_down(plan: LogicalPlan, rewriter: Rewriter<'_, LogicalPlan>) -> Result<Transformed<LogicalPlan>> {
    plan.transform_down_with_subqueries(rewriter)
}

/// As `clone()`, which reaches sqlparser's whole tree through a wildcard's options, and compiles that in the calling crate.
#[inline(never)]
pub fn copy_expr(expr: &Expr) -> Expr {
    expr.clone()
}
