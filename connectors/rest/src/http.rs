//! Sends a request and receives its response, within a time limit, a size limit and the memory pool.

use std::time::Duration;

use chrono::DateTime;
use reqwest::header::{HeaderMap, RETRY_AFTER};
use reqwest::{RequestBuilder, StatusCode};
use sightline_connectors::Context;
use sightline_connectors::failure::report_lost_connection;
use sightline_connectors::memory::Reservation;
use sightline_types::error::{Error, Result, SqlState};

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
        let is_throttled = self.status == StatusCode::FORBIDDEN && self.headers.contains_key(RETRY_AFTER);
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
