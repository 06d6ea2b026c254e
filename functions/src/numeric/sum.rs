//! `sum` of numerics: exact, with the scale of the value that shows most digits.

use std::collections::BTreeMap;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, BooleanArray, UInt64Array};
use arrow::datatypes::{DataType, Field, FieldRef, UInt64Type};
use datafusion_common::{Result, ScalarValue};
use datafusion_expr::function::{AccumulatorArgs, StateFieldsArgs};
use datafusion_expr::{Accumulator, AggregateUDF, AggregateUDFImpl, EmitTo, GroupsAccumulator, Signature, Volatility};
use sightline_numeric::{Numeric, bytes};

use super::{NUMERIC, Numbers, NumericBuilder};
use crate::error::refused;

/// The aggregate.
pub fn numeric_sum() -> Arc<AggregateUDF> {
    Arc::new(AggregateUDF::new_from_impl(NumericSum { signature: Signature::any(1, Volatility::Immutable) }))
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct NumericSum {
    signature: Signature,
}

impl AggregateUDFImpl for NumericSum {
    fn name(&self) -> &str {
        "numeric_sum"
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(NUMERIC)
    }

    fn accumulator(&self, args: AccumulatorArgs) -> Result<Box<dyn Accumulator>> {
        Ok(Box::new(Sum { distinct: args.is_distinct.then(BTreeMap::new), ..Sum::default() }))
    }

    fn groups_accumulator_supported(&self, args: AccumulatorArgs) -> bool {
        !args.is_distinct
    }

    fn create_groups_accumulator(&self, _: AccumulatorArgs) -> Result<Box<dyn GroupsAccumulator>> {
        Ok(Box::new(Sums::default()))
    }

    fn create_sliding_accumulator(&self, _: AccumulatorArgs) -> Result<Box<dyn Accumulator>> {
        Ok(Box::new(Sum { scales: Some(BTreeMap::new()), ..Sum::default() }))
    }

    fn state_fields(&self, args: StateFieldsArgs) -> Result<Vec<FieldRef>> {
        if args.is_distinct {
            let list = DataType::new_list(NUMERIC, true);
            return Ok(vec![Arc::new(Field::new(format!("{}[values]", args.name), list, true))]);
        }
        let number = |what: &str| Arc::new(Field::new(format!("{}[{what}]", args.name), DataType::UInt64, false));
        Ok(vec![
            Arc::new(Field::new(format!("{}[sum]", args.name), NUMERIC, true)),
            number("finite"),
            number("nan"),
            number("infinity"),
            number("negative infinity"),
        ])
    }
}

/// The finite values' sum, and how many there were of each kind.
#[derive(Clone, Debug)]
struct Total {
    sum: Numeric,
    finite: u64,
    nan: u64,
    infinity: u64,
    negative_infinity: u64,
}

impl Default for Total {
    fn default() -> Total {
        Total { sum: Numeric::ZERO, finite: 0, nan: 0, infinity: 0, negative_infinity: 0 }
    }
}

impl Total {
    fn add(&mut self, value: &Numeric) -> Result<()> {
        match value {
            Numeric::NaN => self.nan += 1,
            Numeric::Infinity => self.infinity += 1,
            Numeric::NegativeInfinity => self.negative_infinity += 1,
            Numeric::Finite(_) => {
                self.finite += 1;
                self.sum.accumulate(value).map_err(refused)?;
            }
        }
        Ok(())
    }

    #[inline(always)]
    fn add_row(&mut self, numbers: &Numbers, row: usize) -> Result<()> {
        if numbers.read_short(row).is_some_and(|value| self.sum.accumulate_short(value)) {
            self.finite += 1;
            return Ok(());
        }
        self.add(&numbers.value(row))
    }

    fn value(&self) -> Option<Numeric> {
        Some(match (self.nan, self.infinity, self.negative_infinity) {
            (0, 0, 0) if self.finite == 0 => return None,
            (0, 0, 0) => self.sum.clone(),
            (0, _, 0) => Numeric::Infinity,
            (0, 0, _) => Numeric::NegativeInfinity,
            _ => Numeric::NaN,
        })
    }

    fn counts(&self) -> [u64; 4] {
        [self.finite, self.nan, self.infinity, self.negative_infinity]
    }

    /// Adds a row of states.
    fn merge(&mut self, states: &[ArrayRef], row: usize) -> Result<()> {
        let count = |n: usize| states[n].as_primitive::<UInt64Type>().value(row);
        self.finite += count(1);
        self.nan += count(2);
        self.infinity += count(3);
        self.negative_infinity += count(4);
        if states[0].is_valid(row) {
            let sum = bytes::decode(states[0].as_binary::<i64>().value(row));
            self.sum.accumulate(&sum).map_err(refused)?;
        }
        Ok(())
    }
}

/// All rows in one group.
#[derive(Debug, Default)]
struct Sum {
    total: Total,
    /// How many values had which scale, where values leave again.
    scales: Option<BTreeMap<i32, u64>>,
    /// The values seen, by their keys, of a DISTINCT sum.
    distinct: Option<BTreeMap<Vec<u8>, Numeric>>,
}

impl Sum {
    fn add(&mut self, value: &Numeric) -> Result<()> {
        if let (Numeric::Finite(d), Some(scales)) = (value, &mut self.scales) {
            *scales.entry(d.scale()).or_default() += 1;
        }
        self.total.add(value)
    }

    fn remove(&mut self, value: &Numeric) -> Result<()> {
        let total = &mut self.total;
        match value {
            Numeric::NaN => total.nan -= 1,
            Numeric::Infinity => total.infinity -= 1,
            Numeric::NegativeInfinity => total.negative_infinity -= 1,
            Numeric::Finite(d) => {
                total.finite -= 1;
                total.sum = total.sum.subtract(value).map_err(refused)?;
                let scale = d.scale();
                if let Some(scales) = &mut self.scales
                    && let Some(count) = scales.get_mut(&scale)
                {
                    *count -= 1;
                    if *count == 0 {
                        scales.remove(&scale);
                        let most = scales.last_key_value().map_or(0, |(scale, _)| *scale);
                        if most < scale {
                            total.sum = total.sum.round(most).map_err(refused)?;
                        }
                    }
                }
            }
        }
        Ok(())
    }

    fn each(&mut self, values: &[ArrayRef], f: fn(&mut Sum, &Numeric) -> Result<()>) -> Result<()> {
        let array = &values[0];
        let numbers = Numbers::new(array)?;
        let nulls = array.logical_nulls();
        for row in 0..array.len() {
            if nulls.as_ref().is_some_and(|nulls| nulls.is_null(row)) {
                continue;
            }
            let value = numbers.value(row);
            match &mut self.distinct {
                Some(seen) => {
                    let key = encoded(&value);
                    seen.entry(bytes::key(&key).to_vec()).or_insert(value);
                }
                None => f(self, &value)?,
            }
        }
        Ok(())
    }
}

fn encoded(value: &Numeric) -> Vec<u8> {
    let mut out = Vec::new();
    bytes::encode(value, &mut out);
    out
}

impl Accumulator for Sum {
    fn update_batch(&mut self, values: &[ArrayRef]) -> Result<()> {
        if self.scales.is_some() || self.distinct.is_some() {
            return self.each(values, Sum::add);
        }
        let (numbers, nulls) = (Numbers::new(&values[0])?, values[0].logical_nulls());
        let mut rows = (0..values[0].len()).filter(|row| nulls.as_ref().is_none_or(|nulls| nulls.is_valid(*row)));
        rows.try_for_each(|row| self.total.add_row(&numbers, row))
    }

    fn retract_batch(&mut self, values: &[ArrayRef]) -> Result<()> {
        self.each(values, Sum::remove)
    }

    fn supports_retract_batch(&self) -> bool {
        self.scales.is_some()
    }

    fn evaluate(&mut self) -> Result<ScalarValue> {
        if let Some(seen) = self.distinct.take() {
            for value in seen.values() {
                self.add(value)?;
            }
            self.distinct = Some(seen);
        }
        let total = self.total.value();
        if self.distinct.is_some() {
            *self = Sum { distinct: self.distinct.take(), ..Sum::default() };
        }
        Ok(ScalarValue::LargeBinary(total.map(|v| encoded(&v))))
    }

    fn size(&self) -> usize {
        let seen = self.distinct.as_ref().map_or(0, |seen| seen.len() * 96);
        size_of_val(self) + 64 + seen
    }

    fn state(&mut self) -> Result<Vec<ScalarValue>> {
        if let Some(seen) = &self.distinct {
            let values = seen.values().map(|v| ScalarValue::LargeBinary(Some(encoded(v)))).collect::<Vec<_>>();
            return Ok(vec![ScalarValue::List(ScalarValue::new_list(&values, &NUMERIC, true))]);
        }
        let counts = self.total.counts().map(|n| ScalarValue::UInt64(Some(n)));
        Ok([ScalarValue::LargeBinary(Some(encoded(&self.total.sum)))].into_iter().chain(counts).collect())
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> Result<()> {
        if self.distinct.is_some() {
            let lists = states[0].as_list::<i32>();
            for list in lists.iter().flatten() {
                self.each(&[list], Sum::add)?;
            }
            return Ok(());
        }
        (0..states[0].len()).try_for_each(|row| self.total.merge(states, row))
    }
}

/// Many groups.
#[derive(Debug, Default)]
struct Sums {
    groups: Vec<Total>,
}

impl GroupsAccumulator for Sums {
    fn update_batch(
        &mut self,
        values: &[ArrayRef],
        groups: &[usize],
        filter: Option<&BooleanArray>,
        count: usize,
    ) -> Result<()> {
        self.groups.resize_with(count, Total::default);
        let array = &values[0];
        if *array.data_type() == DataType::Null {
            return Ok(());
        }
        let (numbers, nulls) = (Numbers::new(array)?, array.nulls());
        for (row, group) in groups.iter().enumerate() {
            if nulls.is_none_or(|nulls| nulls.is_valid(row)) && filter.is_none_or(|f| f.is_valid(row) && f.value(row)) {
                self.groups[*group].add_row(&numbers, row)?;
            }
        }
        Ok(())
    }

    fn merge_batch(&mut self, states: &[ArrayRef], groups: &[usize], count: usize) -> Result<()> {
        self.groups.resize_with(count, Total::default);
        groups.iter().enumerate().try_for_each(|(row, group)| self.groups[*group].merge(states, row))
    }

    fn evaluate(&mut self, emit: EmitTo) -> Result<ArrayRef> {
        let groups = emit.take_needed(&mut self.groups);
        let mut sums = NumericBuilder::new(groups.len());
        for group in groups {
            match group.value() {
                Some(sum) => sums.append(&sum),
                None => sums.append_null(),
            }
        }
        Ok(sums.finish())
    }

    fn state(&mut self, emit: EmitTo) -> Result<Vec<ArrayRef>> {
        let groups = emit.take_needed(&mut self.groups);
        let mut sums = NumericBuilder::new(groups.len());
        groups.iter().for_each(|group| sums.append(&group.sum));
        let counts =
            |n: usize| Arc::new(UInt64Array::from_iter_values(groups.iter().map(|g| g.counts()[n]))) as ArrayRef;
        Ok([sums.finish()].into_iter().chain((0..4).map(counts)).collect())
    }

    fn convert_to_state(&self, values: &[ArrayRef], filter: Option<&BooleanArray>) -> Result<Vec<ArrayRef>> {
        // As groups of one row each.
        let mut each = Sums::default();
        let groups = (0..values[0].len()).collect::<Vec<_>>();
        each.update_batch(values, &groups, filter, groups.len())?;
        each.state(EmitTo::All)
    }

    fn size(&self) -> usize {
        self.groups.capacity() * size_of::<Total>()
    }
}
