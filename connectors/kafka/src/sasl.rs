//! Logs in with SASL: PLAIN (RFC 4616), or SCRAM (RFC 5802) with SHA-256 or SHA-512.

use bytes::Bytes;
use kafka_protocol::messages::{SaslAuthenticateRequest, SaslHandshakeRequest};
use kafka_protocol::protocol::StrBytes;
use sightline_connectors::failure::report_bad_response;
use sightline_connectors::scram::{Client, Hash};
use sightline_types::error::{Error, Result, SqlState};

use crate::connection::Connection;
use crate::settings::Login;

/// More would occupy a core. Kafka allows 4,096 to 16,384.
const ITERATIONS_MAX: u32 = 100_000;
const CHALLENGE_BYTES_MAX: usize = 4096;

pub(crate) async fn authenticate(connection: &mut Connection, login: &Login) -> Result<()> {
    connection
        .send(&SaslHandshakeRequest::default().with_mechanism(StrBytes::from_static_str(login.mechanism)))
        .await?;
    match login.mechanism {
        "SCRAM-SHA-256" => run_scram(connection, login, Hash::Sha256).await,
        "SCRAM-SHA-512" => run_scram(connection, login, Hash::Sha512).await,
        _ => exchange(connection, format!("\0{}\0{}", login.user, login.password)).await.map(drop),
    }
}

async fn exchange(connection: &mut Connection, message: String) -> Result<String> {
    let response = connection.send(&SaslAuthenticateRequest::default().with_auth_bytes(Bytes::from(message))).await?;
    let text = str::from_utf8(&response).ok().filter(|text| text.len() <= CHALLENGE_BYTES_MAX);
    text.map(str::to_string).ok_or_else(|| report_bad_response("malformed SASL message"))
}

async fn run_scram(connection: &mut Connection, login: &Login, hash: Hash) -> Result<()> {
    let refuse = |message: &str| Error::new(SqlState::INVALID_AUTHORIZATION, message);
    let client = Client::new(hash, &login.user)?;
    let challenge = exchange(connection, client.write_greeting()).await?;
    let challenge = client.parse_challenge(&challenge, ITERATIONS_MAX);
    let challenge = challenge.ok_or_else(|| refuse("the broker sent an unacceptable SCRAM challenge"))?;
    let proof = challenge.prove(login.password.clone()).await?;
    if !proof.verify_server(&exchange(connection, proof.message.clone()).await?) {
        return Err(refuse("the broker did not prove that it knows the password"));
    }
    Ok(())
}
