//! `/metrics`, which names tenants only to those who may monitor them.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::{ConnectInfo, Request, State};
use axum::http::{HeaderMap, header};
use axum::response::{IntoResponse, Response};
use sightline_server_core::metrics;
use sightline_server_http::caller::Caller;
use sightline_server_http::router::Shared;
use sightline_sql::authorize::members::roles_of;
use sightline_storage::catalog::{RoleDef, TenantCatalog};
use sightline_storage::ids::{META_GROUP, READ_ALL_STATS};

/// How long a login to `/metrics` waits for the cluster. Without a majority the page still shows the node's totals.
const METRICS_BARRIER_TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) async fn serve_metrics(State(shared): State<Arc<Shared>>, request: Request) -> Response {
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
