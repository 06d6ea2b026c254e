//! Rough costs of operators and exchanges, in nanoseconds of one thread on the slowest node.

use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::logical_expr::{Aggregate, Expr, Join, LogicalPlan, Sort};
use sightline_functions::aggregate::adjacent::collects_rows;
use sightline_optimizer::{NodeSize, TopRows, estimate_width};
use sightline_passes::walk::Walk;

use crate::stage::{Exchange, find_extension};

/// Starting the tasks of a stage, and connecting them. No thread makes that faster.
pub(super) const STAGE: f64 = 1.5e6;
/// Planning the query on the workers, and dividing its tables.
pub(super) const QUERY: f64 = 3e6;
const SCAN_ROW: f64 = 1.0;
/// For each byte that a scan returns.
const SCAN_BYTE: f64 = 0.05;
/// For each byte that a node reads although another one does too. It takes room in both caches, or is decoded twice.
const OVERLAP_BYTE: f64 = 0.2;
/// For each row: a comparison or the like, the call of a function, and a pattern.
const OPERATION: f64 = 0.3;
const CALL: f64 = 3.0;
const PATTERN: f64 = 15.0;
/// For each row, and each key or aggregate.
const EXPRESSION: f64 = 2.0;
const GROUP: f64 = 20.0;
/// Storing and returning a byte of a group.
const GROUP_BYTE: f64 = 1.5;
/// For each row of an aggregate that keeps its rows.
const COLLECTED_ROW: f64 = 40.0;
const BUILD_ROW: f64 = 20.0;
const PROBE_ROW: f64 = 8.0;
/// A row that the filter of a join drops in the scan.
const DROPPED_ROW: f64 = 2.5;
const JOINED_ROW: f64 = 8.0;
const SORTED_ROW: f64 = 60.0;
/// Encoding, encrypting and copying a byte, at one end.
const NETWORK_BYTE: f64 = 1.0;
/// Hashing a row and copying it to its node's batch.
const SHUFFLED_ROW: f64 = 8.0;
const SHUFFLED_BYTE: f64 = 0.2;
/// Fetching, parsing and converting a byte of a file.
const FILE_BYTE: f64 = 10.0;
/// Checking, encoding and uploading a row, and each of its bytes.
const WRITTEN_ROW: f64 = 20.0;
const WRITTEN_BYTE: f64 = 4.0;
/// What the index of a hash join adds to each row.
const INDEX_BYTES: f64 = 24.0;
/// Their states have all events of a group.
const EVENT_AGGREGATES: [&str; 4] = ["window_funnel", "sequence_match", "sequence_count", "funnel step times"];

/// Finding the rows that pass the filters.
pub(super) fn price_search(rows: f64, filters: &[Expr]) -> f64 {
    rows * (SCAN_ROW + price_expressions(filters))
}

/// Testing rows for the range of a slice.
pub(super) fn price_slicing(rows: f64) -> f64 {
    rows * OPERATION
}

pub(super) fn price_overlap(rows: f64, width: f64) -> f64 {
    rows * width * OVERLAP_BYTE
}

/// The home encodes them before any node starts.
pub(super) fn price_hot_rows(bytes: f64) -> f64 {
    2.0 * bytes * NETWORK_BYTE
}

pub(super) fn price_files(bytes: u64) -> f64 {
    bytes as f64 * FILE_BYTE
}

pub(super) fn price_write(size: &NodeSize) -> f64 {
    size.rows * (WRITTEN_ROW + size.width * WRITTEN_BYTE)
}

/// For each row.
fn price_expressions<'a>(exprs: impl IntoIterator<Item = &'a Expr>) -> f64 {
    let mut cost = 0.0;
    let mut add = |part: &Expr| {
        cost += match part {
            Expr::Column(_) | Expr::Literal(..) | Expr::Alias(_) => 0.0,
            Expr::ScalarFunction(_) => CALL,
            Expr::Like(_) | Expr::SimilarTo(_) => PATTERN,
            _ => OPERATION,
        };
        Ok(TreeNodeRecursion::Continue)
    };
    exprs.into_iter().for_each(|expr| drop(expr.apply(&mut add)));
    cost
}

/// The cost of a node other than a join on all its rows. For a scan, that of returning them.
pub(super) fn price_node(node: &LogicalPlan, size: &NodeSize) -> f64 {
    match (node, &size.inputs[..]) {
        (LogicalPlan::TableScan(_), _) => size.rows * size.width * SCAN_BYTE,
        (LogicalPlan::Projection(list), _) => size.rows * price_expressions(&list.expr),
        (LogicalPlan::Filter(filter), [input]) => input.rows * price_expressions([&filter.predicate]),
        (LogicalPlan::Sort(Sort { fetch: Some(_), .. }), [input]) => input.rows * EXPRESSION,
        (LogicalPlan::Sort(_) | LogicalPlan::Window(_), [input]) => input.rows * SORTED_ROW,
        (LogicalPlan::Aggregate(aggregate), [input]) => price_aggregate(aggregate, input.rows, size.rows),
        (LogicalPlan::Extension(_), [input]) if find_extension::<TopRows>(node).is_some() => input.rows * PROBE_ROW,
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
    let computing = price_expressions(aggregate.group_expr.iter().chain(&aggregate.aggr_expr));
    let width = estimate_width(&aggregate.schema);
    rows * (expressions * EXPRESSION + computing + collecting) + groups * (GROUP + width * GROUP_BYTE)
}

/// Whether the states of an aggregate are about as large as its input.
pub(super) fn keeps_rows(aggregate: &Aggregate) -> bool {
    aggregate.aggr_expr.iter().any(|expr| match strip_aliases(expr) {
        Expr::AggregateFunction(call) => {
            let name = call.func.name();
            let is_collecting = collects_rows(&call.func) || name.ends_with("_agg") || EVENT_AGGREGATES.contains(&name);
            call.params.distinct || is_collecting
        }
        _ => false,
    })
}

/// `passed` is the share of the probe side that its scan does not drop.
pub(super) fn price_join(join: &Join, build_rows: f64, probe_rows: f64, passed: f64, rows: f64) -> f64 {
    let search = match join.on.is_empty() {
        true => build_rows * probe_rows * EXPRESSION,
        false => build_rows * BUILD_ROW + probe_rows * (passed * PROBE_ROW + DROPPED_ROW),
    };
    search + rows * JOINED_ROW
}

/// The memory that a join takes if it indexes so many rows of this input.
pub(super) fn estimate_index_bytes(rows: f64, input: &NodeSize) -> f64 {
    rows * (input.width + INDEX_BYTES)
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
