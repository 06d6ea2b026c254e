//! A request whose node works under a lease, and answers once at the end: a compaction, or a piece of a load.
//!
//! Peers notice a node that is dead or cut off, but not one whose work is stuck. So the holder reports while its work makes
//! progress, and the home gives it up after a [time](sightline_storage::engine::Engine::find_stall_limit) without a report.

use std::pin::pin;
use std::time::Duration;

use bytes::Bytes;
use sightline_context::database::Database;
use sightline_storage::cluster::NodeId;
use sightline_types::error::{Error, Result, SqlState};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use crate::Fragments;
use crate::protocol::{Response, describe_version, invalid_message};
use crate::transport::Channel;

const REPORT_INTERVAL: Duration = Duration::from_millis(250);

/// A request that is on its way.
pub(crate) struct Holder {
    node: NodeId,
    channel: Box<dyn Channel>,
    stall_limit: Duration,
}

/// 53000: the node has not begun.
pub(crate) fn report_refusal(reason: impl Into<String>) -> Error {
    Error::new(SqlState::INSUFFICIENT_RESOURCES, reason)
}

impl Holder {
    /// # Errors
    /// 53000 if the node cannot be reached, which may be of a release that cannot be asked.
    pub(crate) async fn connect(database: &Database, node: NodeId) -> Result<Holder> {
        let channel = Fragments::of(database).connect(node).await;
        let channel = channel.map_err(|error| report_refusal("it cannot be reached").source(error))?;
        Ok(Holder { node, channel, stall_limit: database.engine.find_stall_limit() })
    }

    /// Sends the request, and returns the result.
    ///
    /// # Errors
    /// 08006 if the node is lost or makes no progress; 53000 if it declines; those of its work.
    pub(crate) async fn request(mut self, frame: &[u8]) -> Result<Bytes> {
        let (node, limit) = (self.node, self.stall_limit.max(2 * REPORT_INTERVAL));
        let stalled =
            |_| Error::new(SqlState::CONNECTION_FAILURE, format!("node {node} has made no progress for {limit:?}"));
        timeout(limit, self.channel.send(frame)).await.map_err(stalled)??;
        let result = loop {
            match Response::decode(timeout(limit, self.channel.receive()).await.map_err(stalled)??)? {
                Response::Progress => {}
                Response::Done(result) => break Ok(result),
                Response::Failed(error) => break Err(error),
                Response::Busy => break Err(report_refusal("it is busy")),
                Response::Declined(reason) => break Err(report_refusal(reason)),
                Response::Batch(_) => return Err(invalid_message()),
            }
        };
        self.channel.release();
        result
    }
}

/// The holder's side. The work must end soon after it is `withdrawn`, which happens when the home closes the channel. It takes the
/// slot of a query, so that a node that stops waits for it.
pub(crate) async fn hold_lease(
    database: &Database,
    version: &str,
    channel: &mut dyn Channel,
    work: impl Future<Output = Result<Bytes>>,
    count_steps: impl Fn() -> u64,
    withdrawn: &CancellationToken,
) -> Response {
    let Ok(_slot) = Fragments::of(database).slots.try_acquire() else { return Response::Busy };
    if version != describe_version(database) {
        return Response::Declined("it runs another version".to_owned());
    }
    let (mut work, mut reported) = (pin!(work), 0);
    loop {
        // A send is never raced, since half of a frame would spoil the stream.
        tokio::select! {
            biased;
            () = channel.wait_closed() => break,
            () = sleep(REPORT_INTERVAL) => {}
            result = &mut work => return result.map_or_else(Response::Failed, Response::Done),
        }
        let steps = count_steps();
        if std::mem::replace(&mut reported, steps) != steps && channel.send(&Response::Progress.encode()).await.is_err()
        {
            break;
        }
    }
    withdrawn.cancel();
    work.await.map_or_else(Response::Failed, Response::Done)
}
