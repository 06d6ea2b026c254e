//! Before a node creates a cluster, it establishes that none exists.
//!
//! Silence proves nothing: the members may be down. So the node waits until each other node has asked to join, which only a
//! node without a cluster does, or until a member makes itself known.

use std::collections::BTreeSet;
use std::io;
use std::pin::pin;
use std::time::Duration;

use futures::StreamExt;
use prost::Message;
use sightline_macros::boxed;
use sightline_storage::cluster::NodeId;
use sightline_storage::error::{Result, SqlState};
use tokio::net::TcpListener;
use tracing::{debug, info};

use super::frame::{limit_wait, read_frame};
use super::link::exchange_hellos;
use super::message::{ENVELOPE_BYTES, Hello, Purpose};
use super::tls::Tls;
use super::{Greeting, HEADER_BYTES_MAX, JOINING};

/// Marks a probe, so that two nodes that both want to create a cluster do not count each other as joining.
const PROBE: &str = "census";
const PAUSE: Duration = Duration::from_millis(250);
const LOG_INTERVAL: Duration = Duration::from_secs(10);
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(3);
const HANDSHAKES_MAX: usize = 32;

/// Returns true if a cluster exists, and false once all of `others` have asked to join one. It waits without a limit.
///
/// # Errors
/// A member's refusal, as for another key.
#[boxed]
pub async fn detect_cluster(
    key: &[u8; 32],
    greeting: Greeting,
    listener: TcpListener,
    others: &[String],
) -> Result<bool> {
    let tls = Tls::new(key)?;
    tokio::select! {
        exists = wait_for_callers(&tls, &listener, others) => Ok(exists),
        found = wait_for_member(&tls, greeting, others) => found.map(|()| true),
    }
}

/// Returns true when a member calls, and false when all of `others` have called to join. They get no reply, and retry.
async fn wait_for_callers(tls: &Tls, listener: &TcpListener, others: &[String]) -> bool {
    let mut missing = others.iter().collect::<BTreeSet<_>>();
    let hellos = futures::stream::repeat(()).map(|()| Box::pin(accept_hello(tls, listener)));
    let mut hellos = pin!(hellos.buffer_unordered(HANDSHAKES_MAX));
    let mut reminder = tokio::time::interval(LOG_INTERVAL);
    while !missing.is_empty() {
        tokio::select! {
            _ = reminder.tick() => info!(?missing, "waiting for all nodes of join before creating a cluster"),
            Some(hello) = hellos.next() => match hello {
                // It may have outlived its cluster.
                Ok(hello) if NodeId(hello.node).is_compute() => {}
                Ok(hello) if hello.node != JOINING.0 => return true,
                Ok(hello) if hello.service != PROBE => missing.retain(|address| **address != hello.address),
                Ok(_) => {}
                Err(e) => {
                    debug!("a handshake on the peer port failed: {e}");
                    tokio::time::sleep(PAUSE).await;
                }
            },
        }
    }
    false
}

async fn accept_hello(tls: &Tls, listener: &TcpListener) -> io::Result<Hello> {
    let (socket, _) = listener.accept().await?;
    let handshake = async {
        let mut connection = Box::new(tls.accept(socket).await?);
        let frame = read_frame(&mut connection, HEADER_BYTES_MAX + ENVELOPE_BYTES).await?;
        Ok(Hello::decode(frame.ok_or(io::ErrorKind::UnexpectedEof)?)?)
    };
    limit_wait(Some(HANDSHAKE_TIMEOUT), Box::pin(handshake)).await
}

/// Returns when one of `others` completes a handshake, which only a member does.
async fn wait_for_member(tls: &Tls, greeting: Greeting, others: &[String]) -> Result<()> {
    let hello = Hello { purpose: Purpose::Calls.into(), service: PROBE.to_owned(), ..greeting.to_hello(JOINING) };
    loop {
        for address in others {
            match exchange_hellos(tls, address, &hello).await {
                Ok(_) => return Ok(()),
                Err(error) if error.code() == SqlState::CONNECTION_FAILURE => {}
                Err(error) => return Err(error),
            }
        }
        tokio::time::sleep(PAUSE).await;
    }
}
