//! What a relation function that is computed in Rust implements, and what it is given while it runs.

use std::fmt::Debug;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use arrow::array::{ArrayRef, RecordBatch};
use arrow::datatypes::{Field, FieldRef, Schema, SchemaRef};
use datafusion::common::{DataFusionError, ScalarValue};
use datafusion::execution::memory_pool::MemoryReservation;
use sightline_context::answer::Notice;
use sightline_context::catalog::rows::{Value, array};
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_functions::numeric::cast_array;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;
use sightline_types::zone::Zone;

use crate::memory::used_bytes;

/// How the input reaches the workers. With `parallel`, each partition has a worker of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Feed {
    /// Batch by batch, in any order.
    Batches { parallel: bool },
    /// Sorted by the first `keys + order` columns, with NULLs last. Rows with equal keys are pushed together.
    Groups { keys: usize, order: usize, parallel: bool },
}

/// The part of a computation that belongs to the plan.
pub trait Processor: Debug + Send + Sync + 'static {
    /// The columns of the result. It is called again whenever a pass changes the types of the input.
    ///
    /// # Errors
    /// If the input has a column of the wrong type.
    fn output_fields(&self, input: &Schema) -> Result<Vec<Field>>;

    /// Creates a worker, even if the input is empty.
    ///
    /// # Errors
    /// 22023 for an invalid setting.
    fn start(&self, run: &mut Run) -> Result<Box<dyn Worker>>;

    /// The error that the statement reports if the input fails.
    fn convert_input_error(&self, error: DataFusionError) -> DataFusionError {
        error
    }

    /// Whether the plan and its result may be cached. If so, notices are dropped.
    fn is_cacheable(&self) -> bool {
        false
    }
}

/// The state of a computation in one partition. It runs on threads that may block.
pub trait Worker: Send {
    /// Takes rows. `groups` are their ranges with equal keys, or the whole batch.
    ///
    /// # Errors
    /// Any error fails the statement.
    fn push(&mut self, batch: &RecordBatch, groups: &[Range<usize>], run: &mut Run) -> Result<()>;

    /// Runs after the last rows, and again for as long as the worker [`has_more`](Self::has_more).
    ///
    /// # Errors
    /// Any error fails the statement.
    fn finish(&mut self, _run: &mut Run) -> Result<()> {
        Ok(())
    }

    /// Whether `finish` has more rows to emit. This lets a worker stream a result that is much larger than its input.
    fn has_more(&self) -> bool {
        false
    }
}

/// A worker's connection to its statement.
pub struct Run {
    pub settings: Vec<ScalarValue>,
    pub side_inputs: Vec<RecordBatch>,
    pub input_schema: SchemaRef,
    pub output_schema: SchemaRef,
    /// The session's.
    pub zone: Zone,
    pub(super) ctx: Option<Arc<QueryContext>>,
    pub(super) is_cancelled: Arc<AtomicBool>,
    pub(super) worker_memory: MemoryReservation,
    pub(super) output: Vec<RecordBatch>,
    pub(super) output_memory: MemoryReservation,
}

impl Run {
    /// Adds rows to the result. They are sent when the worker returns.
    ///
    /// # Errors
    /// 53200.
    pub fn emit(&mut self, columns: Vec<ArrayRef>) -> Result<()> {
        let conformed = columns.into_iter().zip(self.output_schema.fields()).map(|(column, field)| {
            match column.data_type() == field.data_type() {
                true => Ok(column),
                false => cast_array(&column, field.data_type()).map_err(from_datafusion),
            }
        });
        let batch = RecordBatch::try_new(self.output_schema.clone(), conformed.collect::<Result<_>>()?)?;
        self.output_memory.try_grow(used_bytes(&batch)).map_err(from_datafusion)?;
        self.output.push(batch);
        Ok(())
    }

    /// As [`emit`](Self::emit), for rows of values.
    ///
    /// # Errors
    /// 53200.
    pub fn emit_rows(&mut self, rows: &[Vec<Value>]) -> Result<()> {
        let build = |(n, field): (usize, &FieldRef)| {
            array(&SqlType::of_field(field), &Vec::from_iter(rows.iter().map(|row| row[n].clone())))
        };
        self.emit(self.output_schema.fields().iter().enumerate().map(build).collect::<Result<_>>()?)
    }

    /// Fails once nobody waits for the result. It is cheap enough for inner loops.
    ///
    /// # Errors
    /// 57014.
    pub fn check(&self) -> Result<()> {
        match self.is_cancelled.load(Ordering::Relaxed) {
            true => Err(Error::new(SqlState::QUERY_CANCELED, "canceling statement due to user request")),
            false => Ok(()),
        }
    }

    /// Sets how many bytes the worker holds in all.
    ///
    /// # Errors
    /// 53200.
    pub fn reserve(&self, bytes: usize) -> Result<()> {
        self.worker_memory.try_resize(bytes).map_err(from_datafusion)
    }

    /// Sends a notice to the client, once for each message.
    pub fn notice(&self, notice: Notice) {
        if let Some(ctx) = &self.ctx {
            ctx.limits.push_notice_once(notice);
        }
    }
}
