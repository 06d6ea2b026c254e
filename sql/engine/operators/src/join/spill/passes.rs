//! Joins the buckets of both sides, one pair at a time. Each such *pass* is an ordinary hash join in memory.
//!
//! A pair whose build rows are too many is divided again. If that leaves most of them together, they have one key, and
//! one side is joined in blocks. Each block meets all rows of the other side, so only the side in blocks knows which of
//! its rows have no match:
//!
//! | Join | In blocks |
//! |---|---|
//! | Inner, and the left kinds | The build side |
//! | The right kinds | The probe side, with the sides swapped |
//! | Full | The build side for a left join, then the probe side for its rows without a match |
//!
//! # Memory
//!
//! A thread claims its memory before a pass and keeps it to the end, or a sort above would take more of it after each
//! pass. The passes are sized to fit, and do not ask the pool.

use std::sync::Arc;

use arrow::array::{RecordBatch, new_null_array};
use arrow::datatypes::SchemaRef;
use datafusion::common::{JoinSide, JoinType, NullEquality, Result};
use datafusion::execution::TaskContext;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation, UnboundedMemoryPool};
use datafusion::execution::runtime_env::RuntimeEnv;
use datafusion::physical_plan::SpillManager;
use datafusion::physical_plan::joins::utils::{ColumnIndex, build_join_schema};
use datafusion::physical_plan::joins::{HashJoinExec, HashJoinExecBuilder, PartitionMode};
use datafusion::physical_plan::metrics::{ExecutionPlanMetricsSet, MetricBuilder, SpillMetrics};
use futures::stream::{iter, poll_fn, try_unfold};
use futures::{StreamExt, TryStreamExt};
use sightline_passes::optimize::cooperative::Replacement;

use super::buckets::{BUCKETS_MAX, Bucket, Buckets, Division, Side, estimate_join_bytes};
use super::downcast_join;
use super::order::{add_number_field, may_need_order, number_rows, sort_by_numbers};
use crate::fallback::create_leaf;
use crate::join::{JoinExec, emits_build_rows_last, list_output};
use crate::node::{Batches, WORKING_BYTES, defer, read_memory_limit, replay};
use crate::{Plan, build_batch, count_partitions};

/// The size of the build side is not known when it is first divided.
const FIRST_DIVISION: Division = Division::ByHash { count: BUCKETS_MAX, depth: 0 };
const BUCKETS_MIN: usize = 4;
/// Rows are divided within the CPU's cache.
const DIVIDING_BYTES: usize = 8 << 20;
/// All threads together claim at most this fraction of the memory limit.
const CLAIMED_FRACTION: usize = 3;

/// The work of one thread.
pub(super) struct Passes {
    plan: Plan,
    partition: usize,
    context: Arc<TaskContext>,
    build: Side,
    probe: Side,
    pub(super) output: Side,
    /// Whether the probe side and the output have a last column that numbers the probe rows.
    is_numbered: bool,
    claimed: MemoryReservation,
}

struct Pair {
    build: Bucket,
    probe: Bucket,
    /// The depth at which it can be divided, if that may make it smaller.
    depth: Option<u64>,
}

impl Passes {
    pub(super) fn new(
        plan: &Plan,
        partition: usize,
        context: &Arc<TaskContext>,
        metrics: &ExecutionPlanMetricsSet,
    ) -> Arc<Passes> {
        let join = downcast_join(plan);
        let (written, time) =
            (SpillMetrics::new(metrics, partition), MetricBuilder::new(metrics).elapsed_compute(partition));
        let create_side = |schema, keys| Side {
            keys,
            nulls_match: join.null_equality() == NullEquality::NullEqualsNull,
            spills: SpillManager::new(context.runtime_env(), written.clone(), schema),
            time: time.clone(),
        };
        let (build_keys, probe_keys) = join.on().iter().cloned().unzip();
        let is_numbered = may_need_order(join);
        let extend = |schema: SchemaRef| if is_numbered { add_number_field(&schema) } else { schema };
        Arc::new(Passes {
            plan: plan.clone(),
            partition,
            context: context.clone(),
            build: create_side(join.left().schema(), build_keys),
            probe: create_side(extend(join.right().schema()), probe_keys),
            output: create_side(extend(plan.schema()), Vec::new()),
            is_numbered,
            claimed: MemoryConsumer::new("hash join").with_can_spill(true).register(context.memory_pool()),
        })
    }

    fn join(&self) -> &HashJoinExec {
        downcast_join(&self.plan)
    }

    pub(super) fn kind(&self) -> JoinType {
        *self.join().join_type()
    }

    pub(super) async fn divide_build(&self, rows: Batches) -> Result<Buckets> {
        self.build.divide(rows, FIRST_DIVISION, self.claim_memory(DIVIDING_BYTES)).await
    }

    /// Reads this thread's partition of the probe side.
    pub(super) async fn divide_probe(&self) -> Result<Buckets> {
        let rows = self.join().right().execute(self.partition, self.context.clone())?.boxed();
        let rows = if self.is_numbered { number_rows(rows, self.probe.spills.schema().clone()) } else { rows };
        self.probe.divide(rows, FIRST_DIVISION, self.claim_memory(DIVIDING_BYTES)).await
    }

    /// Joins one in `shares` of the pairs.
    pub(super) fn join_share(
        self: Arc<Self>,
        mut build: Buckets,
        probe: Buckets,
        share: usize,
        shares: usize,
    ) -> Batches {
        let keyed_rows: usize = probe.keyed.iter().map(|bucket| bucket.rows).sum();
        // `x NOT IN (…)` is never true if the list has a NULL, and for a NULL only if the list is empty.
        if self.join().null_aware {
            if probe.null_keys.rows > 0 {
                return replay(Vec::new());
            }
            if keyed_rows > 0 {
                build.null_keys = Bucket::default();
            }
        }
        let numbers = 0..(keyed_rows + probe.null_keys.rows) as u64;
        let pairs = pair_buckets(build, probe, 1, usize::MAX).skip(share).step_by(shares);
        let (rows, schema) = (self.clone().join_pairs(pairs.collect()), self.plan.schema());
        if !self.is_numbered {
            return rows;
        }
        let drop_numbers = move |batch: RecordBatch| {
            build_batch(&schema, batch.columns()[..schema.fields().len()].to_vec(), batch.num_rows())
        };
        sort_by_numbers(self, rows, numbers).map(move |batch| drop_numbers(batch?)).boxed()
    }

    /// Grows the claim towards `wanted` bytes, and returns how many of those the thread may use.
    pub(super) fn claim_memory(&self, wanted: usize) -> usize {
        let limit = read_memory_limit(&self.context) / CLAIMED_FRACTION / count_partitions(&self.plan);
        let mut bytes = wanted.min(limit);
        while bytes > self.claimed.size() && self.claimed.try_resize(bytes).is_err() {
            bytes /= 2;
        }
        self.claimed.size().max(WORKING_BYTES.min(limit)).min(wanted).max(1)
    }

    fn join_pairs(self: Arc<Self>, pairs: Vec<Pair>) -> Batches {
        iter(pairs).flat_map(move |pair| defer(self.clone().join_pair(pair))).boxed()
    }

    async fn join_pair(self: Arc<Self>, Pair { build, probe, depth }: Pair) -> Result<Batches> {
        let kind = self.kind();
        if (build.rows == 0 && kind.empty_build_side_produces_empty_result())
            || (probe.rows == 0 && kind.swap().empty_build_side_produces_empty_result())
        {
            return Ok(replay(Vec::new()));
        }
        let room = self.claim_memory(build.join_bytes);
        if build.join_bytes <= room {
            return self.run_pass(kind, self.build.read(build), self.probe.read(probe), JoinSide::Left);
        }
        let Some(depth) = depth else { return Ok(self.join_in_blocks(build, probe)) };
        let count = (2 * build.join_bytes.div_ceil(room)).clamp(BUCKETS_MIN, BUCKETS_MAX);
        let (division, room, rows_max) =
            (Division::ByHash { count, depth }, room.min(DIVIDING_BYTES), build.rows / 4 * 3);
        let build = self.build.divide(self.build.read(build), division, room).await?;
        let probe = self.probe.divide(self.probe.read(probe), division, room).await?;
        Ok(self.join_pairs(pair_buckets(build, probe, depth + 1, rows_max).collect()))
    }

    fn join_in_blocks(self: Arc<Self>, build: Bucket, probe: Bucket) -> Batches {
        match self.kind() {
            JoinType::Full => {
                let left = self.clone().join_blocks(JoinType::Left, build.clone(), probe.clone());
                left.chain(self.join_blocks(JoinType::RightAnti, build, probe)).boxed()
            }
            kind => self.join_blocks(kind, build, probe),
        }
    }

    fn join_blocks(self: Arc<Self>, kind: JoinType, build: Bucket, probe: Bucket) -> Batches {
        let is_swapped = kind != JoinType::Inner && !emits_build_rows_last(kind);
        let (side, held, streamed) = if is_swapped { (&self.probe, probe, build) } else { (&self.build, build, probe) };
        let room = self.claim_memory(held.join_bytes);
        let run_pass = {
            let passes = self.clone();
            move |block: Vec<RecordBatch>| match is_swapped {
                true => passes.run_pass(kind, passes.build.read(streamed.clone()), replay(block), JoinSide::Right),
                false => passes.run_pass(kind, replay(block), passes.probe.read(streamed.clone()), JoinSide::Left),
            }
        };
        let blocks = try_unfold((side.read(held), None), move |(mut rows, mut next)| async move {
            let block = read_block(&mut rows, &mut next, room).await?;
            Ok((!block.is_empty()).then_some((block, (rows, next))))
        });
        blocks.map(move |block: Result<_>| run_pass(block?)).try_flatten().boxed()
    }

    /// Joins in memory, and keeps the side `held` there. `kind` differs from the join's own only for a full join.
    fn run_pass(&self, kind: JoinType, build: Batches, probe: Batches, held: JoinSide) -> Result<Batches> {
        let join = self.join();
        let (build_schema, probe_schema) = (self.build.spills.schema(), self.probe.spills.schema());
        let positions = self.locate_columns(kind);
        let (build, probe) =
            (create_leaf(build_schema.clone(), vec![build]), create_leaf(probe_schema.clone(), vec![probe]));
        let pass = HashJoinExecBuilder::new(build, probe, join.on().to_vec(), kind)
            .with_filter(join.filter().cloned())
            .with_projection(Some(positions.iter().flatten().copied().collect()))
            .with_null_equality(join.null_equality())
            .with_partition_mode(PartitionMode::CollectLeft)
            .build()?;
        let pass: Plan = if held == JoinSide::Right {
            JoinExec::wrap(pass.swap_inputs(PartitionMode::CollectLeft)?)?
        } else {
            // Our operator knows the bounds of a range join from before later rules wrapped its filter.
            let pass: Plan = Arc::new(pass);
            self.plan.with_new_state(Arc::new(Replacement(pass.clone()))).map_or_else(|| JoinExec::wrap(pass), Ok)?
        };
        let (mut rows, time) = (pass.execute(0, self.create_unlimited_context())?, self.build.time.clone());
        let rows = poll_fn(move |cx| {
            let _timer = time.timer();
            rows.poll_next_unpin(cx)
        });
        let schema = self.output.spills.schema().clone();
        Ok(rows.map(move |batch| pad_batch(&batch?, &schema, &positions)).boxed())
    }

    /// The position of each output column among all those of a pass. The last passes of a full join lack the build side.
    fn locate_columns(&self, kind: JoinType) -> Vec<Option<usize>> {
        let (join, probe) = (self.join(), self.join().right().schema());
        let (_, available) = build_join_schema(self.build.spills.schema(), self.probe.spills.schema(), &kind);
        let number = self.is_numbered.then(|| ColumnIndex { index: probe.fields().len(), side: JoinSide::Right });
        let wanted = list_output(&join.left().schema(), &probe, self.kind(), join.projection.as_deref());
        wanted.into_iter().chain(number).map(|column| available.iter().position(|other| *other == column)).collect()
    }

    fn create_unlimited_context(&self) -> Arc<TaskContext> {
        let memory_pool = Arc::new(UnboundedMemoryPool::default());
        let runtime = Arc::new(RuntimeEnv { memory_pool, ..RuntimeEnv::clone(&self.context.runtime_env()) });
        Arc::new(
            TaskContext::default().with_session_config(self.context.session_config().clone()).with_runtime(runtime),
        )
    }
}

/// Pairs with more than `rows_max` build rows are not divided again.
fn pair_buckets(build: Buckets, probe: Buckets, depth: u64, rows_max: usize) -> impl Iterator<Item = Pair> {
    let keyed = build.keyed.into_iter().zip(probe.keyed);
    keyed.map(move |(build, probe)| Pair { depth: (build.rows <= rows_max).then_some(depth), build, probe }).chain([
        Pair { build: build.null_keys, probe: Bucket::default(), depth: None },
        Pair { build: Bucket::default(), probe: probe.null_keys, depth: None },
    ])
}

/// The next batches that a join can hold in `room` bytes, and at least one. `next` keeps the one that did not fit.
async fn read_block(rows: &mut Batches, next: &mut Option<RecordBatch>, room: usize) -> Result<Vec<RecordBatch>> {
    let mut block = Vec::from_iter(next.take());
    let mut bytes: usize = block.iter().map(estimate_join_bytes).sum();
    while let Some(batch) = rows.try_next().await? {
        bytes += estimate_join_bytes(&batch);
        if bytes > room && !block.is_empty() {
            *next = Some(batch);
            break;
        }
        block.push(batch);
    }
    Ok(block)
}

/// Adds NULLs for the columns that have no position.
fn pad_batch(batch: &RecordBatch, schema: &SchemaRef, positions: &[Option<usize>]) -> Result<RecordBatch> {
    let mut present = batch.columns().iter();
    let columns = positions.iter().zip(schema.fields()).map(|(position, field)| {
        let column = position.and_then(|_| present.next());
        column.map_or_else(|| new_null_array(field.data_type(), batch.num_rows()), Arc::clone)
    });
    build_batch(schema, columns.collect(), batch.num_rows())
}
