//! Arrow Flight SQL, on the listener `flight_listen`.
//!
//! A call is an HTTP/2 request, so it passes the same edge, relay and login as one to the HTTP API, and has a session of its own.
//! Nothing is stored between calls: tickets, prepared statements and tokens are sealed values that any node accepts.

mod catalog;
mod decode;
mod ingest;
mod login;
mod parameter_types;
mod results;
mod sealed;
mod service;
mod statement;
mod status;

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use arrow_flight::flight_service_server::FlightServiceServer;
use axum::Router;
use axum::body::Body;
use axum::extract::{ConnectInfo, Request, State};
use axum::http::{StatusCode, header};
use axum::middleware::from_fn_with_state;
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use futures::TryStreamExt;
use sightline_server_http::caller::Caller;
use sightline_server_http::interface::{Interface, Protocol};
use sightline_server_http::observe::inherit;
use sightline_server_http::relay::Destination;
use sightline_server_http::route::relay_home;
use sightline_server_http::router::Shared;
use sightline_storage::error::{Error, Result};
use tonic::codegen::Service;

use self::service::Call;

/// Its methods have a listener of their own: see [`build_router`].
pub const INTERFACE: Interface = Interface {
    templates: &PATHS,
    protocol: Some(Protocol {
        has_path: is_flight,
        refuse: status::refuse,
        read_failure: status::read_failure,
        is_cancellable: true,
    }),
    ..Interface::new(Vec::new)
};

/// The largest message that a client may send.
const MESSAGE_BYTES_MAX: usize = 64 << 20;
const PREFIX: &str = "/arrow.flight.protocol.FlightService/";

/// The methods that are served. The others are reported as unimplemented.
const PATHS: [&str; 7] = [
    "/arrow.flight.protocol.FlightService/Handshake",
    "/arrow.flight.protocol.FlightService/GetFlightInfo",
    "/arrow.flight.protocol.FlightService/GetSchema",
    "/arrow.flight.protocol.FlightService/DoGet",
    "/arrow.flight.protocol.FlightService/DoPut",
    "/arrow.flight.protocol.FlightService/DoAction",
    "/arrow.flight.protocol.FlightService/ListActions",
];

/// Whether the errors of a path are gRPC statuses.
fn is_flight(path: &str) -> bool {
    path.starts_with(PREFIX)
}

/// The methods, without a fallback.
pub fn route_methods(shared: &Arc<Shared>) -> Router {
    let method =
        relay_home(post(serve), shared).route_layer(from_fn_with_state(Arc::clone(shared), login::find_tenant));
    let router = PATHS.into_iter().fold(Router::new(), |router, path| router.route(path, method.clone()));
    router.with_state(Arc::clone(shared))
}

/// All that the listener serves.
pub fn build_router(shared: &Arc<Shared>) -> Router {
    route_methods(shared).fallback(async |request: Request| {
        if !is_grpc(&request) {
            return (StatusCode::NOT_FOUND, "This port serves Arrow Flight SQL, over gRPC.\n").into_response();
        }
        status::refuse(Error::unsupported("this method of Flight is not supported"))
    })
}

fn is_grpc(request: &Request) -> bool {
    request.headers().get(header::CONTENT_TYPE).is_some_and(|given| given.as_bytes().starts_with(b"application/grpc"))
}

async fn serve(State(shared): State<Arc<Shared>>, request: Request) -> Response {
    // A form on another site cannot send this type.
    if !is_grpc(&request) {
        return StatusCode::UNSUPPORTED_MEDIA_TYPE.into_response();
    }
    Box::pin(run_call(shared, request)).await.unwrap_or_else(status::refuse)
}

async fn run_call(shared: Arc<Shared>, request: Request) -> Result<Response> {
    let (mut parts, body) = request.into_parts();
    let found = parts.extensions.remove::<ConnectInfo<SocketAddr>>().zip(parts.extensions.remove::<Destination>());
    let (ConnectInfo(peer), Destination(tenant)) = found.ok_or_else(|| Error::internal("a request was not routed"))?;
    // Before the body is read: an unauthenticated client must not make the node buffer one, and a relay can still retry.
    let caller = Caller::new(&shared, peer, &tenant, &parts.headers)?;
    let mut session = caller.open_sql_session().await?;
    session.note_input(0);
    let token = parts.uri.path().ends_with("/Handshake").then(|| login::issue_token(&caller)).transpose()?;
    let (end, call) = (session.end_token().clone(), Call::new(Arc::clone(&shared), session, token));
    let mut service = FlightServiceServer::new(call).max_decoding_message_size(MESSAGE_BYTES_MAX);
    // tonic would take a cancelled stream for a complete one, and half of an ingestion would commit.
    let body = Body::from_stream(body.into_data_stream().map_err(|e| io::Error::other(e.to_string())));
    let hang_up = end.drop_guard();
    // In a task of its own, so that a hang-up cancels the statement but never drops a commit halfway.
    let outcome = tokio::spawn(inherit(service.call(Request::from_parts(parts, body)))).await;
    hang_up.disarm();
    let Ok(response) = outcome.map_err(|_| Error::internal("internal error"))?;
    Ok(response.map(Body::new))
}
