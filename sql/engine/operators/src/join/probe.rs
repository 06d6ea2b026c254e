//! Joins one partition of the probe side. The output is in the order of the probe rows.
//!
//! The keys of a batch are looked up once. Then each step lists at most a batch of candidate pairs, applies the join's
//! filter, and copies the columns of the pairs that remain. One probe row can have more candidates than that, so a
//! `Cursor` may stop in the middle of a row. Such a row counts as unmatched only after its last candidate.

use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, UInt32Array, new_null_array};
use arrow::buffer::{BooleanBuffer, NullBuffer};
use arrow::compute::{BatchCoalescer, take};
use arrow::datatypes::SchemaRef;
use datafusion::common::{JoinSide, JoinType, Result, internal_err};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_plan::joins::utils::ColumnIndex;
use datafusion::physical_plan::metrics::{Count, Time};
use futures::TryStreamExt;

use super::Join;
use super::build::BuildSide;
use super::ranges::{Limits, RangeIndex};
use crate::keys::hashed::MISSING;
use crate::{build_batch, evaluate, evaluate_condition};

/// Output with at least this fraction of a batch is not copied into a larger one.
const UNMERGED_FRACTION: usize = 4;

/// Rows of the output, as a row of each side. A build row may be [`MISSING`].
#[derive(Default)]
struct Pairs {
    build: Vec<u32>,
    probe: Vec<u32>,
}

/// A batch of the probe side that is being joined.
struct Cursor {
    batch: RecordBatch,
    /// The key of each row in the index.
    keys: Vec<u32>,
    limits: Option<Limits>,
    /// The next row, and how many of its candidates are done.
    row: usize,
    candidate: usize,
    /// Whether that row has matched.
    has_matched: bool,
}

enum Phase {
    Probing(SendableRecordBatchStream),
    /// The build rows that are left to emit.
    Finishing(std::vec::IntoIter<u32>),
}

pub(super) struct Prober {
    join: Arc<Join>,
    side: Arc<BuildSide>,
    phase: Phase,
    cursor: Option<Cursor>,
    /// For each build row whether this thread has matched it, if the join needs to know.
    matched: Vec<bool>,
    output: BatchCoalescer,
    batch_rows: usize,
    time: Time,
    /// The pairs that the filter has tested.
    tested_pairs: Count,
}

impl Prober {
    pub(super) fn new(
        join: Arc<Join>,
        side: Arc<BuildSide>,
        partition: usize,
        context: Arc<TaskContext>,
        (time, tested_pairs): (Time, Count),
    ) -> Result<Prober> {
        let batch_rows = context.session_config().batch_size();
        // With an empty build side most joins have no output, so the probe side is not even started.
        let phase = match side.rows == 0 && !join.emits_unmatched_probe_rows() {
            true => Phase::Finishing(Vec::new().into_iter()),
            false => Phase::Probing(join.probe.execute(partition, context)?),
        };
        let flags = if join.emits_build_rows_last() { side.rows } else { 0 };
        let output = BatchCoalescer::new(join.schema.clone(), batch_rows)
            .with_biggest_coalesce_batch_size(Some(batch_rows / UNMERGED_FRACTION));
        Ok(Prober {
            join,
            side,
            phase,
            cursor: None,
            matched: vec![false; flags],
            output,
            batch_rows,
            time,
            tested_pairs,
        })
    }

    pub(super) async fn next_batch(&mut self) -> Result<Option<RecordBatch>> {
        loop {
            if let Some(batch) = self.output.next_completed_batch() {
                return Ok(Some(batch));
            }
            if let Some(cursor) = self.cursor.take() {
                self.advance(cursor)?;
                if self.cursor.is_some() {
                    // A filter may reject every candidate for a long time.
                    tokio::task::consume_budget().await;
                }
                continue;
            }
            match &mut self.phase {
                Phase::Probing(batches) => match batches.try_next().await? {
                    Some(batch) => self.start(batch)?,
                    None => self.phase = Phase::Finishing(self.list_last_rows().into_iter()),
                },
                Phase::Finishing(rows) => {
                    let build: Vec<u32> = rows.take(self.batch_rows).collect();
                    if build.is_empty() {
                        self.output.finish_buffered_batch()?;
                        return Ok(self.output.next_completed_batch());
                    }
                    let _timer = self.time.timer();
                    let pairs = Pairs { build, probe: Vec::new() };
                    self.output.push_batch(self.gather(&self.join.schema, &self.join.output, None, pairs)?)?;
                }
            }
        }
    }

    fn start(&mut self, batch: RecordBatch) -> Result<()> {
        let _timer = self.time.timer();
        let keys = self.join.on.iter().map(|(_, key)| evaluate(key, &batch)).collect::<Result<Vec<_>>>()?;
        let keys = self.side.index.find(&keys, batch.num_rows())?;
        if self.join.filter.is_none() && matches!(self.join.kind, JoinType::LeftSemi | JoinType::LeftAnti) {
            for rows in keys.iter().filter(|key| **key != MISSING).map(|key| self.side.index.rows(*key)) {
                // Without a filter all rows of a key match together, so the first one tells whether they are marked.
                if !self.matched[rows[0] as usize] {
                    rows.iter().for_each(|row| self.matched[*row as usize] = true);
                }
            }
        } else {
            let limits = self.side.ranges.as_ref().and_then(|ranges| ranges.compute_limits(&batch));
            self.cursor = Some(Cursor { batch, keys, limits, row: 0, candidate: 0, has_matched: false });
        }
        Ok(())
    }

    /// Joins at most a batch of candidates.
    fn advance(&mut self, mut cursor: Cursor) -> Result<()> {
        let _timer = self.time.timer();
        let first = cursor.row;
        let mut pairs = self.list_candidates(&mut cursor);
        if let Some(filter) = self.join.filter.as_ref().filter(|_| !pairs.build.is_empty()) {
            self.tested_pairs.add(pairs.build.len());
            let copy = Pairs { build: pairs.build.clone(), probe: pairs.probe.clone() };
            let inputs = self.gather(filter.schema(), filter.column_indices(), Some(&cursor.batch), copy)?;
            let passed = evaluate_condition(filter.expression(), &inputs)?;
            let select = |rows: &[u32]| passed.values().set_indices().map(|n| rows[n]).collect();
            pairs = Pairs { build: select(&pairs.build), probe: select(&pairs.probe) };
        }
        if self.join.emits_build_rows_last() {
            pairs.build.iter().for_each(|row| self.matched[*row as usize] = true);
        }
        debug_assert_eq!(pairs.build.len(), pairs.probe.len(), "a pair has a row of each side");
        let pairs = match self.join.kind {
            JoinType::LeftSemi | JoinType::LeftAnti => Pairs::default(),
            JoinType::Inner | JoinType::Left => pairs,
            kind => resolve_probe_rows(kind, &pairs, first, &mut cursor),
        };
        if !pairs.probe.is_empty() {
            self.output.push_batch(self.gather(&self.join.schema, &self.join.output, Some(&cursor.batch), pairs)?)?;
        }
        if cursor.row < cursor.keys.len() {
            self.cursor = Some(cursor);
        }
        Ok(())
    }

    /// The next pairs with equal keys.
    fn list_candidates(&self, cursor: &mut Cursor) -> Pairs {
        let index = &self.side.index;
        let needs_only_existence =
            self.join.filter.is_none() && matches!(self.join.kind, JoinType::RightSemi | JoinType::RightAnti);
        if needs_only_existence || index.unique_rows().is_some() {
            let keys = &cursor.keys[cursor.row..cursor.keys.len().min(cursor.row + self.batch_rows)];
            let (mut probe, mut count) = (vec![0; keys.len()], 0);
            for (key, row) in keys.iter().zip(cursor.row as u32..) {
                // Without a branch: every row is written, but only a match keeps it from being overwritten.
                probe[count] = row;
                count += usize::from(*key != MISSING);
            }
            probe.truncate(count);
            let build = match index.unique_rows().filter(|_| !needs_only_existence) {
                Some(rows) => probe.iter().map(|row| rows[cursor.keys[*row as usize] as usize]).collect(),
                // A right semi or anti join reads no build column, so any row number will do.
                None => vec![0; count],
            };
            cursor.row += keys.len();
            return Pairs { build, probe };
        }
        let mut pairs =
            Pairs { build: Vec::with_capacity(self.batch_rows), probe: Vec::with_capacity(self.batch_rows) };
        if let Some(ranges) = &self.side.ranges
            && self.list_in_range(ranges, cursor, &mut pairs).is_some()
        {
            return pairs;
        }
        while let Some(key) = cursor.keys.get(cursor.row) {
            if *key != MISSING {
                let (rest, room) = (&index.rows(*key)[cursor.candidate..], self.batch_rows - pairs.build.len());
                for row in rest.iter().take(room) {
                    pairs.build.push(*row);
                    pairs.probe.push(cursor.row as u32);
                }
                if rest.len() > room {
                    cursor.candidate += room;
                    break;
                }
            }
            (cursor.row, cursor.candidate) = (cursor.row + 1, 0);
        }
        pairs
    }

    /// Lists only the pairs that may pass the bounds. None if the batch has no limits.
    fn list_in_range(&self, ranges: &RangeIndex, cursor: &mut Cursor, pairs: &mut Pairs) -> Option<()> {
        let limits = cursor.limits.as_ref()?;
        while let Some(key) = cursor.keys.get(cursor.row) {
            let span = if *key == MISSING { 0..0 } else { self.side.index.find_span(*key) };
            for (position, row) in ranges.find_candidates(span.start + cursor.candidate..span.end, limits, cursor.row) {
                if pairs.build.len() == self.batch_rows {
                    cursor.candidate = position - span.start;
                    return Some(());
                }
                pairs.build.push(row);
                pairs.probe.push(cursor.row as u32);
            }
            (cursor.row, cursor.candidate) = (cursor.row + 1, 0);
        }
        Some(())
    }

    /// The last thread to finish gets the build rows that the join emits at the end.
    fn list_last_rows(&mut self) -> Vec<u32> {
        if !self.join.emits_build_rows_last() {
            return Vec::new();
        }
        let mut own = std::mem::take(&mut self.matched);
        // Threads mark matches in flags of their own, so this is the only lock that they take.
        let (others, probing) = &mut *self.side.matches.lock();
        own.iter_mut().zip(others.iter()).for_each(|(own, other)| *own |= other);
        *probing = probing.saturating_sub(1);
        if *probing > 0 {
            *others = own;
            return Vec::new();
        }
        let wanted = self.join.kind == JoinType::LeftSemi;
        BooleanBuffer::collect_bool(own.len(), |row| own[row] == wanted).set_indices_u32().collect()
    }

    /// Some columns of the pairs. Without a batch, the probe side is NULL.
    fn gather(
        &self,
        schema: &SchemaRef,
        columns: &[ColumnIndex],
        probe: Option<&RecordBatch>,
        pairs: Pairs,
    ) -> Result<RecordBatch> {
        let Pairs { build: mut build_rows, probe: probe_rows } = pairs;
        let count = build_rows.len();
        // Typical of a join with a dimension: the probe columns then need no copy.
        let is_whole = probe.is_some_and(|batch| batch.num_rows() == count)
            && probe_rows.iter().zip(0..).fold(true, |is_same, (row, n)| is_same & (*row == n));
        let mut nulls = None;
        if self.join.emits_unmatched_probe_rows() && build_rows.contains(&MISSING) {
            // A NULL index makes `take` return NULL. The number under it is set to one that is in range.
            nulls = Some(NullBuffer::new(BooleanBuffer::collect_bool(count, |n| build_rows[n] != MISSING)));
            build_rows.iter_mut().for_each(|row| *row = if *row == MISSING { 0 } else { *row });
        }
        let (build_rows, probe_rows) = (UInt32Array::new(build_rows.into(), nulls), UInt32Array::from(probe_rows));
        let read = |(column, field): (&ColumnIndex, &arrow::datatypes::FieldRef)| -> Result<ArrayRef> {
            Ok(match (column.side, probe) {
                (JoinSide::Left, _) => match &self.side.columns[column.index] {
                    Some(values) if !values.is_empty() => take(values, &build_rows, None)?,
                    Some(_) => new_null_array(field.data_type(), count),
                    None => return internal_err!("a join has not stored a column that it reads"),
                },
                (_, Some(batch)) if is_whole => batch.column(column.index).clone(),
                (_, Some(batch)) => take(batch.column(column.index), &probe_rows, None)?,
                (_, None) => new_null_array(field.data_type(), count),
            })
        };
        build_batch(schema, columns.iter().zip(schema.fields()).map(read).collect::<Result<_>>()?, count)
    }
}

/// The output of a right, full, right semi or right anti join for the probe rows from `first` to the cursor, given
/// their matches.
fn resolve_probe_rows(kind: JoinType, matches: &Pairs, first: usize, cursor: &mut Cursor) -> Pairs {
    debug_assert!(matches.probe.is_sorted(), "matches are in the order of the probe rows");
    let capacity = matches.build.len() + cursor.row - first;
    let mut pairs = Pairs { build: Vec::with_capacity(capacity), probe: Vec::with_capacity(capacity) };
    let mut push = |build: u32, probe: usize| {
        pairs.build.push(build);
        pairs.probe.push(probe as u32);
    };
    let (is_outer, mut next) = (matches!(kind, JoinType::Right | JoinType::Full), 0);
    for row in first..=cursor.row {
        while matches.probe.get(next) == Some(&(row as u32)) {
            if is_outer || (kind == JoinType::RightSemi && !cursor.has_matched) {
                push(matches.build[next], row);
            }
            cursor.has_matched = true;
            next += 1;
        }
        // The cursor's own row may have more candidates.
        if row < cursor.row && !std::mem::take(&mut cursor.has_matched) && kind != JoinType::RightSemi {
            push(MISSING, row);
        }
    }
    pairs
}
