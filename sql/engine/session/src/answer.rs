//! What a statement answers, in Arrow; bytes are made of it in `server/pg`.

use std::sync::Arc;

use sightline_context::answer::RowStream;
use sightline_types::codec::copy::CopyOptions;
use sightline_types::column::Column;

use crate::statement::copy::CopyIn;

/// What a statement answers.
pub enum Answer {
    /// Rows; arrays have the Arrow type of their column's `SqlType::arrow`, but numerics may have any scale and
    /// `reg*` columns are strings.
    Rows { columns: Arc<[Column]>, rows: RowStream, tag: RowsTag },
    /// Rows of a cursor; the simple protocol sends those of a binary one in their binary form.
    Fetched { columns: Arc<[Column]>, rows: RowStream, binary: bool },
    /// No rows; the command tag, e.g. `INSERT 0 3`.
    Done { tag: String },
    /// COPY … FROM STDIN: feed it.
    CopyIn(Box<CopyIn>),
    /// COPY … TO STDOUT.
    CopyOut { columns: Arc<[Column]>, options: CopyOptions, rows: RowStream },
    /// The statement was only blanks and comments.
    Empty,
}

/// How the command tag of a statement with rows is made.
#[derive(Clone, Debug, PartialEq)]
pub enum RowsTag {
    /// `SELECT n`, `FETCH n`: the word and the number of rows sent.
    Counted(&'static str),
    /// The tag as it is, e.g. `SHOW`, `EXPLAIN`.
    Fixed(String),
}
