//! Rough costs of operators and exchanges, in nanoseconds of one thread on the slowest node.

use datafusion::logical_expr::{Aggregate, Expr, Join, LogicalPlan, Sort};
use sightline_functions::aggregate::adjacent::collects_rows;
use sightline_optimizer::NodeSize;

use crate::stage::Exchange;

/// Starting the tasks of a stage, and connecting them. No thread makes that faster.
pub(super) const STAGE: f64 = 1.5e6;
const SCAN_ROW: f64 = 1.0;
const SCAN_BYTE: f64 = 0.1;
/// For each row and expression.
const EXPRESSION: f64 = 2.5;
const GROUP: f64 = 50.0;
/// For each row of an aggregate that keeps its rows.
const COLLECTED_ROW: f64 = 40.0;
const BUILD_ROW: f64 = 30.0;
const PROBE_ROW: f64 = 4.0;
const JOINED_ROW: f64 = 8.0;
const SORTED_ROW: f64 = 60.0;
/// Encoding, encrypting and copying a byte, at one end.
const NETWORK_BYTE: f64 = 0.7;
/// Hashing a row and copying it to its node's batch.
const SHUFFLED_ROW: f64 = 8.0;
const SHUFFLED_BYTE: f64 = 0.2;
/// What the index of a hash join adds to each row.
const INDEX_BYTES: f64 = 24.0;

pub(super) fn price_scan(rows: f64, width: f64, filters: usize) -> f64 {
    rows * (SCAN_ROW + width * SCAN_BYTE + filters as f64)
}

/// The cost of a node other than a scan on all its rows.
pub(super) fn price_node(node: &LogicalPlan, size: &NodeSize) -> f64 {
    match (node, &size.inputs[..]) {
        (LogicalPlan::Projection(list), _) => {
            size.rows * EXPRESSION * list.expr.iter().filter(|expr| find_column(expr).is_none()).count() as f64
        }
        (LogicalPlan::Filter(_) | LogicalPlan::Sort(Sort { fetch: Some(_), .. }), [input]) => input.rows * EXPRESSION,
        (LogicalPlan::Sort(_) | LogicalPlan::Window(_), [input]) => input.rows * SORTED_ROW,
        (LogicalPlan::Aggregate(aggregate), [input]) => price_aggregate(aggregate, input.rows, size.rows),
        (LogicalPlan::Join(join), [left, right]) => price_join(join, [left.rows, right.rows], size.rows),
        (LogicalPlan::Extension(_), [input]) if input.rows > size.rows => input.rows * PROBE_ROW,
        _ => 0.0,
    }
}

/// The column that an expression is, under any name.
pub(super) fn find_column(expr: &Expr) -> Option<&datafusion::common::Column> {
    strip_aliases(expr).try_as_col()
}

pub(super) fn strip_aliases(mut expr: &Expr) -> &Expr {
    while let Expr::Alias(alias) = expr {
        expr = &alias.expr;
    }
    expr
}

pub(super) fn price_aggregate(aggregate: &Aggregate, rows: f64, groups: f64) -> f64 {
    let expressions = (aggregate.group_expr.len() + aggregate.aggr_expr.len()) as f64;
    let collecting = if keeps_rows(aggregate) { COLLECTED_ROW } else { 0.0 };
    rows * (expressions * EXPRESSION + collecting) + groups * GROUP
}

/// Whether the states of an aggregate are about as large as its input.
pub(super) fn keeps_rows(aggregate: &Aggregate) -> bool {
    aggregate.aggr_expr.iter().any(|expr| match strip_aliases(expr) {
        Expr::AggregateFunction(call) => {
            call.params.distinct || collects_rows(&call.func) || call.func.name().ends_with("_agg")
        }
        _ => false,
    })
}

pub(super) fn price_join(join: &Join, [left, right]: [f64; 2], rows: f64) -> f64 {
    let search = match join.on.is_empty() {
        true => left * right * EXPRESSION,
        false => left.min(right) * BUILD_ROW + left.max(right) * PROBE_ROW,
    };
    search + rows * JOINED_ROW
}

/// The memory that a join takes if it indexes this input.
pub(super) fn estimate_index_bytes(input: &NodeSize) -> f64 {
    input.rows * (input.width + INDEX_BYTES)
}

/// The cost of sending all rows of a stage.
pub(super) fn price_exchange(exchange: &Exchange, is_spread: bool, rows: f64, width: f64, nodes: f64) -> f64 {
    let (remote, network) = ((nodes - 1.0) / nodes, rows * width * NETWORK_BYTE);
    let hashing = rows * (SHUFFLED_ROW + width * SHUFFLED_BYTE);
    match (exchange, is_spread) {
        (Exchange::Gather, _) => network * remote + network / nodes,
        (Exchange::Broadcast, true) => 2.0 * network * remote,
        (Exchange::Broadcast, false) => network * nodes,
        (Exchange::Shuffle(_), true) => (hashing + 2.0 * network * remote) / nodes,
        (Exchange::Shuffle(_), false) => hashing + network * remote,
    }
}
