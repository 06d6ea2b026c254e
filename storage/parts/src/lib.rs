//! The files of parts: immutable Parquet files with a table's cold rows, in a directory or a bucket ([`PartStore`]).
//!
//! A flush, a compaction or a [`bulk`] load writes them through [`part`]:
//!
//! 1. Columns take their [`stored`] names, so that renaming a column touches no row.
//! 2. Rows are split by [`partition`] and ordered by [`sort`].
//! 3. `encode` writes Parquet, with [`stats`] and a [`lexeme_filter`] by which scans skip rows. Frequent paths of `jsonb`
//!    documents become columns ([`shredding`]).
//! 4. The bytes get checksums ([`integrity`]) and, on an encrypted node, a key ([`encryption`]).
//! 5. The caller gets a [`PartMeta`], to propose for the manifest. [`format`](mod@format) is its stored form.
//!
//! Every read is checked, whether it takes whole columns ([`read`]), single rows ([`pick`]) or goes through DataFusion
//! ([`PartStore::open_checked`]). In a [`cluster`], a missing or damaged file comes from another node. Deleted rows stay in the file;
//! their positions are kept beside it ([`delete`]).
//!
//! Nothing here knows the log or which parts a table has. Manifests, caches and the choice of what to compact are in `storage`.

pub mod bulk;
pub mod cluster;
pub mod delete;
pub mod encryption;
pub mod failpoint;
pub mod format;
pub mod integrity;
pub mod lexeme_filter;
pub mod memory;
pub mod numeric;
pub mod part;
pub mod partition;
pub mod pick;
pub mod read;
pub mod sets;
pub mod shredding;
pub mod sort;
pub mod stats;
pub mod store;
pub mod stored;

mod encode;
mod meta;
mod properties;

use bytes::Bytes;
use futures::stream::BoxStream;
use sightline_types::error::{Error, Result};

pub use self::encode::Cancel;
pub use self::meta::{ColumnStats, PartMeta};
pub use self::store::PartStore;

/// The bytes of a file, in order.
pub type ByteStream = BoxStream<'static, Result<Bytes>>;

/// Runs file work outside the async runtime.
///
/// # Errors
/// Those of the work; XX000 if it panics.
pub async fn run_blocking<T: Send + 'static>(work: impl FnOnce() -> Result<T> + Send + 'static) -> Result<T> {
    tokio::task::spawn_blocking(work).await.map_err(|e| Error::internal("a blocking task failed").source(e))?
}
