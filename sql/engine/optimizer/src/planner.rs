//! Creates the operators for this crate's logical nodes.

use std::sync::Arc;

use datafusion::catalog::Session;
use datafusion::common::Result;
use datafusion::logical_expr::physical_planning_context::PhysicalPlanningContext;
use datafusion::logical_expr::{LogicalPlan, UserDefinedLogicalNode};
use datafusion::physical_plan::ExecutionPlan;
use datafusion::physical_planner::{ExtensionPlanner, PhysicalPlanner};
use sightline_macros::async_impl;
use sightline_plan::refine::rename_columns;

use crate::join::size_hint::SizeHint;
use crate::top_rows::{TopRows, TopRowsExec};

pub(crate) struct Planner;

#[async_impl]
impl ExtensionPlanner for Planner {
    async fn plan_extension(
        &self,
        planner: &dyn PhysicalPlanner,
        node: &dyn UserDefinedLogicalNode,
        _: &[&LogicalPlan],
        inputs: &[Arc<dyn ExecutionPlan>],
        session: &dyn Session,
        context: &PhysicalPlanningContext,
    ) -> Result<Option<Arc<dyn ExecutionPlan>>> {
        let input = || rename_columns(inputs[0].clone(), node.schema());
        if let Some(hint) = node.as_any().downcast_ref::<SizeHint>() {
            return Ok(Some(hint.create_exec(input()?)));
        }
        let Some(top) = node.as_any().downcast_ref::<TopRows>() else { return Ok(None) };
        let create = |expr| planner.create_physical_expr(expr, node.schema(), session, context);
        let keys = top.keys.iter().map(create).collect::<Result<_>>()?;
        Ok(Some(Arc::new(TopRowsExec::new(input()?, keys, create(&top.order)?, top.options, top.count))))
    }
}
