//! The operator of an [`Evaluate`] node.

use std::fmt;
use std::sync::Arc;

use arrow::array::{RecordBatch, RecordBatchOptions};
use arrow::compute::{concat_batches, filter_record_batch};
use arrow::datatypes::{FieldRef, Schema, SchemaRef};
use datafusion::catalog::Session;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{DFSchema, Result};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::logical_expr::physical_planning_context::PhysicalPlanningContext;
use datafusion::logical_expr::simplify::SimplifyContext;
use datafusion::logical_expr::{Expr, LogicalPlan, UserDefinedLogicalNode, UserDefinedLogicalNodeCore};
use datafusion::optimizer::simplify_expressions::ExprSimplifier;
use datafusion::physical_expr::projection::ProjectionMapping;
use datafusion::physical_expr::{LexOrdering, OrderingRequirements, PhysicalExpr};
use datafusion::physical_plan::metrics::{BaselineMetrics, ExecutionPlanMetricsSet, MetricBuilder, MetricsSet};
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{
    DisplayAs, DisplayFormatType, Distribution, ExecutionPlan, ExecutionPlanProperties, InputDistributionRequirements,
    PlanProperties,
};
use datafusion::physical_planner::{ExtensionPlanner, PhysicalPlanner};
use futures::{StreamExt, TryStreamExt};
use sightline_macros::async_impl;
use sightline_passes::lower::short_circuit::guard_expression;
use sightline_passes::walk::Walk;
use sightline_passes::workaround::signed_zero::add_zeros_in;

use super::has_effects;
use super::node::{Evaluate, Task};
use super::program::{Run, Step};
use crate::refine::rename_columns;

type Plan = Arc<dyn ExecutionPlan>;

pub(super) struct EvaluatePlanner;

#[async_impl]
impl ExtensionPlanner for EvaluatePlanner {
    async fn plan_extension(
        &self,
        planner: &dyn PhysicalPlanner,
        node: &dyn UserDefinedLogicalNode,
        _: &[&LogicalPlan],
        inputs: &[Plan],
        session: &dyn Session,
        context: &PhysicalPlanningContext,
    ) -> Result<Option<Plan>> {
        let Some(evaluate) = node.as_any().downcast_ref::<Evaluate>() else { return Ok(None) };
        let input = rename_columns(inputs[0].clone(), evaluate.input.schema())?;
        if evaluate.task == Task::Fence {
            return Ok(Some(input));
        }
        let acts = evaluate.acts();
        let compile = |expr: Expr, schema: &DFSchema| {
            // The optimizer has simplified all expressions but those that act.
            let expr = if acts { simplify(expr, schema, session)? } else { expr };
            let expr = guard_expression(expr, schema, session.execution_props())?.data;
            planner.create_physical_expr(&expr, schema, session, context)
        };
        let steps = evaluate.exprs.iter().map(|expr| Step::compile(expr.clone(), evaluate.input.schema(), &compile));
        let passed = input.schema().fields().to_vec();
        let added = node.schema().fields()[passed.len()..].iter();
        let work = Work {
            task: evaluate.task,
            steps: steps.collect::<Result<_>>()?,
            added: added.map(|field| Arc::new(field.as_ref().clone().with_nullable(true))).collect(),
            is_stepwise: evaluate.is_stepwise,
            is_interleaved: needs_interleaving(&evaluate.exprs)?,
            is_serial: acts || evaluate.is_stepwise,
            order: input.output_ordering().filter(|_| acts).cloned(),
            description: fmt::from_fn(|f| UserDefinedLogicalNodeCore::fmt_for_explain(evaluate, f)).to_string(),
        };
        EvaluateExec::build(Arc::new(work), input).map(Some)
    }
}

fn simplify(expr: Expr, schema: &DFSchema, session: &dyn Session) -> Result<Expr> {
    let context = SimplifyContext::builder()
        .with_config_options(session.config().options().clone())
        .with_query_execution_start_time(session.execution_props().query_execution_start_time)
        .with_schema(Arc::new(schema.clone()));
    Ok(add_zeros_in(ExprSimplifier::new(context.build()).simplify(expr)?)?.data)
}

/// Whether the calls could notice if each of them ran for a whole batch before the next, as `nextval` and `currval` would.
/// Different sequences cannot, and a function that commits is much faster on batches.
fn needs_interleaving(exprs: &[Expr]) -> Result<bool> {
    let mut calls = Vec::new();
    for expr in exprs {
        expr.apply(|part| {
            if let Expr::ScalarFunction(call) = part
                && has_effects(&call.func)
            {
                calls.push(call);
            }
            Ok(TreeNodeRecursion::Continue)
        })?;
    }
    let is_independent = |position: usize| {
        let call = calls[position];
        let is_own_sequence = || {
            call.name() == "nextval"
                && !call.args.iter().any(Expr::any_column_refs)
                && !calls[..position].contains(&call)
        };
        call.name() == calls[0].name() && (call.func.as_async().is_some() || is_own_sequence())
    };
    Ok(calls.len() > 1 && !(0..calls.len()).all(is_independent))
}

/// What the operator does, whatever its input.
#[derive(Debug)]
struct Work {
    task: Task,
    steps: Vec<Step>,
    /// The columns after those of the input.
    added: Vec<FieldRef>,
    /// It returns each row before it evaluates the next.
    is_stepwise: bool,
    /// It runs all steps for one row before the next row.
    is_interleaved: bool,
    is_serial: bool,
    /// That in which the rows must arrive.
    order: Option<LexOrdering>,
    description: String,
}

impl Work {
    /// The pieces that each give one output batch: their rows, and the position of their first step.
    fn list_pieces(&self, batch: RecordBatch) -> Vec<(RecordBatch, usize)> {
        match self.task {
            _ if batch.num_rows() == 0 => Vec::new(),
            Task::Values => {
                (0..self.steps.len()).step_by(self.added.len()).map(|first| (batch.clone(), first)).collect()
            }
            _ if self.is_stepwise => (0..batch.num_rows()).map(|row| (batch.slice(row, 1), 0)).collect(),
            _ => vec![(batch, 0)],
        }
    }

    async fn run_piece(&self, batch: RecordBatch, first: usize, schema: &SchemaRef, run: &Run) -> Result<RecordBatch> {
        if !self.is_interleaved || batch.num_rows() == 1 {
            return self.run_steps(batch, first, schema, run).await;
        }
        let mut rows = Vec::with_capacity(batch.num_rows());
        for row in 0..batch.num_rows() {
            rows.push(self.run_steps(batch.slice(row, 1), first, schema, run).await?);
        }
        Ok(concat_batches(schema, &rows)?)
    }

    async fn run_steps(
        &self,
        mut batch: RecordBatch,
        first: usize,
        schema: &SchemaRef,
        run: &Run,
    ) -> Result<RecordBatch> {
        if self.task == Task::Filter {
            for condition in &self.steps {
                if batch.num_rows() > 0 {
                    batch = filter_record_batch(&batch, &condition.test(&batch, run).await?)?;
                }
            }
        }
        let mut columns = batch.columns().to_vec();
        for (step, field) in self.steps[first..].iter().zip(&self.added) {
            columns.push(step.run(&batch, field.data_type(), run).await?);
        }
        let size = RecordBatchOptions::new().with_row_count(Some(batch.num_rows()));
        Ok(RecordBatch::try_new_with_options(schema.clone(), columns, &size)?)
    }
}

#[derive(Debug)]
struct EvaluateExec {
    work: Arc<Work>,
    input: Plan,
    properties: Arc<PlanProperties>,
    metrics: ExecutionPlanMetricsSet,
}

impl EvaluateExec {
    fn build(work: Arc<Work>, input: Plan) -> Result<Plan> {
        let passed = input.schema();
        let fields = passed.fields().iter().chain(&work.added).cloned().collect::<Vec<_>>();
        let mapping = ProjectionMapping::from_indices(&Vec::from_iter(0..passed.fields().len()), &passed)?;
        let known = input.equivalence_properties().project(&mapping, Arc::new(Schema::new(fields)));
        let partitioning = input.output_partitioning().clone();
        let properties =
            Arc::new(PlanProperties::new(known, partitioning, input.pipeline_behavior(), input.boundedness()));
        Ok(Arc::new(EvaluateExec { work, input, properties, metrics: ExecutionPlanMetricsSet::new() }))
    }
}

impl DisplayAs for EvaluateExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.work.description, if self.work.is_stepwise { ", row by row" } else { "" })
    }
}

impl ExecutionPlan for EvaluateExec {
    fn name(&self) -> &'static str {
        "EvaluateExec"
    }

    fn children(&self) -> Vec<&Plan> {
        vec![&self.input]
    }

    fn with_new_children(self: Arc<Self>, mut children: Vec<Plan>) -> Result<Plan> {
        EvaluateExec::build(self.work.clone(), children.swap_remove(0))
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        &self.properties
    }

    fn input_distribution_requirements(&self) -> InputDistributionRequirements {
        let required =
            if self.work.is_serial { Distribution::SinglePartition } else { Distribution::UnspecifiedDistribution };
        InputDistributionRequirements::new(vec![required])
    }

    fn required_input_ordering(&self) -> Vec<Option<OrderingRequirements>> {
        vec![self.work.order.clone().map(OrderingRequirements::from)]
    }

    fn maintains_input_order(&self) -> Vec<bool> {
        vec![true]
    }

    fn benefits_from_input_partitioning(&self) -> Vec<bool> {
        vec![!self.work.is_serial]
    }

    fn metrics(&self) -> Option<MetricsSet> {
        Some(self.metrics.clone_inner())
    }

    fn apply_expressions(
        &self,
        _: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        Ok(TreeNodeRecursion::Continue)
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let (schema, calls) = (self.schema(), MetricBuilder::new(&self.metrics).counter("calls", partition));
        let run = Arc::new(Run { options: context.session_config().options().clone(), calls });
        let (splitter, work, metrics) =
            (self.work.clone(), self.work.clone(), BaselineMetrics::new(&self.metrics, partition));
        let batches = self.input.execute(partition, context)?;
        let pieces = batches.map_ok(move |batch| futures::stream::iter(splitter.list_pieces(batch)).map(Result::Ok));
        let rows = pieces.try_flatten().and_then(move |(batch, first)| {
            let (work, schema, run) = (work.clone(), schema.clone(), run.clone());
            async move { work.run_piece(batch, first, &schema, &run).await }
        });
        let rows = rows.try_filter(|batch| std::future::ready(batch.num_rows() > 0));
        let rows = rows.inspect_ok(move |batch| metrics.record_output(batch.num_rows()));
        Ok(Box::pin(RecordBatchStreamAdapter::new(self.schema(), rows)))
    }
}
