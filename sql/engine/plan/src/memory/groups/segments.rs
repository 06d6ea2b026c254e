//! Divides input that is sorted by some of the group keys into segments that have no group in common.
//!
//! A segment either has a single value of the sorted keys, so that its groups may be emitted in any order, or it is part of one
//! batch. Unsorted input is one segment.

use std::collections::VecDeque;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, RecordBatch};
use arrow::compute::{concat, partition};
use datafusion::common::Result;
use datafusion::execution::SendableRecordBatchStream;
use datafusion::physical_plan::PhysicalExpr;
use futures::TryStreamExt;

pub(super) struct Segments {
    rows: Option<SendableRecordBatchStream>,
    sorted: Vec<Arc<dyn PhysicalExpr>>,
    /// The sorted keys of the last row that was read.
    last_keys: Vec<ArrayRef>,
    queue: VecDeque<Item>,
    has_rows: bool,
    is_mixed: bool,
}

enum Item {
    Rows(RecordBatch),
    /// Rows that may differ in the sorted keys.
    Mixed(RecordBatch),
    End,
}

impl Segments {
    pub(super) fn new(rows: SendableRecordBatchStream, sorted: Vec<Arc<dyn PhysicalExpr>>) -> Segments {
        let (last_keys, queue) = (Vec::new(), VecDeque::new());
        Segments { rows: Some(rows), sorted, last_keys, queue, has_rows: false, is_mixed: false }
    }

    /// Whether the last segment has ended.
    pub(super) fn is_done(&self) -> bool {
        self.rows.is_none()
    }

    pub(super) fn has_rows(&self) -> bool {
        self.has_rows
    }

    /// Whether the groups of the last batch must be emitted in their order. That batch is then a whole segment.
    pub(super) fn is_mixed(&self) -> bool {
        self.is_mixed
    }

    /// None at the end of each segment.
    pub(super) async fn next_batch(&mut self) -> Result<Option<RecordBatch>> {
        loop {
            let item = self.queue.pop_front();
            self.is_mixed = matches!(item, Some(Item::Mixed(_)));
            match item {
                Some(Item::Rows(batch) | Item::Mixed(batch)) if batch.num_rows() > 0 => return Ok(Some(batch)),
                Some(Item::Rows(_) | Item::Mixed(_)) => continue,
                Some(Item::End) => return Ok(None),
                None => {}
            }
            let Some(rows) = &mut self.rows else { return Ok(None) };
            match rows.try_next().await? {
                Some(batch) if batch.num_rows() == 0 => {}
                Some(batch) => self.divide(batch)?,
                None => self.rows = None,
            }
        }
    }

    fn divide(&mut self, batch: RecordBatch) -> Result<()> {
        self.has_rows = true;
        let count = batch.num_rows();
        // Each column starts with the row before the batch.
        let mut columns = Vec::new();
        for (n, key) in self.sorted.iter().enumerate() {
            let keys = key.evaluate(&batch)?.into_array(count)?;
            let previous = self.last_keys.get(n).cloned().unwrap_or_else(|| keys.slice(0, 1));
            columns.push((concat(&[previous.as_ref(), keys.as_ref()])?, keys.slice(count - 1, 1)));
        }
        let (columns, last_keys): (Vec<ArrayRef>, Vec<ArrayRef>) = columns.into_iter().unzip();
        self.last_keys = last_keys;
        let runs = if columns.is_empty() { Vec::new() } else { partition(&columns)?.ranges() };
        if let [first, .., last] = runs.as_slice() {
            let (head, tail) = (first.end - 1, last.start - 1);
            self.queue.extend([
                Item::Rows(batch.slice(0, head)),
                Item::End,
                Item::Mixed(batch.slice(head, tail - head)),
                Item::End,
                Item::Rows(batch.slice(tail, count - tail)),
            ]);
        } else {
            self.queue.push_back(Item::Rows(batch));
        }
        Ok(())
    }
}
