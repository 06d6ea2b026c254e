//! A request to a route of the API, at its tenant's home.

use std::net::SocketAddr;
use std::sync::Arc;

use axum::RequestPartsExt;
use axum::body::Body;
use axum::extract::{ConnectInfo, RawPathParams, Request};
use axum::http::{HeaderMap, Method, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use percent_encoding::percent_decode_str;
use sightline_macros::boxed;
use sightline_sql::chart;
use sightline_sql::live::RetainedMemory;
use sightline_sql::meter::Size;
use sightline_sql::session::Session;
use sightline_storage::error::{Error, Result, SqlState};
use tokio_util::sync::CancellationToken;

use crate::body::read_body;
use crate::caller::Caller;
use crate::encode::{Format, JsonOptions};
use crate::envelope::{Failure, JSON};
use crate::json::Json;
use crate::observe::inherit;
use crate::params::check_text;
use crate::relay::Destination;
use crate::router::Shared;
use crate::work::{Presentation, Work};
use crate::{idempotency, respond, tasks};

/// The largest JSON body, after decompression.
pub const BODY_BYTES_MAX: usize = 16 << 20;
/// A larger body is parsed on a blocking thread.
const INLINE_BYTES_MAX: usize = 64 << 10;
/// A body is held as bytes, as parsed values and as bound parameters.
const BODY_COPIES: usize = 3;

pub(crate) type Handler = dyn Fn(Call) -> BoxFuture<'static, Result<Response, Failure>> + Send + Sync;

/// A handler with what its route declares.
pub(crate) struct Operation {
    pub handler: Arc<Handler>,
    /// The names that the query string may have; none for any.
    pub arguments: Option<Vec<String>>,
    pub has_body: bool,
}

pub struct Call {
    pub shared: Arc<Shared>,
    pub peer: SocketAddr,
    /// The tenant whose session serves the request.
    pub tenant: String,
    pub method: Method,
    pub uri: Uri,
    pub headers: HeaderMap,
    /// The query string.
    pub arguments: Vec<(String, String)>,
    /// The inflated body, once [`read_json`](Call::read_json) has read it.
    pub body_bytes: Bytes,
    segments: Vec<(String, String)>,
    /// In a mutex only so that a call can be borrowed across an await.
    body: Mutex<Body>,
    body_memory: Option<RetainedMemory>,
    client: Arc<Mutex<Client>>,
}

/// Ends the sessions of a request when its client hangs up.
#[derive(Default)]
struct Client {
    is_gone: bool,
    sessions: Vec<CancellationToken>,
}

/// The server drops a handler's future when the connection closes.
struct HangUpGuard(Option<Arc<Mutex<Client>>>);

impl Drop for HangUpGuard {
    fn drop(&mut self) {
        if let Some(client) = self.0.take() {
            let mut client = client.lock();
            client.is_gone = true;
            client.sessions.iter().for_each(CancellationToken::cancel);
        }
    }
}

impl Operation {
    pub(crate) async fn serve(&self, shared: Arc<Shared>, request: Request) -> Response {
        let call = match self.accept(shared, request).await {
            Ok(call) => call,
            Err(failure) => return failure.into_response(),
        };
        let mut guard = HangUpGuard(Some(call.client.clone()));
        // In a task of its own, so that a hang-up cancels the statement but never drops a commit halfway.
        let outcome = tokio::spawn(inherit((self.handler)(call))).await;
        guard.0 = None;
        outcome.unwrap_or_else(|_| Err(Error::internal("internal error").into())).into_response()
    }

    async fn accept(&self, shared: Arc<Shared>, request: Request) -> Result<Call, Failure> {
        let (mut parts, body) = request.into_parts();
        let segments = parts.extract::<RawPathParams>().await.map_err(|_| Failure::invalid("path", "must be UTF-8"))?;
        let segments = segments.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect::<Vec<_>>();
        let arguments = parse_arguments(parts.uri.query().unwrap_or_default())?;
        for (name, value) in segments.iter().chain(&arguments) {
            check_text(name).and(check_text(value)).map_err(|e| Failure::from(e).with_field(name))?;
        }
        self.check_arguments(&arguments)?;
        let in_path = || segments.iter().find(|(name, _)| name == "tenant").map(|(_, tenant)| tenant.clone());
        let tenant = parts.extensions.remove::<Destination>().map(|found| found.0).or_else(in_path);
        let peer = parts.extensions.get::<ConnectInfo<SocketAddr>>().map(|info| info.0);
        let (tenant, peer) = tenant.zip(peer).ok_or_else(|| Error::internal("a request was not routed"))?;
        Ok(Call {
            shared,
            peer,
            tenant,
            method: parts.method,
            uri: parts.uri,
            headers: parts.headers,
            arguments,
            body_bytes: Bytes::new(),
            segments,
            // A relay notices a hang-up only once the body is read or dropped.
            body: Mutex::new(if self.has_body { body } else { Body::empty() }),
            body_memory: None,
            client: Arc::default(),
        })
    }

    fn check_arguments(&self, arguments: &[(String, String)]) -> Result<(), Failure> {
        let Some(known) = &self.arguments else { return Ok(()) };
        for (n, (name, _)) in arguments.iter().enumerate() {
            if !known.contains(name) {
                let failure = Failure::invalid(name, "is not a parameter of this route");
                return Err(match known.is_empty() {
                    true => failure.with_hint("With this method, it has none."),
                    false => failure.with_hint(format!("Its parameters are: {}.", known.join(", "))),
                });
            }
            if name != "filter" && arguments[..n].iter().any(|(earlier, _)| earlier == name) {
                return Err(Failure::invalid(name, "is given more than once"));
            }
        }
        Ok(())
    }
}

impl Call {
    /// A parameter of the route's path.
    pub fn path(&self, name: &str) -> &str {
        self.segments.iter().find(|(key, _)| key == name).map_or("", |(_, value)| value)
    }

    /// A parameter of the query string.
    pub fn argument(&self, name: &str) -> Option<&str> {
        self.arguments.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    /// The value for one of the words that a parameter accepts.
    pub fn choose<T: Copy>(&self, name: &str, choices: &[(&str, T)]) -> Result<Option<T>, Failure> {
        let Some(given) = self.argument(name) else { return Ok(None) };
        let chosen = choices.iter().find(|(word, _)| *word == given).map(|(_, value)| Some(*value));
        chosen.ok_or_else(|| {
            let words = choices.iter().map(|(word, _)| *word).collect::<Vec<_>>();
            Failure::invalid(name, &format!("must be one of {}", words.join(", ")))
        })
    }

    /// Whether a parameter is `true`.
    pub fn is_set(&self, name: &str) -> Result<bool, Failure> {
        Ok(self.choose(name, &[("true", true), ("false", false)])? == Some(true))
    }

    pub fn caller(&self) -> Result<Caller<'_>> {
        Caller::new(&self.shared, self.peer, &self.tenant, &self.headers)
    }

    /// Authenticates the request, and opens a session for statements. It ends if the client hangs up.
    #[boxed]
    pub async fn open_session(&self) -> Result<Session> {
        Ok(self.adopt(self.caller()?.open_sql_session().await?))
    }

    /// As [`open_session`](Call::open_session), and also for a key whose scope allows no SQL.
    #[boxed]
    pub async fn open_any_session(&self) -> Result<Session> {
        let caller = self.caller()?;
        let verified = caller.authenticate().await?;
        Ok(self.adopt(caller.session(verified).await?))
    }

    /// Opens the session of the role that has signed this request. No other credential counts.
    #[boxed]
    pub async fn open_signed_session(&self, signature: &str, request: &chart::Request) -> Result<Session> {
        let caller = self.caller()?;
        let verified = caller.visit().verify_pass(signature, Some(request))?;
        Ok(self.adopt(caller.session(verified).await?))
    }

    /// Lets the sessions that are open outlive the client's connection.
    pub(crate) fn detach_sessions(&self) {
        self.client.lock().sessions.clear();
    }

    fn adopt(&self, mut session: Session) -> Session {
        // The request has arrived as a whole, so one read barrier covers all of its statements.
        session.note_input(0);
        let mut client = self.client.lock();
        client.sessions.push(session.end_token().clone());
        if client.is_gone {
            session.end_token().cancel();
        }
        session
    }

    pub fn take_body(&mut self) -> Body {
        std::mem::take(self.body.get_mut())
    }

    /// Reads the body within the session's memory limit and quotas. An empty body is an empty object.
    pub fn read_json(&mut self, session: &Session) -> impl Future<Output = Result<Json, Failure>> + Send + use<'_> {
        let (memory, meter, end) = (session.retain_memory(), session.meter().clone(), session.end_token().clone());
        async move {
            let admit = |bytes: usize| {
                meter.check_size(Size::Request, &|| bytes as u64)?;
                memory.resize(BODY_COPIES * bytes)
            };
            let body = self.take_body();
            let reading = end.run_until_cancelled(read_body(&self.headers, body, BODY_BYTES_MAX, admit));
            let ended = || Error::new(SqlState::ADMIN_SHUTDOWN, "the session ended before the body arrived");
            let bytes = reading.await.ok_or_else(ended)??;
            (self.body_bytes, self.body_memory) = (bytes.clone(), Some(memory));
            if bytes.is_empty() {
                return Ok(Json::Object(Vec::new()));
            }
            self.check_content_type()?;
            let parsed = match bytes.len() <= INLINE_BYTES_MAX {
                true => parse_body(&bytes),
                false => tokio::task::spawn_blocking(move || parse_body(&bytes))
                    .await
                    .unwrap_or_else(|e| Err(Error::internal(format!("parsing a body ended early: {e}")))),
            };
            parsed.map_err(|e| Failure::from(e).with_field("body"))
        }
    }

    /// A form on another site cannot send this type without the browser asking first.
    fn check_content_type(&self) -> Result<(), Failure> {
        let given = self.headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok()?.split(';').next());
        if given.is_some_and(|given| given.trim().eq_ignore_ascii_case(JSON)) {
            return Ok(());
        }
        Err(Failure::invalid("Content-Type", "must be application/json")
            .with_status(StatusCode::UNSUPPORTED_MEDIA_TYPE))
    }

    /// The presentation that `Accept` and the parameters `format`, `numbers` and `shape` ask for.
    pub fn present(&self) -> Result<Presentation, Failure> {
        let accept = self.headers.get(header::ACCEPT).and_then(|value| value.to_str().ok());
        let format = match (self.choose("format", &Format::NAMED)?, accept.filter(|accept| !accept.is_empty())) {
            (Some(format), _) => format,
            (None, None) => Format::Json,
            (None, Some(accept)) => Format::negotiate(accept).ok_or_else(|| {
                let types = Format::NAMED.map(|(_, format)| format.media_type()).join(", ");
                Failure::invalid("Accept", &format!("must allow one of {types}"))
                    .with_status(StatusCode::NOT_ACCEPTABLE)
            })?,
        };
        let json = JsonOptions {
            numbers_as_strings: self.choose("numbers", &[("number", false), ("string", true)])? == Some(true),
            arrays: self.choose("shape", &[("object", false), ("array", true)])? == Some(true),
        };
        Ok(Presentation { format, json, ..Presentation::default() })
    }

    /// Runs the request's statements as one transaction, and sends the result. Headers can make that a task, or idempotent.
    #[boxed]
    pub async fn respond(self, mut session: Session, work: Work) -> Result<Response, Failure> {
        let is_task = tasks::is_preferred(&self.headers);
        match idempotency::claim_key(&self, &mut session, &work, is_task).await? {
            claim if is_task => Box::pin(tasks::start_task(self, session, work, claim)).await,
            Some(claim) => Box::pin(idempotency::run_once(session, work, claim)).await,
            None => Box::pin(respond::run_work(session, work)).await,
        }
    }
}

/// Refuses invalid UTF-8: with a replacement character, a filter would select other rows than were meant.
fn parse_arguments(query: &str) -> Result<Vec<(String, String)>, Failure> {
    if let Some(pair) = query.split('&').find(|pair| percent_decode_str(pair).decode_utf8().is_err()) {
        let error = Error::new(SqlState::CHARACTER_NOT_IN_REPERTOIRE, "the query string is not UTF-8");
        let name = percent_decode_str(pair.split_once('=').map_or(pair, |(name, _)| name)).decode_utf8_lossy();
        return Err(Failure::from(error).with_field(name).with_hint("Write a percent sign as %25."));
    }
    Ok(url::form_urlencoded::parse(query.as_bytes()).into_owned().collect())
}

fn parse_body(bytes: &[u8]) -> Result<Json> {
    let invalid = |_| Error::new(SqlState::CHARACTER_NOT_IN_REPERTOIRE, "the body is not UTF-8");
    Json::parse(std::str::from_utf8(bytes).map_err(invalid)?.trim_start_matches('\u{feff}'))
}
