//! Digests and JSON Web Tokens for the requests to vendors.

use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD, Engine};
use ring::digest::{SHA256, digest};
use ring::hmac;
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, RSA_PKCS1_SHA256, RsaKeyPair};
use serde_json::{Value, json};
use sightline_types::hex::encode_hex;
use url::{Position, Url};

#[derive(Clone, Copy)]
pub(crate) enum Algorithm {
    Rs256,
    Es256,
}

/// SHA-256 in hex.
pub(crate) fn hash(text: &str) -> String {
    encode_hex(digest(&SHA256, text.as_bytes()).as_ref())
}

pub(crate) fn compute_hmac(key: &[u8], text: &str) -> Vec<u8> {
    hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), text.as_bytes()).as_ref().to_vec()
}

/// The value of the `Host` header.
pub(crate) fn find_host(url: &Url) -> &str {
    &url[Position::BeforeHost..Position::AfterPort]
}

/// None unless `pem` is an unencrypted PKCS #8 key for the algorithm.
pub(crate) async fn sign_jwt(algorithm: Algorithm, pem: &str, key_id: Option<&str>, claims: &Value) -> Option<String> {
    let mut header = match algorithm {
        Algorithm::Rs256 => json!({"alg": "RS256", "typ": "JWT"}),
        Algorithm::Es256 => json!({"alg": "ES256"}),
    };
    if let Some(key_id) = key_id {
        header["kid"] = key_id.into();
    }
    let text = [&header, claims].map(|part| BASE64_URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
    let key = decode_pem(pem)?;
    let signing = tokio::task::spawn_blocking(move || {
        let signature = sign(algorithm, &key, text.as_bytes())?;
        Some(format!("{text}.{}", BASE64_URL_SAFE_NO_PAD.encode(signature)))
    });
    signing.await.ok()?
}

fn sign(algorithm: Algorithm, key: &[u8], text: &[u8]) -> Option<Vec<u8>> {
    let random = SystemRandom::new();
    match algorithm {
        Algorithm::Rs256 => {
            let key = RsaKeyPair::from_pkcs8(key).ok()?;
            let mut signature = vec![0; key.public().modulus_len()];
            key.sign(&RSA_PKCS1_SHA256, &random, text, &mut signature).ok().map(|()| signature)
        }
        Algorithm::Es256 => {
            let key = EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, key, &random).ok()?;
            Some(key.sign(&random, text).ok()?.as_ref().to_vec())
        }
    }
}

/// The lines of PEM may be missing, or joined as by a form.
fn decode_pem(text: &str) -> Option<Vec<u8>> {
    let encoded = text.split("-----").nth(2).unwrap_or(text).replace("\\n", "");
    BASE64_STANDARD.decode(encoded.split_whitespace().collect::<String>()).ok()
}
