//! The master keys, from a file or a command: one on each line, as `openssl rand -base64 32` prints it. All functions block.

mod command;

use std::fs::{File, OpenOptions};
use std::io::{ErrorKind, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ring::hkdf;
use ring::rand::{SystemRandom, generate};
use sightline_storage::encryption::Key;
use sightline_storage::error::{Error, Result, SqlState};

use crate::config::Config;

/// A peer or a token is tried against each key.
const KEYS_MAX: usize = 16;
const MISSING_HINT: &str =
    "Existing data needs its original key. For a new server, make one with: openssl rand -base64 32";

/// Where the key is stored.
pub fn path(config: &Config) -> PathBuf {
    config.secret_key_file.clone().unwrap_or_else(|| config.data_dir.join("secret.key"))
}

/// Whether the operator provides the keys. Otherwise the first start creates one in the data directory.
pub fn is_external(config: &Config) -> bool {
    config.secret_key_file.is_some() || config.secret_key_command.is_some() || config.encryption
}

/// Reads the keys, and creates one unless they are [external](is_external).
///
/// # Errors
/// F0000 if they cannot be read, or are stored with the data that they encrypt.
pub fn read(config: &Config) -> Result<Vec<Key>> {
    read_source(config, MISSING_HINT, |path| match std::fs::read_to_string(path) {
        Err(e) if e.kind() == ErrorKind::NotFound && !is_external(config) => make(&config.data_dir, path),
        read => read,
    })
}

/// Reads the keys of a cluster, and never creates one.
///
/// # Errors
/// As for [`read`].
pub fn read_shared(config: &Config) -> Result<Vec<Key>> {
    let hint = "All nodes of a cluster share one secret key. Copy the file from another node.";
    read_source(config, hint, |path| std::fs::read_to_string(path))
}

/// Reads the keys for a rotation.
///
/// # Errors
/// As for [`read`].
pub fn read_again(config: &Config) -> Result<Vec<Key>> {
    read_source(config, "Each line holds one key from: openssl rand -base64 32", |path| std::fs::read_to_string(path))
}

/// Checks that the data directory has no other key of its own, with which its secrets would be sealed.
///
/// # Errors
/// F0000 if it has.
pub fn check_unchanged(config: &Config, keys: &[Key]) -> Result<()> {
    let own = config.data_dir.join("secret.key");
    if !decode(std::fs::read_to_string(&own)).is_ok_and(|own| !own.iter().any(|key| keys.contains(key))) {
        return Ok(());
    }
    Err(refuse(format!("secret_key_file differs from \"{}\"", own.display()))
        .hint("Use that key for the cluster, or delete the file if no secret is sealed with it."))
}

fn read_source(
    config: &Config,
    hint: &str,
    read_file: impl FnOnce(&Path) -> std::io::Result<String>,
) -> Result<Vec<Key>> {
    if config.encryption {
        check_separation(config)?;
    }
    match (&config.secret_key_command, path(config)) {
        (Some(_), _) if config.secret_key_file.is_some() => {
            Err(refuse("secret_key_file and secret_key_command cannot both be set".to_owned()))
        }
        (Some(command), _) => {
            decode(command::run(command)).map_err(|why| refuse(format!("could not use secret_key_command: {why}")))
        }
        (None, path) => decode(read_file(&path))
            .map_err(|why| refuse(format!("could not use secret_key_file \"{}\": {why}", path.display())).hint(hint)),
    }
}

/// Refuses a key that a copy of the data directory would include.
fn check_separation(config: &Config) -> Result<()> {
    let own = config.data_dir.join("secret.key");
    let is_inside = |file: &PathBuf| {
        let resolved = file.canonicalize().ok().zip(config.data_dir.canonicalize().ok());
        resolved.is_some_and(|(file, directory)| file.starts_with(directory))
    };
    let hint = if own.exists() {
        format!(
            "Move \"{}\" elsewhere, and set secret_key_file to its new path. Existing secrets need that key.",
            own.display()
        )
    } else if config.secret_key_file.as_ref().map_or(config.secret_key_command.is_none(), is_inside) {
        format!("Set secret_key_file to a file elsewhere, or set secret_key_command. {MISSING_HINT}")
    } else {
        return Ok(());
    };
    Err(refuse("encryption needs a key outside the data directory".to_owned()).hint(hint))
}

fn decode(text: std::io::Result<String>) -> std::result::Result<Vec<Key>, String> {
    let text = text.map_err(|e| e.to_string())?;
    let keys = text.split_whitespace().map(|line| Some(Key::new(STANDARD.decode(line).ok()?.try_into().ok()?)));
    let keys = keys.collect::<Option<Vec<_>>>().filter(|keys| !keys.is_empty());
    match keys.ok_or("it does not hold 32 bytes in base64 on each line")? {
        keys if keys.len() > KEYS_MAX => Err(format!("it has more than {KEYS_MAX} keys")),
        keys => Ok(keys),
    }
}

fn refuse(message: String) -> Error {
    Error::new(SqlState::new("F0000"), message)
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
