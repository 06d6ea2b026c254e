//! The sizes of sets of relations, and the cost of joining two sets. The unit of cost is one probe of a small hash table.

use datafusion::common::{DFSchema, HashMap};
use datafusion::logical_expr::{BinaryExpr, Expr, Join, Operator};

use super::graph::{Condition, Graph, Set, is_subset, list_members};
use crate::estimate::distribution::{Distribution, combine_equalities, estimate_equality, find_overlap};
use crate::estimate::{Estimate, ROWS_MAX, estimate_fanout, estimate_value_width, guess_selectivity};

/// Inserting a row into a hash table.
const INSERT_COST: f64 = 4.0;
/// Copying so many bytes costs one unit.
const BYTES_PER_UNIT: f64 = 16.0;
/// Probes of a larger hash table miss the processor's caches.
const CACHED_ROWS: f64 = 32_768.0;
/// The assumed size of the keys in a row.
const KEY_BYTES: f64 = 8.0;
/// A class restricts a relation to a range if it leaves less than this share of it.
const NARROW_SHARE: f64 = 0.1;

/// The number and width of rows.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Size {
    pub(crate) rows: f64,
    pub(crate) width: f64,
}

impl Size {
    /// The cost of building a hash table of the rows.
    pub(crate) fn build_cost(self) -> f64 {
        self.rows * (INSERT_COST + self.width / BYTES_PER_UNIT)
    }
}

/// How two sets of relations are joined.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Link {
    /// By hash keys.
    Keys,
    /// By other conditions, which are checked for every pair of rows.
    Condition,
    /// By a cross product.
    None,
}

/// Factors are stored as logarithms: their products can leave the range of a float.
pub(super) struct CostModel<'g> {
    pub(super) graph: &'g Graph,
    rows: Vec<f64>,
    /// For each relation, the factor by which it multiplies the rows of a set.
    factors: Vec<f64>,
    widths: Vec<f64>,
    /// For each member of each class.
    distributions: Vec<Vec<Distribution>>,
    /// For each condition.
    selectivities: Vec<f64>,
    /// For each relation, earlier ones with which it shares several classes, and the factor that corrects for their correlation.
    corrections: Vec<Vec<(Set, f64)>>,
    /// The relations that have a nearly unique member in some class.
    dimensions: Set,
    class_factors: HashMap<(usize, Set), ClassFactor>,
}

/// What the equality of some members of a class does to the size of a set.
struct ClassFactor {
    selectivity: f64,
    /// The dimensions that it restricts to a narrow range, and the shares of them that remain.
    ranges: Vec<(usize, f64)>,
}

impl<'g> CostModel<'g> {
    pub(super) fn new(graph: &'g Graph, estimates: &[Estimate<'_>], output: &DFSchema) -> Self {
        let merge = |set: Set| {
            let inputs = list_members(set).map(|n| &estimates[n]);
            Estimate::merge(inputs.clone(), inputs.map(|input| input.unfiltered_rows).fold(1.0, f64::max))
        };
        let factor = |(n, estimate): (usize, &Estimate<'_>)| match &graph.relations[n].dependency {
            Some((join, needs)) => estimate_fanout(join, &merge(*needs), estimate).ln(),
            None => estimate.rows.ln(),
        };
        let selectivity = |condition: &Condition| {
            let input = merge(condition.needs);
            match find_key(condition) {
                Some((left, right)) => estimate_equality([input.describe_key(left), input.describe_key(right)].iter()),
                None => guess_selectivity(&condition.expr, &input),
            }
        };
        let mut widths = vec![0.0; estimates.len()];
        for (column, field) in output.columns().iter().zip(output.fields()) {
            widths[graph.owners[column]] += estimate_value_width(field.data_type());
        }
        let distributions = graph.classes.iter().map(|class| {
            class.members.iter().map(|(relation, expr)| estimates[*relation].describe_key(expr)).collect()
        });
        let mut model = CostModel {
            graph,
            rows: estimates.iter().map(|estimate| estimate.rows).collect(),
            factors: estimates.iter().enumerate().map(factor).collect(),
            widths,
            distributions: distributions.collect(),
            selectivities: graph.conditions.iter().map(|condition| selectivity(condition).ln()).collect(),
            corrections: Vec::new(),
            dimensions: 0,
            class_factors: HashMap::new(),
        };
        let members = graph.classes.iter().flat_map(|class| &class.members).zip(model.distributions.iter().flatten());
        let unique =
            members.filter(|((relation, _), found)| 2.0 * found.domain >= estimates[*relation].unfiltered_rows);
        model.dimensions = unique.fold(0, |set, ((relation, _), _)| set | 1 << relation);
        model.corrections = (0..estimates.len()).map(|n| model.find_corrections(n, estimates)).collect();
        model
    }

    fn find_corrections(&mut self, relation: usize, estimates: &[Estimate<'_>]) -> Vec<(Set, f64)> {
        let (graph, mut corrections) = (self.graph, Vec::new());
        for other in 0..relation {
            let pair = 1 << relation | 1 << other;
            let shared = (0..graph.classes.len()).filter(|class| is_subset(pair, graph.classes[*class].relations));
            let each = shared.map(|class| self.estimate_class(class, pair).selectivity.exp()).collect::<Vec<_>>();
            if each.len() > 1 {
                let combined =
                    combine_equalities(&each, estimates[relation].unfiltered_rows, estimates[other].unfiltered_rows);
                corrections.push((1 << other, combined.ln() - each.iter().map(|one| one.ln()).sum::<f64>()));
            }
        }
        corrections
    }

    fn estimate_class(&mut self, class: usize, set: Set) -> &ClassFactor {
        let members = self.graph.classes[class].members.iter().map(|(relation, _)| *relation);
        let members = members.zip(&self.distributions[class]).filter(|(relation, _)| set & 1 << relation != 0);
        self.class_factors.entry((class, set)).or_insert_with(|| {
            let columns = members.clone().map(|(_, column)| column);
            let overlap = find_overlap(columns.clone());
            let dimensions = members.filter(|(relation, _)| self.dimensions & 1 << relation != 0);
            let shares = dimensions.filter_map(|(relation, column)| Some((relation, column.share_within(overlap?))));
            let ranges = shares.filter(|(_, share)| *share < NARROW_SHARE).map(|(n, share)| (n, share.ln())).collect();
            ClassFactor { selectivity: estimate_equality(columns).ln(), ranges }
        })
    }

    /// The size of the join of a set, which does not depend on the order.
    pub(super) fn estimate_size(&mut self, set: Set) -> Size {
        let width = KEY_BYTES + list_members(set).map(|n| self.widths[n]).sum::<f64>();
        if set.is_power_of_two() {
            return Size { rows: self.rows[set.trailing_zeros() as usize], width };
        }
        let (graph, mut rows) = (self.graph, 0.0);
        for relation in list_members(set) {
            let corrections = self.corrections[relation].iter().filter(|(other, _)| set & other != 0);
            rows += self.factors[relation] + corrections.map(|(_, factor)| *factor).fold(0.0, f64::max);
        }
        // Ranges of several columns of a dimension, such as its days and weeks, tend to coincide: only the narrowest counts.
        let mut narrowest = [0.0_f64; Set::BITS as usize];
        for (number, class) in graph.classes.iter().enumerate() {
            if (class.relations & set).count_ones() > 1 {
                let factor = self.estimate_class(number, class.relations & set);
                rows += factor.selectivity;
                for (relation, share) in &factor.ranges {
                    rows -= narrowest[*relation].max(*share);
                    narrowest[*relation] = narrowest[*relation].min(*share);
                }
            }
        }
        let conditions = graph.conditions.iter().zip(&self.selectivities);
        rows += conditions.filter(|(condition, _)| is_subset(condition.needs, set)).map(|(_, s)| s).sum::<f64>();
        Size { rows: rows.exp().clamp(1.0, ROWS_MAX), width }
    }

    /// Returns `None` if the sets cannot be joined, because a dependent relation lacks what it needs.
    pub(super) fn find_link(&self, a: Set, b: Set) -> Option<Link> {
        let graph = self.graph;
        let attach = |(join, needs): &(Join, Set), other: Set| {
            is_subset(*needs, other).then_some(if join.on.is_empty() { Link::Condition } else { Link::Keys })
        };
        match (graph.find_dependency(a), graph.find_dependency(b)) {
            (Some(_), Some(_)) => return None,
            (Some(dependency), None) => return attach(dependency, b),
            (None, Some(dependency)) => return attach(dependency, a),
            (None, None) => {}
        }
        if graph.classes.iter().any(|class| class.relations & a != 0 && class.relations & b != 0) {
            return Some(Link::Keys);
        }
        let mut link = Link::None;
        for condition in &graph.conditions {
            if is_subset(condition.needs, a | b) && condition.needs & a != 0 && condition.needs & b != 0 {
                let is_key = match condition.operands {
                    Some((l, r)) => (is_subset(l, a) && is_subset(r, b)) || (is_subset(l, b) && is_subset(r, a)),
                    None => condition.needs.count_ones() == 2 && find_key(condition).is_some(),
                };
                if is_key {
                    return Some(Link::Keys);
                }
                link = Link::Condition;
            }
        }
        Some(link)
    }
}

/// The operands of an equality that can be a hash key. `IS NOT DISTINCT FROM` becomes one during physical planning.
fn find_key(condition: &Condition) -> Option<(&Expr, &Expr)> {
    let Expr::BinaryExpr(BinaryExpr { left, op, right }) = &condition.expr else { return None };
    let is_null_safe = *op == Operator::IsNotDistinctFrom && left.any_column_refs() && right.any_column_refs();
    (condition.operands.is_some() || is_null_safe).then_some((left, right))
}

/// The cost of one join, without that of its inputs.
pub(super) fn estimate_cost(a: Size, b: Size, link: Link, output: Size) -> f64 {
    let (build, probe) = if a.build_cost() <= b.build_cost() { (a, b) } else { (b, a) };
    let matching = match link {
        Link::Keys => probe.rows * estimate_lookup_cost(build.rows),
        Link::Condition | Link::None => probe.rows * build.rows,
    };
    build.build_cost() + matching + estimate_output_cost(output)
}

/// The part of a join's cost that is proportional to the rows of one input.
pub(super) fn estimate_probe_cost(input: Size, output: Size) -> f64 {
    input.rows + estimate_output_cost(output)
}

/// The cost of grouping so many rows. The width of `groups` is that of the keys.
pub(super) fn estimate_grouping_cost(rows: f64, groups: Size) -> f64 {
    rows * estimate_lookup_cost(groups.rows) * (1.0 + groups.width / BYTES_PER_UNIT) + groups.build_cost()
}

fn estimate_lookup_cost(table_rows: f64) -> f64 {
    1.0 + (table_rows / CACHED_ROWS).max(1.0).log2() / 2.0
}

fn estimate_output_cost(output: Size) -> f64 {
    output.rows * (1.0 + output.width / BYTES_PER_UNIT)
}
