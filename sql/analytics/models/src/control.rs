//! Cancellation and memory accounting for computations on blocking threads.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use sightline_context::answer::Notice;
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_context::session_handle::SessionHandle;
use sightline_types::error::{Error, Result, SqlState};

/// Loops check for cancellation once in this many rows.
const CHECK_EVERY: usize = 256;

/// Connects a computation to its statement.
pub(crate) struct Control {
    session: SessionHandle,
    /// Set when nobody waits for the result any more, as after the timeout of a run.
    is_abandoned: Arc<AtomicBool>,
    memory: MemoryReservation,
}

struct AbandonGuard(Arc<AtomicBool>);

impl Drop for AbandonGuard {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

impl Control {
    pub(crate) fn new(ctx: &QueryContext) -> Control {
        let memory = MemoryConsumer::new("model").register(&ctx.memory.pool());
        Control { session: ctx.limits.clone(), is_abandoned: Arc::default(), memory }
    }

    /// Fails with 57014 if the statement has been cancelled.
    pub(crate) fn check(&self) -> Result<()> {
        if self.is_abandoned.load(Ordering::Relaxed) {
            return Err(Error::new(SqlState::QUERY_CANCELED, "canceling the training of a model"));
        }
        self.session.check()
    }

    /// As [`check`](Control::check), for some of the rows of a loop.
    pub(crate) fn check_row(&self, row: usize) -> Result<()> {
        if row.is_multiple_of(CHECK_EVERY) { self.check() } else { Ok(()) }
    }

    /// Counts bytes against the statement's memory until this is dropped.
    pub(crate) fn reserve(&self, bytes: usize) -> Result<()> {
        self.memory.try_grow(bytes).map_err(from_datafusion)
    }

    /// Counts bytes until the result is dropped.
    pub(crate) fn hold(&self, bytes: usize) -> Result<MemoryReservation> {
        let memory = self.memory.new_empty();
        memory.try_grow(bytes).map_err(from_datafusion)?;
        Ok(memory)
    }

    pub(crate) fn notify(&self, message: String) {
        self.session.push_notice_once(Notice::new(SqlState::new("00000"), message));
    }

    /// Runs work on a blocking thread. Dropping the future stops the work at its next check.
    pub(crate) async fn run<T: Send + 'static>(
        self,
        work: impl FnOnce(&Control) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let _guard = AbandonGuard(self.is_abandoned.clone());
        let result = tokio::task::spawn_blocking(move || work(&self)).await;
        result.map_err(|e| Error::internal("the training of a model failed").source(e))?
    }
}
