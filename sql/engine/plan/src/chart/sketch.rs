//! The aggregate below a chart: the columns of a layer in, the bytes of its `Sketch` out.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray};
use arrow::compute::cast;
use arrow::datatypes::{
    ArrowPrimitiveType, DataType, Date32Type, DurationMicrosecondType, Field, FieldRef, Float64Type, Int32Type,
    Int64Type, IntervalMonthDayNanoType, IntervalUnit, TimeUnit, TimestampMicrosecondType,
};
use datafusion::common::{Result, ScalarValue};
use datafusion::logical_expr::function::{AccumulatorArgs, StateFieldsArgs};
use datafusion::logical_expr::{Accumulator, AggregateUDF, AggregateUDFImpl, Signature, Volatility};
use sightline_chart::spec::{Kind, Spec};
use sightline_chart::{Sketch, Thinning};
use sightline_functions::numeric::cast_array;
use sightline_types::chart_words::Channel;

pub(super) const DAY_US: f64 = 86_400e6;

/// That of a layer; it takes a column for each of its fields, categories as text.
pub(super) fn function(spec: &Arc<Spec>, layer: usize) -> AggregateUDF {
    AggregateUDF::from(Function {
        spec: spec.clone(),
        layer,
        signature: Signature::variadic_any(Volatility::Immutable),
    })
}

#[derive(Debug, PartialEq)]
struct Function {
    spec: Arc<Spec>,
    layer: usize,
    signature: Signature,
}

impl Eq for Function {}

impl Hash for Function {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.layer.hash(state);
    }
}

impl AggregateUDFImpl for Function {
    fn name(&self) -> &str {
        Thinning::of_layer(&self.spec, &self.spec.layers[self.layer]).name()
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(DataType::Binary)
    }

    fn state_fields(&self, args: StateFieldsArgs<'_>) -> Result<Vec<FieldRef>> {
        Ok(vec![Field::new(args.name, DataType::Binary, true).into()])
    }

    fn accumulator(&self, _: AccumulatorArgs<'_>) -> Result<Box<dyn Accumulator>> {
        let kinds = self.spec.layers[self.layer].fields.iter().map(|(channel, field)| (*channel, field.kind)).collect();
        Ok(Box::new(Sketching { sketch: Sketch::new(&self.spec, self.layer), kinds }))
    }
}

#[derive(Debug)]
struct Sketching {
    sketch: Sketch,
    kinds: Vec<(Channel, Kind)>,
}

impl Accumulator for Sketching {
    fn update_batch(&mut self, arrays: &[ArrayRef]) -> Result<()> {
        let column = |(array, (channel, kind)): (&ArrayRef, &(Channel, Kind))| match array.data_type() {
            _ if *kind == Kind::Category => categories(&mut self.sketch, array),
            DataType::Int64 => Ok(each::<Int64Type>(array, |n| self.sketch.encode_integer(*channel, n))),
            _ => numbers(array),
        };
        let columns = arrays.iter().zip(&self.kinds).map(column).collect::<Result<_>>()?;
        Ok(self.sketch.push(columns)?)
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> Result<()> {
        Ok(states[0].as_binary::<i32>().iter().flatten().try_for_each(|bytes| self.sketch.merge(bytes))?)
    }

    fn state(&mut self) -> Result<Vec<ScalarValue>> {
        Ok(vec![self.evaluate()?])
    }

    fn evaluate(&mut self) -> Result<ScalarValue> {
        Ok(ScalarValue::Binary(Some(self.sketch.to_bytes())))
    }

    fn size(&self) -> usize {
        size_of::<Self>() + self.sketch.bytes()
    }
}

fn categories(sketch: &mut Sketch, array: &ArrayRef) -> Result<Vec<f64>> {
    let texts = cast(array, &DataType::Utf8View)?;
    texts.as_string_view().iter().map(|text| Ok(text.map_or(Ok(f64::NAN), |text| sketch.number(text))?)).collect()
}

/// In the units of [`Kind`], NaN for NULL.
fn numbers(array: &ArrayRef) -> Result<Vec<f64>> {
    const MICROS: TimeUnit = TimeUnit::Microsecond;
    Ok(match array.data_type() {
        DataType::Int32 => each::<Int32Type>(array, f64::from),
        DataType::Date32 => each::<Date32Type>(array, |days| f64::from(days) * DAY_US),
        DataType::Timestamp(_, zone) => {
            each::<TimestampMicrosecondType>(&cast(array, &DataType::Timestamp(MICROS, zone.clone()))?, round_down)
        }
        DataType::Duration(_) => {
            each::<DurationMicrosecondType>(&cast(array, &DataType::Duration(MICROS))?, |us| us as f64 / 1e6)
        }
        DataType::Interval(IntervalUnit::MonthDayNano) => each::<IntervalMonthDayNanoType>(array, |time| {
            (f64::from(time.months) * 30.0 + f64::from(time.days)) * 86_400.0 + time.nanoseconds as f64 / 1e9
        }),
        _ => each::<Float64Type>(&cast_array(array, &DataType::Float64)?, |number| number),
    })
}

/// Far from 1970 a double skips microseconds, and the nearest one to `9999-12-31 23:59:59.999999` is in the next year.
fn round_down(us: i64) -> f64 {
    let nearest = us as f64;
    if nearest as i64 > us { nearest.next_down() } else { nearest }
}

fn each<T: ArrowPrimitiveType>(array: &ArrayRef, mut number: impl FnMut(T::Native) -> f64) -> Vec<f64> {
    match array.as_primitive::<T>() {
        array if array.null_count() == 0 => array.values().iter().map(|value| number(*value)).collect(),
        array => array.iter().map(|value| value.map_or(f64::NAN, &mut number)).collect(),
    }
}
