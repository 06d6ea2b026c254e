//! The router, which is made from the list of routes, and the state that they share.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use axum::Router;
use axum::extract::{ConnectInfo, Request, State};
use axum::http::{HeaderMap, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use sightline_sql::authorize::members::roles_of;
use sightline_sql::database::Database;
use sightline_storage::catalog::{RoleDef, TenantCatalog};
use sightline_storage::error::SqlState;
use sightline_storage::ids::{META_GROUP, READ_ALL_STATS};

use super::caller::{Caller, Open};
use super::health::{self, Phase, Readiness};
use crate::api;
use crate::api::envelope::Failure;
use crate::api::route::Route;
use crate::cluster::relay::Relay;
use crate::live::Live;
use crate::metrics::{self, Statements};

/// How long a login to `/metrics` waits for the cluster. Without a majority the page still shows the node's totals.
const METRICS_BARRIER_TIMEOUT: Duration = Duration::from_secs(1);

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

impl Shared {
    pub(super) fn ready(&self) -> (StatusCode, String) {
        let engine = self.database.get().map(|database| &database.engine);
        let writable = engine.is_none_or(|engine| engine.is_writable());
        let away = engine.and_then(|engine| engine.traffic()?.away);
        let phase = self.readiness.get();
        match engine.and_then(|engine| engine.agreement()?.status().unready) {
            Some(reason) if phase == Phase::Serving => (StatusCode::SERVICE_UNAVAILABLE, format!("{reason}\n")),
            _ => health::ready(phase, writable, away),
        }
    }
}

/// The endpoints.
pub fn router(shared: Arc<Shared>) -> Router {
    let add = |router: Router<Arc<Shared>>, route: Route| router.route(route.path, route.into_service(&shared));
    api::list_routes()
        .into_iter()
        .fold(crate::console::routes(), add)
        .fallback(async |uri: Uri| not_found(&uri))
        .method_not_allowed_fallback(async |uri: Uri| {
            error(&uri, StatusCode::METHOD_NOT_ALLOWED, "the endpoint does not take this method")
        })
        .with_state(shared)
}

pub(super) async fn serve_metrics(State(shared): State<Arc<Shared>>, request: Request) -> Response {
    let peer = request.extensions().get::<ConnectInfo<SocketAddr>>().map(|info| info.0);
    let headers = request.headers().clone();
    let by_tenant = shared.public_tenant_metrics || may_see_tenants(&shared, peer, &headers).await;
    let render = if by_tenant { metrics::render } else { metrics::render_totals };
    let text = render(shared.readiness.get(), &shared.statements, shared.database.get());
    ([(header::CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8")], text).into_response()
}

/// True while no superuser has a password, and afterwards for a superuser or a server-wide member of `pg_read_all_stats`.
async fn may_see_tenants(shared: &Shared, peer: Option<SocketAddr>, headers: &HeaderMap) -> bool {
    let Some(database) = shared.database.get() else { return false };
    if database.engine.meta().roles.values().all(|role| !role.superuser || role.verifier.is_none()) {
        return true;
    }
    if !headers.contains_key(header::AUTHORIZATION) {
        return false;
    }
    let barrier = tokio::time::timeout(METRICS_BARRIER_TIMEOUT, database.engine.barrier(&[META_GROUP]));
    if !matches!(barrier.await, Ok(Ok(()))) {
        return false;
    }
    let meta = database.engine.meta();
    let may_monitor = |role: &RoleDef| {
        role.superuser || roles_of(&meta, &TenantCatalog::default(), role, true).contains(&READ_ALL_STATS)
    };
    // No tenant has this name, so only server-wide roles are found.
    let Some(Ok(caller)) = peer.map(|peer| Caller::new(shared, peer, "\0", headers)) else { return false };
    let Ok(verified) = caller.authenticate().await else { return false };
    meta.roles.values().any(|role| verified.role == Some(role.id) && role.login && may_monitor(role))
}

fn not_found(uri: &Uri) -> Response {
    let message = match api::has_envelope(uri.path()) {
        true => "no such route; /api/v1/docs lists them",
        false => {
            "no such endpoint; there are /console/, /health, /ready, /metrics, /charts/{tenant}/{name}.png, /dashboards/{tenant}/{name} and /api/v1/tables/{tenant}/{table}"
        }
    };
    error(uri, StatusCode::NOT_FOUND, message)
}

/// An error as JSON; `message` is ours and needs no escaping.
fn error(uri: &Uri, status: StatusCode, message: &'static str) -> Response {
    if api::has_envelope(uri.path()) {
        return Failure::new(status, SqlState::PROTOCOL_VIOLATION, message).into_response();
    }
    let body = format!("{{\"error\":{{\"status\":{},\"message\":\"{message}\"}}}}\n", status.as_u16());
    (status, [(header::CONTENT_TYPE, "application/json")], body).into_response()
}
