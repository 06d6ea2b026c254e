//! What the operators above a node rely on, and a replacement of the node therefore has to preserve.
//!
//! A plan's properties say what a node provides, not what is used. The rule computes the latter from the root down. For
//! example, a window needs each of its partitions to be adjacent and sorted, but not the partitions in order. That lets
//! a sort into clusters replace both the exchange and the full sort below it.

use datafusion::common::Result;
use datafusion::physical_expr::expressions::Column;
use datafusion::physical_plan::aggregates::AggregateExec;
use datafusion::physical_plan::coalesce_partitions::CoalescePartitionsExec;
use datafusion::physical_plan::filter::FilterExec;
use datafusion::physical_plan::limit::{GlobalLimitExec, LocalLimitExec};
use datafusion::physical_plan::projection::ProjectionExec;
use datafusion::physical_plan::repartition::RepartitionExec;
use datafusion::physical_plan::sorts::sort::SortExec;
use datafusion::physical_plan::union::InterleaveExec;
use datafusion::physical_plan::{Distribution, ExecutionPlanProperties, InputOrderMode};

use crate::groups::top::Top;
use crate::window::find_functions;
use crate::{Expression, Plan, count_partitions};

#[derive(Clone, Default)]
pub(crate) struct Demand {
    /// Each row must stay in its partition.
    pub(crate) partitioning: bool,
    /// Each partition must have the order that the plan declares.
    pub(crate) order: bool,
    /// If not empty, it is enough that rows with equal values of these keys are adjacent and in order.
    pub(crate) cluster_keys: Vec<Expression>,
    /// Set if a sort with a limit keeps only the best rows.
    pub(crate) top: Option<Top>,
    /// Set if a limit keeps this many rows, and any will do.
    pub(crate) limit: Option<usize>,
}

impl Demand {
    /// Whether the rows may come in any order and partition.
    pub(crate) fn is_empty(&self) -> bool {
        !self.partitioning && !self.order
    }

    /// The demand on a child of `node`, which stays in the plan.
    pub(crate) fn pass_down(&self, node: &Plan, child: usize) -> Result<Demand> {
        let partitioning = match node.input_distribution_requirements().child_distribution(child) {
            Some(Distribution::SinglePartition) => false,
            Some(Distribution::UnspecifiedDistribution) | None => {
                // An interleave combines the same partition of each input. An exchange redistributes the rows anyway.
                node.is::<InterleaveExec>() || (self.partitioning && !is_exchange(node))
            }
            Some(_) => true,
        };
        let order = self.needs_order(node, child)?;
        let (top, limit) = (find_top(node, self.top), find_limit(node, self.limit));
        Ok(Demand { partitioning, order, cluster_keys: self.find_cluster_keys(node), top, limit })
    }

    fn needs_order(&self, node: &Plan, child: usize) -> Result<bool> {
        if let Some(sort) = node.downcast_ref::<SortExec>() {
            // A sort may exploit an input that is already sorted by its first keys.
            let (prefix, _) = sort.input().equivalence_properties().extract_common_sort_prefix(sort.expr().clone())?;
            return Ok(!prefix.is_empty());
        }
        let uses_order = node.downcast_ref::<RepartitionExec>().is_some_and(RepartitionExec::preserve_order)
            || node.downcast_ref::<AggregateExec>().is_some_and(|groups| {
                *groups.input_order_mode() != InputOrderMode::Linear
                    || groups.aggr_expr().iter().any(|call| !call.order_bys().is_empty())
            });
        Ok(uses_order
            || find_functions(node).is_some()
            || node.required_input_ordering().get(child).is_some_and(Option::is_some)
            || (self.order && node.output_ordering().is_some()))
    }

    /// Fewer keys make larger clusters, so any may be left out.
    fn find_cluster_keys(&self, node: &Plan) -> Vec<Expression> {
        let columns = || self.cluster_keys.iter().filter_map(|key| key.downcast_ref::<Column>());
        if let Some([function, ..]) = find_functions(node) {
            let is_shared = |key: &&Expression| self.is_empty() || self.cluster_keys.contains(key);
            let keys = function.partition_by().iter().filter(is_shared);
            keys.filter(|_| count_partitions(node) > 1).cloned().collect()
        } else if let Some(projection) = node.downcast_ref::<ProjectionExec>() {
            columns().map(|column| projection.expr()[column.index()].expr.clone()).collect()
        } else if node.downcast_ref::<FilterExec>().is_some_and(|filter| filter.projection().is_none()) {
            self.cluster_keys.clone()
        } else {
            Vec::new()
        }
    }
}

pub(crate) fn is_exchange(node: &Plan) -> bool {
    node.is::<RepartitionExec>() || node.is::<CoalescePartitionsExec>()
}

/// How many rows of its input `node` needs, if it does not matter which.
fn find_limit(node: &Plan, above: Option<usize>) -> Option<usize> {
    if let Some(limit) = node.downcast_ref::<GlobalLimitExec>() {
        return limit.fetch()?.checked_add(limit.skip());
    }
    let passes_rows = node.is::<LocalLimitExec>() || node.is::<CoalescePartitionsExec>() || node.is::<ProjectionExec>();
    node.fetch().or(above).filter(|_| passes_rows)
}

/// What a sort with a limit needs of the input of `node`, which is that sort or lies below it.
fn find_top(node: &Plan, above: Option<Top>) -> Option<Top> {
    if let Some(sort) = node.downcast_ref::<SortExec>() {
        let first = sort.expr().first();
        let column = first.expr.downcast_ref::<Column>()?.index();
        let (descending, needs_ties) = (first.options.descending, sort.expr().len() > 1);
        return Some(Top { column, descending, rows: sort.fetch()?, needs_ties });
    }
    let (above, projection) = (above?, node.downcast_ref::<ProjectionExec>()?);
    Some(Top { column: projection.expr()[above.column].expr.downcast_ref::<Column>()?.index(), ..above })
}
