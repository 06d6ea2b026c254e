//! The router, which is made from the list of routes, and the state that they share.

use std::any::Any;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use axum::Router;
use axum::http::{StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use sightline_server_core::metrics::Statements;
use sightline_server_core::readiness::Readiness;
use sightline_server_core::relay::Relay;
use sightline_sql::database::Database;
use sightline_storage::error::SqlState;

use crate::caller::Open;
use crate::envelope::Failure;
use crate::interface::{has_envelope, list_interfaces, list_routes};
use crate::route::Route;

/// What endpoints read. HTTP answers before the database is open, so that a start can be watched.
#[derive(Default)]
pub struct Shared {
    pub readiness: Readiness,
    pub database: OnceLock<Arc<Database>>,
    /// What the listeners count.
    pub statements: Arc<Statements>,
    pub open: OnceLock<Open>,
    /// Set in a cluster, before `open`.
    pub relay: OnceLock<Arc<Relay>>,
    /// The setting `metrics_public_tenants`.
    pub public_tenant_metrics: bool,
    /// Serves the console from here instead of the embedded files.
    pub console_dir: Option<PathBuf>,
    pub live: Live,
}

/// Holds the state of the WebSocket interface, whose type this crate cannot name.
#[derive(Default)]
pub struct Live(OnceLock<Box<dyn Any + Send + Sync>>);

impl Live {
    pub fn get_or_default<T: Any + Default + Send + Sync>(&self) -> &T {
        self.0.get_or_init(|| Box::<T>::default()).downcast_ref().expect("one interface owns the state")
    }
}

/// The routes and pages of the installed interfaces.
pub fn build_router(shared: Arc<Shared>) -> Router {
    let add = |router: Router<Arc<Shared>>, route: Route| router.route(route.path, route.into_service(&shared));
    let pages = list_interfaces().fold(Router::new(), |pages, interface| pages.merge((interface.build_pages)()));
    list_routes()
        .into_iter()
        .fold(pages, add)
        .fallback(async |uri: Uri| not_found(&uri))
        .method_not_allowed_fallback(async |uri: Uri| {
            error(&uri, StatusCode::METHOD_NOT_ALLOWED, "the endpoint does not take this method")
        })
        .with_state(shared)
}

fn not_found(uri: &Uri) -> Response {
    let message = match has_envelope(uri.path()) {
        true => "no such route; /api/v1/docs lists them",
        false => {
            "no such endpoint; there are /console/, /health, /ready, /metrics, /charts/{tenant}/{name}.png, /dashboards/{tenant}/{name} and /api/v1/tables/{tenant}/{table}"
        }
    };
    error(uri, StatusCode::NOT_FOUND, message)
}

/// An error as JSON; `message` is ours and needs no escaping.
fn error(uri: &Uri, status: StatusCode, message: &'static str) -> Response {
    if has_envelope(uri.path()) {
        return Failure::new(status, SqlState::PROTOCOL_VIOLATION, message).into_response();
    }
    let body = format!("{{\"error\":{{\"status\":{},\"message\":\"{message}\"}}}}\n", status.as_u16());
    (status, [(header::CONTENT_TYPE, "application/json")], body).into_response()
}
