//! The steps that write: RUN, ADD TO and REMOVE FROM. They commit together with the enrolments.

use datafusion::scalar::ScalarValue;
use futures::TryStreamExt;
use sightline_session::answer::Answer;
use sightline_session::session::{Prepared, Session};
use sightline_storage::catalog::TableKind;
use sightline_syntax::parser::object::campaign::StepAction;
use sightline_syntax::parser::object::{Reference, literal};
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use super::Batch;
use crate::campaign::Segment;
use crate::flow::Flow;
use crate::rows::{Action, DONE, Enrolment};
use crate::scope::{is_data_error, replace_calls};

impl Batch<'_> {
    /// Runs the statements for each enrolment, under a savepoint so that one entity's error undoes only its own
    /// changes.
    pub(super) async fn run_statements(
        &mut self,
        session: Option<&mut Session>,
        step: &str,
        text: &str,
        mut here: Vec<usize>,
    ) -> Result<()> {
        let Some(session) = session else { return self.finish_all(step, here, &Action::new(DONE)) };
        // The rest stay due for the next tick.
        here.truncate(self.runs_left);
        self.runs_left -= here.len();
        // The step's text in the current definition, which replaces an older text that has become invalid.
        let current = Flow::new(self.campaign.clauses.steps.as_deref().unwrap_or_default());
        let current = current.nodes.iter().find_map(|node| match &node.step.action {
            StepAction::Run(text) if node.step.name == step => Some(text.as_str()),
            _ => None,
        });
        let (mut text, mut statements) = (text, Vec::new());
        for n in here {
            run_sql(session, "SAVEPOINT step").await?;
            let action = loop {
                let Err(error) = Box::pin(self.run_text(session, text, &mut statements, n)).await else {
                    break Action::new(DONE);
                };
                // Nobody can correct the statement of an earlier version, so it must not hold the campaign.
                let is_obsolete = current != Some(text) && error.code().as_str().starts_with("42");
                if !is_obsolete && !is_data_error(&error) {
                    return Err(error);
                }
                run_sql(session, "ROLLBACK TO step").await?;
                match current.filter(|_| is_obsolete) {
                    Some(current) => (text, statements) = (current, Vec::new()),
                    None => break Action::failed(&error),
                }
            };
            run_sql(session, "RELEASE step").await?;
            self.find_cursor(n, step)?.attempts += 1;
            self.finish_step(n, step, action, &[])?;
        }
        self.ctx = session.context()?;
        Ok(())
    }

    /// Prepares `statements` from the text if there are none yet, and runs them for one enrolment.
    async fn run_text(
        &self,
        session: &mut Session,
        text: &str,
        statements: &mut Vec<Prepared>,
        n: usize,
    ) -> Result<()> {
        if statements.is_empty() {
            let text = replace_calls(text, &format!("$1::text::{}", self.campaign.entity.key_type), "$2::timestamptz")?;
            let (mut prepared, types) = (Vec::new(), [Some(SqlType::Text), Some(SqlType::TimestampTz)]);
            for statement in session.parse(&text)? {
                prepared.push(session.prepare(statement, &types).await?);
            }
            *statements = prepared;
        }
        run_prepared(session, statements, &self.enrolments[n]).await
    }

    pub(super) async fn change_segment(
        &mut self,
        session: Option<&mut Session>,
        step: &str,
        segment: &Reference,
        adds: bool,
        here: Vec<usize>,
    ) -> Result<()> {
        // An older version of the campaign does not keep its segments from being dropped.
        let segment = match Segment::load(&self.ctx.snapshot.catalog, segment) {
            Ok(segment) => segment,
            Err(error) => return self.finish_all(step, here, &Action::failed(&error)),
        };
        if let Some(session) = session.filter(|_| !here.is_empty()) {
            let values = here.iter().map(|n| format!("({})", literal(&self.enrolments[*n].key))).collect::<Vec<_>>();
            let (name, key, ty) = (&segment.name, segment.quote_key(), &self.campaign.entity.key_type);
            let keys = format!("SELECT DISTINCT k::{ty} FROM (VALUES {}) AS v (k)", values.join(", "));
            let sql = match (segment.table.kind == TableKind::StaticSegment, adds) {
                (true, true) => format!("INSERT INTO {name} ({key}) {keys} EXCEPT SELECT {key} FROM {name}"),
                (true, false) => format!("DELETE FROM {name} WHERE {key} IN ({keys})"),
                (false, true) => format!("ALTER SEGMENT {name} INCLUDE {keys}"),
                (false, false) => format!("ALTER SEGMENT {name} EXCLUDE {keys}"),
            };
            run_sql(session, &sql).await?;
            self.ctx = session.context()?;
        }
        self.finish_all(step, here, &Action::new(DONE))
    }

    pub(super) fn finish_all(&mut self, step: &str, here: Vec<usize>, action: &Action) -> Result<()> {
        here.into_iter().try_for_each(|n| self.finish_step(n, step, action.clone(), &[]))
    }
}

async fn run_sql(session: &mut Session, sql: &str) -> Result<()> {
    session.run_simple(sql).await.map(drop)
}

async fn run_prepared(session: &mut Session, statements: &[Prepared], enrolment: &Enrolment) -> Result<()> {
    for statement in statements {
        let parameters = vec![
            ScalarValue::Utf8View(Some(enrolment.key.clone())),
            ScalarValue::TimestampMicrosecond(Some(enrolment.enrolled_at), Some("UTC".into())),
        ];
        // A query has its effects while its rows are read.
        if let Answer::Rows { rows, .. } = session.execute(statement, parameters).await? {
            rows.try_for_each(|_| async { Ok(()) }).await?;
        }
    }
    Ok(())
}
