//! A part of a logical plan that runs without the network, and the leaf by which another part reads its rows.

use std::hash::{Hash, Hasher};
use std::sync::{Arc, OnceLock};

use datafusion::catalog::Session;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{DFSchemaRef, Result, internal_datafusion_err};
use datafusion::datasource::DefaultTableSource;
use datafusion::logical_expr::physical_planning_context::PhysicalPlanningContext;
use datafusion::logical_expr::{
    Expr, Extension, LogicalPlan, TableScan, UserDefinedLogicalNode, UserDefinedLogicalNodeCore,
};
use datafusion::physical_planner::{ExtensionPlanner, PhysicalPlanner};
use sightline_macros::async_impl;
use sightline_passes::walk::WalkNested;
use sightline_plan::refine::rename_columns;
use sightline_scan::table::Table;

use crate::Plan;
use crate::slices::Reading;

/// Where the rows of a stage go.
#[derive(Clone, Debug)]
pub(crate) enum Exchange {
    /// To the home.
    Gather,
    /// Each to every node.
    Broadcast,
    /// Each to the node that these keys hash to.
    Shuffle(Vec<Expr>),
}

#[derive(Debug)]
pub(crate) struct Stage {
    pub plan: LogicalPlan,
    pub exchange: Exchange,
    /// It runs on every node, on a share of each table. Otherwise it runs at the home, and may be any plan.
    pub is_spread: bool,
    /// At the home, if it is spread: one for each scan, from left to right.
    pub readings: Vec<Reading>,
    /// Its root is an aggregate. It sends partial states, and its reader merges them.
    pub is_partial: bool,
    /// The estimated number of rows that one reader gets.
    pub rows: usize,
    /// What stands for it in the plan of its reader.
    pub output: StageInput,
}

impl Stage {
    /// The positions of the stages that it reads by broadcast or shuffle.
    pub(crate) fn list_inputs(&self, stages: &[Arc<Stage>]) -> Result<Vec<usize>> {
        let mut inputs = Vec::new();
        self.plan.apply_nested(|node| {
            let input = find_extension::<StageInput>(node).filter(|_| self.is_spread);
            let position = input.map(|input| input.find_stage(stages)).transpose()?;
            // An expression can have copies of a subquery.
            inputs.extend(position.filter(|position| !inputs.contains(position)));
            Ok(TreeNodeRecursion::Continue)
        })?;
        Ok(inputs)
    }
}

/// A leaf that returns the rows of a stage.
#[derive(Clone, Debug)]
pub(crate) struct StageInput {
    schema: DFSchemaRef,
    /// Set when the stage is planned, which is before its reader is.
    operator: Arc<OnceLock<Plan>>,
}

impl StageInput {
    pub(crate) fn new(schema: DFSchemaRef) -> StageInput {
        StageInput { schema, operator: Arc::default() }
    }

    pub(crate) fn to_plan(&self) -> LogicalPlan {
        wrap_extension(self.clone())
    }

    pub(crate) fn find_operator(&self) -> Result<Plan> {
        self.operator.get().cloned().ok_or_else(|| internal_datafusion_err!("a stage is not planned yet"))
    }

    pub(crate) fn set_operator(&self, operator: Plan) {
        assert!(self.operator.set(operator).is_ok(), "a stage is planned once");
    }

    pub(crate) fn find_stage(&self, stages: &[Arc<Stage>]) -> Result<usize> {
        let position = stages.iter().position(|stage| stage.output == *self);
        position.ok_or_else(|| internal_datafusion_err!("a stage reads an unknown stage"))
    }
}

impl PartialEq for StageInput {
    fn eq(&self, other: &StageInput) -> bool {
        Arc::ptr_eq(&self.operator, &other.operator)
    }
}

impl Eq for StageInput {}

impl Hash for StageInput {
    fn hash<H: Hasher>(&self, state: &mut H) {
        Arc::as_ptr(&self.operator).hash(state);
    }
}

impl PartialOrd for StageInput {
    fn partial_cmp(&self, other: &StageInput) -> Option<std::cmp::Ordering> {
        Arc::as_ptr(&self.operator).partial_cmp(&Arc::as_ptr(&other.operator))
    }
}

impl UserDefinedLogicalNodeCore for StageInput {
    fn name(&self) -> &'static str {
        "StageInput"
    }

    fn inputs(&self) -> Vec<&LogicalPlan> {
        Vec::new()
    }

    fn schema(&self) -> &DFSchemaRef {
        &self.schema
    }

    fn expressions(&self) -> Vec<Expr> {
        Vec::new()
    }

    fn fmt_for_explain(&self, f: &mut std::fmt::Formatter) -> std::fmt::Result {
        f.write_str("StageInput")
    }

    fn with_exprs_and_inputs(&self, _: Vec<Expr>, _: Vec<LogicalPlan>) -> Result<StageInput> {
        Ok(self.clone())
    }
}

pub(crate) struct InputPlanner;

#[async_impl]
impl ExtensionPlanner for InputPlanner {
    async fn plan_extension(
        &self,
        _: &dyn PhysicalPlanner,
        node: &dyn UserDefinedLogicalNode,
        _: &[&LogicalPlan],
        _: &[Plan],
        _: &dyn Session,
        _: &PhysicalPlanningContext,
    ) -> Result<Option<Plan>> {
        let Some(input) = node.as_any().downcast_ref::<StageInput>() else { return Ok(None) };
        rename_columns(input.find_operator()?, &input.schema).map(Some)
    }
}

pub(crate) fn find_extension<T: 'static>(node: &LogicalPlan) -> Option<&T> {
    let LogicalPlan::Extension(extension) = node else { return None };
    extension.node.as_any().downcast_ref()
}

pub(crate) fn wrap_extension(node: impl UserDefinedLogicalNodeCore) -> LogicalPlan {
    LogicalPlan::Extension(Extension { node: Arc::new(node) })
}

/// The stored table that a scan reads.
pub(crate) fn find_table(scan: &TableScan) -> Option<&Table> {
    scan.source.downcast_ref::<DefaultTableSource>()?.table_provider.downcast_ref()
}
