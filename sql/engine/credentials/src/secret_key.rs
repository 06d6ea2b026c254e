//! The node's key, which seals secrets and tokens.

use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use parking_lot::RwLock;
use ring::aead::{Aad, LessSafeKey, NONCE_LEN, Nonce};
use ring::rand::{SystemRandom, generate};
use sightline_storage::catalog::ObjectDef;
use sightline_storage::encryption::Key;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TenantId;
use sightline_types::secret::Secret;

/// What the value of a secret from `AS RANDOM` starts with.
pub const RANDOM_PREFIX: &str = "sl_random_";

/// The key that a node's secrets are sealed by, followed by those that only open them. Clones share the keys, and `{:?}` does not
/// show them.
#[derive(Clone, Debug)]
pub struct SecretKey(Arc<RwLock<Vec<LessSafeKey>>>);

impl SecretKey {
    /// The key of these random bytes.
    pub fn new(bytes: &[u8; 32]) -> SecretKey {
        SecretKey(Arc::new(RwLock::new(vec![Key::new(*bytes).build_cipher()])))
    }

    pub fn replace_keys(&self, current: &Key, others: &[Key]) {
        *self.0.write() = std::iter::once(current).chain(others).map(Key::build_cipher).collect();
    }

    /// Seals a result of [`seal`](SecretKey::seal) with the current key. None unless one of the other keys has sealed it.
    pub fn reseal(&self, tenant: TenantId, sealed: &str) -> Result<Option<String>> {
        let (purpose, Ok(bytes)) = (tenant.0.to_be_bytes(), STANDARD.decode(sealed)) else { return Ok(None) };
        let value = open_with_any(&self.0.read()[1..], &purpose, bytes);
        value.map(|value| Ok(STANDARD.encode(self.sealed(&purpose, value)?))).transpose()
    }

    /// Nonce and cipher text in base64, which open for this tenant only.
    pub fn seal(&self, tenant: TenantId, value: &Secret) -> Result<String> {
        Ok(STANDARD.encode(self.sealed(&tenant.0.to_be_bytes(), value.reveal().into())?))
    }

    /// Nonce and cipher text, which open for this purpose only.
    pub fn sealed(&self, purpose: &[u8], mut bytes: Vec<u8>) -> Result<Vec<u8>> {
        let failed = |_| Error::internal("a secret could not be sealed");
        let nonce: [u8; NONCE_LEN] = generate(&SystemRandom::new()).map_err(failed)?.expose();
        self.0.read()[0]
            .seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::from(purpose), &mut bytes)
            .map_err(failed)?;
        Ok([nonce.as_slice(), &bytes].concat())
    }

    /// None unless one of the keys has sealed them, for this purpose.
    pub fn opened(&self, purpose: &[u8], bytes: Vec<u8>) -> Option<Vec<u8>> {
        open_with_any(&self.0.read(), purpose, bytes)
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

fn open_with_any(keys: &[LessSafeKey], purpose: &[u8], bytes: Vec<u8>) -> Option<Vec<u8>> {
    let open = |key: &LessSafeKey, mut bytes: Vec<u8>| {
        let (nonce, sealed) = bytes.split_first_chunk_mut::<NONCE_LEN>()?;
        Some(key.open_in_place(Nonce::assume_unique_for_key(*nonce), Aad::from(purpose), sealed).ok()?.to_vec())
    };
    // A failed attempt overwrites its input.
    let (last, earlier) = keys.split_last()?;
    earlier.iter().find_map(|key| open(key, bytes.clone())).or_else(|| open(last, bytes))
}

/// The value of `CREATE SECRET … AS RANDOM`.
pub fn generate_secret() -> Result<Secret> {
    Ok(Secret::new(format!("{RANDOM_PREFIX}{}", STANDARD.encode(Key::generate()?.reveal()))))
}

/// Whether a secret was restored from a dump and has no value yet.
pub fn is_placeholder(secret: &ObjectDef) -> bool {
    secret.clauses.is_empty()
}
