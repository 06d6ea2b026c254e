//! Stands for a stage in the library's plan. Only the stage's position is sent, since each node has planned the stage.

use std::fmt;
use std::panic::AssertUnwindSafe;
use std::sync::{Arc, Weak};

use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{Result, internal_datafusion_err, internal_err};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_plan::coalesce_partitions::CoalescePartitionsExec;
use datafusion::physical_plan::repartition::RepartitionExec;
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{
    DisplayAs, DisplayFormatType, ExecutionPlan, Partitioning, PhysicalExpr, PlanProperties,
};
use datafusion_distributed::{BroadcastExec, NetworkBroadcastExec, NetworkCoalesceExec, NetworkShuffleExec};
use datafusion_proto::physical_plan::{PhysicalExtensionCodec, PhysicalProtoConverterExtension};
use futures::{StreamExt, TryStreamExt, stream};
use sightline_context::supervision::supervise_plan;

use super::execution::{Execution, find_execution, stop_at_end};
use super::stage_exec::StageExec;
use crate::Plan;
use crate::stage::Exchange;

/// The library keeps it for a while after the query, so it holds nothing large.
#[derive(Clone, Debug)]
struct TaskExec {
    execution: Weak<Execution>,
    position: usize,
    /// The library's operators that receive the stage's inputs.
    inputs: Vec<Plan>,
    properties: Arc<PlanProperties>,
}

/// The library's plan for a stage and all that it reads, with the operator that receives its rows as the root.
pub(super) fn build_exchange(execution: &Arc<Execution>, position: usize) -> Result<Plan> {
    let (link, stage) = (&execution.tasks[position].link, find_stage(execution, position)?);
    let inputs = link.inputs.iter().map(|&input| build_exchange(execution, input)).collect::<Result<_>>()?;
    let task = create_task(execution, position, inputs)?;
    let senders = if link.is_spread { execution.nodes.len() } else { 1 };
    Ok(match link.exchange {
        Exchange::Gather => {
            Arc::new(CoalescePartitionsExec::new(Arc::new(NetworkCoalesceExec::try_new(task, senders, 1)?)))
        }
        Exchange::Broadcast => Arc::new(NetworkBroadcastExec::try_new(Arc::new(BroadcastExec::new(task, 1)), senders)?),
        Exchange::Shuffle(_) => {
            let hashed = RepartitionExec::try_new(task, Partitioning::Hash(stage.hashed.clone(), 1))?;
            Arc::new(NetworkShuffleExec::try_new(Arc::new(hashed), senders)?)
        }
    })
}

fn find_stage(execution: &Execution, position: usize) -> Result<&StageExec> {
    let stage = execution.tasks.get(position).and_then(|task| task.plan.as_ref()?.downcast_ref());
    stage.ok_or_else(|| internal_datafusion_err!("this node does not run stage {position}"))
}

fn create_task(execution: &Arc<Execution>, position: usize, inputs: Vec<Plan>) -> Result<Plan> {
    let properties = find_stage(execution, position)?.properties().clone();
    Ok(Arc::new(TaskExec { execution: Arc::downgrade(execution), position, inputs, properties }))
}

impl TaskExec {
    fn start(&self, partition: usize, context: &Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let execution = find_execution(&self.execution)?;
        for (&input, receiver) in execution.tasks[self.position].link.inputs.iter().zip(&self.inputs) {
            let (receiver, context) = (receiver.clone(), context.clone());
            let open = || stream::once(async move { receiver.execute(0, context) }).try_flatten().boxed();
            execution.tasks[input].link.connect(open);
        }
        let stage = find_stage(&execution, self.position)?;
        supervise_plan(|| stage.execute(partition, execution.context.clone()))
    }
}

impl DisplayAs for TaskExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "TaskExec: stage={}", self.position + 1)
    }
}

impl ExecutionPlan for TaskExec {
    fn name(&self) -> &'static str {
        "TaskExec"
    }

    fn children(&self) -> Vec<&Plan> {
        self.inputs.iter().collect()
    }

    fn with_new_children(self: Arc<Self>, inputs: Vec<Plan>) -> Result<Plan> {
        Ok(Arc::new(TaskExec { inputs, ..TaskExec::clone(&self) }))
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        &self.properties
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let (task, ended) = (self.clone(), find_execution(&self.execution)?.ended.clone());
        let rows = stream::once(async move { task.start(partition, &context) }).try_flatten();
        // The library's broadcast would take a panic for the end of the rows.
        let rows = AssertUnwindSafe(rows)
            .catch_unwind()
            .map(|batch| batch.unwrap_or_else(|_| internal_err!("a task has panicked")));
        Ok(Box::pin(RecordBatchStreamAdapter::new(self.schema(), stop_at_end(rows.boxed(), ended))))
    }

    fn apply_expressions(
        &self,
        _: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        Ok(TreeNodeRecursion::Continue)
    }
}

#[derive(Debug)]
pub(super) struct TaskCodec(pub Weak<Execution>);

impl PhysicalExtensionCodec for TaskCodec {
    fn try_encode(&self, node: Plan, bytes: &mut Vec<u8>, _: &dyn PhysicalProtoConverterExtension) -> Result<()> {
        let Some(task) = node.downcast_ref::<TaskExec>() else { return internal_err!("{} is no task", node.name()) };
        bytes.extend((task.position as u64).to_le_bytes());
        Ok(())
    }

    fn try_decode(
        &self,
        bytes: &[u8],
        inputs: &[Plan],
        _: &TaskContext,
        _: &dyn PhysicalProtoConverterExtension,
    ) -> Result<Plan> {
        let position = bytes.try_into().map_err(|_| internal_datafusion_err!("a task has no position"))?;
        create_task(&find_execution(&self.0)?, u64::from_le_bytes(position) as usize, inputs.to_vec())
    }
}
