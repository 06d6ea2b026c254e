//! Tracks the best values of the order for each key, and the rows that may have one of them.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch, UInt32Array};
use arrow::compute::{SortOptions, cast, concat_batches, partition, take_arrays, take_record_batch};
use arrow::datatypes::{DataType, Field, Float64Type, Int64Type, Schema, SchemaRef};
use datafusion::common::Result;
use datafusion::execution::memory_pool::MemoryReservation;
use datafusion::physical_plan::ExecutionPlan;
use datafusion::physical_plan::aggregates::group_values::{GroupValues, new_group_values};
use datafusion::physical_plan::aggregates::order::GroupOrdering;
use sightline_functions::error::to_datafusion;
use sightline_storage::table::memory::{compacted, held_bytes};

use super::exec::TopRowsExec;

/// Rows that later ones have beaten are dropped after so many batches. Until then nothing is copied.
const PRUNE_BATCHES: usize = 32;
/// With more candidates than this, the prefilter gives up.
const CANDIDATES_MAX: usize = 1 << 19;
/// So it does with more scores than this.
const SCORES_MAX: usize = 1 << 23;
/// Keys are looked up once for each run of equal ones if runs are at least this long on average.
const RUN_ROWS_MIN: usize = 8;
/// Small pieces are merged into batches of at most this size.
const BATCH_BYTES: usize = 1 << 20;

#[derive(Clone, Copy)]
struct Candidate {
    row: u32,
    group: u32,
    score: i64,
}

/// A batch and those of its rows that may be wanted.
struct Piece {
    batch: RecordBatch,
    candidates: Vec<Candidate>,
    bytes: usize,
}

impl Piece {
    fn new(batch: RecordBatch, candidates: Vec<Candidate>) -> Piece {
        let bytes = held_bytes(&batch) as usize + candidates.capacity() * size_of::<Candidate>();
        Piece { batch, candidates, bytes }
    }

    /// Copies the candidates out of the batch.
    fn shrink(&mut self) -> Result<()> {
        if self.candidates.len() < self.batch.num_rows() {
            let rows = UInt32Array::from_iter_values(self.candidates.iter().map(|candidate| candidate.row));
            let batch = compacted(take_record_batch(&self.batch, &rows)?).map_err(to_datafusion)?;
            let renumbered = self.candidates.iter().zip(0..).map(|(candidate, row)| Candidate { row, ..*candidate });
            *self = Piece::new(batch, renumbered.collect());
        }
        Ok(())
    }
}

pub(super) struct Leaders {
    /// `None` without keys.
    keys: Option<Box<dyn GroupValues>>,
    count: usize,
    /// For each group its `count` highest scores, in descending order.
    best: Vec<i64>,
    pieces: Vec<Piece>,
    /// The sum of the pieces' bytes.
    bytes: usize,
    batches: usize,
    /// Whether the last batch that was examined had long runs of equal keys.
    has_runs: bool,
    groups: Vec<usize>,
    reservation: MemoryReservation,
}

impl Leaders {
    pub(super) fn new(exec: &TopRowsExec, reservation: MemoryReservation) -> Result<Leaders> {
        let fields = exec.keys.iter().map(|key| Ok(Field::new("", key.data_type(&exec.schema())?, true)));
        let schema = Arc::new(Schema::new(fields.collect::<Result<Vec<_>>>()?));
        let keys = (!exec.keys.is_empty()).then(|| new_group_values(schema, &GroupOrdering::None)).transpose()?;
        let (best, pieces, groups) = Default::default();
        Ok(Leaders { keys, count: exec.count, best, pieces, bytes: 0, batches: 0, has_runs: true, groups, reservation })
    }

    /// Returns false if no further batch should be added, for lack of memory or because too many rows remain.
    pub(super) fn add_batch(&mut self, exec: &TopRowsExec, batch: RecordBatch) -> Result<bool> {
        let rows = batch.num_rows();
        if rows == 0 {
            return Ok(true);
        }
        let keys = exec.keys.iter().map(|key| key.evaluate(&batch)?.into_array(rows)).collect::<Result<Vec<_>>>()?;
        let scores = compute_scores(&exec.order.evaluate(&batch)?.into_array(rows)?, exec.options)?;
        let candidates = match self.find_runs(&keys, rows)? {
            Some(ends) => self.offer_runs(&ends, &scores),
            None => self.offer_rows(&scores),
        };
        if !candidates.is_empty() {
            let piece = Piece::new(batch, candidates);
            self.bytes += piece.bytes;
            self.pieces.push(piece);
        }
        self.batches += 1;
        if self.best.len() > SCORES_MAX {
            return Ok(false);
        }
        if !self.batches.is_multiple_of(PRUNE_BATCHES) && self.reserve_memory() {
            return Ok(true);
        }
        self.prune_pieces()?;
        Ok(self.reserve_memory() && self.pieces.iter().map(|p| p.candidates.len()).sum::<usize>() <= CANDIDATES_MAX)
    }

    fn reserve_memory(&self) -> bool {
        let keys = self.keys.as_ref().map_or(0, |keys| keys.size());
        self.reservation.try_resize(self.bytes + keys + self.best.capacity() * size_of::<i64>()).is_ok()
    }

    /// Sets `groups` for each run of equal keys and returns where the runs end, or sets it for each row.
    fn find_runs(&mut self, keys: &[ArrayRef], rows: usize) -> Result<Option<Vec<usize>>> {
        let Some(table) = &mut self.keys else {
            self.groups = vec![0];
            self.best.resize(self.count, i64::MIN);
            return Ok(Some(vec![rows]));
        };
        let mut runs = None;
        if self.has_runs || self.batches.is_multiple_of(PRUNE_BATCHES) {
            runs = Some(partition(keys)?).filter(|runs| runs.len() * RUN_ROWS_MIN <= rows).map(|runs| runs.ranges());
            self.has_runs = runs.is_some();
        }
        match &runs {
            Some(runs) => {
                let firsts = UInt32Array::from_iter_values(runs.iter().map(|run| run.start as u32));
                table.intern(&take_arrays(keys, &firsts, None)?, &mut self.groups)?;
            }
            None => table.intern(keys, &mut self.groups)?,
        }
        self.best.resize(table.len() * self.count, i64::MIN);
        Ok(runs.map(|runs| runs.into_iter().map(|run| run.end).collect()))
    }

    fn offer_rows(&mut self, scores: &[i64]) -> Vec<Candidate> {
        let (count, best) = (self.count, &mut self.best);
        // Rows tend to arrive in the order of time, so the last ones set the bar for the others.
        for (group, score) in self.groups.iter().zip(scores).rev() {
            insert_score(&mut best[group * count..][..count], *score);
        }
        let rows = self.groups.iter().zip(scores).zip(0..);
        let rows = rows.filter(|((group, score), _)| **score >= best[*group * count + count - 1]);
        rows.map(|((group, score), row)| Candidate { row, group: *group as u32, score: *score }).collect()
    }

    fn offer_runs(&mut self, ends: &[usize], scores: &[i64]) -> Vec<Candidate> {
        let (mut candidates, mut start) = (Vec::new(), 0);
        for (group, end) in self.groups.iter().zip(ends) {
            let (run, best) = (&scores[start..*end], &mut self.best[group * self.count..][..self.count]);
            run.iter().rev().for_each(|score| insert_score(best, *score));
            let lowest = best[self.count - 1];
            let rows = run.iter().zip(start as u32..).filter(|(score, _)| **score >= lowest);
            candidates.extend(rows.map(|(score, row)| Candidate { row, group: *group as u32, score: *score }));
            start = *end;
        }
        candidates
    }

    fn drop_beaten(&mut self) {
        let (count, best) = (self.count, &self.best);
        for piece in &mut self.pieces {
            piece.candidates.retain(|candidate| candidate.score >= best[candidate.group as usize * count + count - 1]);
        }
        self.pieces.retain(|piece| !piece.candidates.is_empty());
    }

    fn prune_pieces(&mut self) -> Result<()> {
        self.drop_beaten();
        let mut sparse = self.pieces.iter_mut().filter(|piece| piece.candidates.len() * 2 <= piece.batch.num_rows());
        sparse.try_for_each(Piece::shrink)?;
        self.bytes = self.pieces.iter().map(|piece| piece.bytes).sum();
        Ok(())
    }

    /// The remaining rows in their original order. Their memory is released as they are returned.
    pub(super) fn into_batches(
        mut self,
        schema: SchemaRef,
        rows_max: usize,
    ) -> impl Iterator<Item = Result<RecordBatch>> {
        self.drop_beaten();
        let Leaders { pieces, reservation, .. } = self;
        let mut pieces = pieces.into_iter();
        std::iter::from_fn(move || {
            let (mut batches, mut rows, mut bytes) = (Vec::new(), 0, 0);
            while rows < rows_max
                && bytes < BATCH_BYTES
                && let Some(mut piece) = pieces.next()
            {
                reservation.shrink(piece.bytes.min(reservation.size()));
                if let Err(error) = piece.shrink() {
                    return Some(Err(error));
                }
                (rows, bytes) = (rows + piece.batch.num_rows(), bytes + piece.bytes);
                batches.push(piece.batch);
            }
            if batches.is_empty() {
                reservation.free();
                return None;
            }
            Some(concat_batches(&schema, &batches).map_err(Into::into))
        })
    }
}

#[inline]
fn insert_score(best: &mut [i64], score: i64) {
    let mut position = best.len() - 1;
    if score > best[position] {
        while position > 0 && best[position - 1] < score {
            best[position] = best[position - 1];
            position -= 1;
        }
        best[position] = score;
    }
}

/// Maps values to numbers that are higher for earlier rows. NULL ties with an extreme value, and close decimals tie, which only
/// passes more rows.
fn compute_scores(values: &ArrayRef, options: SortOptions) -> Result<Vec<i64>> {
    let numbers = if values.data_type().is_floating() || values.data_type().is_decimal() {
        cast(values, &DataType::Float64)?.as_primitive::<Float64Type>().unary(|value| {
            let bits = if value.is_nan() { i64::MAX } else { (value + 0.0).to_bits().cast_signed() };
            if bits < 0 { bits ^ i64::MAX } else { bits }
        })
    } else {
        cast(values, &DataType::Int64)?.as_primitive::<Int64Type>().clone()
    };
    let flip = if options.descending { 0 } else { -1 };
    let mut scores = numbers.values().iter().map(|value| value ^ flip).collect::<Vec<_>>();
    if let Some(nulls) = numbers.nulls() {
        let score = if options.nulls_first { i64::MAX } else { i64::MIN };
        (!nulls.inner()).set_indices().for_each(|row| scores[row] = score);
    }
    Ok(scores)
}
