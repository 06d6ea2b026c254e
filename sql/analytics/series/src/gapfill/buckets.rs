//! Lists the buckets between two bounds. Times are integers here: microseconds, days, or the values of an integer column.

use std::fmt;
use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, Int64Array};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Field, Int64Type};
use datafusion::common::config::ConfigOptions;
use datafusion::common::{Result, ScalarValue, internal_datafusion_err};
use datafusion::execution::memory_pool::MemoryReservation;
use datafusion::logical_expr::{ColumnarValue, ScalarFunctionArgs};
use sightline_functions::error::to_datafusion;
use sightline_types::civil::DAY_US;
use sightline_types::error::{Error, SqlState};
use sightline_types::zone::is_infinite;

use super::{reject_argument, reject_missing_bound};

const BUCKETS_MAX: i128 = 10_000_000;
const PROBES_PER_BATCH: usize = 8192;
/// Clocks change by multiples of this.
const QUARTER_HOUR_US: i128 = 900_000_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Bound {
    /// The inclusive argument `start`. Unless it is NULL, it overrides the lower bounds of WHERE.
    Start,
    /// The exclusive argument `finish`, which overrides the upper bounds.
    Finish,
    Above,
    AtLeast,
    Below,
    AtMost,
}

impl Bound {
    pub(super) fn parse_operator(operator: &str) -> Option<Bound> {
        match operator {
            ">" => Some(Bound::Above),
            ">=" => Some(Bound::AtLeast),
            "<" => Some(Bound::Below),
            "<=" => Some(Bound::AtMost),
            _ => None,
        }
    }

    pub(super) fn is_lower(self) -> bool {
        matches!(self, Bound::Start | Bound::Above | Bound::AtLeast)
    }

    /// The outermost time that the bound admits, in multiples of `unit`.
    fn make_inclusive(self, value: i128, unit: i128) -> i128 {
        match self {
            Bound::Start | Bound::AtLeast => (value - 1).div_euclid(unit) + 1,
            Bound::Above => value.div_euclid(unit) + 1,
            Bound::Finish | Bound::Below => (value - 1).div_euclid(unit),
            Bound::AtMost => value.div_euclid(unit),
        }
    }
}

/// The constant arguments of a call, as expressions or as their values.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Settings<T> {
    pub width: T,
    /// NULL if there is none.
    pub zone: T,
    pub bounds: Vec<(Bound, T)>,
}

impl<T: fmt::Display> fmt::Display for Settings<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "width={}, zone={}", self.width, self.zone)?;
        self.bounds.iter().try_for_each(|(bound, value)| write!(f, ", {bound:?}={value}"))
    }
}

impl Settings<ScalarValue> {
    /// The starts of the buckets, ascending.
    ///
    /// It applies `time_bucket` to probes that are at most one bucket apart, so it agrees with the grouping across clock changes.
    ///
    /// # Errors
    /// 22023 for a missing bound or a bad width, 54000 for too many buckets, 53200.
    pub(super) async fn list_buckets(&self, ty: &DataType, memory: &MemoryReservation) -> Result<Vec<i64>> {
        let unit = if *ty == DataType::Date32 { i128::from(DAY_US) } else { 1 };
        let (first, last) = (self.resolve_bound(true, unit)?, self.resolve_bound(false, unit)?);
        let width = (self.measure_width()? / unit).max(1);
        if (last - first) / width >= BUCKETS_MAX {
            let message = format!("time_bucket_gapfill would produce more than {BUCKETS_MAX} buckets");
            let hint = "Use a wider bucket or a shorter range.";
            return Err(to_datafusion(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message).hint(hint)));
        }
        let step = match self.zone.is_null() {
            true => width,
            false if width >= i128::from(DAY_US) => width / 2,
            false => width.min(QUARTER_HOUR_US),
        };
        let probes = std::iter::successors(Some(first), |probe| (*probe < last).then(|| last.min(probe + step)));
        let mut probes = probes.filter(|probe| *probe <= last).map(|probe| probe as i64).peekable();
        let mut buckets = Vec::new();
        while probes.peek().is_some() {
            let starts =
                self.apply_time_bucket(&Int64Array::from_iter_values(probes.by_ref().take(PROBES_PER_BATCH)), ty)?;
            for start in starts.as_primitive::<Int64Type>().iter().flatten() {
                if buckets.last().is_none_or(|previous| *previous < start) {
                    buckets.push(start);
                }
            }
            memory.try_resize(buckets.capacity() * size_of::<i64>())?;
            tokio::task::yield_now().await;
        }
        Ok(buckets)
    }

    /// The first or the last time of the range.
    fn resolve_bound(&self, is_lower: bool, unit: i128) -> Result<i128> {
        let mut limits = Vec::new();
        for (bound, value) in self.bounds.iter().filter(|(bound, _)| bound.is_lower() == is_lower) {
            let value = match value {
                ScalarValue::Int64(Some(number)) => *number,
                ScalarValue::TimestampMicrosecond(Some(time), _) if !is_infinite(*time) => *time,
                _ => continue,
            };
            let limit = bound.make_inclusive(i128::from(value), unit);
            if matches!(bound, Bound::Start | Bound::Finish) {
                return Ok(limit);
            }
            limits.push(limit);
        }
        let tightest = if is_lower { limits.into_iter().max() } else { limits.into_iter().min() };
        tightest.ok_or_else(|| reject_missing_bound(if is_lower { "start" } else { "finish" }))
    }

    /// The least length of a bucket, if no clock changes.
    fn measure_width(&self) -> Result<i128> {
        let width = match &self.width {
            ScalarValue::Int64(Some(width)) => i128::from(*width),
            ScalarValue::IntervalMonthDayNano(Some(width)) => {
                let days = i128::from(width.months) * 28 + i128::from(width.days);
                days * i128::from(DAY_US) + i128::from(width.nanoseconds / 1000)
            }
            _ => return Err(reject_argument("bucket_width cannot be NULL")),
        };
        if width > 0 { Ok(width) } else { Err(reject_argument("bucket_width must be greater than 0")) }
    }

    fn apply_time_bucket(&self, times: &Int64Array, ty: &DataType) -> Result<ArrayRef> {
        let mut args = vec![ColumnarValue::Scalar(self.width.clone()), ColumnarValue::Array(cast(times, ty)?)];
        if !self.zone.is_null() {
            args.push(ColumnarValue::Scalar(self.zone.cast_to(&DataType::Utf8View)?));
        }
        let function = sightline_functions::scalar("time_bucket")
            .ok_or_else(|| internal_datafusion_err!("time_bucket is missing"))?;
        let starts = function.invoke_with_args(ScalarFunctionArgs {
            arg_fields: args.iter().map(|arg| Arc::new(Field::new("", arg.data_type(), true))).collect(),
            args,
            number_rows: times.len(),
            return_field: Arc::new(Field::new("", ty.clone(), true)),
            config_options: Arc::new(ConfigOptions::default()),
        })?;
        Ok(cast(&starts.into_array(times.len())?, &DataType::Int64)?)
    }
}
