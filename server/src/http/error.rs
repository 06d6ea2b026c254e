//! Errors as HTTP tells them: a status by the SQLSTATE, and JSON.

use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde_json::Value as Json;
use sightline_quotas::{Exceeded, classify_error};
use sightline_storage::error::{Error, SqlState};

pub(crate) fn refused(e: &Error) -> Response {
    let more = [e.get_detail(), e.get_context(), e.get_hint()].into_iter().flatten().collect::<Vec<_>>();
    let more = (!more.is_empty()).then(|| more.join(" "));
    let exceeded = classify_error(e);
    let status = match exceeded {
        Some(Exceeded::Rate { .. }) => StatusCode::TOO_MANY_REQUESTS,
        Some(Exceeded::Storage) => StatusCode::INSUFFICIENT_STORAGE,
        Some(Exceeded::RequestSize) => StatusCode::PAYLOAD_TOO_LARGE,
        None => status(e.code()),
    };
    let mut response = answer(status, e.code().as_str(), e.message(), more.as_deref());
    if let Some(Exceeded::Rate { retry_seconds }) = exceeded {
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

/// What HTTP calls an error.
fn status(code: SqlState) -> StatusCode {
    match code.as_str() {
        "28000" | "28P01" => StatusCode::UNAUTHORIZED,
        "42501" => StatusCode::FORBIDDEN,
        "3D000" | "3F000" | "42P01" | "42704" => StatusCode::NOT_FOUND,
        "08001" => StatusCode::BAD_GATEWAY,
        "40001" => StatusCode::CONFLICT,
        "57014" => StatusCode::REQUEST_TIMEOUT,
        "53100" => StatusCode::INSUFFICIENT_STORAGE,
        other => match &other[..2] {
            "0A" | "21" | "22" | "23" | "25" | "42" | "54" => StatusCode::BAD_REQUEST,
            "53" | "57" => StatusCode::SERVICE_UNAVAILABLE,
            _ => StatusCode::INTERNAL_SERVER_ERROR,
        },
    }
}

/// An error as JSON.
pub(crate) fn answer(status: StatusCode, code: &str, message: &str, detail: Option<&str>) -> Response {
    let detail = detail.map_or(String::new(), |detail| format!(",\"detail\":{}", Json::from(detail)));
    let (number, message) = (status.as_u16(), Json::from(message));
    let body = format!("{{\"error\":{{\"status\":{number},\"code\":\"{code}\",\"message\":{message}{detail}}}}}\n");
    (status, [(header::CONTENT_TYPE, "application/json")], body).into_response()
}
