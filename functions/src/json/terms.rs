//! The terms by which an inverted index finds `jsonb` documents: hashes of each scalar with the keys above it, and of each
//! string that `?` finds. A document has all terms of each value that it contains.
//!
//! The hashes are never stored, so they may change between releases.

use std::borrow::Cow;
use std::hash::{DefaultHasher, Hash, Hasher};

use sightline_types::json::lexer::unescape;
use sightline_types::json::walk::skip_string;

/// The start of the hashes for `?`, which differs from that of paths.
const KEY_SEED: u64 = 1;

/// An object or array that is open, and the hash of the keys above it.
struct Level {
    path: u64,
    is_object: bool,
}

/// Calls `add` with each term of a document, in one pass over its text. Terms may repeat.
pub fn list_terms(document: &str, add: &mut dyn FnMut(u32)) {
    let (bytes, mut levels) = (document.as_bytes(), Vec::<Level>::new());
    let (mut at, mut path, mut is_key) = (0, 0, false);
    while let Some(&byte) = bytes.get(at) {
        let start = at;
        at += 1;
        match byte {
            0..=b' ' | b':' => {}
            b'{' | b'[' => {
                is_key = byte == b'{';
                levels.push(Level { path, is_object: is_key });
            }
            b'}' | b']' => drop(levels.pop()),
            b',' => (path, is_key) = levels.last().map_or((0, false), |level| (level.path, level.is_object)),
            b'"' => {
                at = skip_string(bytes, at);
                let written = document.get(start..at).unwrap_or_default();
                let string = unescape(written).unwrap_or(Cow::Borrowed(written));
                if levels.len() <= 1 && (is_key || levels.iter().all(|level| !level.is_object)) {
                    add(hash_key(&string));
                }
                if std::mem::take(&mut is_key) {
                    path = hash_step(path, b':', &string);
                } else {
                    add(hash_step(path, b'"', &string) as u32);
                }
            }
            _ => {
                at += bytes[at..].iter().take_while(|byte| !matches!(byte, 0..=b' ' | b',' | b'}' | b']')).count();
                add(hash_step(path, b'0', trim_fraction(document.get(start..at).unwrap_or_default())) as u32);
            }
        }
    }
}

/// The term of the documents for which `? key` is true.
pub fn hash_key(key: &str) -> u32 {
    hash_step(KEY_SEED, b'?', key) as u32
}

fn hash_step(path: u64, kind: u8, text: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    (path, kind, text).hash(&mut hasher);
    hasher.finish()
}

/// `1.0` equals `1`. The numbers of `jsonb` have no exponent and no negative zero.
fn trim_fraction(word: &str) -> &str {
    if word.contains('.') { word.trim_end_matches('0').trim_end_matches('.') } else { word }
}
