//! How the operators above a scan use its rows.

use std::sync::Arc;

use datafusion::physical_plan::aggregates::AggregateExec;
use datafusion::physical_plan::execution_plan::EmissionType;
use datafusion::physical_plan::filter::FilterExec;
use datafusion::physical_plan::joins::HashJoinExec;
use datafusion::physical_plan::projection::ProjectionExec;
use datafusion::physical_plan::sorts::sort::SortExec;
use datafusion::physical_plan::{ExecutionPlan, ExecutionPlanProperties};

use crate::source::HybridSource;

/// What happens to the rows of a scan. It affects speed only.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Demand {
    /// An operator reads all of them before it emits any.
    pub(crate) is_drained: bool,
    /// They go straight to an aggregate, which does not retain batches.
    pub(crate) is_aggregated: bool,
    /// They go straight to `ORDER BY … LIMIT`, whose dynamic filter improves with every batch.
    pub(crate) is_ranked: bool,
}

/// Tells each scan of a final plan its demand.
pub(crate) fn record_demands(root: &Arc<dyn ExecutionPlan>) {
    let mut pending = vec![(root, Demand::default())];
    while let Some((node, demand)) = pending.pop() {
        if let Some((_, source)) = HybridSource::of_plan(node) {
            source.set_demand(demand);
        }
        let children = node.children().into_iter().enumerate();
        pending.extend(children.map(|(position, child)| (child, demand.pass_through(node, position))));
    }
}

impl Demand {
    /// The demand on a child of `node`.
    fn pass_through(self, node: &Arc<dyn ExecutionPlan>, child: usize) -> Demand {
        let is_limited = node.fetch().is_some();
        if node.is::<FilterExec>() || node.is::<ProjectionExec>() || node.name() == "BarrierExec" {
            return Demand { is_drained: self.is_drained && !is_limited, ..self };
        }
        let is_aggregated = node.is::<AggregateExec>() || node.name().contains("Aggregate");
        let blocks = node.pipeline_behavior() == EmissionType::Final || (node.is::<HashJoinExec>() && child == 0);
        let is_drained = !is_limited && (self.is_drained || blocks);
        Demand { is_drained, is_aggregated, is_ranked: is_limited && node.is::<SortExec>() }
    }
}
