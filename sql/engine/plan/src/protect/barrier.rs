//! The logical barrier: no expression of a query passes below it unless it is [leakproof](super::leakproof).
//!
//! Otherwise `WHERE secret::int > 0` could run before the policy, and its error would quote a hidden row.

use std::fmt;
use std::sync::Arc;

use datafusion::catalog::Session;
use datafusion::common::tree_node::Transformed;
use datafusion::common::{DFSchema, DFSchemaRef, Result};
use datafusion::logical_expr::physical_planning_context::PhysicalPlanningContext;
use datafusion::logical_expr::utils::{conjunction, split_conjunction};
use datafusion::logical_expr::{
    Expr, Extension, Filter, LogicalPlan, UserDefinedLogicalNode, UserDefinedLogicalNodeCore,
};
use datafusion::optimizer::{ApplyOrder, OptimizerConfig, OptimizerRule};
use datafusion::physical_plan::ExecutionPlan;
use datafusion::physical_planner::{ExtensionPlanner, PhysicalPlanner};
use sightline_context::registry::{LogicalRule, OptimizerRules, Registry};
use sightline_macros::async_impl;

pub use super::barrier_exec::{BarrierExec, hides_figures};
use super::leakproof::find_computed_constants;
use crate::direct::build_unit_batch;
use crate::execute::count_table_rows;
use crate::refine::{NodePlanner, rename_columns};

/// Returns the rows of its input.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Hash)]
pub struct Barrier {
    input: Arc<LogicalPlan>,
    /// The protected table or view.
    relation: String,
    /// The SELECT policies that its input applies, as `table.policy`, for the audit log.
    policies: Arc<[String]>,
    /// Neither EXPLAIN nor the choice of a plan may reveal the values in its input.
    is_opaque: bool,
    /// Conditions of the query have passed it.
    has_query_conditions: bool,
    /// Expressions of parameters in the conditions that have passed. They are computed before any row is read, so that
    /// whether they fail does not depend on hidden rows.
    constants: Vec<Expr>,
}

impl Barrier {
    pub fn wrap(input: LogicalPlan, relation: &str, policies: Vec<String>, is_opaque: bool) -> LogicalPlan {
        let (input, relation, policies) = (Arc::new(input), relation.to_owned(), policies.into());
        Barrier { input, relation, policies, is_opaque, has_query_conditions: false, constants: Vec::new() }.into_plan()
    }

    /// The barrier that a node is.
    pub fn of(node: &LogicalPlan) -> Option<&Barrier> {
        let LogicalPlan::Extension(extension) = node else { return None };
        extension.node.as_any().downcast_ref()
    }

    pub fn input(&self) -> &LogicalPlan {
        &self.input
    }

    pub fn is_opaque(&self) -> bool {
        self.is_opaque
    }

    pub fn has_query_conditions(&self) -> bool {
        self.has_query_conditions
    }

    pub(crate) fn policies(&self) -> &[String] {
        &self.policies
    }

    fn into_plan(self) -> LogicalPlan {
        LogicalPlan::Extension(Extension { node: Arc::new(self) })
    }

    /// The barrier under these conditions, with the leakproof ones moved below it. None if there is no such condition.
    fn admit(&self, conditions: Vec<&Expr>) -> Result<Option<LogicalPlan>> {
        let (mut barrier, mut below, mut above) = (self.clone(), Vec::new(), Vec::new());
        for condition in conditions {
            match find_computed_constants(condition, self.input.schema()) {
                Some(constants) => {
                    barrier.constants.extend(constants.into_iter().cloned());
                    below.push(condition.clone());
                }
                None => above.push(condition.clone()),
            }
        }
        let Some(below) = conjunction(below) else { return Ok(None) };
        barrier.input = Arc::new(LogicalPlan::Filter(Filter::try_new(below, barrier.input)?));
        barrier.has_query_conditions = true;
        Ok(Some(match conjunction(above) {
            Some(above) => LogicalPlan::Filter(Filter::try_new(above, Arc::new(barrier.into_plan()))?),
            None => barrier.into_plan(),
        }))
    }
}

impl UserDefinedLogicalNodeCore for Barrier {
    fn name(&self) -> &'static str {
        "Barrier"
    }

    fn inputs(&self) -> Vec<&LogicalPlan> {
        vec![&self.input]
    }

    fn schema(&self) -> &DFSchemaRef {
        self.input.schema()
    }

    fn expressions(&self) -> Vec<Expr> {
        self.constants.clone()
    }

    fn fmt_for_explain(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Barrier: {}", self.relation)
    }

    fn with_exprs_and_inputs(&self, constants: Vec<Expr>, mut inputs: Vec<LogicalPlan>) -> Result<Barrier> {
        let (relation, policies) = (self.relation.clone(), self.policies.clone());
        Ok(Barrier { input: Arc::new(inputs.swap_remove(0)), relation, policies, constants, ..*self })
    }

    fn necessary_children_exprs(&self, output_columns: &[usize]) -> Option<Vec<Vec<usize>>> {
        Some(vec![output_columns.to_vec()])
    }

    fn supports_limit_pushdown(&self) -> bool {
        true
    }
}

/// DataFusion's filter pushdown, except directly above a barrier. There it would push every condition without a column, such
/// as a failing constant, a volatile call or a correlated subquery.
#[derive(Debug)]
struct GuardedPushdown(LogicalRule);

impl OptimizerRule for GuardedPushdown {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn apply_order(&self) -> Option<ApplyOrder> {
        self.0.apply_order()
    }

    fn rewrite(&self, plan: LogicalPlan, config: &dyn OptimizerConfig) -> Result<Transformed<LogicalPlan>> {
        // The rule merges a chain of filters and pushes it in one step.
        let chain = || {
            std::iter::successors(Some(&plan), |node| match node {
                LogicalPlan::Filter(filter) => Some(filter.input.as_ref()),
                _ => None,
            })
        };
        let Some(barrier) = chain().skip(1).last().and_then(Barrier::of) else { return self.0.rewrite(plan, config) };
        let mut conditions = Vec::new();
        for node in chain() {
            if let LogicalPlan::Filter(filter) = node {
                conditions.splice(0..0, split_conjunction(&filter.predicate));
            }
        }
        Ok(barrier.admit(conditions)?.map_or(Transformed::no(plan), Transformed::yes))
    }
}

struct BarrierPlanner;

#[async_impl]
impl ExtensionPlanner for BarrierPlanner {
    async fn plan_extension(
        &self,
        planner: &dyn PhysicalPlanner,
        node: &dyn UserDefinedLogicalNode,
        _: &[&LogicalPlan],
        inputs: &[Arc<dyn ExecutionPlan>],
        session: &dyn Session,
        context: &PhysicalPlanningContext,
    ) -> Result<Option<Arc<dyn ExecutionPlan>>> {
        let Some(barrier) = node.as_any().downcast_ref::<Barrier>() else { return Ok(None) };
        for constant in barrier.constants.iter().filter(|constant| !matches!(constant, Expr::Literal(..))) {
            planner
                .create_physical_expr(constant, &DFSchema::empty(), session, context)?
                .evaluate(&build_unit_batch()?)?;
        }
        let input = rename_columns(inputs[0].clone(), node.schema())?;
        let table_rows = barrier.is_opaque.then(|| count_table_rows(&barrier.input)).transpose()?;
        Ok(Some(Arc::new(BarrierExec::new(input, barrier.relation.clone(), table_rows))))
    }
}

pub(crate) fn register(registry: &mut Registry) {
    registry.add(NodePlanner(Arc::new(BarrierPlanner)));
    registry.add(OptimizerRules { logical: |rules| guard_pushdown(rules), physical: |_| {} });
}

fn guard_pushdown(rules: &mut [LogicalRule]) {
    let rule = rules.iter_mut().find(|rule| rule.name() == "push_down_filter").expect("DataFusion has this rule");
    *rule = Arc::new(GuardedPushdown(rule.clone()));
}
