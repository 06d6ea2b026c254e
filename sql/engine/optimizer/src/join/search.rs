//! Finds a cheap join tree: greedily until few inputs are left, and then by dynamic programming over their subsets.

use std::rc::Rc;

use super::cost::{CostModel, Link, Size, estimate_cost};
use super::graph::{Set, list_members};

/// The exhaustive search takes up to 3 to the power of this many steps.
const EXHAUSTIVE_INPUTS_MAX: usize = 10;

/// A relation, or a join of two trees.
pub(super) struct Tree {
    pub(super) set: Set,
    pub(super) size: Size,
    pub(super) inputs: Option<(Rc<Tree>, Rc<Tree>)>,
}

pub(super) fn find_tree(model: &mut CostModel<'_>) -> Option<Rc<Tree>> {
    let count = model.graph.relations.len();
    let leaf = |n: usize| Rc::new(Tree { set: 1 << n, size: model.estimate_size(1 << n), inputs: None });
    let mut trees = (0..count).map(leaf).collect::<Vec<_>>();
    while trees.len() > EXHAUSTIVE_INPUTS_MAX {
        join_best_pair(model, &mut trees)?;
    }
    search_subsets(model, &trees, false).or_else(|| search_subsets(model, &trees, true))
}

/// Joins the two trees whose output is smallest in relation to their input, so that selective joins come first.
fn join_best_pair(model: &mut CostModel<'_>, trees: &mut Vec<Rc<Tree>>) -> Option<()> {
    let mut best: Option<((bool, f64), usize, usize, Size)> = None;
    for (j, b) in trees.iter().enumerate() {
        for (i, a) in trees[..j].iter().enumerate() {
            let Some(link) = model.find_link(a.set, b.set) else { continue };
            let lacks_keys = link != Link::Keys;
            if lacks_keys && best.is_some_and(|((best_lacks_keys, _), ..)| !best_lacks_keys) {
                continue;
            }
            let size = model.estimate_size(a.set | b.set);
            let rank = match lacks_keys {
                true => (true, estimate_cost(a.size, b.size, link, size)),
                false => (false, size.rows / (a.size.rows + b.size.rows)),
            };
            if best.is_none_or(|(lowest, ..)| rank < lowest) {
                best = Some((rank, i, j, size));
            }
        }
    }
    let (_, i, j, size) = best?;
    let (a, b) = (trees[i].clone(), trees.remove(j));
    trees[i] = Rc::new(Tree { set: a.set | b.set, size, inputs: Some((a, b)) });
    Some(())
}

/// The cheapest known way to join a subset of the inputs.
#[derive(Clone, Copy)]
struct Choice {
    set: Set,
    size: Size,
    cost: f64,
    /// The subset that is one side of the join; 0 for a single input.
    side: usize,
}

fn search_subsets(model: &mut CostModel<'_>, inputs: &[Rc<Tree>], allows_products: bool) -> Option<Rc<Tree>> {
    let mut best: Vec<Option<Choice>> = vec![None; 1 << inputs.len()];
    for (n, input) in inputs.iter().enumerate() {
        best[1 << n] = Some(Choice { set: input.set, size: input.size, cost: 0.0, side: 0 });
    }
    for subset in 3..best.len() {
        // Leaving the lowest input out of `side` visits each split once.
        let rest = subset & (subset - 1);
        for side in std::iter::successors(Some(rest), |side| Some(side.checked_sub(1)? & rest)) {
            let (Some(a), Some(b)) = (&best[side], &best[subset ^ side]) else { continue };
            let link = model.find_link(a.set, b.set).filter(|link| allows_products || *link != Link::None);
            let Some(link) = link else { continue };
            let set = a.set | b.set;
            let size = best[subset].map_or_else(|| model.estimate_size(set), |known| known.size);
            let cost = a.cost + b.cost + estimate_cost(a.size, b.size, link, size);
            if best[subset].is_none_or(|known| cost < known.cost) {
                best[subset] = Some(Choice { set, size, cost, side });
            }
        }
    }
    assemble_tree(&best, inputs, best.len() - 1)
}

fn assemble_tree(best: &[Option<Choice>], inputs: &[Rc<Tree>], subset: usize) -> Option<Rc<Tree>> {
    let Choice { set, size, side, .. } = best[subset]?;
    if side == 0 {
        return list_members(subset as Set).next().map(|n| inputs[n].clone());
    }
    let sides = (assemble_tree(best, inputs, subset ^ side)?, assemble_tree(best, inputs, side)?);
    Some(Rc::new(Tree { set, size, inputs: Some(sides) }))
}

#[cfg(test)]
mod tests;
