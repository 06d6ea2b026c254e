//! Lets the error of a scalar subquery wait until a row needs its value.
//!
//! DataFusion runs the subqueries of a query before its first row, and fails with them. Here the result of one that fails on its
//! data stays unset instead. Reading such a result is an error, for which the subquery's own is reported.

use std::fmt;
use std::sync::Arc;

use datafusion::common::tree_node::{Transformed, TransformedResult, TreeNodeRecursion};
use datafusion::common::{DataFusionError, Result};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_plan::scalar_subquery::{ScalarSubqueryExec, ScalarSubqueryLink};
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{
    DisplayAs, DisplayFormatType, ExecutionPlan, PhysicalExpr, PlanProperties, execute_stream,
};
use datafusion::scalar::ScalarValue;
use futures::TryStreamExt;
use futures::future::try_join_all;
use sightline_context::error::from_datafusion;
use sightline_functions::error::to_datafusion;
use sightline_passes::walk::Walk;
use sightline_types::error::{Error, SqlState};
use tokio::sync::OnceCell;

use super::correlated::read_only_value;

type Plan = Arc<dyn ExecutionPlan>;

pub(crate) fn defer_subquery_errors(plan: Plan) -> Result<Plan> {
    let replace = |node: Plan| match node.downcast_ref::<ScalarSubqueryExec>() {
        Some(eager) => Ok(Transformed::yes(DeferringExec::create(eager, eager.children().into_iter().cloned()))),
        None => Ok(Transformed::no(node)),
    };
    plan.transform_up(replace).data()
}

#[derive(Debug)]
struct DeferringExec {
    /// Holds the plans and their results, and is never executed.
    eager: Arc<ScalarSubqueryExec>,
    /// How the subqueries ended. All partitions share one run.
    outcome: Arc<OnceCell<Outcome>>,
}

#[derive(Debug)]
enum Outcome {
    /// With the first error that waits for a row, if there is one.
    Ready(Option<Arc<Error>>),
    Failed(Arc<DataFusionError>),
}

impl DeferringExec {
    /// `children` are the query and then its subqueries.
    fn create(eager: &ScalarSubqueryExec, mut children: impl Iterator<Item = Plan>) -> Plan {
        let input = children.next().expect("the query is the first child");
        let links = eager.subqueries().iter().zip(children).map(|(old, plan)| ScalarSubqueryLink { plan, ..*old });
        let eager = Arc::new(ScalarSubqueryExec::new(input, links.collect(), eager.results().clone()));
        Arc::new(DeferringExec { eager, outcome: Arc::default() })
    }
}

async fn run_subqueries(node: &ScalarSubqueryExec, task: &Arc<TaskContext>) -> Outcome {
    match try_join_all(node.subqueries().iter().map(|link| run_link(node, link, task))).await {
        Ok(deferred) => Outcome::Ready(deferred.into_iter().flatten().next().map(Arc::new)),
        Err(error) => Outcome::Failed(Arc::new(error)),
    }
}

/// Sets the result of a subquery, or returns the error that may wait.
async fn run_link(
    node: &ScalarSubqueryExec,
    link: &ScalarSubqueryLink,
    task: &Arc<TaskContext>,
) -> Result<Option<Error>> {
    let error = match read_only_value(&mut execute_stream(link.plan.clone(), task.clone())?).await {
        Ok(value) => {
            let value = value.map_or_else(|| ScalarValue::try_from(link.plan.schema().field(0).data_type()), Ok)?;
            return node.results().set(link.index, value).map(|()| None);
        }
        Err(error) => Arc::new(error),
    };
    let translated = from_datafusion(DataFusionError::Shared(error.clone()));
    // The classes of cardinality violations and data exceptions.
    let may_wait = ["21", "22"].iter().any(|class| translated.code().as_str().starts_with(class));
    if may_wait { Ok(Some(translated)) } else { Err(DataFusionError::Shared(error)) }
}

/// DataFusion takes the reading of an unset result for an internal error. Any other is the query's own.
fn explain_error(error: DataFusionError, deferred: Option<&Error>) -> DataFusionError {
    let Some(cause) = deferred else { return error };
    let error = Arc::new(error);
    match from_datafusion(DataFusionError::Shared(error.clone())).code() {
        SqlState::INTERNAL_ERROR => to_datafusion(cause.again()),
        _ => DataFusionError::Shared(error),
    }
}

impl DisplayAs for DeferringExec {
    fn fmt_as(&self, format: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.eager.fmt_as(format, f)
    }
}

impl ExecutionPlan for DeferringExec {
    fn name(&self) -> &str {
        self.eager.name()
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        self.eager.properties()
    }

    fn children(&self) -> Vec<&Plan> {
        self.eager.children()
    }

    fn apply_expressions(
        &self,
        _: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        Ok(TreeNodeRecursion::Continue)
    }

    fn with_new_children(self: Arc<Self>, children: Vec<Plan>) -> Result<Plan> {
        Ok(DeferringExec::create(&self.eager, children.into_iter()))
    }

    fn reset_state(self: Arc<Self>) -> Result<Plan> {
        self.eager.results().clear();
        Ok(DeferringExec::create(&self.eager, self.children().into_iter().cloned()))
    }

    fn execute(&self, partition: usize, task: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let (eager, outcome) = (self.eager.clone(), self.outcome.clone());
        let started = async move {
            let deferred = match outcome.get_or_init(|| run_subqueries(&eager, &task)).await {
                Outcome::Ready(deferred) => deferred.clone(),
                Outcome::Failed(error) => return Err(DataFusionError::Shared(error.clone())),
            };
            let explain = move |error| explain_error(error, deferred.as_deref());
            Ok(eager.input().execute(partition, task).map_err(&explain)?.map_err(explain))
        };
        Ok(Box::pin(RecordBatchStreamAdapter::new(self.schema(), futures::stream::once(started).try_flatten())))
    }
}
