//! Works around optimizer rules of DataFusion 55 that produce wrong plans. `tests/random` found these bugs.
//!
//! - Bugs: each submodule, and each workaround function in this file, describes its own.
//! - Example: in `SELECT count(*) FROM t HAVING (SELECT false)` the filter is pushed below the aggregate, so the query
//!   returns one row instead of none.
//! - Remedy: [`logical`] and `physical` wrap the faulty rules, to skip them or to adjust the plan or settings they see.
//!   [`finished`] applies the fixes that must wait until logical optimization is over.
//! - Removal test: each bug has a record in `tests/slt/select/optimizer.slt` (for the example, "A condition without
//!   columns") unless its submodule names another script. After an upgrade, run it with the workaround disabled.
//! - Upstream: see the submodules. The bugs handled in this file have not been matched to issues.

mod blocking_subquery;
mod filter_pushdown;
pub mod group_dependencies;
pub(crate) mod in_list;
pub mod signed_zero;
mod sort_barrier;
pub mod unnest_dependencies;
mod volatile_filter;
mod window_order;

use std::borrow::Cow;
use std::collections::HashSet;
use std::sync::Arc;

use arrow::datatypes::{DataType, Field};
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
use sightline_functions::numeric::NUMERIC;

use crate::datatype::datetime_operators::compares;
use crate::optimize::eager_case::rewrite_case;
use crate::walk::{Walk, WalkNested};

pub type Logical = Arc<dyn OptimizerRule + Send + Sync>;
pub type Physical = Arc<dyn PhysicalOptimizerRule + Send + Sync>;
type Rewrite = fn(&Logical, LogicalPlan, &dyn OptimizerConfig) -> Result<Transformed<LogicalPlan>>;
type Optimize = fn(&Physical, Arc<dyn ExecutionPlan>, &ConfigOptions) -> Result<Arc<dyn ExecutionPlan>>;

/// A rule, and what applies it.
#[derive(Debug)]
struct PatchedRule<R, F>(R, F);

pub fn logical() -> Vec<Logical> {
    let mended = |rule: Logical| -> Logical {
        let by: Rewrite = match rule.name() {
            "push_down_filter" => |rule, plan, config| {
                volatile_filter::push_stable_conditions(plan, |plan| not_below_totals(rule, plan, config))
            },
            "simplify_expressions" => |rule, plan, config| {
                let simplified = rule.rewrite(plan, config)?;
                if simplified.transformed { simplified.transform_data(signed_zero::add_zeros) } else { Ok(simplified) }
            },
            "common_sub_expression_eliminate" => not_before_filters,
            "extract_equijoin_predicate" => not_of_nulls,
            "eliminate_duplicated_expr" => not_by_casts,
            _ => return rule,
        };
        Arc::new(PatchedRule(rule, by))
    };
    Optimizer::new().rules.into_iter().map(mended).collect()
}

pub(crate) fn physical() -> Vec<Physical> {
    let mended = |rule: Physical| -> Physical {
        let by: Optimize = match rule.name() {
            "FilterPushdown" => filter_pushdown::gated,
            "FilterPushdown(Post)" => |rule, plan, config| {
                let plan = each_its_own_top(plan)?;
                let config = not_by_nested_keys(&plan, config)?;
                not_by_several_extremes(rule, plan, &config)
            },
            "EnsureRequirements" => sort_barrier::screened,
            "ProjectionPushdown" => filter_pushdown::not_past_filters,
            "SanityCheckPlan" => |rule, plan, config| rule.optimize(merged_in_order(all_groups(plan)?)?, config),
            "aggregate_statistics" => not_of_filters_or_sums,
            _ => return rule,
        };
        Arc::new(PatchedRule(rule, by))
    };
    PhysicalOptimizer::new().rules.into_iter().map(mended).collect()
}

/// What is done to a plan when no rule moves anything in it any more.
pub fn finished(plan: LogicalPlan) -> Result<LogicalPlan> {
    let plan = plan.transform_up_nested(unmarked).data()?;
    let done = plan.transform_up_nested(|node| match node {
        LogicalPlan::Join(ref join) if join.on.is_empty() && join.filter.is_some() => ExtractEquijoinPredicate::new()
            .rewrite(node, &OptimizerContext::new())?
            .transform_data(with_plain_keys)?
            .transform_data(blocking_subquery::calls),
        LogicalPlan::Join(_) => with_plain_keys(node)?.transform_data(blocking_subquery::calls),
        LogicalPlan::Aggregate(ref groups) => {
            let by_groups = !groups.group_expr.is_empty();
            let call = |e, schema: &DFSchema| match each_key_once(e).transform_data(|e| rewrite_case(e, schema))? {
                done if by_groups => done.transform_data(|e| extreme(e, schema)),
                done => Ok(done),
            };
            let rewrite = |expr, schema: &DFSchema| match expr {
                // It cannot have an alias.
                Expr::GroupingSet(_) => Ok(Transformed::no(expr)),
                _ => expr.transform_up(|e| call(e, schema)),
            };
            crate::traverse::over_expressions(node, rewrite)?.transform_data(blocking_subquery::calls)
        }
        LogicalPlan::Window(_) => {
            let node =
                crate::traverse::over_expressions(node, |expr, schema| expr.transform_up(|e| fold_filter(e, schema)))?;
            window_order::finished(blocking_subquery::calls(node.data)?.data).map(Transformed::yes)
        }
        LogicalPlan::Union(union) => Ok(crate::lower::long_unions::nest_union(union)),
        LogicalPlan::Sort(_) => blocking_subquery::calls(node),
        LogicalPlan::Projection(_) => blocking_subquery::nested_calls(node),
        LogicalPlan::Filter(_) => node.map_expressions(not_of_itself)?.transform_data(blocking_subquery::nested_calls),
        LogicalPlan::Limit(ref limit) if limit.fetch.is_none() => {
            Ok(next_to_sort(limit, &limit.input)?.map_or(Transformed::no(node), Transformed::yes))
        }
        other => Ok(Transformed::no(other)),
    });
    done.data()
}

/// Behind `upper(t) = t` each stands for the other without end, and a window by `t` does not find its order. `IS TRUE` hides the equality.
fn not_of_itself(condition: Expr) -> Result<Transformed<Expr>> {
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

/// LATERAL stays in a plan where nothing is left that names the other side, and has no operator.
fn unmarked(node: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    node.map_children(|input| match input {
        LogicalPlan::Subquery(lateral) if crate::lower::outer_references::free(&lateral.subquery)?.is_empty() => {
            Ok(Transformed::yes(Arc::unwrap_or_clone(lateral.subquery)))
        }
        other => Ok(Transformed::no(other)),
    })
}

/// To the filter that a join makes of its keys -0 is less than 0, and arrays have another order than to its bounds.
fn with_plain_keys(node: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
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

/// An OFFSET moved below what stands between it and its sort: a sort without a limit is dropped where its keys are.
fn next_to_sort(offset: &Limit, input: &Arc<LogicalPlan>) -> Result<Option<LogicalPlan>> {
    let below = match input.as_ref() {
        LogicalPlan::Sort(_) => return Ok(Some(LogicalPlan::Limit(Limit { input: input.clone(), ..offset.clone() }))),
        LogicalPlan::Projection(node) if !node.expr.iter().any(Expr::is_volatile) => &node.input,
        LogicalPlan::SubqueryAlias(node) => &node.input,
        _ => return Ok(None),
    };
    next_to_sort(offset, below)?.map(|moved| input.with_new_exprs(input.expressions(), vec![moved])).transpose()
}

/// `sum(a / b) FILTER (WHERE b <> 0)` would divide in all rows: by groups, in windows, and once `a / b` is found to be common to
/// several calls and computed below them.
fn not_before_filters(
    rule: &Logical,
    plan: LogicalPlan,
    config: &dyn OptimizerConfig,
) -> Result<Transformed<LogicalPlan>> {
    let guard =
        |node| crate::traverse::over_expressions(node, |expr, schema| expr.transform_up(|e| behind_filter(e, schema)));
    let guarded = plan.transform_up_nested(|node| match &node {
        LogicalPlan::Aggregate(calls) if calls.aggr_expr.iter().any(has_filter) => guard(node),
        LogicalPlan::Window(calls) if calls.window_expr.iter().any(has_filter) => guard(node),
        _ => Ok(Transformed::no(node)),
    });
    guarded?.transform_data(|plan| rule.rewrite(plan, config))
}

fn has_filter(call: &Expr) -> bool {
    match call {
        Expr::Alias(alias) => has_filter(&alias.expr),
        Expr::AggregateFunction(call) => call.params.filter.is_some(),
        Expr::WindowFunction(call) => call.params.filter.is_some(),
        _ => false,
    }
}

/// A call whose arguments are computed only where its FILTER holds.
fn behind_filter(mut expr: Expr, schema: &DFSchema) -> Result<Transformed<Expr>> {
    // A CASE forgets what else a text is.
    let is_plain = |field: &Field| {
        let ty = field.data_type();
        ty.is_numeric() || [NUMERIC, DataType::Boolean].contains(ty) || (ty.is_string() && field.metadata().is_empty())
    };
    let (filter, args, order) = match &mut expr {
        // With DISTINCT the order is that of the argument, and has to look like it.
        Expr::AggregateFunction(call) if call.params.order_by.is_empty() || !call.params.distinct => {
            (&call.params.filter, &mut call.params.args, &mut call.params.order_by[..])
        }
        Expr::WindowFunction(call) => (&call.params.filter, &mut call.params.args, &mut [][..]),
        _ => return Ok(Transformed::no(expr)),
    };
    let Some(filter) = filter.as_ref().filter(|filter| !filter.is_volatile()) else { return Ok(Transformed::no(expr)) };
    let mut changed = false;
    for arg in args.iter_mut().chain(order.iter_mut().map(|key| &mut key.expr)) {
        let is_behind =
            matches!(arg, Expr::Case(case) if matches!(&case.when_then_expr[..], [(when, _)] if when == filter));
        if !is_behind
            && arg.any_column_refs()
            && arg.exists(|e| Ok(matches!(e, Expr::BinaryExpr(_) | Expr::ScalarFunction(_))))?
            && arg.to_field(schema).is_ok_and(|(_, field)| is_plain(&field))
        {
            *arg = Expr::Case(Case::new(None, vec![(filter.clone(), Box::new(std::mem::take(arg)))], None));
            changed = true;
        }
    }
    Ok(Transformed::new_transformed(expr, changed))
}

/// Moves the FILTER of a window aggregate that skips NULLs into its argument. The physical plan does not expose the filter.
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

/// The order of an aggregate is run with each key once, while its state has room for all, and `first_value` panics.
fn each_key_once(mut expr: Expr) -> Transformed<Expr> {
    let Expr::AggregateFunction(call) = &mut expr else { return Transformed::no(expr) };
    let (keys, mut seen) = (call.params.order_by.len(), HashSet::new());
    call.params.order_by.retain(|key| seen.insert(key.expr.clone().unalias()));
    Transformed::new_transformed(expr, seen.len() < keys)
}

fn extreme(expr: Expr, schema: &DFSchema) -> Result<Transformed<Expr>> {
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

/// A key that is constant in each branch of a union is left to the merge; yet the partitions of a sort with a limit share the
/// worst row that is still wanted, as though they knew all keys.
fn each_its_own_top(plan: Arc<dyn ExecutionPlan>) -> Result<Arc<dyn ExecutionPlan>> {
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

/// The filter that a sort with a limit or a join makes of its keys finds them again in a scan from the leaves up. Of `ORDER BY a + b, a`
/// it finds `a`, and then `a + b` no more, whose `b` is left to be whichever column has its old place: so such keys make no filter.
fn not_by_nested_keys<'a>(plan: &Arc<dyn ExecutionPlan>, config: &'a ConfigOptions) -> Result<Cow<'a, ConfigOptions>> {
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

/// The least and greatest values so far keep a scan from reading rows that cannot beat them. But aggregates of expressions, and those
/// that have seen no value yet, are not asked, and would miss their rows: so this is done only where all are of one column.
fn not_by_several_extremes(
    rule: &Physical,
    plan: Arc<dyn ExecutionPlan>,
    config: &ConfigOptions,
) -> Result<Arc<dyn ExecutionPlan>> {
    let misleads = |totals: &AggregateExec| {
        let calls = totals.aggr_expr();
        totals.group_expr().is_empty()
            && calls.iter().all(|call| matches!(call.fun().name(), "min" | "max"))
            && (totals.filter_expr().iter().any(Option::is_some)
                || calls.windows(2).any(|pair| pair[0].expressions() != pair[1].expressions()))
    };
    if !plan.exists(|node| Ok(node.downcast_ref::<AggregateExec>().is_some_and(misleads)))? {
        return filter_pushdown::gated(rule, plan, config);
    }
    let mut config = config.clone();
    config.optimizer.enable_aggregate_dynamic_filter_pushdown = false;
    filter_pushdown::gated(rule, plan, &config)
}

/// A DISTINCT that was told of a LIMIT, and whose rows have come to be sorted since, would be run as a top-k without an order. And
/// the top-k of groups does not find a NaN again.
fn all_groups(plan: Arc<dyn ExecutionPlan>) -> Result<Arc<dyn ExecutionPlan>> {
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

/// A branch of a union is not sorted by a key that is a call of constants in it; above the union nobody knows that any more.
fn merged_in_order(plan: Arc<dyn ExecutionPlan>) -> Result<Arc<dyn ExecutionPlan>> {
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

/// Behind a key that tells all rows apart the others are dropped. But keys are known by their names, and a cast is called as its column:
/// `ts::date` would tell the groups of `ts` apart.
fn not_by_casts(rule: &Logical, plan: LogicalPlan, config: &dyn OptimizerConfig) -> Result<Transformed<LogicalPlan>> {
    let is_disguised = |key: &Expr| matches!(key, Expr::Alias(_) | Expr::Cast(_) | Expr::TryCast(_));
    match &plan {
        LogicalPlan::Sort(sort) if sort.expr.iter().any(|key| is_disguised(&key.expr)) => Ok(Transformed::no(plan)),
        _ => rule.rewrite(plan, config),
    }
}

/// An aggregate over all rows has a row though it gets none, so `HAVING false` is not `WHERE false`.
fn not_below_totals(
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
            let pushed =
                written_alike(plan)?.transform_data(|plan| crate::inline_udf::on_trial(|| rule.rewrite(plan, config)));
            pushed.map(|pushed| pushed.update_data(balance_filter))
        }
    }
}

/// The rule leaves a conjunction as a chain, on which each later step takes quadratic time.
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

/// Equalities of one column that are not the same expression are taken for a contradiction, also `a = 2 AND 2 = a`.
fn written_alike(plan: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    match plan {
        LogicalPlan::Filter(_) => {}
        LogicalPlan::Join(mut join) => {
            let normalize = |filter: Expr| filter.transform_up(|e| Ok(in_list::normalize_items(e))).data();
            join.filter = join.filter.map(normalize).transpose()?;
            return Ok(Transformed::no(LogicalPlan::Join(join)));
        }
        _ => return Ok(Transformed::no(plan)),
    }
    let alike = |expr: Expr| {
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
    plan.map_children(written_alike)?.transform_data(|filter| filter.map_expressions(|e| e.transform_up(alike)))
}

/// Whether NULLs are equal is said of a whole join, and other rules move keys among joins: so IS NOT DISTINCT FROM becomes a key only
/// when the plan is [`finished`].
fn not_of_nulls(rule: &Logical, plan: LogicalPlan, config: &dyn OptimizerConfig) -> Result<Transformed<LogicalPlan>> {
    if !matches!(&plan, LogicalPlan::Join(join) if join.filter.is_some()) {
        return Ok(Transformed::no(plan));
    }
    let done = rule.rewrite(plan.clone(), config)?;
    let of_nulls = matches!(&done.data, LogicalPlan::Join(join) if join.null_equality == NullEquality::NullEqualsNull);
    Ok(if of_nulls { Transformed::no(plan) } else { done })
}

/// Looking for the first half of an aggregate, the rule passes one with FILTER, and answers with the next that it meets. And its
/// sum of a constant over no rows is 0.
fn not_of_filters_or_sums(
    rule: &Physical,
    plan: Arc<dyn ExecutionPlan>,
    config: &ConfigOptions,
) -> Result<Arc<dyn ExecutionPlan>> {
    let misleads = |aggregate: &AggregateExec| {
        aggregate.filter_expr().iter().any(Option::is_some)
            || aggregate.aggr_expr().iter().any(|call| call.fun().name() == "sum")
    };
    match plan.exists(|node| Ok(node.downcast_ref::<AggregateExec>().is_some_and(misleads)))? {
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
