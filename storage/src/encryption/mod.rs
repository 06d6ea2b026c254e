//! Encryption at rest, with the ciphers of `sightline_cipher`.
//!
//! The *master key* wraps a node's *store keys*, which encrypt the values of its log and hot store. Each part has a random key of
//! its own, which is in its tenant's manifest and so under a store key ([`sightline_parts::encryption`]).
//!
//! | Module | Job |
//! |---|---|
//! | `key_file` | The file with the wrapped store keys |
//! | `convert` | Opens an encrypted directory, and encrypts a plain one |
//! | `spool` | Received snapshots |

pub(crate) mod convert;
mod key_file;
pub(crate) mod spool;
#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use sightline_cipher::{key, temporary, values};

pub use key::Key;
pub use temporary::{EncryptedFile, EncryptedReader};

// Released paths.
pub use sightline_parts::encryption::{PartKey, ROTATION_KIND, find_generation};

use self::values::ValueCipher;
use crate::error::Result;

/// The kind of the meta group's definition that names the current master key.
pub const MASTER_KIND: &str = "master key";

/// The keys of an encrypted data directory.
#[derive(Debug)]
pub struct Encryption {
    directory: PathBuf,
    pub(crate) values: ValueCipher,
    /// The fingerprint of the master key that wraps the store keys.
    master: Mutex<String>,
    /// Held while the key file is written.
    rotation: Mutex<()>,
    shared_files: Mutex<HashMap<PathBuf, Weak<EncryptedFile>>>,
}

impl Encryption {
    fn new(directory: &Path, master: &Key, store_keys: Vec<Key>) -> Result<Arc<Encryption>> {
        Ok(Arc::new(Encryption {
            directory: directory.to_path_buf(),
            values: ValueCipher::new(store_keys)?,
            master: Mutex::new(master.fingerprint()),
            rotation: Mutex::default(),
            shared_files: Mutex::default(),
        }))
    }

    /// For a node that writes only temporary files. Its keys are stored nowhere.
    pub(crate) fn generate(directory: &Path) -> Result<Arc<Encryption>> {
        Encryption::new(directory, &Key::generate()?, vec![Key::generate()?])
    }

    /// Whether this is the master key that the next start needs.
    pub fn is_wrapped_by(&self, master: &Key) -> bool {
        *self.master.lock() == master.fingerprint()
    }

    /// Wraps the store keys with another master key. It also adds a store key, so that the old master key and an old copy of the
    /// directory reveal nothing that is written from now on. It blocks.
    ///
    /// # Errors
    /// 58030 or 53100 from the disk.
    pub fn rotate_master(&self, master: &Key) -> Result<()> {
        let _turn = self.rotation.lock();
        let mut store_keys = self.values.list_keys();
        store_keys.push(Key::generate()?);
        key_file::write_copies(&self.directory, &key_file::encode(master, &store_keys)?)?;
        self.values.replace_keys(store_keys)?;
        *self.master.lock() = master.fingerprint();
        Ok(())
    }

    /// Creates a temporary file that [`find_file`](Encryption::find_file) returns while the caller holds it. It blocks.
    ///
    /// # Errors
    /// 58030 or 53100 from the disk.
    pub fn create_shared_file(&self, path: PathBuf) -> Result<Arc<EncryptedFile>> {
        let file = Arc::new(EncryptedFile::new(File::create_new(&path)?)?);
        let mut files = self.shared_files.lock();
        files.retain(|_, file| file.strong_count() > 0);
        files.insert(path, Arc::downgrade(&file));
        Ok(file)
    }

    pub fn find_file(&self, path: &Path) -> Option<Arc<EncryptedFile>> {
        self.shared_files.lock().get(path)?.upgrade()
    }
}
