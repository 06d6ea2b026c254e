//! Keeps filters from being pushed to another column of the same name.
//!
//! DataFusion 55 finds the column of a filter in a child's schema by its name (`FilterRemapper`). Below a join `a.id` and `b.id` are
//! both `id`, so what a join or a top-k sort above says of the latter would take rows away by the former. While the rule runs, a
//! [`Gate`] stands wherever a name may mislead, and stops the filters that have it. No projection passes one.

use std::collections::HashSet;
use std::fmt;
use std::sync::Arc;

use datafusion::common::config::ConfigOptions;
use datafusion::common::tree_node::{Transformed, TransformedResult, TreeNode, TreeNodeRecursion};
use datafusion::common::{JoinType, Result};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_expr::PhysicalExpr;
use datafusion::physical_expr::expressions::Column;
use datafusion::physical_plan::filter::FilterExec;
use datafusion::physical_plan::filter_pushdown::{ChildFilterDescription, FilterDescription, FilterPushdownPhase};
use datafusion::physical_plan::joins::HashJoinExec;
use datafusion::physical_plan::projection::{ProjectionExec, update_expr};
use datafusion::physical_plan::{DisplayAs, DisplayFormatType, ExecutionPlan, PlanProperties};

use super::rules::Physical;

/// Applies one of DataFusion's rules that push filters down.
pub(super) fn gated(
    rule: &Physical,
    plan: Arc<dyn ExecutionPlan>,
    config: &ConfigOptions,
) -> Result<Arc<dyn ExecutionPlan>> {
    let gated = plan.transform_up(|node| {
        let names = misleading(&node);
        Ok(if names.is_empty() {
            Transformed::no(node)
        } else {
            Transformed::yes(Arc::new(Gate { input: node, names }) as _)
        })
    });
    ungated(rule.optimize(gated?.data, config)?)
}

/// Applies the rule that pushes projections down. It would compute `x, 10 / x` before `WHERE x <> 0`; and it takes a column above a filter
/// that picks columns for the one of that name and place below.
pub(super) fn not_past_filters(
    rule: &Physical,
    plan: Arc<dyn ExecutionPlan>,
    config: &ConfigOptions,
) -> Result<Arc<dyn ExecutionPlan>> {
    let gated = plan.transform_up(|node| {
        let above = node.downcast_ref::<ProjectionExec>().map(ProjectionExec::expr);
        node.clone().map_children(|input| {
            let Some(filter) = input.downcast_ref::<FilterExec>() else { return Ok(Transformed::no(input)) };
            // One that lacks a column of the condition cannot pass; it only tells the filter which columns are wanted.
            Ok(match above.filter(|_| filter.projection().is_none()) {
                Some(exprs) if update_expr(filter.predicate(), exprs, false)?.is_none() => Transformed::no(input),
                _ => Transformed::yes(Arc::new(Gate { input, names: Vec::new() }) as _),
            })
        })
    });
    ungated(rule.optimize(gated?.data, config)?)
}

fn ungated(plan: Arc<dyn ExecutionPlan>) -> Result<Arc<dyn ExecutionPlan>> {
    let ungated = plan.transform_up(|node| {
        Ok(match node.downcast_ref::<Gate>() {
            Some(gate) => Transformed::yes(gate.input.clone()),
            None => Transformed::no(node),
        })
    });
    ungated.data()
}

/// Names that several columns of a node have; and keys of a semi join, whose filters go to both sides, if the other side has
/// something else of that name.
fn misleading(node: &Arc<dyn ExecutionPlan>) -> Vec<String> {
    let (schema, mut seen) = (node.schema(), HashSet::new());
    let mut names =
        schema.fields().iter().map(|f| f.name()).filter(|name| !seen.insert(*name)).cloned().collect::<Vec<_>>();
    let Some(join) = node.downcast_ref::<HashJoinExec>() else { return names };
    for (left, right) in join.on() {
        let (own, other, side) = match join.join_type() {
            JoinType::LeftSemi => (left, right, join.right()),
            JoinType::RightSemi => (right, left, join.left()),
            _ => break,
        };
        let [own, other] = [own, other].map(|key| key.downcast_ref::<Column>().map(Column::name));
        names
            .extend(own.filter(|name| own != other && side.schema().fields().find(name).is_some()).map(str::to_string));
    }
    names
}

#[derive(Debug)]
struct Gate {
    input: Arc<dyn ExecutionPlan>,
    names: Vec<String>,
}

impl DisplayAs for Gate {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl ExecutionPlan for Gate {
    fn name(&self) -> &str {
        "Gate"
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        self.input.properties()
    }

    fn children(&self) -> Vec<&Arc<dyn ExecutionPlan>> {
        vec![&self.input]
    }

    fn apply_expressions(
        &self,
        _: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        Ok(TreeNodeRecursion::Continue)
    }

    fn with_new_children(self: Arc<Self>, children: Vec<Arc<dyn ExecutionPlan>>) -> Result<Arc<dyn ExecutionPlan>> {
        Ok(Arc::new(Gate { input: children[0].clone(), names: self.names.clone() }))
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
        let schema = self.input.schema();
        let plain = (0..schema.fields().len()).filter(|n| !self.names.contains(schema.field(*n).name())).collect();
        let child = ChildFilterDescription::from_child_with_allowed_indices(&filters, plain, &self.input)?;
        Ok(FilterDescription::new().with_child(child))
    }
}
