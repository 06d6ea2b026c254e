//! `sum` and `avg` of doubles, added up one after the other, as PostgreSQL does: in another order the last digits differ
//! (<https://www.postgresql.org/docs/15/functions-aggregate.html>). Arrow adds several at once.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, BooleanArray};
use arrow::compute::sum;
use arrow::datatypes::{DataType, FieldRef, Float64Type, UInt64Type};
use datafusion_common::{Result, ScalarValue};
use datafusion_expr::function::{AccumulatorArgs, StateFieldsArgs};
use datafusion_expr::utils::AggregateOrderSensitivity;
use datafusion_expr::{
    Accumulator, AggregateUDF, AggregateUDFImpl, EmitTo, GroupsAccumulator, ReversedUDAF, Signature, Volatility,
};
use sightline_types::codec::float::normalize_f64;

use crate::comparable::one_nan;
use crate::error::refuse;
use crate::simd::vectorized;

/// Beyond so many values nobody compares last digits, and Arrow's way is several times faster.
const ORDERED_MAX: u64 = 1_000_000;

/// The aggregate, which the planner puts in place of DataFusion's `sum` or `avg`. Groups have each value added by itself
/// there, too, so they stay DataFusion's.
pub fn sum_in_order(inner: Arc<AggregateUDF>) -> Arc<AggregateUDF> {
    let signature = Signature::exact(vec![DataType::Float64], Volatility::Immutable);
    Arc::new(AggregateUDF::new_from_impl(InOrder { inner, signature }))
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct InOrder {
    inner: Arc<AggregateUDF>,
    signature: Signature,
}

impl AggregateUDFImpl for InOrder {
    fn name(&self) -> &str {
        self.inner.name()
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(DataType::Float64)
    }

    fn accumulator(&self, args: AccumulatorArgs) -> Result<Box<dyn Accumulator>> {
        if args.is_distinct {
            return self.inner.accumulator(args);
        }
        Ok(Box::new(Sum { total: None, count: 0, average: self.name() == "avg" }))
    }

    fn state_fields(&self, args: StateFieldsArgs) -> Result<Vec<FieldRef>> {
        self.inner.state_fields(args)
    }

    fn groups_accumulator_supported(&self, args: AccumulatorArgs) -> bool {
        self.inner.groups_accumulator_supported(args)
    }

    fn create_groups_accumulator(&self, args: AccumulatorArgs) -> Result<Box<dyn GroupsAccumulator>> {
        Ok(Box::new(CheckedSums { inner: self.inner.create_groups_accumulator(args)?, has_infinity: Vec::new() }))
    }

    fn order_sensitivity(&self) -> AggregateOrderSensitivity {
        AggregateOrderSensitivity::Insensitive
    }

    fn reverse_expr(&self) -> ReversedUDAF {
        ReversedUDAF::Identical
    }
}

/// DataFusion's sums of groups, with an error for an overflow.
struct CheckedSums {
    inner: Box<dyn GroupsAccumulator>,
    /// Whether a group was given an infinite value.
    has_infinity: Vec<bool>,
}

impl CheckedSums {
    /// The last column has the values, or the partial sums.
    fn note_infinities(&mut self, columns: &[ArrayRef], groups: &[usize], group_count: usize) {
        self.has_infinity.resize(group_count, false);
        for row in columns.last().into_iter().flat_map(list_infinities) {
            self.has_infinity[groups[row]] = true;
        }
    }

    fn check_overflow(&mut self, sums: Option<&ArrayRef>, emit_to: EmitTo) -> Result<()> {
        let has_infinity = emit_to.take_needed(&mut self.has_infinity);
        match sums.into_iter().flat_map(list_infinities).all(|group| has_infinity[group]) {
            true => Ok(()),
            false => refuse("22003", "value out of range: overflow"),
        }
    }
}

fn list_infinities(values: &ArrayRef) -> impl Iterator<Item = usize> {
    let values = values.as_primitive::<Float64Type>();
    // Without an early exit this loop is vectorised.
    let has_any = vectorized(
        #[inline(always)]
        || values.values().iter().fold(false, |found, value| found | value.is_infinite()),
    );
    (0..if has_any { values.len() } else { 0 }).filter(|row| values.is_valid(*row) && values.value(*row).is_infinite())
}

impl GroupsAccumulator for CheckedSums {
    fn update_batch(
        &mut self,
        values: &[ArrayRef],
        groups: &[usize],
        filter: Option<&BooleanArray>,
        group_count: usize,
    ) -> Result<()> {
        self.note_infinities(&values[..1], groups, group_count);
        self.inner.update_batch(values, groups, filter, group_count)
    }

    fn merge_batch(&mut self, states: &[ArrayRef], groups: &[usize], group_count: usize) -> Result<()> {
        self.note_infinities(states, groups, group_count);
        self.inner.merge_batch(states, groups, group_count)
    }

    fn evaluate(&mut self, emit_to: EmitTo) -> Result<ArrayRef> {
        let results = self.inner.evaluate(emit_to)?;
        self.check_overflow(Some(&results), emit_to)?;
        Ok(one_nan(results))
    }

    fn state(&mut self, emit_to: EmitTo) -> Result<Vec<ArrayRef>> {
        let states = self.inner.state(emit_to)?;
        self.check_overflow(states.last(), emit_to)?;
        Ok(states)
    }

    fn convert_to_state(&self, values: &[ArrayRef], filter: Option<&BooleanArray>) -> Result<Vec<ArrayRef>> {
        self.inner.convert_to_state(values, filter)
    }

    fn size(&self) -> usize {
        self.inner.size() + self.has_infinity.capacity()
    }
}

/// The sum so far, and of how many values.
#[derive(Debug)]
struct Sum {
    total: Option<f64>,
    count: u64,
    average: bool,
}

impl Sum {
    fn add(&mut self, values: &ArrayRef) -> Result<()> {
        let values = values.as_primitive::<Float64Type>();
        if values.null_count() == values.len() {
            return Ok(());
        }
        let before = self.total.unwrap_or(0.0);
        let total = match values.null_count() {
            _ if self.count > ORDERED_MAX => before + sum(values).unwrap_or(0.0),
            0 => values.values().iter().fold(before, |total, value| total + value),
            _ => values.iter().flatten().fold(before, |total, value| total + value),
        };
        if total.is_infinite() && before.is_finite() && values.iter().flatten().all(f64::is_finite) {
            return refuse("22003", "value out of range: overflow");
        }
        self.total = Some(normalize_f64(total));
        Ok(())
    }
}

impl Accumulator for Sum {
    fn update_batch(&mut self, values: &[ArrayRef]) -> Result<()> {
        self.add(&values[0])?;
        self.count += (values[0].len() - values[0].null_count()) as u64;
        Ok(())
    }

    fn evaluate(&mut self) -> Result<ScalarValue> {
        Ok(ScalarValue::Float64(match self.average {
            true => self.total.map(|total| total / self.count as f64),
            false => self.total,
        }))
    }

    fn size(&self) -> usize {
        size_of_val(self)
    }

    fn state(&mut self) -> Result<Vec<ScalarValue>> {
        let total = ScalarValue::Float64(self.total);
        Ok(if self.average { vec![ScalarValue::UInt64(Some(self.count)), total] } else { vec![total] })
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> Result<()> {
        if let [counts, _] = states {
            self.count += sum(counts.as_primitive::<UInt64Type>()).unwrap_or(0);
        }
        states.last().map_or(Ok(()), |totals| self.add(totals))
    }
}
