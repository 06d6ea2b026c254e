//! Reads the settings of the relation functions. A NULL setting means the default.

use arrow::array::AsArray;
use arrow::datatypes::Int32Type;
use datafusion::common::ScalarValue;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

const PERIODS_MAX: usize = 4;

pub(super) fn reject_setting(message: impl Into<String>) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
}

/// The name and the type of the setting `periods`.
pub(super) fn declare_periods() -> (&'static str, SqlType) {
    ("periods", SqlType::Array(Box::new(SqlType::Integer)))
}

/// Ascending and without repetitions.
pub(super) fn read_periods(value: &ScalarValue) -> Result<Option<Vec<usize>>> {
    let ScalarValue::List(list) = value else { return Ok(None) };
    let Some(items) = list.iter().next().flatten() else { return Ok(None) };
    let check = |item: Option<i32>| usize::try_from(item?).ok().filter(|period| *period >= 2);
    let periods =
        items.as_primitive_opt::<Int32Type>().and_then(|items| items.iter().map(check).collect::<Option<Vec<_>>>());
    let Some(mut periods) = periods.filter(|periods| periods.len() <= PERIODS_MAX) else {
        return Err(reject_setting(format!("periods must be at most {PERIODS_MAX} integers, each at least 2")));
    };
    periods.sort_unstable();
    periods.dedup();
    Ok(Some(periods))
}

pub(super) fn read_count(value: &ScalarValue, name: &str, most: usize) -> Result<Option<usize>> {
    let ScalarValue::Int64(Some(count)) = value else { return Ok(None) };
    let count = usize::try_from(*count).ok().filter(|count| (1..=most).contains(count));
    count.map(Some).ok_or_else(|| reject_setting(format!("{name} must be between 1 and {most}")))
}

pub(super) fn read_prediction_interval(value: &ScalarValue) -> Result<Option<f64>> {
    match value {
        ScalarValue::Float64(Some(level)) if *level > 0.0 && *level < 1.0 => Ok(Some(*level)),
        ScalarValue::Float64(Some(_)) => Err(reject_setting("prediction_interval must be above 0 and below 1")),
        _ => Ok(None),
    }
}

/// Whether a setting is the second of two words. The first is the default.
pub(super) fn read_choice(value: &ScalarValue, name: &str, [first, second]: [&str; 2]) -> Result<bool> {
    match value.try_as_str().flatten().unwrap_or(first) {
        word if word == first || word == second => Ok(word == second),
        word => Err(reject_setting(format!("{name} must be '{first}' or '{second}', not '{word}'"))),
    }
}
