//! Errors as gRPC statuses. The SQLSTATE is in the message, and in the header `sqlstate`.

use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use sightline_server_http::envelope::Failure;
use sightline_server_http::status::map_status;
use sightline_storage::error::{Error, SqlState};
use tonic::{Code, Status};

const SQLSTATE: &str = "sqlstate";
/// The message is percent-encoded into a header, and clients accept 8 KiB of those.
const MESSAGE_BYTES_MAX: usize = 2000;

pub(crate) fn build_status(failure: Failure) -> Status {
    let (error, described) = (&failure.error, failure.describe());
    let mut message = format!("{}: {}", error.code().as_str(), error.message());
    for (key, label) in [("detail", "DETAIL"), ("hint", "HINT"), ("context", "CONTEXT"), ("field", "FIELD")] {
        if let Some(text) = described[key].as_str() {
            message += &format!("\n{label}: {text}");
        }
    }
    message.truncate(message.floor_char_boundary(MESSAGE_BYTES_MAX));
    let mut status = Status::new(map_code(&failure), message);
    if let Ok(value) = error.code().as_str().parse() {
        status.metadata_mut().insert(SQLSTATE, value);
    }
    status
}

fn map_code(failure: &Failure) -> Code {
    match (failure.error.code().as_str(), failure.status().as_u16()) {
        (_, 413 | 429 | 507) | ("53200" | "53300" | "53400" | "54000", _) => Code::ResourceExhausted,
        ("0A000", _) => Code::Unimplemented,
        ("40001" | "40P01", _) => Code::Aborted,
        ("23505" | "42710" | "42723" | "42P04" | "42P06" | "42P07", _) => Code::AlreadyExists,
        (_, 401) => Code::Unauthenticated,
        (_, 403) => Code::PermissionDenied,
        (_, 404) => Code::NotFound,
        (_, 408) => Code::Cancelled,
        (_, 409) => Code::FailedPrecondition,
        // Clients repeat a call that was unavailable, and this one may have committed.
        (_, 502) => Code::Unknown,
        (_, 503) => Code::Unavailable,
        (_, 500..) => Code::Internal,
        _ => Code::InvalidArgument,
    }
}

/// The response to a call that does not reach its method.
pub(crate) fn refuse(error: Error) -> Response {
    let code = error.code();
    let mut response: Response = build_status(error.into()).into_http();
    response.extensions_mut().insert(code);
    response
}

/// The error of a call that failed before its first message, for metrics and logs: its HTTP status is 200 all the same.
pub(crate) fn read_failure(headers: &HeaderMap) -> Option<(StatusCode, SqlState)> {
    let code = SqlState::new(headers.get(SQLSTATE)?.to_str().ok().filter(|code| code.len() == 5)?);
    Some((map_status(code), code))
}

pub(crate) fn refuse_message(what: &str) -> Failure {
    Error::new(SqlState::PROTOCOL_VIOLATION, format!("invalid {what}")).into()
}

pub(crate) fn refuse_transaction() -> Failure {
    let error = Error::unsupported("transactions are not supported over Flight SQL");
    error.hint("Each call commits by itself. Statements that are sent in one text are one transaction.").into()
}
