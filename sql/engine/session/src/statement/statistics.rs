//! Extended statistics only tune PostgreSQL's planner. Dumps and migrations define them, so their statements are accepted.

use sightline_context::answer::Notice;
use sightline_context::resolve::resolve_relation;
use sightline_syntax::parser::feature::FeatureStatement;
use sightline_syntax::parser::feature::statistics::StatisticsStatement;
use sightline_types::error::{Result, SqlState};

use super::done;
use crate::answer::Answer;
use crate::hooks::FeatureStatements;
use crate::session::Session;

pub(crate) const STATEMENTS: FeatureStatements = FeatureStatements {
    handles: |statement| statement.downcast::<StatisticsStatement>().is_some(),
    run: |session, statement| Box::pin(async move { run_statement(session, statement) }),
    columns: |_| None,
};

fn run_statement(session: &mut Session, statement: &dyn FeatureStatement) -> Result<Answer> {
    if let Some(StatisticsStatement::Create { table }) = statement.downcast() {
        let ctx = session.context()?;
        resolve_relation(&ctx, table)?;
        session.notice(Notice::new(SqlState::new("00000"), "extended statistics are not stored, and have no effect"));
    }
    Ok(done(statement.command()))
}
