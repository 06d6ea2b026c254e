//! Hours and months in UTC. A month is numbered from January of the year 0.

use chrono::{DateTime, Datelike, NaiveDate, NaiveTime};
use sightline_types::codec::datetime::US_PER_SECOND;

pub(crate) const US_PER_HOUR: i64 = 3600 * US_PER_SECOND;

pub(crate) fn find_hour_start(at_us: i64) -> i64 {
    at_us - at_us.rem_euclid(US_PER_HOUR)
}

pub(crate) fn find_month(at_us: i64) -> i32 {
    let time = DateTime::from_timestamp_micros(at_us).unwrap_or_default();
    time.year() * 12 + time.month0().cast_signed()
}

pub(crate) fn find_month_start(month: i32) -> i64 {
    let day = NaiveDate::from_ymd_opt(month.div_euclid(12), month.rem_euclid(12).cast_unsigned() + 1, 1);
    day.map_or(i64::MAX, |day| day.and_time(NaiveTime::MIN).and_utc().timestamp_micros())
}

/// `2027-01`, which sorts as the months do.
pub(crate) fn format_month(at_us: i64) -> String {
    let month = find_month(at_us);
    format!("{:04}-{:02}", month.div_euclid(12), month.rem_euclid(12) + 1)
}

/// Whether [`format_month`] could have made the text.
pub(crate) fn is_month(text: &str) -> bool {
    let day = NaiveDate::parse_from_str(&format!("{text}-01"), "%Y-%m-%d");
    day.is_ok_and(|day| format_month(day.and_time(NaiveTime::MIN).and_utc().timestamp_micros()) == text)
}

/// Rounded up to a second.
pub(crate) fn format_time(at_us: i64) -> String {
    let time = DateTime::from_timestamp(at_us.saturating_add(US_PER_SECOND - 1).div_euclid(US_PER_SECOND), 0);
    time.unwrap_or_default().format("%Y-%m-%d %H:%M:%S+00").to_string()
}
