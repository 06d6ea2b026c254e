//! The statements of a session that restores a dump. What they restore is up to the feature behind [`DumpRestore`].

use std::sync::Arc;

use datafusion::scalar::ScalarValue;
use sightline_context::registry;
use sightline_macros::boxed;
use sightline_syntax::parser::restore::RestoreStatement;
use sightline_syntax::parser::{self, Body, Statement};
use sightline_types::error::{Error, Result};

use super::{copy, dispatch, done};
use crate::answer::Answer;
use crate::hooks::{DumpRestore, Interception};
use crate::session::{Prepared, Session};

fn find_hook() -> Result<&'static DumpRestore> {
    registry::entries::<DumpRestore>().first().ok_or_else(|| Error::unsupported("this build cannot restore objects"))
}

pub(super) async fn run(session: &mut Session, statement: &RestoreStatement) -> Result<Answer> {
    session.writable()?;
    (find_hook()?.run)(session, statement).await?;
    Ok(done(statement.command()))
}

/// Runs an ordinary statement that may name a stand-in.
pub(super) async fn run_intercepted(
    session: &mut Session,
    prepared: &Prepared,
    parameters: Vec<ScalarValue>,
) -> Result<Answer> {
    let body = &prepared.statement.body;
    let interception = find_hook().map_or(Ok(Interception::Run), |hook| (hook.intercept)(session, body))?;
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
