//! Carries a request for a tenant to its home. Each request has a stream of its own, so keep-alive needs no care.
//!
//! The home asks for the body only when its endpoint reads it. Until then the request can be repeated at another home, and a
//! client that waits for `100 Continue` uploads nothing before it is authenticated.

use std::convert::Infallible;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use axum::body::{Body, HttpBody};
use axum::extract::{ConnectInfo, RawPathParams, Request, State};
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use axum::middleware::Next;
use axum::response::Response;
use axum::{RequestExt, Router, ServiceExt};
use bytes::Bytes;
use futures::future::BoxFuture;
use futures::{FutureExt, Stream, StreamExt};
use http_body::Frame;
use http_body_util::{BodyStream, StreamBody};
use serde::{Deserialize, Serialize};
use sightline_macros::boxed;
use sightline_replication::peer::{PeerStream, read_frame, write_frame};
use sightline_server_core::relay::{LAST_RESPONSE_TIMEOUT, Relay, RemoteHome, Route, home_lost, response_lost};
use sightline_storage::error::{Error, Result, SqlState};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::runtime::Handle;
use tokio::sync::{Mutex, OwnedMutexGuard, oneshot};
use tokio_util::sync::CancellationToken;
use tracing::debug;

use crate::error::answer;
use crate::interface::{can_drop_handler, refuse_request};
use crate::router::Shared;

const SERVICE: &str = "http";
/// The largest frame of a streamed body. An empty one ends it.
const CHUNK_BYTES: usize = 256 << 10;
/// The largest response that is built in memory.
const RESPONSE_BYTES_MAX: usize = 256 << 20;

type Headers = Vec<(String, Vec<u8>)>;

/// The header of the stream.
#[derive(Serialize, Deserialize)]
struct RequestHead {
    /// The client's address, by which the home decides on trust.
    peer: SocketAddr,
    method: String,
    uri: String,
    headers: Headers,
}

/// A frame from the home.
#[derive(Serialize, Deserialize)]
enum Reply {
    SendBody,
    /// This node is not the home, and has not read the body.
    NotHome,
    /// The next frame is the body.
    Response {
        status: u16,
        headers: Headers,
    },
    /// The next frames are the body. An empty one ends it, and the trailers follow; without those it is incomplete.
    Stream {
        status: u16,
        headers: Headers,
    },
}

/// The tenant that serves a request, unless it is the one in the path.
#[derive(Clone)]
pub struct Destination(pub String);

/// Marks a request that has been relayed already.
#[derive(Clone)]
struct Relayed;

/// Relays requests from now on, and serves those of other nodes.
pub fn start(shared: &Arc<Shared>, relay: &Arc<Relay>, endpoints: Router) {
    shared.relay.get_or_init(|| Arc::clone(relay));
    let observer = axum::middleware::from_fn_with_state(Arc::clone(shared), crate::observe::observe_relayed);
    let (endpoints, watcher) = (endpoints.layer(observer), Arc::clone(relay));
    relay.peers().serve_streams(SERVICE, Handle::current(), move |node, header, stream| {
        let serving = serve(endpoints.clone(), header, stream, watcher.silence_token(node));
        serving.map(move |served| served.unwrap_or_else(|e| debug!(%node, "a relayed request failed: {e}"))).boxed()
    });
}

/// The middleware of routes with `{tenant}`: runs the endpoint at the tenant's home, after the barrier of a login.
#[boxed]
pub async fn route(State(shared): State<Arc<Shared>>, mut request: Request, next: Next) -> Response {
    let Some(relay) = shared.relay.get() else { return next.run(request).await };
    let parameters = request.extract_parts::<RawPathParams>().await.ok();
    let tenant = parameters.iter().flatten().find(|(name, _)| *name == "tenant").map(|(_, tenant)| tenant.to_owned());
    let tenant = request.extensions().get::<Destination>().map(|found| found.0.clone()).or(tenant);
    let peer = request.extensions().get::<ConnectInfo<SocketAddr>>().map(|info| info.0);
    // The endpoint rejects such a request.
    let Some((tenant, peer)) = tenant.zip(peer) else { return next.run(request).await };
    let uri = request.uri().clone();
    let routed = async {
        if request.extensions().get::<Relayed>().is_some() {
            relay.admit(&tenant, false).await?;
            return Ok(next.run(request).await);
        }
        let mut search = relay.search(&tenant, false);
        loop {
            let Route::Remote(home) = search.next().await? else { return Ok(next.run(request).await) };
            if let Some(response) = forward(relay, &home, peer, &mut request).await? {
                return Ok(response);
            }
        }
    };
    Box::pin(routed).await.unwrap_or_else(|e: Error| refuse_request(uri.path(), e))
}

/// Returns the home's response; none if the request can be repeated elsewhere.
async fn forward(
    relay: &Relay,
    home: &RemoteHome,
    peer: SocketAddr,
    request: &mut Request,
) -> Result<Option<Response>> {
    let slot = relay.take_slot()?;
    let (method, uri) = (request.method().to_string(), request.uri().to_string());
    let head = RequestHead { peer, method, uri, headers: encode_headers(request.headers()) };
    let Some(stream) = relay.open(home, SERVICE, to_json(&head)).await else { return Ok(None) };
    let (mut from_home, mut to_home) = tokio::io::split(stream);
    let (mut body_taken, body_sent) = (false, AtomicBool::new(false));
    let exchange = async {
        let reply = read_reply(&mut from_home).await?;
        if !matches!(reply, Reply::SendBody) {
            return read_response(&mut from_home, reply).await;
        }
        body_taken = true;
        let body = std::mem::take(request.body_mut());
        // The home may respond before the end of the body, for example that it is too large.
        let response = async {
            let reply = read_reply(&mut from_home).await?;
            read_response(&mut from_home, reply).await
        };
        tokio::select! {
            response = response => response,
            broken = send_body(&mut to_home, body, &body_sent) => {
                Some((answer(StatusCode::BAD_REQUEST, "08006", &format!("the body broke off: {broken}"), None), false))
            }
        }
    };
    let given_up = async {
        relay.wait_for_loss(home).await;
        tokio::time::sleep(LAST_RESPONSE_TIMEOUT).await;
    };
    let response = tokio::select! {
        biased;
        response = exchange => response,
        () = given_up => None,
    };
    match response {
        None if body_sent.into_inner() => Err(response_lost()),
        None if body_taken => Err(home_lost()),
        Some((head, true)) => {
            let frames = receive_frames(from_home, relay.silence_token(home.node));
            // The home takes the end of the stream for a hang-up.
            let held = (slot, to_home);
            let frames = frames.inspect(move |_| {
                let _held = &held;
            });
            Ok(Some(head.map(|_| Body::new(StreamBody::new(frames)))))
        }
        response => Ok(response.map(|(whole, _)| whole)),
    }
}

/// Streams the body to the home. Returns only if the client's side fails.
async fn send_body(to_home: &mut (impl AsyncWrite + Unpin), body: Body, sent: &AtomicBool) -> axum::Error {
    let mut chunks = body.into_data_stream();
    let sending = async {
        while let Some(chunk) = chunks.next().await {
            let chunk = match chunk {
                Ok(chunk) => chunk,
                Err(e) => return Ok(Some(e)),
            };
            for frame in chunk.chunks(CHUNK_BYTES) {
                write_frame(to_home, frame).await?;
            }
        }
        sent.store(true, Ordering::Relaxed);
        write_frame(to_home, &[]).await.map(|()| None)
    };
    // If the home's side fails, its response or the lack of one gives the reason.
    let Ok(Some(broken)) = sending.await else { return std::future::pending().await };
    broken
}

async fn read_reply(from_home: &mut (impl AsyncRead + Unpin)) -> Option<Reply> {
    serde_json::from_slice(&read_frame(from_home, CHUNK_BYTES).await.ok()??).ok()
}

/// Returns the response, and whether its body has yet to be streamed.
async fn read_response(from_home: &mut (impl AsyncRead + Unpin), reply: Reply) -> Option<(Response, bool)> {
    let (status, headers, body) = match reply {
        Reply::Response { status, headers } => {
            (status, headers, Some(read_frame(from_home, RESPONSE_BYTES_MAX).await.ok()??))
        }
        Reply::Stream { status, headers } => (status, headers, None),
        Reply::SendBody | Reply::NotHome => return None,
    };
    let is_streamed = body.is_none();
    let mut response = Response::new(Body::from(body.unwrap_or_default()));
    *response.status_mut() = StatusCode::from_u16(status).ok()?;
    *response.headers_mut() = decode_headers(headers);
    Some((response, is_streamed))
}

/// At the home: runs one relayed request.
async fn serve(endpoints: Router, header: Bytes, stream: PeerStream, silent: CancellationToken) -> io::Result<()> {
    let head: RequestHead = serde_json::from_slice(&header)?;
    let (from_relay, mut to_relay) = tokio::io::split(stream);
    let from_relay = Arc::new(Mutex::new(from_relay));
    let (wanted, body_wanted) = oneshot::channel();
    let mut request = Request::builder()
        .method(head.method.as_str())
        .uri(head.uri)
        .extension(ConnectInfo(head.peer))
        .extension(Relayed)
        .body(receive_body(from_relay.clone().lock_owned().await, wanted, silent.clone()))
        .map_err(io::Error::other)?;
    *request.headers_mut() = decode_headers(head.headers);
    let is_cancellable = can_drop_handler(request.uri().path());
    let hang_up = async {
        // The body holds the lock until it is read or dropped.
        let closed = async { tokio::io::copy(&mut *from_relay.lock().await, &mut tokio::io::sink()).await };
        silent.run_until_cancelled(closed).await
    };
    tokio::select! {
        biased;
        served = respond(call_endpoint(endpoints, request).boxed(), body_wanted, &mut to_relay, &silent) => served,
        _ = hang_up, if is_cancellable => Ok(()),
    }
}

async fn respond(
    mut running: BoxFuture<'_, Response>,
    mut body_wanted: oneshot::Receiver<()>,
    to_relay: &mut (impl AsyncWrite + Unpin),
    silent: &CancellationToken,
) -> io::Result<()> {
    let (body_read, response) = tokio::select! {
        response = &mut running => (false, response),
        Ok(()) = &mut body_wanted => {
            write_frame(to_relay, &to_json(&Reply::SendBody)).await?;
            (true, running.await)
        }
    };
    let responding = async {
        let code = response.extensions().get::<SqlState>().copied();
        if !body_read && matches!(code, Some(SqlState::CANNOT_CONNECT_NOW | SqlState::ADMIN_SHUTDOWN)) {
            return write_frame(to_relay, &to_json(&Reply::NotHome)).await;
        }
        let (parts, body) = response.into_parts();
        let (status, headers) = (parts.status.as_u16(), encode_headers(&parts.headers));
        if body.size_hint().exact().is_some() {
            let body = axum::body::to_bytes(body, RESPONSE_BYTES_MAX).await.map_err(io::Error::other)?;
            write_frame(to_relay, &to_json(&Reply::Response { status, headers })).await?;
            return write_frame(to_relay, &body).await;
        }
        write_frame(to_relay, &to_json(&Reply::Stream { status, headers })).await?;
        let (mut frames, mut trailers) = (BodyStream::new(body), Headers::new());
        while let Some(frame) = frames.next().await {
            let frame = frame.map_err(io::Error::other)?;
            trailers.extend(frame.trailers_ref().into_iter().flat_map(encode_headers));
            for chunk in frame.into_data().unwrap_or_default().chunks(CHUNK_BYTES) {
                write_frame(to_relay, chunk).await?;
            }
        }
        write_frame(to_relay, &[]).await?;
        write_frame(to_relay, &to_json(&trailers)).await
    };
    silent.run_until_cancelled(responding).await.unwrap_or(Ok(()))
}

/// Calls tower's `Service`, which axum exposes only as a supertrait. A router is always ready.
async fn call_endpoint<S>(mut endpoints: S, request: Request) -> Response
where
    S: ServiceExt<Request, Response = Response, Error = Infallible>,
{
    let Ok(response) = endpoints.call(request).await;
    response
}

/// A body that signals `wanted` when it is first read, and fails if it ends without its end mark.
fn receive_body<R>(from_relay: OwnedMutexGuard<R>, wanted: oneshot::Sender<()>, silent: CancellationToken) -> Body
where
    R: AsyncRead + Send + Unpin + 'static,
{
    let state = (from_relay, Some(wanted), silent);
    Body::from_stream(futures::stream::try_unfold(state, |(mut from_relay, wanted, silent)| async move {
        let _asked = wanted.map(|wanted| wanted.send(()));
        let frame = receive_frame(&mut *from_relay, &silent).await?;
        Ok::<_, io::Error>(frame.map(|frame| (frame, (from_relay, None, silent))))
    }))
}

fn receive_frames(
    from_home: impl AsyncRead + Send + Unpin + 'static,
    silent: CancellationToken,
) -> impl Stream<Item = io::Result<Frame<Bytes>>> + Send {
    futures::stream::try_unfold(Some((from_home, silent)), |state| async move {
        let Some((mut from_home, silent)) = state else { return Ok(None) };
        if let Some(chunk) = receive_frame(&mut from_home, &silent).await? {
            return Ok(Some((Frame::data(chunk), Some((from_home, silent)))));
        }
        let trailers: Headers =
            serde_json::from_slice(&receive_frame(&mut from_home, &silent).await?.unwrap_or_default())?;
        Ok((!trailers.is_empty()).then(|| (Frame::trailers(decode_headers(trailers)), None)))
    })
}

/// The next frame of a body; none for its end mark.
async fn receive_frame(from: &mut (impl AsyncRead + Unpin), silent: &CancellationToken) -> io::Result<Option<Bytes>> {
    let frame = silent.run_until_cancelled(read_frame(from, CHUNK_BYTES)).await;
    let frame = frame.ok_or(io::ErrorKind::TimedOut)??.ok_or(io::ErrorKind::UnexpectedEof)?;
    Ok(Some(frame).filter(|frame| !frame.is_empty()))
}

fn to_json(value: &impl Serialize) -> Bytes {
    serde_json::to_vec(value).expect("these types have no maps").into()
}

fn encode_headers(headers: &HeaderMap) -> Headers {
    headers.iter().map(|(name, value)| (name.as_str().to_owned(), value.as_bytes().to_vec())).collect()
}

fn decode_headers(headers: Headers) -> HeaderMap {
    let decode =
        |(name, value): (String, Vec<u8>)| Some((HeaderName::try_from(name).ok()?, HeaderValue::try_from(value).ok()?));
    headers.into_iter().filter_map(decode).collect()
}
