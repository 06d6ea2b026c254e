//! The directory of a compute node. It holds a lock, and temporary files that the next start deletes.

use std::path::{Path, PathBuf};

use crate::cluster::Identity;
use crate::directory::{COMPUTE_MARKER, Directory};
use crate::error::{Error, Result, SqlState};

/// A locked directory without data.
#[derive(Debug)]
pub struct Scratch {
    pub(crate) temporary: PathBuf,
    directory: Directory,
}

impl Scratch {
    /// Takes the directory, which is created if it is missing. It blocks.
    ///
    /// # Errors
    /// 55000 if it holds data or belongs to a member; 55006 if another process has it.
    pub fn open(path: &Path) -> Result<Scratch> {
        let directory = Directory::open(path)?;
        if !directory.fresh || Identity::read(&directory.path)?.is_some() {
            let message = format!("data directory \"{}\" holds data, so a compute node cannot use it", path.display());
            return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
                .hint("Name an empty or a new directory with --data-dir."));
        }
        std::fs::write(directory.path.join(COMPUTE_MARKER), "")?;
        Ok(Scratch { temporary: directory.temporary()?, directory })
    }

    /// Deletes the cache and the temporary files. It blocks.
    pub(crate) fn clear(&self) -> Result<()> {
        self.directory.temporary().map(drop)
    }
}
