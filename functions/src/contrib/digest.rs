//! `digest` and `hmac` (<https://www.postgresql.org/docs/15/pgcrypto.html>).

use arrow::array::{ArrayRef, AsArray};
use datafusion_common::Result;
use md5::Md5;
use sha2::digest::Digest;
use sha2::{Sha224, Sha256, Sha384, Sha512};

use crate::error::refuse;
use crate::udf::Type::{Bytea, Text};
use crate::udf::{Call, Form, Function};

pub(super) const DIGEST: Function = Function::new(
    "digest",
    "The hash by an algorithm: md5, sha1, sha224, sha256, sha384 or sha512.",
    &[Form::new(&[Text, Text], Bytea, compute_digests), Form::new(&[Bytea, Text], Bytea, compute_digests)],
);
pub(super) const HMAC: Function = Function::new(
    "hmac",
    "The HMAC of data with a key, by an algorithm of digest.",
    &[Form::new(&[Text, Text, Text], Bytea, compute_hmacs), Form::new(&[Bytea, Bytea, Text], Bytea, compute_hmacs)],
);

type Hash = fn(&[u8]) -> Vec<u8>;

/// Each name with its function and its block size in bytes.
const ALGORITHMS: [(&str, Hash, usize); 6] = [
    ("md5", hash_with::<Md5>, 64),
    ("sha1", |data| ring::digest::digest(&ring::digest::SHA1_FOR_LEGACY_USE_ONLY, data).as_ref().to_vec(), 64),
    ("sha224", hash_with::<Sha224>, 64),
    ("sha256", hash_with::<Sha256>, 64),
    ("sha384", hash_with::<Sha384>, 128),
    ("sha512", hash_with::<Sha512>, 128),
];

fn hash_with<D: Digest>(data: &[u8]) -> Vec<u8> {
    D::digest(data).to_vec()
}

pub(super) fn find_algorithm(name: &str) -> Result<(Hash, usize)> {
    let plain = name.to_ascii_lowercase().replacen("sha-", "sha", 1);
    match ALGORITHMS.iter().find(|(known, ..)| *known == plain) {
        Some((_, hash, block)) => Ok((*hash, *block)),
        None => refuse("22023", format!("Cannot use \"{name}\": No such hash algorithm")),
    }
}

fn read_bytes(call: &Call, argument: usize, row: usize) -> &[u8] {
    match call.args[argument].as_string_view_opt() {
        Some(texts) => texts.value(row).as_bytes(),
        None => call.bytes(argument).value(row),
    }
}

fn compute_digests(call: &Call) -> Result<ArrayRef> {
    call.map_bytes(|row| find_algorithm(call.text(1).value(row)).map(|(hash, _)| hash(read_bytes(call, 0, row))))
}

/// By RFC 2104. ring has no HMAC for MD5 and SHA-224.
fn compute_hmacs(call: &Call) -> Result<ArrayRef> {
    call.map_bytes(|row| {
        let ((hash, block), key) = (find_algorithm(call.text(2).value(row))?, read_bytes(call, 1, row));
        let mut key = if key.len() > block { hash(key) } else { key.to_vec() };
        key.resize(block, 0);
        let hash_padded =
            |pad: u8, data: &[u8]| hash(&Vec::from_iter(key.iter().map(|byte| byte ^ pad).chain(data.iter().copied())));
        Ok(hash_padded(0x5c, &hash_padded(0x36, read_bytes(call, 0, row))))
    })
}
