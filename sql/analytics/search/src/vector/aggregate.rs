//! `sum` and `avg` of vectors, element by element.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, BinaryArray};
use arrow::datatypes::{DataType, Field, FieldRef, UInt64Type};
use datafusion::common::{Result, ScalarValue};
use datafusion::logical_expr::function::{AccumulatorArgs, StateFieldsArgs};
use datafusion::logical_expr::{Accumulator, AggregateUDF, AggregateUDFImpl, Signature, Volatility};
use sightline_context::registry::Registry;
use sightline_functions::error::to_datafusion;
use sightline_passes::overload::Overload;
use sightline_types::extension::{ExtensionType, stored_bytes};

use super::codec::{data_exception, elements, encode};
use super::{VECTOR, check_overflow, check_same_dimensions};

pub(super) fn register(registry: &mut Registry) {
    for (name, is_average, description) in
        [("sum", false, "The sum of vectors, element by element."), ("avg", true, "The mean of vectors.")]
    {
        let function = AggregateUDF::from(Total { is_average, signature: Signature::any(1, Volatility::Immutable) });
        registry.add(Overload::aggregate(name, [VECTOR], Arc::new(function)).describe(description));
    }
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct Total {
    is_average: bool,
    signature: Signature,
}

impl AggregateUDFImpl for Total {
    /// Not plain `sum` or `avg`, which optimizer rules take for those of numbers.
    fn name(&self) -> &str {
        if self.is_average { "vector_avg" } else { "vector_sum" }
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(ExtensionType::Vector.arrow())
    }

    fn state_fields(&self, args: StateFieldsArgs) -> Result<Vec<FieldRef>> {
        let field = |part: &str, ty| Arc::new(Field::new(format!("{}[{part}]", args.name), ty, true));
        Ok(vec![field("count", DataType::UInt64), field("sums", DataType::Binary)])
    }

    fn accumulator(&self, args: AccumulatorArgs) -> Result<Box<dyn Accumulator>> {
        if args.is_distinct {
            let text = "DISTINCT is not supported here for the sum or average of vectors";
            return Err(to_datafusion(sightline_types::error::Error::unsupported(text)));
        }
        Ok(Box::new(Sums { is_average: self.is_average, count: 0, sums: Vec::new() }))
    }
}

#[derive(Debug)]
struct Sums {
    is_average: bool,
    count: u64,
    sums: Vec<f64>,
}

impl Sums {
    fn add(&mut self, count: u64, addends: impl ExactSizeIterator<Item = f64>) -> Result<()> {
        if self.count == 0 {
            self.sums = vec![0.0; addends.len()];
        }
        let (expected, found) = (self.sums.len(), addends.len());
        if self.is_average && expected != found {
            return Err(to_datafusion(data_exception(format!("expected {expected} dimensions, not {found}"))));
        }
        check_same_dimensions(expected, found).map_err(to_datafusion)?;
        self.sums.iter_mut().zip(addends).for_each(|(sum, addend)| *sum += addend);
        self.count += count;
        Ok(())
    }
}

impl Accumulator for Sums {
    fn update_batch(&mut self, arrays: &[ArrayRef]) -> Result<()> {
        stored_bytes(&arrays[0]).iter().flatten().try_for_each(|value| self.add(1, elements(value).map(f64::from)))
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> Result<()> {
        for (count, sums) in states[0].as_primitive::<UInt64Type>().iter().zip(states[1].as_binary::<i32>()) {
            if let (Some(count @ 1..), Some(sums)) = (count, sums) {
                self.add(count, sums.as_chunks::<8>().0.iter().map(|bytes| f64::from_le_bytes(*bytes)))?;
            }
        }
        Ok(())
    }

    fn state(&mut self) -> Result<Vec<ScalarValue>> {
        let sums = self.sums.iter().flat_map(|sum| sum.to_le_bytes()).collect();
        Ok(vec![ScalarValue::UInt64(Some(self.count)), ScalarValue::Binary(Some(sums))])
    }

    fn evaluate(&mut self) -> Result<ScalarValue> {
        let mut value = Vec::new();
        if self.count > 0 {
            let divisor = if self.is_average { self.count as f64 } else { 1.0 };
            let totals = self.sums.iter().map(|sum| check_overflow((sum / divisor) as f32));
            let totals = totals.collect::<sightline_types::error::Result<Vec<_>>>();
            totals.and_then(|totals| encode(totals, &mut value)).map_err(to_datafusion)?;
        }
        let value = BinaryArray::from(vec![(self.count > 0).then_some(value.as_slice())]);
        ScalarValue::try_from_array(&ExtensionType::Vector.wrap(value), 0)
    }

    fn size(&self) -> usize {
        size_of_val(self) + self.sums.capacity() * size_of::<f64>()
    }
}
