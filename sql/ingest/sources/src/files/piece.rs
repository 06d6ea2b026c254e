//! Files of a bucket that a reader gives to readers on other nodes, and the tracker of such a reader.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sightline_connectors::chunk::ChunkBuilder;
use sightline_files::feed::FileStatus;
use sightline_types::error::{Error, Result};

use super::tracker::{Cursor, DueFile, Files, Outcome, Plan, Tracker, encode_position};

/// Opening an object takes about as long as loading so many bytes.
const OPEN_BYTES: u64 = 256 << 10;

/// Consecutive files of a round. Never stored.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Piece {
    /// With their sizes, times and tags as listed.
    files: Vec<(String, u64, i64, String)>,
    /// In the first of them.
    start: Cursor,
}

/// How far each file of a piece has been read. It is the position of the piece's reader.
pub(super) type Outcomes = Vec<(Cursor, Outcome)>;

pub(super) fn parse_json<T: DeserializeOwned>(text: &str) -> Result<T> {
    serde_json::from_str(text).map_err(|cause| Error::internal("invalid piece of a source").source(cause))
}

/// The work of loading a file, in bytes.
pub(super) fn weigh_file(file: &DueFile) -> u64 {
    file.status.size.max(OPEN_BYTES)
}

/// Returns at most `count` pieces of whole files, of about `bytes` each. `start` is in the first file. There are none if one would
/// have most of the work: it would take as long as on one node, and without a commit in between.
pub(super) fn divide_files<'a>(
    due: impl Iterator<Item = &'a DueFile>,
    start: Cursor,
    count: usize,
    bytes: u64,
) -> Vec<Piece> {
    let (mut pieces, mut room) = (vec![Piece { files: Vec::new(), start }], bytes as i64);
    let (mut total, mut largest) = (0, 0);
    for file in due {
        let weight = weigh_file(file) as i64;
        // A file goes where most of it fits.
        if weight / 2 > room && total > 0 {
            if pieces.len() == count {
                break;
            }
            pieces.push(Piece::default());
            room += bytes as i64;
        }
        (room, total, largest) = (room - weight, total + weight, largest.max(weight));
        let FileStatus { path, size, modified_us, id: _, tag } = file.status.clone();
        pieces.last_mut().expect("there is a first one").files.push((path, size, modified_us, tag));
    }
    if 3 * largest > 2 * total { Vec::new() } else { pieces }
}

pub(super) struct PieceTracker {
    piece: Piece,
    outcomes: Outcomes,
}

impl PieceTracker {
    pub(super) fn new(piece: Piece) -> PieceTracker {
        PieceTracker { piece, outcomes: Vec::new() }
    }

    pub(super) fn list_due(&self) -> impl Iterator<Item = DueFile> {
        self.piece.files.iter().cloned().map(|(path, size, modified_us, tag)| {
            DueFile::of_whole(FileStatus { path, size, modified_us, id: None, tag })
        })
    }
}

impl Tracker for PieceTracker {
    /// Only the pipeline's own reader can tell what a missing file means.
    fn plan(&mut self, _: &Files, _: Vec<FileStatus>, _: i64, _: &mut ChunkBuilder) -> Result<Plan> {
        Err(crate::pipeline::report_changed_input())
    }

    fn begin(&mut self, files: &Files, file: &FileStatus) -> Result<Cursor> {
        let start = std::mem::take(&mut self.piece.start);
        if start != Cursor::default() {
            files.root.open(&file.path)?.check_version(&file.path, &file.tag, file.size)?;
        }
        Ok(start)
    }

    fn advance(&mut self, _: &FileStatus, cursor: Cursor, outcome: Outcome) {
        if outcome != Outcome::ChunkFull {
            self.outcomes.push((cursor, outcome));
        }
    }

    fn write_position(&mut self) -> Result<String> {
        encode_position(&self.outcomes)
    }
}
