//! Files of the server, which COPY and the `read_…` functions read, and COPY writes.
//!
//! They lie below one folder, `file_root` of the node's settings: [`root`] finds them there and nowhere else; or, named by
//! `s3://…`, below the buckets of `s3_files` ([`bucket`]). Bytes
//! are read and written on threads of their own, a few chunks ahead of who takes them ([`chunks`]), since a disk may be
//! slow and the threads of queries must not wait for it. Who may read or write is asked before, by
//! [`authorize`](sightline_context::authorize).
//!
//! A call in FROM ([`call`]) is a relation ([`table`]) of one or more files ([`source`]). [`csv`], [`json`] and [`xlsx`] read
//! rows of text cells ([`row`]). From a sample of them, [`detect`] finds the header ([`layout`]) and the types ([`evidence`]),
//! and [`convert`] builds the batches. [`parquet`] and [`avro`] have types of their own.
//! An [`upload`] takes the same path into a table. In a cluster, each node may read a [`share`] of the files, for which a large one is [`cut`].
//! [`export`] encodes Parquet and JSON for COPY TO. [`feed`] lists and reads files piece by piece, for sources.

mod avro;
mod bucket;
mod bytes;
mod call;
mod chunks;
mod convert;
mod csv;
mod cut;
mod detect;
mod encoding;
mod evidence;
mod export;
pub mod feed;
mod glob;
mod json;
mod layout;
mod moment;
mod number;
mod opened;
mod parquet;
mod preview;
mod root;
mod row;
mod share;
mod skipped;
mod source;
mod table;
mod upload;
mod xlsx;

use sightline_context::answer::Notice;
use sightline_types::error::SqlState;

pub use self::call::{Call, relation};
pub use self::chunks::{Chunks, Sink};
pub use self::export::{ExportFormat, export};
use self::opened::Opened;
pub use self::root::Root;
use self::root::Target;
pub use self::root::folder::{Folder, NewFile, UNFINISHED_PREFIX};
pub use self::share::{BucketFiles, FileShare};
pub use self::skipped::RejectedRows;
pub use self::table::open;
pub use self::upload::Upload;

fn warning(message: impl Into<String>, hint: impl Into<String>) -> Notice {
    Notice { hint: Some(hint.into()), ..Notice::warning(SqlState::new("01000"), message) }
}
