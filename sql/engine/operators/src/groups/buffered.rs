//! Buffers rows for aggregates that have no groups accumulator, only one accumulator for each group.
//!
//! With many groups, a batch brings each about one row, and the calls cost far more than the work. So rows wait until
//! each group has a few dozen.

use arrow::array::{ArrayRef, BooleanArray, BooleanBufferBuilder};
use arrow::compute::concat;
use datafusion::common::Result;
use datafusion::logical_expr::{EmitTo, GroupsAccumulator};
use datafusion::physical_expr::GroupsAccumulatorAdapter;
use sightline_functions::aggregate::size::{ARRAY_BYTES, copied_bytes, shared_bytes};

use super::chunk::detach_text;

const ROWS_PER_GROUP: usize = 64;
const BYTES_MAX: usize = 8 << 20;

pub(crate) struct BufferedAccumulator {
    inner: GroupsAccumulatorAdapter,
    /// The arguments of each waiting batch.
    batches: Vec<Vec<ArrayRef>>,
    groups: Vec<usize>,
    /// Which waiting rows pass their filter.
    selected: BooleanBufferBuilder,
    group_count: usize,
    bytes: usize,
}

impl BufferedAccumulator {
    pub(crate) fn new(inner: GroupsAccumulatorAdapter) -> BufferedAccumulator {
        let selected = BooleanBufferBuilder::new(0);
        BufferedAccumulator { inner, batches: Vec::new(), groups: Vec::new(), selected, group_count: 0, bytes: 0 }
    }

    fn flush(&mut self) -> Result<()> {
        let (batches, groups) = (std::mem::take(&mut self.batches), std::mem::take(&mut self.groups));
        let Some(first) = batches.first() else { return Ok(()) };
        let join = |n: usize| concat(&batches.iter().map(|batch| batch[n].as_ref()).collect::<Vec<_>>());
        let values = (0..first.len()).map(join).collect::<Result<Vec<_>, _>>()?;
        let selected = Some(BooleanArray::new(self.selected.finish(), None)).filter(|rows| rows.false_count() > 0);
        self.bytes = 0;
        self.inner.update_batch(&values, &groups, selected.as_ref(), self.group_count)
    }
}

impl GroupsAccumulator for BufferedAccumulator {
    fn update_batch(
        &mut self,
        values: &[ArrayRef],
        groups: &[usize],
        filter: Option<&BooleanArray>,
        group_count: usize,
    ) -> Result<()> {
        let bytes =
            values.iter().map(|column| ARRAY_BYTES + copied_bytes(column) + shared_bytes(column)).sum::<usize>();
        // A large batch needs no buffer, but the waiting rows go first so that each group sees its rows in order.
        if groups.len() >= ROWS_PER_GROUP * group_count || bytes >= BYTES_MAX / 2 {
            self.flush()?;
            return self.inner.update_batch(values, groups, filter, group_count);
        }
        self.batches.push(values.iter().cloned().map(detach_text).collect());
        self.groups.extend_from_slice(groups);
        match filter {
            Some(filter) => self.selected.append_buffer(filter.values()),
            None => self.selected.append_n(groups.len(), true),
        }
        (self.bytes, self.group_count) = (self.bytes + bytes + size_of_val(groups), group_count);
        match self.groups.len() >= ROWS_PER_GROUP * group_count || self.bytes >= BYTES_MAX {
            true => self.flush(),
            false => Ok(()),
        }
    }

    fn merge_batch(&mut self, states: &[ArrayRef], groups: &[usize], group_count: usize) -> Result<()> {
        self.flush()?;
        self.inner.merge_batch(states, groups, group_count)
    }

    fn evaluate(&mut self, emit_to: EmitTo) -> Result<ArrayRef> {
        self.flush()?;
        self.inner.evaluate(emit_to)
    }

    fn state(&mut self, emit_to: EmitTo) -> Result<Vec<ArrayRef>> {
        self.flush()?;
        self.inner.state(emit_to)
    }

    fn convert_to_state(&self, values: &[ArrayRef], filter: Option<&BooleanArray>) -> Result<Vec<ArrayRef>> {
        self.inner.convert_to_state(values, filter)
    }

    fn size(&self) -> usize {
        // A flush copies the rows twice, and the caller counts a table twice.
        self.inner.size() + self.bytes / 2 * 3
    }
}
