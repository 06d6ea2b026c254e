//! Sources that are read from a position: topics, APIs and files.

use std::time::Duration;

use async_trait::async_trait;
use sightline_types::error::{Error, Result};
use sightline_types::sql_type::SqlType;

use crate::Context;
use crate::chunk::Chunk;
use crate::options::{OptionSpec, Options};

/// What `CREATE SOURCE` declared.
#[derive(Clone, Debug, Default)]
pub struct SourceSpec {
    pub columns: Vec<SourceColumn>,
    /// The word after FORMAT, in lower case.
    pub format: Option<String>,
    pub format_options: Options,
    pub options: Options,
}

#[derive(Clone, Debug)]
pub struct SourceColumn {
    pub name: String,
    pub ty: SqlType,
    /// The JSON path after FROM. Without one, the field has the column's name.
    pub path: Option<String>,
}

/// Where a reader starts.
#[derive(Clone, Debug)]
pub enum Start {
    /// Where the source's options say.
    Initial,
    /// After the [`Batch`] that had this position.
    After(String),
    /// At this time, in microseconds since 1970. A type that cannot seek reports 0A000.
    At(i64),
}

#[derive(Clone, Debug)]
pub struct ReadRequest {
    pub start: Start,
    /// For SELECT and connection tests, which must change nothing at the source.
    pub is_preview: bool,
    /// The largest committed value of the pipeline's `cursor` column, as text. It moves only when a reader has reached the end.
    pub cursor: Option<String>,
}

/// A word after `TYPE`.
#[async_trait]
pub trait SourceType: Send + Sync {
    fn name(&self) -> &'static str;

    fn list_options(&self) -> &'static [OptionSpec];

    /// Columns such as `_offset`, which follow the declared ones in every chunk.
    fn list_hidden_columns(&self) -> Vec<SourceColumn>;

    /// Whether a reader can wait for new rows, as `ON CHANGE` needs.
    fn can_follow(&self) -> bool;

    /// Validates a definition without connecting.
    fn check(&self, spec: &SourceSpec) -> Result<()>;

    async fn open(&self, context: &Context, spec: &SourceSpec, request: ReadRequest) -> Result<Box<dyn Reader>>;

    /// Opens a reader of one piece that [`Reader::divide_backlog`] has returned, perhaps on another node. It changes nothing at
    /// the source, and its last position is only for [`Reader::pass_pieces`].
    async fn open_piece(&self, _context: &Context, _spec: &SourceSpec, _piece: &str) -> Result<Box<dyn Reader>> {
        Err(refuse_pieces())
    }
}

/// Reads one source in order. After an error or a dropped call it is dropped, and a new one starts at the committed position.
#[async_trait]
pub trait Reader: Send {
    /// Returns the next rows, waiting up to `wait` if there are none. The chunk may be empty.
    async fn read(&mut self, wait: Duration) -> Result<Batch>;

    /// Reports that a position is committed. An error is only logged.
    async fn acknowledge(&mut self, _position: &str) -> Result<()> {
        Ok(())
    }

    /// How much is known to be unread; none if other nodes cannot read it.
    fn measure_backlog(&self) -> Option<Backlog> {
        None
    }

    /// Cuts the start of the backlog into at most `count` consecutive pieces, of about `size` in the backlog's unit. The reader
    /// stays where it is.
    fn divide_backlog(&self, _count: usize, _size: u64) -> Vec<String> {
        Vec::new()
    }

    /// Moves past the first of those pieces, given the last position of each one's reader. Returns a batch without rows.
    async fn pass_pieces(&mut self, _positions: &[String]) -> Result<Batch> {
        Err(refuse_pieces())
    }
}

fn refuse_pieces() -> Error {
    Error::internal("this source cannot be read in pieces")
}

/// The amount of unread input.
#[derive(Clone, Copy, Debug)]
pub enum Backlog {
    Bytes(u64),
    Messages(u64),
}

#[derive(Debug)]
pub struct Batch {
    pub chunk: Chunk,
    /// JSON that resumes after this batch. It is stored, and shown in `sys`, so it holds no secret.
    pub position: String,
    /// Whether the reader has returned all that the source had when the reader was opened, or last reached the end.
    pub is_at_end: bool,
    /// How many messages or files remain, if known.
    pub lag: Option<u64>,
    /// When the source received the last row, in microseconds since 1970, if known.
    pub source_time: Option<i64>,
    /// Secret options that the other side has replaced, such as a refresh token, with their new values.
    /// The caller commits them at once. A reader returns them in an empty batch, before anything else can fail.
    pub rotated_secrets: RotatedSecrets,
}

/// Option names and values. `Debug` shows only the names.
pub type RotatedSecrets = Options;
