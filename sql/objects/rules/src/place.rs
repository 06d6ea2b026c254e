//! Places in a rule, written as JSON paths such as `$.all[1].value`, and the errors that name them.

use sightline_types::error::{Error, SqlState};

#[derive(Clone, Debug)]
pub(crate) struct Place(String);

impl Place {
    pub(crate) fn root() -> Place {
        Place("$".to_string())
    }

    pub(crate) fn key(&self, key: &str) -> Place {
        Place(format!("{}.{key}", self.0))
    }

    pub(crate) fn index(&self, index: usize) -> Place {
        Place(format!("{}[{index}]", self.0))
    }

    pub(crate) fn path(&self) -> &str {
        &self.0
    }

    pub(crate) fn build_error(&self, code: SqlState, message: &str) -> Error {
        Error::new(code, format!("invalid rule at {}: {message}", self.0))
    }

    /// 22023.
    pub(crate) fn refuse(&self, message: &str) -> Error {
        self.build_error(SqlState::INVALID_PARAMETER_VALUE, message)
    }

    /// 54000.
    pub(crate) fn refuse_size(&self, message: &str) -> Error {
        self.build_error(SqlState::PROGRAM_LIMIT_EXCEEDED, message)
    }

    /// Adds the place to an error, and preserves its SQLSTATE, detail and hint.
    pub(crate) fn locate(&self, error: &Error) -> Error {
        let located = self.build_error(error.code(), error.message());
        let located = error.get_detail().into_iter().fold(located, Error::detail);
        error.get_hint().into_iter().fold(located, Error::hint)
    }
}
