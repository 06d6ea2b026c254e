//! Runs the tasks of a query on one node, through `datafusion-distributed`.
//!
//! The library is given a plan that has one [`task_exec::TaskExec`] for each stage, with its network operators in between:
//!
//! ```text
//! the library's plan                      our operators on the same node
//! TaskExec of stage 2  ───── runs ─────▶  StageExec ── joins, aggregates … ── StageInputExec
//!   NetworkShuffleExec ◀──── reads ─────────────────────────────────────────────────┘
//!     RepartitionExec
//!       TaskExec of stage 1 …
//! ```
//!
//! Each task reads one partition of each input, so one peer stream carries the rows of one task for one other, and a slow
//! reader holds back no other stream.

pub(crate) mod channel;
pub(crate) mod execution;
pub(crate) mod input_exec;
pub(crate) mod link;
pub(crate) mod stage_exec;
mod task_exec;

use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, RecordBatchOptions};
use arrow::datatypes::SchemaRef;
use datafusion::common::Result;
use datafusion::physical_expr::EquivalenceProperties;
use datafusion::physical_plan::execution_plan::{Boundedness, EmissionType};
use datafusion::physical_plan::{Partitioning, PlanProperties};

/// Nothing is known of rows that have crossed the network.
pub(crate) fn build_properties(schema: SchemaRef, partitions: usize) -> Arc<PlanProperties> {
    let (known, partitioning) = (EquivalenceProperties::new(schema), Partitioning::UnknownPartitioning(partitions));
    Arc::new(PlanProperties::new(known, partitioning, EmissionType::Both, Boundedness::Bounded))
}

fn build_batch(schema: &SchemaRef, columns: Vec<ArrayRef>, rows: usize) -> Result<RecordBatch> {
    let options = RecordBatchOptions::new().with_row_count(Some(rows));
    Ok(RecordBatch::try_new_with_options(schema.clone(), columns, &options)?)
}
