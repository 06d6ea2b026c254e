//! What a statement answers, in Arrow; bytes are made of it in `server/pg`.

mod column;

use std::pin::Pin;
use std::sync::Arc;

use arrow::array::RecordBatch;
use futures::Stream;
use sightline_storage::error::Result;
use sightline_storage::types::SqlType;

pub use self::column::Column;
use crate::statement::copy::{CopyIn, CopyOptions};

impl Column {
    /// `pg_type.oid`, `typlen` and type modifier that a client is told. Columns of the system catalog may have a type that we hold
    /// as a simpler one: its values look the same as text, and [`binary_form`](crate::codec::binary_form) makes the bytes.
    pub fn told_type(&self) -> (u32, i16, i32) {
        let own = if self.ty == SqlType::Unknown { &SqlType::Text } else { &self.ty };
        let of_catalog = crate::catalog::told_type(self.table, self.number);
        of_catalog.unwrap_or_else(|| (own.oid(), own.typlen(), own.typmod()))
    }
}

/// Rows as they are made. Polling it fails with 57014 once the statement is cancelled or its time is up; dropping it
/// stops the query.
pub type RowStream = Pin<Box<dyn Stream<Item = Result<RecordBatch>> + Send>>;

/// What a statement answers.
pub enum Answer {
    /// Rows; arrays have the Arrow type of their column's [`SqlType::arrow`], but numerics may have any scale and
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

/// A message beside the answer.
#[derive(Clone, Debug)]
pub struct Notice {
    /// `NOTICE`, `WARNING`, `INFO`.
    pub severity: &'static str,
    pub code: sightline_storage::error::SqlState,
    pub message: String,
    pub detail: Option<String>,
    pub hint: Option<String>,
}

impl Notice {
    /// A NOTICE, such as that something exists already.
    pub fn new(code: sightline_storage::error::SqlState, message: impl Into<String>) -> Notice {
        Notice { severity: "NOTICE", code, message: message.into(), detail: None, hint: None }
    }

    /// A WARNING.
    pub fn warning(code: sightline_storage::error::SqlState, message: impl Into<String>) -> Notice {
        Notice { severity: "WARNING", ..Notice::new(code, message) }
    }

    /// Adds the DETAIL lines.
    pub fn detail(mut self, detail: impl Into<String>) -> Notice {
        self.detail = Some(detail.into());
        self
    }
}
