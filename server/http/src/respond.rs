//! Turns a result into a response. The first MiB is held back, so that most errors have their status. The rest is computed as
//! the client reads it.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use arrow::array::RecordBatch;
use axum::body::Body;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures::{StreamExt, TryStreamExt};
use serde_json::{Value, json};
use sightline_macros::boxed;
use sightline_sql::answer::{Notice, RowStream, RowsTag};
use sightline_sql::session::Session;
use sightline_storage::error::{Error, Result, SqlState};
use tokio::sync::mpsc;

use crate::body::STALL_TIMEOUT;
use crate::encode::{ChunkStream, Format, describe_columns, encode_rows};
use crate::envelope;
use crate::envelope::{Failure, build_response};
use crate::observe::inherit;
use crate::work::{Output, Presentation, Work};

pub(crate) const HELD_BYTES: usize = 1 << 20;
/// How much is collected for one write once the response has begun.
const SEND_BYTES: usize = 64 << 10;

/// A whole response.
#[derive(Clone, Debug)]
pub struct Reply {
    pub status: StatusCode,
    pub content_type: &'static str,
    pub body: Bytes,
}

impl IntoResponse for Reply {
    fn into_response(self) -> Response {
        build_response(self.status, self.content_type, self.body)
    }
}

/// Runs the statements as one transaction, which commits before the response ends.
pub(crate) async fn run_work(mut session: Session, work: Work) -> Result<Response, Failure> {
    // A statement by itself commits at once, and runs again if it loses a race.
    if work.steps.len() > 1 {
        session.begin_implicit(true);
    }
    let output = work.run(&mut session).await?;
    stream_output(session, output, work.presentation).await
}

/// Runs the statements and builds their response, without ending the transaction that the caller has begun. The caller can
/// thus store the response in that transaction.
///
/// # Errors
/// Those of the statements; 54000 if the response exceeds `max_bytes`.
#[boxed]
pub async fn render(session: &mut Session, work: &Work, max_bytes: usize) -> Result<Reply, Failure> {
    let output = work.run(session).await?;
    let mut renderer = Renderer::new(session, output, work.presentation.clone())?;
    if renderer.fill(session, max_bytes).await? {
        renderer.close(session, None);
        if renderer.buffer.len() <= max_bytes {
            return Ok(renderer.into_reply());
        }
    }
    Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, format!("the response is larger than {max_bytes} bytes")).into())
}

/// Sends a result, counts its statement, and commits the session's implicit transaction after the last row.
pub(crate) async fn stream_output(
    mut session: Session,
    output: Output,
    presentation: Presentation,
) -> Result<Response, Failure> {
    let mut renderer = Renderer::new(&mut session, output, presentation)?;
    if renderer.fill(&mut session, HELD_BYTES).await? {
        session.end_implicit(false).await?;
        renderer.close(&mut session, None);
        return Ok(renderer.into_reply().into_response());
    }
    let (status, content_type) = (renderer.presentation.status, renderer.presentation.format.content_type());
    let (sender, receiver) = mpsc::channel(1);
    // A task of its own, so that the session ends on time even while the client reads nothing.
    tokio::spawn(inherit(Box::pin(send_rest(session, renderer, sender))));
    let chunks = futures::stream::try_unfold(receiver, |mut receiver| async move {
        match receiver.recv().await {
            Some(Some(chunk)) => Ok(Some((chunk, receiver))),
            Some(None) => Ok(None),
            // Breaks the connection, so that the client cannot mistake a part for the whole.
            None => Err(io::Error::other("the result is incomplete")),
        }
    });
    Ok(build_response(status, content_type, Body::from_stream(chunks)))
}

/// Sends chunks, and `None` after the last of a complete response.
async fn send_rest(mut session: Session, mut renderer: Renderer, sender: mpsc::Sender<Option<Bytes>>) {
    let end = session.end_token().clone();
    let outcome = loop {
        let sending = sender.send_timeout(Some(std::mem::take(&mut renderer.buffer).into()), STALL_TIMEOUT);
        if !matches!(end.run_until_cancelled(sending).await, Some(Ok(()))) {
            return session.count_error(&describe_hang_up());
        }
        let filled = tokio::select! {
            biased;
            () = sender.closed() => Err(describe_hang_up().into()),
            filled = renderer.fill(&mut session, SEND_BYTES) => filled,
        };
        match filled {
            Ok(false) => {}
            Ok(true) => break session.end_implicit(false).await.map_err(Failure::from),
            Err(failure) => break Err(failure),
        }
    };
    if let Err(failure) = &outcome {
        session.count_error(&failure.error);
        if renderer.presentation.format != Format::Json {
            return;
        }
    }
    renderer.close(&mut session, outcome.as_ref().err());
    let last = renderer.into_reply().body;
    drop(session);
    if sender.send_timeout(Some(last), STALL_TIMEOUT).await.is_ok() {
        let _gone = sender.send_timeout(None, STALL_TIMEOUT).await;
    }
}

fn describe_hang_up() -> Error {
    Error::new(SqlState::QUERY_CANCELED, "the client does not read the response")
}

/// A response in the making.
pub struct Renderer {
    chunks: ChunkStream,
    /// The rows that the statement has returned, including those beyond the page.
    rows: Arc<AtomicU64>,
    tag: RowsTag,
    presentation: Presentation,
    buffer: Vec<u8>,
}

impl Renderer {
    pub fn new(session: &mut Session, output: Output, mut presentation: Presentation) -> Result<Renderer> {
        if output.columns.is_none() {
            presentation.format = Format::Json;
        }
        let (columns, count) = (output.columns.as_deref().unwrap_or_default(), Arc::<AtomicU64>::default());
        let rows = limit_rows(output.rows, presentation.row_limit(), count.clone());
        let chunks = encode_rows(session, presentation.format, presentation.json, columns, rows);
        let chunks = chunks.inspect_err(|e| session.count_error(e))?;
        let head = match (presentation.format, &presentation.single) {
            (Format::Json, None) => format!("{{\"columns\":{},\"data\":[", describe_columns(columns)),
            (Format::Json, Some(_)) => "{\"data\":".to_string(),
            _ => String::new(),
        };
        Ok(Renderer { chunks, rows: count, tag: output.tag, presentation, buffer: head.into_bytes() })
    }

    fn format_tag(&self) -> String {
        Output::format_tag(&self.tag, self.rows.load(Ordering::Relaxed).min(self.presentation.row_limit()))
    }

    /// Encodes rows until the buffer exceeds a size. Returns true, and counts the statement, if none is left.
    #[boxed]
    pub async fn fill(&mut self, session: &mut Session, bytes: usize) -> Result<bool, Failure> {
        while self.buffer.len() <= bytes {
            match self.chunks.try_next().await.inspect_err(|e| session.count_error(e))? {
                Some(chunk) => self.buffer.extend_from_slice(&chunk),
                None => {
                    session.count_statement(&self.format_tag());
                    return match self.presentation.single.as_ref().filter(|_| self.rows.load(Ordering::Relaxed) == 0) {
                        Some(missing) => Err(Error::new(SqlState::UNDEFINED_OBJECT, missing.clone()).into()),
                        None => Ok(true),
                    };
                }
            }
        }
        Ok(false)
    }

    /// Removes what has been encoded so far.
    pub fn take_buffer(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.buffer)
    }

    /// Appends what follows the rows in an envelope.
    pub fn close(&mut self, session: &mut Session, failure: Option<&Failure>) {
        if self.presentation.format != Format::Json {
            return;
        }
        let mut tail = String::from(if self.presentation.single.is_some() { "," } else { "]," });
        if failure.is_none() && self.presentation.single.is_none() {
            let tag = self.format_tag();
            let command = tag.trim_end_matches(|c: char| c.is_ascii_digit() || c == ' ');
            let counted = tag[command.len()..].rsplit(' ').next().and_then(|rows| rows.parse().ok());
            let rows = self.rows.load(Ordering::Relaxed);
            tail += &format!("\"command\":{},\"row_count\":{},", Value::from(command), counted.unwrap_or(rows));
            if let Some(page) = &self.presentation.page {
                tail += &format!("\"pagination\":{},", page.describe(rows > page.limit));
            }
        }
        let notices = session.take_notices();
        if !notices.is_empty() {
            tail += &format!("\"notices\":{},", describe_notices(&notices));
        }
        self.buffer.extend_from_slice(tail.as_bytes());
        envelope::close(&mut self.buffer, failure);
    }

    pub(crate) fn into_reply(self) -> Reply {
        let Presentation { status, format, .. } = self.presentation;
        Reply { status, content_type: format.content_type(), body: self.buffer.into() }
    }
}

impl Presentation {
    fn row_limit(&self) -> u64 {
        if self.single.is_some() { 1 } else { self.page.as_ref().map_or(u64::MAX, |page| page.limit) }
    }
}

/// Counts all rows, and passes on only the first `limit`.
fn limit_rows(rows: RowStream, limit: u64, count: Arc<AtomicU64>) -> RowStream {
    let cut = move |batch: RecordBatch| {
        let rows = batch.num_rows() as u64;
        let room = limit.saturating_sub(count.fetch_add(rows, Ordering::Relaxed));
        if rows <= room { batch } else { batch.slice(0, room as usize) }
    };
    rows.map_ok(cut).boxed()
}

/// The member `notices` of an envelope.
pub fn describe_notices(notices: &[Notice]) -> Value {
    let describe = |notice: &Notice| {
        let mut described =
            json!({"severity": notice.severity, "code": notice.code.as_str(), "message": notice.message});
        for (key, text) in [("detail", &notice.detail), ("hint", &notice.hint)] {
            if let Some(text) = text {
                described[key] = text.as_str().into();
            }
        }
        described
    };
    notices.iter().map(describe).collect()
}
