//! The file with the key that secrets are sealed by: 32 random bytes in base64, as `openssl rand -base64 32` prints them.

use std::fs::{File, OpenOptions};
use std::io::{ErrorKind, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ring::rand::{SystemRandom, generate};
use sightline_sql::watch::secret::SecretKey;
use sightline_storage::error::{Error, Result, SqlState};

use crate::config::Config;

/// Reads the key. Unless the operator has named a file, there is one in the data directory, which is made at the first start.
///
/// # Errors
/// F0000 if it cannot be read or is no key.
pub(crate) fn read(config: &Config) -> Result<SecretKey> {
    let path = config.secret_key_file.clone().unwrap_or_else(|| config.data_dir.join("secret.key"));
    let text = match std::fs::read_to_string(&path) {
        Err(e) if e.kind() == ErrorKind::NotFound && config.secret_key_file.is_none() => make(&config.data_dir, &path),
        read => read,
    };
    let refused = |why: String| {
        Error::new(SqlState::new("F0000"), format!("could not use secret_key_file \"{}\": {why}", path.display()))
            .hint("Make one with: openssl rand -base64 32")
    };
    let bytes =
        STANDARD.decode(text.map_err(|e| refused(e.to_string()))?.trim()).ok().and_then(|bytes| bytes.try_into().ok());
    Ok(SecretKey::new(&bytes.ok_or_else(|| refused("it does not hold 32 bytes in base64".to_string()))?))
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
