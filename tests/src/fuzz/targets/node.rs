//! A node in the fuzzer's own process, so that the fuzzer sees which code an input reaches.

use std::net::SocketAddr;
use std::sync::Arc;

use sightline_server::config::Config;
use sightline_server::node::{self, Node};
use sightline_storage::engine::Engine;
use tempfile::TempDir;
use tokio::runtime::{Builder, Runtime};
use tokio_postgres::{Client, NoTls};

/// That of the server's threads.
const STACK_BYTES: usize = 64 << 20;
const SETTINGS: [(&str, &str); 6] = [
    ("pg_listen", "127.0.0.1:0"),
    ("http_listen", "127.0.0.1:0"),
    ("memory_limit", "512MiB"),
    ("statement_timeout", "3s"),
    // Background work would look like new code that an input has reached.
    ("metrics_interval", "0"),
    ("usage_interval", "0"),
];

pub(super) struct LocalNode {
    /// None once it has stopped.
    node: Option<Node>,
    pub(super) runtime: Runtime,
    _folder: TempDir,
}

impl LocalNode {
    pub(super) fn start() -> LocalNode {
        let folder = tempfile::tempdir().expect("the temporary folder is writable");
        let mut flags = Vec::from(SETTINGS.map(|(key, value)| (key, value.to_owned())));
        flags.push(("data_dir", folder.path().display().to_string()));
        let config = Config::load(None, std::iter::empty(), &flags).expect("the settings are valid");
        let runtime = Builder::new_multi_thread().thread_stack_size(STACK_BYTES).enable_all().build();
        let runtime = runtime.expect("threads can be started");
        let node = runtime.block_on(Box::pin(node::start(config))).expect("a node starts");
        LocalNode { node: Some(node), runtime, _folder: folder }
    }

    fn get_node(&self) -> &Node {
        self.node.as_ref().expect("the node runs until it is dropped")
    }

    pub(super) fn get_engine(&self) -> &Arc<Engine> {
        &self.get_node().database.engine
    }

    pub(super) fn get_http_address(&self) -> SocketAddr {
        self.get_node().http_address
    }

    /// Connects as the superuser.
    pub(super) fn connect(&self, tenant: &str) -> Client {
        let config =
            format!("host=127.0.0.1 port={} user=sightline dbname={tenant}", self.get_node().pg_address.port());
        let connected = self.runtime.block_on(tokio_postgres::connect(&config, NoTls));
        let (client, connection) = connected.expect("the node accepts connections");
        self.runtime.spawn(connection);
        client
    }

    /// Runs a statement on each line, each in its own transaction.
    pub(super) fn run_script(&self, client: &Client, script: &str) {
        for sql in script.lines() {
            self.runtime.block_on(client.batch_execute(sql)).unwrap_or_else(|error| panic!("{sql}: {error:?}"));
        }
    }
}

impl Drop for LocalNode {
    fn drop(&mut self) {
        if let Some(node) = self.node.take() {
            self.runtime.block_on(Box::pin(node.stop())).expect("the node stops");
        }
    }
}

/// Panics unless the server refused the input with an SQLSTATE of one of these classes.
#[track_caller]
pub(super) fn assert_refusal(error: &tokio_postgres::Error, classes: &[&str]) {
    let Some(refusal) = error.as_db_error() else { panic!("the connection failed: {error:?}") };
    let code = refusal.code().code();
    assert!(classes.iter().any(|class| code.starts_with(class)), "{code} {}", refusal.message());
}
