//! Puts the operators in place of DataFusion's, and of the exchanges that those need.
//!
//! The plan is rewritten from the root down, with a [`Demand`] for each node. Aggregates and sorts are matched before
//! their inputs are rewritten, because one operator replaces several nodes. Windows and joins are matched afterwards;
//! the choice of a window operator depends on which sort has ended up below it.
//!
//! No later rule restores a distribution or an order. So a replacement keeps the number of partitions, and gets a new
//! exchange above it if the hash partitioning is needed.

use std::sync::Arc;

use datafusion::common::Result;
use datafusion::common::config::ConfigOptions;
use datafusion::physical_expr::{AcrossPartitions, EquivalenceProperties};
use datafusion::physical_optimizer::PhysicalOptimizerRule;
use datafusion::physical_plan::aggregates::{AggregateExec, AggregateInputMode, AggregateMode, AggregateOutputMode};
use datafusion::physical_plan::coalesce_partitions::CoalescePartitionsExec;
use datafusion::physical_plan::coop::CooperativeExec;
use datafusion::physical_plan::execution_plan::{EmissionType, replace_children_if_necessary};
use datafusion::physical_plan::filter::FilterExec;
use datafusion::physical_plan::joins::{HashJoinExec, NestedLoopJoinExec};
use datafusion::physical_plan::limit::GlobalLimitExec;
use datafusion::physical_plan::projection::ProjectionExec;
use datafusion::physical_plan::repartition::RepartitionExec;
use datafusion::physical_plan::sorts::sort::SortExec;
use datafusion::physical_plan::sorts::sort_preserving_merge::SortPreservingMergeExec;
use datafusion::physical_plan::statistics::{StatisticsArgs, StatisticsContext};
use datafusion::physical_plan::windows::WindowAggExec;
use datafusion::physical_plan::{ExecutionPlan, ExecutionPlanProperties, Partitioning, PlanProperties};
use sightline_context::registry::PhysicalRule;
use sightline_passes::walk::Walk;

use crate::adjacent::AdjacentGroups;
use crate::demand::{Demand, is_exchange};
use crate::fallback::Template;
use crate::groups::choice::GroupsChoice;
use crate::groups::exec::{GroupsExec, Wanted};
use crate::groups::sorted::SortedGroups;
use crate::groups::stages::plan_stages;
use crate::groups::top::Top;
use crate::join::JoinExec;
use crate::join::spill::SpillingJoinExec;
use crate::node::{Operator, OperatorExec};
use crate::recursion::{deduplicate_by_keys, needs_keys};
use crate::sort::clusters::ClusterSort;
use crate::sort::ranges::RangeSort;
use crate::window::totals::Totals;
use crate::window::{Window, find_functions};
use crate::{Plan, count_partitions};

/// A heap is better than a sort for a limit of fewer batches than this, or of less than this fraction of the rows.
const HEAP_BATCHES: usize = 4;
const HEAP_FRACTION: usize = 256;

/// It runs after the plan is otherwise final, so it must preserve what the operators above rely on.
#[derive(Debug)]
pub(crate) struct ReplaceOperators {
    pub(crate) bound_memory: PhysicalRule,
}

impl PhysicalOptimizerRule for ReplaceOperators {
    fn optimize(&self, plan: Plan, config: &ConfigOptions) -> Result<Plan> {
        let is_parallel = config.execution.target_partitions > 1;
        let is_candidate = |node: &Plan| {
            let is_ordered = node.is::<SortExec>() || node.is::<WindowAggExec>();
            let is_join = node.is::<HashJoinExec>() || node.is::<NestedLoopJoinExec>();
            node.is::<AggregateExec>() || is_join || (is_parallel && is_ordered) || needs_keys(node)
        };
        if !plan.exists(|node| Ok(is_candidate(node)))? {
            return Ok(plan);
        }
        let rewriter = Rewriter { rule: self, is_parallel, batch_rows: config.execution.batch_size.get() };
        rewriter.rewrite(&plan, &Demand { order: count_partitions(&plan) == 1, ..Demand::default() })
    }

    fn name(&self) -> &'static str {
        "replace_operators"
    }

    fn schema_check(&self) -> bool {
        true
    }
}

struct Rewriter<'a> {
    rule: &'a ReplaceOperators,
    /// Serial plans read few rows, and keep DataFusion's sorts and windows.
    is_parallel: bool,
    batch_rows: usize,
}

impl Rewriter<'_> {
    fn rewrite(&self, node: &Plan, demand: &Demand) -> Result<Plan> {
        if let Some(replacement) = self.replace_aggregate(node, demand)? {
            return Ok(replacement);
        }
        if self.is_parallel
            && let Some(replacement) = self.replace_sort(node, demand)?
        {
            return Ok(replacement);
        }
        let mut children = Vec::new();
        for (n, child) in node.children().into_iter().enumerate() {
            children.push(self.rewrite(child, &demand.pass_down(node, n)?)?);
        }
        if self.is_parallel
            && let Some(replacement) = self.replace_window(node, &children, demand)
        {
            return Ok(replacement);
        }
        let node = replace_children_if_necessary(node.clone(), children)?;
        let node = JoinExec::wrap(deduplicate_by_keys(node, &self.rule.bound_memory)?)?;
        Ok(SpillingJoinExec::wrap(node))
    }

    fn create_node(&self, input: Plan, operator: impl Operator, properties: &PlanProperties) -> Plan {
        OperatorExec::create(input, Arc::new(operator), Arc::new(properties.clone()), self.rule.bound_memory.clone())
    }

    /// Replaces a sort, with the merge and the OFFSET above it if there are any.
    fn replace_sort(&self, node: &Plan, demand: &Demand) -> Result<Option<Plan>> {
        let limit = node.downcast_ref::<GlobalLimitExec>();
        let below = limit.map_or(node, GlobalLimitExec::input);
        let merge = below.downcast_ref::<SortPreservingMergeExec>();
        let Some(sort) = merge.map_or(below, SortPreservingMergeExec::input).downcast_ref::<SortExec>() else {
            return Ok(None);
        };
        let (order, input) = (sort.expr().clone(), sort.input());
        let is_merged_alike = merge.is_none_or(|merge| {
            *merge.expr() == order && sort.fetch().is_none_or(|rows| merge.fetch().is_some_and(|merged| merged <= rows))
        });
        if !is_merged_alike || (limit.is_some() && count_partitions(below) > 1) || !self.is_worth_sorting(sort)? {
            return Ok(None);
        }
        let properties = node.properties().as_ref().clone().with_emission_type(EmissionType::Final);
        // The order leaves out a key that is constant within each partition.
        let constants = input.equivalence_properties().constants();
        let may_mix = constants.iter().all(|constant| constant.across_partitions != AcrossPartitions::Heterogeneous);
        if !demand.cluster_keys.is_empty() && may_mix && node.is::<SortExec>() && sort.fetch().is_none() {
            let input = self.rewrite(skip_repartition(input), &Demand::default())?;
            let sort = ClusterSort { keys: demand.cluster_keys.clone(), order };
            return Ok(Some(self.create_node(input, sort, &properties)));
        }
        let end = limit.and_then(|limit| Some(limit.fetch()?.saturating_add(limit.skip())));
        let end = [end, below.fetch(), sort.fetch()].into_iter().flatten().min().unwrap_or(usize::MAX);
        let wanted = limit.map_or(0, GlobalLimitExec::skip).min(end)..end;
        // A sort with one output reads all partitions together, so it does not matter which of them has a row.
        let partitioning = demand.partitioning && count_partitions(node) > 1;
        let input = self.rewrite(input, &Demand { partitioning, ..Demand::default() })?;
        Ok(Some(self.create_node(input, RangeSort { order, wanted }, &properties)))
    }

    fn is_worth_sorting(&self, sort: &SortExec) -> Result<bool> {
        if has_nested_columns(sort.input())
            || sort.input().equivalence_properties().ordering_satisfy(sort.expr().clone())?
        {
            return Ok(false);
        }
        let Some(fetch) = sort.fetch() else { return Ok(true) };
        if fetch < HEAP_BATCHES * self.batch_rows {
            return Ok(false);
        }
        let statistics = StatisticsContext::new().compute(sort.input().as_ref(), &StatisticsArgs::new())?;
        Ok(statistics.num_rows.get_value().is_none_or(|rows| fetch >= rows / HEAP_FRACTION))
    }

    /// `children` have been rewritten.
    fn replace_window(&self, node: &Plan, children: &[Plan], demand: &Demand) -> Option<Plan> {
        find_functions(node)?;
        // Without a sort below it, a running window must go on streaming.
        let input = children.first().filter(|input| node.is::<WindowAggExec>() || is_sorted_first(input))?;
        let window = Arc::new(Window::new(node).filter(|_| !has_nested_columns(input))?);
        let sorted = self.create_node(input.clone(), AdjacentGroups(window.clone()), node.properties());
        let needs_no_input_order = match input.downcast_ref::<OperatorExec>() {
            Some(below) => below.runs::<ClusterSort>() && demand.is_empty(),
            None => input.is::<CoalescePartitionsExec>() && input.fetch().is_none(),
        };
        let totals = needs_no_input_order
            .then(|| Totals::new(&window, Template::new(&sorted, input.children()[0], "fallbacks")?));
        let Some(totals) = totals.flatten() else { return Some(sorted) };
        let properties = node.properties().as_ref().clone().with_emission_type(EmissionType::Final);
        Some(self.create_node(input.children()[0].clone(), totals, &properties))
    }

    /// Replaces the aggregates from `first` to `last`, which is `node`, if they need all rows of each group.
    fn sort_groups(&self, node: &Plan, first: &AggregateExec, last: &AggregateExec) -> Result<Option<Plan>> {
        let outputs = last.cache().output_partitioning().partition_count();
        let is_complete = first.mode().input_mode() == AggregateInputMode::Raw
            && last.mode().output_mode() == AggregateOutputMode::Final
            && last.limit_options().is_none();
        let is_ordered = first.aggr_expr().iter().any(|call| !call.order_bys().is_empty());
        let input = match first.input().downcast_ref::<SortExec>() {
            Some(sort) if is_ordered && sort.fetch().is_none() => sort.input(),
            _ => first.input(),
        };
        // An aggregate of a sorted subquery is expected to see its order.
        if outputs == 1 || !is_complete || input.output_ordering().is_some() || has_nested_columns(input) {
            return Ok(None);
        }
        let Some(groups) = SortedGroups::new(first, last.schema())? else { return Ok(None) };
        let Some(sort) = groups.plan_sort().filter(|_| last.cache().output_ordering().is_none()) else {
            return Ok(None);
        };
        let sunk = groups.sink_sort(input);
        let source = if sunk.is_some() { input.children()[0] } else { skip_repartition(input) };
        let rewritten = self.rewrite(source, &Demand::default())?;
        let properties = last.cache().clone().with_emission_type(EmissionType::Final);
        let properties = properties.with_partitioning(Partitioning::UnknownPartitioning(outputs));
        let add_sort = |input: Plan, sort: ClusterSort| {
            let unordered = properties.clone().with_eq_properties(EquivalenceProperties::new(input.schema()));
            self.create_node(input, sort, &unordered)
        };
        let (keys, clustered) = match sunk {
            Some(sort) => (
                sort.keys.clone(),
                replace_children_if_necessary(input.clone(), vec![add_sort(rewritten.clone(), sort)])?,
            ),
            None => (first.group_expr().input_exprs(), add_sort(groups.project_keys(rewritten.clone())?, sort)),
        };
        let groups = Arc::new(groups);
        let sorted = self.create_node(clustered, AdjacentGroups(groups.clone()), &properties);
        // Without an exchange of its own, DataFusion's aggregate needs the partitions that the input was planned with.
        let has_exchange = [input, last.input()].into_iter().any(|plan| !Arc::ptr_eq(skip_repartition(plan), plan));
        let templates =
            Template::new(&sorted, &rewritten, "sorted_runs").zip(Template::new(node, source, "hashed_runs"));
        // If the aggregates use an order within each group, the sort is always chosen.
        let Some((for_many, for_few)) = templates.filter(|_| has_exchange && !groups.has_order()) else {
            return Ok(Some(sorted));
        };
        let choice = GroupsChoice { groups, keys, for_many, for_few };
        Ok(Some(self.create_node(rewritten, choice, &properties)))
    }

    fn replace_aggregate(&self, node: &Plan, demand: &Demand) -> Result<Option<Plan>> {
        let Some(last) = node.downcast_ref::<AggregateExec>() else { return Ok(None) };
        let first = find_partial(last).unwrap_or(last);
        let partitions = count_partitions(node);
        // Our operators emit any group in any partition, so a partitioning that is needed must be restored above them.
        let exchange = match node.output_partitioning() {
            _ if !demand.partitioning || partitions == 1 => None,
            hash @ Partitioning::Hash(..) => Some(hash.clone()),
            _ => return Ok(None),
        };
        let is_large = count_partitions(first.input()) > 1;
        let add_exchange = |plan: Plan| -> Result<Option<Plan>> {
            Ok(Some(match exchange {
                Some(partitioning) => Arc::new(RepartitionExec::try_new(plan, partitioning)?),
                None => plan,
            }))
        };
        if let Some(plan) = self.sort_groups(node, first, last)? {
            return add_exchange(plan);
        }
        let Some(stages) = plan_stages(first, last, is_large)? else { return Ok(None) };
        let (mut plan, count) = (self.rewrite(first.input(), &Demand::default())?, stages.len());
        for (n, stage) in stages.into_iter().enumerate() {
            let properties = node.properties().as_ref().clone().with_emission_type(EmissionType::Final);
            let (properties, partitions) = match n + 1 == count {
                true => (properties, partitions),
                false => {
                    let own = EquivalenceProperties::new(stage.output_schema.clone());
                    (properties.with_eq_properties(own), count_partitions(&plan))
                }
            };
            let top = demand.top.filter(|top| {
                let data_type = || stage.output_schema.field(top.column).data_type();
                !stage.emits_states
                    && top.column >= stage.key_count()
                    && (data_type().is_integer() || data_type().is_decimal())
            });
            let top = top.map(|top| Top { column: top.column - stage.key_count(), ..top });
            let properties = properties.with_partitioning(Partitioning::UnknownPartitioning(partitions));
            let limit = demand.limit.filter(|_| n + 1 == count && !stage.emits_states);
            plan = GroupsExec::create(plan, Arc::new(stage), Wanted { top, limit }, Arc::new(properties));
        }
        add_exchange(plan)
    }
}

/// The aggregate whose states `last` merges, if only exchanges are between them.
fn find_partial(last: &AggregateExec) -> Option<&AggregateExec> {
    if last.mode().input_mode() != AggregateInputMode::Partial {
        return None;
    }
    let mut below = last.input();
    while below.fetch().is_none() && (is_exchange(below) || below.is::<CooperativeExec>()) {
        below = below.children().first()?;
    }
    below.downcast_ref::<AggregateExec>().filter(|first| *first.mode() == AggregateMode::Partial)
}

/// The input of an exchange by hash, or else the plan itself.
fn skip_repartition(plan: &Plan) -> &Plan {
    match plan.downcast_ref::<RepartitionExec>() {
        Some(exchange) if matches!(exchange.partitioning(), Partitioning::Hash(..)) => exchange.input(),
        _ => plan,
    }
}

/// Such values can be very large, and DataFusion's operators have wrappers that account for them.
fn has_nested_columns(plan: &Plan) -> bool {
    plan.schema().fields().iter().any(|field| field.data_type().is_nested())
}

/// Whether all rows are read by one of our sorts before a rewritten plan returns any.
fn is_sorted_first(plan: &Plan) -> bool {
    let passes_rows = plan.is::<ProjectionExec>()
        || plan.is::<FilterExec>()
        || plan.is::<SortPreservingMergeExec>()
        || find_functions(plan).is_some();
    plan.is::<OperatorExec>() || (passes_rows && is_sorted_first(plan.children()[0]))
}
