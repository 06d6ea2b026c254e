//! The spans of a session's statements: `plan`, `execute` and `propose`.

use datafusion::scalar::ScalarValue;
use futures::StreamExt;
use sightline_context::answer::RowStream;
use sightline_context::database::{Database, Registered};
use sightline_context::trace::{Origin, SessionTrace, Span};
use sightline_syntax::fingerprint::redact_text;
use sightline_syntax::parser::Statement;
use sightline_types::error::Result;
use tokio::time::Instant;

use super::tally::count_rows;
use super::transaction::Committed;
use super::{Prepared, Session};
use crate::answer::Answer;

const ROWS: &str = "db.response.returned_rows";

impl Session {
    /// Names the request that the next statements belong to. A new session has the origin of the task that opened it.
    pub fn set_origin(&self, origin: Origin) {
        *self.registered.trace.lock() = SessionTrace { origin, executing: None };
    }

    /// Starts a span that describes a statement.
    pub(super) fn start_span(&self, name: &'static str, statement: &Statement) -> Span {
        let mut span = start_child(&self.database, &self.registered, name);
        if span.is_recorded() {
            let shape = statement.shape();
            span.add_text("db.namespace", &self.identity.tenant_name);
            span.add_text("db.query.text", &redact_text(&shape.text));
            span.add_integer("sightline.queryid", shape.id);
            span.add_text("sightline.role", &self.identity.role_name);
        }
        span
    }

    /// Runs a statement in a span, which lasts until its rows have been read.
    pub(super) async fn run_traced(
        &mut self,
        mut span: Span,
        prepared: &Prepared,
        parameters: Vec<ScalarValue>,
    ) -> Result<Answer> {
        let outer = std::mem::replace(&mut self.registered.trace.lock().executing, span.context());
        let mut answer = self.run_metered(prepared, parameters).await;
        self.registered.trace.lock().executing = outer;
        span.record_result(&answer);
        match &mut answer {
            Ok(Answer::Rows { rows, .. } | Answer::Fetched { rows, .. } | Answer::CopyOut { rows, .. }) => {
                *rows = trace_rows(std::mem::replace(rows, Box::pin(futures::stream::empty())), span);
            }
            Ok(Answer::Done { tag }) => span.add_integer(ROWS, count_rows(tag)),
            Ok(Answer::CopyIn(_) | Answer::Empty) | Err(_) => {}
        }
        answer
    }
}

fn start_child(database: &Database, session: &Registered, name: &'static str) -> Span {
    if !database.tracer.is_enabled() {
        return Span::default();
    }
    let parent = session.trace.lock().parent();
    database.tracer.start_child(name, parent)
}

/// Ends the span with the stream, or when the stream is dropped.
fn trace_rows(mut rows: RowStream, mut span: Span) -> RowStream {
    let mut count = 0;
    Box::pin(futures::stream::poll_fn(move |context| {
        let next = std::task::ready!(rows.poll_next_unpin(context));
        match &next {
            Some(Ok(batch)) => count += batch.num_rows(),
            Some(Err(error)) => std::mem::take(&mut span).fail(Some(error.code())),
            None => std::mem::take(&mut span).add_integer(ROWS, i64::try_from(count).unwrap_or(i64::MAX)),
        }
        next.into()
    }))
}

/// Measures the commit of a transaction that writes.
pub(crate) struct CommitTimer {
    started: Instant,
    span: Span,
}

impl CommitTimer {
    pub(crate) fn start(database: &Database, session: &Registered) -> CommitTimer {
        CommitTimer { started: Instant::now(), span: start_child(database, session, "propose") }
    }

    pub(crate) fn finish(mut self, database: &Database, outcome: &Result<Committed>) {
        database.latencies.commits.record(self.started.elapsed());
        self.span.record_result(outcome);
        if let Ok(committed) = outcome {
            self.span
                .add_text("sightline.outcome", if *committed == Committed::Yes { "committed" } else { "conflict" });
        }
    }
}
