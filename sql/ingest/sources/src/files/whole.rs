//! Tracks files that are complete when they appear. A file is identified by its path, and is read once.
//!
//! Every loaded file is remembered, because a latest modification time would miss the files that are moved in with an old one.

use std::collections::{BTreeMap, HashSet};
use std::io::Read;

use serde::{Deserialize, Serialize};
use sightline_connectors::chunk::ChunkBuilder;
use sightline_files::feed::{FileStatus, convert_read_error, is_missing};
use sightline_types::error::{Error, Result, SqlState};

use super::settings::OnModified;
use super::tracker::{
    Cursor, DueFile, Files, Outcome, Plan, Tracker, compute_stamp, encode_position, reject_removed_file,
};

/// The position is written with every batch, and has [`ENTRY_DIGITS`] bytes for each file.
const FILES_MAX: usize = 50_000;
const ENTRY_DIGITS: usize = 37;
/// A removed file is remembered for so long, in case its volume was only unmounted.
const REMOVED_DAYS: u16 = 7;
const MICROS_PER_DAY: i64 = 86_400_000_000;
const BLOCK_BYTES: u64 = 1 << 20;

#[derive(Default)]
pub(super) struct WholeFiles {
    /// By the hash of the path.
    loaded: BTreeMap<u64, Loaded>,
    /// `loaded` as text, unless it has changed.
    encoded: Option<String>,
    current: Option<Current>,
    /// The first listing skips the files that were modified before this time.
    skip_before_us: Option<i64>,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
struct Version {
    stamp: u32,
    /// Of the content. It tells a modified file from one that was only touched or copied.
    checksum: u32,
}

#[derive(Clone, Copy)]
struct Loaded {
    version: Version,
    /// The day since 1970 on which it was first missing, or 0.
    removed_day: u16,
    /// Whether it was rejected as a whole, so that a corrected file may replace it.
    is_rejected: bool,
}

/// The file that has been read in part.
#[derive(Clone, Serialize, Deserialize)]
struct Current {
    path: String,
    version: Version,
    cursor: Cursor,
}

#[derive(Serialize, Deserialize)]
struct Position<Text> {
    current: Option<Current>,
    /// Fixed-width hexadecimal entries.
    loaded: Text,
}

impl WholeFiles {
    pub(super) fn new(skip_before_us: Option<i64>) -> WholeFiles {
        WholeFiles { skip_before_us, ..WholeFiles::default() }
    }

    pub(super) fn parse(position: &str) -> Option<WholeFiles> {
        let Position::<String> { current, loaded } = serde_json::from_str(position).ok()?;
        let parse_entry = |start: usize| {
            let field = |from: usize, to: usize| u64::from_str_radix(loaded.get(start + from..start + to)?, 16).ok();
            let version = Version { stamp: field(16, 24)? as u32, checksum: field(24, 32)? as u32 };
            let entry = Loaded { version, removed_day: field(32, 36)? as u16, is_rejected: field(36, 37)? != 0 };
            Some((field(0, 16)?, entry))
        };
        let entries = (0..loaded.len()).step_by(ENTRY_DIGITS).map(parse_entry).collect::<Option<_>>()?;
        Some(WholeFiles { loaded: entries, encoded: Some(loaded), current, skip_before_us: None })
    }

    fn remember(&mut self, path: &str, version: Version, is_rejected: bool) {
        self.loaded.insert(hash_path(path), Loaded { version, removed_day: 0, is_rejected });
        self.encoded = None;
    }

    /// Checks that the partly read file is still the same.
    fn check_current(&mut self, files: &Files, listed: &[FileStatus], chunk: &mut ChunkBuilder) -> Result<()> {
        let Some(mut current) = self.current.clone() else { return Ok(()) };
        if current.cursor == Cursor::default() {
            self.current = None;
            return Ok(());
        }
        let Some(file) = listed.iter().find(|file| file.path == current.path) else {
            reject_removed_file(&current.path, current.cursor, chunk);
            self.current = None;
            return Ok(());
        };
        if current.version.stamp != compute_stamp(file) {
            let version = read_version(files, file)?;
            if version.checksum != current.version.checksum {
                // It is then handled like any modified file.
                self.remember(&current.path, current.version, false);
                self.current = None;
                return Ok(());
            }
            current.version = version;
        }
        self.current = Some(current);
        Ok(())
    }

    /// Whether a settled file must be read, given that it is not known with this stamp.
    fn is_due(&mut self, files: &Files, file: &FileStatus) -> Result<bool> {
        let Some(known) = self.loaded.get(&hash_path(&file.path)).copied() else { return Ok(true) };
        let version = match read_version(files, file) {
            Err(error) if is_missing(&error) => return Ok(false),
            version => version?,
        };
        if version.checksum == known.version.checksum {
            self.remember(&file.path, version, known.is_rejected);
            return Ok(false);
        }
        match files.settings.on_modified {
            _ if known.is_rejected || known.removed_day != 0 => Ok(true),
            OnModified::Reload => Ok(true),
            OnModified::Ignore => {
                self.remember(&file.path, version, false);
                Ok(false)
            }
            OnModified::Pause => {
                let message = format!("file \"{}\" was modified after it was loaded", file.path);
                Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message).hint(
                    "Set the source's option on_modified to 'reload' or 'ignore'. For files that grow, use tail = true.",
                ))
            }
        }
    }

    fn forget_removed(&mut self, listed: &[FileStatus], now_us: i64) {
        let today = u16::try_from(now_us / MICROS_PER_DAY).unwrap_or(u16::MAX).max(1);
        let present: HashSet<u64> = listed.iter().map(|file| hash_path(&file.path)).collect();
        let new_count = present.iter().filter(|key| !self.loaded.contains_key(key)).count();
        let mut excess = (self.loaded.len() + new_count).saturating_sub(FILES_MAX);
        self.loaded.retain(|key, entry| {
            if present.contains(key) {
                return true;
            }
            if entry.removed_day == 0 {
                (entry.removed_day, self.encoded) = (today, None);
            }
            let is_retained = excess == 0 && today.saturating_sub(entry.removed_day) <= REMOVED_DAYS;
            if !is_retained {
                (excess, self.encoded) = (excess.saturating_sub(1), None);
            }
            is_retained
        });
    }
}

impl Tracker for WholeFiles {
    fn plan(&mut self, files: &Files, listed: Vec<FileStatus>, now_us: i64, chunk: &mut ChunkBuilder) -> Result<Plan> {
        if listed.len() > FILES_MAX {
            let message = format!("path \"{}\" matches more than {FILES_MAX} files", files.settings.path);
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message)
                .hint("Move loaded files elsewhere, or use a narrower pattern."));
        }
        self.check_current(files, &listed, chunk)?;
        self.forget_removed(&listed, now_us);
        let mut plan = Plan::default();
        // A writer creates its file before it has anything to write.
        for file in listed.into_iter().filter(|file| file.size > 0) {
            let known = self.loaded.get(&hash_path(&file.path)).copied();
            if self.current.as_ref().is_some_and(|current| current.path == file.path) {
                plan.due.insert(0, DueFile::of_whole(file));
            } else if let Some(known) = known.filter(|known| known.version.stamp == compute_stamp(&file)) {
                if known.removed_day != 0 {
                    self.remember(&file.path, known.version, known.is_rejected);
                }
            } else if self.skip_before_us.is_some_and(|time| file.modified_us < time) {
                self.remember(&file.path, read_version(files, &file)?, false);
            } else if let Some(wait) = files.find_settle_wait(&file, now_us) {
                plan.unsettled.push(wait);
            } else if self.is_due(files, &file)? {
                plan.due.push(DueFile::of_whole(file));
            }
        }
        self.skip_before_us = None;
        Ok(plan)
    }

    fn begin(&mut self, files: &Files, file: &FileStatus) -> Result<Cursor> {
        if let Some(current) = self.current.as_ref().filter(|current| current.path == file.path) {
            return Ok(current.cursor);
        }
        let version = read_version(files, file)?;
        self.current = Some(Current { path: file.path.clone(), version, cursor: Cursor::default() });
        Ok(Cursor::default())
    }

    fn advance(&mut self, _file: &FileStatus, cursor: Cursor, outcome: Outcome) {
        let Some(current) = self.current.take() else { return };
        match outcome {
            Outcome::ChunkFull => self.current = Some(Current { cursor, ..current }),
            _ => self.remember(
                &current.path,
                current.version,
                outcome == Outcome::Damaged && cursor == Cursor::default(),
            ),
        }
    }

    fn write_position(&mut self) -> Result<String> {
        let write_entry = |(key, entry): (&u64, &Loaded)| {
            let Version { stamp, checksum } = entry.version;
            format!("{key:016x}{stamp:08x}{checksum:08x}{:04x}{}", entry.removed_day, u8::from(entry.is_rejected))
        };
        let loaded = self.encoded.get_or_insert_with(|| self.loaded.iter().map(write_entry).collect());
        encode_position(&Position { current: self.current.clone(), loaded: loaded.as_str() })
    }
}

/// An object's tag stands for its content, and a preview never compares versions.
fn read_version(files: &Files, file: &FileStatus) -> Result<Version> {
    let stamp = compute_stamp(file);
    if file.id.is_none() || files.settings.is_preview {
        return Ok(Version { stamp, checksum: stamp });
    }
    let (mut reader, mut hasher, mut block) = (files.root.open(&file.path)?, crc32fast::Hasher::new(), Vec::new());
    while reader.by_ref().take(BLOCK_BYTES).read_to_end(&mut block).map_err(convert_read_error)? > 0 {
        files.cancellation.check()?;
        hasher.update(&block);
        block.clear();
    }
    Ok(Version { stamp, checksum: hasher.finalize() })
}

/// FNV-1a. It is stored, so it must never change.
fn hash_path(path: &str) -> u64 {
    path.bytes().fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3))
}
