//! `/health` and `/ready`: is the process alive, and would a query sent now be served.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde_json::json;
use sightline_server_core::readiness::Phase;
use sightline_server_http::envelope::{JSON, build_response};
use sightline_server_http::router::Shared;

/// Alive: 200 as long as the process can answer at all. The JSON is what InfluxDB's clients expect.
pub(crate) async fn health(headers: HeaderMap) -> Response {
    if headers.get(header::ACCEPT).is_none_or(|accepted| accepted != "application/json") {
        return "ok\n".into_response();
    }
    build_response(StatusCode::OK, JSON, json!({"name": "sightline", "status": "pass"}).to_string())
}

pub(crate) async fn report_readiness(State(shared): State<Arc<Shared>>) -> (StatusCode, String) {
    if let Some(step) = shared.readiness.find_step() {
        return (StatusCode::SERVICE_UNAVAILABLE, format!("starting: {step}\n"));
    }
    let engine = shared.database.get().map(|database| &database.engine);
    let writable = engine.is_none_or(|engine| engine.is_writable());
    let away = engine.and_then(|engine| engine.traffic()?.away);
    let phase = shared.readiness.get();
    match engine.and_then(|engine| engine.agreement()?.status().unready) {
        Some(reason) if phase == Phase::Serving => (StatusCode::SERVICE_UNAVAILABLE, format!("{reason}\n")),
        _ => ready(phase, writable, away),
    }
}

/// Ready: 200 while clients are served; 503 before and after, and once nothing can be written any more, so that a load
/// balancer sends them elsewhere.
///
/// While a bucket of parts does not answer the node is ready all the same: recent rows are served, and writes are taken.
fn ready(phase: Phase, writable: bool, away: Option<Duration>) -> (StatusCode, String) {
    let (status, text) = match phase {
        Phase::Serving if !writable => {
            (StatusCode::SERVICE_UNAVAILABLE, "read only: the log failed, see the server's log\n")
        }
        Phase::Starting => (StatusCode::SERVICE_UNAVAILABLE, "starting\n"),
        Phase::Serving => match away {
            None => (StatusCode::OK, "ready\n"),
            Some(away) => {
                let seconds = away.as_secs();
                return (StatusCode::OK, format!("ready, but object storage has not answered for {seconds} s\n"));
            }
        },
        Phase::Stopping => (StatusCode::SERVICE_UNAVAILABLE, "stopping\n"),
    };
    (status, text.to_string())
}
