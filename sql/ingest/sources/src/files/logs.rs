//! Tracks files that grow and are rotated.
//!
//! A log is followed by its inode, which survives a rename. When the inode is gone or has other content, the log is searched
//! by its first bytes, which survive `copytruncate`, compression and a move to another node. A rotation may leave a copy beside
//! the log for a while. The copy is not read, but remembered as the place where the log will continue.

use std::collections::hash_map::Entry;
use std::collections::{HashMap, HashSet};

use memchr::memchr_iter;
use serde::{Deserialize, Serialize};
use sightline_connectors::chunk::ChunkBuilder;
use sightline_files::feed::{FileStatus, find_folder};
use sightline_types::error::{Error, Result, SqlState};

use super::head::Head;
use super::tracker::{
    Cursor, DueFile, Files, Outcome, Plan, Tracker, compute_stamp, encode_position, is_default, reject_removed_file,
    report_replaced,
};

const LOGS_MAX: usize = 5000;
/// So many bytes of text identify a log.
const HEAD_BYTES: usize = 1024;
/// So many are compared to tell a copy from another log with the same header.
const COMPARED_BYTES: usize = 1 << 20;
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
    /// The zero bytes before the head. Older positions count them as its start.
    #[serde(default, skip_serializing_if = "is_default")]
    hole: u64,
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
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    copies: Vec<LogCopy>,
}

/// A file whose text is the start of a log's.
#[derive(Clone, Serialize, Deserialize)]
struct LogCopy {
    id: String,
    stamp: u32,
    /// None unless all of it was compared.
    end: Option<Cursor>,
}

/// One look at the files. It reads each directory and the head of each file at most once.
struct Survey<'a> {
    files: &'a Files,
    listed: &'a [FileStatus],
    by_id: HashMap<String, &'a FileStatus>,
    folders: HashMap<String, Vec<FileStatus>>,
    heads: HashMap<String, Head>,
    /// By id, the holes that logs had.
    holes: HashMap<String, u64>,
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
        let mut survey = Survey::new(files, &listed, &self.logs);
        let (mut found, mut lost, mut plan) = (Vec::new(), Vec::new(), Plan::default());
        let mut unknown = Vec::new();
        for log in self.logs.iter().cloned() {
            match survey.find_by_id(&log)? {
                // It was empty, and may have become a copy since.
                Some(file) if log.head_length == 0 && !log.is_unchanged(&file) => unknown.push((Some(log), file)),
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
        let waiting: HashSet<String> = unknown.iter().map(|(_, file)| write_id(file)).collect();
        unknown
            .extend(listed.iter().filter(|file| !waiting.contains(&write_id(file))).map(|file| (None, file.clone())));
        // A log precedes its copies, whose names are longer.
        unknown.sort_by_key(|(_, file)| (is_compressed(file), file.path.len()));
        for (log, file) in unknown {
            if survey.claimed.contains(&write_id(&file)) || survey.note_copy(&file, &mut found)? {
                continue;
            }
            match (log, files.find_settle_wait(&file, now_us).filter(|_| is_compressed(&file))) {
                (Some(log), _) => found.push(survey.claim(log, file)?),
                (None, Some(wait)) => plan.unsettled.push(wait),
                (None, None) => found.push(survey.claim(Log { path: file.path.clone(), ..Log::default() }, file)?),
            }
        }
        // Without any file, the volume may only be unmounted.
        if !listed.is_empty() {
            for log in missing.drain(..).filter(Log::has_unread_text) {
                reject_removed_file(&log.path, log.cursor, chunk);
            }
        }
        self.logs = missing;
        found.sort_by(|(a, _), (b, _)| (a.modified_us, &a.path).cmp(&(b.modified_us, &b.path)));
        for (mut log, status) in found {
            log.copies.retain(|copy| survey.find_copy(copy).is_some());
            let is_abandoned = log.is_rotated && files.find_settle_wait(&status, now_us).is_none();
            let is_complete = is_abandoned || is_compressed(&status) || files.settings.is_preview;
            if log.read_stamp != Some(compute_stamp(&status)) || log.has_open_line && is_complete {
                plan.due.push(DueFile { status, is_complete, hole: log.hole });
            }
            self.logs.push(log);
        }
        Ok(plan)
    }

    fn begin(&mut self, files: &Files, file: &FileStatus) -> Result<Cursor> {
        let log = self.find_log(file).ok_or_else(|| Error::internal("a log was not planned"))?;
        // It may have been truncated and refilled while other files were read.
        if !log.has_head(&Head::read(files, file, log.hole, HEAD_BYTES)?) {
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
    fn has_head(&self, head: &Head) -> bool {
        let mut start = vec![0; if self.hole == 0 { head.hole.min(HEAD_BYTES as u64) as usize } else { 0 }];
        start.extend(&head.text);
        let has_text = start.get(..self.head_length).is_some_and(|start| crc32fast::hash(start) == self.head_checksum);
        has_text && (self.hole == 0 || self.hole == head.hole || self.head_length == 0)
    }

    fn has_unread_text(&self) -> bool {
        self.has_open_line || self.read_stamp.is_none() && self.size > 0
    }

    fn is_unchanged(&self, file: &FileStatus) -> bool {
        (self.size, self.modified_us) == (file.size, file.modified_us) && self.id == write_id(file)
    }
}

impl LogCopy {
    fn new(file: &FileStatus, head: &Head) -> LogCopy {
        let (offset, line) = (head.hole + head.text.len() as u64, memchr_iter(b'\n', &head.text).count() as u64);
        let end = (head.text.len() < COMPARED_BYTES).then_some(Cursor { offset, line, ..Cursor::default() });
        LogCopy { id: write_id(file), stamp: compute_stamp(file), end }
    }

    fn is_in(&self, file: &FileStatus) -> bool {
        self.id == write_id(file) && self.stamp == compute_stamp(file)
    }
}

impl<'a> Survey<'a> {
    fn new(files: &'a Files, listed: &'a [FileStatus], logs: &[Log]) -> Survey<'a> {
        let by_id = listed.iter().rev().map(|file| (write_id(file), file)).collect();
        let holes = logs.iter().filter(|log| log.hole > 0).map(|log| (log.id.clone(), log.hole)).collect();
        Survey { files, listed, by_id, folders: HashMap::new(), heads: HashMap::new(), holes, claimed: HashSet::new() }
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
        let stem = &log.path[..log.path.len() - find_name(&log.path).len() + find_stem(&log.path).len()];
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
        // A copy that was taken early may be shorter than the head.
        Ok(log.copies.iter().filter_map(|copy| self.find_copy(copy)).max_by_key(|file| file.modified_us).cloned())
    }

    /// Finds a copy that has not changed, and is not a log itself.
    fn find_copy(&self, copy: &LogCopy) -> Option<&'a FileStatus> {
        self.by_id.get(&copy.id).copied().filter(|file| copy.is_in(file) && !self.claimed.contains(&copy.id))
    }

    /// Whether a file is a copy of a log that still exists, as in the middle of a rotation. If so, the log remembers it.
    fn note_copy(&mut self, file: &FileStatus, found: &mut [(Log, FileStatus)]) -> Result<bool> {
        if found.iter().flat_map(|(log, _)| &log.copies).any(|copy| copy.is_in(file)) {
            return Ok(true);
        }
        let head = self.load_head(file)?.clone();
        if head.text.is_empty() {
            // A compressed file has no head until it is complete.
            return Ok(is_compressed(file) && found.iter().any(|(log, _)| file.path.starts_with(&log.path)));
        }
        let (checksum, mut compared) = (crc32fast::hash(&head.text), None);
        for (log, original) in found {
            // Two logs may well begin with the same few lines, so those need a name that tells of a rotation.
            let is_likely = if head.text.len() == HEAD_BYTES {
                (log.head_length, log.head_checksum) == (HEAD_BYTES, checksum)
            } else {
                is_named_as_copy(file, original) && self.load_head(original)?.starts_with(&head)
            };
            if !is_likely {
                continue;
            }
            let copy = match compared.take() {
                Some(copy) => copy,
                None => Head::read(self.files, file, head.hole, COMPARED_BYTES)?,
            };
            if Head::read(self.files, original, log.hole, copy.text.len())?.starts_with(&copy) {
                log.copies.push(LogCopy::new(file, &copy));
                return Ok(true);
            }
            compared = Some(copy);
        }
        Ok(false)
    }

    /// Records that a log is now in this file.
    fn claim(&mut self, mut log: Log, file: FileStatus) -> Result<(Log, FileStatus)> {
        // If the copy grows, it was another log after all, and what it gains is unread.
        let end = log.copies.iter().find(|copy| copy.is_in(&file)).and_then(|copy| copy.end);
        log.cursor = end.filter(|end| end.offset < log.cursor.offset).unwrap_or(log.cursor);
        if !log.is_unchanged(&file) || log.read_stamp.is_none() {
            let head = self.load_head(&file)?;
            (log.hole, log.head_length, log.head_checksum) = (head.hole, head.text.len(), crc32fast::hash(&head.text));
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

    fn load_head(&mut self, file: &FileStatus) -> Result<&Head> {
        Ok(match self.heads.entry(write_id(file)) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(free) => {
                let hole = self.holes.get(free.key()).copied().unwrap_or(0);
                free.insert(Head::read(self.files, file, hole, HEAD_BYTES)?)
            }
        })
    }
}

/// Whether a rotation would give such a name: `app.log` becomes `app.log.old`, `app-20260105.log` or any compressed file.
fn is_named_as_copy(file: &FileStatus, original: &FileStatus) -> bool {
    let stem = find_stem(&original.path);
    let is_numbered = |rest: &str| {
        let extends_number =
            stem.ends_with(|c: char| c.is_ascii_digit()) && rest.starts_with(|c: char| c.is_ascii_digit());
        rest.contains(|c: char| c.is_ascii_digit()) && !extends_number
    };
    file.path.starts_with(&original.path)
        || find_name(&file.path).strip_prefix(stem).is_some_and(is_numbered)
            && find_name(&file.path) != find_name(&original.path)
        || is_compressed(file) && !is_compressed(original)
}

fn find_name(path: &str) -> &str {
    path.rsplit_once('/').map_or(path, |(_, name)| name)
}

/// The name up to its first dot.
fn find_stem(path: &str) -> &str {
    find_name(path).split('.').next().unwrap_or_default()
}

fn write_id(file: &FileStatus) -> String {
    format!("{:x}", file.id.unwrap_or_default())
}

fn is_compressed(file: &FileStatus) -> bool {
    file.path.ends_with(".gz") || file.path.ends_with(".zst")
}
