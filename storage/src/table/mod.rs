//! A table's rows: recent ones as Arrow batches (hot), the others in immutable Parquet parts (cold).
//!
//! [`hot`] keeps recent rows in few chunks however small the writes were. A flush hands them to [`sightline_parts`], which writes
//! and reads the files. A compaction reads what is left of several parts (`leftover`) as one sorted stream (`merge`).

pub mod hot;
pub(crate) mod leftover;
pub(crate) mod merge;
pub(crate) mod moved;
#[cfg(test)]
mod tests;

pub use hot::HotRows;
pub(crate) use memory::compacted;

pub use crate::parts::Part;
pub use crate::snapshot::TableSnapshot;

pub use sightline_parts::cluster::lease::{Grant, Lease};
pub use sightline_parts::format::PartMessage;
pub use sightline_parts::shredding;

// Released paths.
pub use sightline_parts::bulk::{self, BULK_BUFFERS, BulkWriter};
pub use sightline_parts::delete::{self, Deletes, Deletion, LiveMasks, PartDeletes};
pub use sightline_parts::part::{self, WrittenPart, check_partitions, write_parts};
pub use sightline_parts::store::{self, PartStore};
pub use sightline_parts::stored::{self, ROW_COLUMN, stored_schema, to_stored};
pub use sightline_parts::{ColumnStats, PartMeta, lexeme_filter, memory, partition, read};
