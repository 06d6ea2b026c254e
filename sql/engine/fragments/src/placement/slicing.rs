//! Follows the keys of slices through a plan: down to the scans that could be sliced, and up to the operators that gain from it.

use datafusion::logical_expr::{Expr, Join, JoinType, LogicalPlan};
use sightline_optimizer::NodeSize;

use super::join::can_split;
use super::keys::find_position;
use super::{Candidate, Candidates, list_partition_keys};
use crate::slices::Reading;

/// For each input of a node, the positions of the columns that it or a later operator joins or groups by.
pub(super) fn list_wanted_keys(node: &LogicalPlan, wanted: &[usize]) -> Vec<Vec<usize>> {
    let mut lists = vec![Vec::new(); node.inputs().len()];
    let find_positions = |keys: &[Expr], input: &LogicalPlan| {
        keys.iter().filter_map(|key| find_position(key, input.schema())).collect::<Vec<_>>()
    };
    match node {
        LogicalPlan::Join(join) => (lists[0], lists[1]) = list_column_pairs(join).map(<(_, _)>::from).unzip(),
        LogicalPlan::Aggregate(aggregate) => lists[0] = find_positions(&aggregate.group_expr, &aggregate.input),
        LogicalPlan::Window(window) => lists[0] = find_positions(&list_partition_keys(window), &window.input),
        _ => {}
    }
    for (input, position) in wanted.iter().filter_map(|&position| trace_column(node, position)) {
        lists[input].push(position);
    }
    for list in &mut lists {
        list.sort_unstable();
        list.dedup();
    }
    lists
}

/// The positions of the columns by which the output of a node is sliced.
pub(super) fn follow_slices(node: &LogicalPlan, inputs: &[Candidate]) -> Vec<usize> {
    if inputs.iter().all(|input| input.sliced_by.is_empty()) {
        return Vec::new();
    }
    let is_sliced = |input: usize, position: usize| inputs[input].sliced_by.contains(&position);
    let stays_sliced = |(input, position): (usize, usize)| match node {
        LogicalPlan::Join(join) if join.join_type == JoinType::Inner => {
            let is_partner = |pair: [usize; 2]| pair[input] == position && is_sliced(1 - input, pair[1 - input]);
            is_sliced(input, position) || list_column_pairs(join).any(is_partner)
        }
        // The columns of another side may be NULL on any node.
        LogicalPlan::Join(join) => can_split(join.join_type, input) && is_sliced(input, position),
        _ => is_sliced(input, position),
    };
    (0..node.schema().fields().len()).filter(|&n| trace_column(node, n).is_some_and(stays_sliced)).collect()
}

/// Returns the cheapest candidate, and for each wanted key that it lacks the cheapest one that is sliced by it.
pub(super) fn choose_spread(mut all: Vec<Candidate>, wanted: &[usize]) -> (Option<Candidate>, Vec<Candidate>) {
    all.sort_by(|a, b| a.cost.total_cmp(&b.cost));
    let mut missing = wanted.to_vec();
    let mut chosen = all.into_iter().enumerate().filter_map(|(rank, candidate)| {
        let found = missing.extract_if(.., |key| candidate.sliced_by.contains(key)).count();
        (rank == 0 || found > 0).then_some(candidate)
    });
    (chosen.next(), chosen.collect())
}

/// The pairs of inputs that are sliced by the two columns of an equality. The smaller one takes the cuts of the larger.
pub(super) fn align_slices(join: &Join, size: &NodeSize, inputs: &[Candidates]) -> Vec<Vec<Candidate>> {
    let larger = usize::from(size.inputs[0].rows < size.inputs[1].rows);
    let align = |pair: [usize; 2]| {
        let find_side = |n: usize| inputs[n].list_spread().find(|side| side.sliced_by.contains(&pair[n])).cloned();
        let mut sides = vec![find_side(0)?, find_side(1)?];
        let shared = sides[larger].readings.iter().find_map(|reading| match reading {
            Reading::Slices { cuts, .. } => Some(cuts.clone()),
            Reading::Shares | Reading::Whole => None,
        })?;
        for reading in &mut sides[1 - larger].readings {
            if let Reading::Slices { cuts, .. } = reading {
                cuts.clone_from(&shared);
            }
        }
        Some(sides)
    };
    list_column_pairs(join).filter_map(align).collect()
}

/// The positions in each input of the keys that are columns of one type.
fn list_column_pairs(join: &Join) -> impl Iterator<Item = [usize; 2]> {
    let (left, right) = (join.left.schema(), join.right.schema());
    // With NOT IN, one NULL concerns all rows.
    let keys = join.on.iter().filter(|_| !join.null_aware);
    let pairs = keys.filter_map(|(a, b)| Some([find_position(a, left)?, find_position(b, right)?]));
    pairs.filter(|&[a, b]| left.field(a).data_type() == right.field(b).data_type())
}

/// The input and the position in it of a column that a node passes on unchanged.
pub(super) fn trace_column(node: &LogicalPlan, position: usize) -> Option<(usize, usize)> {
    let pass = |input: usize, plan: &LogicalPlan, at: usize| (at < plan.schema().fields().len()).then_some((input, at));
    match node {
        LogicalPlan::Projection(list) => Some((0, find_position(list.expr.get(position)?, list.input.schema())?)),
        // Grouping sets are one expression, and no column.
        LogicalPlan::Aggregate(aggregate) => {
            Some((0, find_position(aggregate.group_expr.get(position)?, aggregate.input.schema())?))
        }
        LogicalPlan::Join(join) => match join.join_type {
            JoinType::LeftSemi | JoinType::LeftAnti | JoinType::LeftMark => pass(0, &join.left, position),
            JoinType::RightSemi | JoinType::RightAnti | JoinType::RightMark => pass(1, &join.right, position),
            JoinType::Inner | JoinType::Left | JoinType::Right | JoinType::Full => pass(0, &join.left, position)
                .or_else(|| pass(1, &join.right, position - join.left.schema().fields().len())),
        },
        LogicalPlan::Filter(_) | LogicalPlan::SubqueryAlias(_) | LogicalPlan::Window(_) | LogicalPlan::Extension(_) => {
            let [input] = node.inputs()[..] else { return None };
            pass(0, input, position)
        }
        _ => None,
    }
}
