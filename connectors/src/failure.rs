//! Classifies errors by SQLSTATE, which tells a pipeline or subscription whether to retry, pause or write a dead letter.

use std::fmt::Display;

use sightline_types::error::{Error, SqlState};

/// The source no longer has the stored position.
pub const POSITION_LOST: SqlState = SqlState::new("HV00M");
/// The source's tables changed in a way that cannot be followed.
pub const SCHEMA_CHANGED: SqlState = SqlState::new("HV021");
/// The other side reported an error that has no closer SQLSTATE.
pub const REMOTE_ERROR: SqlState = SqlState::new("HV000");

/// How a loader reacts to an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reaction {
    /// Try again later from the same position.
    Retry,
    /// Pause with the reason: a person has to act.
    Pause,
}

/// Classifies an error of a whole read or batch.
pub fn choose_reaction(error: &Error) -> Reaction {
    let code = error.code();
    let needs_person = matches!(&code.as_str()[..2], "0A" | "28" | "3D" | "3F" | "42" | "54")
        || [POSITION_LOST, SCHEMA_CHANGED, SqlState::INVALID_PARAMETER_VALUE].contains(&code)
        || code == SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE;
    if needs_person { Reaction::Pause } else { Reaction::Retry }
}

/// Whether an error that occurs while a row is converted or written is caused by that row.
pub fn is_row_error(error: &Error) -> bool {
    matches!(&error.code().as_str()[..2], "22" | "23")
}

/// 08006, for a connection that broke or timed out.
pub fn report_lost_connection(cause: impl Display) -> Error {
    Error::new(SqlState::CONNECTION_FAILURE, format!("the connection to the source failed: {cause}"))
}

/// 08P01, for a response that breaks the protocol.
pub fn report_bad_response(problem: impl Display) -> Error {
    Error::new(SqlState::PROTOCOL_VIOLATION, format!("invalid response from the source: {problem}"))
}
