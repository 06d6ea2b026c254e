//! Notices and warnings: messages to a client that do not fail its statement.

use crate::error::SqlState;

/// A message beside the answer.
#[derive(Clone, Debug)]
pub struct Notice {
    /// `NOTICE`, `WARNING`, `INFO`.
    pub severity: &'static str,
    pub code: SqlState,
    pub message: String,
    pub detail: Option<String>,
    pub hint: Option<String>,
}

impl Notice {
    /// A NOTICE, such as that something exists already.
    pub fn new(code: SqlState, message: impl Into<String>) -> Notice {
        Notice { severity: "NOTICE", code, message: message.into(), detail: None, hint: None }
    }

    /// A WARNING.
    pub fn warning(code: SqlState, message: impl Into<String>) -> Notice {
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
