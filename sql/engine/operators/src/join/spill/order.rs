//! Restores the order of the probe side.
//!
//! Most kinds of joins keep that order, so the planner drops a sort above one that has a sort below. The columns of the
//! order may be gone by then. So each probe row gets a number as its last column, and the output is sorted by that.
//! The sort is stable, and the matches of one probe row come from the passes in the order of the build side.
//!
//! The range of the numbers is known, so the rows are divided among files by ranges until a file fits into memory.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{AsArray, RecordBatch, UInt32Array, UInt64Array};
use arrow::compute::{concat_batches, take_record_batch};
use arrow::datatypes::{DataType, Field, Schema, SchemaRef, UInt64Type};
use datafusion::common::Result;
use datafusion::physical_plan::joins::HashJoinExec;
use datafusion::physical_plan::{ExecutionPlan, ExecutionPlanProperties};
use futures::stream::iter;
use futures::{StreamExt, TryStreamExt};

use super::buckets::{BUCKETS_MAX, Bucket, Division, WRITTEN_ROWS_MAX};
use super::passes::Passes;
use crate::node::{Batches, WORKING_BYTES, defer};
use crate::{Plan, build_batch};

pub(super) fn may_need_order(join: &HashJoinExec) -> bool {
    join.maintains_input_order()[1] && has_order(join.right())
}

fn has_order(plan: &Plan) -> bool {
    plan.output_ordering().is_some() || plan.children().into_iter().any(has_order)
}

pub(super) fn add_number_field(schema: &Schema) -> SchemaRef {
    let number = Arc::new(Field::new("row number", DataType::UInt64, false));
    Arc::new(Schema::new(schema.fields().iter().cloned().chain([number]).collect::<Vec<_>>()))
}

pub(super) fn number_rows(rows: Batches, numbered: SchemaRef) -> Batches {
    let mut next = 0;
    let add_numbers = move |batch: Result<RecordBatch>| {
        let (_, mut columns, count) = batch?.into_parts();
        columns.push(Arc::new(UInt64Array::from_iter_values(next..next + count as u64)));
        next += count as u64;
        build_batch(&numbered, columns, count)
    };
    rows.map(add_numbers).boxed()
}

pub(super) fn read_numbers(batch: &RecordBatch) -> &[u64] {
    batch.column(batch.num_columns() - 1).as_primitive::<UInt64Type>().values()
}

/// Sorts the output of the passes, whose numbers are all within a range.
pub(super) fn sort_by_numbers(passes: Arc<Passes>, rows: Batches, numbers: Range<u64>) -> Batches {
    defer(async move {
        let (first, step) = (numbers.start, (numbers.end - numbers.start).div_ceil(BUCKETS_MAX as u64).max(1));
        // The passes that compute the rows use the rest of the claim.
        let room = passes.claim_memory(WORKING_BYTES);
        let buckets = passes.output.divide(rows, Division::ByNumber { first, step }, room).await?;
        let sort = move |(bucket, n)| sort_bucket(passes.clone(), bucket, first + n * step..first + (n + 1) * step);
        Ok(iter(buckets.keyed.into_iter().zip(0..)).flat_map(sort).boxed())
    })
}

fn sort_bucket(passes: Arc<Passes>, bucket: Bucket, numbers: Range<u64>) -> Batches {
    let (bytes, is_sorted) = (bucket.join_bytes, bucket.rows < 2 || numbers.end - numbers.start == 1);
    let rows = passes.output.read(bucket);
    if is_sorted {
        return rows;
    }
    if passes.claim_memory(bytes) < bytes {
        return sort_by_numbers(passes, rows, numbers);
    }
    defer(async move {
        let batch = concat_batches(passes.output.spills.schema(), &rows.try_collect::<Vec<_>>().await?)?;
        let (numbers, mut order) = (read_numbers(&batch), Vec::from_iter(0..batch.num_rows() as u32));
        order.sort_by_key(|row| numbers[*row as usize]);
        let order = UInt32Array::from(order);
        let sorted = (0..order.len()).step_by(WRITTEN_ROWS_MAX).map(move |start| {
            Ok(take_record_batch(&batch, &order.slice(start, WRITTEN_ROWS_MAX.min(order.len() - start)))?)
        });
        Ok(iter(sorted).boxed())
    })
}
