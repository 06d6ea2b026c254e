//! The rules of DataFusion 55, kept from the plans that they would make wrong. `tests/random` found these; each has its record in
//! `tests/slt/select/optimizer.slt`, which tells after an upgrade whether it is still needed.

use std::sync::Arc;

use datafusion::common::config::ConfigOptions;
use datafusion::common::tree_node::{Transformed, TransformedResult, TreeNode};
use datafusion::common::{DFSchema, NullEquality, Result};
use datafusion::logical_expr::{Expr, ExprSchemable, LogicalPlan};
use datafusion::optimizer::extract_equijoin_predicate::ExtractEquijoinPredicate;
use datafusion::optimizer::{ApplyOrder, Optimizer, OptimizerConfig, OptimizerContext, OptimizerRule};
use datafusion::physical_expr::AcrossPartitions;
use datafusion::physical_optimizer::PhysicalOptimizerRule;
use datafusion::physical_optimizer::optimizer::PhysicalOptimizer;
use datafusion::physical_plan::ExecutionPlan;
use datafusion::physical_plan::aggregates::AggregateExec;
use datafusion::physical_plan::limit::LocalLimitExec;
use datafusion::physical_plan::sorts::sort::SortExec;
use datafusion::physical_plan::sorts::sort_preserving_merge::SortPreservingMergeExec;
use sightline_functions::aggregate::extreme_of_floats;

use super::namesakes;

type Logical = Arc<dyn OptimizerRule + Send + Sync>;
pub(super) type Physical = Arc<dyn PhysicalOptimizerRule + Send + Sync>;
type Rewrite = fn(&Logical, LogicalPlan, &dyn OptimizerConfig) -> Result<Transformed<LogicalPlan>>;
type Optimize = fn(&Physical, Arc<dyn ExecutionPlan>, &ConfigOptions) -> Result<Arc<dyn ExecutionPlan>>;

/// A rule, and what applies it.
#[derive(Debug)]
struct Mended<R, F>(R, F);

pub(super) fn logical() -> Vec<Logical> {
    let mended = |rule: Logical| -> Logical {
        let by: Rewrite = match rule.name() {
            "push_down_filter" => not_below_totals,
            "extract_equijoin_predicate" => not_of_nulls,
            _ => return rule,
        };
        Arc::new(Mended(rule, by))
    };
    Optimizer::new().rules.into_iter().map(mended).collect()
}

pub(super) fn physical() -> Vec<Physical> {
    let mended = |rule: Physical| -> Physical {
        let by: Optimize = match rule.name() {
            "FilterPushdown" => namesakes::gated,
            "FilterPushdown(Post)" => |rule, plan, config| namesakes::gated(rule, each_its_own_top(plan)?, config),
            "aggregate_statistics" => not_past_filters,
            _ => return rule,
        };
        Arc::new(Mended(rule, by))
    };
    PhysicalOptimizer::new().rules.into_iter().map(mended).collect()
}

/// What is done to a plan when no rule moves anything in it any more.
pub(super) fn finished(plan: LogicalPlan) -> Result<LogicalPlan> {
    let done = plan.transform_up_with_subqueries(|node| match node {
        LogicalPlan::Join(ref join) if join.on.is_empty() && join.filter.is_some() => ExtractEquijoinPredicate::new()
            .rewrite(node, &OptimizerContext::new())?
            .transform_data(super::waited::calls),
        LogicalPlan::Aggregate(ref groups) if !groups.group_expr.is_empty() => {
            let schema = groups.input.schema().clone();
            node.map_expressions(|e| e.transform_up(|e| extreme(e, &schema)))?.transform_data(super::waited::calls)
        }
        LogicalPlan::Join(_) | LogicalPlan::Sort(_) | LogicalPlan::Window(_) | LogicalPlan::Aggregate(_) => {
            super::waited::calls(node)
        }
        LogicalPlan::Projection(_) | LogicalPlan::Filter(_) => super::waited::nested_calls(node),
        other => Ok(Transformed::no(other)),
    });
    done.data()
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
        _ => rule.rewrite(plan, config),
    }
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

/// Looking for the first half of an aggregate, the rule passes one with FILTER, and answers with the next that it meets.
fn not_past_filters(
    rule: &Physical,
    plan: Arc<dyn ExecutionPlan>,
    config: &ConfigOptions,
) -> Result<Arc<dyn ExecutionPlan>> {
    let filters = |aggregate: &AggregateExec| aggregate.filter_expr().iter().any(Option::is_some);
    match plan.exists(|node| Ok(node.downcast_ref::<AggregateExec>().is_some_and(filters)))? {
        true => Ok(plan),
        false => rule.optimize(plan, config),
    }
}

impl OptimizerRule for Mended<Logical, Rewrite> {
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

impl PhysicalOptimizerRule for Mended<Physical, Optimize> {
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
