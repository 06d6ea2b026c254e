//! The root of a task: it prepares the rows for their exchange, and counts them.

use std::fmt;
use std::sync::Arc;
use std::time::Instant;

use arrow::array::RecordBatch;
use arrow::datatypes::{Field, Schema};
use datafusion::common::Result;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_expr::expressions::{Column, lit};
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{
    DisplayAs, DisplayFormatType, ExecutionPlan, ExecutionPlanProperties, PhysicalExpr, PlanProperties, execute_stream,
};
use futures::{TryStreamExt, stream};
use sightline_functions::error::to_datafusion;
use sightline_storage::table::memory::{compacted, used_by_rows};

use super::link::{Link, TaskSummary};
use super::{build_batch, build_properties};
use crate::Plan;
use crate::stage::Exchange;

type Key = Arc<dyn PhysicalExpr>;

#[derive(Clone, Debug)]
pub(crate) struct StageExec {
    link: Arc<Link>,
    input: Plan,
    /// The keys of a shuffle that are no columns. They are appended, because the library cannot send our functions.
    computed: Vec<Key>,
    /// Over the output.
    pub(super) hashed: Vec<Key>,
    properties: Arc<PlanProperties>,
}

impl StageExec {
    pub(crate) fn try_new(link: Arc<Link>, input: Plan, keys: Vec<Key>) -> Result<StageExec> {
        // Without a seed, the rows that reach a node would also hash to one of its threads.
        let (mut fields, mut computed, mut hashed) = (link.schema.fields().to_vec(), Vec::new(), vec![lit(1)]);
        for key in keys {
            let position = key.downcast_ref::<Column>().map_or(fields.len(), Column::index);
            if position == fields.len() {
                fields.push(Arc::new(Field::new("key", key.data_type(&link.schema)?, true)));
                computed.push(key);
            }
            hashed.push(Arc::new(Column::new(fields[position].name(), position)));
        }
        let is_shuffled = matches!(link.exchange, Exchange::Shuffle(_));
        let partitions = if is_shuffled { input.output_partitioning().partition_count() } else { 1 };
        let properties = build_properties(Arc::new(Schema::new(fields)), partitions);
        Ok(StageExec { link, input, computed, hashed, properties })
    }

    fn prepare_batch(&self, batch: &RecordBatch) -> Result<RecordBatch> {
        let (mut columns, rows) = (batch.columns().to_vec(), batch.num_rows());
        for key in &self.computed {
            columns.push(key.evaluate(batch)?.into_array(rows)?);
        }
        let batch = build_batch(&self.schema(), columns, rows)?;
        match self.link.exchange {
            // It is held until all nodes have read it, and counted with all the memory that it shares.
            Exchange::Broadcast => compacted(batch).map_err(to_datafusion),
            Exchange::Gather | Exchange::Shuffle(_) => Ok(batch),
        }
    }
}

impl DisplayAs for StageExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let exchange = match &self.link.exchange {
            Exchange::Gather if self.link.is_written => "write".to_owned(),
            Exchange::Gather => "gather".to_owned(),
            Exchange::Broadcast => "broadcast".to_owned(),
            Exchange::Shuffle(keys) => {
                format!("shuffle by [{}]", Vec::from_iter(keys.iter().map(ToString::to_string)).join(", "))
            }
        };
        let verb = if self.link.is_written { "wrote" } else { "returned" };
        let tasks = Vec::from_iter(self.link.tasks.lock().iter().map(|task| describe_task(task, verb)));
        write!(f, "StageExec: stage={}, {exchange}, tasks=[{}]", self.link.position + 1, tasks.join("; "))
    }
}

fn describe_task(task: &TaskSummary, verb: &str) -> String {
    let share = task.table_rows.map(|rows| format!(": {rows} rows"));
    let report = task.report.map(|report| {
        format!(" ({verb} {} rows, {} bytes in {:.1} ms)", report.rows, report.bytes, report.elapsed_us as f64 / 1e3)
    });
    format!("node {}{}{}", task.node, share.unwrap_or_default(), report.unwrap_or_default())
}

impl ExecutionPlan for StageExec {
    fn name(&self) -> &'static str {
        "StageExec"
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let started = Instant::now();
        let rows = match self.link.exchange {
            Exchange::Shuffle(_) => self.input.execute(partition, context)?,
            Exchange::Gather | Exchange::Broadcast => execute_stream(self.input.clone(), context)?,
        };
        let rows = stream::try_unfold((self.clone(), rows), move |(stage, mut rows)| async move {
            let batch = rows.try_next().await?.map(|batch| stage.prepare_batch(&batch)).transpose()?;
            let (count, bytes) = batch.as_ref().map_or((0, 0), |batch| (batch.num_rows() as u64, used_by_rows(batch)));
            stage.link.own.lock().add(count, bytes, started.elapsed());
            // Other nodes wait for their streams to be served, and a node may have only one thread.
            tokio::task::yield_now().await;
            Ok(batch.map(|batch| (batch, (stage, rows))))
        });
        let rows = rows.try_filter(|batch| std::future::ready(batch.num_rows() > 0));
        Ok(Box::pin(RecordBatchStreamAdapter::new(self.schema(), rows)))
    }

    fn with_new_children(self: Arc<Self>, mut children: Vec<Plan>) -> Result<Plan> {
        Ok(Arc::new(StageExec { input: children.swap_remove(0), ..StageExec::clone(&self) }))
    }

    fn children(&self) -> Vec<&Plan> {
        vec![&self.input]
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        &self.properties
    }

    fn apply_expressions(
        &self,
        _: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        Ok(TreeNodeRecursion::Continue)
    }
}
