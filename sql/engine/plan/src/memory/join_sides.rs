//! Chooses the side that a join buffers where DataFusion has no statistics.
//!
//! DataFusion then buffers the left side, so `FROM events, generate_series(1, 3)` would hold all events in memory.

use std::sync::Arc;

use datafusion::common::Result;
use datafusion::common::config::ConfigOptions;
use datafusion::common::tree_node::Transformed;
use datafusion::functions_table::generate_series::GenericSeriesState;
use datafusion::physical_optimizer::PhysicalOptimizerRule;
use datafusion::physical_plan::joins::{CrossJoinExec, HashJoinExec, NestedLoopJoinExec};
use datafusion::physical_plan::memory::LazyMemoryExec;
use datafusion::physical_plan::unnest::UnnestExec;
use datafusion::physical_plan::{StatisticsArgs, StatisticsContext};
use sightline_passes::walk::Walk;

use super::Plan;

/// A smaller left side stays where it is: buffering it is cheap, and a swap changes the order of the rows.
const LARGE_ROWS: usize = 50_000;
/// The assumed size of an unknown side of a join without keys. If it were large, the join would be too slow in either order.
const UNKNOWN_ROWS: usize = 1000;
/// The assumed length of an array.
const ARRAY_ITEMS: usize = 10;

type Rule = Arc<dyn PhysicalOptimizerRule + Send + Sync>;

/// Adds the rule after DataFusion's own choice.
pub(crate) fn with_join_sides(mut rules: Vec<Rule>) -> Vec<Rule> {
    if let Some(position) = rules.iter().position(|rule| rule.name() == "join_selection") {
        rules.insert(position + 1, Arc::new(JoinSides));
    }
    rules
}

#[derive(Debug)]
struct JoinSides;

impl PhysicalOptimizerRule for JoinSides {
    fn optimize(&self, plan: Plan, _: &ConfigOptions) -> Result<Plan> {
        let has_generator = plan.exists(|node| Ok(node.is::<LazyMemoryExec>() || node.is::<UnnestExec>()))?;
        let swap = |node: Plan| Ok(swap_sides(&node, has_generator)?.map_or(Transformed::no(node), Transformed::yes));
        Ok(plan.transform_up(swap)?.data)
    }

    fn name(&self) -> &'static str {
        "join_sides"
    }

    fn schema_check(&self) -> bool {
        true
    }
}

fn swap_sides(node: &Plan, has_generator: bool) -> Result<Option<Plan>> {
    if let Some(join) = node.downcast_ref::<CrossJoinExec>()
        && is_left_larger(node, Some(UNKNOWN_ROWS))?
    {
        return join.swap_inputs().map(Some);
    }
    if let Some(join) = node.downcast_ref::<NestedLoopJoinExec>()
        && join.join_type().supports_swap()
        && is_left_larger(node, Some(UNKNOWN_ROWS))?
    {
        return join.swap_inputs().map(Some);
    }
    if let Some(join) = node.downcast_ref::<HashJoinExec>()
        && has_generator
        && join.join_type().supports_swap()
        && !join.null_aware
        && is_left_larger(node, None)?
    {
        return join.swap_inputs(*join.partition_mode()).map(Some);
    }
    Ok(None)
}

/// Whether DataFusion could not compare the sides, and the left one is estimated to be large and the larger.
fn is_left_larger(join: &Plan, unknown_rows: Option<usize>) -> Result<bool> {
    let (statistics, sides) = (StatisticsContext::new(), join.children());
    if known_rows(sides[0], &statistics)?.is_some() && known_rows(sides[1], &statistics)?.is_some() {
        return Ok(false);
    }
    let left = estimate_rows(sides[0], &statistics, unknown_rows)?;
    let right = estimate_rows(sides[1], &statistics, unknown_rows)?;
    Ok(left.zip(right).is_some_and(|(left, right)| left >= LARGE_ROWS && left > right))
}

fn known_rows(plan: &Plan, statistics: &StatisticsContext) -> Result<Option<usize>> {
    Ok(statistics.compute(plan.as_ref(), &StatisticsArgs::new())?.num_rows.get_value().copied())
}

fn estimate_rows(plan: &Plan, statistics: &StatisticsContext, unknown_rows: Option<usize>) -> Result<Option<usize>> {
    if let Some(rows) = known_rows(plan, statistics)?.or_else(|| series_rows(plan)) {
        return Ok(Some(rows));
    }
    let inputs = plan.children().into_iter().map(|input| estimate_rows(input, statistics, unknown_rows));
    let Some(inputs) = inputs.collect::<Result<Option<Vec<_>>>>()? else { return Ok(None) };
    let Some(largest) = inputs.iter().copied().max() else { return Ok(unknown_rows) };
    Ok(Some(if plan.is::<CrossJoinExec>() {
        inputs.into_iter().fold(1, usize::saturating_mul)
    } else if plan.is::<UnnestExec>() {
        largest.saturating_mul(ARRAY_ITEMS)
    } else {
        largest.min(plan.fetch().unwrap_or(usize::MAX))
    }))
}

/// The length of a `generate_series` of integers.
fn series_rows(plan: &Plan) -> Option<usize> {
    let generator = plan.downcast_ref::<LazyMemoryExec>()?.generators().first()?.read();
    let series = generator.as_any().downcast_ref::<GenericSeriesState<i64>>()?;
    let steps = (i128::from(*series.end()) - i128::from(*series.start())).checked_div(i128::from(*series.step()))?;
    Some(usize::try_from((steps + 1).max(0)).unwrap_or(usize::MAX))
}
