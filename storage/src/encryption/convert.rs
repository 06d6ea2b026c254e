//! Opens the stores of a directory with their keys, and encrypts plain ones first.
//!
//! The stores are copied, because RocksDB keeps old values and keys in files that no compaction is sure to rewrite. Writing the
//! key file commits the copies: before it they are discarded, and after it they replace the originals.

use std::fs::{self, File};
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::Arc;

use super::{Encryption, Key, key_file};
use crate::budget::Sizes;
use crate::directory::{Directory, FORMAT_ENCRYPTION};
use crate::error::{Error, Result, SqlState};
use crate::failpoint;
use crate::kv::hot::HotStore;
use crate::kv::raft::RaftStore;
use crate::store::Store;

/// Each store's folder, and that of its encrypted copy.
const STORES: [(&str, &str); 2] = [("hot", "hot.new"), ("raft", "raft.new")];
/// Folders with plain copies of parts, which are not needed.
const PART_COPIES: [&str; 2] = ["cache", "damaged"];

/// Locks the directory. With master keys, its stores are encrypted when this returns.
///
/// # Errors
/// F0000, before any change, if it is encrypted and none of the keys fits; those of the directory and its stores.
pub(crate) fn open_directory(
    path: &Path,
    masters: &[Key],
    sizes: Sizes,
) -> Result<(Directory, Option<Arc<Encryption>>)> {
    // Taking the lock already writes.
    key_file::read(path)?.map(|wrapped| unwrap_keys(path, &wrapped, masters)).transpose()?;
    let mut directory = Directory::open(path)?;
    let wrapped = match key_file::read(&directory.path)? {
        Some(wrapped) => wrapped,
        None => {
            discard_copies(&directory.path)?;
            let Some(master) = masters.first() else { return Ok((directory, None)) };
            encrypt_stores(&mut directory, master, sizes)?
        }
    };
    let encryption = unwrap_keys(&directory.path, &wrapped, masters)?;
    install_copies(&directory.path)?;
    // Opening the log reports a missing folder.
    if directory.path.join("raft").exists() {
        key_file::write_copies(&directory.path, &wrapped)?;
    }
    Ok((directory, Some(encryption)))
}

fn unwrap_keys(path: &Path, wrapped: &[u8], masters: &[Key]) -> Result<Arc<Encryption>> {
    if let Some((master, keys)) = masters.iter().find_map(|master| Some((master, key_file::decode(master, wrapped)?))) {
        return Encryption::new(path, master, keys);
    }
    let (problem, hint) = match masters {
        [] => ("is encrypted, but encryption is not set", "Set encryption = true. It cannot be turned off."),
        _ => (
            "is encrypted with another key",
            "Check secret_key_file or secret_key_command. Keep an old key until ALTER SYSTEM ROTATE KEY has succeeded.",
        ),
    };
    Err(Error::new(SqlState::new("F0000"), format!("data directory \"{}\" {problem}", path.display())).hint(hint))
}

/// Writes and commits the copies. Returns the content of the key file.
fn encrypt_stores(directory: &mut Directory, master: &Key, sizes: Sizes) -> Result<Vec<u8>> {
    let (path, store_keys) = (directory.path.clone(), vec![Key::generate()?]);
    STORES.iter().try_for_each(|(store, _)| check_replaceable(&path, store))?;
    let wrapped = key_file::encode(master, &store_keys)?;
    let encryption = Encryption::new(&path, master, store_keys)?;
    tracing::info!("encrypting the log and the hot store");
    copy_stores(directory, &encryption, sizes).inspect_err(|_| drop(discard_copies(&path)))?;
    PART_COPIES.iter().try_for_each(|name| remove_folder(&path.join(name)))?;
    File::open(&path)?.sync_all()?;
    failpoint::pass("encryption::copied");
    if !directory.fresh && directory.format < Some(FORMAT_ENCRYPTION) {
        directory.set_format(FORMAT_ENCRYPTION)?;
        directory.format = Some(FORMAT_ENCRYPTION);
    }
    key_file::write(&path.join(key_file::NAME), &wrapped)?;
    failpoint::pass("encryption::committed");
    Ok(wrapped)
}

/// A rename cannot replace a mount point, and replacing a link would leave the plain files behind.
fn check_replaceable(path: &Path, name: &str) -> Result<()> {
    let device = path.metadata()?.dev();
    if !path.join(name).symlink_metadata().is_ok_and(|store| store.is_symlink() || store.dev() != device) {
        return Ok(());
    }
    let message = format!("cannot encrypt \"{}\": it is a link or a mount point", path.join(name).display());
    Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        .hint("Make it an ordinary folder for the first start with encryption, and move it back afterwards."))
}

fn copy_stores(directory: &Directory, encryption: &Arc<Encryption>, sizes: Sizes) -> Result<()> {
    let [hot, raft] = STORES.map(|(_, copy)| directory.path.join(copy));
    // Opening also finishes the install of a snapshot, whose file is plain.
    let plain = Store::open(&directory.path, directory.fresh, true, None, sizes, None)?;
    plain.hot.copy_to(&HotStore::open(&hot, true, &sizes, Some(encryption.clone()))?)?;
    plain.raft.copy_to(&RaftStore::open(&raft, true, true, sizes, Some(encryption.clone()))?)
}

fn install_copies(path: &Path) -> Result<()> {
    for (store, copy) in STORES.map(|(store, copy)| (path.join(store), path.join(copy))) {
        if copy.try_exists()? {
            remove_folder(&store)?;
            failpoint::pass("encryption::removed");
            fs::rename(copy, store)?;
            File::open(path)?.sync_all()?;
        }
    }
    Ok(())
}

fn discard_copies(path: &Path) -> Result<()> {
    STORES.iter().try_for_each(|(_, copy)| remove_folder(&path.join(copy)))
}

fn remove_folder(path: &Path) -> Result<()> {
    match fs::remove_dir_all(path) {
        Err(e) if e.kind() != ErrorKind::NotFound => Err(e.into()),
        Ok(()) | Err(_) => Ok(()),
    }
}
