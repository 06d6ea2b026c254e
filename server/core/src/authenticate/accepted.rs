//! Caches that a password matched its verifier. HTTP sends the password with every request, and a check takes milliseconds.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use ring::hmac;
use sightline_sql::password::Verifier;

const ENTRIES_MAX: usize = 4096;
const LIFETIME: Duration = Duration::from_mins(5);

/// A keyed hash of a verifier and a password. A new password has another verifier, so it finds no old entry.
pub(super) type Digest = Vec<u8>;

#[derive(Debug)]
pub(super) struct AcceptedPasswords {
    key: hmac::Key,
    entries: Mutex<HashMap<Digest, Instant>>,
}

impl AcceptedPasswords {
    pub(super) fn new(key: &[u8; 32]) -> AcceptedPasswords {
        AcceptedPasswords { key: hmac::Key::new(hmac::HMAC_SHA256, key), entries: Mutex::default() }
    }

    pub(super) fn hash(&self, verifier: &Verifier, password: &str) -> Digest {
        hmac::sign(&self.key, &[&verifier.stored_key[..], password.as_bytes()].concat()).as_ref().to_vec()
    }

    pub(super) fn contains(&self, digest: &Digest) -> bool {
        self.entries.lock().get(digest).is_some_and(|added| added.elapsed() < LIFETIME)
    }

    pub(super) fn insert(&self, digest: Digest) {
        let mut entries = self.entries.lock();
        entries.retain(|_, added| added.elapsed() < LIFETIME);
        if entries.len() < ENTRIES_MAX {
            entries.insert(digest, Instant::now());
        }
    }
}
