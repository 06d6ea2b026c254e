//! The format of an encrypted value: a version byte, a salt, a nonce, the ciphertext and its tag.
//!
//! The salt selects a subkey and changes with each batch, so a secret is not limited to the 2^32 values that random nonces allow.

use std::collections::HashMap;

use ring::aead::{Aad, LessSafeKey, NONCE_LEN, Nonce};
use ring::digest::{SHA256, digest};
use sightline_storage::encryption::Key;
use sightline_types::error::{Error, Result};
use sightline_types::secret::Secret;

const VERSION: u8 = 1;
const SALT_BYTES: usize = 8;

type Salt = [u8; SALT_BYTES];

/// One secret, for one batch.
pub(super) struct ColumnCipher {
    key: Key,
    subkeys: HashMap<Salt, Box<LessSafeKey>>,
    salt: Salt,
    /// Starts at a random number.
    counter: u128,
}

impl ColumnCipher {
    pub(super) fn new(secret: &Secret) -> Result<ColumnCipher> {
        let key = digest(&SHA256, secret.reveal().as_bytes()).as_ref().try_into().expect("SHA-256 has 32 bytes");
        let random = *Key::generate()?.reveal();
        let (salt, counter) = random.first_chunk().zip(random.last_chunk()).expect("both fit into a key");
        Ok(ColumnCipher {
            key: Key::new(key),
            subkeys: HashMap::new(),
            salt: *salt,
            counter: u128::from_le_bytes(*counter),
        })
    }

    pub(super) fn encrypt(&mut self, value: &[u8]) -> Result<Vec<u8>> {
        self.counter = self.counter.wrapping_add(1);
        let nonce: [u8; NONCE_LEN] = *self.counter.to_le_bytes().first_chunk().expect("a nonce is shorter");
        let mut output = [&[VERSION][..], &self.salt, &nonce, value].concat();
        let body = &mut output[1 + SALT_BYTES + NONCE_LEN..];
        let tag = self.find_subkey(self.salt).seal_in_place_separate_tag(
            Nonce::assume_unique_for_key(nonce),
            Aad::empty(),
            body,
        );
        output.extend_from_slice(tag.map_err(|_| Error::internal("a value could not be encrypted"))?.as_ref());
        Ok(output)
    }

    /// None if the value was changed, or encrypted with another secret.
    pub(super) fn decrypt(&mut self, stored: &[u8]) -> Option<Vec<u8>> {
        let (salt, rest) = stored.strip_prefix(&[VERSION])?.split_first_chunk()?;
        let (nonce, body) = rest.split_first_chunk()?;
        let (nonce, mut body) = (Nonce::assume_unique_for_key(*nonce), body.to_vec());
        let length = self.find_subkey(*salt).open_in_place(nonce, Aad::empty(), &mut body).ok()?.len();
        body.truncate(length);
        Some(body)
    }

    fn find_subkey(&mut self, salt: Salt) -> &LessSafeKey {
        self.subkeys.entry(salt).or_insert_with(|| Box::new(self.key.derive("column values", &salt).build_cipher()))
    }
}
