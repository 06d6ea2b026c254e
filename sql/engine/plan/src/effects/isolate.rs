//! The optimizer's first rule: it moves each expression that acts into an [`Evaluate`] node, at the place in the plan where
//! PostgreSQL evaluates it.

use std::sync::Arc;

use datafusion::common::tree_node::{Transformed, TransformedResult};
use datafusion::common::{JoinType, Result};
use datafusion::logical_expr::utils::{conjunction, split_conjunction_owned};
use datafusion::logical_expr::{Expr, Filter, Join, LogicalPlan, LogicalPlanBuilder};
use datafusion::optimizer::{ApplyOrder, OptimizerConfig, OptimizerRule};
use sightline_context::registry::LogicalRule;
use sightline_functions::error::to_datafusion;
use sightline_passes::walk::WalkNested;
use sightline_types::error::Error;

use super::node::{Evaluate, NewColumns, Task, keep_columns, split_projection};
use super::operands::compute_below;
use super::postpone::postpone_past_sort;
use super::{FENCE, expr_acts, has_call, has_effects, has_expression, has_node, plan_acts};

pub(super) fn add_rules(rules: &mut Vec<LogicalRule>) {
    let simplify = rules.iter_mut().find(|rule| rule.name() == "simplify_expressions");
    let simplify = simplify.expect("DataFusion has this rule");
    *simplify = Arc::new(SimplifyOutside(simplify.clone()));
    rules.insert(0, Arc::new(IsolateEffects));
}

#[derive(Debug)]
struct IsolateEffects;

impl OptimizerRule for IsolateEffects {
    fn name(&self) -> &'static str {
        "isolate_effects"
    }

    fn rewrite(&self, plan: LogicalPlan, _: &dyn OptimizerConfig) -> Result<Transformed<LogicalPlan>> {
        if !has_node(&plan, has_exposed_effects)? {
            return Ok(Transformed::no(plan));
        }
        let plan = plan.transform_up_nested(postpone_past_sort).data()?;
        plan.transform_up_nested(|node| isolate_node(node).map(Transformed::yes))
    }
}

/// DataFusion's simplifier, except in an [`Evaluate`] node. It would drop the call in `f() IS NULL`, and repeat the one in
/// `coalesce(f(), 0)`.
#[derive(Debug)]
struct SimplifyOutside(LogicalRule);

impl OptimizerRule for SimplifyOutside {
    fn rewrite(&self, plan: LogicalPlan, config: &dyn OptimizerConfig) -> Result<Transformed<LogicalPlan>> {
        if Evaluate::of(&plan).is_some() { Ok(Transformed::no(plan)) } else { self.0.rewrite(plan, config) }
    }

    fn apply_order(&self) -> Option<ApplyOrder> {
        self.0.apply_order()
    }

    fn name(&self) -> &str {
        self.0.name()
    }
}

fn has_exposed_effects(node: &LogicalPlan) -> Result<bool> {
    Ok(Evaluate::of(node).is_none() && has_expression(node, expr_acts)?)
}

fn isolate_node(node: LogicalPlan) -> Result<LogicalPlan> {
    let node = if has_exposed_effects(&node)? { move_effects(node)? } else { node };
    match &node {
        LogicalPlan::SubqueryAlias(alias) if alias.alias.table() == FENCE && plan_acts(&node)? => {
            Ok(Evaluate::new(Task::Fence, Vec::new(), Arc::new(node))?.into_plan())
        }
        // Without a reader of its columns, DataFusion would replace it and all below it by an empty row.
        LogicalPlan::Aggregate(total) if total.group_expr.is_empty() && plan_acts(&node)? => {
            let (schema, mut readers) = (node.schema().clone(), NewColumns::new("read", node.schema()));
            for column in schema.columns() {
                readers.add(Expr::Column(column));
            }
            keep_columns(readers.append_to(Arc::new(node))?, &schema)
        }
        _ => Ok(node),
    }
}

fn move_effects(node: LogicalPlan) -> Result<LogicalPlan> {
    match node {
        LogicalPlan::Projection(list) => split_projection(list, expr_acts).map(LogicalPlan::Projection),
        LogicalPlan::Filter(filter) => {
            let (acting, others) = split_conditions(Some(filter.predicate));
            let input = match others {
                Some(others) => Arc::new(LogicalPlan::Filter(Filter::try_new(others, filter.input)?)),
                None => filter.input,
            };
            Ok(Evaluate::new(Task::Filter, acting, input)?.into_plan())
        }
        LogicalPlan::Join(join) => isolate_join(join),
        LogicalPlan::Values(values) => {
            let cells = values.values.into_iter().flatten().collect();
            Ok(Evaluate::of_values(cells, LogicalPlanBuilder::empty(true).build()?, values.schema).into_plan())
        }
        LogicalPlan::Aggregate(_) | LogicalPlan::Window(_) | LogicalPlan::Sort(_) => compute_below(&node, expr_acts),
        other => Ok(other),
    }
}

/// The conjuncts that act, and the conjunction of the others. Those run first, as PostgreSQL runs cheap conditions first.
fn split_conditions(condition: Option<Expr>) -> (Vec<Expr>, Option<Expr>) {
    let (acting, others): (Vec<_>, Vec<_>) =
        condition.into_iter().flat_map(split_conjunction_owned).partition(expr_acts);
    (acting, conjunction(others))
}

fn isolate_join(mut join: Join) -> Result<LogicalPlan> {
    let (acting, others) = split_conditions(join.filter.take());
    if join.join_type == JoinType::Inner && !acting.is_empty() {
        let join = LogicalPlan::Join(Join { filter: others, ..join });
        return Ok(Evaluate::new(Task::Filter, acting, Arc::new(join))?.into_plan());
    }
    // An outer join has to know the result itself, and cannot wait for one.
    let waits = |condition: &Expr| {
        has_call(condition, |f| has_effects(f) && f.as_async().is_some() && !f.name().ends_with("subquery"))
    };
    if acting.iter().any(waits) {
        let error =
            Error::unsupported("a function that waits or commits cannot be called in the condition of an outer join");
        return Err(to_datafusion(error.hint("Call it in the select list of a subquery, or in WHERE.")));
    }
    Ok(LogicalPlan::Join(Join { filter: conjunction(others.into_iter().chain(acting)), ..join }))
}
