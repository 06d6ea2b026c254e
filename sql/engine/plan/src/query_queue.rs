//! Limits how many large queries run at once, for each tenant and on the node. The others wait, up to a timeout.
//!
//! Without a limit, hundreds of queries would share the memory, and most would spill or fail. A query holds its slot until its
//! first batch, which covers aggregation, sorting and the build sides of joins. It therefore never holds one while it waits
//! for its client.
//!
//! Slots alone do not protect other tenants: a task runs for milliseconds before it yields, and every step of a short statement
//! would wait behind dozens of them. So the large queries of a tenant that has more of them than there are threads run on a second
//! set of threads, which the operating system preempts. Even that costs a short statement a time slice at each step, so a tenant
//! that has more queries than slots leaves one core free while others are active.

use std::cell::Cell;
use std::collections::HashSet;
use std::future::poll_fn;
use std::sync::{Arc, OnceLock};
use std::task::Poll;
use std::time::Duration;

use datafusion::common::runtime::SpawnedTask;
use datafusion::common::{DataFusionError, Result as PlanResult};
use datafusion::execution::TaskContext;
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{ExecutionPlan, SendableRecordBatchStream, execute_stream};
use futures::future::BoxFuture;
use futures::{FutureExt, StreamExt, TryStreamExt, stream};
use parking_lot::Mutex;
use sightline_context::database::Database;
use sightline_context::meter::Meter;
use sightline_context::query::QueryContext;
use sightline_context::settings::system::Limits;
use sightline_context::supervision::supervise_stream;
use sightline_functions::error::to_datafusion;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TenantId;
use tokio::runtime::{Builder, Runtime};
use tokio::time::Instant;

use crate::fair_queue::{self, Capacity, FairQueue};
use crate::runtime::Parallelism;

/// The default number of slots.
const SLOTS_PER_THREAD: usize = 8;
/// The node has the slots of this many tenants.
const FULL_TENANTS: usize = 2;
/// As for the server's own threads: subqueries are planned while a query runs, by recursion.
const STACK_BYTES: usize = 64 << 20;
/// A tenant counts as active for this long after a statement.
const ACTIVE_US: i64 = 10_000_000;
/// How long the list of active tenants is reused.
const ACTIVE_REUSE_US: i64 = 200_000;
/// A small plan counts as a large one after it has computed for this long.
const BUSY_MIN: Duration = Duration::from_millis(5);

/// A plan on its way to its first batch.
type Work = BoxFuture<'static, PlanResult<SendableRecordBatchStream>>;

thread_local! {
    /// Whether the queue started this thread.
    static IS_QUEUE_THREAD: Cell<bool> = const { Cell::new(false) };
}

/// The queue of a node.
pub(crate) struct QueryQueue {
    limits: Arc<Limits>,
    threads: usize,
    slots: Arc<FairQueue>,
    /// Counts the small plans that compute for long; it has no limit.
    busy: Arc<FairQueue>,
    /// The process IDs of the sessions that hold a slot.
    holders: Mutex<HashSet<i32>>,
    /// With all threads, and with one less. Each is started on first use; none if that failed.
    overflow: [OnceLock<Option<Runtime>>; 2],
    /// Where the small plans of an overloaded tenant start. Only long ones move on, so lookups do not wait behind those.
    intake: OnceLock<Option<Runtime>>,
    /// The active tenants, and when they were listed.
    active: Mutex<(HashSet<TenantId>, i64)>,
}

struct Slot {
    queue: Arc<QueryQueue>,
    pid: i32,
    _slot: fair_queue::Slot,
}

impl Drop for Slot {
    fn drop(&mut self) {
        self.queue.holders.lock().remove(&self.pid);
    }
}

fn compute_capacity(limits: &Limits, threads: usize) -> Capacity {
    let per_tenant = match limits.queue().slots {
        0 => threads.saturating_mul(SLOTS_PER_THREAD),
        slots => slots,
    };
    Capacity { total: per_tenant.saturating_mul(FULL_TENANTS), per_tenant, guaranteed: 1 }
}

impl QueryQueue {
    pub(crate) fn new(limits: Arc<Limits>, threads: usize) -> QueryQueue {
        QueryQueue {
            slots: FairQueue::new(compute_capacity(&limits, threads)),
            limits,
            threads,
            busy: FairQueue::new(Capacity { total: usize::MAX, per_tenant: usize::MAX, guaranteed: 0 }),
            holders: Mutex::default(),
            overflow: Default::default(),
            intake: OnceLock::new(),
            active: Mutex::default(),
        }
    }

    /// Returns the rows of a plan, which starts when they are first polled and it has its slots. A small plan needs only the
    /// slot of a quota.
    pub(crate) fn enqueue(
        self: &Arc<Self>,
        ctx: &QueryContext,
        plan: Arc<dyn ExecutionPlan>,
        task: Arc<TaskContext>,
        parallelism: Parallelism,
    ) -> SendableRecordBatchStream {
        let (queue, database, meter) = (self.clone(), ctx.database.clone(), ctx.limits.meter().clone());
        let (tenant, pid, schema) = (ctx.identity.tenant, ctx.pid, plan.schema());
        let start = async move {
            let _quota_slot = meter.acquire_slot().await.map_err(to_datafusion)?;
            let work = start_plan(plan, task).boxed();
            if parallelism == Parallelism::Serial {
                let Some(intake) = queue.find_intake(&database, tenant) else {
                    return queue.run_small(&database, tenant, work).await;
                };
                let queue = queue.clone();
                return run_on(intake, async move { queue.run_small(&database, tenant, work).await }.boxed()).await;
            }
            let _slot = queue.acquire_slot(tenant, pid, &meter).await.map_err(to_datafusion)?;
            match queue.find_overflow(&database, tenant) {
                Some(overflow) => run_on(overflow, work).await,
                None => work.await,
            }
        };
        supervise_stream(Box::pin(RecordBatchStreamAdapter::new(schema, stream::once(start).try_flatten())))
    }

    /// Runs a plan that reads few rows, and may still compute for long, as a cross join does. It never waits for a slot, but
    /// once it has been busy for a while it counts as a large one, and moves to other threads as those do.
    async fn run_small(
        &self,
        database: &Database,
        tenant: TenantId,
        mut work: Work,
    ) -> PlanResult<SendableRecordBatchStream> {
        let mut busy = Duration::ZERO;
        let early = poll_fn(|cx| {
            let started = Instant::now();
            if let Poll::Ready(rows) = work.poll_unpin(cx) {
                return Poll::Ready(Some(rows));
            }
            busy += started.elapsed();
            if busy < BUSY_MIN { Poll::Pending } else { Poll::Ready(None) }
        });
        if let Some(rows) = early.await {
            return rows;
        }
        let _counted = self.busy.acquire(tenant).await;
        let late = poll_fn(|cx| match self.find_overflow(database, tenant) {
            Some(overflow) => Poll::Ready(Err(overflow)),
            None => work.poll_unpin(cx).map(Ok),
        });
        match late.await {
            Ok(rows) => rows,
            Err(overflow) => run_on(overflow, work).await,
        }
    }

    fn count_demand(&self, tenant: TenantId) -> usize {
        self.slots.count_demand(tenant) + self.busy.count_demand(tenant)
    }

    /// Returns no slot if the session holds one: a query that a function runs must not wait for its caller.
    async fn acquire_slot(self: &Arc<Self>, tenant: TenantId, pid: i32, meter: &Meter) -> Result<Option<Slot>> {
        if self.holders.lock().contains(&pid) {
            return Ok(None);
        }
        let _paused = meter.pause_timing();
        self.slots.resize(compute_capacity(&self.limits, self.threads));
        let acquire = self.slots.acquire(tenant);
        let slot = match self.limits.queue().timeout {
            Duration::ZERO => acquire.await,
            timeout => tokio::time::timeout(timeout, acquire).await.map_err(|_| self.build_timeout_error(timeout))?,
        };
        let is_first = self.holders.lock().insert(pid);
        Ok(is_first.then(|| Slot { queue: self.clone(), pid, _slot: slot }))
    }

    /// The second set of threads, if the tenant's next query belongs there.
    fn find_overflow(&self, database: &Database, tenant: TenantId) -> Option<&Runtime> {
        if self.count_demand(tenant) <= self.threads {
            return None;
        }
        let spared = usize::from(self.must_spare_core(database, tenant));
        self.overflow[spared].get_or_init(|| start_runtime("sightline-overflow", self.threads - spared)).as_ref()
    }

    /// The threads for the tenant's next small plan, if many of its others have turned out long: hundreds that start together
    /// would hold the shared threads for `BUSY_MIN` each. A query that a function runs stays with its caller.
    fn find_intake(&self, database: &Database, tenant: TenantId) -> Option<&Runtime> {
        let is_busy = self.busy.count_demand(tenant) > self.threads;
        if !is_busy || IS_QUEUE_THREAD.get() || !self.must_spare_core(database, tenant) {
            return None;
        }
        self.intake.get_or_init(|| start_runtime("sightline-intake", self.threads - 1)).as_ref()
    }

    fn must_spare_core(&self, database: &Database, tenant: TenantId) -> bool {
        self.threads > 1 && self.is_overloaded(tenant) && self.has_light_tenant(database)
    }

    fn is_overloaded(&self, tenant: TenantId) -> bool {
        self.count_demand(tenant) > compute_capacity(&self.limits, self.threads).per_tenant
    }

    /// Whether a tenant is active that is not overloaded.
    fn has_light_tenant(&self, database: &Database) -> bool {
        let (now_us, mut active) = (database.engine.clock().now_us(), self.active.lock());
        if (now_us - active.1).abs() > ACTIVE_REUSE_US {
            let sessions = database.activity().into_iter();
            let recent = sessions.filter(|session| session.started_us > 0 && now_us - session.changed_us < ACTIVE_US);
            *active = (recent.map(|session| session.info.tenant).collect(), now_us);
        }
        active.0.iter().any(|tenant| !self.is_overloaded(*tenant))
    }

    fn build_timeout_error(&self, waited: Duration) -> Error {
        let slots = compute_capacity(&self.limits, self.threads).per_tenant;
        Error::new(SqlState::INSUFFICIENT_RESOURCES, "too many large queries are running in this database")
            .detail(format!("The query waited {waited:?} for its turn; concurrent_queries allows {slots} at once."))
            .hint("Try again later, or raise concurrent_queries or queue_timeout in the server's configuration.")
    }
}

/// Dropping a runtime would block, which an async thread must not.
impl Drop for QueryQueue {
    fn drop(&mut self) {
        self.overflow
            .iter_mut()
            .chain([&mut self.intake])
            .filter_map(|runtime| runtime.take().flatten())
            .for_each(Runtime::shutdown_background);
    }
}

fn start_runtime(name: &str, threads: usize) -> Option<Runtime> {
    let mut builder = Builder::new_multi_thread();
    builder.worker_threads(threads).thread_name(name).on_thread_start(|| IS_QUEUE_THREAD.set(true));
    let built = builder.thread_stack_size(STACK_BYTES).enable_all().build();
    built.inspect_err(|error| tracing::warn!(%error, "no threads for large queries")).ok()
}

async fn run_on(runtime: &Runtime, work: Work) -> PlanResult<SendableRecordBatchStream> {
    let started = {
        let _entered = runtime.enter();
        SpawnedTask::spawn(work)
    };
    started.join_unwind().await.map_err(|e| DataFusionError::ExecutionJoin(Box::new(e)))?
}

/// Runs a plan up to its first batch, and returns all of its rows.
async fn start_plan(plan: Arc<dyn ExecutionPlan>, task: Arc<TaskContext>) -> PlanResult<SendableRecordBatchStream> {
    let mut rows = execute_stream(plan, task)?;
    let schema = rows.schema();
    let rows = match rows.next().await {
        Some(first) => stream::iter([first]).chain(rows).left_stream(),
        None => stream::empty().right_stream(),
    };
    Ok(Box::pin(RecordBatchStreamAdapter::new(schema, rows)))
}
