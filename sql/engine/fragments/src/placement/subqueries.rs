//! Places the subqueries that are left in expressions. Each runs once, and is a query of its own that ends at the home.
//!
//! A filter or projection on other nodes gets the value of a scalar subquery by a broadcast, which replaces the subquery's plan.

use std::sync::Arc;

use datafusion::common::Result;
use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::logical_expr::{LogicalPlan, Subquery};
use sightline_optimizer::estimate_width;
use sightline_passes::walk::Walk;

use super::{Candidate, Placer, Traffic, start_candidate};
use crate::codec::expr::list_subqueries;
use crate::stage::{Exchange, Stage};

/// A node whose subqueries are placed.
pub(super) struct Reader {
    pub node: LogicalPlan,
    stages: Vec<Arc<Stage>>,
    /// Of the broadcasts. The subqueries cost the same wherever the node runs.
    cost: f64,
}

impl Reader {
    /// Makes a candidate for the node run its subqueries.
    pub(super) fn add_stages(&self, candidate: &mut Candidate) {
        candidate.cost += self.cost;
        // The candidate's last stage may be the one that reads them.
        candidate.stages.splice(..0, self.stages.iter().cloned());
    }
}

impl Placer<'_> {
    /// Returns the node for the home.
    pub(super) fn place_subqueries(&self, node: &LogicalPlan, depth: usize) -> Result<Reader> {
        let is_scan = matches!(node, LogicalPlan::TableScan(_));
        replace_subqueries(node, |plan| match is_scan {
            true => Ok(start_candidate(plan, 0.0, None)),
            false => Ok(Candidate { cost: 0.0, ..Placer { divides_files: false, ..*self }.place_query(plan, depth)? }),
        })
    }

    /// Returns the node for all nodes, given the one for the home. None if it cannot leave the home.
    pub(super) fn broadcast_subqueries(&self, node: &LogicalPlan, own: &Reader) -> Result<Option<Reader>> {
        let exprs = node.expressions();
        if list_subqueries(&exprs)?.iter().any(|subquery| self.repeated.contains(subquery)) {
            return Ok(None);
        }
        let mut sent = replace_subqueries(&own.node, |plan| {
            let traffic = Traffic { rows: 1.0, width: estimate_width(plan.schema()), is_partial: false };
            Ok(self.add_exchange(start_candidate(plan, 0.0, None), Exchange::Broadcast, traffic))
        })?;
        sent.stages.splice(..0, own.stages.iter().cloned());
        Ok(Some(sent))
    }
}

/// Copies of a subquery stay equal, so that they have one value.
fn replace_subqueries(node: &LogicalPlan, place: impl Fn(&LogicalPlan) -> Result<Candidate>) -> Result<Reader> {
    let (mut stages, mut cost, mut replaced) = (Vec::new(), 0.0, Vec::<(Subquery, Subquery)>::new());
    let node = node.clone().map_subqueries(|plan| {
        let LogicalPlan::Subquery(old) = plan else { return Ok(Transformed::no(plan)) };
        let new = match replaced.iter().find(|(known, _)| *known == old) {
            Some((_, new)) => new.clone(),
            None if !old.outer_ref_columns.is_empty() => old,
            None => {
                let placed = place(&old.subquery)?;
                stages.extend(placed.stages);
                cost += placed.cost;
                let new = Subquery { subquery: Arc::new(placed.plan), ..old.clone() };
                replaced.push((old, new.clone()));
                new
            }
        };
        Ok(Transformed::yes(LogicalPlan::Subquery(new)))
    })?;
    Ok(Reader { node: node.data, stages, cost })
}

/// The scalar subqueries that several nodes of a plan read. Two broadcasts could have different values.
pub(super) fn list_repeated(plan: &LogicalPlan) -> Result<Vec<Subquery>> {
    let (mut seen, mut repeated) = (Vec::new(), Vec::new());
    plan.apply(|node| {
        let found = list_subqueries(&node.expressions())?;
        repeated.extend(found.iter().filter(|subquery| seen.contains(*subquery)).cloned());
        seen.extend(found);
        Ok(TreeNodeRecursion::Continue)
    })?;
    Ok(repeated)
}
