//! Reads several parts as one, sorted as each of them is, with a few batches of each in memory: so parts that overlap become
//! parts that do not, however large they are together. Without `CLUSTER BY` they come one after the other.

use std::collections::VecDeque;

use arrow::array::RecordBatch;
use arrow::compute::interleave_record_batch;
use arrow::row::Rows;
use sightline_parts::sort::Keys;

use super::leftover::Leftover;
use crate::catalog::TableDef;
use crate::error::Result;

/// The rows that are left of some parts.
pub(crate) enum Merge {
    /// In the order of the parts.
    Plain(VecDeque<Leftover>),
    Sorted {
        keys: Keys,
        /// Not begun yet.
        waiting: Vec<Leftover>,
        open: Vec<Input>,
    },
}

/// A part that is being read.
pub(crate) struct Input {
    rows: Leftover,
    batch: RecordBatch,
    keys: Rows,
    /// The first row of `batch` that is not passed on.
    at: usize,
}

impl Merge {
    /// Of parts in the order in which they come where they are not sorted.
    pub(crate) fn new(def: &TableDef, parts: Vec<Leftover>) -> Result<Merge> {
        Ok(match Keys::new(def)? {
            Some(keys) => Merge::Sorted { keys, waiting: parts, open: Vec::new() },
            None => Merge::Plain(parts.into()),
        })
    }

    /// The next rows; none at the end. Deleted ones that are to be kept go to `dead`.
    ///
    /// # Errors
    /// As for [`Leftover::next`].
    pub(crate) async fn next(&mut self, dead: &mut Vec<RecordBatch>) -> Result<Option<RecordBatch>> {
        let (keys, waiting, open) = match self {
            Merge::Plain(parts) => return next_of_first(parts, dead).await,
            Merge::Sorted { keys, waiting, open } => (keys, waiting, open),
        };
        for part in std::mem::take(waiting) {
            open.extend(Input::next_of(part, keys, dead).await?);
        }
        // One that is used up goes on with its next batch, in its old place: equal keys stay in the order of the parts.
        loop {
            let used_up = open.iter().position(|i| i.at == i.batch.num_rows());
            let Some(at) = used_up else { break };
            let used = open.remove(at);
            if let Some(next) = Input::next_of(used.rows, keys, dead).await? {
                open.insert(at, next);
            }
        }
        merged(open)
    }
}

async fn next_of_first(parts: &mut VecDeque<Leftover>, dead: &mut Vec<RecordBatch>) -> Result<Option<RecordBatch>> {
    while let Some(part) = parts.front_mut() {
        if let Some(batch) = part.next(dead).await? {
            return Ok(Some(batch));
        }
        parts.pop_front();
    }
    Ok(None)
}

impl Input {
    /// With the next batch of a part; none at its end.
    async fn next_of(mut rows: Leftover, keys: &Keys, dead: &mut Vec<RecordBatch>) -> Result<Option<Input>> {
        let Some(batch) = rows.next(dead).await? else { return Ok(None) };
        let keys = keys.of(&batch)?;
        Ok(Some(Input { rows, batch, keys, at: 0 }))
    }

    fn key(&self) -> &[u8] {
        self.keys.row(self.at).data()
    }
}

/// Rows in order, until a batch of one of the parts is used up.
fn merged(open: &mut [Input]) -> Result<Option<RecordBatch>> {
    let mut places = Vec::new();
    let mut order = (0..open.len()).collect::<Vec<_>>();
    order.sort_unstable_by_key(|i| (open[*i].key(), *i));
    loop {
        let inputs = &*open;
        let Some(first) = order.first().copied() else { return Ok(None) };
        // Only the first one has advanced.
        let before = order[1..].partition_point(|i| (inputs[*i].key(), *i) < (inputs[first].key(), first));
        order[..=before].rotate_left(1);
        let least = order[0];
        // As far as the next part has no smaller one.
        let input = &inputs[least];
        let bound = order.get(1).map(|i| (inputs[*i].key(), *i));
        let rows = input.batch.num_rows();
        let mut at = input.at + 1;
        while at < rows && bound.is_none_or(|bound| (input.keys.row(at).data(), least) < bound) {
            at += 1;
        }
        if places.is_empty() && at == rows {
            let rest = input.batch.slice(input.at, rows - input.at);
            open[least].at = rows;
            return Ok(Some(rest));
        }
        places.extend((input.at..at).map(|row| (least, row)));
        open[least].at = at;
        if at == rows {
            break;
        }
    }
    let batches = open.iter().map(|i| &i.batch).collect::<Vec<_>>();
    Ok(Some(interleave_record_batch(&batches, &places)?))
}
