//! What the operators at the two ends of an exchange share on one node.

use arrow::datatypes::SchemaRef;
use datafusion::common::{Result, resources_err};
use parking_lot::Mutex;

use crate::Batches;
use crate::protocol::TaskReport;
use crate::stage::{Exchange, Stage};

pub(crate) struct Link {
    /// Of the stage, from 0.
    pub position: usize,
    pub exchange: Exchange,
    pub is_spread: bool,
    /// Its tasks write their rows, and send only their progress.
    pub is_written: bool,
    /// The positions of the stages that it reads by broadcast or shuffle.
    pub inputs: Vec<usize>,
    /// Of the rows that its reader gets.
    pub schema: SchemaRef,
    /// What this node's task has returned so far.
    pub own: Mutex<TaskReport>,
    /// At the home: each node that runs it, for EXPLAIN.
    pub tasks: Mutex<Vec<TaskSummary>>,
    source: Mutex<Source>,
}

pub(crate) struct TaskSummary {
    pub node: sightline_storage::cluster::NodeId,
    /// Of its shares.
    pub table_rows: Option<u64>,
    pub report: Option<TaskReport>,
}

enum Source {
    Missing,
    /// It does nothing until it is polled.
    Ready(Batches),
    Taken,
}

impl Link {
    pub(crate) fn new(position: usize, stage: &Stage, inputs: Vec<usize>, schema: SchemaRef, is_written: bool) -> Link {
        let (exchange, is_spread, source) = (stage.exchange.clone(), stage.is_spread, Mutex::new(Source::Missing));
        Link {
            position,
            exchange,
            is_spread,
            is_written,
            inputs,
            schema,
            own: Mutex::default(),
            tasks: Mutex::default(),
            source,
        }
    }

    /// Gives the reader its rows. Only the first call has an effect.
    pub(super) fn connect(&self, open: impl FnOnce() -> Batches) {
        let mut source = self.source.lock();
        if matches!(*source, Source::Missing) {
            *source = Source::Ready(open());
        }
    }

    pub(super) fn take_rows(&self) -> Result<Batches> {
        match std::mem::replace(&mut *self.source.lock(), Source::Taken) {
            Source::Ready(rows) => Ok(rows),
            // A join does that when it runs out of memory.
            Source::Missing | Source::Taken => resources_err!("the rows of another node cannot be read again"),
        }
    }
}

impl std::fmt::Debug for Link {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Link").field("position", &self.position).finish_non_exhaustive()
    }
}
