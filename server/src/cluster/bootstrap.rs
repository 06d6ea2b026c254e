//! `cluster_bootstrap`: nodes with the same settings form a cluster by themselves, in whatever order they start.
//!
//! The first node of `join` creates the cluster, unless one exists. All others join it.

use std::net::SocketAddr;

use sightline_replication::JoinOptions;
use sightline_replication::peer::{Greeting, detect_cluster};
use sightline_server_core::config::Config;
use sightline_storage::cluster::Identity;
use sightline_storage::error::{Result, SqlState};
use tracing::info;

use super::commands;
use crate::node::{bind, listen};
use crate::test_overrides;

/// Makes a directory that is in no cluster yet the first node of one, if this node is the first of `join` and no cluster exists.
///
/// # Errors
/// A member's refusal; those of `cluster init`.
pub(super) async fn create_if_first(config: &Config, peer_listen: SocketAddr, options: &JoinOptions) -> Result<()> {
    // A directory that has begun to join has seen a cluster.
    if config.join.first() != Some(&options.address) || Identity::read(&config.data_dir)?.is_some() {
        return Ok(());
    }
    let JoinOptions { key, seeds, address, parts_url, level, .. } = options;
    let others = seeds.iter().filter(|seed| *seed != address).cloned().collect::<Vec<_>>();
    let greeting =
        Greeting { address: address.clone(), parts_url: parts_url.clone(), level: *level, ..Greeting::default() };
    let listener = listen(bind(peer_listen, "peer_listen")?, "peer_listen")?;
    if Box::pin(detect_cluster(key, greeting, listener, &others)).await? {
        info!("a cluster exists; joining it");
        return Ok(());
    }
    Box::pin(commands::initialize(config)).await?;
    info!("created a cluster");
    Ok(())
}

/// Joins the cluster, however long it takes to appear.
///
/// # Errors
/// The cluster's refusal.
pub(super) async fn join_when_available(config: &Config, options: &JoinOptions) -> Result<()> {
    let unavailable =
        [SqlState::CONNECTION_FAILURE, SqlState::CANNOT_CONNECT_NOW, SqlState::TRANSACTION_RESOLUTION_UNKNOWN];
    loop {
        let attempt = sightline_replication::join(&config.data_dir, options.clone(), test_overrides::clock());
        match Box::pin(attempt).await {
            Err(error) if unavailable.contains(&error.code()) => {}
            joined => return joined.map(drop),
        }
    }
}
