//! The queries of one socket. They run in order in one session, as on a connection of the PostgreSQL protocol.

use std::pin::pin;
use std::sync::Arc;

use futures::TryStreamExt;
use serde_json::json;
use sightline_server_core::request_trace::RequestTrace;
use sightline_server_http::encode::{RowWriter, describe_columns};
use sightline_server_http::params::bind_json;
use sightline_sql::answer::{Answer, Column, RowStream, RowsTag};
use sightline_sql::parser::{Body, Statement};
use sightline_sql::session::Session;
use sightline_storage::error::{Error, Result, SqlState};
use tokio::sync::{OwnedSemaphorePermit, mpsc};
use tracing::info;

use crate::link::{Interrupt, Link, cancelled};
use crate::protocol::{Query, convert_text, write_error, write_notice, write_ready};

/// A message of rows ends with the row that exceeds this size.
const BATCH_BYTES: usize = 64 << 10;

pub(crate) struct Job {
    pub query: Query,
    pub interrupt: Arc<Interrupt>,
    /// Counts its message against the socket's limit.
    pub _held: OwnedSemaphorePermit,
}

struct Editor {
    link: Arc<Link>,
    session: Session,
}

/// Serves queries until the socket closes.
pub(crate) async fn run(link: Arc<Link>, session: Session, mut jobs: mpsc::UnboundedReceiver<Job>) {
    let mut editor = Editor { link, session };
    let mut number = 0;
    while let Some(job) = editor.wait_for_job(&mut jobs).await {
        number += 1;
        editor.session.note_input(number);
        Box::pin(editor.run_job(job)).await;
    }
}

impl Editor {
    /// Sends notifications meanwhile. None once the socket closes.
    async fn wait_for_job(&mut self, jobs: &mut mpsc::UnboundedReceiver<Job>) -> Option<Job> {
        let in_block = self.session.transaction_status() != b'I';
        let limit = self.session.settings().idle_timeout(in_block);
        *self.link.idle_limit.lock() = limit.filter(|_| !in_block);
        let limit = limit.filter(|_| in_block);
        let mut idle_too_long = pin!(tokio::time::sleep(limit.unwrap_or_default()));
        loop {
            for n in self.session.take_notifications() {
                let (channel, payload) = (&*n.channel, &*n.payload);
                let message = json!({ "type": "notification", "channel": channel, "payload": payload, "pid": n.pid });
                self.link.send(message.to_string()).await;
            }
            tokio::select! {
                biased;
                () = self.link.closing.cancelled() => return None,
                job = jobs.recv() => return job,
                () = &mut idle_too_long, if limit.is_some() => {
                    let message = "terminating connection due to idle-in-transaction timeout";
                    self.link.close(Some(Error::new(SqlState::new("25P03"), message)));
                }
                () = self.session.notified(), if !in_block => {}
            }
        }
    }

    async fn run_job(&mut self, mut job: Job) {
        let mut trace = RequestTrace::new("websocket");
        trace.read_comment(&self.session, &mut job.query.sql);
        trace.begin(&self.session, true);
        let id = &job.query.id;
        self.link.counters.count_run();
        job.interrupt.attach(&self.session);
        let outcome = self.run_statements(&job).await;
        job.interrupt.detach();
        if let Err(e) = outcome {
            self.link.counters.count_failed();
            info!(code = e.code().as_str(), "statement failed");
            self.session.count_error(&e);
            trace.fail(e.code());
            self.session.fail_transaction();
            self.send_notices(&job).await;
            self.link.send(write_error(Some(id), &e)).await;
        }
        if self.session.transaction_status() == b'I' {
            self.session.close_portals(false);
        }
        // This also applies what `set_config` has asked for.
        drop(self.session.take_changed_parameters());
        self.session.rest();
        trace.end(&self.session);
        // The client may reuse the id as soon as it has `ready`.
        job.interrupt.token.cancel();
        self.link.send(write_ready(id, self.session.transaction_status())).await;
    }

    async fn run_statements(&mut self, job: &Job) -> Result<()> {
        job.interrupt.check().and_then(|()| self.link.check_credential())?;
        let statements = self.session.parse_for_client(&job.query.sql, false)?;
        let several = statements.len() > 1;
        if several && !job.query.params.is_empty() {
            return Err(Error::new(
                SqlState::SYNTAX_ERROR,
                "cannot insert multiple commands into a prepared statement",
            ));
        }
        if several {
            self.session.begin_implicit(true);
        }
        // A tag is sent only when the next statement starts, or the transaction has committed.
        let mut outcome = Ok(None);
        for statement in statements {
            let Ok(tag) = outcome else { break };
            self.send_tag(job, tag).await;
            outcome = Box::pin(self.run_statement(job, statement)).await;
        }
        if several {
            let ended = self.session.end_implicit(outcome.is_err()).await;
            outcome = outcome.and_then(|tag| ended.map(|()| tag));
        }
        self.send_tag(job, outcome?).await;
        Ok(())
    }

    /// Returns the command tag.
    async fn run_statement(&mut self, job: &Job, statement: Arc<Statement>) -> Result<Option<String>> {
        self.session.begin_statement(&statement);
        // An earlier cancel has found no statement.
        job.interrupt.check()?;
        let prepared = self.session.prepare(statement, &[]).await?;
        let values = bind_json(&prepared, &job.query.params, self.session.settings().style()).map_err(|f| f.error)?;
        let answer = self.session.execute(&prepared, values).await?;
        let (columns, rows, tag) = match answer {
            Answer::Rows { columns, rows, tag } => (columns, rows, tag),
            Answer::Fetched { columns, rows, .. } => (columns, rows, RowsTag::Counted("FETCH")),
            Answer::Done { tag } => {
                self.session.count_statement(&tag);
                return Ok(Some(tag));
            }
            Answer::Empty => return Ok(None),
            Answer::CopyIn(_) | Answer::CopyOut { .. } => {
                return Err(Error::unsupported("COPY FROM STDIN and COPY TO STDOUT are not supported on a WebSocket"));
            }
        };
        self.send_notices(job).await;
        let only_reads = matches!(prepared.statement.body, Body::Query(_) | Body::Fetch(_));
        let count = self.send_rows(job, &columns, rows, only_reads).await?;
        let tag = match tag {
            RowsTag::Counted(word) => format!("{word} {count}"),
            RowsTag::Fixed(tag) => tag,
        };
        self.session.count_statement(&tag);
        Ok(Some(tag))
    }

    /// Returns their number.
    async fn send_rows(
        &mut self,
        job: &Job,
        columns: &[Column],
        mut rows: RowStream,
        only_reads: bool,
    ) -> Result<usize> {
        let (link, id) = (&self.link, &job.query.id);
        let writer = RowWriter::new(columns, job.query.options, self.session.settings().style());
        link.send(json!({ "type": "columns", "id": id, "columns": describe_columns(columns) }).to_string()).await;
        let (head, mut count) = (format!(r#"{{"type":"rows","id":{},"data":["#, id.to_json()), 0);
        while let Some(batch) = rows.try_next().await? {
            let (cells, mut row) = (writer.cells(&batch)?, 0);
            while row < batch.num_rows() {
                let mut out = head.clone().into_bytes();
                while row < batch.num_rows() && out.len() < BATCH_BYTES {
                    writer.write_row(&cells, row, &mut out);
                    out.push(b',');
                    row += 1;
                }
                out.pop();
                out.extend_from_slice(b"]}");
                let sending = link.send(convert_text(out)?);
                // The rows of a write come after its commit, which a cancel must not hide.
                match only_reads {
                    true => job.interrupt.token.run_until_cancelled(sending).await.ok_or_else(cancelled)?,
                    false => sending.await,
                }
            }
            count += batch.num_rows();
        }
        Ok(count)
    }

    async fn send_tag(&mut self, job: &Job, tag: Option<String>) {
        self.send_notices(job).await;
        if let Some(tag) = tag {
            self.link.send(json!({ "type": "complete", "id": job.query.id, "tag": tag }).to_string()).await;
        }
    }

    async fn send_notices(&mut self, job: &Job) {
        for notice in self.session.take_notices() {
            self.link.send(write_notice(&job.query.id, &notice)).await;
        }
    }
}
