//! A 256-bit key.

use std::fmt;

use ring::aead::{AES_256_GCM, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hkdf;
use ring::rand::{SecureRandom, SystemRandom};
use sightline_types::error::{Error, Result};
use sightline_types::hex::encode_hex;

/// The size of an authentication tag.
pub(crate) const TAG_BYTES: usize = 16;

/// `{:?}` does not show it.
#[derive(Clone, PartialEq, Eq)]
pub struct Key([u8; 32]);

impl Key {
    pub fn new(bytes: [u8; 32]) -> Key {
        Key(bytes)
    }

    /// # Errors
    /// XX000 if the system provides no random bytes.
    pub fn generate() -> Result<Key> {
        generate_bytes().map(Key)
    }

    pub fn reveal(&self) -> &[u8; 32] {
        &self.0
    }

    /// An independent key for one purpose and salt.
    #[must_use]
    pub fn derive(&self, purpose: &str, salt: &[u8]) -> Key {
        let mut derived = [0; 32];
        hkdf::Salt::new(hkdf::HKDF_SHA256, salt)
            .extract(&self.0)
            .expand(&[purpose.as_bytes()], hkdf::HKDF_SHA256)
            .and_then(|material| material.fill(&mut derived))
            .expect("32 bytes are one block of SHA-256");
        Key(derived)
    }

    /// Identifies the key without revealing it.
    pub fn fingerprint(&self) -> String {
        encode_hex(&self.derive("fingerprint", &[]).0[..8])
    }

    pub fn build_cipher(&self) -> LessSafeKey {
        LessSafeKey::new(UnboundKey::new(&AES_256_GCM, &self.0).expect("it has the length of a key"))
    }
}

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Key(…)")
    }
}

pub fn generate_bytes<const N: usize>() -> Result<[u8; N]> {
    let mut bytes = [0; N];
    SystemRandom::new().fill(&mut bytes).map_err(|_| Error::internal("the system has no random bytes"))?;
    Ok(bytes)
}

/// The caller must not encrypt twice with one key and number.
pub fn build_nonce(number: u64) -> Nonce {
    let mut nonce = [0; NONCE_LEN];
    nonce[4..].copy_from_slice(&number.to_be_bytes());
    Nonce::assume_unique_for_key(nonce)
}
