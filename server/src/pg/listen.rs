//! Accepts connections and owns their tasks.

use std::net::SocketAddr;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use sightline_macros::boxed;
use sightline_replication::peer::PeerStream;
use sightline_server_core::authenticate::Door;
use sightline_server_core::logging;
use sightline_server_core::metrics::Statements;
use sightline_server_core::relay::Relay;
use sightline_sql::database::Database;
use sightline_storage::cluster::NodeId;
use sightline_storage::error::Result;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Handle;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;
use tracing::{Instrument, debug, info, warn};

use super::connection::Connection;
use super::error::after_panic;
use super::relay::{Login, SERVICE};
use super::startup;
use super::startup::{Client, Host};

/// How long connections have to say good-bye after running statements have had their time.
const STOP_TIMEOUT: Duration = Duration::from_secs(8);
/// How long no connection is accepted when the system has no more file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// How the listener treats clients.
#[derive(Clone)]
pub struct PgOptions {
    /// Who may come in.
    pub door: Door,
    /// None: clients that ask for encryption are told that there is none.
    pub tls: Option<TlsAcceptor>,
    /// What `statement_timeout` is until a client sets it; None is off.
    pub statement_timeout: Option<Duration>,
    /// And `log_min_duration_statement`; None is off.
    pub log_min_duration_statement: Option<Duration>,
    /// How long a client has to log in.
    pub authentication_timeout: Duration,
    /// Where statements are counted.
    pub statements: Arc<Statements>,
}

impl PgOptions {
    /// The settings that sessions begin with, unless their tenant, role or client says otherwise.
    pub fn defaults(&self) -> Vec<(String, String)> {
        let times = [
            ("statement_timeout", self.statement_timeout),
            ("log_min_duration_statement", self.log_min_duration_statement),
        ];
        times.into_iter().filter_map(|(name, time)| Some((name.to_string(), time?.as_millis().to_string()))).collect()
    }
}

/// The options that can change while the listener runs. A connection has those of the moment when it was accepted.
#[derive(Clone)]
pub(crate) struct LoginOptions {
    pub tls: Option<TlsAcceptor>,
    pub require_tls: bool,
    pub timeout: Duration,
}

/// Serves clients until `stop`; then idle connections end with 57P01, running statements have five seconds more.
///
/// # Errors
/// None so far: what fails fails for one connection.
#[boxed]
pub async fn serve(
    listener: TcpListener,
    database: Arc<Database>,
    stop: CancellationToken,
    options: PgOptions,
) -> Result<()> {
    let logins = LoginOptions { tls: options.tls.clone(), require_tls: false, timeout: options.authentication_timeout };
    serve_with(listener, database, stop, options, None, watch::channel(logins).1).await
}

/// As [`serve`]. With a relay it also passes clients to other nodes, and serves those that they pass here.
pub(crate) async fn serve_with(
    listener: TcpListener,
    database: Arc<Database>,
    stop: CancellationToken,
    options: PgOptions,
    relay: Option<Arc<Relay>>,
    logins: watch::Receiver<LoginOptions>,
) -> Result<()> {
    let (sender, mut relayed) = mpsc::unbounded_channel();
    if let Some(relay) = &relay {
        relay.peers().serve_streams(SERVICE, Handle::current(), move |node, header, stream| {
            // Once the listener has stopped the stream is closed, and its relay looks for another home.
            drop(Login::decode(&header).map(|login| sender.send((node, login, stream))));
            std::future::ready(()).boxed()
        });
    }
    let build_host = || {
        let LoginOptions { tls, require_tls, timeout } = logins.borrow().clone();
        let options = PgOptions { tls, authentication_timeout: timeout, ..options.clone() };
        Host { database: Arc::clone(&database), options, relay: relay.clone(), require_tls }
    };
    let mut tasks = JoinSet::new();
    loop {
        tokio::select! {
            () = stop.cancelled() => break,
            Some(_) = tasks.join_next(), if !tasks.is_empty() => {}
            Some((node, login, stream)) = relayed.recv() => {
                let span = logging::connection_span(login.peer);
                tasks.spawn(serve_relayed(node, login, stream, build_host(), stop.child_token()).instrument(span));
            }
            accepted = listener.accept() => match accepted {
                Ok((socket, peer)) => {
                    // A token of its own: who waits for one takes its lock.
                    let client = serve_client(socket, peer, build_host(), stop.child_token());
                    tasks.spawn(client.instrument(logging::connection_span(peer)));
                }
                Err(e) => {
                    warn!("cannot accept a connection: {e}");
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                }
            },
        }
    }
    drop((listener, relayed));
    let all = async { while tasks.join_next().await.is_some() {} };
    if tokio::time::timeout(STOP_TIMEOUT, all).await.is_err() {
        warn!(connections = tasks.len(), "connections did not end in time and are closed");
        tasks.shutdown().await;
    }
    Ok(())
}

/// One connection from its first byte to its last.
async fn serve_client(socket: TcpStream, peer: SocketAddr, host: Host, stop: CancellationToken) {
    if let Err(e) = socket.set_nodelay(true) {
        debug!("cannot set TCP_NODELAY: {e}");
    }
    // A client whose machine vanished would else keep its place for ever.
    if let Err(e) = socket2::SockRef::from(&socket).set_keepalive(true) {
        debug!("cannot set SO_KEEPALIVE: {e}");
    }
    let login = Box::pin(startup::log_in(socket, peer, &host, stop.clone()));
    match wait_for_login(login, &host, &stop).await {
        Some(Client::Local(connection)) => run(connection).await,
        Some(Client::Relayed(tunnel, reader, writer)) => Box::pin(tunnel.run(reader, writer, stop)).await,
        None => {}
    }
}

/// One connection that another node relays here.
async fn serve_relayed(node: NodeId, login: Login, stream: PeerStream, host: Host, stop: CancellationToken) {
    let Some(relay) = &host.relay else { return };
    let login = Box::pin(startup::log_in_relayed(stream, login, &host, relay, stop.clone()));
    let Some(Client::Local(connection)) = wait_for_login(login, &host, &stop).await else { return };
    let pid = connection.link.pid;
    let mut running = Box::pin(run(connection));
    // A node that is cut off closes no socket, so its sessions would keep their locks.
    if relay.silence_token(node).run_until_cancelled(&mut running).await.is_none() {
        info!(%node, "ending a session, because the node that relays it is silent");
        host.database.terminate_backend(pid);
        running.await;
    }
}

async fn wait_for_login(
    login: impl Future<Output = std::io::Result<Option<Client>>>,
    host: &Host,
    stop: &CancellationToken,
) -> Option<Client> {
    match stop.run_until_cancelled(tokio::time::timeout(host.options.authentication_timeout, login)).await? {
        Ok(Ok(client)) => return client,
        Ok(Err(e)) => debug!("login failed: {e}"),
        Err(_) => debug!("login took too long"),
    }
    None
}

/// Runs a logged-in connection; a panic ends it alone.
async fn run(mut connection: Box<Connection>) {
    let ended = AssertUnwindSafe(connection.run()).catch_unwind().await;
    match ended {
        Ok(Ok(())) => debug!("connection closed"),
        Ok(Err(e)) => debug!("connection lost: {e}"),
        Err(_) => connection.bid_farewell(&after_panic()).await,
    }
    connection.disconnect().await;
}
