//! TimescaleDB's `first(value, time)` and `last(value, time)`: the value of the row with the least or greatest time.
//!
//! Rows with a NULL time are skipped, and a NULL value is returned like any other. DuckDB's `arg_min` and `arg_max` skip those too.
//! Both arguments may have any type, so each group stores them in Arrow's row format.

use std::cmp::Ordering;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, BooleanArray, LargeBinaryArray, UInt64Array, new_null_array};
use arrow::buffer::NullBuffer;
use arrow::compute::take;
use arrow::datatypes::{DataType, Field, FieldRef};
use arrow::row::{RowConverter, SortField};
use datafusion_common::{Result, ScalarValue};
use datafusion_expr::function::{AccumulatorArgs, StateFieldsArgs};
use datafusion_expr::{Accumulator, AggregateUDF, AggregateUDFImpl, EmitTo, GroupsAccumulator, Signature, Volatility};

use crate::comparable::comparable;

pub(super) fn all() -> [Arc<AggregateUDF>; 2] {
    [Ordering::Less, Ordering::Greater].map(create)
}

/// `first(value, time)`. Of rows with the same time it returns the one that it saw first.
pub fn first_by_time() -> Arc<AggregateUDF> {
    create(Ordering::Less)
}

fn create(wins: Ordering) -> Arc<AggregateUDF> {
    Arc::new(define(wins, false))
}

/// `arg_min(value, key)`.
pub fn arg_min() -> AggregateUDF {
    define(Ordering::Less, true)
}

/// `arg_max(value, key)`.
pub fn arg_max() -> AggregateUDF {
    define(Ordering::Greater, true)
}

fn define(wins: Ordering, skips_null_values: bool) -> AggregateUDF {
    AggregateUDF::new_from_impl(FirstLast {
        wins,
        skips_null_values,
        signature: Signature::any(2, Volatility::Immutable),
    })
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct FirstLast {
    /// How a new time must compare with the stored one to replace it.
    wins: Ordering,
    skips_null_values: bool,
    signature: Signature,
}

impl FirstLast {
    fn create_groups(&self, args: &AccumulatorArgs) -> Result<Groups> {
        let value_type = args.return_field.data_type().clone();
        Ok(Groups {
            wins: self.wins,
            skips_null_values: self.skips_null_values,
            time_field: args.expr_fields[1].clone(),
            converter: RowConverter::new(vec![SortField::new(value_type.clone())])?,
            value_type,
            winners: Vec::new(),
            heap_bytes: 0,
        })
    }
}

impl AggregateUDFImpl for FirstLast {
    fn name(&self) -> &str {
        match (self.wins, self.skips_null_values) {
            (Ordering::Less, false) => "first",
            (Ordering::Less, true) => "arg_min",
            (_, false) => "last",
            (_, true) => "arg_max",
        }
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, args: &[DataType]) -> Result<DataType> {
        Ok(args.first().cloned().unwrap_or(DataType::Null))
    }

    /// The metadata of the value has its SQL type.
    fn return_field(&self, args: &[FieldRef]) -> Result<FieldRef> {
        let field = args.first().map_or_else(|| Field::new("", DataType::Null, true), |value| Field::clone(value));
        Ok(Arc::new(field.with_name(self.name()).with_nullable(true)))
    }

    fn state_fields(&self, args: StateFieldsArgs) -> Result<Vec<FieldRef>> {
        let value = Field::new(format!("{}[value]", args.name), args.return_field.data_type().clone(), true);
        Ok(vec![Arc::new(value), Arc::new(Field::new(format!("{}[time]", args.name), DataType::LargeBinary, true))])
    }

    fn accumulator(&self, args: AccumulatorArgs) -> Result<Box<dyn Accumulator>> {
        let mut groups = self.create_groups(&args)?;
        groups.winners.push(None);
        Ok(Box::new(OneGroup(groups)))
    }

    fn groups_accumulator_supported(&self, _: AccumulatorArgs) -> bool {
        true
    }

    fn create_groups_accumulator(&self, args: AccumulatorArgs) -> Result<Box<dyn GroupsAccumulator>> {
        Ok(Box::new(self.create_groups(&args)?))
    }
}

/// The best row of a group so far: the bytes of its time, then those of its value.
#[derive(Debug)]
struct Winner {
    bytes: Vec<u8>,
    time_length: usize,
}

impl Winner {
    /// What the allocator is assumed to add to each allocation.
    const OVERHEAD: usize = 16;

    fn time(&self) -> &[u8] {
        &self.bytes[..self.time_length]
    }

    fn heap_bytes(&self) -> usize {
        self.bytes.capacity() + Winner::OVERHEAD
    }
}

#[derive(Debug)]
struct Groups {
    wins: Ordering,
    skips_null_values: bool,
    time_field: FieldRef,
    value_type: DataType,
    converter: RowConverter,
    winners: Vec<Option<Winner>>,
    heap_bytes: usize,
}

impl Groups {
    /// Encodes times as bytes that sort in the same order. Rows that do not count become NULL.
    fn encode_times(&self, args: &[ArrayRef], filter: Option<&BooleanArray>) -> Result<LargeBinaryArray> {
        let times = &args[1];
        let keys = comparable(times, &self.time_field)?;
        let rows = RowConverter::new(vec![SortField::new(keys.data_type().clone())])?.convert_columns(&[keys])?;
        let null_values = self.skips_null_values.then(|| args[0].logical_nulls()).flatten();
        let nulls = NullBuffer::union(times.logical_nulls().as_ref(), null_values.as_ref());
        let counts = |row| {
            nulls.as_ref().is_none_or(|nulls| nulls.is_valid(row))
                && filter.is_none_or(|filter| filter.is_valid(row) && filter.value(row))
        };
        Ok(rows.iter().enumerate().map(|(row, bytes)| counts(row).then(|| bytes.data())).collect())
    }

    fn offer(&mut self, values: &ArrayRef, times: &LargeBinaryArray, groups: &[usize], total: usize) -> Result<()> {
        self.winners.resize_with(total, || None);
        // Only the values of rows that lead at the end of the batch are encoded.
        let mut leaders = Vec::new();
        for (row, (time, group)) in times.iter().zip(groups).enumerate() {
            let Some(time) = time else { continue };
            let slot = &mut self.winners[*group];
            if slot.as_ref().is_some_and(|winner| time.cmp(winner.time()) != self.wins) {
                continue;
            }
            self.heap_bytes -= slot.as_ref().map_or(0, Winner::heap_bytes);
            let winner = slot.get_or_insert_with(|| Winner { bytes: Vec::new(), time_length: 0 });
            winner.bytes.clear();
            winner.bytes.extend_from_slice(time);
            winner.time_length = time.len();
            self.heap_bytes += winner.heap_bytes();
            leaders.push(row);
        }
        leaders.retain(|row| self.winners[groups[*row]].as_ref().is_some_and(|w| w.time() == times.value(*row)));
        let positions = UInt64Array::from_iter_values(leaders.iter().map(|row| *row as u64));
        let encoded = self.converter.convert_columns(&[take(values, &positions, None)?])?;
        for (row, value) in leaders.into_iter().zip(&encoded) {
            let Some(winner) = &mut self.winners[groups[row]] else { continue };
            self.heap_bytes -= winner.heap_bytes();
            winner.bytes.reserve_exact(value.data().len());
            winner.bytes.extend_from_slice(value.data());
            self.heap_bytes += winner.heap_bytes();
        }
        Ok(())
    }

    fn decode_values(&self, winners: &[Option<Winner>]) -> Result<ArrayRef> {
        let null = self.converter.convert_columns(&[new_null_array(&self.value_type, 1)])?;
        let parser = self.converter.parser();
        let rows = winners.iter().map(|w| w.as_ref().map_or(null.row(0), |w| parser.parse(&w.bytes[w.time_length..])));
        Ok(self.converter.convert_rows(rows)?.remove(0))
    }

    fn build_state(&self, winners: &[Option<Winner>]) -> Result<Vec<ArrayRef>> {
        let times = winners.iter().map(|winner| winner.as_ref().map(Winner::time)).collect::<LargeBinaryArray>();
        Ok(vec![self.decode_values(winners)?, Arc::new(times)])
    }

    fn remove(&mut self, emit_to: EmitTo) -> Vec<Option<Winner>> {
        let winners = emit_to.take_needed(&mut self.winners);
        self.heap_bytes -= winners.iter().flatten().map(Winner::heap_bytes).sum::<usize>();
        winners
    }
}

impl GroupsAccumulator for Groups {
    fn update_batch(
        &mut self,
        args: &[ArrayRef],
        groups: &[usize],
        filter: Option<&BooleanArray>,
        total: usize,
    ) -> Result<()> {
        let times = self.encode_times(args, filter)?;
        self.offer(&args[0], &times, groups, total)
    }

    fn merge_batch(&mut self, states: &[ArrayRef], groups: &[usize], total: usize) -> Result<()> {
        self.offer(&states[0], states[1].as_binary(), groups, total)
    }

    fn evaluate(&mut self, emit_to: EmitTo) -> Result<ArrayRef> {
        let winners = self.remove(emit_to);
        self.decode_values(&winners)
    }

    fn state(&mut self, emit_to: EmitTo) -> Result<Vec<ArrayRef>> {
        let winners = self.remove(emit_to);
        self.build_state(&winners)
    }

    fn convert_to_state(&self, args: &[ArrayRef], filter: Option<&BooleanArray>) -> Result<Vec<ArrayRef>> {
        Ok(vec![args[0].clone(), Arc::new(self.encode_times(args, filter)?)])
    }

    fn size(&self) -> usize {
        self.winners.capacity() * size_of::<Option<Winner>>() + self.heap_bytes + self.converter.size()
    }
}

/// Without GROUP BY, and in windows, which evaluate it many times.
#[derive(Debug)]
struct OneGroup(Groups);

impl Accumulator for OneGroup {
    fn update_batch(&mut self, args: &[ArrayRef]) -> Result<()> {
        self.0.update_batch(args, &vec![0; args[0].len()], None, 1)
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> Result<()> {
        self.0.merge_batch(states, &vec![0; states[0].len()], 1)
    }

    fn evaluate(&mut self) -> Result<ScalarValue> {
        ScalarValue::try_from_array(&self.0.decode_values(&self.0.winners)?, 0)
    }

    fn state(&mut self) -> Result<Vec<ScalarValue>> {
        self.0.build_state(&self.0.winners)?.iter().map(|array| ScalarValue::try_from_array(array, 0)).collect()
    }

    fn size(&self) -> usize {
        size_of_val(self) + self.0.size()
    }
}
