//! The service `parts.copy`: the home sends a list of parts, and the voter reports its progress until all are durable there.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use prost::Message;
use sightline_storage::cluster::NodeId;
use sightline_storage::cluster::parts::PartId;
use sightline_storage::error::{Error, Result, SqlState};

use super::download::Downloader;
use super::{COPY_SERVICE, Exchange, decode, expect_frame, limit_stall};
use crate::peer::{MESSAGE_BYTES_MAX, PeerStream, Peers, write_frame};

const REPORT_BYTES_MAX: usize = 1 << 20;
/// How often a voter reports that it is still working.
const REPORT_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Clone, PartialEq, Message)]
struct CopyRequest {
    #[prost(message, repeated, tag = "1")]
    parts: Vec<PartMessage>,
}

#[derive(Clone, PartialEq, Message)]
struct PartMessage {
    #[prost(string, tag = "1")]
    path: String,
    #[prost(uint64, tag = "2")]
    size: u64,
    #[prost(fixed32, tag = "3")]
    crc32: u32,
}

/// Empty while the voter is working.
#[derive(Clone, PartialEq, Message)]
struct Report {
    #[prost(bool, tag = "1")]
    is_durable: bool,
    #[prost(string, optional, tag = "2")]
    error: Option<String>,
    #[prost(bool, tag = "3")]
    is_disk_full: bool,
}

/// Returns when the node has made the parts durable.
pub(super) async fn request(peers: &Peers, node: NodeId, parts: &[PartId]) -> Result<()> {
    let parts = parts.iter().map(|p| PartMessage { path: p.path.clone(), size: p.size, crc32: p.crc32 }).collect();
    let mut stream = limit_stall(peers.open(node, COPY_SERVICE, Bytes::new())).await?;
    limit_stall(write_frame(&mut stream, &CopyRequest { parts }.encode_to_vec())).await?;
    loop {
        let report: Report = decode(expect_frame(&mut stream, REPORT_BYTES_MAX).await?)?;
        if report.is_disk_full {
            let message = format!("could not copy rows to node {node}: no space left on device");
            return Err(Error::new(SqlState::DISK_FULL, message).hint("Free some space on that node."));
        }
        if let Some(message) = report.error {
            return Err(Error::new(SqlState::IO_ERROR, message));
        }
        if report.is_durable {
            return Ok(());
        }
    }
}

/// Fetches the parts that the home names.
pub(super) async fn serve(exchange: Arc<Exchange>, home: NodeId, mut stream: PeerStream) -> Result<()> {
    let request: CopyRequest = decode(expect_frame(&mut stream, MESSAGE_BYTES_MAX).await?)?;
    let parts = request.parts.into_iter().map(|p| PartId { path: p.path, size: p.size, crc32: p.crc32 });
    let parts = parts.collect::<Vec<_>>();
    let mut work = Box::pin(async {
        let mut downloader = Downloader::new(&exchange, Some(home));
        for part in &parts {
            downloader.fetch(part).await?;
        }
        // A file that was here already may not be durable: its transfer can have ended just before the sync.
        exchange.copies.sync(&parts).await
    });
    let result = loop {
        if let Ok(result) = tokio::time::timeout(REPORT_INTERVAL, &mut work).await {
            break result;
        }
        if limit_stall(write_frame(&mut stream, &Report::default().encode_to_vec())).await.is_err() {
            // The home has its majority. This node needs the parts all the same.
            return work.await;
        }
    };
    let report = Report {
        is_durable: result.is_ok(),
        is_disk_full: result.as_ref().is_err_and(|e| e.code() == SqlState::DISK_FULL),
        error: result.err().map(|e| e.message().to_string()),
    };
    limit_stall(write_frame(&mut stream, &report.encode_to_vec())).await
}
