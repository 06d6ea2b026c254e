//! Estimates each node of a plan whose joins are ordered, for those who decide where it runs.

use datafusion::execution::session_state::SessionState;
use datafusion::logical_expr::utils::grouping_set_to_exprlist;
use datafusion::logical_expr::{Aggregate, Join, JoinType, LogicalPlan};
use sightline_context::query::QueryContext;
use sightline_plan::distribute::find_files;
use sightline_plan::protect::barrier::Barrier;

use crate::estimate::{Estimate, Evidence, estimate_fanout, estimate_width};
use crate::{SizeHint, TopRows};

/// The assumed size of a source that is no table.
const UNKNOWN_ROWS: f64 = 1000.0;
/// The assumed size of a row in a file.
const FILE_ROW_BYTES: f64 = 50.0;
/// The assumed number of values of a computed key, such as a time bucket.
const COMPUTED_KEY_VALUES: f64 = 100.0;

/// What a node is expected to return.
#[derive(Clone, Debug)]
pub struct NodeSize {
    pub rows: f64,
    /// Bytes of a row in memory.
    pub width: f64,
    /// For a join, the share of the rows of each input that have a partner by their keys.
    pub matched: [f64; 2],
    /// In the order of the node's inputs. Empty below the depth that was asked for.
    pub inputs: Vec<NodeSize>,
}

/// Estimates the nodes of a plan down to `depth`.
pub fn estimate_sizes(ctx: &QueryContext, state: &SessionState, plan: &LogicalPlan, depth: usize) -> NodeSize {
    estimate_node(ctx, state, plan, Evidence::Values, depth).1
}

fn estimate_node<'a>(
    ctx: &'a QueryContext,
    state: &SessionState,
    node: &LogicalPlan,
    evidence: Evidence,
    depth: usize,
) -> (Estimate<'a>, NodeSize) {
    let evidence = if Barrier::of(node).is_some_and(Barrier::is_opaque) { Evidence::Counts } else { evidence };
    let inputs = node.inputs().into_iter().filter(|_| depth > 0);
    let (estimates, inputs): (Vec<_>, Vec<_>) =
        inputs.map(|input| estimate_node(ctx, state, input, evidence, depth - 1)).unzip();
    let extension = if let LogicalPlan::Extension(extension) = node { Some(extension.node.as_any()) } else { None };
    let matched = match (node, &estimates[..]) {
        (LogicalPlan::Join(join), [left, right]) => estimate_matches(join, left, right),
        _ => [1.0; 2],
    };
    let estimate = match (node, &estimates[..]) {
        (LogicalPlan::TableScan(scan), _) if let Some(files) = find_files(scan) => {
            Some(Estimate::with_rows(files.count_bytes() as f64 / FILE_ROW_BYTES))
        }
        (LogicalPlan::TableScan(scan), _) => Estimate::of_scan(ctx, state, scan, evidence),
        (_, [input]) if let Some(hint) = extension.and_then(|node| node.downcast_ref::<SizeHint>()) => {
            let mut hinted = input.clone();
            hinted.rows = (hint.rows as f64).max(1.0);
            Some(hinted)
        }
        (_, [input]) if let Some(top) = extension.and_then(|node| node.downcast_ref::<TopRows>()) => {
            let rows = input.count_distinct(top.keys.iter()) * top.count as f64;
            Some(Estimate::merge([input], rows.min(input.rows)))
        }
        (LogicalPlan::Aggregate(aggregate), [input]) => {
            let bound = bound_groups(aggregate, input);
            Estimate::of_node(node, estimates.clone()).map(|all| Estimate::merge([&all], all.rows.min(bound)))
        }
        _ => Estimate::of_node(node, estimates),
    };
    let estimate = estimate.unwrap_or_else(|| Estimate::with_rows(UNKNOWN_ROWS));
    let size = NodeSize { rows: estimate.rows, width: estimate_width(node.schema()), matched, inputs };
    (estimate, size)
}

fn estimate_matches(join: &Join, left: &Estimate<'_>, right: &Estimate<'_>) -> [f64; 2] {
    let semi = Join { join_type: JoinType::LeftSemi, filter: None, ..join.clone() };
    let on = join.on.iter().map(|(left, right)| (right.clone(), left.clone())).collect();
    [estimate_fanout(&semi, left, right), estimate_fanout(&Join { on, ..semi }, right, left)]
}

/// Join ordering assumes that a computed key is as diverse as its argument, but such keys mostly coarsen it.
fn bound_groups(aggregate: &Aggregate, input: &Estimate<'_>) -> f64 {
    let keys = grouping_set_to_exprlist(&aggregate.group_expr).unwrap_or_default();
    let (stored, computed): (Vec<_>, Vec<_>) = keys.into_iter().partition(|key| input.is_stored(key));
    computed.iter().fold(input.count_distinct(stored.into_iter()), |groups, _| groups * COMPUTED_KEY_VALUES)
}
