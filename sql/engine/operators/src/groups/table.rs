//! The groups that one thread has in memory, and their accumulators.
//!
//! A batch is added in two steps: its keys become group numbers, and then each accumulator is updated. Two shortcuts
//! replace that update for common aggregates: `runs` reduces adjacent rows with equal keys, and `subtotals` computes a
//! sum and a count in one pass. Both hand their results to the accumulator as partial states, so any batch can take any
//! of the three paths.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::ArrayRef;
use datafusion::common::Result;
use datafusion::logical_expr::{EmitTo, GroupsAccumulator};

use super::chunk::Chunk;
use super::grouping::{Aggregate, Grouping, Input};
use super::runs::Runs;
use super::subtotals::Subtotals;
use crate::keys::coded::Keys;
use crate::keys::column::Column;
use crate::keys::rows::KeyRows;
use crate::keys::{Backoff, KeyTable};

/// Shorter runs are not worth finding.
const RUN_ROWS_MIN: usize = 6;
/// Shorter runs are not worth reducing.
const REDUCED_ROWS_MIN: usize = 16;
/// Runs and subtotals are summed after this many rows. Until then floats are added in PostgreSQL's order, which decides
/// their last digits.
const ORDERED_ROWS: usize = 100_000;

pub(crate) struct Table {
    grouping: Arc<Grouping>,
    keys: KeyTable,
    accumulators: Vec<Box<dyn GroupsAccumulator>>,
    /// The group of each row, or run, of the last batch.
    groups: Vec<usize>,
    rows_read: usize,
    runs: Backoff,
    subtotals: Option<Subtotals>,
}

impl Table {
    pub(crate) fn new(grouping: &Arc<Grouping>, seed: u64) -> Result<Table> {
        Ok(Table {
            grouping: grouping.clone(),
            keys: KeyTable::new(grouping.layout.clone(), seed),
            accumulators: grouping.aggregates.iter().map(Aggregate::create_accumulator).collect::<Result<_>>()?,
            groups: Vec::new(),
            rows_read: 0,
            runs: Backoff::default(),
            subtotals: None,
        })
    }

    pub(crate) fn keys(&mut self) -> &mut KeyTable {
        &mut self.keys
    }

    pub(crate) fn group_count(&self) -> usize {
        self.keys.len()
    }

    pub(crate) fn rows_read(&self) -> usize {
        self.rows_read
    }

    pub(crate) fn size(&self) -> usize {
        let accumulators: usize = self.accumulators.iter().map(|accumulator| accumulator.size()).sum();
        self.keys.size() + accumulators + self.subtotals.as_ref().map_or(0, Subtotals::size)
    }

    /// Adds rows. Returns false, without aggregating any, if the caller should flush first: see [`KeyTable::intern`].
    pub(crate) fn add(&mut self, keys: &Keys, inputs: &[Input], rows: usize, flush_from: usize) -> Result<bool> {
        let runs = self.find_runs(&keys.columns, rows);
        let is_added = match runs.as_ref().map(Runs::first_rows) {
            Some(first) => self.keys.intern(&keys.expand(Some(first))?, first.len(), flush_from, &mut self.groups)?,
            None => self.keys.intern_coded(keys, rows, flush_from, &mut self.groups)?,
        };
        if !is_added {
            return Ok(false);
        }
        let (count, mut expanded) = (self.keys.len(), None);
        debug_assert!(self.groups.iter().all(|group| *group < count), "each row belongs to a stored key");
        let may_reduce = self.rows_read >= ORDERED_ROWS && self.groups.len() * REDUCED_ROWS_MIN <= rows;
        let is_summed = runs.is_none() && self.add_subtotals(inputs);
        for (position, (accumulator, input)) in self.accumulators.iter_mut().zip(inputs).enumerate() {
            if is_summed && self.subtotals.as_ref().is_some_and(|subtotals| subtotals.covers(position)) {
                continue;
            }
            let aggregate = &self.grouping.aggregates[position];
            if let (true, Some(runs), Input::Rows(arguments, None)) = (may_reduce, &runs, input)
                && let Some(states) = runs.reduce(aggregate.function.fun().name(), &aggregate.states, arguments)?
            {
                accumulator.merge_batch(&states, &self.groups, count)?;
                continue;
            }
            // With runs, `self.groups` has an entry for each run, but an accumulator needs one for each row.
            let groups: &[usize] = match &runs {
                Some(runs) => expanded.get_or_insert_with(|| runs.expand(&self.groups)),
                None => &self.groups,
            };
            update_groups(accumulator.as_mut(), input, groups, count)?;
        }
        self.rows_read += rows;
        Ok(true)
    }

    /// Adds rows without an index: see [`KeyTable::append`]. Such a table can only be flushed.
    pub(crate) fn append(&mut self, keys: &Keys, inputs: &[Input], rows: usize) -> Result<()> {
        self.keys.append(keys, rows, &mut self.groups)?;
        self.rows_read += rows;
        let mut updates = self.accumulators.iter_mut().zip(inputs);
        updates.try_for_each(|(target, input)| update_groups(target.as_mut(), input, &self.groups, self.keys.len()))
    }

    /// Returns whether the subtotals have taken the batch.
    fn add_subtotals(&mut self, inputs: &[Input]) -> bool {
        if self.subtotals.is_none() && self.rows_read >= ORDERED_ROWS {
            self.subtotals = Subtotals::new(&self.grouping.aggregates, inputs);
        }
        self.subtotals.as_mut().is_some_and(|subtotals| subtotals.add(inputs, &self.groups, self.keys.len()))
    }

    fn find_runs(&mut self, columns: &[Column], rows: usize) -> Option<Runs> {
        if !self.runs.is_due() {
            return None;
        }
        // A lookup in an array costs less than a short run does.
        let runs = Runs::find(columns, rows, if self.keys.is_dense() { REDUCED_ROWS_MIN } else { RUN_ROWS_MIN });
        if runs.is_none() {
            self.runs.pause();
        }
        runs
    }

    /// Merges some rows of a chunk.
    pub(crate) fn merge(&mut self, chunk: &Chunk, rows: Range<usize>) -> Result<()> {
        let states: Vec<ArrayRef> = chunk.states.iter().map(|state| state.slice(rows.start, rows.len())).collect();
        self.keys.intern_rows(&chunk.keys, rows, &mut self.groups);
        let mut rest = states.as_slice();
        for (accumulator, aggregate) in self.accumulators.iter_mut().zip(&self.grouping.aggregates) {
            let own;
            (own, rest) = rest.split_at(aggregate.states.len());
            accumulator.merge_batch(own, &self.groups, self.keys.len())?;
        }
        Ok(())
    }

    /// The states of rows that are each a group of their own.
    pub(crate) fn convert_to_states(&self, inputs: &[Input]) -> Result<Vec<ArrayRef>> {
        let mut columns = Vec::new();
        for (accumulator, input) in self.accumulators.iter().zip(inputs) {
            match input {
                Input::Rows(arguments, filter) => {
                    columns.extend(accumulator.convert_to_state(arguments, filter.as_ref())?)
                }
                Input::States(states) => columns.extend_from_slice(states),
            }
        }
        Ok(columns)
    }

    /// The keys, and either the states or the results. There must be a group.
    pub(crate) fn finish(mut self, as_states: bool) -> Result<(KeyRows, Vec<ArrayRef>)> {
        debug_assert!(self.group_count() > 0, "an empty table is not finished");
        if let Some(subtotals) = self.subtotals {
            subtotals.merge_into(&mut self.accumulators, &self.grouping.aggregates, self.keys.len())?;
        }
        let (keys, mut columns) = (self.keys.into_rows(), Vec::new());
        for mut accumulator in self.accumulators {
            match as_states {
                true => columns.extend(accumulator.state(EmitTo::All)?),
                false => columns.push(accumulator.evaluate(EmitTo::All)?),
            }
        }
        Ok((keys, columns))
    }
}

fn update_groups(accumulator: &mut dyn GroupsAccumulator, input: &Input, groups: &[usize], count: usize) -> Result<()> {
    match input {
        Input::Rows(arguments, filter) => accumulator.update_batch(arguments, groups, filter.as_ref(), count),
        Input::States(states) => accumulator.merge_batch(states, groups, count),
    }
}
