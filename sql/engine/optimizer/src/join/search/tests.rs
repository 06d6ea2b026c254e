//! The search for a join order, on random graphs of inner and left joins.

use arrow::datatypes::{DataType, Field, Schema};
use datafusion::common::JoinType;
use datafusion::logical_expr::{LogicalPlan, table_scan};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::Index;

use super::{Tree, find_tree};
use crate::estimate::Estimate;
use crate::join::cost::{CostModel, Link, estimate_cost};
use crate::join::graph::{Graph, Set, is_subset};

/// An earlier table, whether its second column is the key, and whether it is a left join.
type Edge = (Index, bool, bool);

fn build_plan(edges: &[Edge]) -> LogicalPlan {
    let schema = Schema::new(Vec::from(["a", "b"].map(|name| Field::new(name, DataType::Int64, true))));
    let scan = |n: usize| table_scan(Some(format!("t{n}")), &schema, None).unwrap();
    let joined = edges.iter().zip(1..).fold(scan(0), |plan, ((other, is_second, is_left), n)| {
        let key = format!("t{}.{}", other.index(n), if *is_second { "b" } else { "a" });
        let kind = if *is_left { JoinType::Left } else { JoinType::Inner };
        plan.join(scan(n).build().unwrap(), kind, (vec![key], vec![format!("t{n}.a")]), None).unwrap()
    });
    joined.build().unwrap()
}

/// Calls `check` with the model, the set of all relations, and the cost of the tree that the search finds.
fn search(edges: &[Edge], magnitudes: &[f64], check: impl FnOnce(&mut CostModel<'_>, Set, f64)) {
    let plan = build_plan(edges);
    let graph = Graph::flatten(&plan).unwrap();
    let rows = magnitudes[..graph.relations.len()].iter().map(|power| Estimate::with_rows(10_f64.powf(*power)));
    let mut model = CostModel::new(&graph, &Vec::from_iter(rows), plan.schema());
    let tree = find_tree(&mut model).unwrap();
    assert_eq!(tree.set, (1 << graph.relations.len()) - 1);
    let cost = measure_tree(&model, &tree);
    check(&mut model, tree.set, cost);
}

/// Also asserts that each relation occurs once, and after those that it needs.
fn measure_tree(model: &CostModel<'_>, tree: &Tree) -> f64 {
    let Some((a, b)) = &tree.inputs else {
        assert!(tree.set.is_power_of_two());
        return 0.0;
    };
    assert_eq!((a.set & b.set, a.set | b.set), (0, tree.set));
    for (own, other) in [(a, b), (b, a)] {
        assert!(model.graph.find_dependency(own.set).is_none_or(|(_, needs)| is_subset(*needs, other.set)));
    }
    assert_eq!(model.find_link(a.set, b.set), Some(Link::Keys), "a connected graph needs no product");
    measure_tree(model, a) + measure_tree(model, b) + estimate_cost(a.size, b.size, Link::Keys, tree.size)
}

/// Tries every tree without products.
fn find_lowest_cost(model: &mut CostModel<'_>, set: Set) -> f64 {
    let mut lowest = if set.is_power_of_two() { 0.0 } else { f64::INFINITY };
    for a in (1..set).filter(|a| is_subset(*a, set) && *a < set ^ a) {
        let b = set ^ a;
        if model.find_link(a, b) == Some(Link::Keys) {
            let own =
                estimate_cost(model.estimate_size(a), model.estimate_size(b), Link::Keys, model.estimate_size(set));
            lowest = lowest.min(own + find_lowest_cost(model, a) + find_lowest_cost(model, b));
        }
    }
    lowest
}

proptest! {
    #[test]
    fn a_small_graph_gets_its_cheapest_tree(edges in vec(any::<Edge>(), 1..6), magnitudes in vec(0.0..9.0, 6)) {
        search(&edges, &magnitudes, |model, all, cost| {
            let lowest = find_lowest_cost(model, all);
            assert!((cost / lowest - 1.0).abs() < 1e-9, "{cost} is not {lowest}");
        });
    }

    #[test]
    fn a_large_graph_gets_a_valid_tree(edges in vec(any::<Edge>(), 10..20), magnitudes in vec(0.0..30.0, 20)) {
        search(&edges, &magnitudes, |_, _, cost| assert!(cost.is_finite() && cost > 0.0, "{cost}"));
    }
}
