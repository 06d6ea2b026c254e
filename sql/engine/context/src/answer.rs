//! The parts of a result that planning and execution produce: row streams and notices.

use std::pin::Pin;

use arrow::array::RecordBatch;
use futures::Stream;
use sightline_types::error::Result;
pub use sightline_types::notice::Notice;

/// Rows as they are made. Polling it fails with 57014 once the statement is cancelled or its time is up; dropping it
/// stops the query.
pub type RowStream = Pin<Box<dyn Stream<Item = Result<RecordBatch>> + Send>>;
