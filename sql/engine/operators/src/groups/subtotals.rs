//! `count`, `sum` and `avg` of few groups, in one pass for each summed column.
//!
//! A group's sum and count are neighbours, so one vector addition updates both, and `count` needs no pass of its own.
//! The accumulators get the subtotals as states at the end.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, Float64Array, Int64Array, UInt64Array};
use arrow::datatypes::{ArrowNativeTypeOp, DataType, Float64Type, Int64Type};
use datafusion::common::Result;
use datafusion::logical_expr::GroupsAccumulator;

use super::grouping::{Aggregate, Input};

/// Each batch copies and checks the sums of all groups.
const GROUPS_MAX: usize = 2048;

/// The sum and the count of each group. Their number is a power of two, so that a mask replaces the bounds check.
#[derive(Clone)]
enum Sums {
    Integers(Vec<[i64; 2]>),
    Floats(Vec<[f64; 2]>),
}

pub(super) struct Subtotals {
    /// By the position of their aggregate. There is at least one.
    sums: Vec<(usize, Sums)>,
    counts: Vec<usize>,
}

impl Subtotals {
    /// For the aggregates that read all rows of this batch. None if that would save nothing.
    pub(super) fn new(aggregates: &[Aggregate], inputs: &[Input]) -> Option<Subtotals> {
        let (mut sums, mut counts) = (Vec::new(), Vec::new());
        for (position, (aggregate, input)) in aggregates.iter().zip(inputs).enumerate() {
            let (Some(values), Some(state)) = (find_complete_values(input), aggregate.states.last()) else { continue };
            match (aggregate.function.fun().name(), aggregate.states.len(), values.data_type(), state.data_type()) {
                ("count", 1, _, DataType::Int64) => counts.push(position),
                ("sum", 1, DataType::Int64, DataType::Int64) => sums.push((position, Sums::Integers(Vec::new()))),
                ("sum", 1, DataType::Float64, DataType::Float64) | ("avg", 2, DataType::Float64, DataType::Float64) => {
                    sums.push((position, Sums::Floats(Vec::new())));
                }
                _ => {}
            }
        }
        (!sums.is_empty() && !counts.is_empty()).then_some(Subtotals { sums, counts })
    }

    fn list_aggregates(&self) -> impl Iterator<Item = usize> {
        self.sums.iter().map(|(position, _)| *position).chain(self.counts.iter().copied())
    }

    pub(super) fn covers(&self, aggregate: usize) -> bool {
        self.list_aggregates().any(|position| position == aggregate)
    }

    pub(super) fn size(&self) -> usize {
        self.sums.iter().map(|(_, sums)| sums.len() * size_of::<[i64; 2]>()).sum()
    }

    /// Adds a batch to all aggregates that it covers. Returns false, and changes nothing, if their accumulators must
    /// take it.
    pub(super) fn add(&mut self, inputs: &[Input], groups: &[usize], group_count: usize) -> bool {
        let is_complete = self.list_aggregates().all(|position| find_complete_values(&inputs[position]).is_some());
        if !is_complete || group_count > GROUPS_MAX.min(groups.len()) {
            return false;
        }
        // The batch is added to copies, so that an overflow in one column leaves all of them unchanged.
        let add = |(position, sums): &(usize, Sums)| {
            Some((*position, sums.with_rows(find_complete_values(&inputs[*position])?, groups, group_count)?))
        };
        let Some(sums) = self.sums.iter().map(add).collect() else { return false };
        self.sums = sums;
        true
    }

    pub(super) fn merge_into(
        self,
        accumulators: &mut [Box<dyn GroupsAccumulator>],
        aggregates: &[Aggregate],
        group_count: usize,
    ) -> Result<()> {
        // All sums have seen the same rows, so any of them has the counts. Groups without rows get no state, because
        // the sum of no rows is NULL and not 0.
        let (_, first) = &self.sums[0];
        let groups: Vec<usize> = (0..first.len()).filter(|group| first.count_rows(*group) > 0).collect();
        let counts = || groups.iter().map(|group| first.count_rows(*group));
        for position in &self.counts {
            let state: ArrayRef = Arc::new(Int64Array::from_iter_values(counts()));
            accumulators[*position].merge_batch(&[state], &groups, group_count)?;
        }
        for (position, sums) in &self.sums {
            let mut states = vec![sums.take(&groups)];
            if aggregates[*position].states.len() == 2 {
                // The state of `avg` is its count followed by its sum.
                states.insert(0, Arc::new(UInt64Array::from_iter_values(counts().map(i64::unsigned_abs))));
            }
            accumulators[*position].merge_batch(&states, &groups, group_count)?;
        }
        Ok(())
    }
}

/// The only argument of an aggregate, if neither a filter nor a NULL leaves out a row.
fn find_complete_values(input: &Input) -> Option<&ArrayRef> {
    match input {
        Input::Rows(arguments, None) if arguments.len() == 1 => {
            arguments.first().filter(|a| a.logical_null_count() == 0)
        }
        _ => None,
    }
}

impl Sums {
    fn len(&self) -> usize {
        match self {
            Sums::Integers(cells) => cells.len(),
            Sums::Floats(cells) => cells.len(),
        }
    }

    fn count_rows(&self, group: usize) -> i64 {
        match self {
            Sums::Integers(cells) => cells[group][1],
            Sums::Floats(cells) => cells[group][1] as i64,
        }
    }

    fn take(&self, groups: &[usize]) -> ArrayRef {
        match self {
            Sums::Integers(cells) => Arc::new(Int64Array::from_iter_values(groups.iter().map(|n| cells[*n][0]))),
            Sums::Floats(cells) => Arc::new(Float64Array::from_iter_values(groups.iter().map(|n| cells[*n][0]))),
        }
    }

    /// None if a sum is no longer finite: only the accumulator tells an overflow from an infinite value.
    fn with_rows(&self, values: &ArrayRef, groups: &[usize], group_count: usize) -> Option<Sums> {
        match self {
            Sums::Integers(cells) => {
                let values = values.as_primitive_opt::<Int64Type>()?.values();
                Some(Sums::Integers(add_rows(cells, values, groups, group_count)))
            }
            Sums::Floats(cells) => {
                let cells = add_rows(cells, values.as_primitive_opt::<Float64Type>()?.values(), groups, group_count);
                cells.iter().all(|[sum, _]| sum.is_finite()).then_some(Sums::Floats(cells))
            }
        }
    }
}

fn add_rows<T: ArrowNativeTypeOp>(
    before: &[[T; 2]],
    values: &[T],
    groups: &[usize],
    group_count: usize,
) -> Vec<[T; 2]> {
    let (mut after, mask) = (before.to_vec(), group_count.next_power_of_two() - 1);
    after.resize(mask + 1, [T::ZERO; 2]);
    let cells = &mut after[..=mask];
    for (group, value) in groups.iter().zip(values) {
        let cell = &mut cells[group & mask];
        *cell = [cell[0].add_wrapping(*value), cell[1].add_wrapping(T::ONE)];
    }
    after
}
