//! Works around three sort bugs of DataFusion 55 with operators that leave the rows unchanged.
//!
//! 1. A constant column still counts as constant after an outer join or a grouping set pads it with NULLs, so sorts by
//!    it are dropped: `SELECT one FROM t LEFT JOIN (SELECT 1 AS one, id FROM t WHERE id < 3) r USING (id) ORDER BY 1`.
//!    A barrier hides constants.
//! 2. A sort is pushed below an OFFSET without LIMIT, which then skips the wrong rows: `SELECT n FROM (SELECT n FROM t
//!    ORDER BY n OFFSET 1) s ORDER BY n DESC`. A barrier above the OFFSET stops the sort.
//! 3. A sort that becomes redundant once a lower sort is removed is dropped together with its LIMIT: `SELECT n FROM
//!    (SELECT * FROM (SELECT n, -n AS m FROM t ORDER BY n OFFSET 1) s ORDER BY m) s ORDER BY n LIMIT 1`. Or the LIMIT moves
//!    below a window, which then sees too few rows. It gets an operator of its own, and returns to the sort in a later rule.
//!
//! Removal test: `tests/slt/select/optimizer.slt`, under "padded with NULLs" (1), "No sort moves below an OFFSET" (2)
//! and "leaves its LIMIT" (3), and `order_inherited.slt`, under "counts all rows" (3).
//!
//! Upstream: <https://github.com/apache/datafusion/pull/25408> proposes to stop the pushdown of (2), though for the
//! sake of speed. For (1) and (3) no issue is known.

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
pub(super) fn place_sorts(
    rule: &Physical,
    plan: Arc<dyn ExecutionPlan>,
    config: &ConfigOptions,
) -> Result<Arc<dyn ExecutionPlan>> {
    let sorted = rule.optimize(add_barriers(plan)?, config)?;
    // This barrier must go again, so that later rules can combine the OFFSET with a limit above it.
    let done = sorted.transform_up(|node| match node.downcast_ref::<SortBarrierExec>() {
        Some(barrier) if barrier.kind == BarrierKind::Offset => Ok(Transformed::yes(barrier.input.clone())),
        _ => Ok(Transformed::no(node)),
    });
    done.data()
}

/// Adds a [`SortBarrierExec`] above each OFFSET without LIMIT and each NULL-padded input that has a constant. Splits
/// each top-k sort that has another sort below it into a sort and a limit.
fn add_barriers(plan: Arc<dyn ExecutionPlan>) -> Result<Arc<dyn ExecutionPlan>> {
    let done = plan.transform_up(|node| {
        if node.downcast_ref::<GlobalLimitExec>().is_some_and(|limit| limit.fetch().is_none()) {
            return Ok(Transformed::yes(SortBarrierExec::above(node, BarrierKind::Offset)));
        }
        if let Some(sort) = node.downcast_ref::<SortExec>()
            && let Some(rows) = sort.fetch()
            && node.children()[0].exists(|below| Ok(below.is::<SortExec>()))?
        {
            let whole = SortExec::new(sort.expr().clone(), sort.input().clone());
            let whole = Arc::new(whole.with_preserve_partitioning(sort.preserve_partitioning()));
            return Ok(Transformed::yes(Arc::new(GlobalLimitExec::new(whole, 0, Some(rows))) as _));
        }
        let mut sides = pads(&node).into_iter();
        node.map_children(|input| {
            Ok(
                match sides.next() == Some(true) && !input.properties().equivalence_properties().constants().is_empty()
                {
                    true => Transformed::yes(SortBarrierExec::above(input, BarrierKind::Padded)),
                    false => Transformed::no(input),
                },
            )
        })
    });
    done.data()
}

/// Whether a node may replace the columns of its first input, and of its second, by NULLs.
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
enum BarrierKind {
    /// Hides the input's constants, equivalences and order.
    Padded,
    /// Keeps all properties of the input, including its order.
    Offset,
}

/// Passes its input through. It does not declare that it maintains the order, so no sort is pushed below it.
#[derive(Debug)]
struct SortBarrierExec {
    kind: BarrierKind,
    input: Arc<dyn ExecutionPlan>,
    properties: Arc<PlanProperties>,
}

impl SortBarrierExec {
    fn above(input: Arc<dyn ExecutionPlan>, kind: BarrierKind) -> Arc<dyn ExecutionPlan> {
        let known = PlanProperties::clone(input.properties());
        let properties = match kind {
            BarrierKind::Padded => known.with_eq_properties(EquivalenceProperties::new(input.schema())),
            BarrierKind::Offset => known,
        };
        Arc::new(SortBarrierExec { kind, input, properties: Arc::new(properties) })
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
        Ok(SortBarrierExec::above(children[0].clone(), self.kind))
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
