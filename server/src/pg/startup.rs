//! From the first byte to ReadyForQuery: encrypts, asks for the password, negotiates the protocol's version, cancels a statement of
//! another connection, or opens a session.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use bytes::{Buf, Bytes};
use pgwire::messages::ProtocolVersion;
use pgwire::messages::startup::{
    Authentication, BackendKeyData, GssEncRequest, ParameterStatus, SecretKey, SslRequest,
};
use sightline_sql::database::Database;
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
use super::sasl;
use super::startup_packet::{ENCRYPTION_REQUESTS_MAX, first_packet, negotiate, options, parse};
use super::wire::{Reader, Writer};
use crate::authenticate::{Demand, wrong_password};
use crate::logging;

/// The code of CancelRequest, which stands where a version would.
const CANCEL_REQUEST: i32 = 80_877_102;

/// Reads until login succeeds; none if there is nothing to serve.
///
/// # Errors
/// Those of the socket.
pub(super) async fn log_in(
    socket: TcpStream,
    peer: SocketAddr,
    database: Arc<Database>,
    stop: CancellationToken,
    options: &PgOptions,
) -> io::Result<Option<Connection>> {
    let Some((mut reader, mut writer)) = encrypted(socket, options).await? else { return Ok(None) };
    let Some(packet) = first_packet(&mut reader, &mut writer).await? else { return Ok(None) };
    if (&packet[..4]).get_i32() == CANCEL_REQUEST {
        if packet.len() > 8 {
            database.cancel((&packet[4..8]).get_i32(), &packet[8..]);
        }
        return Ok(None);
    }
    match open(&mut reader, &mut writer, packet, peer, &database, options).await {
        Ok((session, version)) => {
            let (pid, secret) = session.cancel_key();
            logging::record_connection(pid);
            info!(role = session.identity().role_name, tenant = session.identity().tenant_name, "logged in");
            greet(&mut writer, &session, version)?;
            let counters = options.statements.of(session.identity().tenant);
            let ended = session.end_token().clone();
            writer.ended = ended.clone();
            let link = Link { database, pid, secret, stop, ended };
            let mut connection = Connection::new(reader, writer, session, link, counters);
            connection.ready().await?;
            Ok(Some(connection))
        }
        Err(e) => {
            debug!(code = e.code().as_str(), "refused: {}", e.message());
            writer.message(&response(&e, Severity::Fatal))?;
            writer.flush().await?;
            Ok(None)
        }
    }
}

/// Gives the client the encryption that it asks for, if we have it; none if it left.
///
/// Exactly one packet is read before an encrypted connection begins: what somebody slipped in behind it is part of the
/// handshake then, which fails (CVE-2021-23214).
async fn encrypted(mut socket: TcpStream, options: &PgOptions) -> io::Result<Option<(Reader, Writer)>> {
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
                return Ok(Some((Reader::new(read, &[]), Writer::new(write))));
            }
            (8, SslRequest::BODY_MAGIC_NUMBER | GssEncRequest::BODY_MAGIC_NUMBER, _) => socket.write_all(b"N").await?,
            _ => {
                let (read, write) = socket.into_split();
                return Ok(Some((Reader::new(read, &head), Writer::new(write))));
            }
        }
    }
    Ok(None)
}

/// Opens the session that the packet asks for.
async fn open(
    reader: &mut Reader,
    writer: &mut Writer,
    packet: Bytes,
    peer: SocketAddr,
    database: &Arc<Database>,
    options: &PgOptions,
) -> Result<(Session, ProtocolVersion)> {
    let hello = parse(&packet)?;
    let version = negotiate(writer, &hello)?;
    let mut startup = session_startup(hello.parameters, peer)?;
    startup.defaults.extend(options.defaults());
    authenticate(reader, writer, peer, database, options, &startup).await?;
    Ok((database.connect(startup).await?, version))
}

/// Returns if the client is who it says it is.
async fn authenticate(
    reader: &mut Reader,
    writer: &mut Writer,
    peer: SocketAddr,
    database: &Database,
    options: &PgOptions,
    startup: &Startup,
) -> Result<()> {
    let (door, user) = (&options.door, &startup.user);
    let credential = database.credential(startup)?;
    let Demand::Password { verifier, hopeless } = door.demand(peer, user, &startup.database, credential)? else {
        return Ok(());
    };
    if sasl::prove(reader, writer, &verifier, hopeless).await? {
        door.succeeded(peer);
        return Ok(());
    }
    info!(user, %peer, hopeless, "password authentication failed");
    door.failed(peer).await;
    Err(wrong_password(user))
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
