//! Compresses and encrypts the values of the log and the hot store.
//!
//! A value is the id of its subkey, a counter, the encrypted LZ4 block, and a tag. Each start derives a new subkey with a random
//! salt, so the counter is a unique nonce without being stored, even in copies of one directory.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::RwLock;
use ring::aead::{Aad, LessSafeKey};
use ring::hmac;
use sightline_types::error::Result;

use crate::key::{Key, build_nonce, generate_bytes};

/// The number of the store key in 4 bytes, and a salt.
type SubkeyId = [u8; 16];

#[derive(Debug)]
pub struct ValueCipher {
    state: RwLock<State>,
    counter: AtomicU64,
    names: hmac::Key,
}

#[derive(Debug, Default)]
struct State {
    /// Oldest first.
    store_keys: Vec<Key>,
    current: SubkeyId,
    subkeys: HashMap<SubkeyId, Arc<LessSafeKey>>,
}

impl ValueCipher {
    pub fn new(store_keys: Vec<Key>) -> Result<ValueCipher> {
        let names = hmac::Key::new(hmac::HMAC_SHA256, store_keys[0].derive("names", &[]).reveal());
        let cipher = ValueCipher { state: RwLock::default(), counter: AtomicU64::new(0), names };
        cipher.replace_keys(store_keys)?;
        Ok(cipher)
    }

    pub fn list_keys(&self) -> Vec<Key> {
        self.state.read().store_keys.clone()
    }

    /// Encrypts with the last key from now on. The list must start with the earlier keys.
    pub fn replace_keys(&self, store_keys: Vec<Key>) -> Result<()> {
        let mut current: SubkeyId = generate_bytes()?;
        current[..4].copy_from_slice(&(store_keys.len() as u32 - 1).to_be_bytes());
        *self.state.write() = State { store_keys, current, subkeys: HashMap::new() };
        Ok(())
    }

    /// The result can be decrypted only for the same `place`.
    pub fn encrypt(&self, place: &[u8], value: &[u8]) -> Vec<u8> {
        let (id, number) = (self.state.read().current, self.counter.fetch_add(1, Ordering::Relaxed));
        let subkey = self.find_subkey(&id).expect("store keys are never removed");
        let mut body = lz4_flex::block::compress_prepend_size(value);
        let tag = subkey.seal_in_place_separate_tag(build_nonce(number), Aad::from(place), &mut body);
        [&id[..], &number.to_be_bytes(), &body, tag.expect("a value is below 4 GiB").as_ref()].concat()
    }

    /// None if the value is damaged, or belongs elsewhere.
    pub fn decrypt(&self, place: &[u8], stored: &[u8]) -> Option<Vec<u8>> {
        let (id, rest) = stored.split_first_chunk()?;
        let (number, body) = rest.split_first_chunk()?;
        let (nonce, mut body) = (build_nonce(u64::from_be_bytes(*number)), body.to_vec());
        let compressed = self.find_subkey(id)?.open_in_place(nonce, Aad::from(place), &mut body).ok()?;
        lz4_flex::block::decompress_size_prepended(compressed).ok()
    }

    /// What stands for users' text in a key of RocksDB.
    pub fn hash_name(&self, name: &[u8]) -> hmac::Tag {
        hmac::sign(&self.names, name)
    }

    fn find_subkey(&self, id: &SubkeyId) -> Option<Arc<LessSafeKey>> {
        if let Some(subkey) = self.state.read().subkeys.get(id) {
            return Some(subkey.clone());
        }
        let mut state = self.state.write();
        let store_key = state.store_keys.get(u32::from_be_bytes(*id.first_chunk()?) as usize)?;
        let subkey = Arc::new(store_key.derive("values", id).build_cipher());
        state.subkeys.insert(*id, subkey.clone());
        Some(subkey)
    }
}
