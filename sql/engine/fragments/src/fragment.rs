//! Finds the subtrees of a logical plan that can run on shares of one table.
//!
//! A scan can be split if each output row of the subtree derives from exactly one of its rows, whatever the other rows are.
//! Every node reads the other tables whole, so those inputs must give the same rows on every node.

use std::collections::HashSet;
use std::sync::{Arc, LazyLock};

use datafusion::common::Result;
use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::datasource::{DefaultTableSource, provider_as_source};
use datafusion::logical_expr::expr_rewriter::unnormalize_cols;
use datafusion::logical_expr::{Aggregate, Expr, JoinType, LogicalPlan, Volatility};
use sightline_context::registry;
use sightline_passes::walk::Walk;
use sightline_plan::protect::barrier::Barrier;
use sightline_scan::table::Table;
use sightline_storage::snapshot::TableSnapshot;

use crate::fingerprint::{hash_plan, hash_text, hash_value};

/// Deeper subtrees stay at home, which bounds the recursion here.
const DEPTH_MAX: usize = 64;

/// What the nodes return, and so what remains for the home.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// Partial states, which the home merges.
    Aggregate,
    /// The first rows of an order, which the home sorts again.
    TopRows,
    /// The rows of the query's result.
    Rows,
}

#[derive(Clone, Debug)]
pub(crate) struct Fragment {
    pub kind: Kind,
    pub plan: LogicalPlan,
    /// From left to right.
    pub scans: Vec<Scan>,
}

#[derive(Clone, Debug)]
pub(crate) struct Scan {
    pub table: Table,
    pub filters: Vec<Expr>,
    /// Identifies the scan in any join order; none if it cannot be split.
    pub split_key: Option<u64>,
}

impl Fragment {
    fn new(kind: Kind, plan: &LogicalPlan) -> Option<Fragment> {
        let body = if kind == Kind::Rows { plan } else { plan.inputs().pop()? };
        let mut scans = Vec::new();
        if !has_portable_expressions(plan) || !collect_scans(body, Some(0), 0, &mut scans) {
            return None;
        }
        let keys = scans.iter().map(|scan| scan.split_key).collect::<Vec<_>>();
        for scan in &mut scans {
            scan.split_key = scan.split_key.filter(|key| keys.iter().filter(|k| **k == Some(*key)).count() == 1);
        }
        scans.iter().any(|scan| scan.split_key.is_some()).then(|| Fragment { kind, plan: plan.clone(), scans })
    }

    /// The plan with other rows in its scans, given in the order of `scans`.
    pub(crate) fn replace_tables(&self, tables: Vec<Arc<TableSnapshot>>) -> Result<LogicalPlan> {
        let mut tables = self.scans.iter().zip(tables);
        let replaced = self.plan.clone().transform_up(|node| match node {
            LogicalPlan::TableScan(mut scan) => {
                let (Scan { table, .. }, rows) = tables.next().expect("each scan has a table");
                scan.source = provider_as_source(table.with_snapshot(rows));
                Ok(Transformed::yes(LogicalPlan::TableScan(scan)))
            }
            other => Ok(Transformed::no(other)),
        });
        Ok(replaced?.data)
    }
}

/// Recognises fragments among the nodes of a plan, which it must see in pre-order.
#[derive(Default)]
pub(crate) struct Finder {
    /// Something other than a projection or a full sort is above, so rows are no longer those of the result.
    is_inner: bool,
    /// A LIMIT is above, with only projections in between.
    is_limited: bool,
}

impl Finder {
    pub(crate) fn visit(&mut self, node: &LogicalPlan) -> Option<Fragment> {
        let kind = match node {
            // DISTINCT under a LIMIT stops early.
            LogicalPlan::Aggregate(aggregate) if self.is_limited && aggregate.aggr_expr.is_empty() => None,
            LogicalPlan::Aggregate(_) => Some(Kind::Aggregate),
            LogicalPlan::Sort(sort) => sort.fetch.map(|_| Kind::TopRows),
            _ => (!self.is_inner).then_some(Kind::Rows),
        };
        let passes_rows = matches!(node, LogicalPlan::Projection(_) | LogicalPlan::SubqueryAlias(_));
        self.is_inner |= !passes_rows && !matches!(node, LogicalPlan::Sort(sort) if sort.fetch.is_none());
        self.is_limited = matches!(node, LogicalPlan::Limit(_)) || (self.is_limited && passes_rows);
        Fragment::new(kind?, node)
    }
}

/// Whether the inputs of a node run once, and so may hold fragments.
pub(crate) fn runs_inputs_once(node: &LogicalPlan) -> bool {
    !matches!(node, LogicalPlan::RecursiveQuery(_) | LogicalPlan::Subquery(_))
}

/// The stored table that a node scans.
pub(crate) fn find_table(node: &LogicalPlan) -> Option<&Table> {
    let LogicalPlan::TableScan(scan) = node else { return None };
    scan.source.downcast_ref::<DefaultTableSource>()?.table_provider.downcast_ref()
}

/// Returns false if the subtree cannot run on another node. `path` hashes the aliases above, or is none if the subtree must
/// be read whole.
fn collect_scans(node: &LogicalPlan, path: Option<u64>, depth: usize, scans: &mut Vec<Scan>) -> bool {
    if depth > DEPTH_MAX || !has_portable_expressions(node) {
        return false;
    }
    let mut descend = |input: &LogicalPlan, path| collect_scans(input, path, depth + 1, scans);
    match node {
        LogicalPlan::Projection(projection) => descend(&projection.input, path),
        LogicalPlan::Filter(filter) => descend(&filter.input, path),
        LogicalPlan::Extension(_) => Barrier::of(node).is_some_and(|barrier| descend(barrier.input(), path)),
        LogicalPlan::SubqueryAlias(alias) => {
            descend(&alias.input, path.map(|p| hash_value((p, hash_text(&alias.alias)))))
        }
        LogicalPlan::Join(join) => {
            let (splits_left, splits_right) = match join.join_type {
                JoinType::Inner => (true, true),
                JoinType::Left | JoinType::LeftSemi | JoinType::LeftAnti | JoinType::LeftMark => (true, false),
                JoinType::Right | JoinType::RightSemi | JoinType::RightAnti | JoinType::RightMark => (false, true),
                JoinType::Full => (false, false),
            };
            descend(&join.left, path.filter(|_| splits_left)) && descend(&join.right, path.filter(|_| splits_right))
        }
        LogicalPlan::Aggregate(aggregate) => is_reproducible(aggregate) && descend(&aggregate.input, None),
        LogicalPlan::Values(_) | LogicalPlan::EmptyRelation(_) => true,
        LogicalPlan::TableScan(scan) if scan.fetch.is_none() => {
            let Some(table) = find_table(node).filter(|table| table.is_plain()) else { return false };
            let filters = unnormalize_cols(scan.filters.iter().cloned());
            let split_key = path.map(|path| hash_value((path, hash_plan(node))));
            scans.push(Scan { table: table.clone(), filters, split_key });
            true
        }
        _ => false,
    }
}

/// Whether the result is independent of the order of the input. A sum of floats is not.
fn is_reproducible(aggregate: &Aggregate) -> bool {
    let fields = aggregate.schema.fields().iter().rev();
    aggregate.aggr_expr.iter().rev().zip(fields).all(|(call, field)| match call.clone().unalias_nested().data {
        Expr::AggregateFunction(call) => match call.func.name() {
            "count" | "min" | "max" | "bool_and" | "bool_or" => true,
            "sum" | "avg" => !field.data_type().is_floating(),
            _ => false,
        },
        _ => false,
    })
}

/// Whether a node's expressions depend on nothing but its input, the settings and the catalog.
fn has_portable_expressions(node: &LogicalPlan) -> bool {
    static BOUND: LazyLock<HashSet<&str>> = LazyLock::new(|| registry::function_names().collect());
    let is_local = |expr: &Expr| match expr {
        Expr::ScalarFunction(call) => {
            call.func.signature().volatility == Volatility::Volatile || BOUND.contains(call.func.name())
        }
        // Merging ordered states needs sorted inputs.
        Expr::AggregateFunction(call) => !call.params.order_by.is_empty(),
        Expr::ScalarSubquery(_)
        | Expr::InSubquery(_)
        | Expr::Exists(_)
        | Expr::SetComparison(_)
        | Expr::OuterReferenceColumn(..)
        | Expr::Placeholder(_) => true,
        _ => false,
    };
    let visited = node.apply_expressions(|expr| {
        Ok(if expr.exists(|e| Ok(is_local(e)))? { TreeNodeRecursion::Stop } else { TreeNodeRecursion::Continue })
    });
    matches!(visited, Ok(TreeNodeRecursion::Continue))
}
