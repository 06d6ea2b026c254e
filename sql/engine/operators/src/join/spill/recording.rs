//! Remembers what a hash join has read of its build side, since an input cannot be read twice.
//!
//! The join holds the same batches, so they take no more memory. What is reserved here is the copy that the join
//! concatenates them into, which it does not reserve itself. Both end when the join first reads its probe side.

use std::fmt;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use arrow::array::RecordBatch;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{JoinSide, Result, internal_err, resources_err};
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{DisplayAs, DisplayFormatType, ExecutionPlan, PlanProperties};
use futures::StreamExt;
use futures::stream::{iter, poll_fn};
use parking_lot::Mutex;
use sightline_functions::aggregate::size::copied_bytes;

use crate::join::build::compact_strings;
use crate::node::{Batches, defer, read_memory_limit, replay};
use crate::sort::measure_rows;
use crate::{Expression, Plan};

/// A large build side leaves this fraction of the limit free while it is read. Otherwise the operators below it could
/// be the ones that are refused, and their rows would be lost.
const HEADROOM_FRACTION: usize = 8;
/// A build side is large if its partitions together have about this fraction of the limit.
const LARGE_FRACTION: usize = 16;

/// Empty before the build side is read, and once the join cannot be resumed.
#[derive(Default)]
pub(super) struct Recording(Mutex<Option<Recorded>>);

struct Recorded {
    batches: Vec<RecordBatch>,
    bytes: usize,
    rest: Batches,
    copy: MemoryReservation,
    partitions: usize,
    context: Arc<TaskContext>,
}

impl Recording {
    fn start(self: Arc<Self>, rest: Batches, partitions: usize, context: Arc<TaskContext>) -> Batches {
        let copy = MemoryConsumer::new("hash join").with_can_spill(true).register(context.memory_pool());
        *self.0.lock() = Some(Recorded { batches: Vec::new(), bytes: 0, rest, copy, partitions, context });
        poll_fn(move |cx| self.poll_next(cx)).boxed()
    }

    fn poll_next(&self, cx: &mut Context<'_>) -> Poll<Option<Result<RecordBatch>>> {
        let mut slot = self.0.lock();
        let Some(recorded) = slot.as_mut() else {
            return Poll::Ready(Some(internal_err!("a join has read its build side after it was released")));
        };
        Poll::Ready(match ready!(recorded.rest.poll_next_unpin(cx)).map(|batch| compact_strings(batch?)) {
            Some(Ok((batch, _))) => Some(recorded.push(batch)),
            Some(Err(error)) => {
                *slot = None;
                Some(Err(error))
            }
            None => {
                // The input may hold memory until it is dropped.
                recorded.rest = replay(Vec::new());
                None
            }
        })
    }

    /// All rows of the build side, once. The join that was reading them must have failed.
    pub(super) fn resume(&self) -> Option<Batches> {
        let Recorded { batches, bytes, rest, copy: memory, partitions: _, context: _ } = self.0.lock().take()?;
        // The join has given up its own reservation for them.
        memory.resize(bytes);
        let release = move |batch: RecordBatch| {
            memory.shrink(measure_rows(&batch));
            Ok(batch)
        };
        Some(iter(batches).map(release).chain(rest).boxed())
    }

    fn discard(&self) {
        let recorded = self.0.lock().take();
        drop(recorded);
    }
}

impl Recorded {
    /// The batch is recorded even if there is no memory for it.
    fn push(&mut self, batch: RecordBatch) -> Result<RecordBatch> {
        self.batches.push(batch.clone());
        self.bytes += measure_rows(&batch);
        self.copy.try_grow(batch.columns().iter().map(|column| copied_bytes(column)).sum())?;
        let limit = read_memory_limit(&self.context);
        let is_full = self.context.memory_pool().reserved() > limit - limit / HEADROOM_FRACTION;
        if is_full && self.bytes > limit / LARGE_FRACTION / self.partitions {
            return resources_err!("One side of a join does not fit in memory.");
        }
        Ok(batch)
    }
}

/// Discards a recording when it is dropped, and with it an input that nobody will read to its end.
pub(super) struct Discard(pub(super) Arc<Recording>);

impl Drop for Discard {
    fn drop(&mut self) {
        self.0.discard();
    }
}

/// The build side is recorded. The probe side starts only when it is read, so that it is untouched if the build fails.
pub(super) fn tap_input(input: Plan, side: JoinSide, recordings: Arc<[Arc<Recording>]>) -> Plan {
    Arc::new(TapExec { input, side, recordings })
}

struct TapExec {
    input: Plan,
    side: JoinSide,
    recordings: Arc<[Arc<Recording>]>,
}

impl fmt::Debug for TapExec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl DisplayAs for TapExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl ExecutionPlan for TapExec {
    fn name(&self) -> &'static str {
        "TapExec"
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        self.input.properties()
    }

    fn children(&self) -> Vec<&Plan> {
        vec![&self.input]
    }

    fn apply_expressions(
        &self,
        _: &mut dyn FnMut(&Expression) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        Ok(TreeNodeRecursion::Continue)
    }

    fn with_new_children(self: Arc<Self>, _: Vec<Plan>) -> Result<Plan> {
        internal_err!("a join that is running cannot be rewritten")
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        // All partitions of the probe side may share one of the build side.
        let (recording, input) = (self.recordings[partition % self.recordings.len()].clone(), self.input.clone());
        let rows = match self.side {
            JoinSide::Left => {
                recording.start(input.execute(partition, context.clone())?.boxed(), self.recordings.len(), context)
            }
            JoinSide::Right | JoinSide::None => defer(async move {
                recording.discard();
                Ok(input.execute(partition, context)?.boxed())
            }),
        };
        Ok(Box::pin(RecordBatchStreamAdapter::new(self.schema(), rows)))
    }
}
