//! What a request asks a session to do: statements with their parameters, and how to present the last result. It can run again.

use std::sync::Arc;

use axum::http::StatusCode;
use futures::TryStreamExt;
use sightline_macros::boxed;
use sightline_sql::answer::{Answer, Column, RowStream, RowsTag};
use sightline_sql::codec::input::ScalarValue;
use sightline_sql::parser::plan_slot::PlanSlot;
use sightline_sql::parser::utility::Transaction;
use sightline_sql::parser::{Body, Statement};
use sightline_sql::session::{Prepared, Session};
use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::types::SqlType;

use crate::encode::{Format, JsonOptions};
use crate::envelope::Failure;
use crate::json::Json;
use crate::list::Page;
use crate::params::{Argument, bind_json, bind_named};
use crate::template::Template;

/// The statements of one request.
#[derive(Clone, Debug)]
pub struct Work {
    pub steps: Vec<Step>,
    pub presentation: Presentation,
}

/// How a result becomes a response.
#[derive(Clone, Debug, Default)]
pub struct Presentation {
    pub status: StatusCode,
    pub format: Format,
    pub json: JsonOptions,
    /// The result is this page, and one more row if another page follows.
    pub page: Option<Page>,
    /// `data` is the only row. Without one, the response is 404 with this message.
    pub single: Option<String>,
}

#[derive(Clone, Debug)]
pub struct Step {
    pub statement: Arc<Statement>,
    pub values: Values,
}

/// The values of a statement's parameters.
#[derive(Clone, Debug)]
pub enum Values {
    /// For the client's own SQL. Errors name their field after this prefix.
    Listed { prefix: String, params: Vec<Json> },
    /// For a statement that the server has built, each with the field that it came from.
    Named(Vec<(String, Argument)>),
    /// The same, for a client that says the types of some.
    Typed(Vec<(String, Argument)>, Vec<Option<SqlType>>),
    /// The same, and the fields that the parts of its text came from.
    Template(Template),
}

/// The result of a statement. Its rows have yet to be computed.
pub struct Output {
    /// None if the statement returns no rows.
    pub columns: Option<Arc<[Column]>>,
    pub rows: RowStream,
    pub tag: RowsTag,
}

impl Output {
    /// The command tag once so many rows have been read.
    pub fn format_tag(tag: &RowsTag, rows: u64) -> String {
        match tag {
            RowsTag::Counted(word) => format!("{word} {rows}"),
            RowsTag::Fixed(tag) => tag.clone(),
        }
    }

    fn without_rows(tag: String) -> Output {
        Output { columns: None, rows: Box::pin(futures::stream::empty()), tag: RowsTag::Fixed(tag) }
    }

    /// Computes and discards the rows, and counts the statement. Returns the number in its tag, or 0.
    #[boxed]
    pub async fn drain(mut self, session: &mut Session) -> Result<u64> {
        let mut count = 0;
        while let Some(batch) = self.rows.try_next().await.inspect_err(|e| session.count_error(e))? {
            count += batch.num_rows() as u64;
        }
        let tag = Output::format_tag(&self.tag, count);
        session.count_statement(&tag);
        Ok(tag.rsplit(' ').next().and_then(|rows| rows.parse().ok()).unwrap_or(0))
    }
}

impl Work {
    pub fn new(step: Step, presentation: Presentation) -> Work {
        Work { steps: vec![step], presentation }
    }

    /// Begins a transaction if there are rows to return, so that a write can be undone if they turn out to be too many. Any other
    /// statement by itself commits at once, and runs again if it loses a race. Returns whether it has begun one.
    #[boxed]
    pub async fn defer_commit(&self, session: &mut Session) -> Result<bool, Failure> {
        let returns_rows = match self.steps.as_slice() {
            [step] => step.describe(session).await?.is_some(),
            _ => true,
        };
        if returns_rows {
            session.begin_implicit(self.steps.len() > 1);
        }
        Ok(returns_rows)
    }

    /// Runs the statements in the session's current transaction, if it has one, and returns the result of the last. The caller
    /// reads its rows and counts it.
    #[boxed]
    pub async fn run(&self, session: &mut Session) -> Result<Output, Failure> {
        let Some((last, earlier)) = self.steps.split_last() else { return Ok(Output::without_rows(String::new())) };
        for step in earlier {
            step.run(session).await?.drain(session).await?;
        }
        last.run(session).await
    }
}

impl Step {
    /// A statement from its tree. `text` is what activity views and the audit log show, and must hold no secret.
    pub fn from_tree(body: Body, text: String) -> Step {
        let statement = Statement {
            source: text.as_str().into(),
            text,
            offset: 0,
            before: String::new(),
            body,
            plans: PlanSlot::default(),
            shape: Default::default(),
            long_names: Vec::new(),
        };
        Step { statement: Arc::new(statement), values: Values::Named(Vec::new()) }
    }

    /// A statement that the server has written from key words, quoted names and placeholders. The text finds its cached plan.
    pub fn from_template(session: &Session, sql: &str, values: Vec<(String, Argument)>) -> Result<Step> {
        match <[_; 1]>::try_from(session.parse(sql).map_err(remove_position)?) {
            Ok([statement]) => Ok(Step { statement, values: Values::Named(values) }),
            Err(_) => Err(Error::internal("a generated text is not one statement")),
        }
    }

    /// Its columns, without running it.
    #[boxed]
    pub async fn describe(&self, session: &mut Session) -> Result<Option<Arc<[Column]>>, Failure> {
        Ok(self.prepare(session).await?.columns)
    }

    /// Analyses it, without running it.
    #[boxed]
    pub async fn prepare(&self, session: &mut Session) -> Result<Prepared, Failure> {
        session.prepare(self.statement.clone(), self.list_declared()).await.map_err(|e| self.locate(e.into()))
    }

    /// Runs it. A failure is counted.
    #[boxed]
    pub async fn run(&self, session: &mut Session) -> Result<Output, Failure> {
        session.begin_statement(&self.statement);
        let output = Box::pin(self.execute(session)).await;
        output.map_err(|failure| self.locate(failure)).inspect_err(|failure| session.count_error(&failure.error))
    }

    async fn execute(&self, session: &mut Session) -> Result<Output, Failure> {
        check_statement(&self.statement)?;
        let prepared = session.prepare(self.statement.clone(), self.list_declared()).await?;
        let parameters = self.bind(session, &prepared)?;
        Ok(match session.execute(&prepared, parameters).await? {
            Answer::Rows { columns, rows, tag } => Output { columns: Some(columns), rows, tag },
            Answer::Fetched { columns, rows, .. } => {
                Output { columns: Some(columns), rows, tag: RowsTag::Counted("FETCH") }
            }
            Answer::Done { tag } => Output::without_rows(tag),
            Answer::Empty => Output::without_rows(String::new()),
            Answer::CopyIn(_) | Answer::CopyOut { .. } => {
                let error = Error::unsupported("COPY can use STDIN and STDOUT only in PostgreSQL's protocol");
                return Err(error.hint("Upload or ingest the data, or run the query by itself.").into());
            }
        })
    }

    fn list_declared(&self) -> &[Option<SqlType>] {
        if let Values::Typed(_, declared) = &self.values { declared } else { &[] }
    }

    fn bind(&self, session: &Session, prepared: &Prepared) -> Result<Vec<ScalarValue>, Failure> {
        let mut style = session.settings().style().clone();
        style.now_us = Some(session.database.engine.clock().now_us());
        match &self.values {
            Values::Listed { params, .. } => bind_json(prepared, params, &style),
            Values::Named(values) | Values::Typed(values, _) | Values::Template(Template { values, .. }) => {
                bind_named(prepared, values, &style)
            }
        }
    }

    /// Relates an error to the request.
    fn locate(&self, mut failure: Failure) -> Failure {
        match &self.values {
            Values::Typed(..) => {}
            Values::Named(_) => failure.error = remove_position(failure.error),
            Values::Template(template) => {
                let field = failure.error.get_position().and_then(|position| template.find_field(position));
                failure.field = failure.field.take().or(field.map(String::from));
                failure.error = remove_position(failure.error);
            }
            Values::Listed { prefix, .. } => {
                let is_in_text = failure.error.get_position().is_some() || !prefix.is_empty();
                let field = failure.field.take().or_else(|| is_in_text.then(|| "sql".to_string()));
                failure.field = field.map(|field| format!("{prefix}{field}"));
            }
        }
        failure
    }
}

/// The client has not seen the text that a position would refer to.
pub(crate) fn remove_position(error: Error) -> Error {
    if error.get_position().is_none() {
        return error;
    }
    let mut plain = Error::new(error.code(), error.message());
    if let Some(detail) = error.get_detail() {
        plain = plain.detail(detail);
    }
    if let Some(hint) = error.get_hint() {
        plain = plain.hint(hint);
    }
    if let Some(object) = error.get_object() {
        plain = plain.object(object.clone());
    }
    plain
}

fn check_statement(statement: &Statement) -> Result<()> {
    match &statement.body {
        Body::Transaction(control) if !matches!(control, Transaction::Set(_)) => {
            let error = Error::new(SqlState::new("2D000"), "transaction control is not allowed in a request");
            Err(error.hint("A request is one transaction. Send its statements together."))
        }
        _ => Ok(()),
    }
}
