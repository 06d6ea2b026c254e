//! Writes all rows of its input to parts, and returns [`Progress`] messages.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use arrow::array::{BinaryArray, RecordBatch};
use arrow::datatypes::{DataType, Field, Schema};
use datafusion::common::Result as PlanResult;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{
    DisplayAs, DisplayFormatType, ExecutionPlan, PhysicalExpr, PlanProperties, execute_stream,
};
use futures::{StreamExt, TryStreamExt, stream};
use prost::Message;
use sightline_context::error::from_datafusion;
use sightline_functions::error::to_datafusion;
use sightline_session::exec::write::ShareWriter;
use sightline_storage::failpoint;
use sightline_storage::table::PartMessage;
use sightline_types::error::Result;

use super::{Load, Progress};
use crate::runtime::build_properties;
use crate::{Fragments, Plan};

/// A node reports after so many bytes of rows, so that a quota stops a load soon.
const REPORT_BYTES: u64 = 4 << 20;

#[derive(Clone)]
pub(crate) struct WriteExec {
    load: Arc<Load>,
    input: Plan,
    properties: Arc<PlanProperties>,
}

impl WriteExec {
    pub(crate) fn new(load: Arc<Load>, input: Plan) -> WriteExec {
        let schema = Schema::new(vec![Field::new("progress", DataType::Binary, true)]);
        WriteExec { load, input, properties: build_properties(Arc::new(schema), 1) }
    }
}

struct Writing {
    load: Arc<Load>,
    rows: SendableRecordBatchStream,
    writer: ShareWriter,
}

impl Writing {
    /// Returns the next messages, and itself unless they are the last.
    async fn advance(mut self) -> Result<(Vec<Progress>, Option<Writing>)> {
        let reported = self.writer.count_bytes();
        while let Some(batch) = self.rows.try_next().await.map_err(from_datafusion)? {
            if batch.num_rows() > 0 {
                self.writer.write(&batch).await?;
            }
            // Other nodes wait for their streams to be served, and a node may have only one thread.
            tokio::task::yield_now().await;
            if self.writer.count_bytes() - reported >= REPORT_BYTES {
                return Ok((vec![self.describe_progress()], Some(self)));
            }
        }
        let last = self.describe_progress();
        let parts = self.writer.finish().await?;
        failpoint::pass("lease::loaded");
        Fragments::of(&self.load.ctx.database).loaded_rows.fetch_add(last.rows, Ordering::Relaxed);
        // One message for each, since the bounds of many parts could exceed a frame.
        let stored_bytes = parts.iter().map(|part| part.size).sum();
        let report = |part| Ok(Progress { stored_bytes, parts: vec![PartMessage::new(part)?], ..last });
        Ok((parts.iter().map(report).collect::<Result<_>>()?, None))
    }

    fn describe_progress(&self) -> Progress {
        Progress {
            node: self.load.ctx.database.engine.node().0,
            rows: self.writer.count_rows(),
            bytes: self.writer.count_bytes(),
            stored_bytes: self.writer.count_stored_bytes(),
            parts: Vec::new(),
        }
    }
}

impl fmt::Debug for WriteExec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.fmt_as(DisplayFormatType::Default, f)
    }
}

impl DisplayAs for WriteExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "WriteExec: {}", self.load.mapping.table.name)
    }
}

impl ExecutionPlan for WriteExec {
    fn name(&self) -> &'static str {
        "WriteExec"
    }

    fn execute(&self, _: usize, context: Arc<TaskContext>) -> PlanResult<SendableRecordBatchStream> {
        let (load, schema) = (self.load.clone(), self.schema());
        let writer = ShareWriter::new(&load.ctx, load.mapping.clone(), load.grant).map_err(to_datafusion)?;
        let writing = Writing { load, rows: execute_stream(self.input.clone(), context)?, writer };
        let steps = stream::try_unfold(Some(writing), |writing| async move {
            match writing {
                Some(writing) => Box::pin(writing.advance()).await.map(Some).map_err(to_datafusion),
                None => Ok(None),
            }
        });
        let messages = steps.map_ok(|messages| stream::iter(messages).map(PlanResult::Ok)).try_flatten();
        let batches = messages.map(move |progress: PlanResult<Progress>| {
            let column = BinaryArray::from_iter_values([progress?.encode_to_vec()]);
            Ok(RecordBatch::try_new(schema.clone(), vec![Arc::new(column)])?)
        });
        Ok(Box::pin(RecordBatchStreamAdapter::new(self.schema(), batches)))
    }

    fn children(&self) -> Vec<&Plan> {
        vec![&self.input]
    }

    fn with_new_children(self: Arc<Self>, mut children: Vec<Plan>) -> PlanResult<Plan> {
        Ok(Arc::new(WriteExec { input: children.swap_remove(0), ..WriteExec::clone(&self) }))
    }

    fn apply_expressions(
        &self,
        _: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> PlanResult<TreeNodeRecursion>,
    ) -> PlanResult<TreeNodeRecursion> {
        Ok(TreeNodeRecursion::Continue)
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        &self.properties
    }
}
