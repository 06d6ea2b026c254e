//! Reads how long an HTTP response asks its sender to wait.

use chrono::NaiveDateTime;
use reqwest::header::{DATE, HeaderMap, RETRY_AFTER};
use sightline_types::codec::Style;
use sightline_types::codec::datetime_input::parse_timestamptz;

/// How long to wait, in microseconds. The header has seconds or a date (RFC 9110, section 10.2.3).
pub(super) fn parse_retry_after(headers: &HeaderMap, now_us: i64) -> Option<i64> {
    let text = |name| headers.get(name)?.to_str().ok();
    let date = |text: &str| match NaiveDateTime::parse_from_str(text, "%A, %d-%b-%y %H:%M:%S GMT") {
        // The form of RFC 850.
        Ok(time) => Some(time.and_utc().timestamp_micros()),
        Err(_) => parse_timestamptz(text, &Style::default()).ok(),
    };
    let value = text(RETRY_AFTER)?.trim();
    match value.parse::<u32>() {
        Ok(seconds) => Some(i64::from(seconds) * 1_000_000),
        // By the sender's clock, which may differ from ours.
        Err(_) => Some(date(value)?.saturating_sub(text(DATE).and_then(date).unwrap_or(now_us)).max(0)),
    }
}
