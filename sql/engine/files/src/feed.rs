//! Lists and reads files piece by piece, for a source that remembers how far it has read. Every call may block.
//!
//! The caller checks the privilege to read files, and tracks the offsets.

mod csv;
mod parquet;
mod record;
mod sheet;

use std::fs::Metadata;
use std::io::Read;
use std::os::unix::fs::MetadataExt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::UNIX_EPOCH;

use encoding_rs::{UTF_8, UTF_16BE, UTF_16LE};
use glob::Pattern;
use sightline_context::query::QueryContext;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

pub use self::csv::{CsvOptions, CsvReader, CsvRecord};
pub use self::parquet::ParquetReader;
pub use self::sheet::{SheetOptions, SheetReader};
use crate::bucket::{Stop, is_remote};
use crate::layout::fold_name;
use crate::{Root, bytes};

const WILDCARDS: [char; 3] = ['*', '?', '['];
/// The endings of files that a program is still writing. They are not listed as files of a folder.
const TEMPORARY_ENDINGS: [&str; 4] = [".tmp", ".part", ".crdownload", ".filepart"];
const UNDEFINED_FILE: SqlState = SqlState::new("58P01");

/// A file as it was listed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileStatus {
    pub path: String,
    pub size: u64,
    pub modified_us: i64,
    /// Stays the same when a local file is renamed. None for an object.
    pub id: Option<u64>,
    /// An object's entity tag.
    pub tag: String,
}

/// The text of a file, decompressed and in UTF-8.
pub struct FileText {
    pub reader: Box<dyn Read + Send>,
    /// Where the text starts in the file, if it is stored unchanged.
    pub stored_at: Option<u64>,
}

/// The columns that are read from each file.
#[derive(Clone, Debug)]
pub struct WantedColumns {
    /// Their names in the file, and their types.
    pub columns: Vec<(String, SqlType)>,
    /// Whether a column that a file lacks is NULL, instead of an error. It must have at least one.
    pub allows_missing: bool,
}

/// Stops the work of a reader, which may outlive the statement that opened it.
#[derive(Clone, Debug, Default)]
pub struct Cancellation(Arc<AtomicBool>);

impl Cancellation {
    pub fn cancel(&self) {
        self.0.store(true, Ordering::Relaxed);
    }

    /// # Errors
    /// 57014 once it is cancelled.
    pub fn check(&self) -> Result<()> {
        match self.0.load(Ordering::Relaxed) {
            true => Err(Error::new(SqlState::QUERY_CANCELED, "reading files was canceled")),
            false => Ok(()),
        }
    }
}

impl Root {
    /// As [`of`](Root::of), but independent of the statement.
    pub fn for_reader(ctx: &QueryContext, cancellation: Cancellation) -> Root {
        Root::with_buckets(ctx, Stop::Reader(cancellation))
    }

    /// Checks a pattern or the name of a file or folder, without reading anything.
    ///
    /// # Errors
    /// 42501 for a path that leads outside, 55000 without the setting, 22023 for an invalid pattern.
    pub fn check_pattern(&self, pattern: &str) -> Result<()> {
        match is_remote(pattern) {
            true => self.remote(pattern)?.check_name(pattern)?,
            false => drop(self.inside(pattern)?),
        }
        Pattern::new(pattern).map(drop).map_err(|e| {
            Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid pattern \"{pattern}\": {}", e.msg))
        })
    }

    /// Lists the files of a pattern or folder, or one file if it exists, by name.
    ///
    /// # Errors
    /// 58P01 if the folder before the first wildcard does not exist, and those of [`open`](Root::open).
    pub fn list_statuses(&self, pattern: &str) -> Result<Vec<FileStatus>> {
        let (mut files, is_folder) =
            if is_remote(pattern) { self.list_remote(pattern)? } else { self.list_local(pattern)? };
        files.retain(|file| !(is_folder && is_auxiliary(&file.path)));
        files.sort_by(|a, b| a.path.cmp(&b.path));
        Ok(files)
    }

    fn list_remote(&self, pattern: &str) -> Result<(Vec<FileStatus>, bool)> {
        let is_folder = pattern.ends_with('/');
        let pattern = if is_folder { format!("{pattern}*") } else { pattern.to_string() };
        let objects = self.remote(&pattern)?.list_objects(&pattern)?.into_iter().map(|(path, meta)| FileStatus {
            path,
            size: meta.size,
            modified_us: meta.last_modified.timestamp_micros(),
            id: None,
            tag: meta.e_tag.unwrap_or_default(),
        });
        Ok((objects.collect(), is_folder))
    }

    fn list_local(&self, pattern: &str) -> Result<(Vec<FileStatus>, bool)> {
        let path = self.normalize_path(pattern)?;
        let fixed = &path[..path.find(WILDCARDS).unwrap_or(path.len())];
        let parent = if pattern.ends_with('/') && fixed == path { fixed } else { find_folder(fixed) };
        if self.open_folder(parent, false)?.is_none() {
            return Err(Error::new(UNDEFINED_FILE, format!("directory \"{parent}\" does not exist")));
        }
        let is_folder = fixed == path && self.open_folder(&path, false).is_ok_and(|folder| folder.is_some());
        let paths = match (is_folder, fixed == path) {
            (true, _) => self.matching(&format!("{path}/*"))?,
            (false, true) => vec![path],
            (false, false) => self.matching(&path)?,
        };
        let files = paths.iter().filter_map(|path| self.read_status(path).transpose());
        Ok((files.collect::<Result<_>>()?, is_folder))
    }

    /// Lists the readable files of a local folder, among which a renamed file may be.
    pub fn list_folder(&self, folder: &str) -> Result<Vec<FileStatus>> {
        let names = self.names(std::path::Path::new(folder))?.into_iter().filter(|(_, is_folder)| !is_folder);
        let paths = names.map(|(name, _)| if folder.is_empty() { name } else { format!("{folder}/{name}") });
        Ok(paths.filter_map(|path| self.read_status(&path).ok()?).collect())
    }

    /// Returns the status of a local file; none if it does not exist.
    pub fn read_status(&self, path: &str) -> Result<Option<FileStatus>> {
        let metadata = match self.open_local(path) {
            Err(error) if is_missing(&error) => return Ok(None),
            file => file?.metadata()?,
        };
        let modified_us = metadata.mtime().saturating_mul(1_000_000).saturating_add(metadata.mtime_nsec() / 1000);
        let (path, size, id) = (path.to_string(), metadata.len(), Some(identify_file(&metadata)));
        Ok(Some(FileStatus { path, size, modified_us, id, tag: String::new() }))
    }

    /// Opens a file as text. Without a name or a byte order mark the encoding is UTF-8 or UTF-16, or with
    /// `guesses_legacy` also one that is recognised reliably. Any other text is read as UTF-8, so that only some lines are invalid.
    pub fn open_text(&self, path: &str, encoding: Option<&str>, guesses_legacy: bool) -> Result<FileText> {
        let guess = |start: &[u8], whole: bool| -> Result<(&'static encoding_rs::Encoding, bool)> {
            Ok(match crate::encoding::guess(start, whole, path) {
                Ok(found) if guesses_legacy && found.1 || found.0 == UTF_16LE || found.0 == UTF_16BE => found,
                _ => (UTF_8, true),
            })
        };
        let text = bytes::decode_text(self.open(path)?, path, encoding.map(bytes::encoding).transpose()?, &guess)?;
        let is_stored = text.encoding == UTF_8 && text.compression.is_none();
        Ok(FileText { reader: text.reader, stored_at: is_stored.then_some(text.mark as u64) })
    }
}

/// Checks the name of an encoding.
pub fn check_encoding(name: &str) -> Result<()> {
    bytes::encoding(name).map(drop)
}

/// Converts the error of a reader that this module returned.
pub fn convert_read_error(error: std::io::Error) -> Error {
    error.downcast::<Error>().unwrap_or_else(Error::from)
}

/// Whether an error reports that a file does not exist.
pub fn is_missing(error: &Error) -> bool {
    error.code() == UNDEFINED_FILE
}

/// The part of a path before its last slash.
pub fn find_folder(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(folder, _)| folder)
}

/// Whether a file is a marker such as `_SUCCESS`, a spreadsheet's lock, or still being written.
fn is_auxiliary(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path);
    name.starts_with(['_', '~']) || TEMPORARY_ENDINGS.iter().any(|ending| name.ends_with(ending))
}

/// The time of creation tells a new file from a removed one whose inode it reuses.
fn identify_file(metadata: &Metadata) -> u64 {
    let created = metadata.created().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok()).unwrap_or_default();
    metadata.ino() ^ (created.as_micros() as u64).rotate_left(32)
}

impl WantedColumns {
    /// Finds each column among the names in a file: exactly, or else without case, spaces, underscores and hyphens.
    fn find_fields(&self, names: &[&str], path: &str) -> Result<Vec<Option<usize>>> {
        let folded: Vec<String> = names.iter().map(|name| fold_name(name)).collect();
        let has_any = self.columns.iter().any(|(name, _)| folded.contains(&fold_name(name)));
        let hint = match has_any {
            true => "Correct the file, or set allow_missing_columns = true to read the column as NULL.",
            false => {
                "Give each column's name in the file with FROM. For a CSV file without a header, set header = false."
            }
        };
        let find = |(name, _): &(String, SqlType)| {
            let wanted = fold_name(name);
            let exact = names.iter().position(|known| *known == name.as_str());
            let found = exact.or_else(|| folded.iter().position(|known| *known == wanted));
            if found.is_some() || self.allows_missing && has_any {
                return Ok(found);
            }
            let message = format!("column \"{name}\" does not exist in file \"{path}\"");
            let shown = crate::row::abbreviate(&names.join(", "));
            Err(Error::new(SqlState::UNDEFINED_COLUMN, message).detail(format!("Its columns are: {shown}.")).hint(hint))
        };
        self.columns.iter().map(find).collect()
    }
}
