//! The file with the key that secrets are sealed by: 32 random bytes in base64, as `openssl rand -base64 32` prints them.

use std::fs::{File, OpenOptions};
use std::io::{ErrorKind, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ring::hkdf;
use ring::rand::{SystemRandom, generate};
use sightline_storage::error::{Error, Result, SqlState};

use crate::config::Config;

/// Where the key is stored.
pub fn path(config: &Config) -> PathBuf {
    config.secret_key_file.clone().unwrap_or_else(|| config.data_dir.join("secret.key"))
}

/// Reads the key. Unless the operator has named a file, there is one in the data directory, which is made at the first start.
///
/// # Errors
/// F0000 if it cannot be read or is no key.
pub fn read(config: &Config) -> Result<[u8; 32]> {
    let path = path(config);
    let text = match std::fs::read_to_string(&path) {
        Err(e) if e.kind() == ErrorKind::NotFound && config.secret_key_file.is_none() => make(&config.data_dir, &path),
        read => read,
    };
    decode(&path, text).map_err(|e| e.hint("Make one with: openssl rand -base64 32"))
}

/// Reads the key of a cluster, and never creates one.
///
/// # Errors
/// As for [`read`].
pub fn read_shared(config: &Config) -> Result<[u8; 32]> {
    let path = path(config);
    let hint = "All nodes of a cluster share one secret key. Copy the file from another node.";
    decode(&path, std::fs::read_to_string(&path)).map_err(|e| e.hint(hint))
}

/// Checks that the data directory has no other key of its own, with which its secrets would be sealed.
///
/// # Errors
/// F0000 if it has.
pub fn check_unchanged(config: &Config, key: &[u8; 32]) -> Result<()> {
    let own = config.data_dir.join("secret.key");
    if !decode(&own, std::fs::read_to_string(&own)).is_ok_and(|own| own != *key) {
        return Ok(());
    }
    Err(Error::new(SqlState::new("F0000"), format!("secret_key_file differs from \"{}\"", own.display()))
        .hint("Use that key for the cluster, or delete the file if no secret is sealed with it."))
}

fn decode(path: &Path, text: std::io::Result<String>) -> Result<[u8; 32]> {
    let refused = |why: String| {
        Error::new(SqlState::new("F0000"), format!("could not use secret_key_file \"{}\": {why}", path.display()))
    };
    let bytes =
        STANDARD.decode(text.map_err(|e| refused(e.to_string()))?.trim()).ok().and_then(|bytes| bytes.try_into().ok());
    bytes.ok_or_else(|| refused("it does not hold 32 bytes in base64".to_string()))
}

/// An independent key for one purpose.
pub fn derive(key: &[u8; 32], purpose: &str) -> [u8; 32] {
    let mut derived = [0; 32];
    hkdf::Salt::new(hkdf::HKDF_SHA256, b"sightline")
        .extract(key)
        .expand(&[purpose.as_bytes()], hkdf::HKDF_SHA256)
        .and_then(|material| material.fill(&mut derived))
        .expect("32 bytes are one block of SHA-256");
    derived
}

/// It is whole and durable before anything is sealed by it.
fn make(directory: &Path, path: &Path) -> std::io::Result<String> {
    let bytes: [u8; 32] =
        generate(&SystemRandom::new()).map_err(|_| std::io::Error::other("the system has no random bytes"))?.expose();
    let (text, new) = (STANDARD.encode(bytes), path.with_extension("new"));
    let mut file = OpenOptions::new().create(true).write(true).truncate(true).mode(0o600).open(&new)?;
    writeln!(file, "{text}")?;
    file.sync_all()?;
    std::fs::rename(new, path)?;
    File::open(directory)?.sync_all()?;
    Ok(text)
}
