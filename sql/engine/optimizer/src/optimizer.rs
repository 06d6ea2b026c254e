//! Walks a plan from its leaves, estimates each node, and replaces each tree of joins with a cheaper one.

use std::sync::Arc;

use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::common::{Column, HashMap, Result};
use datafusion::datasource::source_as_provider;
use datafusion::execution::session_state::SessionState;
use datafusion::logical_expr::{LogicalPlan, TableScan};
use sightline_context::query::QueryContext;
use sightline_functions::error::to_datafusion;
use sightline_passes::walk::Walk;
use sightline_plan::SharedQuery;
use sightline_plan::protect::barrier::Barrier;
use sightline_scan::table::Table;

use crate::conditions::is_movable;
use crate::count_table_rows;
use crate::estimate::{Estimate, Evidence, estimate_width};
use crate::join::OrderedJoins;
use crate::join::cost::Size;
use crate::join::graph::Graph;
use crate::join::size_hint::add_size_hints;

/// A plan and its estimate, which is absent if it reads a source of unknown size.
pub(crate) type Estimated<'a> = (LogicalPlan, Option<Estimate<'a>>);

pub(crate) struct Optimizer<'a> {
    pub(crate) ctx: &'a QueryContext,
    pub(crate) state: &'a SessionState,
    /// Whether to apply rewrites that only pay for many rows, so that tests reach them.
    pub(crate) is_forced: bool,
    pub(crate) evidence: Evidence,
    /// By [`SharedQuery::id`], the estimate of a WITH query and its name for each column that it computes.
    pub(crate) shared: HashMap<usize, (Estimate<'a>, HashMap<usize, Column>)>,
}

impl<'a> Optimizer<'a> {
    /// Estimates cost samples, so there is none unless it `is_needed` or a join asks for it.
    pub(crate) fn optimize(&self, plan: LogicalPlan, is_needed: bool) -> Result<Estimated<'a>> {
        let mut estimate = None;
        // DataFusion's walk grows the stack for deep plans, which plain recursion would overflow.
        let done = plan.transform_down(|node| {
            let (node, found) = self.optimize_node(node, is_needed)?;
            estimate = found;
            Ok(Transformed::new(node, true, TreeNodeRecursion::Stop))
        })?;
        Ok((done.data, estimate))
    }

    fn optimize_node(&self, plan: LogicalPlan, is_needed: bool) -> Result<Estimated<'a>> {
        self.ctx.limits.check().map_err(to_datafusion)?;
        // Samples may still order the joins of a view or endpoint whose plan the query neither changes nor depends on.
        let hides_values = |barrier: &Barrier| barrier.is_opaque() && (is_needed || barrier.has_query_conditions());
        if self.evidence == Evidence::Values && Barrier::of(&plan).is_some_and(hides_values) {
            let restricted = Optimizer { evidence: Evidence::Counts, shared: self.shared.clone(), ..*self };
            return restricted.optimize_node(plan, is_needed);
        }
        let aggregate = match &plan {
            LogicalPlan::Aggregate(aggregate) if plan.expressions().iter().all(is_movable) => Some(aggregate),
            _ => None,
        };
        if let Some(graph) = Graph::flatten(aggregate.map_or(&plan, |aggregate| &aggregate.input))
            && self.can_estimate(&plan)?
            && let Some(joins) = self.order_joins(graph, aggregate.map_or(&plan, |aggregate| &aggregate.input))?
        {
            let Some(aggregate) = aggregate else { return Ok((joins.build_plan()?, Some(joins.estimate()))) };
            let estimate = is_needed.then(|| Estimate::of_node(&plan, vec![joins.estimate()])).flatten();
            return Ok((joins.build_aggregate(aggregate, self.is_forced)?, estimate));
        }
        let plan = plan.map_subqueries(|query| Ok(Transformed::yes(self.optimize(query, false)?.0)))?.data;
        match &plan {
            LogicalPlan::TableScan(scan) => {
                let estimate = is_needed.then(|| self.estimate_scan(scan)).flatten();
                return Ok((plan, estimate));
            }
            // Its joins run once for each iteration, on inputs of unknown size.
            LogicalPlan::RecursiveQuery(_) => return Ok((plan, None)),
            _ => {}
        }
        let is_needed = is_needed || (matches!(plan, LogicalPlan::Join(_)) && self.can_estimate(&plan)?);
        let mut inputs = Vec::new();
        let optimize_input = |input| {
            let (input, estimate) = self.optimize(input, is_needed)?;
            inputs.push(estimate);
            Ok(Transformed::yes(input))
        };
        let mut plan = plan.map_children(optimize_input)?.data;
        let Some(inputs) = inputs.into_iter().collect::<Option<Vec<_>>>().filter(|_| is_needed) else {
            return Ok((plan, None));
        };
        if let (LogicalPlan::Join(join), [left, right]) = (&mut plan, &inputs[..]) {
            let left = Size { rows: left.rows, width: estimate_width(join.left.schema()) };
            let right = Size { rows: right.rows, width: estimate_width(join.right.schema()) };
            add_size_hints(join, left, right);
        }
        let estimate = Estimate::of_node(&plan, inputs);
        Ok((plan, estimate))
    }

    fn order_joins(&self, mut graph: Graph, plan: &LogicalPlan) -> Result<Option<OrderedJoins<'a>>> {
        let mut estimates = Vec::new();
        for relation in &mut graph.relations {
            let (input, Some(estimate)) = self.optimize(relation.plan.as_ref().clone(), true)? else { return Ok(None) };
            relation.plan = Arc::new(input);
            estimates.push(estimate);
        }
        Ok(OrderedJoins::new(graph, estimates, plan.schema().clone()))
    }

    /// Whether the sizes of all sources are known. If not, the written order of joins is the best guess.
    fn can_estimate(&self, plan: &LogicalPlan) -> Result<bool> {
        let is_unknown = |node: &LogicalPlan| match node {
            LogicalPlan::TableScan(scan) => match SharedQuery::of(scan) {
                Some(query) => !self.shared.contains_key(&query.id()),
                None => !source_as_provider(&scan.source).is_ok_and(|provider| provider.is::<Table>()),
            },
            LogicalPlan::Extension(_) => Barrier::of(node).is_none(),
            LogicalPlan::RecursiveQuery(_) | LogicalPlan::Subquery(_) | LogicalPlan::Distinct(_) => true,
            _ => false,
        };
        Ok(!plan.exists(|node| Ok(is_unknown(node)))?)
    }

    fn estimate_scan(&self, scan: &TableScan) -> Option<Estimate<'a>> {
        let Some(query) = SharedQuery::of(scan) else {
            return Estimate::of_scan(self.ctx, self.state, scan, self.evidence);
        };
        let (estimate, names) = self.shared.get(&query.id())?;
        // The query was estimated from samples, under the conditions of its readers.
        if self.evidence == Evidence::Counts {
            return Some(Estimate::with_rows(count_table_rows(query.plan()) as f64));
        }
        let positions = crate::shared::list_positions(scan);
        let columns = positions.iter().map(|position| names.get(position).cloned()).collect::<Option<_>>()?;
        Some(estimate.rename(columns, &scan.projected_schema))
    }
}
