//! Compute nodes: peers that are in no group and in no catalog, so that they come and go without a commit.
//!
//! A compute node announces itself to every member twice a second. The member calls it back, lists it, and answers with the
//! members, the other compute nodes, the leaders, and the versions of the meta catalog and of the secret keys.
//!
//! A member gives it work only from its second announcement on. Between the two, the node drops the catalogs that it has and
//! greets every compute node in the answer. Of any two nodes that a member lists, the later one has thus greeted the other, so
//! the nodes of a query always know each other's addresses.
//!
//! | File | Runs on | Job |
//! |---|---|---|
//! | `registry.rs` | A member | Lists the compute nodes, and answers them |
//! | `discovery.rs` | A compute node | Finds a member among the addresses of `join` |
//! | `heartbeat.rs` | A compute node | Announces it, and follows the members' answers |
//! | `link.rs` | A compute node | What storage and SQL call; the meta catalog and the keys |

mod discovery;
mod heartbeat;
mod link;
mod messages;
mod registry;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt;
use ring::digest::{SHA256, digest};
use ring::rand::{SystemRandom, generate};
use sightline_macros::boxed;
use sightline_storage::catalog::MetaCatalog;
use sightline_storage::cluster::{Identity, NodeId, Replica};
use sightline_storage::encryption::Key;
use sightline_storage::engine::Engine;
use sightline_storage::error::{Error, Result, SqlState};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use self::discovery::{find_members, retry_unavailable};
use self::link::Link;
use self::messages::{Announcement, PING};
pub(crate) use self::registry::Registry;
use crate::peer::{Greeting, PeerOptions, PeerThread, Peers};

const INTERVAL: Duration = Duration::from_millis(500);
/// An announcement, or the answer to one, counts for this long.
const SILENCE_MAX: Duration = Duration::from_secs(3);
const PING_TIMEOUT: Duration = Duration::from_secs(2);

/// Where a compute node's secret keys come from, and what else uses them.
pub trait KeySource: Send + Sync {
    /// Reads the key file or runs the key command. It blocks.
    ///
    /// # Errors
    /// F0000 if that yields no keys.
    fn read_keys(&self) -> Result<Vec<Key>>;

    /// The members use the first of these keys now, and accept the others.
    fn use_keys(&self, current: &Key, others: &[Key]);
}

/// How a compute node reaches its cluster.
pub struct ComputeOptions {
    pub keys: Arc<dyn KeySource>,
    pub listener: std::net::TcpListener,
    /// Where peers reach the listener, as `host:port`.
    pub address: String,
    /// Peer addresses of any members.
    pub seeds: Vec<String>,
    pub parts_url: String,
    pub version: String,
    pub level: u32,
}

/// A compute node's connection to its cluster.
pub struct ComputePeer {
    link: Arc<Link>,
    thread: PeerThread,
    stop: CancellationToken,
    /// Why it can never serve again.
    failure: watch::Sender<Option<Error>>,
}

impl ComputePeer {
    /// Waits for the cluster without a limit, and returns its meta catalog too. Members know nothing of the node before
    /// [`start`](ComputePeer::start).
    ///
    /// # Errors
    /// A member's refusal, as for another key or `parts_url`; F0000 from the key source.
    #[boxed]
    pub async fn connect(options: ComputeOptions) -> Result<(ComputePeer, MetaCatalog)> {
        let ComputeOptions { keys, listener, address, seeds, parts_url, version, level } = options;
        let mut greeting =
            Greeting { node: derive_id(&address), address: address.clone(), parts_url, level, ..Greeting::default() };
        let listed = link::read_keys(&keys).await?;
        let (members, key) = retry_unavailable(|| find_members(&seeds, &listed, &greeting)).await?;
        greeting.cluster.clone_from(&members[0].cluster);
        let thread = PeerThread::start()?;
        let peers = Peers::start(PeerOptions {
            key: *key.reveal(),
            listener,
            greeting: greeting.clone(),
            admit: Arc::new(|_| Ok(())),
            deliver: Arc::new(|_, _| {}),
            runtime: thread.runtime.clone(),
        })?;
        let token = generate::<[u8; 16]>(&SystemRandom::new())
            .map_err(|_| Error::internal("the system has no random bytes"))?;
        let token = Bytes::from_owner(token.expose());
        let announcement = Announcement { address, token: token.clone(), version, level, ..Announcement::default() };
        peers.serve_calls(PING, thread.runtime.clone(), move |_, _| std::future::ready(Ok(token.clone())).boxed());
        let link = Arc::new(Link::new(peers, greeting, seeds, keys, listed, announcement));
        let node = ComputePeer { link, thread, stop: CancellationToken::new(), failure: watch::Sender::default() };
        let meta =
            retry_unavailable(|| async { node.link.fetch_meta(node.link.discover_members().await?).await }).await?;
        Ok((node, meta))
    }

    /// It is stored nowhere.
    pub fn identity(&self) -> Identity {
        Identity { cluster: self.link.greeting.cluster.clone(), node: self.link.greeting.node, token: String::new() }
    }

    /// The connections to other nodes.
    pub fn peers(&self) -> &Peers {
        &self.link.peers
    }

    /// Begins to announce the node, whose services must be registered.
    ///
    /// # Errors
    /// XX000 if it has started already.
    pub fn start(&self, engine: &Arc<Engine>) -> Result<()> {
        self.link.engine.get_or_init(|| Arc::downgrade(engine));
        Replica::new(engine).attach(self.link.clone())?;
        let (link, failure) = (self.link.clone(), self.failure.clone());
        let beating = async move { drop(failure.send_replace(Some(heartbeat::run(link).await))) };
        self.thread.runtime.spawn(self.stop.clone().run_until_cancelled_owned(beating));
        Ok(())
    }

    /// Returns when the node can never serve again: the addresses of `join` belong to another cluster.
    #[boxed]
    pub async fn wait_for_failure(&self) -> Error {
        let mut failure = self.failure.subscribe();
        let failed = failure.wait_for(Option::is_some).await.expect("this holds the sender");
        failed.as_ref().expect("it was waited for").again()
    }

    /// Asks the members to give the node no further work.
    #[boxed]
    pub async fn begin_leaving(&self) {
        self.link.state.lock().is_stopping = true;
        heartbeat::announce_to_all(&self.link, false).await;
    }

    /// Leaves the members' lists, and closes all connections.
    #[boxed]
    pub async fn stop(&self) {
        self.stop.cancel();
        heartbeat::announce_to_all(&self.link, true).await;
        self.link.peers.stop();
        self.thread.stop().await;
    }
}

impl Drop for ComputePeer {
    fn drop(&mut self) {
        self.stop.cancel();
        self.link.peers.stop();
    }
}

/// A node that returns at its address gets the same parts again, so the other nodes keep theirs.
fn derive_id(address: &str) -> NodeId {
    let hash = digest(&SHA256, address.as_bytes());
    NodeId::for_compute_node(u64::from_be_bytes(*hash.as_ref().first_chunk().expect("a hash has 32 bytes")))
}

/// Returns the token of the compute node that answers.
async fn ping(peers: &Peers, node: NodeId) -> Result<Bytes> {
    let response = tokio::time::timeout(PING_TIMEOUT, peers.call(node, PING, Bytes::new())).await;
    response.map_err(|_| Error::new(SqlState::CONNECTION_FAILURE, format!("node {node} does not respond")))?
}
