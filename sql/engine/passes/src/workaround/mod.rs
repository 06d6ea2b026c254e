//! Works around optimizer rules of DataFusion 55 that produce wrong plans. `tests/random` found these bugs.
//!
//! - Bugs: each submodule, and each workaround function in this file, gives its bug, a query that shows it, and the
//!   upstream issue if one is known.
//! - Remedy: [`logical`] and `physical` wrap the faulty rules, to skip them or to adjust the plan or settings they see.
//!   [`finished`] applies the fixes that must wait until logical optimization is over.
//! - Removal test: the queries are in `tests/slt/select/optimizer.slt`, with their tables, unless a comment names
//!   another script. After an upgrade, run it with the workaround disabled. An upstream fix may cover only some of the
//!   cases.

mod blocking_subquery;
mod case_order;
mod compared_keys;
mod filter_pushdown;
pub mod group_dependencies;
pub(crate) mod in_list;
mod repeated_windows;
pub mod signed_zero;
mod sort_barrier;
pub mod unnest_dependencies;
mod volatile_filter;
mod window_order;

use std::borrow::Cow;
use std::collections::HashSet;
use std::sync::Arc;

use arrow::datatypes::Field;
use datafusion::common::config::ConfigOptions;
use datafusion::common::tree_node::{Transformed, TransformedResult, TreeNodeRecursion};
use datafusion::common::{DFSchema, NullEquality, Result, ScalarValue};
use datafusion::logical_expr::utils::{split_conjunction, split_conjunction_owned};
use datafusion::logical_expr::{BinaryExpr, Case, Expr, ExprSchemable, Limit, LogicalPlan, Operator, binary_expr, lit};
use datafusion::optimizer::extract_equijoin_predicate::ExtractEquijoinPredicate;
use datafusion::optimizer::{ApplyOrder, Optimizer, OptimizerConfig, OptimizerContext, OptimizerRule};
use datafusion::physical_expr::{AcrossPartitions, PhysicalExpr};
use datafusion::physical_optimizer::PhysicalOptimizerRule;
use datafusion::physical_optimizer::optimizer::PhysicalOptimizer;
use datafusion::physical_plan::ExecutionPlan;
use datafusion::physical_plan::aggregates::AggregateExec;
use datafusion::physical_plan::joins::HashJoinExec;
use datafusion::physical_plan::limit::LocalLimitExec;
use datafusion::physical_plan::sorts::sort::SortExec;
use datafusion::physical_plan::sorts::sort_preserving_merge::SortPreservingMergeExec;
use sightline_functions::aggregate::extreme_of_floats;

use crate::datatype::datetime_operators::compares;
use crate::fallible::may_fail;
use crate::inline_udf::Kernel;
use crate::optimize::eager_case::rewrite_case;
use crate::walk::{Walk, WalkNested};

pub type Logical = Arc<dyn OptimizerRule + Send + Sync>;
pub type Physical = Arc<dyn PhysicalOptimizerRule + Send + Sync>;
type Rewrite = fn(&Logical, LogicalPlan, &dyn OptimizerConfig) -> Result<Transformed<LogicalPlan>>;
type Optimize = fn(&Physical, Arc<dyn ExecutionPlan>, &ConfigOptions) -> Result<Arc<dyn ExecutionPlan>>;

/// One of DataFusion's rules, and the function that runs in its place and may call it.
#[derive(Debug)]
struct PatchedRule<R, F>(R, F);

/// DataFusion's logical rules, with the faulty ones wrapped.
pub fn logical() -> Vec<Logical> {
    let patch = |rule: Logical| -> Logical {
        let by: Rewrite = match rule.name() {
            "push_down_filter" => |rule, plan, config| {
                volatile_filter::push_stable_conditions(plan, |plan| keep_above_global_aggregates(rule, plan, config))
            },
            "simplify_expressions" => |rule, plan, config| {
                let simplified = case_order::nest_branches(plan)?.transform_data(|plan| rule.rewrite(plan, config))?;
                if simplified.transformed { simplified.transform_data(signed_zero::add_zeros) } else { Ok(simplified) }
            },
            "common_sub_expression_eliminate" => guard_filtered_aggregates,
            "extract_equijoin_predicate" => defer_null_safe_keys,
            "eliminate_duplicated_expr" => keep_keys_after_casts,
            _ => return rule,
        };
        Arc::new(PatchedRule(rule, by))
    };
    Optimizer::new().rules.into_iter().map(patch).collect()
}

/// DataFusion's physical rules, with the faulty ones wrapped.
pub(crate) fn physical() -> Vec<Physical> {
    let patch = |rule: Physical| -> Physical {
        let by: Optimize = match rule.name() {
            "FilterPushdown" => filter_pushdown::push_filters,
            "FilterPushdown(Post)" => |rule, plan, config| {
                let plan = unshare_top_k_threshold(plan)?;
                let config = disable_nested_key_filters(&plan, config)?;
                restrict_min_max_filters(rule, plan, &config)
            },
            "EnsureRequirements" => sort_barrier::place_sorts,
            "ProjectionPushdown" => filter_pushdown::push_projections,
            "SanityCheckPlan" => {
                |rule, plan, config| rule.optimize(sort_below_merges(remove_unsafe_group_limits(plan)?)?, config)
            }
            "aggregate_statistics" => skip_unsafe_statistics,
            _ => return rule,
        };
        Arc::new(PatchedRule(rule, by))
    };
    PhysicalOptimizer::new().rules.into_iter().map(patch).collect()
}

/// Applies the fixes that an optimizer rule would undo or be hindered by. Call it after logical optimization.
pub fn finished(plan: LogicalPlan) -> Result<LogicalPlan> {
    let plan = plan.transform_up_nested(unwrap_uncorrelated_lateral).data()?;
    let done = plan.transform_up_nested(|node| match node {
        LogicalPlan::Join(ref join) if join.on.is_empty() && join.filter.is_some() => ExtractEquijoinPredicate::new()
            .rewrite(node, &OptimizerContext::new())?
            .transform_data(normalize_join_keys)?
            .transform_data(blocking_subquery::calls),
        LogicalPlan::Join(_) => normalize_join_keys(node)?.transform_data(blocking_subquery::calls),
        LogicalPlan::Aggregate(ref groups) => {
            let by_groups = !groups.group_expr.is_empty();
            let call = |e, schema: &DFSchema| match dedup_order_keys(e).transform_data(|e| rewrite_case(e, schema))? {
                done if by_groups => done.transform_data(|e| replace_float_min_max(e, schema)),
                done => Ok(done),
            };
            let rewrite = |expr, schema: &DFSchema| match expr {
                // A rewritten expression keeps its name through an alias, which a grouping set cannot have.
                Expr::GroupingSet(_) => Ok(Transformed::no(expr)),
                _ => expr.transform_up(|e| call(e, schema)),
            };
            crate::traverse::over_expressions(node, rewrite)?
                .transform_data(blocking_subquery::calls)?
                .transform_data(compared_keys::project_keys)
        }
        LogicalPlan::Window(_) => {
            let node =
                crate::traverse::over_expressions(node, |expr, schema| expr.transform_up(|e| fold_filter(e, schema)))?;
            window_order::finished(blocking_subquery::calls(node.data)?.data).map(Transformed::yes)
        }
        LogicalPlan::Union(union) => Ok(crate::lower::long_unions::nest_union(union)),
        LogicalPlan::Sort(_) => blocking_subquery::calls(node)?.transform_data(compared_keys::project_keys),
        LogicalPlan::Filter(_) => node.map_expressions(hide_self_equalities),
        LogicalPlan::Limit(ref limit) if limit.fetch.is_none() => {
            Ok(move_offset_to_sort(limit, &limit.input)?.map_or(Transformed::no(node), Transformed::yes))
        }
        other => Ok(Transformed::no(other)),
    });
    done.data()
}

/// Hides an equality of a column and an expression of that column in `IS TRUE`.
///
/// - Bug: above such a filter each side is substituted for the other, and a window by the column no longer recognizes
///   the order of its input.
/// - Example: `SELECT count(*) OVER (PARTITION BY t) FROM (SELECT min(chr(64 + n)) AS t FROM spans GROUP BY n) s WHERE
///   upper(t) = t`.
/// - Upstream: no issue is known.
fn hide_self_equalities(condition: Expr) -> Result<Transformed<Expr>> {
    let is_in = |column: &Expr, other: &Expr| column.try_as_col().is_some_and(|c| other.column_refs().contains(c));
    condition.transform_down(|part| {
        Ok(match &part {
            Expr::BinaryExpr(BinaryExpr { op: Operator::And, .. }) => Transformed::no(part),
            Expr::BinaryExpr(BinaryExpr { left, op: Operator::Eq, right })
                if is_in(left, right) || is_in(right, left) =>
            {
                Transformed::new(part.is_true(), true, TreeNodeRecursion::Jump)
            }
            _ => Transformed::new(part, false, TreeNodeRecursion::Jump),
        })
    })
}

/// Unwraps a LATERAL subquery that has no outer reference left.
///
/// - Bug: its `Subquery` node stays in the plan, and has no physical operator.
/// - Example: `SELECT e.id FROM e JOIN LATERAL (SELECT 1 FROM e i WHERE i.id = e.id AND false) l ON true`, in
///   `tests/slt/select/named_alike.slt`.
/// - Upstream: no issue is known.
fn unwrap_uncorrelated_lateral(node: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    node.map_children(|input| match input {
        LogicalPlan::Subquery(lateral) if crate::lower::outer_references::free(&lateral.subquery)?.is_empty() => {
            Ok(Transformed::yes(Arc::unwrap_or_clone(lateral.subquery)))
        }
        other => Ok(Transformed::no(other)),
    })
}

/// Replaces -0 by 0 in float join keys, and nested join keys by their bytes.
///
/// - Bug: a join's dynamic filter drops matching rows. It treats -0 as less than 0, and compares arrays in another
///   order than the one in which its bounds were computed.
/// - Examples: `SELECT a FROM ends JOIN many ON f = a`, where `f` is -0; `SELECT l.x FROM arrays l JOIN arrays r ON l.a
///   = r.a AND l.x = r.y`.
/// - Upstream: no issue is known.
fn normalize_join_keys(node: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    let LogicalPlan::Join(mut join) = node else { return Ok(Transformed::no(node)) };
    for (key, side) in join.on.iter_mut().flat_map(|(left, right)| [(left, &join.left), (right, &join.right)]) {
        let (_, field) = key.to_field(side.schema())?;
        if field.data_type().is_floating() {
            *key = crate::datatype::comparison_keys::one_zero(std::mem::take(key), &field);
        } else if crate::datatype::comparison_keys::is_nested(&field) {
            *key = crate::datatype::comparison_keys::bytes(std::mem::take(key), &field);
        }
    }
    Ok(Transformed::yes(LogicalPlan::Join(join)))
}

/// Moves an OFFSET without LIMIT down to its sort, past projections and aliases. None if there is no such sort.
///
/// - Bug: the sort is removed if a projection between the two drops its keys, so the wrong rows are skipped.
/// - Example: `SELECT r.k FROM pad LEFT JOIN (SELECT id, k FROM pad ORDER BY id OFFSET 3) r ON true`.
/// - Upstream: <https://github.com/apache/datafusion/issues/23534>.
fn move_offset_to_sort(offset: &Limit, input: &Arc<LogicalPlan>) -> Result<Option<LogicalPlan>> {
    let below = match input.as_ref() {
        LogicalPlan::Sort(_) => return Ok(Some(LogicalPlan::Limit(Limit { input: input.clone(), ..offset.clone() }))),
        LogicalPlan::Projection(node) if !node.expr.iter().any(Expr::is_volatile) => &node.input,
        LogicalPlan::SubqueryAlias(node) => &node.input,
        _ => return Ok(None),
    };
    move_offset_to_sort(offset, below)?.map(|moved| input.with_new_exprs(input.expressions(), vec![moved])).transpose()
}

/// Guards the arguments of aggregates with their FILTER, and then eliminates common subexpressions.
///
/// - Bug: arguments are evaluated for rows that the FILTER rejects. That happens with GROUP BY, in windows, and when an
///   argument that several calls share is computed below them.
/// - Example: `SELECT sum(id / f) FILTER (WHERE f <> 0) FROM pad GROUP BY k` divides by zero.
/// - Upstream: <https://github.com/apache/datafusion/issues/24443> covers GROUP BY, fixed by
///   <https://github.com/apache/datafusion/pull/24444>. For the other two cases no issue is known.
fn guard_filtered_aggregates(
    rule: &Logical,
    plan: LogicalPlan,
    config: &dyn OptimizerConfig,
) -> Result<Transformed<LogicalPlan>> {
    let guard = |node| {
        crate::traverse::over_expressions(node, |expr, schema| expr.transform_up(|e| guard_arguments(e, schema)))
    };
    let guarded = plan.transform_up_nested(|node| match &node {
        LogicalPlan::Aggregate(calls) if calls.aggr_expr.iter().any(has_filter) => guard(node),
        LogicalPlan::Window(calls) if calls.window_expr.iter().any(has_filter) => guard(node),
        _ => Ok(Transformed::no(node)),
    });
    guarded?.transform_data(repeated_windows::merge_repeats)?.transform_data(|plan| rule.rewrite(plan, config))
}

fn has_filter(call: &Expr) -> bool {
    match call {
        Expr::Alias(alias) => has_filter(&alias.expr),
        Expr::AggregateFunction(call) => call.params.filter.is_some(),
        Expr::WindowFunction(call) => call.params.filter.is_some(),
        _ => false,
    }
}

/// Wraps each computed argument of a call in `CASE WHEN <its FILTER> THEN … END`.
fn guard_arguments(mut expr: Expr, schema: &DFSchema) -> Result<Transformed<Expr>> {
    let (filter, args, order) = match &mut expr {
        // With DISTINCT, a sort key must remain the same expression as its argument.
        Expr::AggregateFunction(call)
            if !call.params.distinct || call.params.order_by.iter().all(|key| call.params.args.contains(&key.expr)) =>
        {
            (&call.params.filter, &mut call.params.args, &mut call.params.order_by[..])
        }
        Expr::WindowFunction(call) => (&call.params.filter, &mut call.params.args, &mut [][..]),
        _ => return Ok(Transformed::no(expr)),
    };
    let Some(filter) = filter.as_ref().filter(|filter| !filter.is_volatile()) else { return Ok(Transformed::no(expr)) };
    let mut changed = false;
    for arg in args.iter_mut().chain(order.iter_mut().map(|key| &mut key.expr)) {
        if is_guarded(arg, filter) || !arg.any_column_refs() || !may_fail(arg, schema) {
            continue;
        }
        let Ok((_, field)) = arg.to_field(schema) else { continue };
        *arg = Expr::Case(Case::new(None, vec![(filter.clone(), Box::new(std::mem::take(arg)))], None));
        // CASE drops field metadata, which holds the SQL type of some values:
        // <https://github.com/apache/datafusion/issues/24860>.
        if !field.metadata().is_empty() {
            *arg = Kernel::same(Arc::new(Field::clone(&field).with_nullable(true)), std::mem::take(arg));
        }
        changed = true;
    }
    Ok(Transformed::new_transformed(expr, changed))
}

/// Whether [`guard_arguments`] has been there.
fn is_guarded(arg: &Expr, filter: &Expr) -> bool {
    match arg {
        Expr::Alias(alias) => is_guarded(&alias.expr, filter),
        Expr::ScalarFunction(call) if call.name() == "same" => is_guarded(&call.args[0], filter),
        Expr::Case(case) => matches!(&case.when_then_expr[..], [(when, _)] if **when == *filter),
        _ => false,
    }
}

/// Moves the FILTER of a window aggregate that skips NULLs into its argument.
///
/// - Limitation: the physical plan does not expose the filter, so our window operator could not take over the call.
/// - Example: `SELECT sum(10 / x) FILTER (WHERE x <> 0) OVER () FROM more`.
/// - Upstream: no issue is known.
fn fold_filter(mut expr: Expr, schema: &DFSchema) -> Result<Transformed<Expr>> {
    let Expr::WindowFunction(call) = &mut expr else { return Ok(Transformed::no(expr)) };
    let (name, params) = (call.fun.name(), &mut call.params);
    let ([arg], "count" | "sum" | "avg" | "min" | "max") = (&mut params.args[..], name) else {
        return Ok(Transformed::no(expr));
    };
    let (_, field) = arg.to_field(schema)?;
    let is_plain = field.data_type().is_primitive() && field.metadata().is_empty();
    let Some(filter) = params.filter.take_if(|_| is_plain) else { return Ok(Transformed::no(expr)) };
    *arg = Expr::Case(Case::new(None, vec![(filter, Box::new(std::mem::take(arg)))], None));
    Ok(Transformed::yes(expr))
}

/// Removes repeated keys from the ORDER BY of an aggregate.
///
/// - Bug: the accumulator drops repeated keys but its state has a field for each, so `first_value` panics.
/// - Example: `SELECT DISTINCT ON (a) id FROM d ORDER BY a, a, id`, in `tests/slt/select/keys_of_orders.slt`.
/// - Upstream: <https://github.com/apache/datafusion/issues/25398>, with a fix proposed in
///   <https://github.com/apache/datafusion/pull/25400>.
fn dedup_order_keys(mut expr: Expr) -> Transformed<Expr> {
    let Expr::AggregateFunction(call) = &mut expr else { return Transformed::no(expr) };
    let (keys, mut seen) = (call.params.order_by.len(), HashSet::new());
    call.params.order_by.retain(|key| seen.insert(key.expr.clone().unalias()));
    Transformed::new_transformed(expr, seen.len() < keys)
}

/// Replaces the grouped `min` and `max` of floats by ours.
///
/// - Bug: DataFusion's start from the largest finite numbers, so they miss infinities, and they do not order NaN.
/// - Example: `SELECT g, min(f), max(f) FROM ends GROUP BY g`, where `f` has infinities and NaN.
/// - Upstream: <https://github.com/apache/datafusion/issues/24432> reports the NaN case.
fn replace_float_min_max(expr: Expr, schema: &DFSchema) -> Result<Transformed<Expr>> {
    let Expr::AggregateFunction(mut call) = expr else { return Ok(Transformed::no(expr)) };
    let of_floats = match (call.func.name(), &call.params.args[..]) {
        ("min" | "max", [arg]) => arg.get_type(schema)?.is_floating(),
        _ => false,
    };
    if of_floats {
        call.func = extreme_of_floats(call.func);
    }
    Ok(Transformed::new_transformed(Expr::AggregateFunction(call), of_floats))
}

/// Replaces a top-k sort by a full sort and a limit, if the merge above it has more keys.
///
/// - Bug: a key that is constant within each branch of a union is left to the merge. The partitions of the sort still
///   share one threshold, which ignores that key and so rejects rows that belong to the result.
/// - Example: `(SELECT a AS c1, 'a' AS c2 FROM many) UNION ALL (SELECT 1, '1' FROM many) ORDER BY c2, c1 LIMIT 1`.
/// - Upstream: no issue is known.
fn unshare_top_k_threshold(plan: Arc<dyn ExecutionPlan>) -> Result<Arc<dyn ExecutionPlan>> {
    let mut merged_by = 0;
    let done = plan.transform_down(|node| {
        if let Some(merge) = node.downcast_ref::<SortPreservingMergeExec>() {
            merged_by = merged_by.max(merge.expr().len());
        } else if let Some(sort) = node.downcast_ref::<SortExec>()
            && let Some(rows) = sort.fetch()
            && sort.preserve_partitioning()
            && sort.expr().len() < merged_by
            && let constants = sort.input().properties().equivalence_properties().constants()
            && constants.iter().any(|c| c.across_partitions == AcrossPartitions::Heterogeneous)
        {
            let whole = SortExec::new(sort.expr().clone(), sort.input().clone()).with_preserve_partitioning(true);
            return Ok(Transformed::yes(Arc::new(LocalLimitExec::new(Arc::new(whole), rows)) as _));
        }
        Ok(Transformed::no(node))
    });
    done.data()
}

/// Turns off the dynamic filters of top-k sorts, or of joins, if one of them has a key that is part of another key.
///
/// - Bug: a dynamic filter remaps its keys to a scan's columns bottom-up. Once `a` is remapped, `a + b` is no longer
///   recognized, so `b` keeps its old index and reads another column.
/// - Example: `SELECT 7, a, b, c FROM nested_keys ORDER BY a + b, a LIMIT 2`.
/// - Upstream: no issue is known.
fn disable_nested_key_filters<'a>(
    plan: &Arc<dyn ExecutionPlan>,
    config: &'a ConfigOptions,
) -> Result<Cow<'a, ConfigOptions>> {
    let mut config = Cow::Borrowed(config);
    plan.apply(|node| {
        if let Some(sort) = node.downcast_ref::<SortExec>()
            && sort.fetch().is_some()
            && are_nested(&sort.expr().iter().map(|key| &key.expr).collect::<Vec<_>>())
        {
            config.to_mut().optimizer.enable_topk_dynamic_filter_pushdown = false;
        } else if let Some(join) = node.downcast_ref::<HashJoinExec>()
            && are_nested(&join.on().iter().map(|(_, probed)| probed).collect::<Vec<_>>())
        {
            config.to_mut().optimizer.enable_join_dynamic_filter_pushdown = false;
        }
        Ok(TreeNodeRecursion::Continue)
    })?;
    Ok(config)
}

/// Whether one of the keys is a part of another.
fn are_nested(keys: &[&Arc<dyn PhysicalExpr>]) -> bool {
    let mut parts = keys.iter().flat_map(|key| key.children()).collect::<Vec<_>>();
    while let Some(part) = parts.pop() {
        if keys.contains(&part) {
            return true;
        }
        parts.extend(part.children());
    }
    false
}

/// Pushes filters down, without the dynamic filter of ungrouped `min` and `max` if their arguments differ or one has a
/// FILTER.
///
/// - Bug: that filter skips rows that cannot improve the extremes so far. It leaves out aggregates of expressions and
///   those that have seen no value yet, which then miss their rows.
/// - Examples: `SELECT min(m), max(m + 1) FROM lows WHERE m <> 5`; `SELECT min(m), min(late) FROM lows WHERE m <> 5`.
/// - Upstream: <https://github.com/apache/datafusion/issues/24816> covers expressions, fixed by
///   <https://github.com/apache/datafusion/pull/24817>. For the other case no issue is known.
fn restrict_min_max_filters(
    rule: &Physical,
    plan: Arc<dyn ExecutionPlan>,
    config: &ConfigOptions,
) -> Result<Arc<dyn ExecutionPlan>> {
    let is_affected = |totals: &AggregateExec| {
        let calls = totals.aggr_expr();
        totals.group_expr().is_empty()
            && calls.iter().all(|call| matches!(call.fun().name(), "min" | "max"))
            && (totals.filter_expr().iter().any(Option::is_some)
                || calls.windows(2).any(|pair| pair[0].expressions() != pair[1].expressions()))
    };
    if !plan.exists(|node| Ok(node.downcast_ref::<AggregateExec>().is_some_and(is_affected)))? {
        return filter_pushdown::push_filters(rule, plan, config);
    }
    let mut config = config.clone();
    config.optimizer.enable_aggregate_dynamic_filter_pushdown = false;
    filter_pushdown::push_filters(rule, plan, &config)
}

/// Removes a limit that was pushed into an aggregate which cannot apply it.
///
/// - Bugs: a DISTINCT with a limit whose input has since been sorted runs as a top-k without a direction, and fails.
///   The top-k of groups also cannot find a NaN again in its table.
/// - Examples: `SELECT DISTINCT k, count(*) OVER (PARTITION BY k) FROM pad LIMIT 3`, which the script lacks; `SELECT
///   DISTINCT CASE WHEN id = 3 THEN 'NaN' ELSE f END AS x FROM pad ORDER BY x DESC LIMIT 1`.
/// - Upstream: <https://github.com/apache/datafusion/issues/25350> covers the first, fixed by
///   <https://github.com/apache/datafusion/pull/25349>. For NaN no issue is known.
fn remove_unsafe_group_limits(plan: Arc<dyn ExecutionPlan>) -> Result<Arc<dyn ExecutionPlan>> {
    let fails = |groups: &AggregateExec| match groups.limit_options().map(|limit| limit.descending) {
        None => false,
        Some(None) => !groups.is_unordered_unfiltered_group_by_distinct(),
        Some(Some(_)) => groups.schema().fields().iter().any(|field| field.data_type().is_floating()),
    };
    let done = plan.transform_up(|node| match node.downcast_ref::<AggregateExec>() {
        Some(groups) if fails(groups) => Ok(Transformed::yes(Arc::new(groups.with_new_limit_options(None)) as _)),
        _ => Ok(Transformed::no(node)),
    });
    done.data()
}

/// Adds a sort below a merge whose input is not known to be sorted.
///
/// - Bug: a branch of a union is not sorted by a key that is a function of constants there. The union loses that
///   knowledge, so the plan fails the sanity check.
/// - Example: `(SELECT t AS a, id AS b, NULL::float8 AS c FROM more) UNION ALL (SELECT max(t), 1, min(f) FROM more
///   GROUP BY x) ORDER BY c, a DESC, b DESC`.
/// - Upstream: no issue is known.
fn sort_below_merges(plan: Arc<dyn ExecutionPlan>) -> Result<Arc<dyn ExecutionPlan>> {
    let done = plan.transform_up(|node| match node.downcast_ref::<SortPreservingMergeExec>() {
        Some(merge) if !merge.input().properties().eq_properties.ordering_satisfy(merge.expr().clone())? => {
            let sorted = SortExec::new(merge.expr().clone(), merge.input().clone()).with_preserve_partitioning(true);
            let merged = SortPreservingMergeExec::new(merge.expr().clone(), Arc::new(sorted)).with_fetch(merge.fetch());
            Ok(Transformed::yes(Arc::new(merged) as _))
        }
        _ => Ok(Transformed::no(node)),
    });
    done.data()
}

/// Skips the removal of redundant sort keys if one of the keys is a cast or an alias.
///
/// - Bug: the keys after a unique one are dropped. Keys are matched by name, and a cast has the name of its operand, so
///   a lossy cast of a unique column counts as unique.
/// - Example: `SELECT max(b) AS most FROM nested_keys GROUP BY a ORDER BY a::bool, most LIMIT 3` ignores `most`.
/// - Upstream: no issue is known.
fn keep_keys_after_casts(
    rule: &Logical,
    plan: LogicalPlan,
    config: &dyn OptimizerConfig,
) -> Result<Transformed<LogicalPlan>> {
    let is_disguised = |key: &Expr| matches!(key, Expr::Alias(_) | Expr::Cast(_) | Expr::TryCast(_));
    match &plan {
        LogicalPlan::Sort(sort) if sort.expr.iter().any(|key| is_disguised(&key.expr)) => Ok(Transformed::no(plan)),
        _ => rule.rewrite(plan, config),
    }
}

/// Pushes a filter down, unless it is above an aggregate without keys or with grouping sets.
///
/// - Bug: a condition without columns is pushed below such an aggregate, which returns a row even for an empty input.
/// - Example: `SELECT count(*) FROM t HAVING (SELECT false)` returns one row instead of none.
/// - Upstream: no issue is known. <https://github.com/apache/datafusion/issues/11748> has the same symptom, but with a
///   constant GROUP BY key.
fn keep_above_global_aggregates(
    rule: &Logical,
    plan: LogicalPlan,
    config: &dyn OptimizerConfig,
) -> Result<Transformed<LogicalPlan>> {
    let mut below = &plan;
    while let LogicalPlan::Filter(filter) = below {
        below = &filter.input;
    }
    match below {
        LogicalPlan::Aggregate(all) if matches!(all.group_expr[..], [] | [Expr::GroupingSet(_)]) => {
            Ok(Transformed::no(plan))
        }
        _ => {
            let pushed = normalize_comparisons(plan)?
                .transform_data(|plan| crate::inline_udf::on_trial(|| rule.rewrite(plan, config)));
            pushed.map(|pushed| pushed.update_data(balance_filter))
        }
    }
}

/// Rebuilds a long conjunction as a balanced tree.
///
/// - Limitation: filter pushdown leaves it as a chain, on which each later step takes quadratic time.
/// - Example: `SELECT * FROM t WHERE a <> 1 AND b <> 2 AND …`, with hundreds of conditions. The script lacks it.
/// - Upstream: no issue is known.
fn balance_filter(mut plan: LogicalPlan) -> LogicalPlan {
    const CONDITIONS_MIN: usize = 64;
    if let LogicalPlan::Filter(filter) = &mut plan
        && split_conjunction(&filter.predicate).len() >= CONDITIONS_MIN
    {
        let mut conditions = split_conjunction_owned(std::mem::take(&mut filter.predicate));
        filter.predicate = in_list::join_balanced(&mut conditions, Operator::And);
    }
    plan
}

/// Writes comparisons as `column op literal`, without type metadata or -0, and normalizes IN lists.
///
/// - Bug: filter pushdown takes two equalities of one column for a contradiction unless they are the same expression.
/// - Examples: `SELECT id FROM pad WHERE k = 1 AND 1 = k`; `SELECT id FROM pad WHERE f = 0 AND f = '-0'::float8`.
/// - Upstream: <https://github.com/apache/datafusion/pull/24763> fixes the literal on the left. For -0 no issue is
///   known.
fn normalize_comparisons(plan: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    match plan {
        LogicalPlan::Filter(_) => {}
        LogicalPlan::Join(mut join) => {
            let normalize = |filter: Expr| filter.transform_up(|e| Ok(in_list::normalize_items(e))).data();
            join.filter = join.filter.map(normalize).transpose()?;
            return Ok(Transformed::no(LogicalPlan::Join(join)));
        }
        _ => return Ok(Transformed::no(plan)),
    }
    let normalize_comparison = |expr: Expr| {
        let Expr::BinaryExpr(BinaryExpr { left, op, right }) = &expr else { return Ok(in_list::normalize_items(expr)) };
        let (column, op, value) = match (left.as_ref(), op.swap().filter(|_| compares(*op)), right.as_ref()) {
            (Expr::Literal(value, _), Some(swapped), column @ Expr::Column(_)) => (column, swapped, value),
            (column @ Expr::Column(_), Some(_), Expr::Literal(value, _)) => (column, *op, value),
            _ => return Ok(Transformed::no(expr)),
        };
        let value = match value {
            ScalarValue::Float32(Some(number)) => lit(number + 0.0),
            ScalarValue::Float64(Some(number)) => lit(number + 0.0),
            other => lit(other.clone()),
        };
        let done = binary_expr(column.clone(), op, value);
        let changed = done != expr;
        Ok(Transformed::new_transformed(done, changed))
    };
    plan.map_children(normalize_comparisons)?
        .transform_data(|filter| filter.map_expressions(|e| e.transform_up(normalize_comparison)))
}

/// Keeps IS NOT DISTINCT FROM from becoming a join key until the plan is [`finished`].
///
/// - Bug: whether NULLs are equal is a property of a whole join, but other rules move keys from one join to another.
/// - Example: `SELECT count(*) FROM t a JOIN t b ON a.i = b.i JOIN t c ON c.k IS NOT DISTINCT FROM b.k`.
/// - Upstream: no issue is known.
fn defer_null_safe_keys(
    rule: &Logical,
    plan: LogicalPlan,
    config: &dyn OptimizerConfig,
) -> Result<Transformed<LogicalPlan>> {
    if !matches!(&plan, LogicalPlan::Join(join) if join.filter.is_some()) {
        return Ok(Transformed::no(plan));
    }
    let done = rule.rewrite(plan.clone(), config)?;
    let is_null_safe =
        matches!(&done.data, LogicalPlan::Join(join) if join.null_equality == NullEquality::NullEqualsNull);
    Ok(if is_null_safe { Transformed::no(plan) } else { done })
}

/// Skips the rule that answers aggregates from statistics, if the plan has a FILTER or a `sum`.
///
/// - Bugs: in search of the partial aggregate, the rule passes over one with a FILTER and uses the next one below. It
///   also makes the sum of a constant over no rows 0 instead of NULL.
/// - Examples: `SELECT sum(1) FILTER (WHERE c > 0) FROM (SELECT min(k) c FROM t) s`; `SELECT sum(three) FROM (SELECT 3
///   AS three FROM no_rows) s`.
/// - Upstream: no issue is known.
fn skip_unsafe_statistics(
    rule: &Physical,
    plan: Arc<dyn ExecutionPlan>,
    config: &ConfigOptions,
) -> Result<Arc<dyn ExecutionPlan>> {
    let is_affected = |aggregate: &AggregateExec| {
        aggregate.filter_expr().iter().any(Option::is_some)
            || aggregate.aggr_expr().iter().any(|call| call.fun().name() == "sum")
    };
    match plan.exists(|node| Ok(node.downcast_ref::<AggregateExec>().is_some_and(is_affected)))? {
        true => Ok(plan),
        false => rule.optimize(plan, config),
    }
}

impl OptimizerRule for PatchedRule<Logical, Rewrite> {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn apply_order(&self) -> Option<ApplyOrder> {
        self.0.apply_order()
    }

    fn rewrite(&self, plan: LogicalPlan, config: &dyn OptimizerConfig) -> Result<Transformed<LogicalPlan>> {
        self.1(&self.0, plan, config)
    }
}

impl PhysicalOptimizerRule for PatchedRule<Physical, Optimize> {
    fn optimize(&self, plan: Arc<dyn ExecutionPlan>, config: &ConfigOptions) -> Result<Arc<dyn ExecutionPlan>> {
        self.1(&self.0, plan, config)
    }

    fn name(&self) -> &str {
        self.0.name()
    }

    fn schema_check(&self) -> bool {
        self.0.schema_check()
    }
}
