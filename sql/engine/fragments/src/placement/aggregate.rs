//! Spreads an aggregate: its partial states are gathered or shuffled, or the rows of each group are brought together first.

use datafusion::common::Result;
use datafusion::logical_expr::{Aggregate, Expr, LogicalPlan};
use sightline_optimizer::NodeSize;

use super::cost::{keeps_rows, price_aggregate, strip_aliases};
use super::keys::find_hashable_type;
use super::{Candidate, Placer, Traffic, combine, combine_streaming};
use crate::stage::Exchange;

impl Placer<'_> {
    pub(super) fn spread_aggregate(
        &self,
        node: &LogicalPlan,
        aggregate: &Aggregate,
        size: &NodeSize,
        input: Candidate,
    ) -> Result<Vec<Candidate>> {
        let (nodes, input_size, mut found) = (self.nodes as f64, &size.inputs[0], Vec::new());
        let has_sets = matches!(aggregate.group_expr[..], [Expr::GroupingSet(_)]);
        let keys = if has_sets { &[][..] } else { &aggregate.group_expr };
        if let Some(colocated) = self.colocate(input.clone(), keys, input_size) {
            let work = price_aggregate(aggregate, input_size.rows, size.rows) / nodes;
            found.push(combine_streaming(node, colocated, work)?);
        }
        if !self.can_merge(aggregate) {
            return Ok(found);
        }
        let rows = input_size.rows / nodes;
        let groups = size.rows.min(rows);
        let partial = combine(node, vec![input], price_aggregate(aggregate, rows, groups), true)?;
        let (merged_rows, kept_width) = if keeps_rows(aggregate) {
            (input_size.rows, input_size.width * rows / groups)
        } else {
            (groups * nodes, 0.0)
        };
        let traffic = Traffic { rows: groups * nodes, width: size.width + kept_width, is_partial: true };
        let merging = price_aggregate(aggregate, merged_rows, size.rows);
        let columns = aggregate.schema.columns().into_iter().take(keys.len()).map(Expr::Column);
        let columns = columns.filter(|key| find_hashable_type(key, &aggregate.schema).is_some()).collect::<Vec<_>>();
        let shuffle = (!columns.is_empty()).then_some((Exchange::Shuffle(columns), merging / nodes));
        for (exchange, work) in shuffle.into_iter().chain([(Exchange::Gather, merging)]) {
            let merged = self.add_exchange(partial.clone(), exchange, traffic);
            found.push(Candidate { cost: merged.cost + work, ..merged });
        }
        Ok(found)
    }

    /// Merging ordered states needs sorted inputs, and floats round as on one node only if one node adds them all.
    fn can_merge(&self, aggregate: &Aggregate) -> bool {
        let is_unordered =
            |expr| matches!(strip_aliases(expr), Expr::AggregateFunction(call) if call.params.order_by.is_empty());
        let mut results = aggregate.schema.fields().iter().rev().take(aggregate.aggr_expr.len());
        aggregate.aggr_expr.iter().all(is_unordered)
            && !(self.is_ordered && results.any(|field| field.data_type().is_floating()))
    }
}

/// Whether it only asks for counts and extremes of a whole table, which need no scan.
pub(super) fn is_answered_by_statistics(aggregate: &Aggregate) -> bool {
    let mut input = aggregate.input.as_ref();
    while let LogicalPlan::SubqueryAlias(alias) = input {
        input = &alias.input;
    }
    let is_known = |call: &Expr| match strip_aliases(call) {
        Expr::AggregateFunction(call) => {
            ["count", "min", "max"].contains(&call.func.name())
                && !call.params.distinct
                && call.params.filter.is_none()
                && matches!(call.params.args[..], [Expr::Column(_) | Expr::Literal(..)])
        }
        _ => false,
    };
    aggregate.group_expr.is_empty()
        && matches!(input, LogicalPlan::TableScan(_))
        && aggregate.aggr_expr.iter().all(is_known)
}
