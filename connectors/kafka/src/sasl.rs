//! Logs in with SASL: PLAIN (RFC 4616), or SCRAM (RFC 5802) with SHA-256 or SHA-512.

use std::num::NonZeroU32;

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use bytes::Bytes;
use kafka_protocol::messages::{SaslAuthenticateRequest, SaslHandshakeRequest};
use kafka_protocol::protocol::StrBytes;
use ring::rand::{SecureRandom, SystemRandom};
use ring::{digest, hmac, pbkdf2};
use sightline_connectors::failure::report_bad_response;
use sightline_types::error::{Error, Result, SqlState};

use crate::connection::Connection;
use crate::settings::Login;

/// Fewer iterations make the password cheap to guess from the proof, and more occupy a core. Kafka allows 4,096 to 16,384.
const ITERATIONS: std::ops::RangeInclusive<u32> = 4096..=100_000;
const CHALLENGE_BYTES_MAX: usize = 4096;

pub(crate) async fn authenticate(connection: &mut Connection, login: &Login) -> Result<()> {
    connection
        .send(&SaslHandshakeRequest::default().with_mechanism(StrBytes::from_static_str(login.mechanism)))
        .await?;
    match login.mechanism {
        "SCRAM-SHA-256" => run_scram(connection, login, hmac::HMAC_SHA256, pbkdf2::PBKDF2_HMAC_SHA256).await,
        "SCRAM-SHA-512" => run_scram(connection, login, hmac::HMAC_SHA512, pbkdf2::PBKDF2_HMAC_SHA512).await,
        _ => exchange(connection, format!("\0{}\0{}", login.user, login.password)).await.map(drop),
    }
}

async fn exchange(connection: &mut Connection, message: String) -> Result<String> {
    let response = connection.send(&SaslAuthenticateRequest::default().with_auth_bytes(Bytes::from(message))).await?;
    let text = str::from_utf8(&response).ok().filter(|text| text.len() <= CHALLENGE_BYTES_MAX);
    text.map(str::to_string).ok_or_else(|| report_bad_response("malformed SASL message"))
}

async fn run_scram(
    connection: &mut Connection,
    login: &Login,
    mac: hmac::Algorithm,
    derivation: pbkdf2::Algorithm,
) -> Result<()> {
    let mut random = [0; 24];
    SystemRandom::new().fill(&mut random).map_err(|_| Error::internal("no random numbers are available"))?;
    let client_nonce = BASE64.encode(random);
    let greeting = format!("n={},r={client_nonce}", login.user.replace('=', "=3D").replace(',', "=2C"));
    let challenge = exchange(connection, format!("n,,{greeting}")).await?;

    let nonce = find_attribute(&challenge, "r=").filter(|nonce| nonce.starts_with(&client_nonce));
    let salt = find_attribute(&challenge, "s=").and_then(|salt| BASE64.decode(salt).ok());
    let iterations = find_attribute(&challenge, "i=").and_then(|count| count.parse::<NonZeroU32>().ok());
    let iterations = iterations.filter(|count| ITERATIONS.contains(&count.get()));
    let (Some(nonce), Some(salt), Some(iterations)) = (nonce, salt, iterations) else {
        return Err(Error::new(SqlState::INVALID_AUTHORIZATION, "the broker sent an unacceptable SCRAM challenge"));
    };

    let password = login.password.clone();
    let salted = tokio::task::spawn_blocking(move || {
        let mut salted = vec![0; mac.digest_algorithm().output_len()];
        pbkdf2::derive(derivation, iterations, &salt, password.as_bytes(), &mut salted);
        salted
    });
    let salted = salted.await.map_err(|cause| Error::internal(cause.to_string()))?;
    let sign = |key: &[u8], text: &str| hmac::sign(&hmac::Key::new(mac, key), text.as_bytes());

    // "biws" is "n,," in base64: no channel binding.
    let reply = format!("c=biws,r={nonce}");
    let transcript = format!("{greeting},{challenge},{reply}");
    let client_key = sign(&salted, "Client Key");
    let signature = sign(digest::digest(mac.digest_algorithm(), client_key.as_ref()).as_ref(), &transcript);
    let proof: Vec<u8> = client_key.as_ref().iter().zip(signature.as_ref()).map(|(key, mask)| key ^ mask).collect();
    let outcome = exchange(connection, format!("{reply},p={}", BASE64.encode(proof))).await?;

    let server_key = hmac::Key::new(mac, sign(&salted, "Server Key").as_ref());
    let claimed = find_attribute(&outcome, "v=").and_then(|value| BASE64.decode(value).ok()).unwrap_or_default();
    hmac::verify(&server_key, transcript.as_bytes(), &claimed)
        .map_err(|_| Error::new(SqlState::INVALID_AUTHORIZATION, "the broker did not prove that it knows the password"))
}

fn find_attribute<'a>(message: &'a str, prefix: &str) -> Option<&'a str> {
    message.split(',').find_map(|attribute| attribute.strip_prefix(prefix))
}
