//! Errors on their way through DataFusion, which carries ours as external errors.

use datafusion_common::DataFusionError;
use sightline_numeric::NumericError;
use sightline_types::error::{Error, SqlState};
pub use sightline_types::function_error::FunctionError;

/// An error of arithmetic, as a function returns it.
pub(crate) fn refused(e: NumericError) -> DataFusionError {
    FunctionError::from(e).into()
}

/// 22P02, 22007, 22023 …: shorthand for the functions.
pub(crate) fn refuse<T>(code: &'static str, message: impl Into<String>) -> datafusion_common::Result<T> {
    Err(FunctionError::new(code, message).into())
}

/// Our error as DataFusion carries it: `from_datafusion` gives it back unchanged.
pub fn to_datafusion(e: Error) -> DataFusionError {
    DataFusionError::External(Box::new(e))
}

/// The error for a function that does not exist.
pub fn undefined_function(name: &str) -> Error {
    Error::new(SqlState::UNDEFINED_FUNCTION, format!("function {name} does not exist"))
        .hint("No function matches the given name and argument types. You might need to add explicit type casts.")
}
