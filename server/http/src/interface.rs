//! How an interface plugs into the router, the middleware and the OpenAPI document, none of which can name it.

use std::sync::{Arc, OnceLock};

use axum::Router;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use sightline_storage::error::{Error, SqlState};

use crate::envelope::Failure;
use crate::error::refused;
use crate::route::Route;
use crate::router::Shared;

static INTERFACES: OnceLock<&[Interface]> = OnceLock::new();

/// What one interface adds to the server.
pub struct Interface {
    /// The routes that the OpenAPI document describes.
    pub list_routes: fn() -> Vec<Route>,
    /// The routes of the HTTP listener that it does not describe.
    pub build_pages: fn() -> Router<Arc<Shared>>,
    /// The templates of undescribed paths, for metrics and logs. One that ends in `{*path}` matches all paths below it.
    pub templates: &'static [&'static str],
    pub protocol: Option<Protocol>,
}

/// A foreign protocol on top of HTTP, which has its own form of errors.
pub struct Protocol {
    pub has_path: fn(&str) -> bool,
    pub refuse: fn(Error) -> Response,
    /// Finds an error that a response's status does not show.
    pub read_failure: fn(&HeaderMap) -> Option<(StatusCode, SqlState)>,
    /// Whether its handlers can be dropped at any point.
    pub is_cancellable: bool,
}

impl Interface {
    pub const fn new(list_routes: fn() -> Vec<Route>) -> Interface {
        Interface { list_routes, build_pages: Router::new, templates: &[], protocol: None }
    }
}

/// Must precede the first router. Later calls in the same process change nothing.
pub fn install_interfaces(interfaces: &'static [Interface]) {
    INTERFACES.get_or_init(|| interfaces);
}

pub(crate) fn list_interfaces() -> impl Iterator<Item = &'static Interface> {
    INTERFACES.get().expect("the server installs its interfaces first").iter()
}

/// Every described route, in the order of the documentation.
pub fn list_routes() -> Vec<Route> {
    list_interfaces().flat_map(|interface| (interface.list_routes)()).collect()
}

fn list_protocols() -> impl Iterator<Item = &'static Protocol> {
    list_interfaces().filter_map(|interface| interface.protocol.as_ref())
}

/// Whether the errors of a path are envelopes.
pub(crate) fn has_envelope(path: &str) -> bool {
    path.strip_prefix("/api/v1/tenants").is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// The response of a middleware that refuses a request, in the form that the path's own errors have.
pub(crate) fn refuse_request(path: &str, error: Error) -> Response {
    match list_protocols().find(|protocol| (protocol.has_path)(path)) {
        Some(protocol) => (protocol.refuse)(error),
        None if has_envelope(path) => Failure::from(error).into_response(),
        None => refused(&error),
    }
}

/// Whether the handler of a path can be dropped at any point.
pub(crate) fn can_drop_handler(path: &str) -> bool {
    has_envelope(path) || list_protocols().any(|protocol| protocol.is_cancellable && (protocol.has_path)(path))
}

pub(crate) fn find_hidden_failure(headers: &HeaderMap) -> Option<(StatusCode, SqlState)> {
    list_protocols().find_map(|protocol| (protocol.read_failure)(headers))
}
