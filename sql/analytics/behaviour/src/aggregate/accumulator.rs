//! Collects events from batches, and reduces those of each group to a result.

use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, AsArray, BooleanArray, BooleanBuilder, Int32Array, Int64Array, Int64Builder, LargeBinaryArray,
    ListBuilder,
};
use arrow::buffer::{BooleanBuffer, OffsetBuffer};
use arrow::datatypes::Int64Type;
use datafusion::common::{Result, ScalarValue};
use datafusion::logical_expr::{Accumulator, EmitTo, GroupsAccumulator};
use sightline_context::query::run_blocking;
use sightline_functions::error::to_datafusion;

use super::events::{Event, EventStore, decode_state, encode_state};
use super::funnel::Funnel;
use super::sequence::Pattern;
use crate::clock::read_times;

/// Reading more events than this takes too long for an async thread.
const BLOCKING_EVENTS: usize = 1 << 20;

/// What is computed from a group's events.
#[derive(Debug)]
pub(super) enum Rule {
    Level(Funnel),
    StepTimes(Funnel),
    Match(Pattern),
    Count(Pattern),
}

/// A call whose constants have been read.
#[derive(Debug)]
pub(super) struct Reducer {
    pub(super) rule: Rule,
    /// Among the arguments. The conditions follow it.
    pub(super) time_position: usize,
    pub(super) mask_bits: u32,
}

/// The rows in which a condition is true, rather than false or NULL.
pub(super) fn select_true(condition: &BooleanArray) -> BooleanBuffer {
    condition.nulls().map_or_else(|| condition.values().clone(), |nulls| condition.values() & nulls.inner())
}

/// For each row, a bit for each condition that it meets.
pub(crate) fn build_masks(conditions: &[ArrayRef], rows: usize) -> Vec<u32> {
    let mut masks = vec![0; rows];
    for (n, condition) in conditions.iter().enumerate() {
        let met = select_true(condition.as_boolean());
        for (chunk, bits) in masks.chunks_mut(64).zip(met.bit_chunks().iter_padded()) {
            for (row, mask) in chunk.iter_mut().enumerate() {
                *mask |= (((bits >> row) & 1) as u32) << n;
            }
        }
    }
    masks
}

impl Reducer {
    /// Passes the rows that matter to `visit`, with their positions.
    fn read(
        &self,
        args: &[ArrayRef],
        filter: Option<&BooleanArray>,
        mut visit: impl FnMut(usize, Event),
    ) -> Result<()> {
        let times = read_times(&args[self.time_position]).map_err(to_datafusion)?;
        let (conditions, rows) = (&args[self.time_position + 1..], times.len());
        let masks = match self.rule {
            Rule::StepTimes(_) => {
                let all = u32::MAX >> (u32::BITS - self.mask_bits);
                conditions[0].as_primitive::<Int64Type>().values().iter().map(|mask| *mask as u32 & all).collect()
            }
            _ => build_masks(conditions, rows),
        };
        let mut selected = match &self.rule {
            Rule::Level(funnel) if funnel.sees_other_events() => BooleanBuffer::new_set(rows),
            _ => BooleanBuffer::collect_bool(rows, |row| masks[row] != 0),
        };
        for also in filter.map(select_true).iter().chain(times.nulls().map(|nulls| nulls.inner())) {
            selected = &selected & also;
        }
        let times = times.values();
        selected.set_indices().for_each(|row| visit(row, Event { time: times[row], mask: masks[row] }));
        Ok(())
    }

    /// `visit_groups` passes the events of each group to its argument.
    fn reduce(&self, visit_groups: impl FnOnce(&mut dyn FnMut(&mut [Event]))) -> ArrayRef {
        match &self.rule {
            Rule::Level(funnel) => {
                let mut levels = Vec::new();
                visit_groups(&mut |events| levels.push(funnel.find_level(events) as i32));
                Arc::new(Int32Array::from(levels))
            }
            Rule::StepTimes(funnel) => {
                let mut lists = ListBuilder::new(Int64Builder::new());
                visit_groups(&mut |events| {
                    funnel.time_best_attempt(events, |time| lists.values().append_value(time));
                    lists.append(true);
                });
                Arc::new(lists.finish())
            }
            Rule::Match(pattern) => {
                let mut matches = BooleanBuilder::new();
                visit_groups(&mut |events| matches.append_value(pattern.count_matches(events) > 0));
                Arc::new(matches.finish())
            }
            Rule::Count(pattern) => {
                let mut counts = Vec::new();
                visit_groups(&mut |events| counts.push(pattern.count_matches(events)));
                Arc::new(Int64Array::from(counts))
            }
        }
    }
}

fn build_states(offsets: Vec<i64>, bytes: Vec<u8>) -> Vec<ArrayRef> {
    vec![Arc::new(LargeBinaryArray::new(OffsetBuffer::new(offsets.into()), bytes.into(), None))]
}

/// Under GROUP BY.
pub(super) struct ManyGroups {
    reducer: Reducer,
    store: EventStore,
}

impl ManyGroups {
    pub(super) fn new(reducer: Reducer) -> ManyGroups {
        ManyGroups { store: EventStore::new(reducer.mask_bits), reducer }
    }
}

fn drain_groups(store: &mut EventStore, emit_to: EmitTo, visit: &mut dyn FnMut(&mut [Event])) {
    let count = if let EmitTo::First(count) = emit_to { count } else { store.count_groups() };
    run_blocking(store.count_events() > BLOCKING_EVENTS, || store.drain(count, visit));
}

impl GroupsAccumulator for ManyGroups {
    fn update_batch(
        &mut self,
        args: &[ArrayRef],
        groups: &[usize],
        filter: Option<&BooleanArray>,
        total: usize,
    ) -> Result<()> {
        self.store.resize(total);
        self.reducer.read(args, filter, |row, event| self.store.push(groups[row], event))
    }

    fn merge_batch(&mut self, states: &[ArrayRef], groups: &[usize], total: usize) -> Result<()> {
        self.store.resize(total);
        for (state, group) in states[0].as_binary::<i64>().iter().zip(groups) {
            decode_state(state.unwrap_or_default(), self.reducer.mask_bits, |event| self.store.push(*group, event));
        }
        Ok(())
    }

    fn evaluate(&mut self, emit_to: EmitTo) -> Result<ArrayRef> {
        Ok(self.reducer.reduce(|visit| drain_groups(&mut self.store, emit_to, visit)))
    }

    fn state(&mut self, emit_to: EmitTo) -> Result<Vec<ArrayRef>> {
        let expected = match emit_to {
            EmitTo::All => self.store.count_events() * size_of::<i64>() + self.store.count_groups() * size_of::<u32>(),
            EmitTo::First(_) => 0,
        };
        let (mut offsets, mut bytes) = (vec![0], Vec::with_capacity(expected));
        drain_groups(&mut self.store, emit_to, &mut |events| {
            encode_state(events, self.reducer.mask_bits, &mut bytes);
            offsets.push(bytes.len() as i64);
        });
        Ok(build_states(offsets, bytes))
    }

    fn convert_to_state(&self, args: &[ArrayRef], filter: Option<&BooleanArray>) -> Result<Vec<ArrayRef>> {
        let (mut offsets, mut bytes) = (Vec::with_capacity(args[0].len() + 1), Vec::new());
        self.reducer.read(args, filter, |row, event| {
            offsets.resize(row + 1, bytes.len() as i64);
            encode_state(&[event], self.reducer.mask_bits, &mut bytes);
        })?;
        offsets.resize(args[0].len() + 1, bytes.len() as i64);
        Ok(build_states(offsets, bytes))
    }

    fn size(&self) -> usize {
        self.store.size()
    }
}

/// Without GROUP BY, and in windows, which evaluate it many times.
#[derive(Debug)]
pub(super) struct OneGroup {
    reducer: Reducer,
    events: Vec<Event>,
}

impl OneGroup {
    pub(super) fn new(reducer: Reducer) -> OneGroup {
        OneGroup { reducer, events: Vec::new() }
    }
}

impl Accumulator for OneGroup {
    fn update_batch(&mut self, args: &[ArrayRef]) -> Result<()> {
        self.reducer.read(args, None, |_, event| self.events.push(event))
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> Result<()> {
        for state in states[0].as_binary::<i64>().iter().flatten() {
            decode_state(state, self.reducer.mask_bits, |event| self.events.push(event));
        }
        Ok(())
    }

    fn evaluate(&mut self) -> Result<ScalarValue> {
        let is_long = self.events.len() > BLOCKING_EVENTS;
        let result = run_blocking(is_long, || self.reducer.reduce(|visit| visit(&mut self.events)));
        ScalarValue::try_from_array(&result, 0)
    }

    fn state(&mut self) -> Result<Vec<ScalarValue>> {
        let mut bytes = Vec::new();
        encode_state(&self.events, self.reducer.mask_bits, &mut bytes);
        Ok(vec![ScalarValue::LargeBinary(Some(bytes))])
    }

    fn size(&self) -> usize {
        // Evaluating a pattern, or encoding the state, takes up to as much again.
        size_of_val(self) + (self.events.capacity() + self.events.len()) * size_of::<Event>()
    }
}
