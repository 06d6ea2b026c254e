//! Turns a join tree back into a plan. Each join gets the conditions that it is the first to cover, and returns only the
//! columns that are needed above it.

use std::collections::BTreeMap;
use std::sync::Arc;

use datafusion::common::{Column, HashSet, JoinConstraint, JoinType, NullEquality, Result};
use datafusion::logical_expr::utils::conjunction;
use datafusion::logical_expr::{BinaryExpr, Expr, Filter, Join, LogicalPlan, Operator, Projection};
use sightline_passes::fallible::is_partial;
use sightline_passes::walk::Walk;

use super::graph::{Class, Condition, Graph, Set, is_subset};
use super::search::Tree;
use super::size_hint::add_size_hints;

pub(super) struct PlanBuilder<'g> {
    graph: &'g Graph,
    /// The columns that the whole join returns.
    output: Vec<Column>,
    /// A subtree whose plan is given.
    pub(super) replacement: Option<(Set, Arc<LogicalPlan>)>,
}

impl<'g> PlanBuilder<'g> {
    pub(super) fn new(graph: &'g Graph, output: Vec<Column>) -> Self {
        PlanBuilder { graph, output, replacement: None }
    }

    /// The plan of a tree, which may have more columns than are needed.
    pub(super) fn build_plan(&self, tree: &Tree) -> Result<Arc<LogicalPlan>> {
        if let Some((_, plan)) = self.replacement.as_ref().filter(|(set, _)| *set == tree.set) {
            return Ok(plan.clone());
        }
        let Some((a, b)) = &tree.inputs else {
            return Ok(self.graph.relations[tree.set.trailing_zeros() as usize].plan.clone());
        };
        let is_swapped = match (self.graph.find_dependency(a.set), self.graph.find_dependency(b.set)) {
            (None, None) => a.size.build_cost() > b.size.build_cost(),
            (dependency, _) => dependency.is_some(),
        };
        let (left, right) = if is_swapped { (b, a) } else { (a, b) };
        let conditions = self.graph.conditions.iter().filter(|condition| {
            is_subset(condition.needs, tree.set)
                && !is_applied(condition, left.set)
                && !is_applied(condition, right.set)
        });
        let left_plan = self.build_input(left)?;
        // Conditions that may fail are checked after the others, in their original order.
        let mut stages = BTreeMap::<Option<usize>, Vec<Expr>>::new();
        let mut join = if let Some((join, _)) = self.graph.find_dependency(right.set) {
            conditions.for_each(|c| stages.entry(c.fallible_at).or_default().push(c.expr.clone()));
            let Join { on, filter, join_type, join_constraint, null_equality, null_aware, .. } = join.clone();
            let right = self.build_plan(right)?;
            Join::try_new(left_plan, right, on, filter, join_type, join_constraint, null_equality, null_aware)?
        } else {
            let mut on = self.list_class_keys(left.set, right.set);
            for condition in conditions {
                match split_key(condition, left.set, right.set) {
                    Some(key) => on.push(key),
                    None => stages.entry(condition.fallible_at).or_default().push(condition.expr.clone()),
                }
            }
            let mut filter = stages.pop_first().map_or_else(Vec::new, |(_, first)| first);
            if let Some(next) = stages.first_entry().filter(|next| next.get().iter().all(|c| is_bound(c, &left_plan))) {
                filter.extend(next.remove());
            }
            let filter = conjunction(filter);
            let (right, nulls) = (self.build_input(right)?, NullEquality::NullEqualsNothing);
            Join::try_new(left_plan, right, on, filter, JoinType::Inner, JoinConstraint::On, nulls, false)?
        };
        add_size_hints(&mut join, left.size, right.size);
        let mut plan = Arc::new(LogicalPlan::Join(join));
        for predicate in stages.into_values().filter_map(conjunction) {
            plan = Arc::new(LogicalPlan::Filter(Filter::try_new(predicate, plan)?));
        }
        Ok(plan)
    }

    /// The plan of a tree with only the columns that are needed.
    pub(super) fn build_input(&self, tree: &Tree) -> Result<Arc<LogicalPlan>> {
        let plan = self.build_plan(tree)?;
        let needed = self.list_needed_columns(tree.set);
        let columns = plan.schema().columns().into_iter().filter(|column| needed.contains(column));
        let columns = columns.map(Expr::Column).collect::<Vec<_>>();
        if columns.len() == plan.schema().fields().len() {
            return Ok(plan);
        }
        Ok(Arc::new(LogicalPlan::Projection(Projection::try_new(columns, plan)?)))
    }

    /// The columns that are read above a set, including those of other relations.
    pub(super) fn list_needed_columns(&self, set: Set) -> HashSet<&Column> {
        let graph = self.graph;
        let open_classes = graph.classes.iter().filter(|class| !is_subset(class.relations, set));
        let keys = open_classes.flat_map(|class| list_representatives(class, set));
        let conditions = graph.conditions.iter().filter(|c| !is_applied(c, set)).map(|condition| &condition.expr);
        let absent = graph.relations.iter().enumerate().filter(|(n, _)| set & 1 << n == 0);
        let joins = absent.filter_map(|(_, relation)| relation.dependency.as_ref());
        let dependencies = joins.flat_map(|(join, _)| join.on.iter().map(|(key, _)| key).chain(&join.filter));
        keys.chain(conditions).chain(dependencies).flat_map(Expr::column_refs).chain(&self.output).collect()
    }

    fn list_class_keys(&self, left: Set, right: Set) -> Vec<(Expr, Expr)> {
        let mut keys = Vec::new();
        for class in &self.graph.classes {
            let (lefts, rights) = (list_representatives(class, left), list_representatives(class, right));
            if let (Some(first_left), Some((first_right, other_rights))) = (lefts.first(), rights.split_first()) {
                keys.extend(lefts.iter().map(|key| ((*key).clone(), (*first_right).clone())));
                keys.extend(other_rights.iter().map(|key| ((*first_left).clone(), (*key).clone())));
            }
        }
        keys
    }
}

/// Whether a condition compares a value of one input with a value of the other, as in `b.at < a.at + interval '1 hour'`. A join
/// can search by it, and its filter guards it from the conditions before it.
fn is_bound(condition: &Expr, left: &LogicalPlan) -> bool {
    let Expr::BinaryExpr(BinaryExpr { left: first, op, right: second }) = condition else { return false };
    let find_side = |value: &Expr| {
        let mut sides = value.column_refs().into_iter().map(|column| left.schema().has_column(column));
        sides.next().filter(|first| sides.all(|side| side == *first))
    };
    matches!(op, Operator::Lt | Operator::LtEq | Operator::Gt | Operator::GtEq)
        && find_side(first).zip(find_side(second)).is_some_and(|(first, second)| first != second)
        && !condition.exists(|part| Ok(is_partial(part))).unwrap_or(true)
}

/// Conditions are applied by joins, never to a single relation.
fn is_applied(condition: &Condition, set: Set) -> bool {
    !set.is_power_of_two() && is_subset(condition.needs, set)
}

/// The members that stand for a class in a set. One is enough once a join has made them equal, which it has not if they all
/// belong to one relation.
fn list_representatives(class: &Class, set: Set) -> Vec<&Expr> {
    let members = class.members.iter().filter(|(relation, _)| set & 1 << relation != 0).map(|(_, expr)| expr);
    members.take(if (class.relations & set).is_power_of_two() { usize::MAX } else { 1 }).collect()
}

fn split_key(condition: &Condition, left: Set, right: Set) -> Option<(Expr, Expr)> {
    let (first_needs, second_needs) = condition.operands?;
    let Expr::BinaryExpr(BinaryExpr { left: first, right: second, .. }) = condition.expr.clone() else { return None };
    if is_subset(first_needs, left) && is_subset(second_needs, right) {
        return Some((*first, *second));
    }
    (is_subset(first_needs, right) && is_subset(second_needs, left)).then_some((*second, *first))
}
