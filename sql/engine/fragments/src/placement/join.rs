//! Spreads a join: every node gets all of one input, or both are shuffled or sliced by their keys.

use std::sync::Arc;

use datafusion::common::Result;
use datafusion::execution::memory_pool::MemoryLimit;
use datafusion::logical_expr::{Expr, Join, JoinType, LogicalPlan};
use sightline_optimizer::{NodeSize, SizeHint};

use super::cost::{estimate_index_bytes, price_join, strip_aliases};
use super::keys::{find_hashable_type, match_keys};
use super::slicing::align_slices;
use super::{Candidate, Candidates, Placer, combine, find_cheapest};
use crate::codec::plan::check_columns;
use crate::stage::{Exchange, find_extension, wrap_extension};

/// The share of a statement's memory that one index may take. A broadcast input is held twice.
const INDEX_SHARE_MAX: f64 = 0.5;
/// A join whose index does not fit fails, so almost any other plan is better.
const OVERFLOW_FACTOR: f64 = 100.0;

impl Placer<'_> {
    pub(super) fn spread_join(
        &self,
        node: &LogicalPlan,
        join: &Join,
        size: &NodeSize,
        inputs: &[Candidates],
    ) -> Result<Vec<Candidate>> {
        if node.inputs().into_iter().any(|input| is_sorted(input) || check_columns(input.schema()).is_err()) {
            return Ok(Vec::new());
        }
        let (nodes, mut found) = (self.nodes as f64, Vec::new());
        let rows = [size.inputs[0].rows, size.inputs[1].rows];
        for (kept, sent) in [(0, 1), (1, 0)] {
            if !can_split(join.join_type, kept) || inputs[kept].spread.is_none() {
                continue;
            }
            let fits = 2.0 * estimate_index_bytes(rows[sent], &size.inputs[sent]) <= self.find_index_limit();
            let sends = inputs[sent].list().filter(|_| fits);
            let sends = sends.map(|input| self.send_input(input, Exchange::Broadcast, &size.inputs[sent]));
            let repeated = inputs[sent].whole.clone().map(|whole| Candidate { is_spread: true, ..whole });
            let mut local_rows = rows;
            local_rows[kept] /= nodes;
            for complete in find_cheapest(sends).into_iter().chain(repeated) {
                for spread in inputs[kept].list_spread() {
                    let mut sides = vec![self.divide_hint(spread.clone())];
                    sides.insert(sent, complete.clone());
                    found.push(self.combine_join(node, join, size, sides, local_rows)?);
                }
            }
        }
        for sides in self.shuffle_inputs(join, size, inputs).into_iter().chain(align_slices(join, size, inputs)) {
            let sides = sides.into_iter().map(|side| self.divide_hint(side)).collect();
            found.push(self.combine_join(node, join, size, sides, rows.map(|rows| rows / nodes))?);
        }
        Ok(found)
    }

    /// Returns the join whose larger input has no exchange, and the one of the cheapest inputs.
    pub(super) fn join_at_home(
        &self,
        node: &LogicalPlan,
        join: &Join,
        size: &NodeSize,
        inputs: &[Candidates],
    ) -> Result<[Candidate; 2]> {
        let rows = [size.inputs[0].rows, size.inputs[1].rows];
        let cheapest = inputs.iter().map(|input| input.home.clone()).collect::<Vec<_>>();
        let (mut direct, probe) = (cheapest.clone(), choose_probe(rows));
        direct[probe] = inputs[probe].direct.clone();
        Ok([self.combine_join(node, join, size, direct, rows)?, self.combine_join(node, join, size, cheapest, rows)?])
    }

    /// `rows` are those of each side on one node.
    pub(super) fn combine_join(
        &self,
        node: &LogicalPlan,
        join: &Join,
        size: &NodeSize,
        sides: Vec<Candidate>,
        rows: [f64; 2],
    ) -> Result<Candidate> {
        let (probe, is_spread) = (choose_probe(rows), sides[0].is_spread);
        let (build, filterable) = (1 - probe, sides[probe].filterable);
        let passed = if filterable.is_some() && drops_unmatched(join, probe) { size.matched[probe] } else { 1.0 };
        let output_rows = if is_spread { size.rows / self.nodes as f64 } else { size.rows };
        let work = price_join(join, rows[build], rows[probe], passed, output_rows);
        let overflows = estimate_index_bytes(rows[build], &size.inputs[build]) > self.find_index_limit();
        let saved = filterable.unwrap_or(0.0) * (1.0 - passed);
        let cost = if overflows { work * OVERFLOW_FACTOR } else { work } - saved;
        let filterable =
            filterable.map(|below| below - saved + work - price_join(join, rows[build], rows[probe], 0.0, 0.0));
        Ok(Candidate { filterable, keys: follow_join_keys(join, &sides), ..combine(node, sides, cost, is_spread)? })
    }

    /// The ways to bring rows with equal keys to one node. An input that is shuffled by some of the keys may stay.
    fn shuffle_inputs(&self, join: &Join, size: &NodeSize, inputs: &[Candidates]) -> Vec<Vec<Candidate>> {
        let is_hashable = |(left, right): &&(Expr, Expr)| {
            let left = find_hashable_type(left, join.left.schema());
            left.is_some() && left == find_hashable_type(right, join.right.schema())
        };
        // With NOT IN, one NULL concerns all rows.
        let pairs = join.on.iter().filter(is_hashable).filter(|_| !join.null_aware);
        let (left, right): (Vec<_>, Vec<_>) =
            pairs.map(|(left, right)| (strip_aliases(left).clone(), strip_aliases(right).clone())).unzip();
        let keys = [left, right];
        let reached = [0, 1].map(|side| inputs[side].spread.as_ref().and_then(|input| match_keys(input, &keys[side])));
        let all = Some((0..keys[0].len()).collect::<Vec<_>>()).filter(|all| !all.is_empty());
        let shuffle_side = |side: usize, chosen: &Vec<usize>| {
            if reached[side].as_ref() == Some(chosen) {
                return inputs[side].spread.clone();
            }
            let exchange = Exchange::Shuffle(chosen.iter().map(|&n| keys[side][n].clone()).collect());
            find_cheapest(inputs[side].list().map(|input| self.send_input(input, exchange.clone(), &size.inputs[side])))
        };
        let choices = reached.iter().chain([&all]).flatten();
        choices.filter_map(|chosen| [0, 1].into_iter().map(|side| shuffle_side(side, chosen)).collect()).collect()
    }

    /// The optimizer's hint stays below the join, which chooses its build side by it.
    fn send_input(&self, input: &Candidate, exchange: Exchange, size: &NodeSize) -> Candidate {
        let mut sent = self.add_exchange(input.clone(), exchange, size.into());
        if let Some(SizeHint { rows, bytes, .. }) = find_extension(&input.plan) {
            sent.plan = wrap_extension(SizeHint { rows: *rows, bytes: *bytes, input: Arc::new(sent.plan) });
        }
        sent
    }

    /// Makes the hint of an input describe one node's share of it.
    fn divide_hint(&self, mut side: Candidate) -> Candidate {
        if let Some(SizeHint { rows, bytes, input }) = find_extension(&side.plan) {
            let (rows, bytes) = (rows.div_ceil(self.nodes), bytes.div_ceil(self.nodes));
            side.plan = wrap_extension(SizeHint { rows, bytes, input: input.clone() });
        }
        side
    }

    /// The most bytes that one index should take on a node.
    fn find_index_limit(&self) -> f64 {
        match self.ctx.memory.pool().memory_limit() {
            MemoryLimit::Finite(bytes) => bytes as f64 * INDEX_SHARE_MAX,
            MemoryLimit::Infinite | MemoryLimit::Unknown => f64::INFINITY,
        }
    }
}

fn choose_probe(rows: [f64; 2]) -> usize {
    usize::from(rows[0] <= rows[1])
}

/// Whether the rows of a side that have no partner can be dropped before the join.
fn drops_unmatched(join: &Join, side: usize) -> bool {
    match join.join_type {
        _ if join.on.is_empty() || join.null_aware => false,
        JoinType::Inner | JoinType::LeftSemi | JoinType::RightSemi => true,
        kind => can_split(kind, 1 - side),
    }
}

/// Whether an input is a subquery that is sorted for no limit. A join on one node can keep that order.
fn is_sorted(mut input: &LogicalPlan) -> bool {
    loop {
        match (input, &input.inputs()[..]) {
            (LogicalPlan::Sort(sort), _) => return sort.fetch.is_none(),
            (LogicalPlan::Aggregate(_), _) => return false,
            (_, [only]) => input = only,
            _ => return false,
        }
    }
}

/// Whether each output row derives from exactly one row of this side, whatever its other rows are.
pub(super) fn can_split(kind: JoinType, side: usize) -> bool {
    match kind {
        JoinType::Inner => true,
        JoinType::Left | JoinType::LeftSemi | JoinType::LeftAnti | JoinType::LeftMark => side == 0,
        JoinType::Right | JoinType::RightSemi | JoinType::RightAnti | JoinType::RightMark => side == 1,
        JoinType::Full => false,
    }
}

/// The positions in the output of the columns by which an input was shuffled.
fn follow_join_keys(join: &Join, sides: &[Candidate]) -> Vec<usize> {
    let has_both = matches!(join.join_type, JoinType::Inner | JoinType::Right);
    let offsets = [0, if has_both { join.left.schema().fields().len() } else { 0 }];
    // The columns of another side may be NULL on any node.
    let side = (0..2).find(|&side| can_split(join.join_type, side) && !sides[side].keys.is_empty());
    side.map(|side| sides[side].keys.iter().map(|key| key + offsets[side]).collect()).unwrap_or_default()
}
