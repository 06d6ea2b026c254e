//! Sends a request and receives its response, within a time limit, a size limit and the memory pool.

use std::time::Duration;

use chrono::DateTime;
use reqwest::header::{HeaderMap, HeaderValue, RETRY_AFTER};
use reqwest::{RequestBuilder, StatusCode};
use serde::Deserialize;
use sightline_connectors::Context;
use sightline_connectors::failure::report_lost_connection;
use sightline_connectors::memory::Reservation;
use sightline_types::error::{Error, Result, SqlState};

/// The headers that tell how much of a quota is left, and when it returns.
const QUOTA_HEADERS: [(&str, &str); 3] = [
    ("x-ratelimit-remaining", "x-ratelimit-reset"),
    ("x-rate-limit-remaining", "x-rate-limit-reset"),
    ("ratelimit-remaining", "ratelimit-reset"),
];
/// From these values on, a reset is no delay but a time since 1970, in seconds or in milliseconds. Both are in 2001.
const RESET_SECONDS_MIN: f64 = 1e9;
const RESET_MILLISECONDS_MIN: f64 = 1e12;

pub(crate) struct Response {
    pub(crate) status: StatusCode,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Vec<u8>,
    /// Covers the body.
    pub(crate) reservation: Box<dyn Reservation>,
}

pub(crate) async fn send(context: &Context, request: RequestBuilder, bytes_max: usize) -> Result<Response> {
    let mut response = request.send().await.map_err(convert_error)?;
    let (mut body, mut reservation) = (Vec::new(), context.memory.open_reservation());
    while let Some(part) = response.chunk().await.map_err(convert_error)? {
        let length = body.len() + part.len();
        if length > bytes_max {
            let message = format!("the response exceeds the limit of {} MiB", bytes_max >> 20);
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message).hint("Request smaller pages."));
        }
        if length > body.capacity() {
            let capacity = length.next_power_of_two();
            reservation.resize(capacity)?;
            body.reserve_exact(capacity - body.len());
        }
        body.extend_from_slice(&part);
    }
    Ok(Response { status: response.status(), headers: std::mem::take(response.headers_mut()), body, reservation })
}

impl Response {
    /// Whether the same request may succeed later.
    pub(crate) fn is_transient(&self) -> bool {
        // Some APIs report an exceeded rate as 403.
        let is_throttled = self.status == StatusCode::FORBIDDEN
            && (self.headers.contains_key(RETRY_AFTER)
                || self.find_reset().is_some()
                || self.has_error_code("REQUEST_LIMIT_EXCEEDED"));
        is_throttled || self.status.is_server_error() || matches!(self.status.as_u16(), 408 | 429)
    }

    /// Reads Retry-After, which is a number of seconds or a date.
    pub(crate) fn find_retry_delay(&self, now_us: i64) -> Option<Duration> {
        let text = self.headers.get(RETRY_AFTER)?.to_str().ok()?.trim();
        if let Ok(seconds) = text.parse() {
            return Some(Duration::from_secs(seconds));
        }
        let time_us = DateTime::parse_from_rfc2822(text).ok()?.timestamp_micros();
        Some(Duration::from_micros(time_us.saturating_sub(now_us).max(0) as u64))
    }

    /// Returns the time until a quota that is used up returns.
    pub(crate) fn find_quota_delay(&self, now_us: i64) -> Option<Duration> {
        let now = now_us as f64 / 1e6;
        let seconds = match self.find_reset()?.to_str().ok()?.trim().parse::<f64>().ok()? {
            time if time >= RESET_MILLISECONDS_MIN => time / 1000.0 - now,
            time if time >= RESET_SECONDS_MIN => time - now,
            delay => delay,
        };
        // The clocks differ, so a time that has passed may still be ahead for the API.
        Duration::try_from_secs_f64(seconds.max(1.0)).ok()
    }

    /// Many APIs send the header with every response, also when they deny a permission.
    fn find_reset(&self) -> Option<&HeaderValue> {
        let is_used_up = |remaining: &str| self.headers.get(remaining).is_none_or(|count| count == "0");
        let is_refusal = matches!(self.status, StatusCode::FORBIDDEN | StatusCode::TOO_MANY_REQUESTS);
        let mut used_up = QUOTA_HEADERS.iter().filter(|(remaining, _)| is_refusal && is_used_up(remaining));
        used_up.find_map(|(_, reset)| self.headers.get(*reset))
    }

    /// Whether the API says that the requested page existed, but has expired.
    pub(crate) fn has_expired(&self) -> bool {
        self.status == StatusCode::GONE || self.has_error_code("INVALID_QUERY_LOCATOR")
    }

    /// Reads an error in Salesforce's format.
    fn has_error_code(&self, code: &str) -> bool {
        #[derive(Deserialize)]
        struct Failure {
            #[serde(rename = "errorCode")]
            code: String,
        }
        serde_json::from_slice::<[Failure; 1]>(&self.body).is_ok_and(|[failure]| failure.code == code)
    }
}

/// Reports the innermost cause, which is the specific one and does not contain the URL.
fn convert_error(error: reqwest::Error) -> Error {
    if error.is_timeout() {
        return report_lost_connection("the API did not respond in time");
    }
    let error = error.without_url();
    let mut cause: &dyn std::error::Error = &error;
    while let Some(inner) = cause.source() {
        cause = inner;
    }
    if error.is_connect() {
        return Error::new(SqlState::UNABLE_TO_CONNECT, format!("could not connect to the API: {cause}"));
    }
    report_lost_connection(cause)
}
