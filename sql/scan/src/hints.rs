//! Filters that a join or `ORDER BY … LIMIT` makes while it runs: rows that they refuse would be dropped above, so a scan may leave
//! them out or not.
//!
//! It pays where few rows are left and much is done with them before they come to whoever asks, as grouping them; else they
//! would only be looked at twice. Nobody knows that beforehand, so each is tried, and tried again later if it did not pay.

use std::sync::Arc;

use arrow::array::{AsArray, RecordBatch};
use arrow::compute::filter_record_batch;
use datafusion::common::{Result, ScalarValue};
use datafusion::logical_expr::ColumnarValue;
use datafusion::physical_expr::PhysicalExpr;
use parking_lot::Mutex;

/// A filter pays if it leaves at most one row in so many.
const LEFT_FRACTION: usize = 3;
/// After a try in vain so many batches pass without one, and after each further one twice as many, up to the most.
const REST_FIRST: u32 = 4;
const REST_MOST: u32 = 256;

/// Such a filter over the columns of a scan's batches.
#[derive(Debug)]
pub(crate) struct Hint {
    filter: Arc<dyn PhysicalExpr>,
    pace: Mutex<Pace>,
}

/// When a filter is tried again.
#[derive(Debug)]
struct Pace {
    /// Batches until then.
    wait: u32,
    /// How many there will be after the next try in vain.
    rest: u32,
}

impl Hint {
    pub(crate) fn new(filter: Arc<dyn PhysicalExpr>) -> Hint {
        Hint { filter, pace: Mutex::new(Pace { wait: 0, rest: REST_FIRST }) }
    }

    /// The rows of the batch, without those that the filter refuses, if that pays.
    pub(crate) fn applied(&self, batch: RecordBatch) -> Result<RecordBatch> {
        if batch.num_rows() == 0 || !self.pace.lock().is_due() {
            return Ok(batch);
        }
        let kept = match self.filter.evaluate(&batch)? {
            ColumnarValue::Scalar(ScalarValue::Boolean(Some(false))) => return Ok(batch.slice(0, 0)),
            // Who makes it has not begun.
            ColumnarValue::Scalar(_) => return Ok(batch),
            ColumnarValue::Array(kept) => kept,
        };
        let kept = kept.as_boolean();
        let pays = kept.true_count() * LEFT_FRACTION <= batch.num_rows();
        self.pace.lock().tried(pays);
        if pays { Ok(filter_record_batch(&batch, kept)?) } else { Ok(batch) }
    }
}

impl Pace {
    fn is_due(&mut self) -> bool {
        let due = self.wait == 0;
        self.wait = self.wait.saturating_sub(1);
        due
    }

    fn tried(&mut self, pays: bool) {
        if pays {
            self.rest = REST_FIRST;
        } else {
            self.wait = self.rest;
            self.rest = (self.rest * 2).min(REST_MOST);
        }
    }
}

#[cfg(test)]
mod tests {
    use arrow::array::Int64Array;
    use datafusion::logical_expr::Operator;
    use datafusion::physical_expr::expressions::{DynamicFilterPhysicalExpr, binary, col, lit};

    use super::*;

    #[test]
    fn filters_are_applied_where_they_pay() {
        let values = Arc::new(Int64Array::from_iter_values(0..100)) as _;
        let batch = RecordBatch::try_from_iter([("a", values)]).expect("a batch");
        let column = col("a", &batch.schema()).expect("a column");
        let moving = Arc::new(DynamicFilterPhysicalExpr::new(vec![column.clone()], lit(true)));
        let hint = Hint::new(moving.clone());
        let rows = || hint.applied(batch.clone()).expect("a filter").num_rows();
        let below = |n: i64| binary(column.clone(), Operator::Lt, lit(n), &batch.schema()).expect("a comparison");
        assert_eq!(rows(), 100, "nothing is known yet");
        moving.update(below(10)).expect("a filter");
        assert_eq!((rows(), rows()), (10, 10));
        moving.update(below(90)).expect("a filter");
        assert_eq!(rows(), 100, "most are left");
        moving.update(below(1)).expect("a filter");
        let later = (0..6).map(|_| rows()).collect::<Vec<_>>();
        assert_eq!(later, [100, 100, 100, 100, 1, 1], "it is tried again");
    }
}
