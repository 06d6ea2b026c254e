//! Tells a scan below a filter the order of `ORDER BY … LIMIT`, which DataFusion passes through no filter.
//!
//! The scan then starts with the parts, row groups and chunks that begin this order, and the sort's dynamic filter soon skips
//! the others.

use std::sync::Arc;

use datafusion::common::Result;
use datafusion::common::config::ConfigOptions;
use datafusion::common::tree_node::{Transformed, TransformedResult, TreeNode};
use datafusion::datasource::physical_plan::FileScanConfig;
use datafusion::physical_expr::PhysicalSortExpr;
use datafusion::physical_expr::expressions::Column;
use datafusion::physical_optimizer::PhysicalOptimizerRule;
use datafusion::physical_plan::execution_plan::replace_children_if_necessary;
use datafusion::physical_plan::filter::FilterExec;
use datafusion::physical_plan::projection::ProjectionExec;
use datafusion::physical_plan::sorts::sort::SortExec;
use datafusion::physical_plan::{ExecutionPlan, SortOrderPushdownResult};
use sightline_storage::column_cache::CHUNK_ROWS;

use crate::filter::Expr;
use crate::source::HybridSource;

type Plan = Arc<dyn ExecutionPlan>;

/// The rule. It must run before dynamic filters are pushed into scans.
#[derive(Debug)]
pub struct OrderFilteredScans;

impl PhysicalOptimizerRule for OrderFilteredScans {
    fn optimize(&self, plan: Plan, _: &ConfigOptions) -> Result<Plan> {
        let rewrite = |node: Plan| {
            let sort = node.downcast_ref::<SortExec>().filter(|sort| sort.fetch().is_some());
            let input = sort.map(|sort| push_order(sort.input(), sort.expr().first(), false)).transpose()?.flatten();
            match input {
                Some(input) => replace_children_if_necessary(node, vec![input]).map(Transformed::yes),
                None => Ok(Transformed::no(node)),
            }
        };
        plan.transform_up(rewrite).data()
    }

    fn name(&self) -> &'static str {
        "order_filtered_scans"
    }

    fn schema_check(&self) -> bool {
        true
    }
}

/// None unless the key is a column of a scan, with a filter in between.
fn push_order(plan: &Plan, key: &PhysicalSortExpr, is_filtered: bool) -> Result<Option<Plan>> {
    let Some(position) = key.expr.downcast_ref::<Column>().map(Column::index) else { return Ok(None) };
    let filter = plan.downcast_ref::<FilterExec>().filter(|filter| filter.fetch().is_none());
    let (input, expr) = if let Some(filter) = filter {
        let position = filter.projection().as_ref().map_or(position, |picked| picked[position]);
        (filter.input(), Arc::new(Column::new(filter.input().schema().field(position).name(), position)) as Expr)
    } else if let Some(projection) = plan.downcast_ref::<ProjectionExec>() {
        (projection.input(), projection.expr()[position].expr.clone())
    } else if is_filtered && HybridSource::of_plan(plan).is_some_and(|(scan, _)| is_large(scan)) {
        return Ok(match plan.try_pushdown_sort(std::slice::from_ref(key))? {
            SortOrderPushdownResult::Inexact { inner } => Some(inner),
            SortOrderPushdownResult::Exact { .. } | SortOrderPushdownResult::Unsupported => None,
        });
    } else {
        return Ok(None);
    };
    let input = push_order(input, &PhysicalSortExpr::new(expr, key.options), is_filtered || filter.is_some())?;
    input.map(|input| replace_children_if_necessary(plan.clone(), vec![input])).transpose()
}

/// Rows of a small table that tie come in the order in which they were written.
fn is_large(scan: &FileScanConfig) -> bool {
    scan.statistics().num_rows.get_value().is_some_and(|rows| *rows > CHUNK_ROWS)
}
