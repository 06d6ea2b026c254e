//! Aggregates rows before they are joined, where that leaves far fewer of them.
//!
//! `sum(amount) … FROM sales JOIN items … GROUP BY category` first sums by item, joins one row for each item, and sums those
//! sums. A join that repeats a partial result would have repeated each of its rows, so no key has to be unique.

use std::rc::Rc;
use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::common::{Column, DFSchema, JoinType, Result};
use datafusion::functions_aggregate::count::count_udaf;
use datafusion::functions_aggregate::sum::sum_udaf;
use datafusion::logical_expr::expr::AggregateFunction;
use datafusion::logical_expr::utils::grouping_set_to_exprlist;
use datafusion::logical_expr::{Aggregate, Expr, ExprSchemable, LogicalPlan, Projection, cast, lit, when};
use sightline_functions::aggregate::sum_in_order;
use sightline_syntax::column_names::hide;

use super::build::PlanBuilder;
use super::cost::{Size, estimate_grouping_cost, estimate_probe_cost};
use super::graph::{Graph, Set, is_subset};
use super::search::Tree;
use crate::conditions::{has_plain_equality, may_fail, strip_aliases};
use crate::estimate::{Estimate, estimate_value_width};

/// A partial aggregate must leave at most this share of its rows, and of the cost above it.
const ROWS_SHARE_MAX: f64 = 0.3;
const COST_SHARE_MAX: f64 = 0.8;

/// An aggregate directly above a join tree. Its expressions must be movable.
pub(super) struct Preaggregation<'g, 'a> {
    pub(super) aggregate: &'g Aggregate,
    pub(super) graph: &'g Graph,
    pub(super) estimates: &'g [Estimate<'a>],
    /// Whether to split the aggregate even if that does not pay.
    pub(super) is_forced: bool,
}

/// A subtree that can be aggregated.
struct Place<'t> {
    tree: &'t Tree,
    keys: Vec<Expr>,
    /// The share of its rows that remain.
    rows_share: f64,
    saving: f64,
}

impl Preaggregation<'_, '_> {
    /// The plan of the aggregate and the joins, if a partial aggregate among the joins pays.
    pub(super) fn build_plan(&self, root: &Rc<Tree>) -> Result<Option<LogicalPlan>> {
        let aggregate = self.aggregate;
        let calls = aggregate.aggr_expr.iter().map(|expr| find_splittable_call(expr, aggregate.input.schema()));
        let Some(calls) = calls.collect::<Option<Vec<_>>>() else {
            return Ok(None);
        };
        let keys = aggregate.group_expr.iter().flat_map(Expr::column_refs).cloned().collect::<Vec<_>>();
        let Some(place) = self.choose_place(root, &calls, &keys) else { return Ok(None) };

        let mut split = Split::default();
        let results = calls.iter().map(|call| split.add_call(call)).collect::<Result<Vec<_>>>()?;
        let arguments = aggregate.aggr_expr.iter().flat_map(Expr::column_refs);
        let below = PlanBuilder::new(self.graph, keys.iter().chain(arguments).cloned().collect());
        let partial_columns = (0..split.partials.len()).map(|n| name_column("partial", n));
        let mut above = PlanBuilder::new(self.graph, keys.iter().cloned().chain(partial_columns).collect());
        let partial = Aggregate::try_new(below.build_plan(place.tree)?, place.keys, split.partials)?;
        above.replacement = Some((place.tree.set, Arc::new(LogicalPlan::Aggregate(partial))));
        let joined = above.build_input(&self.scale_tree(root, place.tree.set, place.rows_share))?;
        let merged = Aggregate::try_new(joined, aggregate.group_expr.clone(), split.merges)?;
        restore_columns(merged, results, aggregate)
    }

    /// Walks down towards the relations that the arguments read, and compares the subtrees on the way.
    fn choose_place<'t>(&self, root: &'t Tree, calls: &[&AggregateFunction], keys: &[Column]) -> Option<Place<'t>> {
        let columns = self.aggregate.aggr_expr.iter().flat_map(Expr::column_refs);
        let read = columns.map(|column| self.graph.owners.get(column)).try_fold(0, |set, n| Some(set | 1 << n?))?;
        let builder = PlanBuilder::new(self.graph, keys.to_vec());
        let joined = Estimate::merge(self.estimates, root.size.rows);
        let final_keys = grouping_set_to_exprlist(&self.aggregate.group_expr).ok()?;
        let final_width = final_keys.iter().filter_map(|key| key.get_type(self.aggregate.input.schema()).ok());
        let final_width = final_width.map(|ty| estimate_value_width(&ty)).sum();
        let groups = Size { rows: joined.count_distinct(final_keys.into_iter()), width: final_width };
        let mut cost_above = estimate_grouping_cost(root.size.rows, groups);
        let (mut tree, mut best) = (root, None::<Place<'t>>);
        while let Some((a, b)) = &tree.inputs {
            let sides = [a, b].into_iter().filter(|side| is_subset(read, side.set) && self.may_group(side.set, calls));
            let Some(side) = sides.max_by(|a, b| a.size.rows.total_cmp(&b.size.rows)) else { break };
            cost_above += estimate_probe_cost(side.size, tree.size);
            tree = side;
            let Some((keys, width)) = self.list_keys(&builder, tree.set) else { continue };
            let rows = Estimate::merge(self.estimates, tree.size.rows).count_distinct(keys.iter());
            let rows_share = rows / tree.size.rows;
            let cost = estimate_grouping_cost(tree.size.rows, Size { rows, width }) + rows_share * cost_above;
            let pays = rows_share <= ROWS_SHARE_MAX && cost <= COST_SHARE_MAX * cost_above;
            if (pays || self.is_forced) && best.as_ref().is_none_or(|known| cost_above - cost > known.saving) {
                best = Some(Place { tree, keys, rows_share, saving: cost_above - cost });
            }
        }
        best
    }

    /// The right side of a left join can be grouped if the calls ignore the NULLs of unmatched rows.
    fn may_group(&self, set: Set, calls: &[&AggregateFunction]) -> bool {
        let Some((join, _)) = self.graph.find_dependency(set) else { return true };
        let is_strict = |call: &&AggregateFunction| {
            call.params.filter.is_none()
                && match &call.params.args[0] {
                    Expr::Cast(cast) => cast.expr.try_as_col().is_some(),
                    other => other.try_as_col().is_some(),
                }
        };
        join.join_type == JoinType::Left && !calls.is_empty() && calls.iter().all(is_strict)
    }

    /// The columns of a set that are needed above it, and their width.
    fn list_keys(&self, builder: &PlanBuilder<'_>, set: Set) -> Option<(Vec<Expr>, f64)> {
        let mut needed = builder.list_needed_columns(set);
        if let Some((join, _)) = self.graph.find_dependency(set) {
            needed.extend(join.on.iter().map(|(_, key)| key).chain(&join.filter).flat_map(Expr::column_refs));
        }
        needed.retain(|column| self.graph.owners.get(*column).is_none_or(|n| set & 1 << n != 0));
        let mut columns = Vec::from_iter(needed);
        columns.sort();
        let mut width = 0.0;
        for column in &columns {
            let schema = self.graph.relations[*self.graph.owners.get(*column)?].plan.schema();
            let ty = schema.field(schema.maybe_index_of_column(column)?).data_type();
            width += has_plain_equality(ty).then(|| estimate_value_width(ty))?;
        }
        // Without keys, an aggregate returns a row even for no input.
        (!columns.is_empty()).then(|| (columns.into_iter().cloned().map(Expr::Column).collect(), width))
    }

    /// The tree with the sizes that follow from reducing `set` to a share of its rows.
    fn scale_tree(&self, tree: &Rc<Tree>, set: Set, share: f64) -> Rc<Tree> {
        if !is_subset(set, tree.set) {
            return tree.clone();
        }
        let scale = |(a, b): &(Rc<Tree>, Rc<Tree>)| (self.scale_tree(a, set, share), self.scale_tree(b, set, share));
        let size = Size { rows: (tree.size.rows * share).max(1.0), ..tree.size };
        Rc::new(Tree { set: tree.set, size, inputs: tree.inputs.as_ref().map(scale) })
    }
}

/// A call whose result can be merged from partial results, and whose argument may be computed for rows that a join drops.
fn find_splittable_call<'e>(expr: &'e Expr, schema: &DFSchema) -> Option<&'e AggregateFunction> {
    let Expr::AggregateFunction(call) = strip_aliases(expr) else { return None };
    let params = &call.params;
    let [argument] = &params.args[..] else { return None };
    let ty = argument.get_type(schema).ok()?;
    let is_supported = match call.func.name() {
        "count" | "numeric_sum" => true,
        "sum" => matches!(ty, DataType::Int64 | DataType::Float64 | DataType::Decimal128(..)),
        "avg" => ty == DataType::Float64,
        "min" | "max" => has_plain_equality(&ty) || ty.is_floating(),
        _ => false,
    };
    let mut exprs = std::iter::once(argument).chain(params.filter.as_deref());
    let is_plain = !params.distinct && params.order_by.is_empty() && params.null_treatment.is_none();
    (is_supported && is_plain && exprs.all(|expr| !may_fail(expr, schema))).then_some(call)
}

fn name_column(kind: &str, number: usize) -> Column {
    Column::from_name(hide(kind, number))
}

/// The calls below and above the joins.
#[derive(Default)]
struct Split {
    partials: Vec<Expr>,
    merges: Vec<Expr>,
}

impl Split {
    /// Returns the call's result in terms of the merged columns.
    fn add_call(&mut self, call: &AggregateFunction) -> Result<Expr> {
        let with_function = |func| AggregateFunction { func, params: call.params.clone() };
        match call.func.name() {
            "count" => {
                let count = self.add_pair(call.clone(), true);
                when(count.clone().is_null(), lit(0_i64)).otherwise(count)
            }
            "avg" => {
                let sum = self.add_pair(with_function(sum_in_order(sum_udaf())), false);
                Ok(sum / cast(self.add_pair(with_function(count_udaf()), true), DataType::Float64))
            }
            _ => Ok(self.add_pair(call.clone(), false)),
        }
    }

    fn add_pair(&mut self, call: AggregateFunction, is_count: bool) -> Expr {
        let (partial, merged) = (name_column("partial", self.partials.len()), name_column("merged", self.merges.len()));
        let function = if is_count { sum_udaf() } else { call.func.clone() };
        self.partials.push(Expr::AggregateFunction(call).alias(&partial.name));
        self.merges.push(function.call(vec![Expr::Column(partial)]).alias(&merged.name));
        Expr::Column(merged)
    }
}

/// Gives the merged aggregate the columns of the original one. Returns `None` if their SQL types would differ.
fn restore_columns(merged: Aggregate, results: Vec<Expr>, original: &Aggregate) -> Result<Option<LogicalPlan>> {
    let keys = merged.schema.columns().into_iter().take(original.schema.fields().len() - results.len());
    let mut exprs = Vec::new();
    for (mut expr, (qualifier, field)) in keys.map(Expr::Column).chain(results).zip(original.schema.iter()) {
        let (_, found) = expr.to_field(&merged.schema)?;
        if found.metadata() != field.metadata() {
            return Ok(None);
        }
        if found.data_type() != field.data_type() {
            expr = cast(expr, field.data_type().clone());
        }
        let name = Column::new(qualifier.cloned(), field.name());
        let is_named = expr.try_as_col() == Some(&name);
        exprs.push(if is_named { expr } else { expr.alias_qualified(name.relation, name.name) });
    }
    let input = Arc::new(LogicalPlan::Aggregate(merged));
    Ok(Some(LogicalPlan::Projection(Projection::try_new_with_schema(exprs, input, original.schema.clone())?)))
}
