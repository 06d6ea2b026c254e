//! Rewrites that depend on the data: join order, shared WITH queries, and the first rows of a table or of each key.
//!
//! They run after DataFusion's optimizer and the plan cache, at each execution, so they see the current tables and the
//! values of parameters.

mod conditions;
mod estimate;
mod first_parts;
mod join;
mod optimizer;
mod planner;
mod shared;
mod sizes;
mod top_rows;

use std::sync::Arc;

use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{HashMap, Result};
use datafusion::datasource::source_as_provider;
use datafusion::execution::session_state::SessionState;
use datafusion::logical_expr::LogicalPlan;
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_context::registry::{NodeState, OptimizerRules, PhysicalRule, Registry};
use sightline_functions::error::to_datafusion;
use sightline_passes::walk::WalkNested;
use sightline_plan::SharedQuery;
use sightline_plan::interrupt::run_planning;
use sightline_plan::refine::{NodePlanner, PlanRefinement};
use sightline_scan::table::Table;

use self::estimate::Evidence;
pub use self::estimate::estimate_width;
pub use self::estimate::ranges::{KeyRanges, estimate_key_ranges};
use self::estimate::samples::SampleCache;
use self::join::size_hint::RemoveSizeHints;
pub use self::join::size_hint::SizeHint;
use self::optimizer::Optimizer;
pub use self::shared::rewrite_shared_queries;
pub use self::sizes::{NodeSize, estimate_sizes};
pub use self::top_rows::TopRows;

/// A statement whose tables have fewer rows runs as written: optimising it would take longer than it saves.
const ROWS_MIN: u64 = 10_000;

/// Adds this feature to the registry.
pub fn register(registry: &mut Registry) {
    registry.add(NodeState::new(SampleCache::new));
    registry.add(PlanRefinement { prepare: shared::narrow_queries, refine: refine_plan });
    registry.add(NodePlanner(Arc::new(planner::Planner)));
    registry.add(OptimizerRules { logical: |_| {}, physical: add_physical_rules });
}

fn add_physical_rules(rules: &mut Vec<PhysicalRule>) {
    let position = rules.iter().position(|rule| rule.name() == "join_sides").expect("the planner has this rule");
    rules.insert(position + 1, Arc::new(RemoveSizeHints));
}

fn refine_plan(ctx: &QueryContext, state: &SessionState, plan: LogicalPlan) -> Result<LogicalPlan> {
    let found = plan.apply_nested(|node| {
        let is_candidate = match node {
            LogicalPlan::Join(_) => true,
            LogicalPlan::TableScan(scan) => SharedQuery::of(scan).is_some(),
            other => top_rows::is_candidate(other) || first_parts::is_candidate(other),
        };
        Ok(if is_candidate { TreeNodeRecursion::Stop } else { TreeNodeRecursion::Continue })
    })?;
    if found != TreeNodeRecursion::Stop {
        return Ok(plan);
    }
    let queries = shared::list_queries(&plan)?;
    let rows = queries.iter().map(SharedQuery::plan).chain([&plan]).map(count_table_rows).sum::<u64>();
    let is_forced = ctx.settings.get("force_parallel_mode") == Some("regress");
    if rows < ROWS_MIN && !is_forced {
        return Ok(plan);
    }
    let refine = || {
        let mut optimizer = Optimizer { ctx, state, is_forced, evidence: Evidence::Values, shared: HashMap::new() };
        let plan = shared::refine_queries(&mut optimizer, plan, &queries)?;
        first_parts::add_bounds(top_rows::add_prefilters(optimizer.optimize(plan, false)?.0)?)
    };
    run_planning(ctx, || refine().map_err(from_datafusion)).map_err(to_datafusion)
}

/// The rows of the stored tables that a plan scans, without those of shared WITH queries.
fn count_table_rows(plan: &LogicalPlan) -> u64 {
    let mut rows = 0;
    let walked = plan.apply_nested(|node| {
        if let LogicalPlan::TableScan(scan) = node
            && let Ok(provider) = source_as_provider(&scan.source)
            && let Some(table) = provider.downcast_ref::<Table>()
        {
            rows += table.snapshot().rows();
        }
        Ok(TreeNodeRecursion::Continue)
    });
    walked.map_or(0, |_| rows)
}
