//! Logs in with SCRAM (RFC 5802).

use bson::spec::BinarySubtype;
use bson::{Binary, RawDocument, doc};
use md5::{Digest, Md5};
use sightline_connectors::failure::report_bad_response;
use sightline_connectors::options::refuse_option;
use sightline_connectors::scram::{Client, Hash};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::hex::encode_hex;

use crate::connection::{Connection, report_bad_bson};

pub(crate) const SHA1: &str = "SCRAM-SHA-1";
pub(crate) const SHA256: &str = "SCRAM-SHA-256";
/// More would occupy a thread. MongoDB's default is 15,000.
const ITERATIONS_MAX: u32 = 1_000_000;
const CHALLENGE_BYTES_MAX: usize = 4095;

pub(crate) async fn authenticate(connection: &mut Connection, uses_sha1: bool) -> Result<()> {
    let server = connection.server.clone();
    let (user, password) = (server.options.require("user")?, server.options.require("password")?);
    let (mechanism, hash, password) = if uses_sha1 {
        (SHA1, Hash::Sha1, encode_hex(&Md5::digest(format!("{user}:mongo:{password}"))))
    } else {
        let prepared = stringprep::saslprep(password).map_err(|_| refuse_option("password", "valid for SASLprep"))?;
        (SHA256, Hash::Sha256, prepared.into_owned())
    };
    let client = Client::new(hash, user)?;
    let start = doc! { "saslStart": 1, "mechanism": mechanism, "payload": build_payload(&client.write_greeting()) };
    let reply = connection.run(server.get_auth_source(), start).await?;
    let conversation = reply.get_i32("conversationId").map_err(report_bad_bson)?;
    let challenge = Some(read_payload(&reply)?).filter(|text| text.len() <= CHALLENGE_BYTES_MAX);
    let challenge = challenge.and_then(|text| client.parse_challenge(text, ITERATIONS_MAX));
    let proof = challenge.ok_or_else(|| report_bad_response("the SCRAM challenge is invalid"))?.prove(password).await?;

    let proceed =
        |text: &str| doc! { "saslContinue": 1, "conversationId": conversation, "payload": build_payload(text) };
    let reply = connection.run(server.get_auth_source(), proceed(&proof.message)).await?;
    if !proof.verify_server(read_payload(&reply)?) {
        return Err(Error::new(SqlState::INVALID_AUTHORIZATION, "the source did not prove that it knows the password"));
    }
    if !reply.get_bool("done").unwrap_or(false) {
        connection.run(server.get_auth_source(), proceed("")).await?;
    }
    Ok(())
}

fn build_payload(text: &str) -> Binary {
    Binary { subtype: BinarySubtype::Generic, bytes: text.as_bytes().to_vec() }
}

fn read_payload(reply: &RawDocument) -> Result<&str> {
    std::str::from_utf8(reply.get_binary("payload").map_err(report_bad_bson)?.bytes).map_err(report_bad_response)
}
