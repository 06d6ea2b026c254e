//! The signatures of webhooks. All are HMAC-SHA256 over the raw body, and are compared in constant time.

use base64::prelude::{BASE64_STANDARD, Engine};
use ring::digest::{SHA256, digest};
use ring::hmac::{self, HMAC_SHA256, Key};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::hex::encode_hex;
use sightline_types::secret::Secret;

/// How far a signed timestamp may be from the server's clock.
const TOLERANCE_SECONDS: u64 = 300;
/// The most signatures of a request that are tried.
const SIGNATURES_MAX: usize = 16;

/// Returns a request's header by its lower-case name.
pub(super) type Headers<'a> = &'a (dyn Fn(&str) -> Option<String> + Sync);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Scheme {
    /// Standard Webhooks.
    Standard,
    Github,
    Stripe,
    /// The body's HMAC in one header.
    Hmac,
}

/// What a request claims.
pub(super) struct Claim {
    /// What is signed before the body.
    prefix: String,
    signatures: Vec<Vec<u8>>,
    /// The id of the delivery, if the scheme has a header for it.
    pub(super) id: Option<String>,
}

pub(super) fn refuse(message: impl Into<String>) -> Error {
    Error::new(SqlState::INVALID_AUTHORIZATION, message)
}

pub(super) fn require_header(headers: Headers, name: &str) -> Result<String> {
    headers(name).ok_or_else(|| refuse(format!("the header {name} is missing")))
}

impl Scheme {
    pub(super) fn parse(name: &str) -> Option<Scheme> {
        let schemes = [
            ("standard", Scheme::Standard),
            ("github", Scheme::Github),
            ("stripe", Scheme::Stripe),
            ("hmac", Scheme::Hmac),
        ];
        schemes.into_iter().find(|(known, _)| known.eq_ignore_ascii_case(name)).map(|(_, scheme)| scheme)
    }

    /// `header` has the signature of the scheme `hmac`.
    ///
    /// # Errors
    /// 28000 for a missing header, or a timestamp that is not current.
    pub(super) fn read_claim(self, headers: Headers, header: &str, now_us: i64) -> Result<Claim> {
        match self {
            Scheme::Standard => {
                // Svix, which the standard derives from, has its own prefix.
                let prefix =
                    if headers("svix-id").is_some() && headers("webhook-id").is_none() { "svix" } else { "webhook" };
                let read = |name| require_header(headers, &format!("{prefix}-{name}"));
                let (id, timestamp, listed) = (read("id")?, read("timestamp")?, read("signature")?);
                check_timestamp(&timestamp, now_us)?;
                let signatures =
                    listed.split(' ').filter_map(|item| BASE64_STANDARD.decode(item.strip_prefix("v1,")?).ok());
                Ok(Claim { prefix: format!("{id}.{timestamp}."), signatures: signatures.collect(), id: Some(id) })
            }
            Scheme::Github => {
                let signature = require_header(headers, "x-hub-signature-256")?;
                let signatures = signature.strip_prefix("sha256=").and_then(decode_hex).into_iter().collect();
                Ok(Claim { prefix: String::new(), signatures, id: Some(require_header(headers, "x-github-delivery")?) })
            }
            Scheme::Stripe => {
                let listed = require_header(headers, "stripe-signature")?;
                let find = |key: &'static str| listed.split(',').filter_map(move |item| item.trim().strip_prefix(key));
                let timestamp = find("t=").next().unwrap_or_default();
                check_timestamp(timestamp, now_us)?;
                Ok(Claim {
                    prefix: format!("{timestamp}."),
                    signatures: find("v1=").filter_map(decode_hex).collect(),
                    id: None,
                })
            }
            Scheme::Hmac => {
                let signature = require_header(headers, header)?;
                let signature = signature.strip_prefix("sha256=").unwrap_or(&signature);
                let signatures = decode_hex(signature).or_else(|| BASE64_STANDARD.decode(signature).ok());
                Ok(Claim { prefix: String::new(), signatures: signatures.into_iter().collect(), id: None })
            }
        }
    }

    /// # Errors
    /// 55000 for a secret that is empty or malformed.
    pub(super) fn derive_key(self, secret: &Secret) -> Result<Key> {
        let text = secret.reveal();
        let bytes = match self {
            Scheme::Standard => {
                let encoded = text.strip_prefix("whsec_").unwrap_or(text).trim_end_matches('=');
                base64::prelude::BASE64_STANDARD_NO_PAD.decode(encoded).unwrap_or_default()
            }
            _ => text.as_bytes().to_vec(),
        };
        if bytes.is_empty() {
            return Err(Error::new(
                SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE,
                "the secret of the source is empty or malformed",
            )
            .hint("A secret of Standard Webhooks is whsec_ followed by base64."));
        }
        Ok(Key::new(HMAC_SHA256, &bytes))
    }
}

impl Claim {
    /// # Errors
    /// 28000 unless one of the keys has made one of the signatures.
    pub(super) fn verify(&self, keys: &[Key], body: &[u8]) -> Result<()> {
        for key in keys {
            let mut context = hmac::Context::with_key(key);
            context.update(self.prefix.as_bytes());
            context.update(body);
            // `verify` compares in constant time, but takes one slice. Signing both sides spares a copy of the body.
            let expected = context.sign();
            let mut given = self.signatures.iter().take(SIGNATURES_MAX).map(|signature| hmac::sign(key, signature));
            if given.any(|given| hmac::verify(key, expected.as_ref(), given.as_ref()).is_ok()) {
                return Ok(());
            }
        }
        Err(refuse("the signature is not valid"))
    }
}

fn check_timestamp(text: &str, now_us: i64) -> Result<()> {
    match text.parse::<i64>() {
        Ok(seconds) if seconds.abs_diff(now_us / 1_000_000) <= TOLERANCE_SECONDS => Ok(()),
        _ => Err(refuse("the timestamp of the signature is not within 5 minutes of the server's clock")),
    }
}

fn decode_hex(text: &str) -> Option<Vec<u8>> {
    let digit = |byte: &u8| char::from(*byte).to_digit(16).map(|digit| digit as u8);
    text.as_bytes().chunks(2).map(|pair| Some((digit(pair.first()?)? << 4) | digit(pair.get(1)?)?)).collect()
}

/// The SHA-256 of a body, in hex.
pub(super) fn hash_body(body: &[u8]) -> String {
    encode_hex(digest(&SHA256, body).as_ref())
}
