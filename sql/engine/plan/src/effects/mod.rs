//! Runs the functions that act, such as `nextval` and `pg_advisory_lock`, for exactly the rows for which PostgreSQL would.
//!
//! DataFusion drops, repeats and moves expressions freely, and awaits an asynchronous call for all rows, whatever
//! condition it stands behind. So such expressions move into an [`Evaluate`](node::Evaluate) node, which no rule looks into:
//!
//! 1. [`isolate`] moves the expressions that act, before any other rule of the optimizer runs.
//! 2. [`complete`] moves the other asynchronous calls, which are subqueries, and makes what stands below a LIMIT stop with
//!    it. It runs after the optimizer.
//! 3. [`program`] compiles each expression to steps that evaluate CASE, AND, OR and `coalesce` lazily.
//! 4. [`exec`] runs them: on whole batches where nobody can tell, and otherwise row by row.

mod blocking;
mod complete;
mod exec;
mod isolate;
mod node;
mod operands;
mod postpone;
mod program;

use std::sync::Arc;

use datafusion::common::Result;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::logical_expr::{Expr, LogicalPlan, ScalarUDF, Volatility};
use sightline_context::registry::{self, EffectFree, OptimizerRules, Registry};
use sightline_passes::walk::{Walk, WalkNested};

pub(crate) use self::blocking::wait_for_calls;
pub(crate) use self::complete::complete_plan;
pub(crate) use self::postpone::postpone_effects;
use crate::refine::NodePlanner;

/// The alias of a WITH query that no condition may be pushed into, if it acts. No user can write it.
pub(crate) const FENCE: &str = "\u{1}fence";

/// Volatile functions that only return another value each time. A `subquery` that acts has another name.
const EFFECT_FREE: [&str; 3] = ["random", "subquery", "uuid"];

pub(crate) fn register(registry: &mut Registry) {
    registry.add(NodePlanner(Arc::new(exec::EvaluatePlanner)));
    registry.add(OptimizerRules { logical: isolate::add_rules, physical: |_| {} });
}

/// Whether it matters how often a function runs. It does for each volatile one that is not declared free of effects.
pub fn has_effects(function: &ScalarUDF) -> bool {
    function.signature().volatility == Volatility::Volatile
        && !EFFECT_FREE.contains(&function.name())
        && !registry::entries::<EffectFree>().iter().any(|is_free| (is_free.0)(function))
}

fn has_call(expr: &Expr, test: fn(&ScalarUDF) -> bool) -> bool {
    expr.exists(|part| Ok(matches!(part, Expr::ScalarFunction(call) if test(&call.func)))).unwrap_or(true)
}

/// Whether an expression acts, apart from its subqueries.
pub(crate) fn expr_acts(expr: &Expr) -> bool {
    has_call(expr, has_effects)
}

fn expr_awaits(expr: &Expr) -> bool {
    has_call(expr, |function| function.as_async().is_some())
}

/// Whether one of a node's own expressions passes a test. The filters of a scan are only copies, or markers.
fn has_expression(node: &LogicalPlan, test: fn(&Expr) -> bool) -> Result<bool> {
    let visit = |expr: &Expr| Ok(if test(expr) { TreeNodeRecursion::Stop } else { TreeNodeRecursion::Continue });
    Ok(!matches!(node, LogicalPlan::TableScan(_)) && node.apply_expressions(visit)? == TreeNodeRecursion::Stop)
}

fn has_node(plan: &LogicalPlan, test: fn(&LogicalPlan) -> Result<bool>) -> Result<bool> {
    let mut found = false;
    plan.apply_nested(|node| {
        found = found || test(node)?;
        Ok(if found { TreeNodeRecursion::Stop } else { TreeNodeRecursion::Continue })
    })?;
    Ok(found)
}

/// Whether a plan or one of its subqueries acts.
pub fn plan_acts(plan: &LogicalPlan) -> Result<bool> {
    has_node(plan, |node| has_expression(node, expr_acts))
}

/// Whether the rows that a plan acts on may depend on the order in which its threads deliver them.
pub(crate) fn needs_one_thread(plan: &LogicalPlan) -> bool {
    let is_limited = |node: &LogicalPlan| Ok(matches!(node, LogicalPlan::Limit(limit) if plan_acts(&limit.input)?));
    has_node(plan, is_limited).unwrap_or(true)
}
