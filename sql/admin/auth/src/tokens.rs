//! Access tokens: JSON Web Tokens that name a login session. They hold no privileges.

use std::sync::Arc;

use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD, Engine};
use jsonwebtoken::{Algorithm, DecodingKey, EncodingKey, Header, Validation};
use parking_lot::Mutex;
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair, RsaPublicKeyComponents};
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use sightline_context::database::Database;
use sightline_context::digest::digest;
use sightline_context::stored::Stored;
use sightline_types::error::{Error, Result};
use sightline_types::ids::TenantId;
use sightline_types::secret::Secret;

use crate::crypto::{parse_ec_key, parse_rsa_key};
use crate::realm::{TRIES_MAX, commit_meta, report_contention};

/// `iss`. That of an identity provider is a URL.
const ISSUER: &str = "sightline";
/// What the meta catalog's secrets are sealed for.
pub(crate) const NO_TENANT: TenantId = TenantId(0);

/// Times are seconds since 1970.
#[derive(Serialize, Deserialize)]
pub(crate) struct AccessClaims {
    iss: String,
    sub: String,
    pub tenant_id: u32,
    pub sid: String,
    iat: i64,
    pub exp: i64,
}

impl AccessClaims {
    pub(crate) fn new(role: &str, tenant: TenantId, session: &str, now_us: i64, expires_us: i64) -> AccessClaims {
        let (iat, exp) = (now_us / 1_000_000, expires_us / 1_000_000);
        AccessClaims { iss: ISSUER.into(), sub: role.into(), tenant_id: tenant.0, sid: session.into(), iat, exp }
    }
}

/// The tenant that a text names, if it has the form of an access token. Nothing is verified.
pub fn read_tenant(token: &str) -> Option<TenantId> {
    let payload = BASE64_URL_SAFE_NO_PAD.decode(token.split('.').nth(1)?).ok()?;
    let claims = serde_json::from_slice::<AccessClaims>(&payload).ok()?;
    (claims.iss == ISSUER).then_some(TenantId(claims.tenant_id))
}

/// The cluster's P-256 key, in the meta catalog.
#[derive(Serialize, Deserialize)]
pub(crate) struct StoredKey {
    /// PKCS #8 in base64, sealed.
    secret: String,
}

impl Stored for StoredKey {
    const KIND: &'static str = "token signing key";
    /// A restored server must not accept the sessions of the original.
    const IS_RESTORED: bool = false;
}

struct SigningKey {
    algorithm: Algorithm,
    id: String,
    private: EncodingKey,
    public: DecodingKey,
    jwk: Json,
}

impl SigningKey {
    fn from_ec(pkcs8: &[u8]) -> Option<SigningKey> {
        let pair = parse_ec_key(pkcs8)?;
        let point = pair.public_key().as_ref();
        let (x, y) = point.get(1..)?.split_at_checked(32)?;
        let (id, x, y) = (digest(point), BASE64_URL_SAFE_NO_PAD.encode(x), BASE64_URL_SAFE_NO_PAD.encode(y));
        Some(SigningKey {
            algorithm: Algorithm::ES256,
            private: EncodingKey::from_ec_der(pkcs8),
            public: DecodingKey::from_ec_der(point),
            jwk: json!({"kty": "EC", "crv": "P-256", "alg": "ES256", "use": "sig", "kid": id, "x": x, "y": y}),
            id,
        })
    }

    fn from_rsa(der: &[u8]) -> Option<SigningKey> {
        let RsaPublicKeyComponents::<Vec<u8>> { n, e } = parse_rsa_key(der)?.public().into();
        let (id, public) = (digest(&n), DecodingKey::from_rsa_raw_components(&n, &e));
        let (n, e) = (BASE64_URL_SAFE_NO_PAD.encode(n), BASE64_URL_SAFE_NO_PAD.encode(e));
        let jwk = json!({"kty": "RSA", "alg": "RS256", "use": "sig", "kid": id, "n": n, "e": e});
        Some(SigningKey { algorithm: Algorithm::RS256, id, private: EncodingKey::from_rsa_der(der), public, jwk })
    }
}

/// Signs and verifies access tokens, with the key of `jwt_key_file` or else that of the cluster.
#[derive(Default)]
pub struct TokenSigner {
    configured: Option<Arc<SigningKey>>,
    /// The cluster's key, and the sealed text that it was read from.
    cached: Mutex<Option<(String, Arc<SigningKey>)>>,
}

impl std::fmt::Debug for TokenSigner {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TokenSigner").finish_non_exhaustive()
    }
}

impl TokenSigner {
    /// None unless this is an RSA private key of 2048 to 4096 bits.
    pub fn with_rsa_key(der: &[u8]) -> Option<TokenSigner> {
        Some(TokenSigner { configured: Some(Arc::new(SigningKey::from_rsa(der)?)), cached: Mutex::default() })
    }

    /// None before the first login, and if another secret key has sealed the cluster's.
    fn find_key(&self, database: &Database) -> Result<Option<Arc<SigningKey>>> {
        if self.configured.is_some() {
            return Ok(self.configured.clone());
        }
        let Some(StoredKey { secret }) = StoredKey::find(&database.engine.meta().definitions, 0, "")? else {
            return Ok(None);
        };
        let mut cached = self.cached.lock();
        if cached.as_ref().is_none_or(|(sealed, _)| *sealed != secret) {
            let pkcs8 = unseal(database, NO_TENANT, &secret).and_then(|text| BASE64_STANDARD.decode(text).ok());
            *cached = pkcs8.and_then(|pkcs8| SigningKey::from_ec(&pkcs8)).map(|key| (secret, Arc::new(key)));
        }
        Ok(cached.as_ref().map(|(_, key)| key.clone()))
    }

    async fn find_or_create_key(&self, database: &Database) -> Result<Arc<SigningKey>> {
        for _ in 0..TRIES_MAX {
            // Read first, so that a key that another login has just stored is never replaced.
            let meta = database.engine.meta();
            if let Some(key) = self.find_key(database)? {
                return Ok(key);
            }
            let pkcs8 = EcdsaKeyPair::generate_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, &SystemRandom::new())
                .map_err(|_| Error::internal("could not generate a signing key"))?;
            let secret = database.options.secret_key.seal(NO_TENANT, &Secret::new(BASE64_STANDARD.encode(pkcs8)))?;
            commit_meta(database, StoredKey { secret }.put(&meta.definitions, 0, "")).await?;
        }
        Err(report_contention())
    }

    pub(crate) async fn sign(&self, database: &Database, claims: AccessClaims) -> Result<Secret> {
        let key = self.find_or_create_key(database).await?;
        // An RSA signature takes milliseconds.
        let signed = tokio::task::spawn_blocking(move || {
            let mut header = Header::new(key.algorithm);
            header.kid = Some(key.id.clone());
            jsonwebtoken::encode(&header, &claims, &key.private).ok()
        });
        signed.await.ok().flatten().map(Secret::new).ok_or_else(|| Error::internal("could not sign a token"))
    }

    /// Checks the signature only: the caller compares `exp` with the node's clock.
    pub(crate) fn verify(&self, database: &Database, token: &str) -> Result<Option<AccessClaims>> {
        let Some(key) = self.find_key(database)? else { return Ok(None) };
        let mut validation = Validation::new(key.algorithm);
        validation.validate_exp = false;
        validation.set_issuer(&[ISSUER]);
        Ok(jsonwebtoken::decode::<AccessClaims>(token, &key.public, &validation).ok().map(|token| token.claims))
    }

    /// The public key as a JSON Web Key Set, which is empty before the first login.
    ///
    /// # Errors
    /// XX001 if the stored key is damaged.
    pub fn describe_keys(&self, database: &Database) -> Result<Json> {
        Ok(json!({"keys": Vec::from_iter(self.find_key(database)?.map(|key| key.jwk.clone()))}))
    }
}

/// Opens what `SecretKey::seal` returned; none if another key has sealed it.
pub(crate) fn unseal(database: &Database, tenant: TenantId, sealed: &str) -> Option<Vec<u8>> {
    database.options.secret_key.opened(&tenant.0.to_be_bytes(), BASE64_STANDARD.decode(sealed).ok()?)
}
