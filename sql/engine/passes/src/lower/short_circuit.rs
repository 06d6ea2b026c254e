//! `WHERE x <> 0 AND 10 / x > 3` as people mean it: the second condition is computed for the rows that fulfil the first; behind
//! an OR for those that do not.
//!
//! PostgreSQL promises no order, but keeps that of the text; DataFusion computes both for all rows of a batch. Conditions
//! that may fail are made conditional here, after the optimizer has pushed down what it wants to push down.

use std::sync::Arc;

use datafusion::common::config::ConfigOptions;
use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::common::{Result, ScalarValue};
use datafusion::logical_expr::Operator;
use datafusion::physical_expr::expressions::{BinaryExpr, CaseExpr, Literal};
use datafusion::physical_expr::{PhysicalExpr, ScalarFunctionExpr};
use datafusion::physical_optimizer::PhysicalOptimizerRule;
use datafusion::physical_plan::ExecutionPlan;
use datafusion::physical_plan::filter::{FilterExec, FilterExecBuilder};

use crate::walk::Walk;

/// The rule.
#[derive(Debug)]
pub struct Guards;

impl PhysicalOptimizerRule for Guards {
    fn optimize(&self, plan: Arc<dyn ExecutionPlan>, _: &ConfigOptions) -> Result<Arc<dyn ExecutionPlan>> {
        plan.transform_up(|node| {
            let Some(filter) = node.downcast_ref::<FilterExec>() else {
                return Ok(Transformed::no(node));
            };
            match guarded(filter.predicate())? {
                Some(predicate) => {
                    let filter = FilterExecBuilder::from(filter).with_predicate(predicate).build()?;
                    Ok(Transformed::yes(Arc::new(filter) as _))
                }
                None => Ok(crate::optimize::eager_and::filter(filter)?
                    .map_or(Transformed::no(node), |f| Transformed::yes(Arc::new(f)))),
            }
        })
        .map(|t| t.data)
    }

    fn name(&self) -> &'static str {
        "guards"
    }

    fn schema_check(&self) -> bool {
        true
    }
}

/// The condition with its parts behind the first made conditional, if one of them may fail.
fn guarded(predicate: &Arc<dyn PhysicalExpr>) -> Result<Option<Arc<dyn PhysicalExpr>>> {
    let is_logic = |both: &&BinaryExpr| matches!(both.op(), Operator::And | Operator::Or);
    let Some(both) = predicate.downcast_ref::<BinaryExpr>().filter(is_logic) else { return Ok(None) };
    let left = guarded(both.left())?;
    if left.is_none() && !may_fail(both.right())? {
        return Ok(None);
    }
    let left = left.unwrap_or_else(|| both.left().clone());
    let right = guarded(both.right())?.unwrap_or_else(|| both.right().clone());
    let truth = |value| Arc::new(Literal::new(ScalarValue::Boolean(Some(value)))) as Arc<dyn PhysicalExpr>;
    // In a WHERE unknown is as good as false.
    let (then, otherwise) = if *both.op() == Operator::And { (right, truth(false)) } else { (truth(true), right) };
    Ok(Some(Arc::new(CaseExpr::try_new(None, vec![(left, then)], Some(otherwise))?)))
}

/// Whether it divides by what may be zero, or reads a value from text.
fn may_fail(expr: &Arc<dyn PhysicalExpr>) -> Result<bool> {
    let mut found = false;
    expr.apply(|e| {
        let is_safe =
            |by: &Literal| ScalarValue::new_zero(&by.value().data_type()).is_ok_and(|zero| *by.value() > zero);
        let divides = e.downcast_ref::<BinaryExpr>().is_some_and(|b| {
            matches!(b.op(), Operator::Divide | Operator::Modulo)
                && !b.right().downcast_ref::<Literal>().is_some_and(is_safe)
        });
        let reads = e.downcast_ref::<ScalarFunctionExpr>().is_some_and(|f| {
            let name = f.fun().name();
            name.ends_with("_in") || name.ends_with(" /") || matches!(name, "div" | "mod")
        });
        found |= divides || reads;
        Ok(if found { TreeNodeRecursion::Stop } else { TreeNodeRecursion::Continue })
    })?;
    Ok(found)
}
