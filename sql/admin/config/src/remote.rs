//! Has every node apply or reload its settings, and collects what is not in force there.

use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use serde::{Deserialize, Serialize};
use sightline_context::answer::Notice;
use sightline_context::database::Database;
use sightline_context::stored::{decode_value, encode_value};
use sightline_macros::boxed;
use sightline_storage::cluster::{NodeId, no_majority};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::META_GROUP;

use crate::node::{Applier, Report};
use crate::reload::reload_node;

/// The name under which the server registers [`serve_request`].
pub const SERVICE: &str = "config";
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

/// Sent as JSON between nodes of different versions: variants are never renamed.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) enum Request {
    Apply,
    Reload,
}

/// Handles a request of another node, which has checked the caller's privileges.
///
/// # Errors
/// 57P03 without a majority; those of a reload.
#[boxed]
pub async fn serve_request(database: &Database, request: &[u8]) -> Result<Bytes> {
    Ok(encode_value(&run_request(database, decode_value(request)?).await?))
}

async fn run_request(database: &Database, request: Request) -> Result<Report> {
    match request {
        Request::Apply => {
            database.engine.barrier(&[META_GROUP]).await?;
            Ok(Applier::of(database).apply(database, false))
        }
        Request::Reload => reload_node(database).await,
    }
}

/// Sends a request to all nodes at once, this one included.
pub(crate) async fn ask_nodes(database: &Database, request: Request) -> Vec<(NodeId, Result<Report>)> {
    let (own, meta, status) = (database.engine.node(), database.engine.meta(), database.cluster_status());
    let others = meta.cluster.present().map(|node| node.id).filter(|id| *id != own && database.engine.is_clustered());
    let mut nodes = Vec::from_iter(others.chain([own]));
    nodes.sort_unstable();
    let ask = |node: NodeId| {
        let is_down = status.nodes.iter().any(|known| known.def.id == node && !known.reachable);
        async move {
            let report = match () {
                () if node == own => run_request(database, request).await,
                () if is_down => Err(build_silence_error()),
                () => call_node(database, node, request).await,
            };
            (node, report)
        }
    };
    join_all(nodes.into_iter().map(ask)).await
}

async fn call_node(database: &Database, node: NodeId, request: Request) -> Result<Report> {
    let agreement = database.engine.agreement().ok_or_else(no_majority)?;
    let call = agreement.call(node, SERVICE, encode_value(&request));
    decode_value(&tokio::time::timeout(ANSWER_TIMEOUT, call).await.map_err(|_| build_silence_error())??)
}

fn build_silence_error() -> Error {
    Error::new(SqlState::new("08006"), "the node does not respond")
}

/// What messages call a node.
pub(crate) fn name_node(database: &Database, node: NodeId) -> String {
    if database.engine.is_clustered() { format!("node {node}") } else { "the server".to_owned() }
}

pub(crate) fn build_restart_notice(name: &str, place: &str) -> Notice {
    Notice::new(SqlState::new("00000"), format!("parameter \"{name}\" takes effect when {place} is restarted"))
}
