//! Reaches a server, negotiates TLS and authenticates.

use postgres_protocol::authentication::md5_hash;
use postgres_protocol::authentication::sasl::{ChannelBinding, SCRAM_SHA_256, ScramSha256};
use postgres_protocol::message::frontend;
use sightline_connectors::failure::report_bad_response;
use sightline_connectors::network::tls::{Tls, TlsMode};
use sightline_connectors::network::{self, Network, Socket, report_unreachable};
use sightline_connectors::options::{Options, refuse_option};
use sightline_types::error::{Error, Result, SqlState};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::connection::Connection;
use crate::message::Fields;

const DEFAULT_PORT: u16 = 5432;

// The codes of `Authentication` messages.
const ACCEPTED: u32 = 0;
const CLEARTEXT: u32 = 3;
const MD5: u32 = 5;
const SASL: u32 = 10;
const SASL_CONTINUE: u32 = 11;
const SASL_FINAL: u32 = 12;

/// Where a server listens.
#[derive(Clone)]
pub(crate) struct Endpoint {
    host: String,
    port: u16,
    tls: Tls,
}

impl Endpoint {
    pub(crate) fn parse(server: &Options) -> Result<Endpoint> {
        let host = server.require("host")?;
        if host.is_empty() || host.contains(['/', ',', ' ']) {
            return Err(refuse_option("host", "one host name or IP address"));
        }
        server.require("user")?;
        let port = server.parse::<std::num::NonZeroU16>("port", "a number from 1 to 65535")?;
        let tls = Tls::parse_options(server, TlsMode::Prefer)?;
        Ok(Endpoint { host: host.to_string(), port: port.map_or(DEFAULT_PORT, u16::from), tls })
    }

    pub(crate) async fn connect(&self, network: &dyn Network) -> Result<Box<dyn Socket>> {
        let mut socket = network::connect(network, &self.host, self.port).await?;
        if self.tls.mode == TlsMode::Disable {
            return Ok(Box::new(socket));
        }
        let mut request = bytes::BytesMut::new();
        frontend::ssl_request(&mut request);
        socket.write_all(&request).await.map_err(|cause| self.report_unreachable(cause))?;
        // Reads exactly one byte, so that nothing sent before the handshake counts as encrypted.
        match socket.read_u8().await.map_err(|cause| self.report_unreachable(cause))? {
            b'S' => Ok(Box::new(self.tls.encrypt(socket, &self.host).await?)),
            b'N' if self.tls.mode == TlsMode::Prefer => Ok(Box::new(socket)),
            b'N' => Err(self.report_unreachable("the server does not support TLS")),
            _ => Err(self.report_unreachable("the response is not from a PostgreSQL server")),
        }
    }

    pub(crate) fn report_unreachable(&self, cause: impl std::fmt::Display) -> Error {
        report_unreachable(&self.host, self.port, cause)
    }
}

pub(crate) async fn log_in(connection: &mut Connection, server: &Options, is_replication: bool) -> Result<()> {
    let user = server.require("user")?;
    let database = server.get("dbname").unwrap_or(user);
    let mut parameters =
        vec![("user", user), ("database", database), ("client_encoding", "UTF8"), ("application_name", "sightline")];
    if is_replication {
        parameters.push(("replication", "database"));
    }
    connection.send(|out| frontend::startup_message(parameters, out)).await?;
    authenticate(connection, user, server.get("password")).await?;
    connection.collect_rows().await.map(drop)
}

async fn authenticate(connection: &mut Connection, user: &str, password: Option<&str>) -> Result<()> {
    let (method, data) = receive_request(connection).await?;
    let missing = || Error::new(SqlState::INVALID_PASSWORD, "the remote server requires the option \"password\"");
    let password = password.map(str::as_bytes).ok_or_else(missing);
    match method {
        ACCEPTED => return Ok(()),
        CLEARTEXT => {
            let password = password?;
            connection.send(|out| frontend::password_message(password, out)).await?;
        }
        MD5 => {
            let hash = md5_hash(user.as_bytes(), password?, Fields(&data).read_array()?);
            connection.send(|out| frontend::password_message(hash.as_bytes(), out)).await?;
        }
        SASL if data.split(|byte| *byte == 0).any(|name| name == SCRAM_SHA_256.as_bytes()) => {
            exchange_scram(connection, password?).await?;
        }
        _ => {
            let message = "the remote server requires an unsupported authentication method";
            let hint = "Allow scram-sha-256, md5 or password in its pg_hba.conf.";
            return Err(Error::new(SqlState::INVALID_AUTHORIZATION, message).hint(hint));
        }
    }
    expect_request(connection, ACCEPTED).await.map(drop)
}

async fn exchange_scram(connection: &mut Connection, password: &[u8]) -> Result<()> {
    let mut scram = ScramSha256::new(password, ChannelBinding::unsupported());
    connection.send(|out| frontend::sasl_initial_response(SCRAM_SHA_256, scram.message(), out)).await?;
    let challenge = expect_request(connection, SASL_CONTINUE).await?;
    // The server chooses the number of hash iterations.
    let hashed = tokio::task::spawn_blocking(move || scram.update(&challenge).map(|()| scram)).await;
    let mut scram = hashed.map_err(|cause| Error::internal(cause.to_string()))?.map_err(report_bad_response)?;
    connection.send(|out| frontend::sasl_response(scram.message(), out)).await?;
    scram.finish(&expect_request(connection, SASL_FINAL).await?).map_err(report_bad_response)
}

async fn receive_request(connection: &mut Connection) -> Result<(u32, Vec<u8>)> {
    let message = connection.receive().await?;
    if message.tag != b'R' {
        return Err(message.report_unexpected());
    }
    let mut fields = Fields(&message.body);
    Ok((fields.read_u32()?, fields.0.to_vec()))
}

async fn expect_request(connection: &mut Connection, expected: u32) -> Result<Vec<u8>> {
    let (code, data) = receive_request(connection).await?;
    if code == expected { Ok(data) } else { Err(report_bad_response("unexpected step of authentication")) }
}
