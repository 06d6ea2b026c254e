//! The statements of a session that restores a dump. What they restore is up to [`DumpRestore`](crate::hooks::DumpRestore).

use std::sync::Arc;

use datafusion::scalar::ScalarValue;
use sightline_macros::boxed;
use sightline_syntax::parser::restore::RestoreStatement;
use sightline_syntax::parser::{self, Body, Statement};
use sightline_types::error::Result;

use super::{copy, dispatch, done};
use crate::answer::Answer;
use crate::hooks::Interception;
use crate::links;
use crate::session::{Prepared, Session};

pub(super) async fn run(session: &mut Session, statement: &RestoreStatement) -> Result<Answer> {
    session.writable()?;
    (links::get().dump_restore.run)(session, statement).await?;
    Ok(done(statement.command()))
}

/// Runs an ordinary statement that may name a stand-in.
pub(super) async fn run_intercepted(
    session: &mut Session,
    prepared: &Prepared,
    parameters: Vec<ScalarValue>,
) -> Result<Answer> {
    let body = &prepared.statement.body;
    let interception = (links::get().dump_restore.intercept)(session, body)?;
    match (interception, body) {
        (Interception::Done, _) => Ok(done(body.command())),
        (Interception::DiscardMembers, Body::Copy(given)) => {
            let mut filtered = given.clone();
            filtered.filter = Some(Box::new(parser::parse_expr("false")?));
            session.loads_members = true;
            copy::run(session, prepared, &filtered).await
        }
        (Interception::DiscardMembers, _) => Ok(done("INSERT 0 0")),
        (Interception::Run | Interception::LoadMembers, _) => {
            session.loads_members = interception == Interception::LoadMembers;
            dispatch(session, prepared, parameters).await
        }
    }
}

/// Runs a statement from a label as a part of the running statement.
///
/// # Errors
/// Those of the statement. They do not fail the transaction.
#[boxed]
pub async fn run_nested(session: &mut Session, statement: &Arc<Statement>) -> Result<()> {
    let prepared = session.prepare_nested(statement, &[]).await?;
    let run: crate::session::audit::Runner = |session, prepared, values| Box::pin(dispatch(session, prepared, values));
    let answer = match session.classify(&statement.body) {
        Some(kind) => Box::pin(session.run_audited(kind, &prepared, Vec::new(), run)).await,
        None => run(session, &prepared, Vec::new()).await,
    };
    answer.map(drop)
}
