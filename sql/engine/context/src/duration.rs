//! Durations in the clauses and options of objects.

use arrow::datatypes::IntervalMonthDayNano;
use sightline_types::codec::datetime::US_PER_DAY;
use sightline_types::codec::{Style, interval_input};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::IntervalFields;

/// Parses an interval, whatever the session's settings.
pub fn parse_interval(text: &str) -> Result<IntervalMonthDayNano> {
    interval_input::parse(text, &Style::default(), IntervalFields::All)
}

/// A length of time in microseconds; a day has 24 hours.
///
/// # Errors
/// 22023 for one with months, 22007 for what is no interval.
pub fn parse_duration_us(text: &str) -> Result<i64> {
    let interval = parse_interval(text)?;
    if interval.months != 0 {
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid duration \"{text}\""))
            .detail("Months are not of one length."));
    }
    Ok(i64::from(interval.days).saturating_mul(US_PER_DAY).saturating_add(interval.nanoseconds / 1000))
}
