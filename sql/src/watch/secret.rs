//! Secrets at rest: sealed by AES-256-GCM before they are proposed, so that neither the log nor the catalog holds one in the clear.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::rand::{SystemRandom, generate};
use sightline_storage::catalog::ObjectDef;
use sightline_storage::engine::TenantSnapshot;
use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::ids::{ObjectId, TenantId};
use sightline_storage::secret::Secret;

use super::Object;
use crate::parser::object::OptionValue;

/// The key that a node's secrets are sealed by. `{:?}` does not show it.
#[derive(Clone, Debug)]
pub struct SecretKey(LessSafeKey);

impl SecretKey {
    /// The key of these random bytes.
    pub fn new(bytes: &[u8; 32]) -> SecretKey {
        SecretKey(LessSafeKey::new(UnboundKey::new(&AES_256_GCM, bytes).expect("it has the length of a key")))
    }

    /// Nonce and cipher text in base64, which open for this tenant only.
    pub(crate) fn seal(&self, tenant: TenantId, value: &Secret) -> Result<String> {
        Ok(STANDARD.encode(self.sealed(&tenant.0.to_be_bytes(), value.reveal().into())?))
    }

    /// Nonce and cipher text, which open for this purpose only.
    pub(crate) fn sealed(&self, purpose: &[u8], mut bytes: Vec<u8>) -> Result<Vec<u8>> {
        let failed = |_| Error::internal("a secret could not be sealed");
        let nonce: [u8; NONCE_LEN] = generate(&SystemRandom::new()).map_err(failed)?.expose();
        self.0
            .seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::from(purpose), &mut bytes)
            .map_err(failed)?;
        Ok([nonce.as_slice(), &bytes].concat())
    }

    /// None unless this key has sealed them, for this purpose.
    pub(crate) fn opened(&self, purpose: &[u8], mut bytes: Vec<u8>) -> Option<Vec<u8>> {
        let (nonce, sealed) = bytes.split_first_chunk_mut::<NONCE_LEN>()?;
        Some(self.0.open_in_place(Nonce::assume_unique_for_key(*nonce), Aad::from(purpose), sealed).ok()?.to_vec())
    }

    fn open(&self, tenant: TenantId, secret: &ObjectDef) -> Result<Secret> {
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

/// A channel or probe with the values of its secrets: all that is needed to reach the other side.
#[derive(Debug)]
pub struct Endpoint {
    pub object: Object,
    secrets: Vec<(String, Secret)>,
}

impl Endpoint {
    /// Opens the secrets that its options name.
    ///
    /// # Errors
    /// 55000 if the key is not theirs.
    pub fn open(key: &SecretKey, snapshot: &TenantSnapshot, object: Object) -> Result<Endpoint> {
        let mut secrets = Vec::new();
        for (option, value) in &object.clauses.options {
            if let OptionValue::Secret(named) = value
                && let Some(secret) = snapshot.catalog.object(ObjectId(named.oid))
            {
                secrets.push((option.clone(), key.open(snapshot.tenant, secret)?));
            }
        }
        Ok(Endpoint { object, secrets })
    }

    /// The value of an option, be it a secret or not.
    pub fn reveal(&self, option: &str) -> Option<&str> {
        let secret = self.secrets.iter().find(|(key, _)| key == option);
        secret.map(|(_, value)| value.reveal()).or_else(|| self.object.option(option))
    }

    /// What the other side has said, fit to be shown: servers repeat what they were sent, or the token in it.
    pub fn redact(&self, text: &str) -> String {
        /// Shorter pieces of a secret are words such as `https` and `send`.
        const TOKEN_BYTES_MIN: usize = 8;
        let whole = self.secrets.iter().map(|(_, value)| value.reveal()).filter(|value| !value.is_empty());
        let pieces = whole.clone().flat_map(|value| value.split(['/', '?', '&', '=', ' ', ':', '@']));
        let hidden = whole.chain(pieces.filter(|piece| piece.len() >= TOKEN_BYTES_MIN));
        hidden.fold(text.replace('\0', ""), |text, secret| text.replace(secret, "********"))
    }
}
