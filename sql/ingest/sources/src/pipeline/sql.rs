//! Statements that this crate writes itself.

use std::sync::Arc;

use sightline_session::answer::Answer;
use sightline_session::session::Session;
use sightline_syntax::parser::{self, Statement};
use sightline_types::error::{Error, Result};

pub(super) fn parse_statement(text: &str) -> Result<Statement> {
    let statement = parser::parse(text)?.pop().and_then(Arc::into_inner);
    statement.ok_or_else(|| Error::internal("a generated statement is empty"))
}

/// Runs a statement as part of the session's transaction.
pub(crate) async fn run_statement(session: &mut Session, text: &str) -> Result<Answer> {
    let statement = parse_statement(text)?;
    session.run_nested(statement).await
}
