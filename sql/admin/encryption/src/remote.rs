//! Runs a step of a rotation on every node. Only fingerprints travel, never keys.

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sightline_context::database::Database;
use sightline_context::stored::{decode_value, encode_value};
use sightline_macros::boxed;
use sightline_storage::cluster::{NodeId, all_groups};
use sightline_types::error::{Error, Result, SqlState};

use crate::keyring::Node;

/// The name under which the server registers [`serve_request`].
pub const SERVICE: &str = "keys";
/// Longer than a key command may take.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(45);

/// Sent as JSON between nodes of different versions: variants are never renamed.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) enum Request {
    Load,
    Apply,
    Forget,
}

/// Handles a request of any node, which has checked the caller's privileges.
///
/// # Errors
/// 57P03 without a majority; those of the key source and the disk.
#[boxed]
pub async fn serve_request(database: &Database, request: &[u8]) -> Result<Bytes> {
    let (node, engine) = (Node::of(database)?, &database.engine);
    let groups = all_groups().filter(|group| engine.holds_group(*group)).collect::<Vec<_>>();
    engine.barrier(&groups).await?;
    Ok(match decode_value(request)? {
        Request::Load => encode_value(&node.load_keys(database).await?),
        Request::Apply => encode_value(&node.apply_rotation(database).await?),
        Request::Forget => encode_value(&node.forget_keys(database).await?),
    })
}

/// Fails unless every node answers.
pub(crate) async fn ask_nodes<T: DeserializeOwned>(database: &Database, request: Request) -> Result<Vec<(NodeId, T)>> {
    let mut nodes = database.engine.meta().cluster.present().map(|node| node.id).collect::<BTreeSet<_>>();
    nodes.insert(database.engine.node());
    let calls = nodes.iter().map(|node| ask_node(database, *node, encode_value(&request))).collect::<Vec<_>>();
    let answers = join_all(calls).await;
    nodes.into_iter().zip(answers).map(|(node, answer)| Ok((node, decode_value(&answer?)?))).collect()
}

async fn ask_node(database: &Database, node: NodeId, request: Bytes) -> Result<Bytes> {
    let Some(agreement) = database.engine.agreement() else { return serve_request(database, &request).await };
    let answer = match node == database.engine.node() {
        true => Ok(serve_request(database, &request).await),
        false => tokio::time::timeout(ANSWER_TIMEOUT, agreement.call(node, SERVICE, request)).await,
    };
    answer.unwrap_or_else(|_| Err(Error::new(SqlState::CONNECTION_FAILURE, "no answer"))).map_err(|error| {
        // A client would take the codes of class 08 for the loss of its own connection.
        let code = match error.code() {
            SqlState::CONNECTION_FAILURE => SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE,
            code => code,
        };
        Error::new(code, format!("could not rotate the key on node {node}: {}", error.message()))
            .hint(error.get_hint().unwrap_or("All nodes must be running.").to_owned())
    })
}
