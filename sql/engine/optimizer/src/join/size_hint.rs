//! Passes estimates to DataFusion's `JoinSelection`, which chooses the build side and whether a join is partitioned.
//!
//! Its own estimates know no distinct counts. A hint above each input of a join overrides them, and is removed afterwards.

use std::fmt;
use std::sync::Arc;

use datafusion::common::config::ConfigOptions;
use datafusion::common::stats::Precision;
use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::common::{DFSchemaRef, Result, Statistics};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::logical_expr::{Expr, Extension, Join, LogicalPlan, UserDefinedLogicalNodeCore};
use datafusion::physical_optimizer::PhysicalOptimizerRule;
use datafusion::physical_plan::{
    DisplayAs, DisplayFormatType, ExecutionPlan, PhysicalExpr, PlanProperties, StatisticsArgs,
};
use sightline_passes::walk::Walk;

use super::cost::Size;
use crate::estimate::estimate_width;

/// Leaves room for DataFusion to add and multiply sizes.
const HINT_MAX: f64 = 1e15;

/// Puts hints above both inputs, so that the one that is cheaper to build has fewer bytes.
pub(crate) fn add_size_hints(join: &mut Join, left: Size, right: Size) {
    let count_bytes =
        |size: Size, plan: &LogicalPlan| (size.rows * estimate_width(plan.schema())).min(HINT_MAX) as usize;
    let (mut left_bytes, mut right_bytes) = (count_bytes(left, &join.left), count_bytes(right, &join.right));
    if left.build_cost() <= right.build_cost() {
        right_bytes = right_bytes.max(left_bytes);
    } else {
        left_bytes = left_bytes.max(right_bytes + 1);
    }
    for (input, size, bytes) in [(&mut join.left, left, left_bytes), (&mut join.right, right, right_bytes)] {
        let hint = SizeHint { rows: size.rows.min(HINT_MAX).round() as usize, bytes, input: input.clone() };
        *input = Arc::new(LogicalPlan::Extension(Extension { node: Arc::new(hint) }));
    }
}

/// Returns the rows of its input, which are estimated to be so many.
#[derive(Debug, PartialEq, Eq, PartialOrd, Hash)]
pub struct SizeHint {
    pub rows: usize,
    pub bytes: usize,
    pub input: Arc<LogicalPlan>,
}

impl SizeHint {
    pub(crate) fn create_exec(&self, input: Arc<dyn ExecutionPlan>) -> Arc<dyn ExecutionPlan> {
        Arc::new(SizeHintExec { rows: self.rows, bytes: self.bytes, input })
    }
}

impl UserDefinedLogicalNodeCore for SizeHint {
    fn name(&self) -> &'static str {
        "SizeHint"
    }

    fn inputs(&self) -> Vec<&LogicalPlan> {
        vec![&self.input]
    }

    fn schema(&self) -> &DFSchemaRef {
        self.input.schema()
    }

    fn expressions(&self) -> Vec<Expr> {
        Vec::new()
    }

    fn fmt_for_explain(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SizeHint: rows={}", self.rows)
    }

    fn with_exprs_and_inputs(&self, _: Vec<Expr>, mut inputs: Vec<LogicalPlan>) -> Result<Self> {
        Ok(SizeHint { input: Arc::new(inputs.swap_remove(0)), ..*self })
    }
}

#[derive(Debug)]
struct SizeHintExec {
    rows: usize,
    bytes: usize,
    input: Arc<dyn ExecutionPlan>,
}

impl DisplayAs for SizeHintExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SizeHintExec: rows={}", self.rows)
    }
}

impl ExecutionPlan for SizeHintExec {
    fn name(&self) -> &'static str {
        "SizeHintExec"
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        self.input.properties()
    }

    fn children(&self) -> Vec<&Arc<dyn ExecutionPlan>> {
        vec![&self.input]
    }

    fn maintains_input_order(&self) -> Vec<bool> {
        vec![true]
    }

    fn apply_expressions(
        &self,
        _: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        Ok(TreeNodeRecursion::Continue)
    }

    fn with_new_children(self: Arc<Self>, mut children: Vec<Arc<dyn ExecutionPlan>>) -> Result<Arc<dyn ExecutionPlan>> {
        Ok(Arc::new(SizeHintExec { input: children.swap_remove(0), ..*self }))
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        self.input.execute(partition, context)
    }

    fn statistics_from_inputs(&self, _: &[Arc<Statistics>], _: &StatisticsArgs) -> Result<Arc<Statistics>> {
        let statistics = Statistics::new_unknown(&self.schema()).with_num_rows(Precision::Inexact(self.rows));
        Ok(Arc::new(statistics.with_total_byte_size(Precision::Inexact(self.bytes))))
    }
}

/// The rule that removes the hints.
#[derive(Debug)]
pub(crate) struct RemoveSizeHints;

impl PhysicalOptimizerRule for RemoveSizeHints {
    fn optimize(&self, plan: Arc<dyn ExecutionPlan>, _: &ConfigOptions) -> Result<Arc<dyn ExecutionPlan>> {
        let remove = |node: Arc<dyn ExecutionPlan>| match node.downcast_ref::<SizeHintExec>() {
            Some(hint) => Ok(Transformed::yes(hint.input.clone())),
            None => Ok(Transformed::no(node)),
        };
        Ok(plan.transform_up(remove)?.data)
    }

    fn name(&self) -> &'static str {
        "remove_size_hints"
    }

    fn schema_check(&self) -> bool {
        true
    }
}
