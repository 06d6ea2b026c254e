//! The service `parts.read`: a frame with a path, then a frame with the file's size, then its bytes. One connection carries
//! any number of files.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use prost::Message;
use sightline_storage::cluster::NodeId;
use sightline_storage::cluster::parts::PartId;
use sightline_storage::error::{Error, Result, SqlState};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::{Exchange, READ_SERVICE, decode, expect_frame, limit_stall};
use crate::peer::{PeerStream, read_frame, write_frame};

const FRAME_BYTES_MAX: usize = 8 << 10;
const BUFFER_BYTES: usize = 256 << 10;
/// How long the sender waits for the next request, while the receiver syncs.
const IDLE: Duration = Duration::from_secs(60);
/// A node that has been silent for this long is asked last.
const SILENCE: Duration = Duration::from_secs(2);

#[derive(Clone, PartialEq, Message)]
struct FileHeader {
    /// None if the node lacks the file.
    #[prost(uint64, optional, tag = "1")]
    size: Option<u64>,
}

/// Sends the files that a peer asks for. It never fetches one itself, so two nodes cannot wait for each other.
pub(super) async fn serve(exchange: Arc<Exchange>, mut stream: PeerStream) -> Result<()> {
    let mut buffer = vec![0; BUFFER_BYTES];
    while let Some(path) =
        tokio::time::timeout(IDLE, read_frame(&mut stream, FRAME_BYTES_MAX)).await.unwrap_or(Ok(None))?
    {
        let found = exchange.copies.open(&String::from_utf8_lossy(&path)).await?;
        let header = FileHeader { size: found.as_ref().map(|(_, size)| *size) };
        limit_stall(write_frame(&mut stream, &header.encode_to_vec())).await?;
        let Some((file, size)) = found else { continue };
        let mut file = file.take(size);
        while let read @ 1.. = file.read(&mut buffer).await? {
            limit_stall(stream.write_all(&buffer[..read])).await?;
        }
        limit_stall(stream.flush()).await?;
    }
    Ok(())
}

/// Fetches parts one after another, reusing its connections.
pub(super) struct Downloader<'a> {
    exchange: &'a Exchange,
    /// The node to ask first.
    preferred: Option<NodeId>,
    streams: HashMap<NodeId, PeerStream>,
    /// Not asked again, or each part would wait for them.
    unreachable: HashSet<NodeId>,
}

impl<'a> Downloader<'a> {
    pub(super) fn new(exchange: &'a Exchange, preferred: Option<NodeId>) -> Downloader<'a> {
        Downloader { exchange, preferred, streams: HashMap::new(), unreachable: HashSet::new() }
    }

    /// Returns when the part is on the local disk.
    pub(super) async fn fetch(&mut self, part: &PartId) -> Result<()> {
        let Exchange { parts, copies, peers, .. } = self.exchange;
        let _turn = self.exchange.take_turn(&part.path).await;
        if copies.check(part).await? {
            return Ok(());
        }
        copies.check_room(part)?;
        let mut sources = parts.list_sources(part);
        sources.retain(|node| Some(*node) != self.preferred);
        sources.sort_by_key(|node| peers.silence(*node).is_none_or(|silence| silence > SILENCE));
        let mut reasons = Vec::new();
        for node in self.preferred.into_iter().chain(sources) {
            match self.fetch_from(node, part).await {
                Ok(true) => return Ok(()),
                Ok(false) => reasons.push(format!("node {node} lacks it")),
                Err(e) if e.code() == SqlState::DISK_FULL => return Err(e),
                Err(e) => {
                    if e.code() == SqlState::DATA_CORRUPTED {
                        tracing::warn!(%node, error = %e, "a node has a damaged part; delete the file there");
                    }
                    reasons.push(format!("node {node}: {}", e.message()));
                }
            }
        }
        let reasons = if reasons.is_empty() { "there is no other node".to_string() } else { reasons.join("; ") };
        Err(Error::new(SqlState::IO_ERROR, format!("could not fetch part {} ({reasons})", part.path)))
    }

    /// False if the node lacks the part. A connection is reused only after a complete response.
    async fn fetch_from(&mut self, node: NodeId, part: &PartId) -> Result<bool> {
        let (mut stream, header) = self.request(node, part).await?;
        match header.size {
            Some(size) if size == part.size => self.exchange.copies.receive(part, &mut stream).await?,
            Some(size) => {
                let message = format!("the copy of part {} has {size} bytes instead of {}", part.path, part.size);
                return Err(Error::new(SqlState::DATA_CORRUPTED, message));
            }
            None => {}
        }
        self.streams.insert(node, stream);
        Ok(header.size.is_some())
    }

    async fn request(&mut self, node: NodeId, part: &PartId) -> Result<(PeerStream, FileHeader)> {
        // The sender may have closed a connection that was idle.
        if let Some(stream) = self.streams.remove(&node)
            && let Ok(response) = request_file(stream, part).await
        {
            return Ok(response);
        }
        if !self.unreachable.insert(node) {
            return Err(Error::new(SqlState::CONNECTION_FAILURE, "the peer does not respond"));
        }
        let stream = limit_stall(self.exchange.peers.open(node, READ_SERVICE, Bytes::new())).await?;
        self.unreachable.remove(&node);
        request_file(stream, part).await
    }
}

async fn request_file(mut stream: PeerStream, part: &PartId) -> Result<(PeerStream, FileHeader)> {
    limit_stall(write_frame(&mut stream, part.path.as_bytes())).await?;
    let header = decode(expect_frame(&mut stream, FRAME_BYTES_MAX).await?)?;
    Ok((stream, header))
}
