//! A running member of a cluster.
//!
//! | file | runs on | job |
//! |---|---|---|
//! | `driver.rs`, `premises.rs` | any thread, under one lock | feeds [`Core`](crate::core::Core) and carries out its outputs |
//! | `holdings.rs` | the replication thread | follows the groups on other nodes, and drops copies |
//! | `reports.rs` | the replication thread | exchanges positions, hashes and clocks with each peer |
//! | `leader.rs` | the main runtime | one tenure: opening, changes of members, handover |
//! | `roster.rs`, `join.rs` | the main runtime | the list of nodes in the meta group |
//! | `snapshot.rs` | the main runtime | transfers whole groups |
//! | `link.rs`, `state.rs` | callers' threads | what storage and SQL call, and what all of the above know |

mod clocks;
mod driver;
#[cfg(feature = "fuzzing")]
pub(crate) mod fuzzing;
mod holdings;
mod join;
mod leader;
mod link;
pub(crate) mod messages;
mod premises;
mod reports;
mod roster;
mod snapshot;
mod state;
#[cfg(test)]
mod tests;

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use parking_lot::Mutex;
use sightline_macros::boxed;
use sightline_storage::cluster::{NodeId, NodeState, Replica, Tenure, all_groups};
use sightline_storage::engine::Engine;
use sightline_storage::error::{Error, Result};
use sightline_storage::ids::GroupId;
use tokio::runtime::Handle;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio_util::sync::CancellationToken;

use self::driver::{Driver, Input};
pub use self::join::{JoinOptions, join};
use self::link::Link;
use crate::parts::PartsHandle;
use crate::peer::{Greeting, PeerOptions, PeerThread, Peers};

/// How long a stop waits for handovers: transactions get 10 s of it.
const HANDOVER_MAX: Duration = Duration::from_secs(15);

/// How a node takes part in its cluster.
pub struct Options {
    /// The secret key that all nodes share.
    pub key: [u8; 32],
    pub listener: std::net::TcpListener,
    /// Where peers reach the listener, as `host:port`.
    pub address: String,
    /// Empty for local disks.
    pub parts_url: String,
    pub version: String,
    /// [`LEVEL`](sightline_storage::cluster::LEVEL), except in tests.
    pub level: u32,
    /// The unit of all timeouts: heartbeats take 2, elections 10 to 20.
    pub tick: Duration,
    /// Keeps every group on all nodes, however many there are.
    pub replicate_all: bool,
    /// How long a node may be down before its data groups get another replica.
    pub replace_after: Duration,
}

/// What the layers above do when a tenure of a data group opens and closes.
#[async_trait]
pub trait TenureHooks: Send + Sync {
    /// Cleans up after the previous leader, before any session starts. It is retried if it fails.
    async fn open(&self, tenure: &Tenure) -> Result<()>;

    /// Ends the group's work before a handover, while commands are still accepted.
    async fn drain(&self, tenure: &Tenure);

    /// Whether the group has no session or run, and so can move unnoticed.
    fn is_idle(&self, group: GroupId) -> bool;
}

/// A node's replication. Call [`stop`](Cluster::stop) before closing the engine.
pub struct Cluster {
    node: Arc<Node>,
    /// Until the start.
    inputs: Mutex<Option<UnboundedReceiver<Input>>>,
    /// The replication thread.
    thread: PeerThread,
}

/// What the tasks of a node share.
struct Node {
    id: NodeId,
    engine: Arc<Engine>,
    replica: Replica,
    link: Arc<Link>,
    parts: PartsHandle,
    hooks: OnceLock<Arc<dyn TenureHooks>>,
    greeting: Greeting,
    version: String,
    replace_after: Duration,
    main: Handle,
    /// The replication thread's runtime. Queries cannot starve it.
    replication: Handle,
    snapshots: tokio::sync::Semaphore,
    stop: CancellationToken,
}

impl Node {
    /// Runs a task until it ends or the node stops.
    fn spawn(&self, runtime: &Handle, task: impl Future<Output = ()> + Send + 'static) {
        runtime.spawn(self.stop.clone().run_until_cancelled_owned(task));
    }

    async fn sleep_ticks(&self, ticks: u32) {
        tokio::time::sleep(self.link.tick * ticks).await;
    }
}

impl Cluster {
    /// Starts listening to peers. Call it on the main runtime, register services on [`peers`](Cluster::peers), then
    /// [`start`](Cluster::start).
    ///
    /// # Errors
    /// 55000 if the cluster's feature level is too high or this node was removed; 58030 from the system.
    pub fn new(engine: Arc<Engine>, options: Options) -> Result<Arc<Cluster>> {
        let Options { key, listener, address, parts_url, version, level, tick, replicate_all, replace_after } = options;
        let identity = engine.identity().ok_or_else(|| Error::internal("the data directory is in no cluster"))?;
        let greeting = Greeting { cluster: identity.cluster.clone(), node: identity.node, address, parts_url, level };
        let replica = Replica::new(&engine);
        let read_meta = replica.meta_reader();
        let admit = move |peer: &Greeting| {
            let cluster = &read_meta().cluster;
            match cluster.nodes.get(&peer.node) {
                Some(known) if known.state == NodeState::Removed => Err(peer.node.removed_error()),
                _ => cluster.check_level(peer.level),
            }
        };
        admit(&greeting)?;

        let thread = PeerThread::start()?;
        let replication = thread.runtime.clone();
        let (sender, inputs) = unbounded_channel();
        let deliveries = sender.clone();
        let peers = Peers::start(PeerOptions {
            key,
            listener,
            greeting: greeting.clone(),
            admit: Arc::new(admit),
            deliver: Arc::new(move |_, batch| drop(deliveries.send(Input::Messages(batch)))),
            runtime: replication.clone(),
        })?;
        let link = Arc::new(Link::new(&engine, &replica, peers, sender, tick));
        link.state.lock().replicates_all = replicate_all;
        replica.attach(link.clone())?;
        let stop = CancellationToken::new();
        let node = Arc::new(Node {
            id: greeting.node,
            parts: crate::parts::start(&engine, &link.peers, stop.clone()),
            engine,
            replica,
            link,
            hooks: OnceLock::new(),
            greeting,
            version,
            replace_after,
            main: Handle::current(),
            replication,
            snapshots: tokio::sync::Semaphore::new(snapshot::SENDS_MAX),
            stop,
        });
        reports::serve(&node);
        snapshot::serve(&node);
        join::serve(&node);
        node.link.compute_nodes.serve(&node.engine, &node.replication);
        Ok(Arc::new(Cluster { node, inputs: Mutex::new(Some(inputs)), thread }))
    }

    /// Begins to vote, replicate and lead. Later calls do nothing.
    pub fn start(&self, hooks: Arc<dyn TenureHooks>) {
        let (node, Some(inputs)) = (&self.node, self.inputs.lock().take()) else { return };
        node.hooks.get_or_init(|| hooks);
        roster::publish_addresses(node);
        node.spawn(&node.replication, Driver::new(node.clone()).run(inputs));
        node.spawn(&node.replication, reports::poll_peers(node.clone()));
        node.spawn(&node.replication, reports::watch_disk(node.clone()));
        node.spawn(&node.replication, node.link.compute_nodes.clone().sweep());
        node.spawn(&node.main, roster::maintain(node.clone()));
    }

    /// The connections to other nodes.
    pub fn peers(&self) -> &Peers {
        &self.node.link.peers
    }

    /// Gives up every group that another node can lead, and never leads again.
    #[boxed]
    pub async fn hand_over_all(&self) {
        let link = &self.node.link;
        link.state.lock().stopping = true;
        // A group counts until its next leader is known: that node may need this one's vote.
        let is_leaving = |group| match link.homes.get(group) {
            home if home.leader == Some(self.node.id) => leader::find_successor(&self.node, group).is_some(),
            home => home.leader.is_none() && link.state.lock().handing_over.contains(&group),
        };
        let wait = async {
            while all_groups().any(is_leaving) {
                tokio::time::sleep(link.tick / 4).await;
            }
        };
        if tokio::time::timeout(HANDOVER_MAX, wait).await.is_err() {
            tracing::warn!("some groups were not handed over in time; their other voters will hold elections");
        }
    }

    /// Closes all tenures and connections.
    #[boxed]
    pub async fn stop(&self) {
        self.halt();
        self.thread.stop().await;
    }

    fn halt(&self) {
        self.node.stop.cancel();
        self.node.link.peers.stop();
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.halt();
    }
}
