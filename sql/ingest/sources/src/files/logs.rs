//! Tracks files that grow and are rotated.
//!
//! A log is followed by its inode, which survives a rename. When the inode is gone or has other content, the log is searched
//! by its first bytes, which survive `copytruncate`, compression and a move to another node.

use std::collections::hash_map::Entry;
use std::collections::{HashMap, HashSet};
use std::io::Read;

use serde::{Deserialize, Serialize};
use sightline_connectors::chunk::ChunkBuilder;
use sightline_connectors::failure::is_row_error;
use sightline_files::feed::{FileStatus, convert_read_error, find_folder};
use sightline_types::error::{Error, Result, SqlState};

use super::tracker::{
    Cursor, DueFile, Files, Outcome, Plan, Tracker, compute_stamp, encode_position, is_default, reject_removed_file,
    report_replaced,
};

const LOGS_MAX: usize = 5000;
/// So many bytes of text identify a log.
const HEAD_BYTES: u64 = 1024;
/// Some tools round the modification time of a copy down.
const TIME_TOLERANCE_US: i64 = 2_000_000;

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Logs {
    logs: Vec<Log>,
}

#[derive(Clone, Default, Serialize, Deserialize)]
struct Log {
    path: String,
    /// As text, since readers of JSON may round large numbers.
    id: String,
    size: u64,
    modified_us: i64,
    head_length: usize,
    head_checksum: u32,
    cursor: Cursor,
    /// The stamp that the file had when it was last read to its end.
    read_stamp: Option<u32>,
    /// Whether a last line without a line break is unread.
    #[serde(default, skip_serializing_if = "is_default")]
    has_open_line: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    is_rotated: bool,
}

/// One look at the files. It reads each directory and the head of each file at most once.
struct Survey<'a> {
    files: &'a Files,
    listed: &'a [FileStatus],
    by_id: HashMap<String, &'a FileStatus>,
    folders: HashMap<String, Vec<FileStatus>>,
    heads: HashMap<String, Vec<u8>>,
    /// The ids of the files that belong to a log.
    claimed: HashSet<String>,
}

impl Logs {
    pub(super) fn parse(position: &str) -> Option<Logs> {
        serde_json::from_str(position).ok()
    }

    fn find_log(&mut self, file: &FileStatus) -> Option<&mut Log> {
        let id = write_id(file);
        self.logs.iter_mut().find(|log| log.id == id)
    }
}

impl Tracker for Logs {
    fn plan(&mut self, files: &Files, listed: Vec<FileStatus>, now_us: i64, chunk: &mut ChunkBuilder) -> Result<Plan> {
        if listed.len() > LOGS_MAX {
            let message = format!("path \"{}\" matches more than {LOGS_MAX} logs", files.settings.path);
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message).hint("Use a narrower pattern."));
        }
        let mut survey = Survey::new(files, &listed);
        let (mut found, mut lost, mut plan) = (Vec::new(), Vec::new(), Plan::default());
        for log in self.logs.iter().cloned() {
            match survey.find_by_id(&log)? {
                Some(file) => found.push(survey.claim(log, file)?),
                None => lost.push(log),
            }
        }
        let mut missing = Vec::new();
        for log in lost {
            match survey.find_by_head(&log)? {
                Some(file) => found.push(survey.claim(log, file)?),
                None => missing.push(log),
            }
        }
        // In the order of their names, so that a log precedes its copies.
        for file in &listed {
            if survey.claimed.contains(&write_id(file)) || survey.is_copy(file, &found)? {
                continue;
            }
            match files.find_settle_wait(file, now_us).filter(|_| is_compressed(file)) {
                Some(wait) => plan.unsettled.push(wait),
                None => found.push(survey.claim(Log { path: file.path.clone(), ..Log::default() }, file.clone())?),
            }
        }
        // Without any file, the volume may only be unmounted.
        if !listed.is_empty() {
            for log in missing.drain(..).filter(Log::has_unread_text) {
                reject_removed_file(&log.path, log.cursor, chunk);
            }
        }
        self.logs = missing;
        found.sort_by_key(|(log, _)| log.modified_us);
        for (log, status) in found {
            let is_abandoned = log.is_rotated && files.find_settle_wait(&status, now_us).is_none();
            let is_complete = is_abandoned || is_compressed(&status) || files.settings.is_preview;
            if log.read_stamp != Some(compute_stamp(&status)) || log.has_open_line && is_complete {
                plan.due.push(DueFile { status, is_complete });
            }
            self.logs.push(log);
        }
        Ok(plan)
    }

    fn begin(&mut self, files: &Files, file: &FileStatus) -> Result<Cursor> {
        let log = self.find_log(file).ok_or_else(|| Error::internal("a log was not planned"))?;
        // It may have been truncated and refilled while other files were read.
        if !log.has_head(&read_head(files, file)?) {
            return Err(report_replaced(file));
        }
        Ok(log.cursor)
    }

    fn advance(&mut self, file: &FileStatus, cursor: Cursor, outcome: Outcome) {
        if let Some(log) = self.find_log(file) {
            log.cursor = cursor;
            log.read_stamp = (outcome != Outcome::ChunkFull).then(|| compute_stamp(file));
            log.has_open_line = outcome == Outcome::EndedInRecord;
        }
    }

    fn write_position(&mut self) -> Result<String> {
        encode_position(&*self)
    }
}

impl Log {
    fn has_head(&self, head: &[u8]) -> bool {
        head.get(..self.head_length).is_some_and(|head| crc32fast::hash(head) == self.head_checksum)
    }

    fn has_unread_text(&self) -> bool {
        self.has_open_line || self.read_stamp.is_none() && self.size > 0
    }

    fn is_unchanged(&self, file: &FileStatus) -> bool {
        (self.size, self.modified_us) == (file.size, file.modified_us) && self.id == write_id(file)
    }
}

impl<'a> Survey<'a> {
    fn new(files: &'a Files, listed: &'a [FileStatus]) -> Survey<'a> {
        let by_id = listed.iter().rev().map(|file| (write_id(file), file)).collect();
        Survey { files, listed, by_id, folders: HashMap::new(), heads: HashMap::new(), claimed: HashSet::new() }
    }

    /// Finds a log that has at most grown or been renamed.
    fn find_by_id(&mut self, log: &Log) -> Result<Option<FileStatus>> {
        let is_same = |file: &FileStatus| write_id(file) == log.id;
        let file = match self.by_id.get(&log.id) {
            Some(file) => Some((*file).clone()),
            None => match self.files.root.read_status(&log.path).ok().flatten().filter(is_same) {
                Some(file) => Some(file),
                None => self.list_neighbours(log)?.into_iter().find(is_same),
            },
        };
        let Some(file) = file.filter(|file| file.size >= log.size) else { return Ok(None) };
        Ok((log.is_unchanged(&file) || log.has_head(self.load_head(&file)?)).then_some(file))
    }

    /// Finds a copy of a log: at the same path, among the other listed files, or beside it under a similar name.
    fn find_by_head(&mut self, log: &Log) -> Result<Option<FileStatus>> {
        if log.head_length == 0 {
            return Ok(None);
        }
        let folder_length = find_folder(&log.path).len();
        let stem = log.path[folder_length..].find('.').map_or(&log.path[..], |at| &log.path[..folder_length + at]);
        let mut neighbours = self.list_neighbours(log)?;
        neighbours
            .retain(|file| file.path.starts_with(stem) && file.modified_us >= log.modified_us - TIME_TOLERANCE_US);
        let listed = self.listed;
        let mut candidates: Vec<&FileStatus> = listed.iter().chain(&neighbours).collect();
        candidates.sort_by_key(|file| (file.path != log.path, file.size < log.size));
        for file in candidates {
            let id = write_id(file);
            let is_successor = id == log.id || file.path == log.path && file.size < log.size;
            if !is_successor && !self.claimed.contains(&id) && log.has_head(self.load_head(file)?) {
                return Ok(Some(file.clone()));
            }
        }
        Ok(None)
    }

    /// Whether a file is a copy of a log that still exists, as in the middle of a rotation.
    fn is_copy(&mut self, file: &FileStatus, found: &[(Log, FileStatus)]) -> Result<bool> {
        for (log, original) in found.iter().filter(|(log, _)| file.path.starts_with(&log.path)) {
            let head = self.load_head(file)?.to_vec();
            let is_whole_match = log.head_length as u64 == HEAD_BYTES && log.has_head(&head);
            if is_whole_match || self.load_head(original)?.starts_with(&head) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Records that a log is now in this file.
    fn claim(&mut self, mut log: Log, file: FileStatus) -> Result<(Log, FileStatus)> {
        if !log.is_unchanged(&file) {
            let head = self.load_head(&file)?;
            (log.head_length, log.head_checksum) = (head.len(), crc32fast::hash(head));
            (log.id, log.size, log.modified_us) = (write_id(&file), file.size, file.modified_us);
        }
        log.is_rotated |= log.path != file.path;
        log.path.clone_from(&file.path);
        self.claimed.insert(log.id.clone());
        Ok((log, file))
    }

    fn list_neighbours(&mut self, log: &Log) -> Result<Vec<FileStatus>> {
        let folder = find_folder(&log.path);
        Ok(match self.folders.entry(folder.to_string()) {
            Entry::Occupied(known) => known.get().clone(),
            Entry::Vacant(free) => free.insert(self.files.root.list_folder(folder)?).clone(),
        })
    }

    fn load_head(&mut self, file: &FileStatus) -> Result<&[u8]> {
        Ok(match self.heads.entry(write_id(file)) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(free) => free.insert(read_head(self.files, file)?),
        })
    }
}

/// Returns the first bytes of the text; none of a damaged file.
///
/// # Errors
/// 58P01 if the path no longer leads to this file.
fn read_head(files: &Files, file: &FileStatus) -> Result<Vec<u8>> {
    files.cancellation.check()?;
    let mut head = Vec::new();
    let text = files.root.open_text(&file.path, files.settings.encoding.as_deref(), false);
    match text.and_then(|text| text.reader.take(HEAD_BYTES).read_to_end(&mut head).map_err(convert_read_error)) {
        Err(error) if !is_row_error(&error) => Err(error),
        _ => files.check_unchanged(file).map(|()| head),
    }
}

fn write_id(file: &FileStatus) -> String {
    format!("{:x}", file.id.unwrap_or_default())
}

fn is_compressed(file: &FileStatus) -> bool {
    file.path.ends_with(".gz") || file.path.ends_with(".zst")
}
