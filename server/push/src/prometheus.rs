//! Prometheus remote write 1.0.

use axum::http::{HeaderMap, Method, StatusCode};
use axum::response::{IntoResponse, Response};
use serde_json::json;
use sightline_push::{Outcome, write_samples};
use sightline_server_http::call::Call;
use sightline_server_http::envelope::Failure;
use sightline_server_http::route::Route;
use sightline_server_http::schema::string;

use crate::{DEFAULT_SCHEMA, TAG, adjust_status, describe_rejects, read_header, read_payload, suggest_retry};

const PROTOBUF: &str = "application/x-protobuf";
const DEFAULT_TABLE: &str = "samples";

pub(crate) fn route() -> Route {
    let path = "/api/v1/tenants/{tenant}/prometheus/write";
    Route::api(Method::POST, path, "writeSamples", "Receive Prometheus remote write 1.0", write)
        .tag(TAG)
        .describe("The body is a WriteRequest, compressed with Snappy. Overload and exceeded quotas are 503.")
        .query("schema", string(), "By default, public.")
        .query("table", string(), "By default, samples. It is created if it does not exist.")
        .body(PROTOBUF, json!({"type": "string", "format": "binary"}))
        .response(204, "All samples are committed.", None)
}

async fn write(call: Call) -> Result<Response, Failure> {
    let failure = match Box::pin(store(call)).await {
        Ok(outcome) => {
            return describe_rejects(&outcome, "series").map_or(Ok(StatusCode::NO_CONTENT.into_response()), Err);
        }
        Err(failure) => adjust_status(failure),
    };
    // By default Prometheus drops the samples that get a 429.
    let failure = match failure.status() {
        StatusCode::TOO_MANY_REQUESTS | StatusCode::INSUFFICIENT_STORAGE => {
            failure.with_status(StatusCode::SERVICE_UNAVAILABLE)
        }
        _ => failure,
    };
    Ok(suggest_retry(failure.into_response()))
}

async fn store(mut call: Call) -> Result<Outcome, Failure> {
    let mut session = call.open_session().await?;
    check_format(&call.headers).map_err(|failure| failure.with_status(StatusCode::UNSUPPORTED_MEDIA_TYPE))?;
    let schema = call.argument("schema").unwrap_or(DEFAULT_SCHEMA).to_string();
    let table = call.argument("table").unwrap_or(DEFAULT_TABLE).to_string();
    let payload = read_payload(&mut call, &mut session).await?;
    Ok(write_samples(&mut session, &schema, &table, payload).await?)
}

/// A message of version 2.0 would decode as an empty one of 1.0, and its samples would be lost.
fn check_format(headers: &HeaderMap) -> Result<(), Failure> {
    let mut parts = read_header(headers, "content-type").unwrap_or(PROTOBUF).split(';').map(str::trim);
    let is_protobuf = parts.next().is_some_and(|media_type| media_type.eq_ignore_ascii_case(PROTOBUF));
    let message = parts.find_map(|part| part.strip_prefix("proto=")).map(|name| name.trim_matches('"'));
    let version = read_header(headers, "x-prometheus-remote-write-version").unwrap_or_default();
    if !is_protobuf || message.is_some_and(|name| name != "prometheus.WriteRequest") || version.starts_with('2') {
        let failure = Failure::invalid("Content-Type", "must be that of remote write 1.0, application/x-protobuf");
        return Err(failure.with_hint("Set protobuf_message to prometheus.WriteRequest."));
    }
    match read_header(headers, "content-encoding") {
        Some(encoding) if !encoding.eq_ignore_ascii_case("snappy") => {
            Err(Failure::invalid("Content-Encoding", "must be snappy"))
        }
        _ => Ok(()),
    }
}
