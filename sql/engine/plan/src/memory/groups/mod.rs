//! GROUP BY with aggregates whose state grows with their input: `array_agg`, `string_agg`, DISTINCT, percentiles.
//!
//! DataFusion limits batches by rows, and one row of such a state can have megabytes. Its merge of spilled groups then reads all
//! files into one batch, outside the pool. This operator limits batches by bytes, and spills by hash: each file has all states of
//! its groups, so the files are aggregated one at a time. A single group that does not fit fails with 53200.

mod distinct;
mod pieces;
mod segments;
mod table;

use std::sync::Arc;

use arrow::array::{RecordBatch, UInt32Array};
use arrow::compute::{concat_batches, take_record_batch};
use arrow::datatypes::DataType;
use datafusion::common::Result;
use datafusion::common::hash_utils::{RandomState, create_hashes};
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::execution::{SendableRecordBatchStream, SpillFile, TaskContext};
use datafusion::physical_expr::aggregate::AggregateFunctionExpr;
use datafusion::physical_plan::aggregates::{AggregateExec, AggregateInputMode, AggregateMode};
use datafusion::physical_plan::empty::EmptyExec;
use datafusion::physical_plan::execution_plan::replace_children_if_necessary;
use datafusion::physical_plan::metrics::SpillMetrics;
use datafusion::physical_plan::{ExecutionPlan, InputOrderMode, SpillManager};
use futures::TryStreamExt;
use futures::stream::try_unfold;

use self::pieces::{PIECE_BYTES, Pieces, detach_batch};
use self::segments::Segments;
use self::table::{Table, state_schema};
use super::{Plan, adapt, coalesce, memory_limit, used_bytes};

/// A table that does not fit is spread over 2 to the power of this many files.
const FILE_BITS: u32 = 4;
/// How often the groups of a file may be spread again.
const DEPTH_MAX: u64 = 8;
/// The partial tables of all partitions together hold at most this fraction of the limit, which leaves room for the final ones.
const PARTIAL_FRACTION: usize = 8;
/// The same for tables that are read from files, so that one partition cannot starve another.
const REPLAY_FRACTION: usize = 3;
/// A table may have this size whatever its share is.
const SHARE_BYTES_MIN: usize = 4 << 20;
/// Writing a row to a file makes this many copies of it.
const WRITE_COPIES: usize = 3;

/// Whether [`aggregate`] runs in place of this operator.
pub(super) fn has_growing_state(plan: &AggregateExec) -> bool {
    let can_keep_order = match plan.input_order_mode() {
        InputOrderMode::Linear => plan.cache().output_ordering().is_none(),
        _ => plan.group_expr().is_single(),
    };
    can_keep_order
        && !plan.group_expr().is_true_no_grouping()
        && plan.limit_options().is_none()
        && *plan.mode() != AggregateMode::PartialReduce
        && plan.aggr_expr().iter().any(|aggregate| is_growing(aggregate))
}

fn is_growing(aggregate: &AggregateFunctionExpr) -> bool {
    let fields = aggregate.state_fields().unwrap_or_default();
    fields.iter().any(|field| matches!(field.data_type(), DataType::List(_)))
}

/// Runs one partition of `plan`.
pub(super) fn aggregate(
    plan: &AggregateExec,
    partition: usize,
    context: &Arc<TaskContext>,
    metrics: SpillMetrics,
) -> Result<SendableRecordBatchStream> {
    let mut rows = plan.input().execute(partition, context.clone())?;
    if plan.mode().input_mode() == AggregateInputMode::Partial && *plan.input_order_mode() == InputOrderMode::Linear {
        rows = coalesce(rows);
    }
    let sorted = match plan.input_order_mode() {
        InputOrderMode::Linear => Vec::new(),
        InputOrderMode::PartiallySorted(keys) => keys.iter().map(|n| plan.group_expr().expr()[*n].0.clone()).collect(),
        InputOrderMode::Sorted => plan.group_expr().input_exprs(),
    };
    // The pool charges twice for a name with "Aggregate": a table is copied when it is emitted.
    let consumer = MemoryConsumer::new(format!("GrowingAggregate[{partition}]")).with_can_spill(true);
    let run = Run {
        plan: Arc::new(plan.clone()),
        context: context.clone(),
        input: Some(Segments::new(rows, sorted)),
        spills: SpillManager::new(context.runtime_env(), metrics, state_schema(plan)?),
        files: Vec::new(),
        reservation: consumer.register(context.memory_pool()),
        output: Pieces::default(),
        is_skipping: false,
    };
    let batches = try_unfold(run, |mut run| async move {
        let batch = run.next_batch().await?;
        Result::<_>::Ok(batch.map(|batch| (batch, run)))
    });
    Ok(adapt(plan, batches))
}

struct Run {
    plan: Arc<AggregateExec>,
    context: Arc<TaskContext>,
    input: Option<Segments>,
    spills: SpillManager,
    /// Files that are not aggregated yet, each with how often its groups have been spread.
    files: Vec<(Arc<dyn SpillFile>, u64)>,
    reservation: MemoryReservation,
    output: Pieces,
    /// Whether a partial aggregation has found so many groups that it passes on each row as a group of its own.
    is_skipping: bool,
}

impl Run {
    async fn next_batch(&mut self) -> Result<Option<RecordBatch>> {
        loop {
            if let Some(piece) = self.output.next() {
                let piece = if self.output.is_split() { detach_batch(&piece)? } else { piece };
                if self.output.is_done() {
                    self.reservation.free();
                }
                return Ok(Some(piece));
            }
            self.reservation.free();
            let groups = if let Some((file, depth)) = self.files.pop() {
                let rows = coalesce(self.spills.read_spill_as_stream_unbuffered(file, None)?);
                self.aggregate_fully(&mut Segments::new(rows, Vec::new()), depth).await?
            } else if let Some(input) = self.input.take() {
                self.aggregate_input(input).await?
            } else {
                return Ok(None);
            };
            if let Some(groups) = groups {
                self.reservation.resize(used_bytes(&groups).min(self.reservation.size()));
                self.output = Pieces::new(groups, self.context.session_config().batch_size());
            }
        }
    }

    async fn aggregate_input(&mut self, mut input: Segments) -> Result<Option<RecordBatch>> {
        let groups = if *self.plan.mode() == AggregateMode::Partial {
            self.aggregate_partially(&mut input).await?
        } else {
            self.aggregate_fully(&mut input, 0).await?
        };
        if !input.is_done() {
            self.input = Some(input);
        } else if !input.has_rows() && self.plan.group_expr().has_grouping_set() {
            // The empty grouping set has a row even then.
            let empty: Plan = Arc::new(EmptyExec::new(self.plan.input().schema()));
            let plan: Plan = self.plan.clone();
            let rows = replace_children_if_necessary(plan, vec![empty])?.execute(0, self.context.clone())?;
            let batches: Vec<RecordBatch> = rows.try_collect().await?;
            return Ok(Some(concat_batches(&self.plan.schema(), &batches)?));
        }
        Ok(groups)
    }

    /// Returns the states of the next rows: as many as fit, and at most a segment.
    async fn aggregate_partially(&mut self, input: &mut Segments) -> Result<Option<RecordBatch>> {
        let options = &self.context.session_config().options().execution;
        let probe_rows = options.skip_partial_aggregation_probe_rows_threshold;
        let probe_ratio = options.skip_partial_aggregation_probe_ratio_threshold;
        let may_skip = self.plan.group_expr().is_single() && *self.plan.input_order_mode() == InputOrderMode::Linear;
        let (mut table, mut rows) = (Table::new(&self.plan)?, 0);
        while let Some(batch) = input.next_batch().await? {
            if self.is_skipping {
                return table.convert_to_states(&batch).map(Some);
            }
            table.add_input(&batch)?;
            rows += batch.num_rows();
            self.is_skipping = may_skip && rows >= probe_rows && table.group_count() as f64 > rows as f64 * probe_ratio;
            let size = table.size();
            if self.reservation.try_resize(size).is_err() || size > self.share(PARTIAL_FRACTION) || self.is_skipping {
                break;
            }
        }
        table.into_states(self.plan.schema())
    }

    /// Returns the results for one segment of the input, or for a file if `depth` is not 0. If the groups do not fit, it adds
    /// them to `self.files` instead.
    async fn aggregate_fully(&mut self, input: &mut Segments, depth: u64) -> Result<Option<RecordBatch>> {
        let mut table = Table::new(&self.plan)?;
        let mut files = Vec::new();
        loop {
            let batch = input.next_batch().await?;
            if let Some(batch) = &batch {
                match depth {
                    0 => table.add_input(batch)?,
                    _ => table.add_states(batch)?,
                }
                if !self.must_spill(&table, depth)? || input.is_mixed() {
                    continue;
                }
            } else if files.is_empty() {
                return table.into_results();
            }
            while files.len() < 1 << FILE_BITS {
                files.push(self.spills.create_in_progress_file("GROUP BY")?);
            }
            let full = std::mem::replace(&mut table, Table::new(&self.plan)?);
            if let Some(states) = full.into_states(self.spills.schema().clone())? {
                self.spread(states, depth, |file, rows| files[file].append_batch(rows))?;
            }
            self.reservation.free();
            if batch.is_none() {
                break;
            }
        }
        for mut file in files {
            self.files.extend(file.finish()?.map(|file| (file, depth + 1)));
        }
        Ok(None)
    }

    /// Reserves memory for the table. The error is the pool's, if spilling cannot help.
    fn must_spill(&self, table: &Table, depth: u64) -> Result<bool> {
        let can_split = depth == 0 || (depth < DEPTH_MAX && table.group_count() > 1);
        let size = table.size();
        match self.reservation.try_resize(size) {
            Ok(()) => Ok(can_split && depth > 0 && size > self.share(REPLAY_FRACTION)),
            Err(_) if can_split => Ok(true),
            Err(error) => Err(error),
        }
    }

    /// Passes each group to `write`, with the number of its file.
    fn spread(
        &self,
        states: RecordBatch,
        depth: u64,
        mut write: impl FnMut(usize, &RecordBatch) -> Result<usize>,
    ) -> Result<()> {
        let (bytes, key_count) = (used_bytes(&states), self.plan.group_expr().num_group_exprs());
        // The seed 0 has assigned the groups to this partition.
        let seed = RandomState::with_seed(depth + 1);
        for piece in Pieces::new(states, self.context.session_config().batch_size()) {
            let piece_bytes = used_bytes(&piece);
            if piece_bytes > WRITE_COPIES * PIECE_BYTES {
                let needed = (bytes + WRITE_COPIES * piece_bytes) / 2;
                self.reservation.try_resize(needed.max(self.reservation.size()))?;
            }
            let piece = detach_batch(&piece)?;
            let mut hashes = vec![0; piece.num_rows()];
            create_hashes(&piece.columns()[..key_count], &seed, &mut hashes)?;
            let mut files = vec![Vec::<u32>::new(); 1 << FILE_BITS];
            for (row, hash) in hashes.into_iter().enumerate() {
                // Multiplying by an odd number makes the highest bits depend on all others.
                let mixed = hash.wrapping_mul(0x9e37_79b9_7f4a_7c15);
                // Each depth uses other bits, because the seed has no effect where the first key is NULL.
                let file = (mixed << (u64::from(FILE_BITS) * depth)) >> (u64::BITS - FILE_BITS);
                files[file as usize].push(row as u32);
            }
            for (file, rows) in files.into_iter().enumerate().filter(|(_, rows)| !rows.is_empty()) {
                if rows.len() == piece.num_rows() {
                    write(file, &piece)?;
                } else {
                    write(file, &take_record_batch(&piece, &UInt32Array::from(rows))?)?;
                }
            }
        }
        Ok(())
    }

    /// This partition's part of a fraction of the limit.
    fn share(&self, fraction: usize) -> usize {
        let partitions = self.plan.cache().output_partitioning().partition_count().max(1);
        (memory_limit(&self.context) / fraction / partitions).max(SHARE_BYTES_MIN)
    }
}
