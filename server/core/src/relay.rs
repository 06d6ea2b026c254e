//! Finds the home of a client's database, and notices when it is lost. `pg::relay` and `http::relay` carry the bytes.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt;
use parking_lot::Mutex;
use sightline_macros::boxed;
use sightline_replication::peer::{PeerStream, Peers};
use sightline_sql::database::Database;
use sightline_storage::cluster::{Home, Homes, NodeId, Phase, no_majority};
use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::ids::{GroupId, META_GROUP};
use sightline_storage::moves::in_transit;
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::time::error::Elapsed;
use tokio::time::{Instant, timeout, timeout_at};
use tokio_util::sync::CancellationToken;
use tracing::debug;

/// How long a login waits for a home.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(10);
/// How long it waits in all while its database is moved, which has to drain it first.
const MOVE_TIMEOUT: Duration = Duration::from_secs(60);
/// A node that has had no leader for longer refuses at once, so that clients try the next host of their list.
const LEADERLESS_MAX: Duration = Duration::from_secs(5);
const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// How long a leader holds a relayed login while its tenure opens or closes. The relay then searches again.
const HOLD_TIMEOUT: Duration = Duration::from_secs(1);
/// Relayed sessions end when the other node has been silent this long.
const SILENCE_MAX: Duration = Duration::from_secs(3);
const SILENCE_CHECK_INTERVAL: Duration = Duration::from_millis(200);
/// How long a relay that has lost its home still waits for a response that may be on its way.
pub const LAST_RESPONSE_TIMEOUT: Duration = Duration::from_secs(1);

const CANCEL_SERVICE: &str = "cancel";

/// Routes clients to the homes of their databases.
pub struct Relay {
    database: Arc<Database>,
    peers: Peers,
    /// One for each client that is relayed from here. It only counts them, because their limit can change.
    slots: Arc<Semaphore>,
    /// Cancelled and removed when the node falls silent.
    silenced: Mutex<HashMap<NodeId, CancellationToken>>,
    /// Counts the attempts to reach a replica, so that the replicas take turns.
    replica_turn: AtomicUsize,
    stop: CancellationToken,
}

/// Where a client is served.
pub enum Route {
    /// The login's barrier has been passed.
    Local,
    Remote(RemoteHome),
}

/// Another node that leads a group or, for a read-only session, holds it.
pub struct RemoteHome {
    pub node: NodeId,
    group: GroupId,
    /// None for a replica.
    term: Option<u64>,
}

/// The attempts of one login to find its home.
pub struct HomeSearch<'a> {
    relay: &'a Relay,
    database: &'a str,
    /// Any node that holds the database will do.
    on_replica: bool,
    began: Instant,
    deadline: Instant,
    changes: watch::Receiver<()>,
    attempted: bool,
}

impl Relay {
    /// Starts to watch the peers, and to accept cancel requests from them.
    pub fn start(database: &Arc<Database>, peers: &Peers) -> Arc<Relay> {
        let relay = Arc::new(Relay {
            database: Arc::clone(database),
            peers: peers.clone(),
            slots: Arc::new(Semaphore::new(Semaphore::MAX_PERMITS)),
            silenced: Mutex::default(),
            replica_turn: AtomicUsize::new(0),
            stop: CancellationToken::new(),
        });
        let database = Arc::clone(database);
        peers.serve_calls(CANCEL_SERVICE, Handle::current(), move |_, request| {
            if let Some((pid, secret)) = request.split_first_chunk() {
                database.cancel(i32::from_be_bytes(*pid), secret);
            }
            std::future::ready(Ok(Bytes::new())).boxed()
        });
        tokio::spawn(relay.stop.clone().run_until_cancelled_owned(Arc::clone(&relay).watch_silence()));
        relay
    }

    /// Refuses further logins.
    pub fn stop(&self) {
        self.stop.cancel();
    }

    pub fn peers(&self) -> &Peers {
        &self.peers
    }

    fn homes(&self) -> &Homes {
        self.database.engine.homes()
    }

    pub fn search<'a>(&'a self, database: &'a str, on_replica: bool) -> HomeSearch<'a> {
        let (began, changes) = (Instant::now(), self.homes().subscribe());
        HomeSearch {
            relay: self,
            database,
            on_replica,
            began,
            deadline: began + SEARCH_TIMEOUT,
            changes,
            attempted: false,
        }
    }

    /// Counts a relayed client.
    ///
    /// # Errors
    /// 53300 if this node relays `max_connections` clients already.
    pub fn take_slot(&self) -> Result<OwnedSemaphorePermit> {
        let slot = Arc::clone(&self.slots).try_acquire_owned().ok();
        let taken = Semaphore::MAX_PERMITS - self.slots.available_permits();
        slot.filter(|_| taken <= self.database.configuration.limits.max_connections()).ok_or_else(|| {
            Error::new(SqlState::TOO_MANY_CONNECTIONS, "sorry, too many clients already")
                .detail("This node relays as many connections as max_connections allows.")
        })
    }

    /// Connects to a service of the home; none if that fails or the home is lost meanwhile.
    #[boxed]
    pub async fn open(&self, home: &RemoteHome, service: &'static str, header: Bytes) -> Option<PeerStream> {
        tokio::select! {
            opened = Box::pin(self.peers.open(home.node, service, header)) => {
                opened.inspect_err(|e| debug!(node = %home.node, "could not reach the home: {e}")).ok()
            }
            () = self.wait_for_loss(home) => None,
        }
    }

    /// Returns when the node falls silent or, unless it serves as a replica, the group's term or leader changes.
    #[boxed]
    pub async fn wait_for_loss(&self, home: &RemoteHome) {
        let moved = self.wait_for_home(home.group, |now| {
            home.term.is_some_and(|term| (now.leader, now.term) != (Some(home.node), term))
        });
        self.silence_token(home.node).run_until_cancelled(moved).await;
    }

    async fn wait_for_home(&self, group: GroupId, condition: impl Fn(Home) -> bool) {
        let mut changes = self.homes().subscribe();
        while !condition(self.homes().get(group)) && changes.changed().await.is_ok() {}
    }

    /// A token that is cancelled once the node has been silent for 3 s.
    pub fn silence_token(&self, node: NodeId) -> CancellationToken {
        self.silenced.lock().entry(node).or_default().clone()
    }

    /// At the home: passes the barrier for a relayed login, which is never relayed again.
    ///
    /// # Errors
    /// 57P03 if the database's tenure is not open here or, with `on_replica`, this node does not hold it.
    #[boxed]
    pub async fn admit(&self, database: &str, on_replica: bool) -> Result<()> {
        if let Some(group) = self.database.home_group(database).filter(|_| !on_replica) {
            let me = self.database.engine.node();
            let is_settled = move |home: Home| home.leader != Some(me) || matches!(home.tenure, Some((_, Phase::Open)));
            // The barrier reports a tenure that is still not open.
            let _settled = timeout(HOLD_TIMEOUT, self.wait_for_home(group, is_settled)).await;
        }
        self.database.pass_login_barrier(database, on_replica).await
    }

    /// Passes a CancelRequest to the node of its session. As in PostgreSQL, the client learns nothing of the result.
    #[boxed]
    pub async fn forward_cancel(&self, node: NodeId, pid: i32, secret: &[u8]) {
        let request = [&pid.to_be_bytes()[..], secret].concat();
        if let Err(e) = Box::pin(self.peers.call(node, CANCEL_SERVICE, request.into())).await {
            debug!(%node, "could not forward a cancel request: {e}");
        }
    }

    /// Chooses another node that holds the group; its leader only if no other responds.
    fn choose_replica(&self, group: GroupId) -> Option<NodeId> {
        let (engine, leader) = (&self.database.engine, self.homes().get(group).leader);
        let responds = |node: NodeId| self.peers.silence(node).is_some_and(|silence| silence < SILENCE_MAX);
        let mut nodes = engine.list_holders(group);
        nodes.retain(|node| *node != engine.node() && Some(*node) != leader && responds(*node));
        let turn = self.replica_turn.fetch_add(1, Ordering::Relaxed);
        turn.checked_rem(nodes.len()).map(|at| nodes[at]).or(leader)
    }

    fn is_long_leaderless(&self, group: GroupId) -> bool {
        let home = self.homes().get(group);
        let gone = match home.leader {
            None => true,
            Some(leader) if leader == self.database.engine.node() => false,
            // A learner never campaigns, so it keeps the name of a lost leader.
            Some(leader) => self.peers.silence(leader).is_none_or(|silence| silence > LEADERLESS_MAX),
        };
        gone && home.since.elapsed() > LEADERLESS_MAX
    }

    async fn watch_silence(self: Arc<Relay>) {
        // Two checks in a row: after a pause of this process, every peer seems silent until its messages are read.
        let mut suspects = HashSet::new();
        loop {
            tokio::time::sleep(SILENCE_CHECK_INTERVAL).await;
            let earlier = std::mem::take(&mut suspects);
            self.silenced.lock().retain(|node, token| {
                let silent = self.peers.silence(*node).is_none_or(|silence| silence > SILENCE_MAX);
                if silent && earlier.contains(node) {
                    token.cancel();
                } else if silent {
                    suspects.insert(*node);
                }
                !token.is_cancelled()
            });
        }
    }
}

impl HomeSearch<'_> {
    /// Waits for a home. Call it again if that home turns out to be gone.
    ///
    /// # Errors
    /// 57P03 when the time is up, or the node stops.
    #[boxed]
    pub async fn next(&mut self) -> Result<Route> {
        let relay = self.relay;
        let mut groups = std::iter::once(META_GROUP).chain(relay.database.home_group(self.database));
        if !self.attempted && groups.any(|group| relay.is_long_leaderless(group)) {
            return Err(no_majority());
        }
        match relay.stop.run_until_cancelled(Box::pin(self.find())).await {
            Some(Ok(route)) => Ok(route),
            Some(Err(_)) if relay.homes().get(META_GROUP).leader.is_none() => Err(no_majority()),
            Some(Err(_)) if relay.database.is_moving(self.database) => Err(in_transit()),
            Some(Err(_)) => {
                let message = format!("the leader of database \"{}\" cannot be reached", self.database);
                Err(Error::new(SqlState::CANNOT_CONNECT_NOW, message)
                    .hint("Connect to another node, or try again later."))
            }
            None => Err(Error::new(SqlState::CANNOT_CONNECT_NOW, "the database system is shutting down")),
        }
    }

    async fn find(&mut self) -> Result<Route, Elapsed> {
        loop {
            if self.relay.database.is_moving(self.database) {
                self.deadline = (Instant::now() + SEARCH_TIMEOUT).min(self.began + MOVE_TIMEOUT);
            }
            if let Some(route) = timeout_at(self.deadline, self.attempt()).await? {
                return Ok(route);
            }
        }
    }

    async fn attempt(&mut self) -> Option<Route> {
        if std::mem::replace(&mut self.attempted, true) {
            let _changed = timeout(RETRY_PAUSE, self.changes.changed()).await;
        }
        self.changes.mark_unchanged();
        self.try_route().await
    }

    async fn try_route(&self) -> Option<Route> {
        let database = &self.relay.database;
        database.engine.barrier(&[META_GROUP]).await.ok()?;
        // The login then fails as on a single node.
        let Some(group) = database.home_group(self.database) else { return Some(Route::Local) };
        if !self.on_replica {
            let home = self.relay.homes().get(group);
            let node = home.leader?;
            if node != database.engine.node() {
                return Some(Route::Remote(RemoteHome { node, group, term: Some(home.term) }));
            }
            self.relay.homes().open_tenure(group)?;
        } else if !database.engine.holds_group(group) {
            return Some(Route::Remote(RemoteHome { node: self.relay.choose_replica(group)?, group, term: None }));
        }
        database.pass_login_barrier(self.database, self.on_replica).await.ok().map(|()| Route::Local)
    }
}

/// 57P01: the relay has lost the home, and no request can have taken effect unseen.
pub fn home_lost() -> Error {
    Error::new(SqlState::ADMIN_SHUTDOWN, "terminating connection because the leader of the database has changed")
        .hint("Connect again, to any node.")
}

/// 08007: the relay has lost the home while a request was outstanding.
pub fn response_lost() -> Error {
    Error::new(SqlState::TRANSACTION_RESOLUTION_UNKNOWN, "the outcome of the last request is unknown")
        .detail("The connection to the leader of the database ended before it responded.")
        .hint("Connect again, to any node, and check whether the changes are there.")
}
