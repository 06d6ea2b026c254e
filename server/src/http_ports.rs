//! The listeners for HTTP and Flight SQL. They answer before the database is open, so that a start can be watched.

use std::net::SocketAddr;
use std::sync::Arc;

use axum::Router;
use axum::extract::{ConnectInfo, Request, State};
use axum::middleware::Next;
use futures::TryFutureExt;
use sightline_server_core::config::Config;
use sightline_server_core::tls;
use sightline_server_http::edge::Edge;
use sightline_server_http::listener::{HttpListener, Remote};
use sightline_server_http::router::Shared;
use sightline_storage::error::Result;
use tokio::net::{TcpListener, TcpSocket};
use tokio::sync::watch;
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;

use crate::node::listen;
use crate::service::Service;

pub(crate) struct HttpPorts {
    pub shared: Arc<Shared>,
    pub address: SocketAddr,
    pub edge: watch::Sender<Arc<Edge>>,
    pub tls: watch::Sender<Option<TlsAcceptor>>,
    pub service: Service,
}

impl HttpPorts {
    pub(crate) fn start(
        config: &Config,
        http: TcpSocket,
        flight: Option<TcpListener>,
        build_router: fn(Arc<Shared>) -> Router,
    ) -> Result<HttpPorts> {
        let shared = Arc::new(Shared {
            public_tenant_metrics: config.metrics_public_tenants,
            console_dir: config.console_dir.clone(),
            ..Shared::default()
        });
        let http = listen(http, "http_listen")?;
        let address = http.local_addr()?;
        // A missing certificate is created later, when this process has the data directory.
        let early_tls = if tls::has_certificate(config) { tls::build_http_acceptor(config)? } else { None };
        let (tls, pending_tls) = watch::channel(early_tls);
        let wrap =
            |socket| HttpListener::new(socket, config.tls.then(|| pending_tls.clone()), config.authentication_timeout);
        let edge = watch::Sender::new(Arc::new(Edge::new(config)));
        let flight = flight.map(|socket| (wrap(socket).for_grpc(), sightline_server_flight::build_router(&shared)));
        let listeners = std::iter::once((wrap(http), build_router(Arc::clone(&shared)))).chain(flight);
        let service = Service::start(|stop| {
            let serve =
                |(listener, routes)| serve_http(listener, routes, edge.subscribe(), Arc::clone(&shared), stop.clone());
            futures::future::try_join_all(listeners.map(serve)).map_ok(drop)
        });
        Ok(HttpPorts { shared, address, edge, tls, service })
    }
}

async fn serve_http(
    listener: HttpListener,
    routes: Router,
    edge: watch::Receiver<Arc<Edge>>,
    shared: Arc<Shared>,
    stop: CancellationToken,
) -> Result<()> {
    let guard = move |remote: ConnectInfo<Remote>, request: Request, next: Next| {
        let edge = Arc::clone(&edge.borrow());
        sightline_server_http::edge::guard(State(edge), remote, request, next)
    };
    let observer = axum::middleware::from_fn_with_state(shared, sightline_server_http::observe::observe);
    let endpoints = routes.layer(axum::middleware::from_fn(guard)).layer(observer);
    axum::serve(listener, endpoints.into_make_service_with_connect_info::<Remote>())
        .with_graceful_shutdown(stop.cancelled_owned())
        .await?;
    Ok(())
}
