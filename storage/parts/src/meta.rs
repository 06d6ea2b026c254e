//! What the manifest knows about a part, so that a scan can choose parts without opening them.

use arrow::array::ArrayRef;
use sightline_types::ids::{ColumnId, Index};

use crate::encryption::PartKey;

/// One immutable Parquet file, as the manifest knows it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct PartMeta {
    /// Below the root of the object store: `cold/{tenant}/{table}/{partition}/{first:016x}-{last:016x}-{uuid}.parquet`.
    /// In a cluster `-t{term}` follows the uuid, after the id of the [lease](crate::cluster::lease) if there was one.
    /// `-g{group}` follows that if the tenant has left its first group.
    pub path: String,
    /// Bytes of the file.
    pub size: u64,
    /// CRC-32 of the file's bytes.
    pub crc32: u32,
    /// Rows in the file, deleted ones included.
    pub rows: u64,
    /// Rows of each row group, in order.
    pub row_groups: Vec<u64>,
    /// The table version whose columns it holds.
    pub table_version: u32,
    /// The value of `partition_by`, printed; empty if the table has none.
    pub partition: String,
    /// The commands its rows come from lie in `[first, last]`; both 0 until a bulk load is applied.
    pub first: Index,
    pub last: Index,
    /// For a part without a stored `_row` column (a bulk load): the `_row` of its first row, given out by apply.
    pub row_base: Option<u64>,
    pub columns: Vec<ColumnStats>,
    /// Microseconds since 1970; a part that a compaction made has that of the youngest part in it.
    pub created_at: i64,
    /// Bytes of its rows in memory; 0 for parts from before this was counted.
    pub raw_bytes: u64,
    /// Set if the file is encrypted. Its path then does not name the partition.
    pub key: Option<PartKey>,
    /// Its `jsonb` columns were [shredded](crate::shredding), as far as that was worth it. The footer tells which paths it has.
    pub is_shredded: bool,
}

/// The zone map of one column of a part.
#[derive(Clone, Debug, PartialEq)]
pub struct ColumnStats {
    pub column: ColumnId,
    pub nulls: u64,
    /// Two values, least and greatest, in the column's Arrow type; none if all are NULL or the type has no order.
    /// Floats with a NaN in them have none.
    pub bounds: Option<ArrayRef>,
    /// False where long strings were cut: still bounds, but not values of the column.
    pub exact: bool,
}
