//! The data directory: one process at a time, a known format, no files that nothing lists.
//!
//! | name | holds |
//! |---|---|
//! | `LOCK` | is locked by the process that has the directory open; its number, for people |
//! | `FORMAT` | one line: the version of everything below |
//! | `KEYS` | if it is encrypted: the keys of `raft/` and `hot/` (`encryption/key_file.rs`) |
//! | `raft/` | the log, RocksDB |
//! | `hot/` | catalog, recent rows, manifests, RocksDB |
//! | `tmp/` | what statements spill; emptied by each start |
//! | `cold/` | parts, Parquet, unless they lie in a bucket |
//! | `PARTS` | where parts lie, and the directory's own name (`objects/place.rs`) |
//! | `OWNER` | with a bucket: the tokens that tell the directory from its copies (`objects/owner.rs`) |
//! | `cache/` | what was read of parts in a bucket |
//! | `checksums/` | the checksums of parts that have none of their own (`integrity/cache.rs`) |
//! | `damaged/` | copies of parts that were replaced (`integrity/quarantine.rs`) |
//! | `CLUSTER` | in a cluster: its id and this node's (`cluster/identity.rs`) |
//! | `COMPUTE` | empty; a compute node has used the directory, so it does not join as a member |
//! | `snapshots/` | in a cluster: snapshots that are being received or installed |
//! | `RESET_PASSWORD` | a request of `sightline reset-password`, until the server has stored it |
//! | `tls/` | the certificate that the server made for itself, if it was given none |

use std::collections::HashSet;
use std::fs::{self, File, TryLockError};
use std::io::Write;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

pub(crate) use crate::objects::disk::{disk_full, spare_bytes};

use crate::error::{Error, Result, SqlState};

/// The first format, of a node without peers.
pub(crate) const FORMAT_ALONE: u32 = 1;
/// The format of a node whose cluster is below feature level 3.
pub(crate) const FORMAT_CLUSTER: u32 = 2;
/// The format with the definitions of features, with or without peers.
pub(crate) const FORMAT_DEFINITIONS: u32 = 3;
/// The format with endpoints, tasks, webhook sources and stored settings.
pub(crate) const FORMAT_API: u32 = 4;
/// The format with declared partitions, user functions, models and more column types.
pub(crate) const FORMAT_ANALYSIS: u32 = 5;
/// The format with campaigns, consent, reports, segment rules and interactive dashboards.
pub(crate) const FORMAT_CONSOLE: u32 = 6;
/// The format with foreign servers, sources, pipelines, subscriptions and expectations.
pub(crate) const FORMAT_SOURCES: u32 = 7;
/// The format with encryption and key rotation.
pub(crate) const FORMAT_ENCRYPTION: u32 = 8;
/// The format with privacy policies.
pub(crate) const FORMAT_PRIVACY: u32 = 9;
/// The format with erasures.
pub(crate) const FORMAT_ERASURE: u32 = 10;
/// The format with WeChat and push channels.
pub(crate) const FORMAT_GATEWAYS: u32 = 11;
/// The format with suppressed addresses and revocable links.
pub(crate) const FORMAT_SAFEGUARDS: u32 = 12;
/// The format with reserved OIDs in the log.
pub(crate) const FORMAT_CONCURRENT_DDL: u32 = 13;
/// The format with enforced foreign keys and collations.
pub(crate) const FORMAT_CONSTRAINTS: u32 = 14;
/// The format with the paths of `jsonb` documents as columns of parts.
pub(crate) const FORMAT_SHREDDING: u32 = 15;
/// The format with tenants that have moved to another group.
pub(crate) const FORMAT_MOVES: u32 = 16;
/// The format with metrics.
pub(crate) const FORMAT_METRICS: u32 = 17;
/// The format with deliveries, and the column filters and text tiles of dashboards.
pub(crate) const FORMAT_DELIVERIES: u32 = 18;
/// The format with sinks, vendors' channels, plug-ins and the earlier versions of models.
pub(crate) const FORMAT_OUTPUTS: u32 = 19;
const FORMAT_VERSION: u32 = FORMAT_OUTPUTS;
const FORMAT_NAME: &str = "sightline data directory, format";
pub(crate) const COMPUTE_MARKER: &str = "COMPUTE";
/// What a directory without a `FORMAT` may hold: the rest of a first start that was cut short.
const OURS: [&str; 21] = [
    "LOCK",
    COMPUTE_MARKER,
    "FORMAT.new",
    "PARTS",
    "PARTS.new",
    "OWNER",
    "OWNER.new",
    "CLUSTER",
    "CLUSTER.new",
    "secret.key",
    "cache",
    "KEYS",
    "KEYS.new",
    "raft",
    "raft.new",
    "hot",
    "hot.new",
    "cold",
    "tls",
    "tmp",
    "lost+found",
];

/// A data directory that this process has to itself.
#[derive(Debug)]
pub(crate) struct Directory {
    pub(crate) path: PathBuf,
    /// Whether nothing was ever acknowledged in it.
    pub(crate) fresh: bool,
    /// As it was when the directory was opened; none if it was fresh.
    pub(crate) format: Option<u32>,
    /// Unlocked when dropped.
    _lock: File,
}

impl Directory {
    /// Makes the directory if it is missing, and takes it.
    ///
    /// # Errors
    /// 55006 if another process has it, 55000 if it is not ours or too new.
    pub(crate) fn open(path: &Path) -> Result<Directory> {
        make(path).map_err(|e| named(path, e))?;
        let path = path.canonicalize().map_err(|e| named(path, e))?;
        // Before anything is left in a directory that is somebody else's.
        read_format(&path)?;
        let lock = lock(&path)?;
        let format = read_format(&path)?;
        let fresh = format.is_none();
        restrict_access(&path, fresh)?;
        Ok(Directory { path, fresh, format, _lock: lock })
    }

    /// Marks the directory as ours for ever: from now on what is missing in it is a damage.
    pub(crate) fn set_format(&self, version: u32) -> Result<()> {
        let new = self.path.join("FORMAT.new");
        let mut file = File::create(&new)?;
        writeln!(file, "{FORMAT_NAME} {version}")?;
        file.sync_all()?;
        fs::rename(&new, self.path.join("FORMAT"))?;
        File::open(&self.path)?.sync_all()?;
        Ok(())
    }

    /// The empty folder for what statements spill: what a crash left of it goes.
    pub(crate) fn temporary(&self) -> Result<PathBuf> {
        let folder = self.path.join("tmp");
        match fs::remove_dir_all(&folder) {
            Err(e) if e.kind() != std::io::ErrorKind::NotFound => return Err(named(&folder, e)),
            _ => {}
        }
        fs::create_dir(&folder).map_err(|e| named(&folder, e))?;
        Ok(folder)
    }
}

/// Gives a new directory mode 700. An existing one keeps the mode that its operator chose.
fn restrict_access(path: &Path, fresh: bool) -> Result<()> {
    // A mounted volume may belong to another user, and then cannot be changed.
    let restricted = fresh && fs::set_permissions(path, fs::Permissions::from_mode(0o700)).is_ok();
    if !restricted && path.metadata()?.permissions().mode() & 0o007 != 0 {
        tracing::warn!(path = %path.display(), "other users can access the data directory; run chmod 700 on it");
    }
    Ok(())
}

/// Makes the directory and those above it that are missing, so that they survive a power cut.
fn make(path: &Path) -> std::io::Result<()> {
    let missing = path.ancestors().filter(|p| !p.as_os_str().is_empty()).take_while(|p| !p.exists());
    let missing = missing.map(Path::to_path_buf).collect::<Vec<_>>();
    fs::create_dir_all(path)?;
    for directory in missing {
        let above = directory.parent().filter(|p| !p.as_os_str().is_empty()).unwrap_or(Path::new("."));
        File::open(above)?.sync_all()?;
    }
    Ok(())
}

/// The error of a statement that has no memory left, and no room on the disk for its temporary files.
pub(crate) fn no_room_to_spill() -> Error {
    Error::new(SqlState::DISK_FULL, "could not write temporary file: no space left on device")
        .hint("Free some space, make the statement smaller, or give it more memory.")
}

fn named(path: &Path, e: std::io::Error) -> Error {
    let inner = Error::from(e);
    Error::new(inner.code(), format!("could not open data directory \"{}\": {}", path.display(), inner.message()))
}

fn lock(dir: &Path) -> Result<File> {
    let path = dir.join("LOCK");
    let mut file = File::options().create(true).truncate(false).read(true).write(true).open(&path)?;
    match file.try_lock() {
        Ok(()) => {}
        Err(TryLockError::WouldBlock) => {
            let owner = fs::read_to_string(&path).unwrap_or_default();
            let message = format!("data directory \"{}\" is in use by another process", dir.display());
            let e = Error::new(SqlState::OBJECT_IN_USE, message).hint("Stop that server, or use another directory.");
            return Err(if owner.trim().is_empty() {
                e
            } else {
                e.detail(format!("Its process id is {}.", owner.trim()))
            });
        }
        Err(TryLockError::Error(e)) => return Err(named(dir, e)),
    }
    file.set_len(0)?;
    writeln!(file, "{}", std::process::id())?;
    Ok(file)
}

fn read_format(dir: &Path) -> Result<Option<u32>> {
    let refuse = |message: String| Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message);
    let text = match fs::read_to_string(dir.join("FORMAT")) {
        Ok(text) => text,
        Err(e) if e.kind() == std::io::ErrorKind::NotFound => {
            for item in fs::read_dir(dir)? {
                let name = item?.file_name();
                if !OURS.iter().any(|ours| name == *ours) {
                    let message = format!("directory \"{}\" is not empty and holds no Sightline data", dir.display());
                    return Err(refuse(message).hint("Name an empty or a new directory."));
                }
            }
            return Ok(None);
        }
        Err(e) => return Err(named(dir, e)),
    };
    let version = text.trim().strip_prefix(FORMAT_NAME).and_then(|v| v.trim().parse::<u32>().ok());
    match version {
        Some(v) if v <= FORMAT_VERSION => Ok(Some(v)),
        Some(v) => Err(refuse(format!(
            "data directory \"{}\" has format {v}, which is newer than this server's format {FORMAT_VERSION}",
            dir.display()
        ))
        .hint("Use the newer server.")),
        None => Err(Error::new(SqlState::DATA_CORRUPTED, format!("file FORMAT in \"{}\" is damaged", dir.display()))),
    }
}

/// Deletes files below `cold/` that are not in `listed` (paths from `root`): what a crash left of flushes, loads and
/// deletions. Empty directories go, too. Only before anybody writes. Returns how many files there were.
pub(crate) fn sweep(root: &Path, listed: &HashSet<String>) -> Result<usize> {
    let (mut swept, mut seen) = (0, Vec::new());
    let mut directories = vec![root.join("cold")];
    while let Some(directory) = directories.pop() {
        let items = match fs::read_dir(&directory) {
            Ok(items) => items,
            Err(e) if e.kind() == std::io::ErrorKind::NotFound => continue,
            Err(e) => return Err(e.into()),
        };
        for item in items {
            let item = item?;
            if item.file_type()?.is_dir() {
                directories.push(item.path());
                continue;
            }
            let path = item.path();
            let name = path.strip_prefix(root).ok().and_then(|p| p.to_str()).unwrap_or_default();
            if !listed.contains(name) {
                fs::remove_file(&path)?;
                swept += 1;
            }
        }
        seen.push(directory);
    }
    // Those below before those above; the ones that hold something stay.
    seen.iter().skip(1).rev().for_each(|directory| drop(fs::remove_dir(directory)));
    Ok(swept)
}
