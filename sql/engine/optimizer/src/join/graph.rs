//! Flattens a tree of joins into relations and the conditions between them.
//!
//! Inner joins, filters and projections of plain columns dissolve. The right side of a left, semi, anti or mark join becomes a
//! dependent relation: it can be joined to any set of relations that has the columns of its condition.

use std::sync::Arc;

use arrow::datatypes::{DataType, Field};
use datafusion::common::{Column, DFSchema, HashMap, HashSet, JoinType, NullEquality};
use datafusion::logical_expr::utils::split_conjunction;
use datafusion::logical_expr::{Expr, ExprSchemable, Join, LogicalPlan};

use crate::conditions::{is_movable, may_fail};

/// A set of relations, one bit for each.
pub(super) type Set = u64;

const RELATIONS_MAX: usize = Set::BITS as usize;
/// Bounds the recursion through filters and projections.
const DEPTH_MAX: usize = 4 * RELATIONS_MAX;

/// The numbers of the relations in a set.
pub(super) fn list_members(mut set: Set) -> impl Iterator<Item = usize> + Clone {
    std::iter::from_fn(move || {
        let first = (set != 0).then(|| set.trailing_zeros() as usize)?;
        set &= set - 1;
        Some(first)
    })
}

pub(super) fn is_subset(part: Set, whole: Set) -> bool {
    part & !whole == 0
}

pub(crate) struct Relation {
    pub(crate) plan: Arc<LogicalPlan>,
    /// For a dependent relation, the join whose right side it is and the relations that the left side must contain.
    pub(super) dependency: Option<(Join, Set)>,
}

/// Expressions over single relations that are all equal.
#[derive(Default)]
pub(super) struct Class {
    pub(super) members: Vec<(usize, Expr)>,
    pub(super) relations: Set,
}

/// Any other condition.
pub(super) struct Condition {
    pub(super) expr: Expr,
    /// It is applied by the first join that contains these relations.
    pub(super) needs: Set,
    /// For an equality that can be a hash key, what each operand needs.
    pub(super) operands: Option<(Set, Set)>,
    /// For one that may raise an error, the number of the node that had it. Lower nodes have lower numbers.
    pub(super) fallible_at: Option<usize>,
}

#[derive(Default)]
pub(crate) struct Graph {
    pub(crate) relations: Vec<Relation>,
    pub(super) classes: Vec<Class>,
    pub(super) conditions: Vec<Condition>,
    /// The relation of each column.
    pub(super) owners: HashMap<Column, usize>,
    nodes: usize,
    /// The keys of the inner and semi joins that have been entered. Rows in which one of them is NULL are dropped.
    strict_keys: HashSet<Column>,
}

impl Graph {
    /// Returns `None` if the plan is no join that can be reordered.
    pub(crate) fn flatten(plan: &LogicalPlan) -> Option<Graph> {
        if !is_dissolvable(plan) {
            return None;
        }
        let mut graph = Graph::default();
        graph.add_node(plan, 0)?;
        // Columns that projections hid from each other may meet in another order.
        let fields = graph
            .owners
            .keys()
            .map(|column| (column.relation.clone(), Arc::new(Field::new(&column.name, DataType::Null, true))));
        DFSchema::new_with_metadata(fields.collect(), std::collections::HashMap::new()).ok()?.check_names().ok()?;
        plan.schema().columns().iter().all(|column| graph.owners.contains_key(column)).then_some(graph)
    }

    /// The dependency of a set that consists of one dependent relation.
    pub(super) fn find_dependency(&self, set: Set) -> Option<&(Join, Set)> {
        self.relations[set.trailing_zeros() as usize].dependency.as_ref().filter(|_| set.is_power_of_two())
    }

    fn add_input(&mut self, plan: &Arc<LogicalPlan>, depth: usize) -> Option<Set> {
        if is_dissolvable(plan) { self.add_node(plan, depth + 1) } else { self.add_relation(plan, None) }
    }

    fn add_relation(&mut self, plan: &Arc<LogicalPlan>, dependency: Option<(Join, Set)>) -> Option<Set> {
        let number = self.relations.len();
        let mark = dependency.as_ref().filter(|(join, _)| join.join_type == JoinType::LeftMark);
        let mark = mark.and_then(|(join, _)| join.schema.columns().pop());
        for column in plan.schema().columns().into_iter().chain(mark) {
            if number >= RELATIONS_MAX || self.owners.insert(column, number).is_some() {
                return None;
            }
        }
        self.relations.push(Relation { plan: plan.clone(), dependency });
        (number < RELATIONS_MAX).then(|| 1 << number)
    }

    fn add_node(&mut self, plan: &LogicalPlan, depth: usize) -> Option<Set> {
        match plan {
            _ if depth > DEPTH_MAX => None,
            LogicalPlan::Projection(list) => self.add_input(&list.input, depth),
            LogicalPlan::Filter(filter) => {
                let set = self.add_input(&filter.input, depth)?;
                self.add_conditions(&filter.predicate, filter.input.schema(), set)?;
                Some(set)
            }
            LogicalPlan::Join(join) if self.is_inner(join) => {
                let keys = join.on.iter().flat_map(|(left, right)| [left, right]);
                self.strict_keys.extend(keys.filter_map(Expr::try_as_col).cloned());
                let (left, right) = (self.add_input(&join.left, depth)?, self.add_input(&join.right, depth)?);
                for (l, r) in &join.on {
                    self.add_key((l, join.left.schema(), left), (r, join.right.schema(), right))?;
                }
                if let Some(filter) = &join.filter {
                    self.add_conditions(filter, &join.schema, left | right)?;
                }
                Some(left | right)
            }
            LogicalPlan::Join(join) => self.add_dependent(join.clone(), depth),
            _ => None,
        }
    }

    /// An outer join is an inner one if a join above it drops the rows that it pads with NULLs.
    fn is_inner(&self, join: &Join) -> bool {
        let padded = match join.join_type {
            JoinType::Left => &join.right,
            JoinType::Right => &join.left,
            other => return other == JoinType::Inner,
        };
        join.null_equality == NullEquality::NullEqualsNothing
            && padded.schema().columns().iter().any(|column| self.strict_keys.contains(column))
    }

    fn add_dependent(&mut self, mut join: Join, depth: usize) -> Option<Set> {
        if join.join_type == JoinType::LeftSemi && join.null_equality == NullEquality::NullEqualsNothing {
            self.strict_keys.extend(join.on.iter().filter_map(|(key, _)| key.try_as_col()).cloned());
        }
        if join.join_type == JoinType::Right {
            join.on.iter_mut().for_each(|(left, right)| std::mem::swap(left, right));
            std::mem::swap(&mut join.left, &mut join.right);
            join.join_type = JoinType::Left;
        }
        let left = self.add_input(&join.left, depth)?;
        let (right, both) = (join.right.clone(), join.left.schema().join(join.right.schema()).ok()?);
        let mut needs = 0;
        for expr in join.on.iter().map(|(key, _)| key).chain(&join.filter) {
            for column in expr.column_refs().into_iter().filter(|column| !right.schema().has_column(column)) {
                needs |= 1 << *self.owners.get(column)?;
            }
            if may_fail(expr, &both) {
                needs |= left;
            }
        }
        Some(left | self.add_relation(&right, Some((join, needs)))?)
    }

    fn find_relations(&self, expr: &Expr) -> Option<Set> {
        expr.column_refs().into_iter().try_fold(0, |set, column| Some(set | 1 << *self.owners.get(column)?))
    }

    fn add_conditions(&mut self, predicate: &Expr, schema: &DFSchema, below: Set) -> Option<()> {
        self.nodes += 1;
        for expr in split_conjunction(predicate) {
            let (read, fallible) = (self.find_relations(expr)?, may_fail(expr, schema));
            let needs = if fallible || read == 0 { below } else { read };
            let fallible_at = fallible.then_some(self.nodes);
            self.conditions.push(Condition { expr: expr.clone(), needs, operands: None, fallible_at });
        }
        Some(())
    }

    /// Each operand comes with the schema and the relations of its side.
    fn add_key(&mut self, left: (&Expr, &DFSchema, Set), right: (&Expr, &DFSchema, Set)) -> Option<()> {
        let describe = |(expr, schema, side): (&Expr, &DFSchema, Set)| {
            let (read, fallible) = (self.find_relations(expr)?, may_fail(expr, schema));
            let needs = if fallible || read == 0 { side } else { read };
            let is_member = !fallible && read.is_power_of_two() && self.find_dependency(read).is_none();
            Some((needs, fallible, is_member, expr.get_type(schema).ok()?))
        };
        let (left_needs, left_fails, left_is_member, left_type) = describe(left)?;
        let (right_needs, right_fails, right_is_member, right_type) = describe(right)?;
        if left_is_member && right_is_member && left_type == right_type {
            self.unite((left_needs, left.0), (right_needs, right.0));
            return Some(());
        }
        // A key that ends up as a filter must compare in the same way.
        if left_type != right_type || left_type.is_floating() || left_type.is_nested() {
            return None;
        }
        self.nodes += 1;
        self.conditions.push(Condition {
            expr: left.0.clone().eq(right.0.clone()),
            needs: left_needs | right_needs,
            operands: Some((left_needs, right_needs)),
            fallible_at: (left_fails || right_fails).then_some(self.nodes),
        });
        Some(())
    }

    fn unite(&mut self, left: (Set, &Expr), right: (Set, &Expr)) {
        let mut united = Class::default();
        for (relation, expr) in [left, right] {
            let contains = |class: &Class| class.members.iter().any(|(_, member)| member == expr);
            if let Some(at) = self.classes.iter().position(contains) {
                let class = self.classes.remove(at);
                united.members.extend(class.members);
                united.relations |= class.relations;
            } else if !contains(&united) {
                united.members.push((relation.trailing_zeros() as usize, expr.clone()));
                united.relations |= relation;
            }
        }
        self.classes.push(united);
    }
}

/// Whether a node is a join that can be reordered, or a filter or projection above one.
fn is_dissolvable(mut plan: &LogicalPlan) -> bool {
    loop {
        plan = match plan {
            LogicalPlan::Projection(list) if list.expr.iter().all(|expr| matches!(expr, Expr::Column(_))) => {
                &list.input
            }
            LogicalPlan::Filter(filter) if is_movable(&filter.predicate) => &filter.input,
            LogicalPlan::Join(join) => {
                let is_supported = match join.join_type {
                    JoinType::Inner => join.null_equality == NullEquality::NullEqualsNothing,
                    JoinType::Left | JoinType::Right | JoinType::LeftSemi | JoinType::LeftAnti | JoinType::LeftMark => {
                        true
                    }
                    _ => false,
                };
                let mut exprs = join.on.iter().flat_map(|(left, right)| [left, right]).chain(&join.filter);
                return is_supported && exprs.all(is_movable);
            }
            _ => return false,
        };
    }
}
