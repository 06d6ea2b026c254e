//! The envelope of JSON responses.

use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use chrono::{DateTime, SecondsFormat};
use serde_json::{Value, json};
use sightline_quotas::{Exceeded, classify_error};
use sightline_storage::clock::{Clock, SystemClock};
use sightline_storage::error::{Error, SqlState};
use tracing::error;

use crate::observe::RequestId;
use crate::status::{find_quota_status, map_status};

pub const JSON: &str = "application/json";

/// An error, with what only HTTP reports about it.
#[derive(Debug)]
pub struct Failure {
    pub error: Error,
    /// The part of the request that is wrong, such as `params[0]`.
    pub field: Option<String>,
    /// Overrides the status of the SQLSTATE.
    status: Option<StatusCode>,
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        Failure { error, field: None, status: None }
    }
}

impl Failure {
    pub fn new(status: StatusCode, code: SqlState, message: impl Into<String>) -> Failure {
        Failure::from(Error::new(code, message)).with_status(status)
    }

    /// 22023 for a field. `problem` continues a sentence that starts with its name.
    pub fn invalid(field: impl Into<String>, problem: &str) -> Failure {
        let field = field.into();
        Failure::from(Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("\"{field}\" {problem}"))).with_field(field)
    }

    pub fn with_field(self, field: impl Into<String>) -> Failure {
        Failure { field: Some(field.into()), ..self }
    }

    pub fn with_status(self, status: StatusCode) -> Failure {
        Failure { status: Some(status), ..self }
    }

    pub fn with_hint(self, hint: impl Into<String>) -> Failure {
        Failure { error: self.error.hint(hint), ..self }
    }

    pub fn status(&self) -> StatusCode {
        self.status.or_else(|| find_quota_status(&self.error)).unwrap_or_else(|| map_status(self.error.code()))
    }

    /// The seconds after which the same request may succeed.
    fn find_retry_delay(&self) -> Option<u64> {
        match (classify_error(&self.error), self.error.code()) {
            (Some(Exceeded::Rate { retry_seconds }), _) => Some(retry_seconds),
            (_, SqlState::CANNOT_CONNECT_NOW | SqlState::ADMIN_SHUTDOWN | SqlState::TOO_MANY_CONNECTIONS) => Some(1),
            _ => None,
        }
    }

    /// The member `error` of an envelope. An internal error is logged as well.
    pub fn describe(&self) -> Value {
        let e = &self.error;
        if e.code() == SqlState::INTERNAL_ERROR {
            error!(error = ?e, "internal error");
        }
        let mut described =
            json!({"status": self.status().as_u16(), "code": e.code().as_str(), "message": e.message()});
        let object = e.get_object().filter(|_| classify_error(e).is_none());
        let texts = [
            ("detail", e.get_detail()),
            ("hint", e.get_hint()),
            ("context", e.get_context()),
            ("field", self.field.as_deref().or_else(|| object?.column.as_deref())),
            ("table", object.and_then(|object| object.table.as_deref())),
            ("constraint", object.and_then(|object| object.constraint.as_deref())),
        ];
        for (key, text) in texts {
            if let Some(text) = text {
                described[key] = text.into();
            }
        }
        if let Some(position) = e.get_position() {
            described["position"] = position.into();
        }
        if let Some(seconds) = self.find_retry_delay() {
            described["retry_after"] = seconds.into();
            described["reset_at"] = format_time(seconds).into();
        }
        described
    }
}

impl IntoResponse for Failure {
    fn into_response(self) -> Response {
        let mut body = b"{".to_vec();
        close(&mut body, Some(&self));
        let mut response = build_response(self.status(), JSON, body);
        if let Some(seconds) = self.find_retry_delay() {
            response.headers_mut().insert(header::RETRY_AFTER, seconds.into());
        }
        if response.status() == StatusCode::UNAUTHORIZED {
            let challenge = HeaderValue::from_static("Basic realm=\"sightline\", charset=\"UTF-8\"");
            response.headers_mut().insert(header::WWW_AUTHENTICATE, challenge);
        }
        response.extensions_mut().insert(self.error.code());
        response
    }
}

/// So many seconds from now, in RFC 3339.
fn format_time(seconds: u64) -> String {
    let us = SystemClock.now_us().saturating_add_unsigned(seconds.saturating_mul(1_000_000));
    DateTime::from_timestamp_micros(us).unwrap_or_default().to_rfc3339_opts(SecondsFormat::Millis, true)
}

/// Appends the members that end every envelope, and its closing brace.
pub fn close(out: &mut Vec<u8>, failure: Option<&Failure>) {
    let outcome = failure.map_or("true".to_string(), |failure| format!("false,\"error\":{}", failure.describe()));
    let (id, time) = (Value::from(RequestId::current().as_str()), format_time(0));
    out.extend_from_slice(format!("\"success\":{outcome},\"request_id\":{id},\"timestamp\":\"{time}\"}}\n").as_bytes());
}

/// A response that no cache stores.
pub fn build_response(status: StatusCode, content_type: &'static str, body: impl Into<axum::body::Body>) -> Response {
    let headers = [(header::CONTENT_TYPE, content_type), (header::CACHE_CONTROL, "no-store")];
    (status, headers.map(|(name, value)| (name, HeaderValue::from_static(value))), body.into()).into_response()
}

/// An envelope with this `data`.
pub fn succeed(status: StatusCode, data: Value) -> Response {
    let mut body = format!("{{\"data\":{data},").into_bytes();
    close(&mut body, None);
    build_response(status, JSON, body)
}
