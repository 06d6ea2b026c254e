//! The errors of functions as ours; apart from those of DataFusion, since the codecs need no more.

use sightline_functions::error::FunctionError;
use sightline_storage::error::{Error, SqlState};

/// What a function refuses, as ours.
pub(crate) fn from_function(e: &FunctionError) -> Error {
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
