//! Logs in with SCRAM (RFC 5802).

use std::num::NonZeroU32;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bson::spec::BinarySubtype;
use bson::{Binary, RawDocument, doc};
use md5::{Digest, Md5};
use ring::{digest, hmac, pbkdf2};
use sightline_connectors::failure::report_bad_response;
use sightline_connectors::options::refuse_option;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::hex::encode_hex;
use sightline_types::password::random;

use crate::connection::{Connection, report_bad_bson};

pub(crate) const SHA1: &str = "SCRAM-SHA-1";
pub(crate) const SHA256: &str = "SCRAM-SHA-256";
/// Fewer would make the password easy to guess from the proof; more would occupy a thread. MongoDB's default is 15,000.
const ITERATIONS: std::ops::RangeInclusive<u32> = 4096..=1_000_000;

pub(crate) async fn authenticate(connection: &mut Connection, uses_sha1: bool) -> Result<()> {
    let server = connection.server.clone();
    let (user, password) = (server.options.require("user")?, server.options.require("password")?);
    let (mechanism, algorithm, derivation, password) = if uses_sha1 {
        let hashed = encode_hex(&Md5::digest(format!("{user}:mongo:{password}")));
        (SHA1, hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, pbkdf2::PBKDF2_HMAC_SHA1, hashed)
    } else {
        let prepared = stringprep::saslprep(password).map_err(|_| refuse_option("password", "valid for SASLprep"))?;
        (SHA256, hmac::HMAC_SHA256, pbkdf2::PBKDF2_HMAC_SHA256, prepared.into_owned())
    };
    let nonce = STANDARD.encode(random::<24>()?);
    let first = format!("n={},r={nonce}", user.replace('=', "=3D").replace(',', "=2C"));
    let start = doc! { "saslStart": 1, "mechanism": mechanism, "payload": build_payload(&format!("n,,{first}")) };
    let reply = connection.run(server.get_auth_source(), start).await?;
    let conversation = reply.get_i32("conversationId").map_err(report_bad_bson)?;
    let challenge = read_payload(&reply)?;
    let (shared_nonce, salt, iterations) =
        parse_challenge(challenge, &nonce).ok_or_else(|| report_bad_response("the SCRAM challenge is invalid"))?;

    let derive = move || {
        let mut salted = vec![0; algorithm.digest_algorithm().output_len()];
        pbkdf2::derive(derivation, iterations, &salt, password.as_bytes(), &mut salted);
        salted
    };
    let salted = tokio::task::spawn_blocking(derive).await.map_err(|cause| Error::internal(cause.to_string()))?;
    let sign =
        |key: &[u8], message: &str| hmac::sign(&hmac::Key::new(algorithm, key), message.as_bytes()).as_ref().to_vec();
    let last = format!("c=biws,r={shared_nonce}");
    let transcript = format!("{first},{challenge},{last}");
    let client_key = sign(&salted, "Client Key");
    let signature = sign(digest::digest(algorithm.digest_algorithm(), &client_key).as_ref(), &transcript);
    let proof: Vec<u8> = client_key.iter().zip(signature).map(|(key, signature)| key ^ signature).collect();
    let expected = STANDARD.encode(sign(&sign(&salted, "Server Key"), &transcript));

    let proceed =
        |text: &str| doc! { "saslContinue": 1, "conversationId": conversation, "payload": build_payload(text) };
    let reply =
        connection.run(server.get_auth_source(), proceed(&format!("{last},p={}", STANDARD.encode(proof)))).await?;
    if find_attribute(read_payload(&reply)?, "v=") != Some(expected.as_str()) {
        return Err(Error::new(SqlState::INVALID_AUTHORIZATION, "the source did not prove that it knows the password"));
    }
    if !reply.get_bool("done").unwrap_or(false) {
        connection.run(server.get_auth_source(), proceed("")).await?;
    }
    Ok(())
}

/// Returns the combined nonce, the salt and the iteration count.
fn parse_challenge<'a>(challenge: &'a str, nonce: &str) -> Option<(&'a str, Vec<u8>, NonZeroU32)> {
    let shared_nonce =
        find_attribute(challenge, "r=").filter(|shared| shared.starts_with(nonce) && challenge.len() < 4096)?;
    let iterations = find_attribute(challenge, "i=")?.parse::<u32>().ok().filter(|count| ITERATIONS.contains(count))?;
    Some((shared_nonce, STANDARD.decode(find_attribute(challenge, "s=")?).ok()?, NonZeroU32::new(iterations)?))
}

fn find_attribute<'a>(message: &'a str, prefix: &str) -> Option<&'a str> {
    message.split(',').find_map(|attribute| attribute.strip_prefix(prefix))
}

fn build_payload(text: &str) -> Binary {
    Binary { subtype: BinarySubtype::Generic, bytes: text.as_bytes().to_vec() }
}

fn read_payload(reply: &RawDocument) -> Result<&str> {
    std::str::from_utf8(reply.get_binary("payload").map_err(report_bad_bson)?.bytes).map_err(report_bad_response)
}
