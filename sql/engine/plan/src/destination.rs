//! The table that receives the rows of a query, so that the nodes which compute them can also write them.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use datafusion::scalar::ScalarValue;
use parking_lot::Mutex;
use sightline_context::meter::{Meter, Metric};
use sightline_storage::catalog::TableDef;
use sightline_storage::table::Lease;
use sightline_types::column::Column;
use sightline_types::error::Result;

/// How rows of a query become rows of a table, on any node.
#[derive(Clone, Debug)]
pub struct RowMapping {
    /// It may be a partition.
    pub table: Arc<TableDef>,
    /// The query's columns.
    pub columns: Arc<[Column]>,
    /// The same with the types that they are cast from, since a bare literal has none yet.
    pub sources: Vec<Column>,
    /// For each of them, the position of the table's column.
    pub targets: Vec<usize>,
    /// For each column of the table, the default that all rows get, or NULL. It is evaluated once, where the session is.
    pub constants: Vec<Option<ScalarValue>>,
}

/// Receives the number of rows that have been written.
pub type ProgressListener = Box<dyn Fn(u64) + Send + Sync>;

/// Shared by a query and the writer that reads it. The query either returns all its rows, or none and sets `lease`.
pub struct Destination {
    pub mapping: RowMapping,
    /// The table that stores the rows.
    pub root: Arc<TableDef>,
    pub report_progress: ProgressListener,
    /// Has the parts that the nodes have written.
    pub lease: Mutex<Option<Lease>>,
    charged_bytes: AtomicU64,
}

impl Destination {
    pub fn new(mapping: RowMapping, root: Arc<TableDef>, report_progress: ProgressListener) -> Destination {
        Destination { mapping, root, report_progress, lease: Mutex::default(), charged_bytes: AtomicU64::new(0) }
    }

    /// Charges what the current attempt has written so far, as far as no earlier attempt was charged for it.
    ///
    /// # Errors
    /// 53400.
    pub fn charge_total(&self, meter: &Meter, bytes: u64) -> Result<()> {
        let before = self.charged_bytes.fetch_max(bytes, Ordering::Relaxed);
        meter.charge(Metric::WrittenBytes, bytes.saturating_sub(before))
    }
}

impl std::fmt::Debug for Destination {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Destination").field("table", &self.root.id).finish_non_exhaustive()
    }
}
