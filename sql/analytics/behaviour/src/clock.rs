//! The times of events as integers, and lengths of time in the same unit.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, Int64Array};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Float64Type, Int64Type, IntervalMonthDayNano, TimeUnit};
use datafusion::common::ScalarValue;
use datafusion::physical_expr::PhysicalExpr;
use datafusion::physical_expr::utils::collect_columns;
use sightline_context::duration::parse_interval;
use sightline_context::error::from_datafusion;
use sightline_functions::numeric::{NUMERIC, cast_array};
use sightline_plan::relation_function::evaluate_constant;
use sightline_types::civil::DAY_US;
use sightline_types::error::Result;

use crate::build_value_error;

/// What the values of a time column count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Clock {
    Microseconds,
    Days,
    /// Integers in a unit that only the user knows.
    Ticks,
}

impl Clock {
    pub(crate) fn of(ty: &DataType) -> Option<Clock> {
        match ty {
            DataType::Timestamp(..) => Some(Clock::Microseconds),
            DataType::Date32 => Some(Clock::Days),
            ty => ty.is_integer().then_some(Clock::Ticks),
        }
    }

    /// The unit of a plain number: a second, a day or a tick.
    pub(crate) fn unit(self) -> i64 {
        if self == Clock::Microseconds { 1_000_000 } else { 1 }
    }

    /// Converts a number, an interval, or the text of either. `name` is that of the argument.
    ///
    /// # Errors
    /// 22023 if it is NULL, negative or has months; 22007 for other text.
    pub(crate) fn read_length(self, value: &ScalarValue, name: &str) -> Result<i64> {
        let number = match (value, value.try_as_str().flatten()) {
            (ScalarValue::IntervalMonthDayNano(Some(interval)), _) => return self.convert_interval(*interval, name),
            (_, Some(text)) => match text.trim().parse::<f64>() {
                Ok(number) => number,
                Err(_) => return self.convert_interval(parse_interval(text)?, name),
            },
            _ if !value.is_null() && (value.data_type().is_numeric() || value.data_type() == NUMERIC) => {
                let array = value.to_array().and_then(|array| cast_array(&array, &DataType::Float64));
                array.map_err(from_datafusion)?.as_primitive::<Float64Type>().value(0)
            }
            _ => return Err(build_value_error(format!("{name} must be an interval or a number"))),
        };
        if number.is_nan() || number < 0.0 {
            return Err(build_value_error(format!("{name} must not be negative")));
        }
        Ok(if self == Clock::Microseconds { (number * 1e6).round() as i64 } else { number as i64 })
    }

    fn convert_interval(self, interval: IntervalMonthDayNano, name: &str) -> Result<i64> {
        let microseconds = i64::from(interval.days).saturating_mul(DAY_US).saturating_add(interval.nanoseconds / 1000);
        match self {
            Clock::Ticks => Err(build_value_error(format!("{name} must be a number when times are integers"))),
            _ if interval.months != 0 => Err(build_value_error(format!("{name} cannot have months or years"))
                .hint("Their length varies. Write it in days, such as '30 days'.")),
            _ if microseconds < 0 => Err(build_value_error(format!("{name} must not be negative"))),
            Clock::Microseconds => Ok(microseconds),
            Clock::Days => Ok(microseconds / DAY_US),
        }
    }
}

/// The values of a time column, in the unit of its [`Clock`].
pub(crate) fn read_times(times: &ArrayRef) -> Result<Int64Array> {
    let times = match times.data_type() {
        DataType::Timestamp(_, zone) => cast(times, &DataType::Timestamp(TimeUnit::Microsecond, zone.clone()))?,
        _ => times.clone(),
    };
    Ok(cast(&times, &DataType::Int64)?.as_primitive::<Int64Type>().clone())
}

/// Evaluates an argument of an aggregate or window function that must be the same for all rows.
pub(crate) fn read_constant(argument: &Arc<dyn PhysicalExpr>, name: &str) -> Result<ScalarValue> {
    match collect_columns(argument).is_empty() {
        true => evaluate_constant(argument),
        false => Err(build_value_error(format!("{name} must be a constant"))),
    }
}
