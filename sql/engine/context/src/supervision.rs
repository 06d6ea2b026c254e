//! The supervisors of [long function calls](sightline_functions::interrupt).
//!
//! A call in a session's own task obeys that session, whose race with a cancel request cannot run meanwhile. A call in a task
//! that a plan has spawned is stopped once the plan's stream is dropped: the session may run other statements while the plan
//! waits as a cursor.

use std::any::Any;
use std::cell::RefCell;
use std::future::poll_fn;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Once};
use std::time::Duration;

use datafusion::common::Result;
use datafusion::common::runtime::{JoinSetTracer, set_join_set_tracer};
use datafusion::execution::SendableRecordBatchStream;
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use futures::future::BoxFuture;
use futures::{FutureExt, StreamExt, stream};
pub use sightline_functions::interrupt::advance_clock;
use sightline_functions::interrupt::{Scope, Supervisor};
use sightline_passes::interrupt::run_blocking;

use crate::database::Registered;
use crate::session_handle::SessionHandle;

/// Time for another thread to take over, since tokio takes the tasks back if none has.
const HAND_OFF_PAUSE: Duration = Duration::from_millis(1);

thread_local! {
    /// The plan to which tasks belong that are spawned now.
    static OWNER: RefCell<Option<Arc<RunningPlan>>> = const { RefCell::new(None) };
}

impl Supervisor for Registered {
    fn is_stopped(self: Arc<Self>) -> bool {
        SessionHandle(self).check().is_err()
    }

    fn hand_off(&self) {
        hand_off_tasks();
    }
}

#[derive(Default)]
struct RunningPlan {
    is_dropped: AtomicBool,
}

impl Supervisor for RunningPlan {
    fn is_stopped(self: Arc<Self>) -> bool {
        self.is_dropped.load(Ordering::Relaxed)
    }

    fn hand_off(&self) {
        hand_off_tasks();
    }
}

#[expect(clippy::disallowed_methods, reason = "`run_blocking` has moved the tasks of an async thread away")]
fn hand_off_tasks() {
    run_blocking(true, || std::thread::sleep(HAND_OFF_PAUSE));
}

impl RunningPlan {
    fn run<T>(self: &Arc<Self>, work: impl FnOnce() -> T) -> T {
        /// Also restores the previous owner after a panic.
        struct Restore(Option<Arc<RunningPlan>>);
        impl Drop for Restore {
            fn drop(&mut self) {
                OWNER.set(self.0.take());
            }
        }
        let (_restore, _scope) = (Restore(OWNER.replace(Some(self.clone()))), Scope::enter(self.clone()));
        work()
    }
}

/// Lives as long as the plan's stream.
#[derive(Default)]
struct PlanGuard(Arc<RunningPlan>);

impl Drop for PlanGuard {
    fn drop(&mut self) {
        self.0.is_dropped.store(true, Ordering::Relaxed);
    }
}

/// Starts a plan. Dropping its stream stops the function calls in all of its tasks.
///
/// # Errors
/// Those of `start`.
pub fn supervise_plan(start: impl FnOnce() -> Result<SendableRecordBatchStream>) -> Result<SendableRecordBatchStream> {
    let guard = PlanGuard::default();
    install_tracer();
    let rows = guard.0.run(start)?;
    Ok(guard.supervise(rows))
}

/// As [`supervise_plan`], for a stream that does nothing before it is polled.
pub fn supervise_stream(rows: SendableRecordBatchStream) -> SendableRecordBatchStream {
    install_tracer();
    PlanGuard::default().supervise(rows)
}

impl PlanGuard {
    fn supervise(self, mut rows: SendableRecordBatchStream) -> SendableRecordBatchStream {
        let schema = rows.schema();
        let rows = stream::poll_fn(move |context| {
            // The closure must own the guard, and not only its field.
            let guard = &self;
            guard.0.run(|| rows.poll_next_unpin(context))
        });
        Box::pin(RecordBatchStreamAdapter::new(schema, rows))
    }
}

fn install_tracer() {
    static INSTALLED: Once = Once::new();
    INSTALLED.call_once(|| {
        if let Err(error) = set_join_set_tracer(&Inheritance) {
            tracing::warn!(%error, "function calls in parallel plans cannot be cancelled");
        }
    });
}

/// Passes the owner on to the tasks that DataFusion spawns.
struct Inheritance;

type Output = Box<dyn Any + Send>;

impl JoinSetTracer for Inheritance {
    fn trace_future(&self, mut work: BoxFuture<'static, Output>) -> BoxFuture<'static, Output> {
        let Some(owner) = OWNER.with_borrow(Clone::clone) else { return work };
        poll_fn(move |context| owner.run(|| work.poll_unpin(context))).boxed()
    }

    fn trace_block(&self, work: Box<dyn FnOnce() -> Output + Send>) -> Box<dyn FnOnce() -> Output + Send> {
        let Some(owner) = OWNER.with_borrow(Clone::clone) else { return work };
        Box::new(move || owner.run(work))
    }
}
