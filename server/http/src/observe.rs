//! The middleware that gives each HTTP request an id, a log span and a trace span, and measures it.

mod route;

use std::fmt;
use std::sync::Arc;
use std::task::Poll;

use axum::body::{Body, HttpBody};
use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method};
use axum::middleware::Next;
use axum::response::Response;
use futures::StreamExt;
use http_body_util::{BodyStream, StreamBody};
use sightline_macros::boxed;
use sightline_server_core::logging;
use sightline_server_core::metrics::requests::RequestClass;
use sightline_sql::trace::{Origin, Span, TraceContext};
use sightline_storage::error::SqlState;
use tokio::time::Instant;
use tracing::{Instrument, debug, info};

use self::route::find_route;
use crate::interface::find_hidden_failure;
use crate::router::Shared;

const REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");
const TRACEPARENT: HeaderName = HeaderName::from_static("traceparent");
const ID_BYTES_MAX: usize = 64;
/// The status of a request whose client left before the response, as nginx reports it.
const CLIENT_CLOSED: u16 = 499;
/// Monitors poll these, so they start no trace and their failures are not logged.
const POLLED_ROUTES: [&str; 3] = ["/health", "/ready", "/metrics"];
const METHODS: [&str; 7] = ["GET", "POST", "PUT", "PATCH", "DELETE", "HEAD", "OPTIONS"];

/// The id of an HTTP request, also available as a request extension.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestId(pub Arc<str>);

impl RequestId {
    /// The id of the request that this task serves, or a new one if it serves none.
    pub fn current() -> RequestId {
        Origin::current().request_id.map_or_else(RequestId::generate, RequestId)
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }

    fn generate() -> RequestId {
        RequestId(uuid::Uuid::new_v4().to_string().into())
    }

    /// The client's id, if it is safe to log.
    fn read(headers: &HeaderMap) -> Option<RequestId> {
        let id = headers.get(REQUEST_ID)?.to_str().ok()?;
        let is_plain = id.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.:".contains(&byte));
        (is_plain && (1..=ID_BYTES_MAX).contains(&id.len())).then(|| RequestId(id.into()))
    }
}

impl fmt::Display for RequestId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Keeps the current request's id, trace and log span for work that runs in another task.
pub fn inherit<F: Future>(work: F) -> impl Future<Output = F::Output> {
    Origin::current().scope(work.in_current_span())
}

/// The outermost middleware of the listener.
#[boxed]
pub async fn observe(State(shared): State<Arc<Shared>>, request: Request, next: Next) -> Response {
    serve(shared, request, next, false).await
}

/// The same at a tenant's home, for a request that another node has counted and sampled.
pub(crate) async fn observe_relayed(State(shared): State<Arc<Shared>>, request: Request, next: Next) -> Response {
    serve(shared, request, next, true).await
}

async fn serve(shared: Arc<Shared>, mut request: Request, next: Next, is_relayed: bool) -> Response {
    let id = RequestId::read(request.headers()).unwrap_or_else(RequestId::generate);
    let parent = request.headers().get(TRACEPARENT).and_then(|value| TraceContext::parse(value.to_str().ok()?));
    let mut observation = Observation::start(shared, &request, &id, parent, is_relayed);
    let own = observation.span.context();

    // A relay forwards headers, not extensions.
    let header = HeaderValue::from_str(id.as_str()).expect("an id is printable ASCII");
    request.headers_mut().insert(REQUEST_ID, header.clone());
    if let Some(value) = own.and_then(|context| HeaderValue::try_from(context.to_string()).ok()) {
        request.headers_mut().insert(TRACEPARENT, value);
    }
    request.extensions_mut().insert(id.clone());

    let origin = Origin { request_id: Some(id.0), trace: own.or(parent) };
    let mut response = origin.scope(next.run(request)).instrument(observation.log_span.clone()).await;
    response.headers_mut().insert(REQUEST_ID, header);
    let failure = find_hidden_failure(response.headers());
    observation.class.status = failure.map_or(response.status(), |(status, _)| status).as_u16();
    observation.code = failure.map(|(_, code)| code).or(response.extensions().get().copied());
    if response.body().size_hint().exact().is_some() {
        return response;
    }
    response.map(|body| observation.follow(body))
}

/// Reports a request when it is dropped, which also happens if the client disconnects.
struct Observation {
    shared: Arc<Shared>,
    class: RequestClass,
    code: Option<SqlState>,
    is_relayed: bool,
    started: Instant,
    span: Span,
    log_span: tracing::Span,
}

impl Observation {
    fn start(
        shared: Arc<Shared>,
        request: &Request,
        id: &RequestId,
        parent: Option<TraceContext>,
        is_relayed: bool,
    ) -> Observation {
        let (route, tenant) = find_route(request.uri().path());
        let class = RequestClass { route, method: label_method(request.method()), status: CLIENT_CLOSED };
        let database = shared.database.get();
        let mut span = match database {
            Some(database) if is_relayed || POLLED_ROUTES.contains(&route) => {
                database.tracer.start_child("request", parent)
            }
            Some(database) => database.tracer.start_entry("request", parent),
            None => Span::default(),
        };
        span.add_text("http.request.method", class.method);
        span.add_text("http.route", route);
        span.add_text("sightline.request_id", id.as_str());
        let log_span = logging::request_span(id.as_str(), span.context().or(parent));
        // A name that is no tenant's is arbitrary text.
        if let Some((database, tenant)) = database.zip(tenant.map(decode_segment))
            && database.engine.meta().tenants.contains_key(&tenant)
        {
            span.add_text("db.namespace", &tenant);
            log_span.record("tenant", &tenant);
        }
        Observation { shared, class, code: None, is_relayed, started: Instant::now(), span, log_span }
    }

    /// Extends the observation to the end of a streamed body.
    fn follow(self, body: Body) -> Body {
        let (mut chunks, mut observation) = (BodyStream::new(body), Some(self));
        Body::new(StreamBody::new(futures::stream::poll_fn(move |context| {
            let next = chunks.poll_next_unpin(context);
            if let Poll::Ready(None | Some(Err(_))) = next
                && let Some(mut observation) = observation.take()
                && matches!(next, Poll::Ready(Some(_)))
            {
                observation.span.fail(None);
            }
            next
        })))
    }
}

impl Drop for Observation {
    fn drop(&mut self) {
        let (RequestClass { route, method, status }, duration) = (self.class, self.started.elapsed());
        self.span.add_integer("http.response.status_code", status.into());
        if status >= 500 {
            self.span.fail(self.code);
        }
        // The node that the client is connected to counts the request.
        if !self.is_relayed {
            self.shared.statements.requests.record(self.class, duration);
        }
        let (code, duration_ms) = (self.code.as_ref().map(SqlState::as_str), duration.as_secs_f64() * 1e3);
        let _entered = self.log_span.enter();
        if status >= 400 && !POLLED_ROUTES.contains(&route) {
            info!(method, route, status, code, duration_ms, "request failed");
        } else {
            debug!(method, route, status, duration_ms, "request ended");
        }
    }
}

/// A client can send any word as a method.
fn label_method(method: &Method) -> &'static str {
    METHODS.into_iter().find(|known| *known == method.as_str()).unwrap_or("_OTHER")
}

fn decode_segment(segment: &str) -> String {
    percent_encoding::percent_decode_str(segment).decode_utf8_lossy().into_owned()
}
