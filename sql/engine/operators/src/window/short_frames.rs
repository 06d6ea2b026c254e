//! Any aggregate that has a groups accumulator, such as `stddev`, over short moving frames.
//!
//! Each frame is a group. The first rows of all frames are added in one call, then the second rows, and so on. So a
//! frame gets its rows in PostgreSQL's order, and the steps of different frames overlap in the CPU.

use std::ops::Range;

use arrow::array::{ArrayRef, BooleanArray, UInt32Array};
use arrow::buffer::BooleanBuffer;
use arrow::compute::{concat, take, take_arrays};
use datafusion::common::Result;
use datafusion::logical_expr::EmitTo;
use datafusion::physical_expr::aggregate::AggregateFunctionExpr;

use crate::to_selection;

/// Longer frames take too long without a check for cancellation.
pub(super) const FRAME_ROWS_MAX: usize = 128;
/// The states of so many frames fit the CPU's cache.
const BLOCK_FRAMES: usize = 2048;

/// The result for each frame, of which there is at least one.
pub(super) fn aggregate_frames(
    function: &AggregateFunctionExpr,
    arguments: &[ArrayRef],
    selected: Option<&BooleanArray>,
    frames: &[Range<usize>],
) -> Result<ArrayRef> {
    let mut results = Vec::new();
    for frames in frames.chunks(BLOCK_FRAMES) {
        let mut accumulator = function.create_groups_accumulator()?;
        let mut groups: Vec<usize> = (0..frames.len()).collect();
        // The first step creates the groups, even if all frames are empty.
        for step in 0..frames.iter().map(Range::len).max().unwrap_or(0).max(1) {
            groups.retain(|group| frames[*group].len() > step);
            let rows = UInt32Array::from_iter_values(groups.iter().map(|group| (frames[*group].start + step) as u32));
            // Without a filter, an accumulator may assume that each group has a row.
            let filter = match selected {
                Some(selected) => to_selection(&take(selected, &rows, None)?),
                None => BooleanArray::new(BooleanBuffer::new_set(rows.len()), None),
            };
            let filter = (selected.is_some() || step == 0).then_some(&filter);
            accumulator.update_batch(&take_arrays(arguments, &rows, None)?, &groups, filter, frames.len())?;
        }
        results.push(accumulator.evaluate(EmitTo::All)?);
    }
    Ok(concat(&results.iter().map(AsRef::as_ref).collect::<Vec<_>>())?)
}
