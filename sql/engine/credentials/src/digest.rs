//! Stable 128-bit identifiers derived from content.

use serde::Serialize;
use sightline_types::hex::encode_hex;

/// An id that is the same wherever and whenever it is made of the same: 128 bits in hex.
pub fn identity(of: &impl Serialize) -> String {
    digest(&serde_json::to_vec(of).expect("keys of maps are strings"))
}

/// The same of bytes.
pub fn digest(bytes: &[u8]) -> String {
    let digest = ring::digest::digest(&ring::digest::SHA256, bytes);
    encode_hex(&digest.as_ref()[..16])
}
