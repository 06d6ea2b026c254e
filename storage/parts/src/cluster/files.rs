//! This node's copies of parts, in a cluster on local disks: reading them for peers and storing what peers send.

use std::collections::HashSet;
use std::io::{ErrorKind, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use sightline_macros::boxed;
use sightline_objects::place::FOLDER;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{GroupId, TenantId};
use tokio::fs::File;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt, BufWriter};

use super::ledger::Ledger;
use super::name::{Origin, PartId, find_group, parse_path};
use crate::PartStore;
use crate::failpoint;
use crate::integrity::{quarantine, resume_crc};
use crate::run_blocking;

/// Separates a part's path from the suffix of an unfinished file. The local object store uses it too.
const UNFINISHED: char = '#';
const READ_BYTES: usize = 64 << 10;
const WRITE_BYTES: usize = 512 << 10;
/// How long a sender may be silent in the middle of a file.
const STALL: Duration = Duration::from_secs(10);

/// The part files on this node's disk. Every method rejects a path that is not a part's with 22023.
#[derive(Clone, Debug)]
pub struct LocalCopies {
    ledger: Arc<Ledger>,
    store: PartStore,
    root: PathBuf,
}

impl LocalCopies {
    pub fn new(ledger: &Arc<Ledger>, store: &PartStore) -> Option<LocalCopies> {
        Some(LocalCopies { ledger: ledger.clone(), store: store.clone(), root: store.local_root.clone()? })
    }

    /// How many listed parts are damaged or not known to be here. A part counts from before its entry or snapshot is visible.
    pub fn count_missing(&self) -> u64 {
        self.ledger.count_unchecked() + self.store.integrity.log.count_damaged(|_| true)
    }

    /// The same for one group.
    pub fn count_missing_in(&self, group: GroupId) -> u64 {
        let damaged = self.store.integrity.log.count_damaged(|path| find_group(path) == Some(group));
        self.ledger.count_unchecked_in(group) + damaged
    }

    /// The listed parts that are not known to be here.
    pub fn list_missing(&self) -> Vec<PartId> {
        self.ledger.list_unchecked()
    }

    /// Whether the part is still listed and not known to be here.
    pub fn is_missing(&self, part: &PartId) -> bool {
        self.ledger.is_unchecked(&part.path)
    }

    /// Returns when more parts may be missing than at the last return. For one caller.
    #[boxed]
    pub async fn wait_for_missing(&self) {
        self.ledger.unchecked_added.notified().await;
    }

    /// Whether the part is here with the right size.
    ///
    /// # Errors
    /// 58030 from the disk.
    #[boxed]
    pub async fn check(&self, part: &PartId) -> Result<bool> {
        let found = ignore_absence(tokio::fs::metadata(self.locate(&part.path)?).await)?;
        let is_present = found.is_some_and(|file| file.is_file() && file.len() == part.size);
        if is_present {
            self.ledger.mark_present(&part.path);
        }
        Ok(is_present)
    }

    /// Opens a part and returns its size; none if it is not here.
    ///
    /// # Errors
    /// 58030 from the disk.
    #[boxed]
    pub async fn open(&self, path: &str) -> Result<Option<(File, u64)>> {
        let Some(file) = ignore_absence(File::open(self.locate(path)?).await)? else { return Ok(None) };
        let size = file.metadata().await?.len();
        Ok(Some((file, size)))
    }

    /// Schedules the repair of a file if what was read from it is not the part.
    pub fn check_sent(&self, path: &str, size: u64, crc32: u32) {
        if self.ledger.find_pinned(path).is_some_and(|part| (part.size, part.crc32) != (size, crc32)) {
            self.store.integrity.log.add_suspect(path);
        }
    }

    /// Checks that the disk has room for the part.
    ///
    /// # Errors
    /// 53100 if it has not.
    pub fn check_room(&self, part: &PartId) -> Result<()> {
        self.store.check_room(part.size)
    }

    /// Reads exactly the part's bytes and stores them durably. The file appears only once it is complete and verified.
    ///
    /// # Errors
    /// XX001 for a wrong checksum; 58030 if the source ends or stalls; 58030 or 53100 from the disk.
    pub async fn receive(&self, part: &PartId, source: &mut (impl AsyncRead + Unpin)) -> Result<()> {
        self.install(part, &mut self.download(part, source).await?).await
    }

    /// Reads exactly the part's bytes into a temporary file.
    ///
    /// # Errors
    /// 58030 if the source ends or stalls; 58030 or 53100 from the disk.
    pub async fn download(&self, part: &PartId, source: &mut (impl AsyncRead + Unpin)) -> Result<Download> {
        let (target, mut download) = (self.locate(&part.path)?, self.start_download(part)?);
        tokio::fs::create_dir_all(target.parent().unwrap_or(&self.root)).await?;
        let mut file = BufWriter::with_capacity(WRITE_BYTES, File::create(&download.path).await?);
        let (mut source, mut buffer) = (source.take(part.size), vec![0; READ_BYTES]);
        while source.limit() > 0 {
            let read = tokio::time::timeout(STALL, source.read(&mut buffer)).await.unwrap_or(Ok(0))?;
            if read == 0 {
                return Err(Error::new(SqlState::IO_ERROR, format!("the transfer of part {} broke off", part.path)));
            }
            download.crc32 = resume_crc(download.crc32, &buffer[..read]);
            file.write_all(&buffer[..read]).await?;
        }
        file.flush().await?;
        Ok(download)
    }

    /// Takes each bit from the majority of three damaged copies: this node's and two others.
    ///
    /// # Errors
    /// 58030 or 53100 from the disk.
    #[boxed]
    pub async fn combine(&self, part: &PartId, first: &Download, second: &Download) -> Result<Download> {
        let inputs = [self.locate(&part.path)?, first.path.clone(), second.path.clone()];
        let (mut output, size) = (self.start_download(part)?, part.size);
        run_blocking(move || {
            output.crc32 = write_majority(&inputs, size, &output.path)?;
            Ok(output)
        })
        .await
    }

    fn start_download(&self, part: &PartId) -> Result<Download> {
        self.check_room(part)?;
        // Beside the target, because `cold/` may be on a file system of its own.
        let path = self.root.join(format!("{}{UNFINISHED}{}", part.path, uuid::Uuid::new_v4().simple()));
        Ok(Download { path, crc32: 0, is_installed: false })
    }

    /// Makes a download this node's durable copy, and sets the previous one aside.
    ///
    /// # Errors
    /// XX001 for a wrong checksum; 58030 or 53100 from the disk.
    #[boxed]
    pub async fn install(&self, part: &PartId, download: &mut Download) -> Result<()> {
        let target = self.locate(&part.path)?;
        if download.crc32 != part.crc32 {
            let message = format!("the copy of part {} has a wrong checksum", part.path);
            return Err(Error::new(SqlState::DATA_CORRUPTED, message));
        }
        failpoint::pass("fetch::written");
        File::open(&download.path).await?.sync_all().await?;
        if tokio::fs::try_exists(&target).await? && self.check_room(part).is_ok() {
            let (root, path) = (self.root.clone(), part.path.clone());
            drop(tokio::task::spawn_blocking(move || quarantine::set_aside(&root, &path)).await);
        }
        tokio::fs::rename(&download.path, &target).await?;
        download.is_installed = true;
        failpoint::pass("fetch::renamed");
        self.sync(std::slice::from_ref(part)).await?;
        failpoint::pass("fetch::synced");
        self.ledger.mark_present(&part.path);
        Ok(())
    }

    /// Syncs the files and their directories.
    ///
    /// # Errors
    /// 58030 or 53100 from the disk.
    #[boxed]
    pub async fn sync(&self, parts: &[PartId]) -> Result<()> {
        let paths = parts.iter().map(|part| parse_path(&part.path).map(|_| part.path.clone()));
        let paths = paths.collect::<Result<Vec<_>>>()?;
        self.store.sync(paths).await
    }

    fn locate(&self, path: &str) -> Result<PathBuf> {
        parse_path(path).map(|_| self.root.join(path))
    }
}

/// A copy of a part under a temporary name. Unless it is installed, dropping it or the next start deletes the file.
#[derive(Debug)]
pub struct Download {
    path: PathBuf,
    crc32: u32,
    is_installed: bool,
}

impl Drop for Download {
    fn drop(&mut self) {
        if let (false, Ok(runtime)) = (self.is_installed, tokio::runtime::Handle::try_current()) {
            let path = std::mem::take(&mut self.path);
            drop(runtime.spawn_blocking(move || std::fs::remove_file(path)));
        }
    }
}

/// Returns the CRC-32 of the output.
fn write_majority(inputs: &[PathBuf; 3], size: u64, output: &Path) -> std::io::Result<u32> {
    let mut inputs = inputs.iter().map(std::fs::File::open).collect::<std::io::Result<Vec<_>>>()?;
    let (mut output, mut crc) = (std::fs::File::create(output)?, 0);
    for start in (0..size).step_by(WRITE_BYTES) {
        let mut pieces = std::array::from_fn(|_| vec![0; WRITE_BYTES.min((size - start) as usize)]);
        inputs.iter_mut().zip(&mut pieces).try_for_each(|(input, piece)| input.read_exact(piece))?;
        let [mut first, second, third] = pieces;
        first.iter_mut().zip(second).zip(third).for_each(|((a, b), c)| *a = (*a & (b | c)) | (b & c));
        crc = resume_crc(crc, &first);
        output.write_all(&first)?;
    }
    Ok(crc)
}

fn ignore_absence<T>(result: std::io::Result<T>) -> Result<Option<T>> {
    match result {
        Ok(value) => Ok(Some(value)),
        Err(e) if e.kind() == ErrorKind::NotFound => Ok(None),
        Err(e) => Err(e.into()),
    }
}

/// The paths of all part files.
pub fn list_parts(root: &Path) -> Result<HashSet<String>> {
    Ok(walk(root, FOLDER)?.0.into_iter().filter(|path| Origin::parse(path).is_some()).collect())
}

/// Deletes unfinished files and empty directories. Only before anything is written.
pub fn remove_leftovers(root: &Path) -> Result<()> {
    let (files, directories) = walk(root, FOLDER)?;
    for path in files {
        if path.rsplit_once(UNFINISHED).is_some_and(|(part, _)| Origin::parse(part).is_some()) {
            std::fs::remove_file(root.join(path))?;
        }
    }
    directories.iter().skip(1).rev().for_each(|directory| drop(std::fs::remove_dir(directory)));
    Ok(())
}

/// Deletes the empty directories of a tenant's partitions, whose names hold values.
pub fn remove_empty_partitions(root: &Path, tenant: TenantId) -> Result<()> {
    let directories = walk(root, &format!("{FOLDER}/{tenant}"))?.1;
    let is_partition = |path: &&PathBuf| path.file_name().is_some_and(|name| name.as_encoded_bytes().contains(&b'='));
    directories.iter().rev().filter(is_partition).for_each(|directory| drop(std::fs::remove_dir(directory)));
    Ok(())
}

/// The files below a folder as paths from `root`, and the directories, each before those in it.
fn walk(root: &Path, folder: &str) -> Result<(Vec<String>, Vec<PathBuf>)> {
    let (mut files, mut directories, mut next) = (Vec::new(), vec![root.join(folder)], 0);
    while let Some(directory) = directories.get(next) {
        next += 1;
        for item in ignore_absence(std::fs::read_dir(directory))?.into_iter().flatten() {
            let item = item?;
            if ignore_absence(item.file_type())?.is_some_and(|kind| kind.is_dir()) {
                directories.push(item.path());
            } else if let Some(path) = item.path().strip_prefix(root).ok().and_then(Path::to_str) {
                files.push(path.to_string());
            }
        }
    }
    Ok((files, directories))
}
