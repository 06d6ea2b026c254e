//! The physical rules that guard the conditions of filters.

use std::any::Any;
use std::fmt;
use std::sync::Arc;

use datafusion::common::config::ConfigOptions;
use datafusion::common::tree_node::{Transformed, TransformedResult, TreeNodeRecursion};
use datafusion::common::{Result, Statistics};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_optimizer::PhysicalOptimizerRule;
use datafusion::physical_plan::execution_plan::replace_children_if_necessary;
use datafusion::physical_plan::filter::{FilterExec, FilterExecBuilder};
use datafusion::physical_plan::metrics::MetricsSet;
use datafusion::physical_plan::{
    ChildStats, DisplayAs, DisplayFormatType, ExecutionPlan, PlanProperties, StatisticsArgs,
};

use super::guarded::{Expression, guard_conjuncts, guard_within_conjuncts};
use crate::optimize::cooperative::Replacement;
use crate::optimize::eager_and;
use crate::walk::Walk;

type Plan = Arc<dyn ExecutionPlan>;

/// Guards the AND and OR inside the conjuncts of filters. A scan can still take over each conjunct.
#[derive(Debug)]
pub struct Guards;

impl PhysicalOptimizerRule for Guards {
    fn optimize(&self, plan: Plan, _: &ConfigOptions) -> Result<Plan> {
        let guarded = plan.transform_up(|node| {
            let Some(filter) = node.downcast_ref::<FilterExec>() else { return Ok(Transformed::no(node)) };
            let predicate = guard_within_conjuncts(filter.predicate().clone())?;
            let guarded = predicate.transformed.then(|| replace_predicate(filter, predicate.data)).transpose()?;
            let changed = eager_and::filter(guarded.as_ref().unwrap_or(filter))?.or(guarded);
            Ok(changed.map_or(Transformed::no(node), |filter| Transformed::yes(Arc::new(filter) as Plan)))
        });
        guarded.data()
    }

    fn name(&self) -> &'static str {
        "guards"
    }

    fn schema_check(&self) -> bool {
        true
    }
}

/// Guards the conjuncts of each filter that no scan has taken over. It must be the last physical rule.
#[derive(Debug)]
pub struct GuardFilters;

impl PhysicalOptimizerRule for GuardFilters {
    fn optimize(&self, plan: Plan, _: &ConfigOptions) -> Result<Plan> {
        plan.transform_up(guard_filter).data()
    }

    fn name(&self) -> &'static str {
        "guard_filters"
    }

    fn schema_check(&self) -> bool {
        true
    }
}

fn replace_predicate(filter: &FilterExec, predicate: Expression) -> Result<FilterExec> {
    FilterExecBuilder::from(filter).with_predicate(predicate).build()
}

fn guard_filter(node: Plan) -> Result<Transformed<Plan>> {
    let Some(filter) = node.downcast_ref::<FilterExec>() else { return Ok(Transformed::no(node)) };
    let Some(predicate) = guard_conjuncts(filter.predicate())? else { return Ok(Transformed::no(node)) };
    let guarded = replace_predicate(filter, predicate)?;
    let guarded: Plan = Arc::new(GuardedFilter { plain: Arc::new(filter.clone()), guarded });
    if (node.as_ref() as &dyn Any).is::<FilterExec>() {
        return Ok(Transformed::yes(guarded));
    }
    // The downcast has seen through a wrapper. One that runs the filter inside a scan takes no replacement, and needs none.
    Ok(node.with_new_state(Arc::new(Replacement(guarded))).map_or(Transformed::no(node), Transformed::yes))
}

/// Runs as `guarded`, but has the properties of `plain`: operators above may rely on the equalities in its condition.
#[derive(Debug)]
struct GuardedFilter {
    plain: Plan,
    guarded: FilterExec,
}

impl DisplayAs for GuardedFilter {
    fn fmt_as(&self, format: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.plain.fmt_as(format, f)
    }
}

impl ExecutionPlan for GuardedFilter {
    fn name(&self) -> &str {
        self.plain.name()
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        self.guarded.execute(partition, context)
    }

    fn metrics(&self) -> Option<MetricsSet> {
        self.guarded.metrics()
    }

    fn with_new_children(self: Arc<Self>, children: Vec<Plan>) -> Result<Plan> {
        guard_filter(replace_children_if_necessary(self.plain.clone(), children)?).data()
    }

    fn reset_state(self: Arc<Self>) -> Result<Plan> {
        guard_filter(self.plain.clone()).data()
    }

    fn downcast_delegate(&self) -> Option<&dyn ExecutionPlan> {
        Some(self.plain.as_ref())
    }

    fn children(&self) -> Vec<&Plan> {
        self.plain.children()
    }

    fn fetch(&self) -> Option<usize> {
        self.plain.fetch()
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        self.plain.properties()
    }

    fn statistics_from_inputs(&self, inputs: &[Arc<Statistics>], args: &StatisticsArgs) -> Result<Arc<Statistics>> {
        self.plain.statistics_from_inputs(inputs, args)
    }

    fn child_stats_requests(&self, partition: Option<usize>) -> Vec<ChildStats> {
        self.plain.child_stats_requests(partition)
    }

    fn apply_expressions(
        &self,
        visit: &mut dyn FnMut(&Expression) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        self.plain.apply_expressions(visit)
    }
}
