//! What the parts of one rendering share: the statement, its memory, and the warnings. Rendering runs on a thread that may block.

use std::cell::RefCell;
use std::sync::Arc;

use arrow::array::RecordBatch;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use futures::TryStreamExt;
use sightline_context::answer::RowStream;
use sightline_context::error::from_datafusion;
use sightline_context::query::{QueryContext, run_blocking};
use sightline_types::codec::Style;
use sightline_types::error::{Error, Result};

use crate::words::Language;

const WARNINGS_MAX: usize = 100;

pub(crate) struct Job {
    pub(crate) ctx: Arc<QueryContext>,
    pub(crate) language: Language,
    /// ISO dates in the session's time zone.
    pub(crate) style: Style,
    memory: MemoryReservation,
    warnings: RefCell<Vec<String>>,
}

impl Job {
    pub(crate) fn new(ctx: Arc<QueryContext>, language: Language) -> Job {
        let style = Style { zone: ctx.settings.style().zone, ..Style::default() };
        let memory = MemoryConsumer::new("report").register(&ctx.memory.pool());
        Job { ctx, language, style, memory, warnings: RefCell::default() }
    }

    /// Waits for asynchronous work, until the statement is interrupted.
    pub(crate) fn wait_for<T>(&self, work: impl Future<Output = Result<T>>) -> Result<T> {
        // Not `QueryContext::wait_for`: a function in a block may call that, and its executor cannot be nested.
        run_blocking(true, || tokio::runtime::Handle::current().block_on(Box::pin(self.ctx.limits.race(work))))?
    }

    pub(crate) fn next_batch(&self, rows: &mut RowStream) -> Result<Option<RecordBatch>> {
        self.wait_for(rows.try_next())
    }

    /// Counts memory that is held until the rendering ends.
    pub(crate) fn reserve(&self, bytes: usize) -> Result<()> {
        self.memory.try_grow(bytes).map_err(from_datafusion)
    }

    pub(crate) fn warn(&self, warning: String) {
        let mut warnings = self.warnings.borrow_mut();
        if warnings.len() < WARNINGS_MAX && !warnings.contains(&warning) {
            warnings.push(warning);
        }
    }

    pub(crate) fn list_warnings(&self) -> Vec<String> {
        self.warnings.borrow().clone()
    }
}

/// Runs work on a thread that may block.
pub(crate) async fn run_on_thread<T: Send + 'static>(work: impl FnOnce() -> Result<T> + Send + 'static) -> Result<T> {
    tokio::task::spawn_blocking(work).await.map_err(|e| Error::internal("writing the file ended early").source(e))?
}
