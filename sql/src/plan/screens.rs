//! Operators that change no row, and stand where DataFusion 55 would misplace sorts. One of the [`rules`](super::rules).
//!
//! - A constant column is none any more once an outer join or a grouping set has padded it with NULLs. DataFusion goes on believing
//!   it, and leaves out sorts by it; so it is not told.
//! - It moves a sort below an OFFSET that has no LIMIT, which then skips other rows.
//! - A sort that turns out needless once a sort below it is gone goes with its LIMIT; so that gets an operator of its own.

use std::fmt;
use std::sync::Arc;

use datafusion::common::config::ConfigOptions;
use datafusion::common::tree_node::{Transformed, TransformedResult, TreeNode, TreeNodeRecursion};
use datafusion::common::{JoinType, Result};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_expr::{EquivalenceProperties, PhysicalExpr};
use datafusion::physical_plan::aggregates::{AggregateExec, AggregateMode};
use datafusion::physical_plan::filter_pushdown::{FilterDescription, FilterPushdownPhase};
use datafusion::physical_plan::joins::{HashJoinExec, NestedLoopJoinExec, SortMergeJoinExec};
use datafusion::physical_plan::limit::GlobalLimitExec;
use datafusion::physical_plan::sorts::sort::SortExec;
use datafusion::physical_plan::{DisplayAs, DisplayFormatType, ExecutionPlan, PlanProperties};

use super::rules::Physical;

/// Applies the rule that places sorts.
pub(super) fn screened(
    rule: &Physical,
    plan: Arc<dyn ExecutionPlan>,
    config: &ConfigOptions,
) -> Result<Arc<dyn ExecutionPlan>> {
    let sorted = rule.optimize(with_screens(plan)?, config)?;
    // Later rules join a limit above to the OFFSET.
    let done = sorted.transform_up(|node| match node.downcast_ref::<Screen>() {
        Some(screen) if screen.of == Screened::Offset => Ok(Transformed::yes(screen.input.clone())),
        _ => Ok(Transformed::no(node)),
    });
    done.data()
}

/// The plan with a [`Screen`] above each such OFFSET, and each padded input that has a constant, and with such limits.
fn with_screens(plan: Arc<dyn ExecutionPlan>) -> Result<Arc<dyn ExecutionPlan>> {
    let done = plan.transform_up(|node| {
        if node.downcast_ref::<GlobalLimitExec>().is_some_and(|limit| limit.fetch().is_none()) {
            return Ok(Transformed::yes(Screen::above(node, Screened::Offset)));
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
                    true => Transformed::yes(Screen::above(input, Screened::Padded)),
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
struct Screen {
    of: Screened,
    input: Arc<dyn ExecutionPlan>,
    properties: Arc<PlanProperties>,
}

impl Screen {
    fn above(input: Arc<dyn ExecutionPlan>, of: Screened) -> Arc<dyn ExecutionPlan> {
        let known = PlanProperties::clone(input.properties());
        let properties = match of {
            Screened::Padded => known.with_eq_properties(EquivalenceProperties::new(input.schema())),
            Screened::Offset => known,
        };
        Arc::new(Screen { of, input, properties: Arc::new(properties) })
    }
}

impl DisplayAs for Screen {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl ExecutionPlan for Screen {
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
        Ok(Screen::above(children[0].clone(), self.of))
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
