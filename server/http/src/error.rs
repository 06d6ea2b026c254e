//! The errors of routes without an envelope.

use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde_json::Value as Json;
use sightline_quotas::{Exceeded, classify_error};
use sightline_storage::error::{Error, SqlState};

use crate::status::{find_quota_status, map_plain_status};

pub fn refused(e: &Error) -> Response {
    let more = [e.get_detail(), e.get_context(), e.get_hint()].into_iter().flatten().collect::<Vec<_>>();
    let more = (!more.is_empty()).then(|| more.join(" "));
    let status = find_quota_status(e).unwrap_or_else(|| map_plain_status(e.code()));
    let mut response = answer(status, e.code().as_str(), e.message(), more.as_deref());
    if let Some(Exceeded::Rate { retry_seconds }) = classify_error(e) {
        response.headers_mut().insert(header::RETRY_AFTER, retry_seconds.into());
    }
    if response.status() == StatusCode::UNAUTHORIZED {
        let challenge = header::HeaderValue::from_static("Basic realm=\"sightline\", charset=\"UTF-8\"");
        response.headers_mut().insert(header::WWW_AUTHENTICATE, challenge);
    }
    if matches!(e.code(), SqlState::CANNOT_CONNECT_NOW | SqlState::ADMIN_SHUTDOWN) {
        response.headers_mut().insert(header::RETRY_AFTER, header::HeaderValue::from_static("1"));
    }
    response.extensions_mut().insert(e.code());
    response
}

/// An error as JSON.
pub fn answer(status: StatusCode, code: &str, message: &str, detail: Option<&str>) -> Response {
    let detail = detail.map_or(String::new(), |detail| format!(",\"detail\":{}", Json::from(detail)));
    let (number, message) = (status.as_u16(), Json::from(message));
    let body = format!("{{\"error\":{{\"status\":{number},\"code\":\"{code}\",\"message\":{message}{detail}}}}}\n");
    (status, [(header::CONTENT_TYPE, "application/json")], body).into_response()
}
