//! The node's key, which seals secrets and tokens.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::rand::{SystemRandom, generate};
use sightline_storage::catalog::ObjectDef;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TenantId;
use sightline_types::secret::Secret;

/// The key that a node's secrets are sealed by. `{:?}` does not show it.
#[derive(Clone, Debug)]
pub struct SecretKey(LessSafeKey);

impl SecretKey {
    /// The key of these random bytes.
    pub fn new(bytes: &[u8; 32]) -> SecretKey {
        SecretKey(LessSafeKey::new(UnboundKey::new(&AES_256_GCM, bytes).expect("it has the length of a key")))
    }

    /// Nonce and cipher text in base64, which open for this tenant only.
    pub fn seal(&self, tenant: TenantId, value: &Secret) -> Result<String> {
        Ok(STANDARD.encode(self.sealed(&tenant.0.to_be_bytes(), value.reveal().into())?))
    }

    /// Nonce and cipher text, which open for this purpose only.
    pub fn sealed(&self, purpose: &[u8], mut bytes: Vec<u8>) -> Result<Vec<u8>> {
        let failed = |_| Error::internal("a secret could not be sealed");
        let nonce: [u8; NONCE_LEN] = generate(&SystemRandom::new()).map_err(failed)?.expose();
        self.0
            .seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::from(purpose), &mut bytes)
            .map_err(failed)?;
        Ok([nonce.as_slice(), &bytes].concat())
    }

    /// None unless this key has sealed them, for this purpose.
    pub fn opened(&self, purpose: &[u8], mut bytes: Vec<u8>) -> Option<Vec<u8>> {
        let (nonce, sealed) = bytes.split_first_chunk_mut::<NONCE_LEN>()?;
        Some(self.0.open_in_place(Nonce::assume_unique_for_key(*nonce), Aad::from(purpose), sealed).ok()?.to_vec())
    }

    pub fn open(&self, tenant: TenantId, secret: &ObjectDef) -> Result<Secret> {
        if is_placeholder(secret) {
            let text =
                format!("secret \"{}\" is a placeholder from a dump: set its value with ALTER SECRET", secret.name);
            return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, text));
        }
        let opened = || {
            let value = self.opened(&tenant.0.to_be_bytes(), STANDARD.decode(&secret.clauses).ok()?)?;
            std::str::from_utf8(&value).ok().map(Secret::new)
        };
        opened().ok_or_else(|| {
            let text = format!("secret \"{}\" was sealed by another key than that of secret_key_file", secret.name);
            Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, text)
        })
    }
}

/// Whether a secret was restored from a dump and has no value yet.
pub fn is_placeholder(secret: &ObjectDef) -> bool {
    secret.clauses.is_empty()
}
