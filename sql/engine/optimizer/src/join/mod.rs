//! Orders joins by their estimated cost.

mod build;
pub(crate) mod cost;
pub(crate) mod graph;
mod preaggregate;
mod search;
pub(crate) mod size_hint;

use std::rc::Rc;
use std::sync::Arc;

use datafusion::common::{DFSchemaRef, Result};
use datafusion::logical_expr::{Aggregate, LogicalPlan, Projection};

use self::build::PlanBuilder;
use self::cost::CostModel;
use self::graph::Graph;
use self::preaggregate::Preaggregation;
use self::search::Tree;
use crate::estimate::Estimate;

/// A graph and the cheapest tree that was found for it.
pub(crate) struct OrderedJoins<'a> {
    graph: Graph,
    /// For each relation.
    estimates: Vec<Estimate<'a>>,
    output: DFSchemaRef,
    tree: Rc<Tree>,
}

impl<'a> OrderedJoins<'a> {
    pub(crate) fn new(mut graph: Graph, estimates: Vec<Estimate<'a>>, output: DFSchemaRef) -> Option<Self> {
        // The first member represents its class in later joins, whose dynamic filters then reach the largest scan.
        for class in &mut graph.classes {
            class.members.sort_by(|a, b| estimates[b.0].rows.total_cmp(&estimates[a.0].rows));
        }
        let tree = search::find_tree(&mut CostModel::new(&graph, &estimates, &output))?;
        Some(OrderedJoins { graph, estimates, output, tree })
    }

    pub(crate) fn estimate(&self) -> Estimate<'a> {
        Estimate::merge(&self.estimates, self.tree.size.rows)
    }

    pub(crate) fn build_plan(&self) -> Result<LogicalPlan> {
        let joined = PlanBuilder::new(&self.graph, self.output.columns()).build_plan(&self.tree)?;
        Ok(match *joined.schema() == self.output {
            true => Arc::unwrap_or_clone(joined),
            false => LogicalPlan::Projection(Projection::new_from_schema(joined, self.output.clone())),
        })
    }

    /// The plan of an aggregate whose input these joins are.
    pub(crate) fn build_aggregate(&self, aggregate: &Aggregate, is_forced: bool) -> Result<LogicalPlan> {
        let split = Preaggregation { aggregate, graph: &self.graph, estimates: &self.estimates, is_forced };
        if let Some(plan) = split.build_plan(&self.tree)? {
            return Ok(plan);
        }
        let mut aggregate = aggregate.clone();
        aggregate.input = Arc::new(self.build_plan()?);
        Ok(LogicalPlan::Aggregate(aggregate))
    }
}
