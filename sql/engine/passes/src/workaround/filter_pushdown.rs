//! Keeps filters from being pushed to another column of the same name.
//!
//! - Bug: DataFusion 55 looks up a filter's column in a child's schema by name (`FilterRemapper`). In a join, `x.a` and
//!   `y.a` are both `a`, so a filter on `y.a` from a join or top-k sort above removes rows by `x.a` instead.
//! - Example: `SELECT x.a, y.a FROM t x JOIN t y ON x.a = y.b ORDER BY y.a LIMIT 3`.
//! - Remedy: while the rule runs, a [`FilterBarrierExec`] sits wherever a name is ambiguous and stops filters that use
//!   it. No projection passes the barrier either, which [`push_projections`] uses against projection pushdown bugs.
//! - Removal test: `tests/slt/select/optimizer.slt`, "A filter stays with its column" and "is computed after WHERE".
//! - Upstream (filters only): <https://github.com/apache/datafusion/issues/25244> (joins) and
//!   <https://github.com/apache/datafusion/issues/25296>, fixed by <https://github.com/apache/datafusion/pull/25259>.

use std::collections::HashSet;
use std::fmt;
use std::sync::Arc;

use datafusion::common::config::ConfigOptions;
use datafusion::common::tree_node::{Transformed, TransformedResult, TreeNodeRecursion};
use datafusion::common::{JoinType, Result};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_expr::PhysicalExpr;
use datafusion::physical_expr::expressions::Column;
use datafusion::physical_plan::filter::FilterExec;
use datafusion::physical_plan::filter_pushdown::{ChildFilterDescription, FilterDescription, FilterPushdownPhase};
use datafusion::physical_plan::joins::HashJoinExec;
use datafusion::physical_plan::projection::{ProjectionExec, update_expr};
use datafusion::physical_plan::{DisplayAs, DisplayFormatType, ExecutionPlan, PlanProperties};

use super::Physical;
use crate::walk::Walk;

/// Applies one of DataFusion's rules that push filters down.
pub(super) fn push_filters(
    rule: &Physical,
    plan: Arc<dyn ExecutionPlan>,
    config: &ConfigOptions,
) -> Result<Arc<dyn ExecutionPlan>> {
    let guarded = plan.transform_up(|node| {
        let names = list_ambiguous_names(&node);
        Ok(if names.is_empty() {
            Transformed::no(node)
        } else {
            Transformed::yes(Arc::new(FilterBarrierExec { input: node, names }) as _)
        })
    });
    remove_barriers(rule.optimize(guarded?.data, config)?)
}

/// Applies the rule that pushes projections down, without letting them pass a filter.
///
/// - Bugs: the rule computes a projection before the filter that guards it. Above a filter with a projection of its
///   own, it also mistakes a column for the one with the same name and index below.
/// - Examples: `SELECT f, id / f + k FROM pad WHERE f <> 0`; `SELECT b.id, b.n - a.k FROM pad a FULL JOIN pad b ON true
///   WHERE a.id IS NULL`.
/// - Upstream: no issue is known.
pub(super) fn push_projections(
    rule: &Physical,
    plan: Arc<dyn ExecutionPlan>,
    config: &ConfigOptions,
) -> Result<Arc<dyn ExecutionPlan>> {
    let guarded = plan.transform_up(|node| {
        let above = node.downcast_ref::<ProjectionExec>().map(ProjectionExec::expr);
        node.clone().map_children(|input| {
            let Some(filter) = input.downcast_ref::<FilterExec>() else { return Ok(Transformed::no(input)) };
            // A projection that lacks a column of the condition cannot pass. It only narrows the filter's output.
            Ok(match above.filter(|_| filter.projection().is_none()) {
                Some(exprs) if update_expr(filter.predicate(), exprs, false)?.is_none() => Transformed::no(input),
                _ => Transformed::yes(Arc::new(FilterBarrierExec { input, names: Vec::new() }) as _),
            })
        })
    });
    remove_barriers(rule.optimize(guarded?.data, config)?)
}

fn remove_barriers(plan: Arc<dyn ExecutionPlan>) -> Result<Arc<dyn ExecutionPlan>> {
    let removed = plan.transform_up(|node| {
        Ok(match node.downcast_ref::<FilterBarrierExec>() {
            Some(barrier) => Transformed::yes(barrier.input.clone()),
            None => Transformed::no(node),
        })
    });
    removed.data()
}

/// The names that several columns of a node share. A filter on the key of a semi join goes to both sides, so that key
/// counts too if the other side has a different column of its name.
fn list_ambiguous_names(node: &Arc<dyn ExecutionPlan>) -> Vec<String> {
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
struct FilterBarrierExec {
    input: Arc<dyn ExecutionPlan>,
    names: Vec<String>,
}

impl DisplayAs for FilterBarrierExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl ExecutionPlan for FilterBarrierExec {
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
        Ok(Arc::new(FilterBarrierExec { input: children[0].clone(), names: self.names.clone() }))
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
