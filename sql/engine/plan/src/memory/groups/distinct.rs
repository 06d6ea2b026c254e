//! `count(DISTINCT …)` of strings, with one hash table for all groups. DataFusion allocates a table of 33 kB for each group, and
//! does not count it.

use std::iter::repeat_n;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, BooleanArray, Int64Array, ListArray, UInt64Array};
use arrow::buffer::OffsetBuffer;
use arrow::compute::{cast, filter, take};
use arrow::datatypes::{DataType, Field, FieldRef, Schema, UInt64Type};
use datafusion::common::{Result, internal_err};
use datafusion::logical_expr::{EmitTo, GroupsAccumulator};
use datafusion::physical_expr::aggregate::AggregateFunctionExpr;
use datafusion::physical_plan::aggregates::group_values::{GroupValues, new_group_values};
use datafusion::physical_plan::aggregates::order::GroupOrdering;

use super::pieces::list_items;

/// Its state is that of DataFusion's accumulator: a list of each group's values.
pub(super) struct DistinctStrings {
    item: FieldRef,
    /// The distinct pairs of a group and a value.
    pairs: Box<dyn GroupValues>,
    group_count: usize,
}

impl DistinctStrings {
    /// None for any other aggregate.
    pub(super) fn for_aggregate(aggregate: &AggregateFunctionExpr) -> Result<Option<DistinctStrings>> {
        if aggregate.fun().name() != "count" || !aggregate.is_distinct() || aggregate.expressions().len() != 1 {
            return Ok(None);
        }
        let states = aggregate.state_fields()?;
        let Some(DataType::List(item)) = states.first().map(|state| state.data_type()) else { return Ok(None) };
        if !matches!(item.data_type(), DataType::Utf8 | DataType::Utf8View | DataType::Binary | DataType::BinaryView) {
            return Ok(None);
        }
        let schema = Schema::new(vec![Arc::new(Field::new("group", DataType::UInt64, false)), item.clone()]);
        let pairs = new_group_values(Arc::new(schema), &GroupOrdering::None)?;
        Ok(Some(DistinctStrings { item: item.clone(), pairs, group_count: 0 }))
    }

    fn insert(&mut self, groups: ArrayRef, values: ArrayRef, group_count: usize) -> Result<()> {
        self.group_count = group_count;
        if values.is_empty() {
            return Ok(());
        }
        self.pairs.intern(&[groups, values], &mut Vec::new())
    }

    /// Returns the values, and for each one its group, or None if it is NULL.
    fn take_pairs(
        &mut self,
        emit_to: EmitTo,
    ) -> Result<(ArrayRef, impl Iterator<Item = Option<usize>> + Clone + use<>)> {
        if !matches!(emit_to, EmitTo::All) {
            return internal_err!("distinct strings are emitted all at once");
        }
        let columns = self.pairs.emit(EmitTo::All)?;
        let (groups, nulls) = (columns[0].as_primitive::<UInt64Type>().clone(), columns[1].logical_nulls());
        let rows = 0..groups.len();
        let group_of = move |row: usize| {
            nulls.as_ref().is_none_or(|nulls| nulls.is_valid(row)).then_some(groups.value(row) as usize)
        };
        Ok((columns[1].clone(), rows.map(group_of)))
    }

    fn count_values(&self, groups: impl Iterator<Item = Option<usize>>) -> Vec<usize> {
        let mut counts = vec![0; self.group_count];
        groups.flatten().for_each(|group| counts[group] += 1);
        counts
    }
}

impl GroupsAccumulator for DistinctStrings {
    fn update_batch(
        &mut self,
        values: &[ArrayRef],
        groups: &[usize],
        selected: Option<&BooleanArray>,
        group_count: usize,
    ) -> Result<()> {
        let values = cast(&values[0], self.item.data_type())?;
        let groups = UInt64Array::from_iter_values(groups.iter().map(|group| *group as u64));
        match selected {
            Some(selected) => self.insert(filter(&groups, selected)?, filter(&values, selected)?, group_count),
            None => self.insert(Arc::new(groups), values, group_count),
        }
    }

    fn merge_batch(&mut self, states: &[ArrayRef], groups: &[usize], group_count: usize) -> Result<()> {
        let lists = states[0].as_list::<i32>();
        let groups = groups.iter().zip(lists.offsets().lengths()).flat_map(|(group, n)| repeat_n(*group as u64, n));
        self.insert(Arc::new(UInt64Array::from(groups.collect::<Vec<u64>>())), list_items(lists), group_count)
    }

    fn evaluate(&mut self, emit_to: EmitTo) -> Result<ArrayRef> {
        let (_, groups) = self.take_pairs(emit_to)?;
        Ok(Arc::new(Int64Array::from_iter_values(self.count_values(groups).into_iter().map(|count| count as i64))))
    }

    fn state(&mut self, emit_to: EmitTo) -> Result<Vec<ArrayRef>> {
        let (values, groups) = self.take_pairs(emit_to)?;
        let offsets = OffsetBuffer::<i32>::from_lengths(self.count_values(groups.clone()));
        // A counting sort by group.
        let mut next: Vec<usize> = offsets.iter().map(|offset| *offset as usize).collect();
        let mut order = vec![0_u64; next[self.group_count]];
        for (row, group) in groups.enumerate().filter_map(|(row, group)| Some((row, group?))) {
            order[next[group]] = row as u64;
            next[group] += 1;
        }
        let values = take(&values, &UInt64Array::from(order), None)?;
        Ok(vec![Arc::new(ListArray::try_new(self.item.clone(), offsets, values, None)?)])
    }

    fn convert_to_state(&self, values: &[ArrayRef], selected: Option<&BooleanArray>) -> Result<Vec<ArrayRef>> {
        let values = cast(&values[0], self.item.data_type())?;
        let (offsets, values) = match selected {
            Some(selected) => {
                let lengths = selected.iter().map(|flag| usize::from(flag == Some(true)));
                (OffsetBuffer::<i32>::from_lengths(lengths), filter(&values, selected)?)
            }
            None => (OffsetBuffer::<i32>::from_repeated_length(1, values.len()), values),
        };
        Ok(vec![Arc::new(ListArray::try_new(self.item.clone(), offsets, values, None)?)])
    }

    fn size(&self) -> usize {
        self.pairs.size() + self.group_count * size_of::<usize>()
    }
}
