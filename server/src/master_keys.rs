//! Connects the node's key source and its peers with storage and with key rotation.

use std::sync::{Arc, Weak};

use sightline_encryption::{KeyHost, Keyring};
use sightline_replication::Cluster;
use sightline_server_core::config::Config;
use sightline_server_core::secret_key;
use sightline_sql::database::Database;
use sightline_storage::cluster::run_blocking;
use sightline_storage::encryption::Key;
use sightline_storage::engine::Engine;
use sightline_storage::error::Result;

use crate::node::engine_options;
use crate::test_overrides;

/// Calls a reader of [`secret_key`] outside the runtime.
pub(crate) async fn read_keys(config: &Config, read: fn(&Config) -> Result<Vec<Key>>) -> Result<Vec<Key>> {
    let config = Box::new(config.clone());
    run_blocking(move || read(&config)).await
}

/// The keys that storage needs to open: none without encryption.
pub(crate) async fn read_storage_keys(config: &Config) -> Result<Vec<Key>> {
    if config.encryption { read_keys(config, secret_key::read).await } else { Ok(Vec::new()) }
}

/// Refuses to encrypt an existing directory with another key than that of its secrets, since encryption cannot be undone.
pub(crate) async fn check_first_encryption(config: &Config, keys: &[Key]) -> Result<()> {
    let directory = config.data_dir.clone();
    let has_plain_log = move || {
        let exists = |name| directory.join(name).exists();
        Ok(exists("raft") && !exists("KEYS") && !exists("raft/KEYS"))
    };
    if !config.encryption || !run_blocking(has_plain_log).await? {
        return Ok(());
    }
    let engine = Engine::open(engine_options(config, &[]), test_overrides::clock()).await?;
    let checked = Keyring::new(&engine, keys).and_then(|keyring| keyring.check_secrets(&engine));
    engine.close().await?;
    checked
}

pub(crate) fn enable_rotation(database: &Database, config: &Config, keyring: Keyring, cluster: Option<&Arc<Cluster>>) {
    let host = Host { config: config.clone(), cluster: cluster.map(Arc::downgrade).unwrap_or_default() };
    sightline_encryption::attach_node(database, keyring, Arc::new(host));
}

pub(crate) fn update_peers(cluster: &Cluster, keyring: &Keyring) -> Result<()> {
    let others = keyring.others.iter().map(|key| *key.reveal()).collect::<Vec<_>>();
    cluster.peers().set_keys(keyring.current.reveal(), &others)
}

struct Host {
    config: Config,
    cluster: Weak<Cluster>,
}

impl KeyHost for Host {
    fn read_keys(&self) -> Result<Vec<Key>> {
        secret_key::read_again(&self.config)
    }

    fn update_peers(&self, keyring: &Keyring) -> Result<()> {
        self.cluster.upgrade().map_or(Ok(()), |cluster| update_peers(&cluster, keyring))
    }
}
