//! The errors of functions: a SQLSTATE and PostgreSQL's words, carried through DataFusion as an external error.

use sightline_numeric::NumericError;

use crate::error::{Error, SqlState};

/// What a function refuses. `sql` finds it in the `DataFusionError` and tells the client as it is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FunctionError {
    /// Five characters.
    pub code: &'static str,
    pub message: String,
    pub detail: Option<String>,
    pub hint: Option<&'static str>,
    /// Where in the value it went wrong.
    pub context: Option<String>,
}

impl FunctionError {
    /// An error with a code and a message.
    pub fn new(code: &'static str, message: impl Into<String>) -> FunctionError {
        FunctionError { code, message: message.into(), detail: None, hint: None, context: None }
    }

    /// Adds the DETAIL line.
    pub fn detail(mut self, detail: impl Into<String>) -> FunctionError {
        self.detail = Some(detail.into());
        self
    }

    /// Adds the CONTEXT line.
    pub fn context(mut self, context: impl Into<String>) -> FunctionError {
        self.context = Some(context.into());
        self
    }

    /// Adds the HINT line.
    pub fn hint(mut self, hint: &'static str) -> FunctionError {
        self.hint = Some(hint);
        self
    }
}

impl std::fmt::Display for FunctionError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} (SQLSTATE {})", self.message, self.code)
    }
}

impl std::error::Error for FunctionError {}

#[cfg(feature = "datafusion")]
impl From<FunctionError> for datafusion_common::DataFusionError {
    fn from(e: FunctionError) -> Self {
        Self::External(Box::new(e))
    }
}

impl From<NumericError> for FunctionError {
    fn from(e: NumericError) -> FunctionError {
        FunctionError { code: e.code, message: e.message, detail: e.detail, hint: None, context: None }
    }
}

/// What a function refuses, as ours.
pub fn from_function(e: &FunctionError) -> Error {
    let mut error = Error::new(SqlState::new(e.code), e.message.clone());
    if let Some(detail) = &e.detail {
        error = error.detail(detail);
    }
    if let Some(hint) = e.hint {
        error = error.hint(hint);
    }
    if let Some(context) = &e.context {
        error = error.context(context);
    }
    error
}
