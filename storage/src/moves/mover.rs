//! What a node does about moves: it carries out those into its groups, serves those out of them, and settles copies in transit.
//!
//! It follows the replicated state, so a new home finishes or undoes what the previous one left.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use prost::Message;
use sightline_macros::boxed;
use sightline_parts::cluster::name::PartId;
use sightline_parts::integrity::{PartAccess, Purpose};
use tokio::sync::watch;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::image::read_page;
use super::receive::Receiver;
use super::{Move, MoveStep, interrupted};
use crate::backup::convert_read_error;
use crate::cluster::{Tenure, no_majority};
use crate::command::{Command, Op, Outcome};
use crate::engine::Engine;
use crate::error::{Error, Result, SqlState};
use crate::failpoint;
use crate::flush::has_lost_tenure;
use crate::format::moves::{RangeRequest, Request, RequestMessage};
use crate::ids::{GroupId, Index, META_GROUP, TenantId};
use crate::log::Log;

/// The name under which the server registers [`Mover::serve`].
pub const SERVICE: &str = "tenant move";
/// The bytes of a part in one response.
pub(super) const RANGE_BYTES: usize = 2 << 20;
/// How long a call waits for a home, and a source for a target without one.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(10);
const RETRY_PAUSE: Duration = Duration::from_millis(200);
/// How long a request for a fence waits before it is answered with "not yet", and the longest time between two looks at the state.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// A table with more hot bytes is flushed first, since parts are copied while the tenant works.
const HOT_BYTES_MAX: u64 = 1 << 20;
const FAILURES_MAX: usize = 64;

/// What the layers above storage do when a tenant leaves or arrives.
pub trait MoveHooks: Send + Sync {
    /// Ends the sessions and runs of a tenant that takes no new ones, and saves what it has only in memory.
    fn drain<'a>(&'a self, tenure: &'a Tenure, tenant: TenantId) -> BoxFuture<'a, ()>;

    /// Forgets what a restart would forget of a tenant in transit.
    fn reset(&self, tenant: TenantId);
}

/// The result of a fence, once there is one.
type Fencing = watch::Receiver<Option<Result<(), Arc<Error>>>>;

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Task {
    Receive(u32),
    Abort(u32),
    Settle(u32, GroupId),
}

/// One for each member of a cluster.
pub struct Mover {
    engine: Arc<Engine>,
    hooks: Box<dyn MoveHooks>,
    /// By the move's id, as are the failures.
    fences: Mutex<HashMap<u32, Fencing>>,
    failures: Mutex<BTreeMap<u32, Error>>,
}

impl Mover {
    pub fn new(engine: Arc<Engine>, hooks: Box<dyn MoveHooks>) -> Arc<Mover> {
        Arc::new(Mover { engine, hooks, fences: Mutex::default(), failures: Mutex::default() })
    }

    /// Works until `stop` is cancelled.
    #[boxed]
    pub async fn run(self: Arc<Self>, stop: CancellationToken) {
        let (mut meta, mut homes) = (self.engine.log.applied(META_GROUP), self.engine.homes().subscribe());
        let (mut tasks, mut running) = (JoinSet::new(), HashMap::<Task, AbortHandle>::new());
        loop {
            running.retain(|_, task| !task.is_finished());
            self.start_tasks(&mut |task, work| {
                running.entry(task).or_insert_with(|| tasks.spawn(work));
            });
            tokio::select! {
                () = stop.cancelled() => return tasks.shutdown().await,
                Ok(()) = meta.changed() => {}
                Ok(()) = homes.changed() => {}
                Some(_) = tasks.join_next() => {}
                () = sleep(POLL_INTERVAL) => {}
            }
        }
    }

    fn start_tasks(self: &Arc<Self>, start: &mut dyn FnMut(Task, BoxFuture<'static, ()>)) {
        let (meta, homes) = (self.engine.meta(), self.engine.homes());
        self.fences.lock().retain(|id, _| Move::find_by_id(&self.engine.meta(), *id).is_some());
        for of in Move::list(&meta) {
            let target = homes.get(of.target);
            let is_lost = target.term > of.term || (target.leader.is_none() && target.since.elapsed() > SEARCH_TIMEOUT);
            let is_involved = homes.tenure(of.source).is_some() || target.tenure.is_some();
            if is_involved && (is_lost || self.failures.lock().contains_key(&of.id)) {
                start(Task::Abort(of.id), Box::pin(self.clone().abort(of)));
            } else if let Some(tenure) = homes.open_tenure(of.target).filter(|tenure| tenure.term == of.term) {
                start(Task::Receive(of.id), Box::pin(self.clone().receive(of, tenure)));
            }
        }
        for (group, tenant, id) in self.engine.published.list_transits() {
            if let Some(tenure) = homes.open_tenure(group).filter(|_| Move::find_by_id(&meta, id).is_none()) {
                start(Task::Settle(id, group), Box::pin(self.clone().settle(tenure, tenant, id)));
            }
        }
    }

    /// Ends with the move committed, or marked to be aborted.
    async fn receive(self: Arc<Self>, of: Move, tenure: Tenure) {
        let mut receiver = Receiver::new(self.engine.clone(), of, tenure.clone());
        tracing::info!(tenant = %of.tenant, source = %of.source, target = %of.target, "moving a tenant");
        let result = tokio::select! {
            result = Box::pin(receiver.receive()) => result,
            () = self.engine.wait_for_move(of.id) => Ok(()),
            () = tenure.closed.cancelled() => Err(interrupted()),
        };
        if let Err(error) = result {
            tracing::warn!(tenant = %of.tenant, %error, "could not move a tenant");
            let is_failover = has_lost_tenure(&error) || error.code() == SqlState::CONNECTION_FAILURE;
            let mut failures = self.failures.lock();
            failures.insert(of.id, if is_failover { interrupted().detail(error.message()) } else { error });
            if failures.len() > FAILURES_MAX {
                failures.pop_first();
            }
        }
        // Apart, so that an abort does not wait for it.
        drop(tokio::spawn(receiver.clean_up()));
    }

    async fn abort(self: Arc<Self>, of: Move) {
        if let Err(error) = self.engine.abort_move(of.id).await {
            tracing::warn!(tenant = %of.tenant, %error, "could not abort the move of a tenant; retrying");
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn settle(self: Arc<Self>, tenure: Tenure, tenant: TenantId, id: u32) {
        let settle = async {
            // The move began before the copy was seen in transit. So if it is absent after a barrier, it has ended.
            self.engine.tenure_barrier(&tenure).await?;
            let meta = self.engine.meta();
            if Move::find_by_id(&meta, id).is_some() {
                return Ok(());
            }
            failpoint::pass("move::ended");
            self.hooks.reset(tenant);
            let stays = meta.tenant(tenant).is_some_and(|tenant| tenant.group == tenure.group);
            self.propose(&tenure, tenant, id, if stays { MoveStep::Resume } else { MoveStep::Discard }).await
        };
        if let Err(error) = settle.await {
            tracing::warn!(%tenant, %error, "could not end the transit of a tenant; retrying");
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn propose(&self, tenure: &Tenure, tenant: TenantId, id: u32, step: MoveStep) -> Result<()> {
        let command = Command::new(Some(tenant), self.engine.clock().now_us(), Index(0), vec![Op::Move(id, step)]);
        match self.engine.log.propose(tenure.group, command.within(Some(tenure))).await? {
            Outcome::Applied(_) => Ok(()),
            Outcome::Conflict | Outcome::Moved | Outcome::Stale => Err(interrupted()),
        }
    }

    /// Handles a request of another node, or of this one.
    ///
    /// # Errors
    /// 40001 if the move has ended; 57P03 unless this node is the source's home; those of the disk.
    #[boxed]
    pub async fn serve(self: Arc<Self>, request: Bytes) -> Result<Bytes> {
        let invalid = || Error::new(SqlState::PROTOCOL_VIOLATION, "invalid message from another node");
        let RequestMessage { id, request } = RequestMessage::decode(request).map_err(|_| invalid())?;
        match request.ok_or_else(invalid)? {
            Request::Failure(()) => self.failures.lock().get(&id).map_or(Ok(Bytes::new()), |error| Err(error.again())),
            Request::Page(request) => {
                let (of, _) = self.find_departure(id).await?;
                let page = self.engine.log.call_async(move |writer| read_page(&writer.store, of, request)).await??;
                Ok(page.encode_to_vec().into())
            }
            Request::Range(request) => self.read_range(self.find_departure(id).await?.0, request).await,
            Request::Fence(()) => {
                let (of, tenure) = self.find_departure(id).await?;
                let mut fencing = self.start_fence(of, tenure);
                let Ok(result) = timeout(POLL_INTERVAL, fencing.wait_for(Option::is_some)).await else {
                    return Ok(Bytes::from_static(&[0]));
                };
                match result.as_deref() {
                    Ok(Some(Ok(()))) => Ok(Bytes::from_static(&[1])),
                    Ok(Some(Err(error))) if !has_lost_tenure(error) => Err(error.again()),
                    Ok(_) | Err(_) => Err(interrupted()),
                }
            }
        }
    }

    async fn find_departure(&self, id: u32) -> Result<(Move, Tenure)> {
        if Move::find_by_id(&self.engine.meta(), id).is_none() {
            self.engine.barrier(&[META_GROUP]).await?;
        }
        let of = Move::find_by_id(&self.engine.meta(), id).ok_or_else(interrupted)?;
        Ok((of, self.engine.homes().open_tenure(of.source).ok_or_else(no_majority)?))
    }

    async fn read_range(&self, of: Move, RangeRequest { path, start }: RangeRequest) -> Result<Bytes> {
        let copy = self.engine.published.find_copy(of.source, of.tenant).ok_or_else(interrupted)?;
        let replaced = || Error::new(SqlState::SERIALIZATION_FAILURE, "a part was replaced during the move");
        let (_, part) = copy.find_part(&path).ok_or_else(replaced)?;
        let (file, range) = (PartAccess::from(&PartId::from(&*part.meta)), start..start + RANGE_BYTES as u64);
        self.engine.parts.read_range(&file, range, Purpose::Backup).await.map_err(|e| convert_read_error(&path, e))
    }

    /// The fence is a task of its own, because a drain can take longer than a call may.
    fn start_fence(self: &Arc<Self>, of: Move, tenure: Tenure) -> Fencing {
        let start = || {
            let (mover, (result, fencing)) = (self.clone(), watch::channel(None));
            drop(tokio::spawn(async move {
                result.send_replace(Some(Box::pin(mover.fence(of, &tenure)).await.map_err(Arc::new)));
            }));
            fencing
        };
        self.fences.lock().entry(of.id).or_insert_with(start).clone()
    }

    async fn fence(&self, of: Move, tenure: &Tenure) -> Result<()> {
        // The previous home may have done it.
        if self.engine.published.list_transits().contains(&(of.source, of.tenant, of.id)) {
            return Ok(());
        }
        tokio::select! {
            () = self.engine.wait_for_settlement(of.source, of.tenant) => {}
            () = self.engine.wait_for_move(of.id) => return Err(interrupted()),
        }
        let snapshot = self.engine.snapshot(of.tenant)?;
        for table in snapshot.tables.values().filter(|table| table.hot_bytes() > HOT_BYTES_MAX) {
            // Rows that stay hot travel in the image.
            drop(self.engine.flush(of.tenant, table.def.id).await);
        }
        let departure = self.engine.homes().begin_departure(tenure, of.tenant).ok_or_else(interrupted)?;
        tokio::select! {
            () = self.hooks.drain(tenure, of.tenant) => departure.close(),
            () = self.engine.wait_for_move(of.id) => return Err(interrupted()),
        }
        self.propose(tenure, of.tenant, of.id, MoveStep::Fence).await
    }
}

impl Engine {
    /// Returns when this node has seen a move end. It must have seen it begin.
    #[boxed]
    pub async fn wait_for_move(&self, id: u32) {
        let mut changes = self.log.applied(META_GROUP);
        while Move::find_by_id(&self.meta(), id).is_some() && changes.changed().await.is_ok() {}
    }

    /// Returns when an earlier move has the tenant's copy in a group no longer in transit.
    pub(super) async fn wait_for_settlement(&self, group: GroupId, tenant: TenantId) {
        let mut changes = self.log.applied(group);
        let is_unsettled = || self.published.find_copy(group, tenant).is_some_and(|copy| copy.transit.is_some());
        while is_unsettled() && changes.changed().await.is_ok() {}
    }

    /// Whether a tenant is moving, so that a pass over all tenants may miss it on every node.
    pub fn has_moves(&self) -> bool {
        Move::list(&self.meta()).next().is_some() || !self.published.list_transits().is_empty()
    }

    /// Aborts a move unless it has ended.
    ///
    /// # Errors
    /// Those of the log.
    #[boxed]
    pub async fn abort_move(&self, id: u32) -> Result<()> {
        self.propose_meta(vec![Op::DropDefinition(id)]).await.map(drop)
    }

    /// Asks the target's home why a move was aborted.
    #[boxed]
    pub async fn explain_abort(&self, id: u32, target: GroupId) -> Error {
        let failure = call_once(self, target, id, Request::Failure(())).await.err();
        failure.filter(|error| !is_transient(error)).unwrap_or_else(interrupted)
    }
}

/// Calls the home of a group, and waits for one during an election or handover.
pub(super) async fn call_home(engine: &Engine, group: GroupId, id: u32, request: Request) -> Result<Bytes> {
    let deadline = Instant::now() + SEARCH_TIMEOUT;
    loop {
        match call_once(engine, group, id, request.clone()).await {
            Err(error) if is_transient(&error) && Instant::now() < deadline => sleep(RETRY_PAUSE).await,
            response => return response,
        }
    }
}

async fn call_once(engine: &Engine, group: GroupId, id: u32, request: Request) -> Result<Bytes> {
    let (agreement, home) = engine.agreement().zip(engine.homes().get(group).leader).ok_or_else(no_majority)?;
    agreement.call(home, SERVICE, RequestMessage { id, request: Some(request) }.encode_to_vec().into()).await
}

fn is_transient(error: &Error) -> bool {
    [SqlState::CANNOT_CONNECT_NOW, SqlState::ADMIN_SHUTDOWN, SqlState::CONNECTION_FAILURE].contains(&error.code())
}
