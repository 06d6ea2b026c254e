//! The runs of live queries. Each is read-only, records what it reads, and leaves no setting behind for the next.

use std::sync::Arc;

use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use sightline_context::error::from_datafusion;
use sightline_context::live::{InputRecorder, Inputs, LiveQueries, LiveQuery, LiveQueryEntry};
use sightline_context::settings::Settings;
use sightline_macros::boxed;
use sightline_storage::catalog::MetaCatalog;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::Result;

use super::{Session, beginning};

/// The state from before a run.
#[derive(Debug)]
pub struct LiveRun {
    meta: Arc<MetaCatalog>,
    snapshot: Arc<TenantSnapshot>,
    settings: Arc<Settings>,
}

/// Memory that outlives a statement. It counts against the limits of the tenant and the node until it is dropped.
#[derive(Debug)]
pub struct RetainedMemory(MemoryReservation);

impl RetainedMemory {
    /// # Errors
    /// 53200.
    pub fn resize(&self, bytes: usize) -> Result<()> {
        self.0.try_resize(bytes).map_err(from_datafusion)
    }
}

impl Session {
    pub(crate) fn inputs(&self) -> &InputRecorder {
        &self.registered.inputs
    }

    /// Shows a live query of this session in `sys.live_queries`.
    pub fn list_live_query(&self, id: String, kind: &'static str, query: &str) -> LiveQueryEntry {
        self.database.share_extension::<LiveQueries>().add(LiveQuery {
            pid: self.registered.pid,
            session: self.registered.info.clone(),
            id,
            kind,
            query: beginning(query).to_string(),
            subscribed_us: self.database.engine.clock().now_us(),
            last_run_us: None,
            is_timed: false,
            runs: 0,
            updates: 0,
        })
    }

    /// An empty reservation for a result that waits for its client.
    pub fn retain_memory(&self) -> RetainedMemory {
        let pool = self.statement_memory(&self.database.engine.meta()).pool();
        RetainedMemory(MemoryConsumer::new("live query").register(&pool))
    }

    /// Starts a run, outside any transaction. `number` must differ from that of the previous run.
    ///
    /// # Errors
    /// Those of [`pass_barrier`](Session::pass_barrier); 3D000 if the tenant is gone.
    #[boxed]
    pub async fn begin_live_run(&mut self, number: u64) -> Result<LiveRun> {
        self.note_input(number);
        self.adopt_configuration();
        self.resume_statement();
        self.pass_barrier().await?;
        let (meta, snapshot) = self.seen_alone()?;
        let settings = self.settings.clone();
        self.change_settings(false, |settings| settings.set("default_transaction_read_only", Some(&["on".into()])))?;
        self.inputs().start();
        Ok(LiveRun { meta, snapshot, settings })
    }

    /// Ends a run, even one that failed or was dropped halfway, and returns what it has read.
    #[boxed]
    pub async fn end_live_run(&mut self, LiveRun { meta, snapshot, settings }: LiveRun) -> Inputs {
        self.implicit = false;
        self.roll_back().await;
        self.registered.settings.lock().clear();
        self.settings = settings;
        self.rest();
        self.inputs().finish(&meta, &snapshot)
    }
}
