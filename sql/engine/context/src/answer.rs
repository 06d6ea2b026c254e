//! The parts of a result that planning and execution produce: row streams and notices.

use std::pin::Pin;

use arrow::array::RecordBatch;
use futures::Stream;
use sightline_types::error::Result;

/// Rows as they are made. Polling it fails with 57014 once the statement is cancelled or its time is up; dropping it
/// stops the query.
pub type RowStream = Pin<Box<dyn Stream<Item = Result<RecordBatch>> + Send>>;

/// A message beside the answer.
#[derive(Clone, Debug)]
pub struct Notice {
    /// `NOTICE`, `WARNING`, `INFO`.
    pub severity: &'static str,
    pub code: sightline_types::error::SqlState,
    pub message: String,
    pub detail: Option<String>,
    pub hint: Option<String>,
}

impl Notice {
    /// A NOTICE, such as that something exists already.
    pub fn new(code: sightline_types::error::SqlState, message: impl Into<String>) -> Notice {
        Notice { severity: "NOTICE", code, message: message.into(), detail: None, hint: None }
    }

    /// A WARNING.
    pub fn warning(code: sightline_types::error::SqlState, message: impl Into<String>) -> Notice {
        Notice { severity: "WARNING", ..Notice::new(code, message) }
    }

    /// Adds the HINT.
    pub fn hint(self, hint: impl Into<String>) -> Notice {
        Notice { hint: Some(hint.into()), ..self }
    }

    /// Adds the DETAIL lines.
    pub fn detail(mut self, detail: impl Into<String>) -> Notice {
        self.detail = Some(detail.into());
        self
    }
}
