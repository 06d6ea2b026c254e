//! `mode`, `percentile_disc`, `percentile_cont` and `median`: aggregates of the sorted rows of a group
//! (<https://www.postgresql.org/docs/15/functions-aggregate.html#FUNCTIONS-ORDEREDSET-TABLE>).

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, Float64Array, Int64Array, UInt32Array};
use arrow::compute::{SortColumn, cast, lexsort_to_indices, partition, take};
use arrow::datatypes::{
    DataType, Field, FieldRef, Float64Type, Int64Type, IntervalMonthDayNano, IntervalMonthDayNanoType, IntervalUnit,
    TimeUnit,
};
use datafusion_common::{Result, ScalarValue};
use datafusion_expr::function::{AccumulatorArgs, StateFieldsArgs};
use datafusion_expr::{Accumulator, AggregateUDF, AggregateUDFImpl, Signature, Volatility};
use sightline_types::codec::float::normalize_f64;

use super::collected::{Collected, sort_options, state_fields, without_nulls};
use crate::array::polymorphic::{base, item, with_base};
use crate::error::refuse;
use crate::numeric::{NUMERIC, left_open};
use crate::udf::no_such_function;

/// All of them, under the names that the planner gives calls with WITHIN GROUP.
pub(super) fn all() -> impl Iterator<Item = Arc<AggregateUDF>> {
    [Kind::Mode, Kind::Discrete, Kind::Continuous].into_iter().map(|kind| {
        let signature = Signature::user_defined(Volatility::Immutable);
        Arc::new(AggregateUDF::new_from_impl(OrderedSet { kind, signature }))
    })
}

/// DuckDB's `median(value)`.
pub fn median() -> AggregateUDF {
    AggregateUDF::new_from_impl(OrderedSet {
        kind: Kind::Median,
        signature: Signature::user_defined(Volatility::Immutable),
    })
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Kind {
    Median,
    Mode,
    Discrete,
    Continuous,
}

#[derive(Debug, PartialEq, Eq, Hash)]
pub(super) struct OrderedSet {
    kind: Kind,
    signature: Signature,
}

const INTERVAL: DataType = DataType::Interval(IntervalUnit::MonthDayNano);

impl OrderedSet {
    /// The spec, and the fraction of a percentile.
    fn direct(&self) -> usize {
        match self.kind {
            Kind::Median => 0,
            Kind::Mode => 1,
            Kind::Discrete | Kind::Continuous => 2,
        }
    }

    /// One percentile of each group. `None` if the call needs an accumulator, which also reports a wrong fraction.
    pub(super) fn select_percentiles(
        &self,
        values: &ArrayRef,
        groups: &[Range<usize>],
        fraction: f64,
        descending: bool,
    ) -> Result<Option<ArrayRef>> {
        let (ty, is_discrete) = (values.data_type(), self.kind == Kind::Discrete);
        let is_supported = if is_discrete { has_integer_key(ty) } else { *ty == DataType::Float64 };
        if !is_supported || self.kind == Kind::Mode || !(0.0..=1.0).contains(&fraction) {
            return Ok(None);
        }
        let mut keys = to_keys(std::slice::from_ref(values))?;
        // Inverting the bits reverses the order.
        let flip = if descending { -1 } else { 0 };
        keys.iter_mut().for_each(|key| *key ^= flip);
        let mut rest = keys.as_mut_slice();
        let select = |group: &Range<usize>| {
            let nulls = values.nulls().map_or(0, |nulls| nulls.slice(group.start, group.len()).null_count());
            let keys = rest.split_off_mut(..group.len() - nulls).filter(|keys| !keys.is_empty())?;
            let rank = match is_discrete {
                true => find_discrete_rank(fraction, keys.len() as f64),
                false => fraction * (keys.len() - 1) as f64,
            };
            let (_, low, greater) = keys.select_nth_unstable(rank as usize);
            let high = if rank.fract() > 0.0 { greater.iter().min() } else { None };
            Some((*low ^ flip, high.unwrap_or(low) ^ flip, rank.fract()))
        };
        let selected = groups.iter().map(select);
        if is_discrete {
            return from_keys(&selected.map(|found| Some(found?.0)).collect(), ty).map(Some);
        }
        let mix = |(low, high, part)| interpolate(decode_float(low), decode_float(high), part);
        Ok(Some(Arc::new(selected.map(|found| found.map(mix)).collect::<Float64Array>())))
    }
}

impl AggregateUDFImpl for OrderedSet {
    fn name(&self) -> &str {
        match self.kind {
            Kind::Median => "median",
            Kind::Mode => "ordered_mode",
            Kind::Discrete => "ordered_percentile_disc",
            Kind::Continuous => "ordered_percentile_cont",
        }
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, given: &[DataType]) -> Result<DataType> {
        Ok(match (self.kind, self.wanted(given)?.as_slice()) {
            (Kind::Mode, [_, value]) | (Kind::Median, [value]) => value.clone(),
            (_, [_, fraction, value]) => with_base(fraction, value),
            _ => DataType::Null,
        })
    }

    /// One of the values is of their type, also where Arrow does not tell that.
    fn return_field(&self, given: &[FieldRef]) -> Result<FieldRef> {
        let ty = self.return_type(&given.iter().map(|f| f.data_type().clone()).collect::<Vec<_>>())?;
        let is_text = |of: &FieldRef| self.kind != Kind::Continuous && of.data_type().is_string() && ty.is_string();
        let chosen = given.last().filter(|of| is_text(of) || self.kind == Kind::Median && *of.data_type() == ty);
        let metadata = chosen.map(|of| of.metadata().clone()).unwrap_or_default();
        Ok(Arc::new(Field::new(self.name(), ty, true).with_metadata(metadata)))
    }

    fn coerce_types(&self, given: &[DataType]) -> Result<Vec<DataType>> {
        Ok(left_open(self.wanted(given)?, given))
    }

    fn accumulator(&self, args: AccumulatorArgs) -> Result<Box<dyn Accumulator>> {
        let mut rows = Collected::new(args.expr_fields, self.direct())?;
        let ty = args.expr_fields[self.direct()].data_type();
        let is_distinct = args.is_distinct;
        let selects = self.kind != Kind::Mode && !is_distinct && has_integer_key(ty);
        if selects {
            rows = rows.with_row_overhead((size_of::<i64>() - ty.primitive_width().unwrap_or(0)) / 2);
        }
        Ok(Box::new(Rows {
            kind: self.kind,
            rows,
            selects,
            is_distinct,
            result: args.return_field.data_type().clone(),
        }))
    }

    fn state_fields(&self, args: StateFieldsArgs) -> Result<Vec<FieldRef>> {
        Ok(state_fields(&args, self.direct()))
    }
}

impl OrderedSet {
    /// The types of the spec, the fraction and the values.
    fn wanted(&self, given: &[DataType]) -> Result<Vec<DataType>> {
        let shown = self.name().trim_start_matches("ordered_");
        let plain = |t: &DataType| if *t == DataType::Utf8 { DataType::Utf8View } else { t.clone() };
        let number = |t: &DataType| t.is_numeric() || *t == NUMERIC;
        match (self.kind, given) {
            (Kind::Median, [value]) => Ok(vec![match value {
                value if number(value) || value.is_null() => DataType::Float64,
                DataType::Date32 => DataType::Timestamp(TimeUnit::Microsecond, None),
                DataType::Interval(_) => INTERVAL,
                other => plain(other),
            }]),
            (Kind::Median, _) => Err(no_such_function(shown, given)),
            (Kind::Mode, [spec, value]) => Ok(vec![spec.clone(), plain(value)]),
            (Kind::Discrete | Kind::Continuous, [spec, fraction, value]) => {
                let (of, _) = base(fraction);
                let value = match self.kind {
                    Kind::Discrete => Some(plain(value)),
                    _ if number(value) || value.is_null() => Some(DataType::Float64),
                    _ => matches!(value, DataType::Interval(_)).then_some(INTERVAL),
                };
                match value {
                    Some(value) if number(of) || matches!(of, DataType::Null | DataType::Utf8) => {
                        Ok(vec![spec.clone(), with_base(fraction, &DataType::Float64), value])
                    }
                    _ => Err(no_such_function(shown, &given[1..])),
                }
            }
            _ => Err(no_such_function(shown, given.get(1..).unwrap_or_default())),
        }
    }
}

/// The types that the arguments of a call are to have, if it is one of these aggregates.
pub(super) fn wanted(function: &AggregateUDF, given: &[DataType]) -> Option<Vec<DataType>> {
    function.inner().downcast_ref::<OrderedSet>()?.wanted(given).ok()
}

#[derive(Debug)]
struct Rows {
    kind: Kind,
    rows: Collected,
    /// Whether the percentiles are selected from integer keys, without a sort.
    selects: bool,
    is_distinct: bool,
    result: DataType,
}

impl Accumulator for Rows {
    fn update_batch(&mut self, values: &[ArrayRef]) -> Result<()> {
        self.rows.add(values)
    }

    fn evaluate(&mut self) -> Result<ScalarValue> {
        if self.rows.first_chunks().iter().all(|chunk| chunk.logical_null_count() == chunk.len()) {
            return ScalarValue::try_from(&self.result);
        }
        let options = sort_options(self.rows.spec()).first().copied();
        let mut ranked = if self.selects {
            let chunks = self.rows.first_chunks();
            let descending = options.is_some_and(|options| options.descending);
            Ranked::Keys { keys: to_keys(chunks)?, ty: chunks[0].data_type().clone(), descending }
        } else {
            let mut columns = without_nulls(self.rows.columns()?, 0)?;
            let keys = self.rows.keys(&columns)?.remove(0);
            let mut order = lexsort_to_indices(&[SortColumn { values: keys.clone(), options }], None)?;
            if self.is_distinct {
                let runs = partition(&[take(&keys, &order, None)?])?.ranges();
                order = UInt32Array::from_iter_values(runs.iter().map(|run| order.value(run.start)));
            }
            let values = columns.remove(0);
            if self.kind == Kind::Mode {
                return mode(&values, &keys, &order);
            }
            Ranked::Sorted { values, order }
        };
        if self.kind == Kind::Median {
            return ScalarValue::try_from_array(&find_middle(&mut ranked, &self.result)?, 0);
        }
        let fractions = self.rows.direct[1].to_array()?;
        ScalarValue::try_from_array(&self.percentiles(&fractions, &mut ranked)?, 0)
    }

    fn size(&self) -> usize {
        self.rows.size()
    }

    fn state(&mut self) -> Result<Vec<ScalarValue>> {
        self.rows.state()
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> Result<()> {
        self.rows.merge(states)
    }
}

/// The first of the values whose keys are most frequent.
fn mode(values: &ArrayRef, keys: &ArrayRef, order: &UInt32Array) -> Result<ScalarValue> {
    let runs = partition(&[take(keys, order, None)?])?.ranges();
    let longest = runs.into_iter().reduce(|best, run| if run.len() > best.len() { run } else { best });
    ScalarValue::try_from_array(values, order.value(longest.map_or(0, |run| run.start)) as usize)
}

/// The values of a group that are not NULL, accessible by their rank.
enum Ranked {
    /// Integers that compare like the values, in no particular order.
    Keys {
        keys: Vec<i64>,
        ty: DataType,
        descending: bool,
    },
    Sorted {
        values: ArrayRef,
        order: UInt32Array,
    },
}

impl Ranked {
    /// For more ranks than this, one sort is faster than a selection for each.
    const SELECTIONS_MAX: usize = 8;

    fn count(&self) -> usize {
        match self {
            Ranked::Keys { keys, .. } => keys.len(),
            Ranked::Sorted { order, .. } => order.len(),
        }
    }

    /// The value at the rank of each fraction, counted from 0.
    fn pick(&mut self, fractions: &Float64Array, rank: impl Fn(f64) -> f64) -> Result<ArrayRef> {
        let ranks = fractions.iter().map(|fraction| fraction.map(|fraction| rank(fraction) as usize));
        match self {
            Ranked::Sorted { values, order } => {
                let indices = ranks.map(|rank| rank.map(|rank| order.value(rank))).collect::<UInt32Array>();
                Ok(take(values.as_ref(), &indices, None)?)
            }
            Ranked::Keys { keys, ty, descending } => {
                let sorts = fractions.len() > Ranked::SELECTIONS_MAX;
                if sorts {
                    keys.sort_unstable();
                }
                let mut select = |rank: usize| {
                    let rank = if *descending { keys.len() - 1 - rank } else { rank };
                    if sorts { keys[rank] } else { *keys.select_nth_unstable(rank).1 }
                };
                from_keys(&ranks.map(|rank| rank.map(&mut select)).collect(), ty)
            }
        }
    }
}

fn has_integer_key(ty: &DataType) -> bool {
    ty.is_signed_integer() || matches!(ty, DataType::Float64 | DataType::Date32 | DataType::Timestamp(..))
}

/// Maps the bits of a float to an integer of the same order, and back.
fn flip_negative(bits: i64) -> i64 {
    if bits < 0 { bits ^ i64::MAX } else { bits }
}

fn decode_float(key: i64) -> f64 {
    f64::from_bits(flip_negative(key).cast_unsigned())
}

fn find_discrete_rank(fraction: f64, count: f64) -> f64 {
    ((fraction * count).ceil() - 1.0).max(0.0)
}

fn interpolate(low: f64, high: f64, part: f64) -> f64 {
    if part == 0.0 { low } else { normalize_f64(low + part * (high - low)) }
}

fn to_keys(chunks: &[ArrayRef]) -> Result<Vec<i64>> {
    /// Narrow integers are widened so many at a time, because a chunk may have all rows.
    const CAST_ROWS: usize = 64 * 1024;
    let mut keys = Vec::with_capacity(chunks.iter().map(|chunk| chunk.len() - chunk.null_count()).sum());
    for chunk in chunks {
        if let Some(floats) = chunk.as_primitive_opt::<Float64Type>() {
            // NaN is the greatest value, whatever its sign.
            let key = |v: f64| flip_negative((if v.is_nan() { f64::NAN } else { v }).to_bits().cast_signed());
            match floats.null_count() {
                0 => keys.extend(floats.values().iter().copied().map(key)),
                _ => keys.extend(floats.iter().flatten().map(key)),
            }
            continue;
        }
        for start in (0..chunk.len()).step_by(CAST_ROWS) {
            let wide = cast(&chunk.slice(start, CAST_ROWS.min(chunk.len() - start)), &DataType::Int64)?;
            keys.extend(wide.as_primitive::<Int64Type>().iter().flatten());
        }
    }
    Ok(keys)
}

fn from_keys(keys: &Int64Array, ty: &DataType) -> Result<ArrayRef> {
    Ok(match ty {
        DataType::Float64 => Arc::new(keys.unary::<_, Float64Type>(decode_float)),
        _ => cast(keys, ty)?,
    })
}

impl Rows {
    /// The percentiles of the values, in arrays where the fractions are.
    fn percentiles(&self, fractions: &ArrayRef, values: &mut Ranked) -> Result<ArrayRef> {
        if item(fractions.data_type()).is_some() {
            let list = fractions.as_list::<i32>();
            let items = self.percentiles(list.values(), values)?;
            let field = Arc::new(Field::new_list_field(items.data_type().clone(), true));
            let done = arrow::array::ListArray::try_new(field, list.offsets().clone(), items, list.nulls().cloned())?;
            return Ok(Arc::new(done));
        }
        let fractions = fractions.as_primitive::<Float64Type>();
        for fraction in fractions.iter().flatten() {
            if !(0.0..=1.0).contains(&fraction) {
                return refuse("22003", format!("percentile value {fraction} is not between 0 and 1"));
            }
        }
        match self.kind {
            Kind::Continuous => continuous(fractions, values),
            _ => {
                let count = values.count() as f64;
                values.pick(fractions, |fraction| find_discrete_rank(fraction, count))
            }
        }
    }
}

/// The median. Values of a type without a mean give the lesser of the two in the middle.
fn find_middle(values: &mut Ranked, ty: &DataType) -> Result<ArrayRef> {
    let (half, last) = (Float64Array::from(vec![0.5]), values.count() as f64 - 1.0);
    match ty {
        DataType::Float64 | DataType::Interval(_) => continuous(&half, values),
        DataType::Timestamp(..) | DataType::Time64(_) => {
            let mut pick = |rank: f64| -> Result<i64> {
                Ok(cast(&values.pick(&half, |_| rank)?, &DataType::Int64)?.as_primitive::<Int64Type>().value(0))
            };
            let (low, high) = (pick((last / 2.0).floor())?, pick((last / 2.0).ceil())?);
            let infinite = [low, high].into_iter().find(|time| matches!(*time, i64::MIN | i64::MAX));
            Ok(cast(&Int64Array::from(vec![infinite.unwrap_or(low.midpoint(high))]), ty)?)
        }
        _ => values.pick(&half, |_| (last / 2.0).floor()),
    }
}

/// Between two values as far as the fraction says.
fn continuous(fractions: &Float64Array, values: &mut Ranked) -> Result<ArrayRef> {
    let last = values.count() as f64 - 1.0;
    let lows = values.pick(fractions, |fraction| (fraction * last).floor())?;
    let highs = values.pick(fractions, |fraction| (fraction * last).ceil())?;
    let parts = fractions.iter().map(|fraction| fraction.map(|fraction| (fraction * last).fract())).enumerate();
    if let Some(lows) = lows.as_primitive_opt::<IntervalMonthDayNanoType>() {
        let highs = highs.as_primitive::<IntervalMonthDayNanoType>();
        let out = parts.map(|(n, part)| part.map(|part| between(lows.value(n), highs.value(n), part)));
        return Ok(Arc::new(out.collect::<arrow::array::IntervalMonthDayNanoArray>()));
    }
    let (lows, highs) = (cast(&lows, &DataType::Float64)?, cast(&highs, &DataType::Float64)?);
    let (lows, highs) = (lows.as_primitive::<Float64Type>(), highs.as_primitive::<Float64Type>());
    let one = |n: usize, part: f64| interpolate(lows.value(n), highs.value(n), part);
    Ok(Arc::new(parts.map(|(n, part)| part.map(|part| one(n, part))).collect::<Float64Array>()))
}

const DAY_US: f64 = 86_400_000_000.0;

/// `low + (high - low) * part`; parts of months go to days of 30, those of days to time.
fn between(low: IntervalMonthDayNano, high: IntervalMonthDayNano, part: f64) -> IntervalMonthDayNano {
    let months = f64::from(high.months - low.months) * part;
    let days = f64::from(high.days - low.days) * part;
    let us = ((high.nanoseconds - low.nanoseconds) / 1000) as f64 * part;
    let of_months = (months.fract() * 30.0 * 1e6).round() / 1e6;
    let of_days = ((days.fract() + of_months.fract()) * DAY_US).round();
    IntervalMonthDayNano::new(
        low.months + months.trunc() as i32,
        low.days + (days.trunc() + of_months.trunc()) as i32,
        low.nanoseconds + (us + of_days).round() as i64 * 1000,
    )
}
