//! The HTTP API below `/api/v1/tenants`, and the list of all HTTP routes.
//!
//! A handler opens a session ([`call`]), translates its request to statements ([`work`], [`template`]) and hands them to
//! [`respond`]. It checks no privilege itself. [`route`] makes the router from the list, and [`openapi`] its description.

pub(crate) mod body;
pub(crate) mod call;
pub(crate) mod encode;
mod endpoints;
pub(crate) mod envelope;
mod idempotency;
pub(crate) mod json;
pub(crate) mod list;
mod openapi;
mod page;
pub(crate) mod params;
pub(crate) mod query;
pub(crate) mod resources;
pub(crate) mod respond;
pub(crate) mod route;
mod rows;
pub(crate) mod schema;
mod tasks;
pub(crate) mod template;
pub(crate) mod work;

use std::time::Duration;

use axum::response::{IntoResponse, Response};
use sightline_sql::database::Database;
use sightline_storage::error::Error;
use tokio::time::{sleep, timeout};

use self::envelope::Failure;
use self::route::Route;
use crate::{flight, http};

/// How long running requests may go on when the node stops, and how long they then have to end.
const STOP_GRACE: Duration = Duration::from_secs(5);
const STOP_TIMEOUT: Duration = Duration::from_secs(1);

/// Every route of the HTTP listener, in the order of the documentation.
pub(crate) fn list_routes() -> Vec<Route> {
    let features = [
        query::routes(),
        rows::routes(),
        endpoints::routes(),
        tasks::routes(),
        resources::routes(),
        crate::graphql::routes(),
        crate::push::routes(),
        http::routes::routes(),
        crate::live::routes(),
        openapi::routes(),
    ];
    features.into_iter().flatten().collect()
}

/// Whether the errors of a path are envelopes.
pub(crate) fn has_envelope(path: &str) -> bool {
    path.strip_prefix("/api/v1/tenants").is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// The response of a middleware that refuses a request, in the form that the path's own errors have.
pub(crate) fn refuse(path: &str, error: Error) -> Response {
    match path {
        _ if has_envelope(path) => Failure::from(error).into_response(),
        _ if flight::is_flight(path) => flight::status::refuse(error),
        _ if crate::push::influx::is_write(path) => crate::push::influx::refuse_write(error.into()),
        _ => http::error::refused(&error),
    }
}

/// Ends the sessions of HTTP requests before the engine closes. The other listeners end their own within the same grace.
pub(crate) async fn stop(database: &Database) {
    let mut clients = database.list_sessions();
    clients.retain(|session| session.info.peer.is_some());
    let wait_for_end = async || {
        while clients.iter().any(|session| database.has_session(session.pid)) {
            sleep(Duration::from_millis(10)).await;
        }
    };
    if timeout(STOP_GRACE, wait_for_end()).await.is_err() {
        clients.iter().for_each(|session| session.end.cancel());
        let _late = timeout(STOP_TIMEOUT, wait_for_end()).await;
    }
}
