//! Works around three sort bugs of DataFusion 55 with operators that leave the rows unchanged.
//!
//! 1. A constant column still counts as constant after an outer join or a grouping set pads it with NULLs, so sorts by
//!    it are dropped: `… LEFT JOIN (SELECT 1 AS one, id FROM t) r USING (id) ORDER BY one`. A barrier hides constants.
//! 2. A sort is pushed below an OFFSET without LIMIT, which then skips the wrong rows:
//!    `(… ORDER BY n OFFSET 1) s ORDER BY n DESC`. A barrier above the OFFSET stops the sort.
//! 3. A sort that becomes redundant once a lower sort is removed is dropped together with its LIMIT:
//!    `((… ORDER BY n OFFSET 1) s ORDER BY m) s ORDER BY n LIMIT 1`. The LIMIT gets an operator of its own.
//!
//! Removal test: `tests/slt/select/optimizer.slt`, under "padded with NULLs" (1), "No sort moves below an OFFSET" (2)
//! and "leaves its LIMIT" (3). No upstream issue is known.

use std::fmt;
use std::sync::Arc;

use datafusion::common::config::ConfigOptions;
use datafusion::common::tree_node::{Transformed, TransformedResult, TreeNodeRecursion};
use datafusion::common::{JoinType, Result};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_expr::{EquivalenceProperties, PhysicalExpr};
use datafusion::physical_plan::aggregates::{AggregateExec, AggregateMode};
use datafusion::physical_plan::filter_pushdown::{FilterDescription, FilterPushdownPhase};
use datafusion::physical_plan::joins::{HashJoinExec, NestedLoopJoinExec, SortMergeJoinExec};
use datafusion::physical_plan::limit::GlobalLimitExec;
use datafusion::physical_plan::sorts::sort::SortExec;
use datafusion::physical_plan::{DisplayAs, DisplayFormatType, ExecutionPlan, PlanProperties};

use super::Physical;
use crate::walk::Walk;

/// Applies the rule that places sorts.
pub(super) fn screened(
    rule: &Physical,
    plan: Arc<dyn ExecutionPlan>,
    config: &ConfigOptions,
) -> Result<Arc<dyn ExecutionPlan>> {
    let sorted = rule.optimize(with_screens(plan)?, config)?;
    // Later rules join a limit above to the OFFSET.
    let done = sorted.transform_up(|node| match node.downcast_ref::<SortBarrierExec>() {
        Some(screen) if screen.of == Screened::Offset => Ok(Transformed::yes(screen.input.clone())),
        _ => Ok(Transformed::no(node)),
    });
    done.data()
}

/// The plan with a [`SortBarrierExec`] above each such OFFSET, and each padded input that has a constant, and with such limits.
fn with_screens(plan: Arc<dyn ExecutionPlan>) -> Result<Arc<dyn ExecutionPlan>> {
    let done = plan.transform_up(|node| {
        if node.downcast_ref::<GlobalLimitExec>().is_some_and(|limit| limit.fetch().is_none()) {
            return Ok(Transformed::yes(SortBarrierExec::above(node, Screened::Offset)));
        }
        if let Some(rows) = node.downcast_ref::<SortExec>().and_then(SortExec::fetch)
            && node.children()[0].exists(|below| Ok(below.is::<SortExec>()))?
        {
            return Ok(Transformed::yes(Arc::new(GlobalLimitExec::new(node, 0, Some(rows))) as _));
        }
        let mut sides = pads(&node).into_iter();
        node.map_children(|input| {
            Ok(
                match sides.next() == Some(true) && !input.properties().equivalence_properties().constants().is_empty()
                {
                    true => Transformed::yes(SortBarrierExec::above(input, Screened::Padded)),
                    false => Transformed::no(input),
                },
            )
        })
    });
    done.data()
}

/// Whether it pads its first input, and its second.
fn pads(node: &Arc<dyn ExecutionPlan>) -> [bool; 2] {
    if let Some(groups) = node.downcast_ref::<AggregateExec>() {
        return [groups.group_expr().has_grouping_set() && *groups.mode() == AggregateMode::Partial, false];
    }
    let join = (node.downcast_ref::<HashJoinExec>().map(|join| *join.join_type()))
        .or_else(|| node.downcast_ref::<NestedLoopJoinExec>().map(|join| *join.join_type()))
        .or_else(|| node.downcast_ref::<SortMergeJoinExec>().map(SortMergeJoinExec::join_type));
    [JoinType::Right, JoinType::Left].map(|outer| join == Some(outer) || join == Some(JoinType::Full))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Screened {
    /// Nothing is known of the values.
    Padded,
    /// All is known that was, the order too.
    Offset,
}

/// The rows of its input. It does not say that it keeps their order, so that no sort passes it.
#[derive(Debug)]
struct SortBarrierExec {
    of: Screened,
    input: Arc<dyn ExecutionPlan>,
    properties: Arc<PlanProperties>,
}

impl SortBarrierExec {
    fn above(input: Arc<dyn ExecutionPlan>, of: Screened) -> Arc<dyn ExecutionPlan> {
        let known = PlanProperties::clone(input.properties());
        let properties = match of {
            Screened::Padded => known.with_eq_properties(EquivalenceProperties::new(input.schema())),
            Screened::Offset => known,
        };
        Arc::new(SortBarrierExec { of, input, properties: Arc::new(properties) })
    }
}

impl DisplayAs for SortBarrierExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl ExecutionPlan for SortBarrierExec {
    fn name(&self) -> &str {
        "ScreenExec"
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        &self.properties
    }

    fn children(&self) -> Vec<&Arc<dyn ExecutionPlan>> {
        vec![&self.input]
    }

    fn benefits_from_input_partitioning(&self) -> Vec<bool> {
        vec![false]
    }

    fn apply_expressions(
        &self,
        _: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        Ok(TreeNodeRecursion::Continue)
    }

    fn with_new_children(self: Arc<Self>, children: Vec<Arc<dyn ExecutionPlan>>) -> Result<Arc<dyn ExecutionPlan>> {
        Ok(SortBarrierExec::above(children[0].clone(), self.of))
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        self.input.execute(partition, context)
    }

    fn gather_filters_for_pushdown(
        &self,
        _: FilterPushdownPhase,
        filters: Vec<Arc<dyn PhysicalExpr>>,
        _: &ConfigOptions,
    ) -> Result<FilterDescription> {
        FilterDescription::from_children(filters, &self.children())
    }
}
