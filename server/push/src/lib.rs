//! The routes that other systems push to. Each responds after the commit.

mod influx;
mod prometheus;
mod webhook;

use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::Response;
use sightline_push::{Outcome, Payload, is_too_large};
use sightline_quotas::classify_error;
use sightline_server_http::body::BodyReader;
use sightline_server_http::call::Call;
use sightline_server_http::envelope::Failure;
use sightline_server_http::interface::{Interface, Protocol};
use sightline_server_http::route::Route;
use sightline_sql::meter::Size;
use sightline_sql::session::Session;
use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::table::partition::is_too_scattered;

pub const INTERFACE: Interface = Interface {
    protocol: Some(Protocol {
        has_path: influx::is_write,
        refuse: |error| influx::refuse_write(error.into()),
        read_failure: |_| None,
        is_cancellable: false,
    }),
    ..Interface::new(routes)
};

const TAG: &str = "Pushed data";
const DEFAULT_SCHEMA: &str = "public";
/// A response names this many of the rejected lines.
const NAMED_REJECTS_MAX: usize = 100;
/// The message itself names this many, since clients log nothing else.
const MESSAGE_REJECTS_MAX: usize = 5;

fn routes() -> Vec<Route> {
    influx::routes().into_iter().chain([prometheus::route(), webhook::route()]).collect()
}

fn read_header<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    std::str::from_utf8(headers.get(name)?.as_bytes()).ok()
}

fn read_length(headers: &HeaderMap) -> usize {
    read_header(headers, "content-length").and_then(|length| length.parse().ok()).unwrap_or_default()
}

/// Reads the body as it is sent. It is decompressed later, off the async threads.
async fn fill_payload(
    call: &mut Call,
    payload: &mut Payload,
    admit: impl Fn(usize) -> Result<()>,
) -> Result<(), Failure> {
    let mut reader = BodyReader::new(&HeaderMap::new(), call.take_body(), u64::MAX)?;
    while let Some(chunk) = reader.read_chunk().await? {
        payload.append(&chunk)?;
        admit(payload.bytes().len())?;
    }
    Ok(())
}

/// Reads the body within the session's memory limit and quotas.
async fn read_payload(call: &mut Call, session: &mut Session) -> Result<Payload, Failure> {
    let (mut payload, length) = (Payload::for_session(session), read_length(&call.headers));
    let (meter, end) = (session.meter().clone(), session.end_token().clone());
    let admit = |bytes: usize| meter.check_size(Size::Request, &|| bytes as u64);
    admit(length)?;
    payload.reserve(length)?;
    let filled = end.run_until_cancelled(fill_payload(call, &mut payload, admit)).await;
    filled.ok_or_else(|| session.end_error())??;
    Ok(payload)
}

/// Senders repeat a request after a 5xx and drop it after most 4xx, so whatever may pass with time is 503.
fn adjust_status(failure: Failure) -> Failure {
    let (code, exceeded) = (failure.error.code(), classify_error(&failure.error));
    if is_too_scattered(&failure.error) {
        failure.with_status(StatusCode::PAYLOAD_TOO_LARGE).with_hint("Send a shorter range of time in each request.")
    } else if is_too_large(&failure.error) || (code == SqlState::CONFIGURATION_LIMIT_EXCEEDED && exceeded.is_none()) {
        failure.with_status(StatusCode::PAYLOAD_TOO_LARGE)
    } else if ["40", "55", "57"].iter().any(|class| code.as_str().starts_with(class))
        || failure.status() == StatusCode::BAD_GATEWAY
    {
        failure.with_status(StatusCode::SERVICE_UNAVAILABLE)
    } else {
        failure
    }
}

fn suggest_retry(mut response: Response) -> Response {
    if response.status() == StatusCode::SERVICE_UNAVAILABLE {
        response.headers_mut().entry(header::RETRY_AFTER).or_insert(HeaderValue::from_static("1"));
    }
    response
}

/// The error of a request whose valid rows are committed, if it had others. `unit` is what their numbers count.
fn describe_rejects(outcome: &Outcome, unit: &str) -> Option<Failure> {
    let code = outcome.rejects.first()?.code;
    let named = outcome.rejects.iter().take(MESSAGE_REJECTS_MAX);
    let named = named.map(|reject| format!("{unit} {}: {}", reject.number, reject.reason)).collect::<Vec<_>>();
    let (stored, rejected) = (outcome.stored, outcome.rejects.len());
    let message = format!("partial write: {stored} stored, {rejected} rejected; {}", named.join("; "));
    let detail = match &outcome.dead_letters {
        Some(table) => format!("What was rejected is in the table {table}."),
        None => {
            "What was rejected is not stored, because the role cannot write to the table _dead_letters.".to_string()
        }
    };
    Some(Failure::from(Error::new(code, message).detail(detail)).with_status(StatusCode::BAD_REQUEST))
}
