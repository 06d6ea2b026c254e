//! A folder below `file_root` whose files are written durably, as a backup needs them. Every call waits for the disk.

use std::fs::File;
use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::path::PathBuf;
use std::sync::Arc;

use rustix::fs::{AtFlags, FileType, Mode, OFlags};
use rustix::io::Errno;
use sightline_types::error::{Error, Result, SqlState};

use super::{CREATE, FOLDER, READ, Root, cannot_open, code, reason};

/// What the name of an unfinished file starts with.
pub const UNFINISHED_PREFIX: &str = ".sightline-";

/// An open folder. The names of its files must have no slash, and links among them are not followed.
#[derive(Clone, Debug)]
pub struct Folder {
    fd: Arc<OwnedFd>,
    name: String,
}

impl Root {
    /// The path of a folder from `file_root`, the same for each way to spell it.
    ///
    /// # Errors
    /// 42501 for a path that leads outside, 55000 without `file_root`.
    pub fn normalize_path(&self, name: &str) -> Result<String> {
        Ok(self.inside(name)?.to_string_lossy().into_owned())
    }

    /// Opens a folder. A missing one is created with its parents if `create` is set.
    ///
    /// # Errors
    /// As [`open`](Root::open).
    pub fn open_folder(&self, name: &str, create: bool) -> Result<Option<Folder>> {
        let fail = |e| match e {
            Errno::XDEV => cannot_open(name, "reading", e),
            _ => Error::new(code(e), format!("could not open directory \"{name}\": {}", reason(e))),
        };
        let (root, mut fd, mut path) = (self.folder()?, self.folder()?, PathBuf::new());
        for part in &self.inside(name)? {
            path.push(part);
            if create {
                match rustix::fs::mkdirat(&fd, part, Mode::from_raw_mode(0o750)) {
                    Err(Errno::EXIST) => {}
                    created => created.and_then(|()| rustix::fs::fsync(&fd)).map_err(fail)?,
                }
            }
            fd = match self.beneath(root.as_fd(), &path, FOLDER) {
                Err(Errno::NOENT) if !create => return Ok(None),
                opened => opened.map_err(fail)?,
            };
        }
        Ok(Some(Folder { fd: Arc::new(fd), name: name.to_string() }))
    }
}

impl Folder {
    /// The names and sizes of its regular files.
    pub fn list_files(&self) -> Result<Vec<(String, u64)>> {
        let fail = |e| self.describe_error("list", "", e);
        let mut files = Vec::new();
        for entry in rustix::fs::Dir::read_from(&*self.fd).map_err(fail)? {
            let entry = entry.map_err(fail)?;
            let Ok(name) = entry.file_name().to_str() else { continue };
            match rustix::fs::statat(&*self.fd, name, AtFlags::SYMLINK_NOFOLLOW) {
                Ok(stat) if FileType::from_raw_mode(stat.st_mode).is_file() => {
                    files.push((name.to_string(), u64::try_from(stat.st_size).unwrap_or_default()));
                }
                Ok(_) | Err(Errno::NOENT) => {}
                Err(e) => return Err(fail(e)),
            }
        }
        Ok(files)
    }

    /// Opens a file for reading; none if there is no regular file of that name.
    pub fn open_file(&self, name: &str) -> Result<Option<File>> {
        match rustix::fs::openat(&*self.fd, check_name(name)?, READ | OFlags::NOFOLLOW, Mode::empty()) {
            Ok(fd) => {
                let file = File::from(fd);
                Ok(file.metadata()?.is_file().then_some(file))
            }
            Err(Errno::NOENT | Errno::LOOP) => Ok(None),
            Err(e) => Err(self.describe_error("open", name, e)),
        }
    }

    /// Starts a file that gets its name when it is [finished](NewFile::finish).
    pub fn create_file(&self, name: &str) -> Result<NewFile> {
        let (name, temporary) = (check_name(name)?, format!("{UNFINISHED_PREFIX}{}", uuid::Uuid::new_v4()));
        let fd = rustix::fs::openat(&*self.fd, &temporary, CREATE, Mode::from_raw_mode(0o640));
        let file = File::from(fd.map_err(|e| self.describe_error("create", name, e))?);
        Ok(NewFile { file, folder: self.clone(), temporary, name: name.to_string() })
    }

    /// Removes a file if it exists.
    pub fn remove_file(&self, name: &str) -> Result<()> {
        match rustix::fs::unlinkat(&*self.fd, check_name(name)?, AtFlags::empty()) {
            Ok(()) | Err(Errno::NOENT) => Ok(()),
            Err(e) => Err(self.describe_error("remove", name, e)),
        }
    }

    fn describe_error(&self, verb: &str, file: &str, e: Errno) -> Error {
        Error::new(code(e), format!("could not {verb} \"{}/{file}\": {}", self.name, reason(e)))
    }
}

fn check_name(name: &str) -> Result<&str> {
    match name.contains('/') {
        true => Err(Error::new(SqlState::new("42602"), format!("invalid file name \"{name}\""))),
        false => Ok(name),
    }
}

/// A file that is being written. Dropping it before it is finished removes it.
#[derive(Debug)]
pub struct NewFile {
    file: File,
    folder: Folder,
    temporary: String,
    name: String,
}

impl NewFile {
    pub fn write(&mut self, bytes: &[u8]) -> Result<()> {
        let written = io::Write::write_all(&mut self.file, bytes);
        written.map_err(|e| self.describe_error(Errno::from_io_error(&e).unwrap_or(Errno::IO)))
    }

    /// Syncs the file and gives it its name. Returns false if the name is taken and `replace` is not set.
    pub fn finish(self, replace: bool) -> Result<bool> {
        let folder = &*self.folder.fd;
        let named = rustix::fs::fsync(&self.file).and_then(|()| match replace {
            true => rustix::fs::renameat(folder, &self.temporary, folder, &self.name),
            // Unlike RENAME_NOREPLACE, a link is exclusive on NFS too.
            false => rustix::fs::linkat(folder, &self.temporary, folder, &self.name, AtFlags::empty()),
        });
        match named.and_then(|()| rustix::fs::fsync(folder)) {
            Ok(()) => Ok(true),
            Err(Errno::EXIST) => Ok(false),
            Err(e) => Err(self.describe_error(e)),
        }
    }

    fn describe_error(&self, e: Errno) -> Error {
        self.folder.describe_error("write", &self.name, e)
    }
}

impl Drop for NewFile {
    fn drop(&mut self) {
        if let Err(error) = self.folder.remove_file(&self.temporary) {
            tracing::warn!(%error, "a temporary file could not be removed");
        }
    }
}
