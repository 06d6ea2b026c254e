//! The file `KEYS`: a salt, the store keys encrypted with a key derived from it and the master key, and a CRC-32. The CRC
//! distinguishes damage from a wrong master key. Nothing can be read without the file, so it has a second copy.

use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::path::Path;

use ring::aead::Aad;

use super::key::{Key, build_nonce, generate_bytes};
use crate::error::{Error, Result, SqlState};
use crate::failpoint;

pub(super) const NAME: &str = "KEYS";
/// In the order in which they are written and tried.
const COPIES: [&str; 2] = [NAME, "raft/KEYS"];
const SALT_BYTES: usize = 32;
const PURPOSE: &str = "store keys";

pub(super) fn encode(master: &Key, store_keys: &[Key]) -> Result<Vec<u8>> {
    let salt = generate_bytes::<SALT_BYTES>()?;
    let mut keys = store_keys.iter().flat_map(Key::reveal).copied().collect::<Vec<_>>();
    let cipher = master.derive(PURPOSE, &salt).build_cipher();
    cipher.seal_in_place_append_tag(build_nonce(0), Aad::empty(), &mut keys).expect("the input is small");
    let mut bytes = [&salt[..], &keys].concat();
    bytes.extend(crc32fast::hash(&bytes).to_be_bytes());
    Ok(bytes)
}

/// None if another master key has wrapped them.
pub(super) fn decode(master: &Key, bytes: &[u8]) -> Option<Vec<Key>> {
    let (salt, wrapped) = strip_checksum(bytes)?.split_first_chunk::<SALT_BYTES>()?;
    let (cipher, mut keys) = (master.derive(PURPOSE, salt).build_cipher(), wrapped.to_vec());
    let keys = cipher.open_in_place(build_nonce(0), Aad::empty(), &mut keys).ok()?;
    Some(keys.as_chunks().0.iter().copied().map(Key::new).collect())
}

fn strip_checksum(bytes: &[u8]) -> Option<&[u8]> {
    let (body, crc) = bytes.split_last_chunk()?;
    (!body.is_empty() && crc32fast::hash(body) == u32::from_be_bytes(*crc)).then_some(body)
}

/// The first intact copy; none if the directory is not encrypted.
pub(super) fn read(directory: &Path) -> Result<Option<Vec<u8>>> {
    let mut is_damaged = false;
    for name in COPIES {
        match fs::read(directory.join(name)) {
            Ok(bytes) if strip_checksum(&bytes).is_some() => return Ok(Some(bytes)),
            Ok(_) => is_damaged = true,
            Err(e) if matches!(e.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {}
            // Opening the directory or the log reports it, with a remedy.
            Err(e) if e.kind() == ErrorKind::PermissionDenied && !directory.join(name).exists() => {}
            Err(e) => {
                let message = format!("could not read file {name} in \"{}\": {e}", directory.display());
                return Err(Error::new(SqlState::IO_ERROR, message));
            }
        }
    }
    if !is_damaged {
        return Ok(None);
    }
    Err(Error::new(SqlState::DATA_CORRUPTED, format!("file {NAME} in \"{}\" is damaged", directory.display())).hint(
        "Replace it with a copy from this directory that was made after the last key rotation, or restore a backup.",
    ))
}

/// Replaces each copy that differs.
pub(super) fn write_copies(directory: &Path, bytes: &[u8]) -> Result<()> {
    for path in COPIES.map(|name| directory.join(name)) {
        if !fs::read(&path).is_ok_and(|found| found == bytes) {
            write(&path, bytes)?;
            failpoint::pass("encryption::wrapped");
        }
    }
    Ok(())
}

pub(super) fn write(path: &Path, bytes: &[u8]) -> Result<()> {
    let draft = path.with_extension("new");
    let mut file = File::create(&draft)?;
    file.write_all(bytes)?;
    file.sync_all()?;
    fs::rename(draft, path)?;
    Ok(File::open(path.parent().unwrap_or(path))?.sync_all()?)
}
