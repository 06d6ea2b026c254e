//! How a node of a cluster starts: it checks that settings and directory agree, joins if it is new, and starts replication.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use sightline_encryption::Keyring;
use sightline_replication::{Cluster, JoinOptions, Options};
use sightline_server_core::config::Config;
use sightline_server_core::relay::Relay;
use sightline_server_core::secret_key;
use sightline_sql::database::Database;
use sightline_storage::cluster::{Identity, NodeId};
use sightline_storage::encryption::Key;
use sightline_storage::error::{Error, Result, SqlState};
use tokio::net::TcpSocket;

use super::{bootstrap, services, tenure};
use crate::node::{VERSION, bind, listen};
use crate::{master_keys, test_overrides};

/// A node that has its id and its peer port, and does not replicate yet.
pub(crate) struct Membership {
    pub keys: Vec<Key>,
    socket: TcpSocket,
    address: String,
    parts_url: String,
    tick: Duration,
}

impl Membership {
    /// Joins the cluster if the directory is new; none for a node without peers.
    ///
    /// # Errors
    /// F0000 if the settings do not fit the directory; the cluster's refusal of a join.
    pub(crate) async fn prepare(config: &Config) -> Result<Option<Membership>> {
        let identity = Identity::read(&config.data_dir)?;
        check_settings(config, identity.as_ref())?;
        let is_first = identity.is_some_and(|identity| identity.node == NodeId::FIRST);
        if is_first && !config.join.is_empty() && !config.cluster_bootstrap {
            tracing::warn!("join is ignored: `cluster init` has made this directory the first node of a cluster");
        }
        let Some(peer_listen) = config.peer_listen else { return Ok(None) };
        let keys = master_keys::read_keys(config, secret_key::read_shared).await?;
        let socket = bind(peer_listen, "peer_listen")?;
        let address = config.peer_advertise.clone().unwrap_or(socket.local_addr()?.to_string());
        let parts_url = config.parts_url.as_ref().map(ToString::to_string).unwrap_or_default();
        // The cluster uses one of the keys, most likely the newest.
        let candidates = if config.join.is_empty() { &[] } else { keys.as_slice() };
        for (earlier, key) in candidates.iter().enumerate().rev() {
            let options = JoinOptions {
                key: *key.reveal(),
                seeds: config.join.clone(),
                address: address.clone(),
                parts_url: parts_url.clone(),
                version: VERSION.to_owned(),
                level: test_overrides::level(),
                is_encrypted: config.encryption,
            };
            match join_cluster(config, socket.local_addr()?, options).await {
                Ok(()) => break,
                Err(error) if error.code() == SqlState::INVALID_AUTHORIZATION && earlier > 0 => {}
                Err(error) => return Err(error),
            }
        }
        Ok(Some(Membership { keys, socket, address, parts_url, tick: config.cluster_tick }))
    }

    /// Starts replication and the services for peers.
    ///
    /// # Errors
    /// 58030 if the peer port cannot be used; those of [`Cluster::new`].
    pub(crate) fn start(
        self,
        database: &Arc<Database>,
        config: &Config,
        keyring: &Keyring,
    ) -> Result<(Arc<Cluster>, Arc<Relay>)> {
        let Membership { keys: _, socket, address, parts_url, tick } = self;
        let (replicate_all, replace_after) = (config.cluster_replicate_all, config.cluster_replace_after);
        let listener = listen(socket, "peer_listen")?.into_std()?;
        let (key, version, level) = (*keyring.current.reveal(), VERSION.to_owned(), test_overrides::level());
        let options = Options { key, listener, address, parts_url, version, level, tick, replicate_all, replace_after };
        let cluster = Cluster::new(Arc::clone(&database.engine), options)?;
        master_keys::update_peers(&cluster, keyring)?;
        services::register(cluster.peers(), database);
        let relay = Relay::start(database, cluster.peers());
        cluster.start(Arc::new(tenure::Hooks::new(Arc::clone(database))));
        Ok((cluster, relay))
    }
}

async fn join_cluster(config: &Config, peer_listen: SocketAddr, options: JoinOptions) -> Result<()> {
    if config.cluster_bootstrap {
        Box::pin(bootstrap::create_if_first(config, peer_listen, &options)).await?;
        return Box::pin(bootstrap::join_when_available(config, &options)).await;
    }
    Box::pin(sightline_replication::join(&config.data_dir, options, test_overrides::clock())).await.map(drop)
}

pub(super) fn refuse<T>(message: &str, hint: &str) -> Result<T> {
    Err(Error::new(SqlState::new("F0000"), message).hint(hint))
}

pub(super) fn check_advertised(config: &Config, peer_listen: SocketAddr) -> Result<()> {
    if peer_listen.ip().is_unspecified() && config.peer_advertise.is_none() {
        return refuse(
            &format!("peer_listen is the wildcard address {peer_listen}, but peer_advertise is not set"),
            "Name the address at which other nodes reach this one with --peer-advertise.",
        );
    }
    Ok(())
}

fn check_settings(config: &Config, identity: Option<&Identity>) -> Result<()> {
    let directory = config.data_dir.display();
    if config.cluster_bootstrap && config.join.is_empty() {
        return refuse(
            "cluster_bootstrap needs join",
            "List the peer addresses of the initial nodes, in one order on all.",
        );
    }
    let Some(peer_listen) = config.peer_listen else {
        let hint = "Name the address on which this node accepts its peers, such as --peer-listen 10.0.0.1:5434.";
        return match identity.filter(|identity| identity.has_joined()) {
            Some(_) => refuse(
                &format!("data directory \"{directory}\" belongs to a cluster, but peer_listen is not set"),
                hint,
            ),
            None if !config.join.is_empty() => refuse("join needs peer_listen", hint),
            None if config.peer_advertise.is_some() => refuse("peer_advertise needs peer_listen", hint),
            None => Ok(()),
        };
    };
    if config.join.is_empty() && !identity.is_some_and(Identity::has_joined) {
        return refuse(
            &format!("peer_listen is set, but data directory \"{directory}\" is in no cluster"),
            "Name a node of its cluster with --join, also if this was the first node and has lost its disk. \
             Run `sightline cluster init` only to start a new cluster.",
        );
    }
    check_advertised(config, peer_listen)?;
    if config.file_root.is_some() && !config.file_root_shared {
        return refuse(
            "file_root cannot be used in a cluster unless file_root_shared is true",
            "A statement may run on any node. Mount the same folder on all nodes and set file_root_shared, or use s3_files.",
        );
    }
    Ok(())
}
