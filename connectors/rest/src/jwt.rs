//! Signs the assertion of OAuth's JWT grant (RFC 7523) with RS256.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64_URL;
use ring::rand::SystemRandom;
use ring::signature::{RSA_PKCS1_SHA256, RsaKeyPair};
use rustls::pki_types::PrivateKeyDer;
use rustls::pki_types::pem::PemObject;
use serde_json::Value;
use sightline_connectors::options::refuse_option;
use sightline_types::error::{Error, Result};

pub(crate) fn sign_claims(claims: &Value, private_key: &str) -> Result<String> {
    let key = match PrivateKeyDer::from_pem_slice(private_key.as_bytes()) {
        Ok(PrivateKeyDer::Pkcs8(key)) => RsaKeyPair::from_pkcs8(key.secret_pkcs8_der()).ok(),
        Ok(PrivateKeyDer::Pkcs1(key)) => RsaKeyPair::from_der(key.secret_pkcs1_der()).ok(),
        _ => None,
    };
    let key =
        key.ok_or_else(|| refuse_option("private_key", "an unencrypted RSA key of 2048 to 4096 bits in PEM format"))?;
    let text =
        format!("{}.{}", BASE64_URL.encode(r#"{"alg":"RS256","typ":"JWT"}"#), BASE64_URL.encode(claims.to_string()));
    let mut signature = vec![0; key.public().modulus_len()];
    key.sign(&RSA_PKCS1_SHA256, &SystemRandom::new(), text.as_bytes(), &mut signature)
        .map_err(|_| Error::internal("could not sign a JWT"))?;
    Ok(format!("{text}.{}", BASE64_URL.encode(signature)))
}
