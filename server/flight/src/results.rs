//! Sends results. They are encoded as for the HTTP API's Arrow format, and computed as the client reads them.

use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::datatypes::{Field, Schema};
use arrow::ipc::root_as_message;
use arrow_flight::FlightData;
use arrow_flight::encode::FlightDataEncoderBuilder;
use bytes::{Buf, Bytes};
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use sightline_server_http::body::STALL_TIMEOUT;
use sightline_server_http::encode::{find_arrow_type, rename_duplicates};
use sightline_server_http::envelope::Failure;
use sightline_server_http::observe::inherit;
use sightline_server_http::respond::Renderer;
use sightline_server_http::work::Work;
use sightline_sql::answer::Column;
use sightline_sql::session::Session;
use sightline_storage::error::{Error, Result, SqlState};
use tokio::sync::mpsc;
use tonic::Status;

use crate::status::build_status;

pub(crate) type DataStream = BoxStream<'static, Result<FlightData, Status>>;

/// The schema of a result. An array is declared with one dimension, whatever its values have.
pub(crate) fn build_schema(session: &Session, columns: &[Column]) -> Result<Schema> {
    let build = |column: Column| Ok(Field::new(column.name, find_arrow_type(&column.ty, session.settings())?, true));
    Ok(Schema::new(rename_duplicates(columns).into_iter().map(build).collect::<Result<Vec<_>>>()?))
}

/// Runs a query. An error before the first rows is returned at once.
pub(crate) async fn stream_query(mut session: Session, work: Work) -> Result<DataStream, Failure> {
    let output = work.run(&mut session).await?;
    let mut renderer = Renderer::new(&mut session, output, work.presentation)?;
    let filled = renderer.fill(&mut session, 0).await;
    let is_complete = commit_if_complete(&mut session, filled).await?;
    let (sender, receiver) = mpsc::channel(1);
    // A task of its own, so that the session ends on time even while the client reads nothing.
    tokio::spawn(inherit(Box::pin(send_chunks(session, renderer, is_complete, sender))));
    let chunks = futures::stream::try_unfold(receiver, |mut receiver| async move {
        let interrupted = || Error::new(SqlState::QUERY_CANCELED, "the session ended before the result was read");
        let chunk = receiver.recv().await.unwrap_or_else(|| Err(interrupted().into())).map_err(build_status)?;
        Ok::<_, Status>(chunk.map(|chunk| (stream_encoded(chunk), receiver)))
    });
    Ok(chunks.try_flatten().boxed())
}

async fn commit_if_complete(session: &mut Session, filled: Result<bool, Failure>) -> Result<bool, Failure> {
    let is_complete = filled?;
    if is_complete {
        session.end_implicit(false).await?;
    }
    Ok(is_complete)
}

/// Sends chunks, and `None` after the last of a complete result.
async fn send_chunks(
    mut session: Session,
    mut renderer: Renderer,
    mut is_complete: bool,
    sender: mpsc::Sender<Result<Option<Bytes>, Failure>>,
) {
    let end = session.end_token().clone();
    let hang_up = || Error::new(SqlState::QUERY_CANCELED, "the client does not read the result");
    let last = loop {
        let sending = sender.send_timeout(Ok(Some(renderer.take_buffer().into())), STALL_TIMEOUT);
        if !matches!(end.run_until_cancelled(sending).await, Some(Ok(()))) {
            return session.count_error(&hang_up());
        }
        if is_complete {
            break Ok(None);
        }
        let filled = tokio::select! {
            biased;
            () = sender.closed() => Err(hang_up().into()),
            filled = renderer.fill(&mut session, 0) => filled,
        };
        match commit_if_complete(&mut session, filled).await {
            Ok(is_last) => is_complete = is_last,
            Err(failure) => break Err(failure),
        }
    };
    if let Err(failure) = &last {
        session.count_error(&failure.error);
    }
    drop((renderer, session));
    let _gone = sender.send_timeout(last, STALL_TIMEOUT).await;
}

/// Sends whole messages of an IPC stream that this server has written.
pub(crate) fn stream_encoded(mut chunk: Bytes) -> DataStream {
    let messages = std::iter::from_fn(move || split_message(&mut chunk).transpose());
    futures::stream::iter(messages.map(|message| message.map_err(|e| build_status(e.into())))).boxed()
}

/// None at the end of the chunk, or of the stream.
fn split_message(chunk: &mut Bytes) -> Result<Option<FlightData>> {
    if chunk.is_empty() {
        return Ok(None);
    }
    let (_continuation, length) = (chunk.get_u32_le(), chunk.get_u32_le());
    if length == 0 {
        return Ok(None);
    }
    let header = chunk.split_to(length as usize);
    let message = root_as_message(&header).map_err(|e| Error::internal(format!("an IPC message is damaged: {e}")))?;
    let body = chunk.split_to(message.bodyLength() as usize);
    Ok(Some(FlightData::new().with_data_header(header).with_data_body(body)))
}

/// Sends a result that is in memory.
pub(crate) fn stream_batch(batch: RecordBatch) -> DataStream {
    let encoder = FlightDataEncoderBuilder::new().with_schema(Arc::clone(batch.schema_ref()));
    encoder.build(futures::stream::iter([Ok(batch)])).map_err(Status::from).boxed()
}
