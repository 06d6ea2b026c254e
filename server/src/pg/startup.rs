//! From the first byte to ReadyForQuery: encrypts, asks for the password, negotiates the protocol's version, cancels a statement of
//! another connection, or opens a session, here or at the home of its database.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use bytes::{Buf, Bytes};
use pgwire::messages::ProtocolVersion;
use pgwire::messages::startup::{
    Authentication, BackendKeyData, GssEncRequest, ParameterStatus, SecretKey, SslRequest,
};
use sightline_replication::peer::PeerStream;
use sightline_server_core::authenticate::visit::{Verified, Visit};
use sightline_server_core::logging;
use sightline_server_core::relay::{Relay, Route};
use sightline_sql::database::Database;
use sightline_sql::login::LoginAction;
use sightline_sql::parser::cut_name;
use sightline_sql::session::{Session, Startup};
use sightline_storage::error::{Error, Result, SqlState};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_util::sync::CancellationToken;
use tracing::{debug, info};

use super::connection::{Connection, Link};
use super::error::{Severity, response};
use super::listen::PgOptions;
use super::relay::{Attempt, Login, Tunnel};
use super::startup_packet::{ENCRYPTION_REQUESTS_MAX, first_packet, negotiate, options, parse};
use super::wire::{Reader, Writer};
use super::{relay, sasl};

/// The code of CancelRequest, which stands where a version would.
const CANCEL_REQUEST: i32 = 80_877_102;

/// What a listener's connections share.
#[derive(Clone)]
pub(super) struct Host {
    pub database: Arc<Database>,
    pub options: PgOptions,
    /// None without peers.
    pub relay: Option<Arc<Relay>>,
    pub require_tls: bool,
}

/// A client that has logged in.
pub(super) enum Client {
    Local(Box<Connection>),
    Relayed(Box<Tunnel>, Reader, Writer),
}

/// Where a login has led.
enum Admitted {
    Session(Box<Session>, ProtocolVersion),
    Tunnel(Box<Tunnel>),
    /// The home has refused it.
    Nowhere,
}

/// Reads until login succeeds; none if there is nothing to serve.
///
/// # Errors
/// Those of the socket.
pub(super) async fn log_in(
    socket: TcpStream,
    peer: SocketAddr,
    host: &Host,
    stop: CancellationToken,
) -> io::Result<Option<Client>> {
    let Some((mut reader, mut writer, has_tls)) = encrypted(socket, &host.options).await? else { return Ok(None) };
    let Some(packet) = first_packet(&mut reader, &mut writer).await? else { return Ok(None) };
    if (&packet[..4]).get_i32() == CANCEL_REQUEST {
        if packet.len() > 8 {
            cancel(host, (&packet[4..8]).get_i32(), &packet[8..]).await;
        }
        writer.close().await;
        return Ok(None);
    }
    if !has_tls && let Err(e) = check_plain_login(&packet, peer, host) {
        return finish(reader, writer, Err(e), host, stop, false).await;
    }
    let login = Login { peer, authenticated: false, packet };
    let admitted = Box::pin(admit(&mut reader, &mut writer, login, host)).await;
    finish(reader, writer, admitted, host, stop, false).await
}

/// Refuses a connection without TLS if the server requires it, or if the client is about to send a token in clear text.
fn check_plain_login(packet: &[u8], peer: SocketAddr, host: &Host) -> Result<()> {
    let startup = session_startup(parse(packet)?.parameters, peer)?;
    let message = match startup.parameters.iter().any(asks_for_token) {
        true => "authentication by token requires TLS",
        false if host.require_tls => "this server requires TLS",
        false => return Ok(()),
    };
    Err(Error::new(SqlState::INVALID_AUTHORIZATION, message).hint("Connect with sslmode=verify-full."))
}

/// Logs in a client that another node relays.
///
/// # Errors
/// Those of the socket.
pub(super) async fn log_in_relayed(
    stream: PeerStream,
    mut login: Login,
    host: &Host,
    relay: &Relay,
    stop: CancellationToken,
) -> io::Result<Option<Client>> {
    let (read, write) = tokio::io::split(stream);
    let (mut reader, mut writer) = (Reader::new(read, &[]), Writer::new(write));
    let admitting = async {
        let (startup, version) = read_packet(&mut writer, &login, host)?;
        // The relay has negotiated the version.
        writer.buffer.clear();
        relay.admit(&startup.database, startup.wants_replica()).await?;
        open(&mut reader, &mut writer, &mut login, host, startup, version).await
    };
    let admitted = Box::pin(admitting).await;
    finish(reader, writer, admitted, host, stop, true).await
}

async fn cancel(host: &Host, pid: i32, secret: &[u8]) {
    match host.relay.as_ref().zip(host.database.node_of_pid(pid)) {
        Some((relay, node)) => relay.forward_cancel(node, pid, secret).await,
        None => host.database.cancel(pid, secret),
    }
}

/// Sends the result of a login.
async fn finish(
    reader: Reader,
    mut writer: Writer,
    admitted: Result<Admitted>,
    host: &Host,
    stop: CancellationToken,
    relayed: bool,
) -> io::Result<Option<Client>> {
    match admitted {
        Ok(Admitted::Session(session, version)) => {
            let (pid, secret) = session.cancel_key();
            logging::record_connection(pid);
            logging::record_tenant(&session.identity().tenant_name);
            info!(role = session.identity().role_name, tenant = session.identity().tenant_name, "logged in");
            greet(&mut writer, &session, version)?;
            let counters = host.options.statements.of(session.identity().tenant);
            let ended = session.end_token().clone();
            writer.ended = ended.clone();
            let link = Link { database: Arc::clone(&host.database), pid, secret, stop, ended, relayed };
            let mut connection = Box::new(Connection::new(reader, writer, *session, link, counters));
            connection.ready().await?;
            return Ok(Some(Client::Local(connection)));
        }
        Ok(Admitted::Tunnel(tunnel)) => return Ok(Some(Client::Relayed(tunnel, reader, writer))),
        Ok(Admitted::Nowhere) => {}
        Err(e) => {
            debug!(code = e.code().as_str(), "refused: {}", e.message());
            writer.message(&response(&e, Severity::Fatal))?;
        }
    }
    writer.flush().await?;
    writer.close().await;
    Ok(None)
}

/// Gives the client the encryption that it asks for, if we have it, and returns whether it has TLS; none if it left.
///
/// Exactly one packet is read before an encrypted connection begins: what somebody slipped in behind it is part of the
/// handshake then, which fails (CVE-2021-23214).
async fn encrypted(mut socket: TcpStream, options: &PgOptions) -> io::Result<Option<(Reader, Writer, bool)>> {
    for _ in 0..ENCRYPTION_REQUESTS_MAX {
        let mut head = [0; 8];
        match socket.read_exact(&mut head).await {
            Ok(_) => {}
            Err(e) if e.kind() == io::ErrorKind::UnexpectedEof => return Ok(None),
            Err(e) => return Err(e),
        }
        match ((&head[..4]).get_u32(), (&head[4..]).get_i32(), &options.tls) {
            (8, SslRequest::BODY_MAGIC_NUMBER, Some(tls)) => {
                socket.write_all(b"S").await?;
                let (read, write) = tokio::io::split(tls.accept(socket).await?);
                return Ok(Some((Reader::new(read, &[]), Writer::new(write), true)));
            }
            (8, SslRequest::BODY_MAGIC_NUMBER | GssEncRequest::BODY_MAGIC_NUMBER, _) => socket.write_all(b"N").await?,
            _ => {
                let (read, write) = socket.into_split();
                return Ok(Some((Reader::new(read, &head), Writer::new(write), false)));
            }
        }
    }
    Ok(None)
}

/// Parses the startup packet and negotiates the version.
fn read_packet(writer: &mut Writer, login: &Login, host: &Host) -> Result<(Startup, ProtocolVersion)> {
    let hello = parse(&login.packet)?;
    let version = negotiate(writer, &hello)?;
    let mut startup = session_startup(hello.parameters, login.peer)?;
    startup.defaults.extend(host.options.defaults());
    Ok((startup, version))
}

/// Opens the session that the packet asks for, at the home of its database.
async fn admit(reader: &mut Reader, writer: &mut Writer, mut login: Login, host: &Host) -> Result<Admitted> {
    let (startup, version) = read_packet(writer, &login, host)?;
    let Some(relay) = &host.relay else { return open(reader, writer, &mut login, host, startup, version).await };
    let mut search = relay.search(&startup.database, startup.wants_replica());
    loop {
        match search.next().await? {
            Route::Local => match open(reader, writer, &mut login, host, startup.clone(), version).await {
                Err(e) if matches!(e.code(), SqlState::CANNOT_CONNECT_NOW | SqlState::ADMIN_SHUTDOWN) => {}
                opened => return opened,
            },
            Route::Remote(home) => match relay::log_in(relay, home, &mut login, reader, writer).await? {
                Attempt::Accepted(tunnel) => return Ok(Admitted::Tunnel(tunnel)),
                Attempt::Refused => return Ok(Admitted::Nowhere),
                Attempt::Retry => {}
            },
        }
    }
}

/// Opens a session on this node.
async fn open(
    reader: &mut Reader,
    writer: &mut Writer,
    login: &mut Login,
    host: &Host,
    mut startup: Startup,
    version: ProtocolVersion,
) -> Result<Admitted> {
    let by_token = startup.parameters.extract_if(.., |parameter| asks_for_token(parameter)).count() > 0;
    let (door, tenant) = (&host.options.door, startup.database.clone());
    let visit = Visit {
        door,
        database: &host.database,
        tenant: &tenant,
        peer: login.peer,
        user_agent: None,
        action: LoginAction::Login,
    };
    let verified = match by_token {
        true => visit.verify_token(&sasl::request_token(reader, writer).await?).await?,
        false => authenticate(reader, writer, login, &visit, &startup.user).await?,
    };
    Ok(Admitted::Session(Box::new(visit.open_sql_session(startup, verified).await?), version))
}

/// Whether a startup parameter is `auth=token`.
fn asks_for_token((name, value): &(String, String)) -> bool {
    name.eq_ignore_ascii_case("auth") && value.eq_ignore_ascii_case("token")
}

/// Checks the password of a role or of an API key, unless the client is trusted.
async fn authenticate(
    reader: &mut Reader,
    writer: &mut Writer,
    login: &mut Login,
    visit: &Visit<'_>,
    user: &str,
) -> Result<Verified> {
    let challenge = visit.challenge(user)?;
    if let Some(verifier) = challenge.verifier.as_ref().filter(|_| !login.authenticated) {
        login.authenticated = sasl::prove(reader, writer, verifier, !challenge.accepts_password()).await?;
    }
    visit.conclude(challenge, login.authenticated).await
}

/// What a session needs of the parameters.
fn session_startup(parameters: Vec<(String, String)>, peer: SocketAddr) -> Result<Startup> {
    let mut startup = Startup { peer: Some(peer), ..Startup::default() };
    for (name, value) in parameters {
        match name.as_str() {
            "user" => startup.user = cut_name(&value).to_string(),
            "database" => startup.database = cut_name(&value).to_string(),
            "options" => startup.parameters.extend(options(&value)?),
            "replication" if matches!(value.as_str(), "false" | "off" | "no" | "0") => {}
            "replication" => return Err(Error::unsupported("replication connections are not supported")),
            n if n.starts_with("_pq_.") => {}
            _ => startup.parameters.push((name, value)),
        }
    }
    if startup.user.is_empty() {
        let message = "no PostgreSQL user name specified in startup packet";
        return Err(Error::new(SqlState::INVALID_AUTHORIZATION, message));
    }
    if startup.database.is_empty() {
        startup.database.clone_from(&startup.user);
    }
    Ok(startup)
}

/// What a client is told after login, but for ReadyForQuery.
fn greet(writer: &mut Writer, session: &Session, version: ProtocolVersion) -> io::Result<()> {
    writer.message(&Authentication::Ok)?;
    for (name, value) in session.parameters() {
        writer.message(&ParameterStatus::new(name.to_string(), value))?;
    }
    let (pid, secret) = session.cancel_key();
    let secret = match version {
        ProtocolVersion::PROTOCOL3_0 => Bytes::copy_from_slice(&secret[..4]),
        _ => Bytes::copy_from_slice(&secret),
    };
    writer.message(&BackendKeyData::new(pid, SecretKey::Bytes(secret)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn defaults() {
        let peer = "127.0.0.1:1".parse().unwrap();
        let startup =
            session_startup(vec![("user".into(), "ann".into()), ("TimeZone".into(), "UTC".into())], peer).unwrap();
        assert_eq!(startup.database, "ann");
        assert_eq!(startup.parameters.len(), 1);
        assert_eq!(session_startup(vec![], peer).unwrap_err().code(), SqlState::INVALID_AUTHORIZATION);
    }
}
