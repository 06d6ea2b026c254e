//! A provider's JWT, and the public keys that verify it.

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use jsonwebtoken::{Algorithm, DecodingKey};
use serde_json::{Map, Value};

/// The longest token that is read.
const TOKEN_BYTES_MAX: usize = 16 << 10;
/// The longest subject, by OpenID Connect.
const SUBJECT_BYTES_MAX: usize = 255;
/// How far the provider's clock may be ahead.
const CLOCK_SKEW_US: i64 = 60_000_000;

/// A JWT that is decoded, but not verified.
pub(super) struct Token<'a> {
    header: Map<String, Value>,
    pub claims: Map<String, Value>,
    /// What the signature covers.
    message: &'a str,
    signature: &'a str,
}

impl<'a> Token<'a> {
    pub(super) fn parse(text: &'a str) -> Option<Token<'a>> {
        let (message, signature) = Some(text).filter(|text| text.len() <= TOKEN_BYTES_MAX)?.rsplit_once('.')?;
        let (header, claims) = message.split_once('.')?;
        let decode = |part: &str| -> Option<Map<String, Value>> {
            serde_json::from_slice(&BASE64_URL_SAFE_NO_PAD.decode(part).ok()?).ok()
        };
        // No extension is supported, so none may be critical.
        let header = decode(header).filter(|header| !header.contains_key("crit"))?;
        Some(Token { header, claims: decode(claims)?, message, signature })
    }

    /// A claim by its name, or else by a path with dots.
    pub(super) fn find_claim(&self, name: &str) -> Option<&Value> {
        self.claims.get(name).or_else(|| {
            let (first, rest) = name.split_once('.')?;
            rest.split('.').try_fold(self.claims.get(first)?, |value, key| value.get(key))
        })
    }

    pub(super) fn text_claim(&self, name: &str) -> Option<&str> {
        self.claims.get(name)?.as_str()
    }

    /// Whether a claim is this text, or an array that contains it.
    pub(super) fn claim_contains(&self, name: &str, wanted: &str) -> bool {
        match self.find_claim(name) {
            Some(Value::Array(values)) => values.iter().any(|value| value.as_str() == Some(wanted)),
            value => value.and_then(Value::as_str) == Some(wanted),
        }
    }

    pub(super) fn has_audience(&self, audience: &str) -> bool {
        self.claim_contains("aud", audience)
    }

    pub(super) fn subject(&self) -> Option<&str> {
        self.text_claim("sub").filter(|sub| (1..=SUBJECT_BYTES_MAX).contains(&sub.len()) && !sub.contains('\0'))
    }

    /// Checks `exp` and `nbf`, and returns the expiry.
    pub(super) fn check_times(&self, now_us: i64) -> Result<i64, &'static str> {
        let to_us = |seconds: &Value| seconds.as_f64().map(|seconds| (seconds * 1e6) as i64);
        let expires_us = self.claims.get("exp").and_then(to_us).ok_or("it has no expiry")?;
        if expires_us <= now_us {
            return Err("it has expired");
        }
        match self.claims.get("nbf").map(to_us) {
            Some(start_us) if start_us.is_none_or(|us| us > now_us + CLOCK_SKEW_US) => Err("it is not valid yet"),
            _ => Ok(expires_us),
        }
    }

    /// Whether one of the keys has signed it. The key decides the algorithm; the header only has to agree.
    pub(super) fn is_signed_by(&self, keys: &[PublicKey]) -> bool {
        let field = |name: &str| self.header.get(name).and_then(Value::as_str);
        let named =
            keys.iter().filter(|key| field("kid").is_none() || key.id.is_none() || key.id.as_deref() == field("kid"));
        let algorithm = field("alg").and_then(|name| name.parse::<Algorithm>().ok());
        named.filter(|key| Some(key.algorithm) == algorithm).any(|key| {
            jsonwebtoken::crypto::verify(self.signature, self.message.as_bytes(), &key.key, key.algorithm)
                .unwrap_or(false)
        })
    }
}

/// A signing key of a provider.
pub(super) struct PublicKey {
    id: Option<String>,
    algorithm: Algorithm,
    key: DecodingKey,
}

impl PublicKey {
    /// Reads a JWK. Returns none for a symmetric key, one for encryption, or an algorithm that is not supported.
    pub(super) fn parse(jwk: &Value) -> Option<PublicKey> {
        use Algorithm::{ES256, ES384, PS256, PS384, PS512, RS256, RS384, RS512};
        let field = |name: &str| jwk.get(name).and_then(Value::as_str);
        if field("use").is_some_and(|purpose| purpose != "sig") {
            return None;
        }
        let number = |name: &str| field(name).map(|text| text.trim_end_matches('='));
        let read_point = || DecodingKey::from_ec_components(number("x")?, number("y")?).ok();
        // The first algorithm is that of a key that names none.
        let (key, algorithms): (_, &[Algorithm]) = match (field("kty")?, field("crv")) {
            ("RSA", _) => {
                let key = DecodingKey::from_rsa_components(number("n")?, number("e")?).ok()?;
                (key, &[RS256, RS384, RS512, PS256, PS384, PS512])
            }
            ("EC", Some("P-256")) => (read_point()?, &[ES256]),
            ("EC", Some("P-384")) => (read_point()?, &[ES384]),
            _ => return None,
        };
        let algorithm = field("alg").map_or(Some(algorithms[0]), |name| name.parse().ok())?;
        algorithms.contains(&algorithm).then(|| PublicKey { id: field("kid").map(str::to_string), algorithm, key })
    }
}
