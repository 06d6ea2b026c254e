//! The service `parts.read`: a frame with a path, then a frame with the file's size, then its bytes. One connection carries
//! any number of files.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use prost::Message;
use sightline_storage::cluster::NodeId;
use sightline_storage::cluster::parts::{Download, PartId};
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
        let path = String::from_utf8_lossy(&path);
        let found = exchange.copies.open(&path).await?;
        let header = FileHeader { size: found.as_ref().map(|(_, size)| *size) };
        limit_stall(write_frame(&mut stream, &header.encode_to_vec())).await?;
        let Some((file, size)) = found else { continue };
        let (mut file, mut crc) = (file.take(size), crc32fast::Hasher::new());
        while let read @ 1.. = file.read(&mut buffer).await? {
            crc.update(&buffer[..read]);
            limit_stall(stream.write_all(&buffer[..read])).await?;
        }
        exchange.copies.check_sent(&path, size, crc.finalize());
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
        let _turn = self.exchange.take_turn(&part.path).await;
        if self.exchange.copies.check(part).await? { Ok(()) } else { self.fetch_intact(part).await }
    }

    /// Installs the first intact copy, whatever is on the local disk. The caller holds the part's turn.
    pub(super) async fn fetch_intact(&mut self, part: &PartId) -> Result<()> {
        let Exchange { parts, copies, peers, .. } = self.exchange;
        copies.check_room(part)?;
        let mut sources = parts.list_sources(part);
        sources.retain(|node| Some(*node) != self.preferred);
        sources.sort_by_key(|node| peers.silence(*node).is_none_or(|silence| silence > SILENCE));
        let (mut reasons, mut rejected) = (Vec::new(), Vec::new());
        for node in self.preferred.into_iter().chain(sources) {
            match self.fetch_from(node, part, &mut rejected).await {
                Ok(true) => return Ok(()),
                Ok(false) => reasons.push(format!("node {node} lacks it")),
                Err(e) if e.code() == SqlState::DISK_FULL => return Err(e),
                Err(e) => {
                    if e.code() == SqlState::DATA_CORRUPTED {
                        tracing::warn!(%node, error = %e, "a node has a damaged copy of a part");
                    }
                    reasons.push(format!("node {node}: {}", e.message()));
                }
            }
        }
        if let [first, second, ..] = &rejected[..]
            && let Ok(mut combined) = copies.combine(part, first, second).await
            && copies.install(part, &mut combined).await.is_ok()
        {
            tracing::warn!(part = part.path, "rebuilt a part from three damaged copies");
            return Ok(());
        }
        let reasons = if reasons.is_empty() { "there is no other node".to_string() } else { reasons.join("; ") };
        Err(Error::new(SqlState::IO_ERROR, format!("could not fetch part {} ({reasons})", part.path)))
    }

    /// False if the node lacks the part. A connection is reused only after a complete response.
    async fn fetch_from(&mut self, node: NodeId, part: &PartId, rejected: &mut Vec<Download>) -> Result<bool> {
        let (mut stream, header) = self.request(node, part).await?;
        match header.size {
            Some(size) if size == part.size => {
                let mut download = self.exchange.copies.download(part, &mut stream).await?;
                self.exchange.copies.install(part, &mut download).await.inspect_err(|_| rejected.push(download))?;
            }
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
