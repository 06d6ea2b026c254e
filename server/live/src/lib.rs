//! The WebSocket at `/ws/{tenant}`: subscriptions whose results follow the data, and queries for an editor.
//!
//! A client logs in with its first message (`login`), at the tenant's home (`relay`). Then `connection` reads its requests and
//! passes them to `editor` or `subscriptions`. Each of those has a task and a session of its own, so that an editor's
//! transaction neither delays a subscription nor shows in it.

mod connection;
mod editor;
mod link;
mod login;
mod protocol;
pub mod relay;
mod results;
mod shared;
mod socket;
mod source;
mod subscriptions;

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use axum::extract::rejection::PathRejection;
use axum::extract::ws::rejection::WebSocketUpgradeRejection;
use axum::extract::ws::{Message, WebSocketUpgrade};
use axum::extract::{ConnectInfo, Path, State};
use axum::http::{HeaderMap, Method, Uri};
use axum::response::Response;
use futures::StreamExt;
use parking_lot::Mutex;
use sightline_macros::boxed;
use sightline_server_core::config::Config;
use sightline_server_core::logging;
use sightline_server_core::relay::{Relay, Route};
use sightline_server_http::caller::find_open;
use sightline_server_http::error::refused;
use sightline_server_http::interface::Interface;
use sightline_server_http::route::Route as ApiRoute;
use sightline_server_http::router::Shared;
use sightline_sql::live::LiveQueries;
use sightline_storage::error::{Error, Result, SqlState};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{Instrument, debug, warn};

use self::connection::Connection;
use self::login::Client;
use self::protocol::{MESSAGE_BYTES_MAX, Request, parse_request};
use self::relay::{Tunnel, is_not_home};
use self::socket::Socket;

pub const INTERFACE: Interface = Interface::new(routes);

/// Sockets that have not logged in yet. No connection limit counts them.
const LOGINS_MAX: usize = 256;
/// The library's default is 128 KiB for every socket.
const BUFFER_BYTES: usize = 8 << 10;
/// How long a stop waits for the sockets to close.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);

/// What the sockets of a node share.
struct Sockets {
    options: Mutex<Option<Options>>,
    logins: Arc<Semaphore>,
    audiences: Arc<shared::Audiences>,
    stop: CancellationToken,
}

#[derive(Clone, Copy)]
struct Options {
    /// `websocket_timeout`.
    timeout: Duration,
    authentication_timeout: Duration,
}

impl Default for Sockets {
    fn default() -> Sockets {
        Sockets {
            options: Mutex::default(),
            logins: Arc::new(Semaphore::new(LOGINS_MAX)),
            audiences: Arc::default(),
            stop: CancellationToken::new(),
        }
    }
}

/// Must be called before clients are let in. A later call applies to new sockets.
pub fn configure(shared: &Shared, config: &Config) {
    let (timeout, authentication_timeout) = (config.websocket_timeout, config.authentication_timeout);
    *Sockets::of(shared).options.lock() = Some(Options { timeout, authentication_timeout });
}

impl Sockets {
    fn of(shared: &Shared) -> &Sockets {
        shared.live.get_or_default()
    }

    fn options(&self) -> Options {
        self.options.lock().expect("a socket opens only after the configuration")
    }
}

/// Closes all sockets, and waits until their statements have ended.
#[boxed]
pub async fn stop(shared: &Shared) {
    Sockets::of(shared).stop.cancel();
    let Some(database) = shared.database.get() else { return };
    let closed = async {
        while database.extension::<LiveQueries>().sockets.load(Ordering::SeqCst) > 0 {
            sleep(Duration::from_millis(10)).await;
        }
    };
    if timeout(STOP_TIMEOUT, closed).await.is_err() {
        warn!("WebSocket connections did not close in time");
    }
}

/// Counts a socket until it is dropped.
struct OpenSocket(Arc<LiveQueries>);

impl OpenSocket {
    /// # Errors
    /// 57P03 while the node starts or stops.
    fn new(shared: &Shared) -> Result<OpenSocket> {
        let open = OpenSocket(find_open(shared)?.0.share_extension());
        open.0.sockets.fetch_add(1, Ordering::SeqCst);
        if Sockets::of(shared).stop.is_cancelled() {
            return Err(Error::new(SqlState::CANNOT_CONNECT_NOW, "the database system is shutting down"));
        }
        Ok(open)
    }
}

impl Drop for OpenSocket {
    fn drop(&mut self) {
        self.0.sockets.fetch_sub(1, Ordering::SeqCst);
    }
}

fn shutdown() -> Error {
    Error::new(SqlState::ADMIN_SHUTDOWN, "terminating connection due to administrator command")
}

/// The route. The node that receives it holds the WebSocket, so the request itself is not relayed.
fn routes() -> Vec<ApiRoute> {
    let route = ApiRoute::plain(Method::GET, "/ws/{tenant}", "openWebSocket", "Open a WebSocket", upgrade)
        .wrap(|service, _| service)
        .tag("Live results")
        .describe("Subscribes to queries, endpoints and charts, and runs statements. The first message logs in.")
        .response(101, "The connection is a WebSocket from now on.", None)
        .public();
    vec![route]
}

async fn upgrade(
    State(shared): State<Arc<Shared>>,
    ConnectInfo(peer): ConnectInfo<SocketAddr>,
    tenant: Result<Path<String>, PathRejection>,
    uri: Uri,
    headers: HeaderMap,
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
) -> Response {
    let accept = || {
        let invalid = |message: String| Error::new(SqlState::INVALID_PARAMETER_VALUE, message);
        if uri.query().is_some() {
            return Err(invalid("the address of a WebSocket takes no parameters".to_string())
                .hint("Send the credential in the first message."));
        }
        let Path(tenant) = tenant.map_err(|e| invalid(e.body_text()))?;
        let upgrade = upgrade.map_err(|e| invalid(format!("not a WebSocket handshake: {}", e.body_text())))?;
        let open = OpenSocket::new(&shared)?;
        let permit = Arc::clone(&Sockets::of(&shared).logins).try_acquire_owned().map_err(|_| {
            Error::new(SqlState::TOO_MANY_CONNECTIONS, "too many WebSocket connections are waiting to log in")
        })?;
        let client = Client::new(peer, tenant, &headers);
        let upgrade = upgrade.max_message_size(MESSAGE_BYTES_MAX).max_frame_size(MESSAGE_BYTES_MAX);
        Ok(upgrade.read_buffer_size(BUFFER_BYTES).write_buffer_size(BUFFER_BYTES).on_upgrade(move |socket| {
            let serving = async move {
                Box::pin(serve(&shared, client, Socket::new(socket), permit)).await;
                drop(open);
            };
            serving.instrument(logging::connection_span(peer))
        }))
    };
    accept().unwrap_or_else(|e: Error| refused(&e))
}

/// Where a login has led.
enum Admitted<'a> {
    Local(Box<Connection>),
    Relayed(&'a Relay, Box<Tunnel>, OwnedSemaphorePermit),
}

async fn serve(shared: &Arc<Shared>, mut client: Client, mut socket: Socket, permit: OwnedSemaphorePermit) {
    let logging_in = async {
        let first =
            timeout(Sockets::of(shared).options().authentication_timeout, read_first_request(&mut socket)).await;
        let late = |_| Error::new(SqlState::INVALID_AUTHORIZATION, "no \"auth\" message has arrived in time");
        let Some(Request::Auth(auth)) = first.map_err(late)?? else {
            return Err(Error::new(SqlState::INVALID_AUTHORIZATION, "the first message must be of type \"auth\""));
        };
        client.present(auth)?;
        admit(shared, &client).await
    };
    let admitted = Sockets::of(shared).stop.run_until_cancelled(Box::pin(logging_in)).await;
    match admitted.unwrap_or_else(|| Err(shutdown())) {
        Ok(Admitted::Local(connection)) => {
            drop((permit, client));
            Box::pin(connection.serve(socket)).await;
        }
        Ok(Admitted::Relayed(relay, tunnel, _slot)) => {
            drop((permit, client));
            Box::pin(tunnel.serve(shared, relay, socket)).await;
        }
        Err(e) => {
            debug!(code = e.code().as_str(), "a WebSocket login was refused");
            socket.close(Some(e)).await;
        }
    }
}

/// None if the first message is not text.
async fn read_first_request(socket: &mut Socket) -> Result<Option<Request>> {
    loop {
        match socket.input.next().await.transpose()? {
            Some(Message::Ping(_) | Message::Pong(_)) => {}
            Some(Message::Text(text)) => return parse_request(&text).map(Some).map_err(|invalid| invalid.error),
            Some(Message::Binary(_) | Message::Close(_)) | None => return Ok(None),
        }
    }
}

/// Logs in at the tenant's home.
async fn admit<'a>(shared: &'a Arc<Shared>, client: &Client) -> Result<Admitted<'a>> {
    let open_here = || async { Connection::open(shared, client).await.map(|opened| Admitted::Local(Box::new(opened))) };
    let Some(relay) = shared.relay.get() else { return open_here().await };
    let mut search = relay.search(&client.tenant, client.wants_replica());
    loop {
        match search.next().await? {
            Route::Local => match open_here().await {
                Err(e) if is_not_home(&e) => {}
                opened => return opened,
            },
            Route::Remote(home) => {
                let slot = relay.take_slot()?;
                if let Some(tunnel) = Tunnel::open(relay, home, client).await {
                    return Ok(Admitted::Relayed(relay, Box::new(tunnel), slot));
                }
            }
        }
    }
}
