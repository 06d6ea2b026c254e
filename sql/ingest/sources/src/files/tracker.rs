//! What the ways of tracking files have in common.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use sightline_connectors::chunk::ChunkBuilder;
use sightline_files::Root;
use sightline_files::feed::{Cancellation, FileStatus};
use sightline_types::error::{Error, Result, SqlState};

use super::settings::Settings;

/// Decides which files are read, and remembers how far. Every call may block.
pub(super) trait Tracker: Send {
    /// Compares a listing with what has been read, and returns the files that are due. Reports lost rows in `chunk`.
    /// After an error it can be called again.
    fn plan(&mut self, files: &Files, listed: Vec<FileStatus>, now_us: i64, chunk: &mut ChunkBuilder) -> Result<Plan>;

    /// Starts a file of the last plan, and returns where reading begins.
    fn begin(&mut self, files: &Files, file: &FileStatus) -> Result<Cursor>;

    /// Records how far the started file has been read.
    fn advance(&mut self, file: &FileStatus, cursor: Cursor, outcome: Outcome);

    /// Returns its state as JSON.
    fn write_position(&mut self) -> Result<String>;
}

/// The files of one source.
pub(super) struct Files {
    pub(super) root: Root,
    pub(super) settings: Settings,
    pub(super) cancellation: Cancellation,
}

#[derive(Default)]
pub(super) struct Plan {
    pub(super) due: Vec<DueFile>,
    /// For each file that may still be incomplete, the time until it has settled.
    pub(super) unsettled: Vec<Duration>,
}

pub(super) struct DueFile {
    pub(super) status: FileStatus,
    /// Whether nothing will be appended, so that the last line needs no line break.
    pub(super) is_complete: bool,
    /// The zero bytes before the text of a log.
    pub(super) hole: u64,
}

impl DueFile {
    pub(super) fn of_whole(status: FileStatus) -> DueFile {
        DueFile { status, is_complete: true, hole: 0 }
    }
}

/// A place between two records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Cursor {
    /// In the decompressed UTF-8 text, or in an Avro file.
    pub(super) offset: u64,
    /// The lines before it, or the rows of a binary file.
    pub(super) line: u64,
    /// The rows already taken from the Avro block or JSON document at the offset.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) taken: u64,
    /// Whether it is inside a JSON array of rows.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) is_in_array: bool,
}

/// Why reading a file stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Outcome {
    ChunkFull,
    Ended,
    /// The last record of a growing file is incomplete.
    EndedInRecord,
    /// The rest of the file cannot be read, which a reject reports.
    Damaged,
}

impl Files {
    /// Returns how long a file must still remain unchanged, if at all. The writer's clock may be ahead.
    pub(super) fn find_settle_wait(&self, file: &FileStatus, now_us: i64) -> Option<Duration> {
        let age = Duration::from_micros(now_us.abs_diff(file.modified_us));
        self.settings.settle_time.checked_sub(age).filter(|wait| !wait.is_zero() && !self.settings.is_preview)
    }

    /// Checks that a local file is still the listed one. A log may have grown.
    ///
    /// # Errors
    /// 58P01, upon which the files are listed again.
    pub(super) fn check_unchanged(&self, file: &FileStatus) -> Result<()> {
        let may_grow = self.settings.is_tail;
        let is_same =
            |now: FileStatus| if may_grow { now.id == file.id && now.size >= file.size } else { now == *file };
        let is_exempt = file.id.is_none() || self.settings.is_preview;
        if is_exempt || self.root.read_status(&file.path)?.is_some_and(is_same) {
            Ok(())
        } else {
            Err(report_replaced(file))
        }
    }

    /// As [`check_unchanged`](Self::check_unchanged), but also for an object, at the cost of a request. Once it is open, the
    /// store refuses reads of another version.
    pub(super) fn check_opened(&self, file: &FileStatus) -> Result<()> {
        if file.id.is_some() || self.settings.is_preview {
            return self.check_unchanged(file);
        }
        let now = self.root.open(&file.path)?;
        // Not every store quotes a tag in both places.
        let tags = [file.tag.as_str(), now.tag()].map(|tag| tag.trim_matches('"'));
        let is_same = (tags[0] == tags[1] || tags.contains(&"")) && now.size()? == file.size;
        if is_same { Ok(()) } else { Err(report_replaced(file)) }
    }
}

pub(super) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// A checksum of the metadata, which changes whenever the file does.
pub(super) fn compute_stamp(file: &FileStatus) -> u32 {
    let time = if file.tag.is_empty() { file.modified_us } else { 0 };
    crc32fast::hash(format!("{} {time} {}", file.size, file.tag).as_bytes())
}

pub(super) fn encode_position(position: &impl Serialize) -> Result<String> {
    serde_json::to_string(position).map_err(|cause| Error::internal("could not encode a position").source(cause))
}

/// Adds the reject for a file that was removed before all of it was read.
pub(super) fn reject_removed_file(path: &str, cursor: Cursor, chunk: &mut ChunkBuilder) {
    let message = format!("file \"{path}\" was removed or truncated before it was read to the end");
    let origin = format!("file \"{path}\", after line {}", cursor.line);
    chunk.reject(&origin, b"", Error::new(SqlState::BAD_COPY_FILE_FORMAT, message));
}

/// 58P01: the listed file no longer exists.
pub(super) fn report_replaced(file: &FileStatus) -> Error {
    Error::new(SqlState::new("58P01"), format!("file \"{}\" changed while it was opened", file.path))
}
