//! The DO of a schedule or alert, and the WHEN of a schedule: validated at definition, and executed by each run.

use std::sync::Arc;

use datafusion::sql::sqlparser::ast;
use futures::TryStreamExt;
use sightline_context::answer::Notice;
use sightline_session::answer::Answer;
use sightline_session::session::Session;
use sightline_session::statement::names;
use sightline_session::statement::plpgsql::inside;
use sightline_storage::catalog::ObjectDef;
use sightline_syntax::parser::object::Command;
use sightline_syntax::parser::{self, Body, Statement};
use sightline_types::error::{Error, Result, SqlState};

/// Whether a statement must run alone. Its effects are not transactional, so they cannot commit with the end of the
/// run.
pub(crate) fn runs_alone(body: &Body) -> bool {
    matches!(body, Body::Maintain(_) | Body::Tenant(_) | Body::Cluster(_))
        || matches!(body, Body::Feature(statement) if statement.runs_alone())
}

/// Validates a command and its condition. `shares` means that its transaction also does other work.
///
/// # Errors
/// 42601 for a syntax error, 0A000 and 25001 for a statement that cannot run here, and name and type errors.
pub(crate) fn check(session: &mut Session, command: &Command, condition: Option<&str>, shares: bool) -> Result<()> {
    let inside = |e| inside(e, if shares { "command of an alert" } else { "command of a schedule" });
    check_condition(session, condition).map_err(inside)?;
    let statements = parser::parse(&command.text).map_err(inside)?;
    if statements.is_empty() {
        return Err(Error::new(SqlState::SYNTAX_ERROR, "a schedule needs a statement to run"));
    }
    // Objects that an earlier statement creates do not exist yet.
    let mut known = true;
    for statement in &statements {
        may_run(statement, shares || statements.len() > 1)?;
        known &= is_planned(&statement.body);
        if known {
            check_names(session, statement).map_err(inside)?;
        }
    }
    Ok(())
}

/// Warns of a schedule that inserts into a table whose changes trigger it.
pub(crate) fn warn_of_circle(session: &mut Session, schedule: &ObjectDef, command: &Command) -> Result<()> {
    let ctx = session.context()?;
    for statement in parser::parse(&command.text)? {
        if let Body::Insert(insert) = &statement.body
            && let ast::TableObject::TableName(name) = &insert.head().table
            && names::table(&ctx, name).is_ok_and(|table| ctx.snapshot.catalog.watched_by(schedule).contains(&table.id))
        {
            let text = format!("the schedule watches {name} and writes to it: it runs again until it inserts nothing");
            session.notice(Notice::warning(SqlState::new("01000"), text));
        }
    }
    Ok(())
}

/// Checks that a condition is a valid boolean expression.
///
/// # Errors
/// As for [`check`].
fn check_condition(session: &mut Session, condition: Option<&str>) -> Result<()> {
    let Some(condition) = condition else { return Ok(()) };
    let statements = parser::parse(&condition_query(condition))?;
    statements.iter().try_for_each(|statement| session.check_later(statement))
}

/// A query that returns one row if the condition is true.
fn condition_query(condition: &str) -> String {
    format!("SELECT 1 WHERE ({condition}\n)")
}

fn may_run(statement: &Statement, several: bool) -> Result<()> {
    match &statement.body {
        Body::Unsupported(message, hint) => {
            let error = Error::unsupported(message.clone());
            Err(match hint {
                Some(hint) => error.hint(*hint),
                None => error,
            })
        }
        body if body.redacted().is_some() => {
            Err(Error::unsupported("a stored command cannot hold a password or a secret"))
        }
        Body::Transaction(_) => {
            let text = "a schedule cannot control its transaction";
            Err(Error::unsupported(text).hint("Each run is a transaction of its own."))
        }
        body if several && runs_alone(body) => {
            let text = format!("{} cannot run together with other statements", body.command());
            Err(Error::new(SqlState::ACTIVE_SQL_TRANSACTION, text).hint("Make a schedule for it alone."))
        }
        _ => Ok(()),
    }
}

/// Whether a statement is planned before it runs, and creates nothing that later statements could reference.
fn is_planned(body: &Body) -> bool {
    matches!(body, Body::Query(_) | Body::Insert(_) | Body::Change(_) | Body::Merge(_) | Body::Chain(_))
}

fn check_names(session: &mut Session, statement: &Arc<Statement>) -> Result<()> {
    if let Body::Insert(insert) = &statement.body
        && let ast::TableObject::TableName(name) = &insert.head().table
    {
        let ctx = session.context()?;
        names::table(&ctx, name)?;
    }
    session.check_later(statement)
}

/// Returns how many rows the statements have written.
pub(crate) async fn perform_all(session: &mut Session, statements: &[Arc<Statement>]) -> Result<u64> {
    let mut rows = 0;
    for statement in statements {
        rows += perform(session, statement).await?;
    }
    Ok(rows)
}

pub(crate) async fn is_true(session: &mut Session, condition: &str) -> Result<bool> {
    let mut found = false;
    for answer in session.run_simple(&condition_query(condition)).await? {
        if let Answer::Rows { rows, .. } = answer {
            found = rows.try_fold(false, |found, batch| async move { Ok(found || batch.num_rows() > 0) }).await?;
        }
    }
    Ok(found)
}

/// Runs a statement to completion, and returns how many rows it wrote.
pub(crate) async fn perform(session: &mut Session, statement: &Arc<Statement>) -> Result<u64> {
    let prepared = session.prepare(statement.clone(), &[]).await?;
    match session.execute(&prepared, Vec::new()).await? {
        Answer::Done { tag } => Ok(tag.rsplit_once(' ').and_then(|(_, rows)| rows.parse().ok()).unwrap_or_default()),
        // Drain the rows for their side effects; nobody reads them.
        Answer::Rows { rows, .. } | Answer::Fetched { rows, .. } | Answer::CopyOut { rows, .. } => {
            rows.try_for_each(|_| async { Ok(()) }).await.map(|()| 0)
        }
        Answer::CopyIn(_) => Err(Error::unsupported("COPY FROM STDIN has nobody to read from in a schedule")),
        Answer::Empty => Ok(0),
    }
}
