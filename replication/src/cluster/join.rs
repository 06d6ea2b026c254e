//! Adds a node: it asks any member, and the meta group assigns an id. Leaders then add it to their groups.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt;
use sightline_macros::boxed;
use sightline_storage::clock::Clock;
use sightline_storage::cluster::{ClusterChange, Identity, Joining, NodeDef, NodeId, run_blocking};
use sightline_storage::command::Op;
use sightline_storage::error::{Error, Result, SqlState};
use tokio::time::Instant;
use tracing::{info, warn};

use super::Node;
use super::clocks::SKEW_MAX_US;
use super::messages::{JoinRequest, JoinResponse, decode, encode};
use crate::peer::{Greeting, call_to_join};

/// How long a node retries while the cluster is unreachable or has no majority.
const PATIENCE: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_millis(250);
/// A slow connection looks like a slow clock, so that refusal is retried this often.
const SKEW_TRIES: u32 = 4;
const CLOCK_SKEW: SqlState = SqlState::new("22008");

/// What a new node tells the cluster.
#[derive(Clone)]
pub struct JoinOptions {
    pub key: [u8; 32],
    /// Peer addresses of any members.
    pub seeds: Vec<String>,
    pub address: String,
    pub parts_url: String,
    pub version: String,
    pub level: u32,
    pub is_encrypted: bool,
}

/// Makes an empty directory a node of the cluster. It returns at once if the directory has joined before.
///
/// # Errors
/// 55000 if the directory holds other data; the cluster's refusal; 08006 or 57P03 if it stays unavailable.
#[boxed]
pub async fn join(data_dir: &Path, options: JoinOptions, clock: Arc<dyn Clock>) -> Result<Identity> {
    let path = data_dir.to_path_buf();
    if let Some(identity) = run_blocking(move || Identity::read(&path)).await?.filter(Identity::has_joined) {
        return Ok(identity);
    }
    let path = data_dir.to_path_buf();
    let joining = run_blocking(move || Joining::begin(&path)).await?;
    let JoinResponse { cluster, node } = ask(&options, joining.token(), &*clock).await?;
    info!(cluster, node, "joined the cluster");
    run_blocking(move || joining.finish(cluster, NodeId(node))).await
}

async fn ask(options: &JoinOptions, token: &str, clock: &dyn Clock) -> Result<JoinResponse> {
    let JoinOptions { key, seeds, address, parts_url, version, level, is_encrypted } = options;
    let (deadline, level, mut skews) = (Instant::now() + PATIENCE, *level, 0);
    let greeting = Greeting {
        cluster: String::new(),
        node: NodeId(0),
        address: address.clone(),
        parts_url: parts_url.clone(),
        level,
    };
    let mut warned = false;
    for seed in seeds.iter().cycle() {
        let (token, address, version) = (token.to_string(), address.clone(), version.clone());
        let request = encode(&JoinRequest {
            token,
            address,
            level,
            version,
            clock_us: clock.now_us(),
            is_encrypted: *is_encrypted,
        });
        let error = match call_to_join(key, seed, greeting.clone(), request).await {
            Ok(response) => return decode(response),
            Err(error) => error,
        };
        skews += u32::from(error.code() == CLOCK_SKEW);
        let passing =
            [SqlState::CONNECTION_FAILURE, SqlState::CANNOT_CONNECT_NOW, SqlState::TRANSACTION_RESOLUTION_UNKNOWN];
        let retry = passing.contains(&error.code()) || (error.code() == CLOCK_SKEW && skews < SKEW_TRIES);
        if !retry || Instant::now() > deadline {
            return Err(error);
        }
        if !std::mem::replace(&mut warned, true) {
            warn!(seed, %error, "could not join yet; retrying for 30 s");
        }
        tokio::time::sleep(PAUSE).await;
    }
    Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "join names no address"))
}

pub(super) fn serve(node: &Arc<Node>) {
    let own = node.clone();
    node.link.peers.serve_calls("join", node.main.clone(), move |_, request| admit(own.clone(), request).boxed());
}

async fn admit(node: Arc<Node>, request: Bytes) -> Result<Bytes> {
    let JoinRequest { token, address, level, version, clock_us, is_encrypted } = decode(request)?;
    if node.engine.encryption().is_some() && !is_encrypted {
        return Err(Error::new(SqlState::new("F0000"), "the cluster is encrypted, but the joining node is not")
            .hint("Set encryption = true."));
    }
    let now_us = node.link.state.lock().clocks.median(node.engine.clock().now_us());
    let offset = clock_us.saturating_sub(now_us);
    if offset.saturating_abs() > SKEW_MAX_US {
        let message = format!("the clock of the joining node is {:+.1} s off the cluster's", offset as f64 / 1e6);
        return Err(Error::new(CLOCK_SKEW, message).hint("Synchronize the clocks, with NTP."));
    }
    // Until the first node has registered, the new one would get its id.
    let Some(hot_bytes_max) = node.engine.meta().cluster.nodes.get(&node.id).map(|own| own.hot_bytes_max) else {
        return Err(Error::new(SqlState::CANNOT_CONNECT_NOW, "the node is starting"));
    };
    let def = NodeDef { token: token.clone(), address, level, version, hot_bytes_max, ..NodeDef::default() };
    node.engine.propose_meta(vec![Op::Cluster(ClusterChange::RegisterNode(def))]).await?;
    let id = node.engine.meta().cluster.present().find(|def| def.token == token).map(|def| def.id.0);
    let id = id.ok_or_else(|| Error::internal("the new node is not listed"))?;
    Ok(encode(&JoinResponse { cluster: node.greeting.cluster.clone(), node: id }))
}
