//! The two RocksDB instances of a node, as families of ordered keys.
//!
//! `raft/` holds the log and is the only one that is synced; `hot/` holds what apply made of it, without a log of its own:
//! after a crash it falls back to its last flush, together with the applied index in it, and the log replays the rest.

pub(crate) mod hot;
pub(crate) mod key;
pub(crate) mod raft;
mod torn_write;

use rocksdb::{
    BlockBasedOptions, BottommostLevelCompaction, Cache, ColumnFamily, CompactOptions, DB, DBCompressionType, Options,
};

use crate::error::{Error, Result, SqlState};
pub(crate) use crate::format::damaged;

/// A column family of the hot store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Family {
    /// Definitions.
    Catalog,
    /// Recent rows.
    Hot,
    /// The parts of each table.
    Manifest,
    /// Where each group and table stands.
    State,
    /// Deleted rows, by the entry that deleted them.
    Deleted,
    /// When tables changed. Only who reads a table as it was looks here.
    History,
}

impl Family {
    pub(crate) const ALL: [Family; 6] =
        [Family::Catalog, Family::Hot, Family::Manifest, Family::State, Family::Deleted, Family::History];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Family::Catalog => "catalog",
            Family::Hot => "hot",
            Family::Manifest => "man",
            Family::State => "state",
            Family::Deleted => "deleted",
            Family::History => "history",
        }
    }
}

/// One change of the hot store.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Effect {
    Put(Family, Vec<u8>, Vec<u8>),
    Delete(Family, Vec<u8>),
    /// Deletes the keys from the first to before the second.
    DeleteRange(Family, Vec<u8>, Vec<u8>),
}

/// What both instances have in common. `memtable_bytes` bounds all families together.
fn options(memtable_bytes: usize, create: bool) -> Options {
    let mut options = Options::default();
    options.create_if_missing(create);
    options.create_missing_column_families(create);
    options.set_paranoid_checks(true);
    options.set_db_write_buffer_size(memtable_bytes);
    options.set_max_background_jobs(2);
    options.set_keep_log_file_num(4);
    options.set_max_log_file_size(4 << 20);
    options.set_stats_dump_period_sec(0);
    options.set_max_open_files(256);
    options
}

/// Options of one family.
fn family_options(memtable_bytes: usize, cache: &Cache) -> Options {
    let mut blocks = BlockBasedOptions::default();
    blocks.set_block_cache(cache);
    blocks.set_cache_index_and_filter_blocks(true);
    blocks.set_block_size(16 << 10);
    let mut options = Options::default();
    options.set_block_based_table_factory(&blocks);
    options.set_write_buffer_size(memtable_bytes);
    options.set_max_write_buffer_number(3);
    options.set_compression_type(DBCompressionType::Lz4);
    options
}

/// Bytes of a family that are in memory only, apart from RocksDB's own log.
fn memtable_bytes(db: &DB, family: &ColumnFamily) -> u64 {
    // What RocksDB cannot tell counts as nothing: it is a guess for the reserve, not a promise.
    db.property_int_value_cf(family, rocksdb::properties::CUR_SIZE_ALL_MEM_TABLES).ok().flatten().unwrap_or(0)
}

/// Rewrites all files with keys that start with a prefix, which drops the values that were deleted or replaced.
fn purge_prefix(db: &DB, family: &ColumnFamily, prefix: &[u8]) -> Result<()> {
    let mut options = CompactOptions::default();
    // Otherwise a file can move to the last level as it is.
    options.set_bottommost_level_compaction(BottommostLevelCompaction::Force);
    // The compaction returns no status.
    let count_errors = || db.property_int_value(rocksdb::properties::BACKGROUND_ERRORS);
    let before = count_errors()?;
    db.compact_range_cf_opt(family, Some(prefix), Some(key::end_of(prefix)), &options);
    if count_errors()? == before {
        Ok(())
    } else {
        Err(Error::new(SqlState::IO_ERROR, "a compaction of RocksDB failed"))
    }
}

/// The error of a store that cannot be opened. Only corruption and missing files call for a backup.
fn open_error(name: &str, e: rocksdb::Error) -> Error {
    let text = e.to_string();
    if text.contains("No space left") {
        return e.into();
    }
    let (code, hint) = if e.kind() != rocksdb::ErrorKind::Corruption && text.contains("Too many open files") {
        (SqlState::INSUFFICIENT_RESOURCES, "Raise the limit of open files (ulimit -Hn). The data is not damaged.")
    } else if text.contains("Permission denied") {
        (
            SqlState::INSUFFICIENT_PRIVILEGE,
            "Make the server's user the owner of the data directory and all files in it.",
        )
    } else if e.kind() == rocksdb::ErrorKind::IOError && !text.contains("No such file") {
        (SqlState::IO_ERROR, "Fix the cause and start the server again; do not delete files in the data directory.")
    } else {
        (SqlState::DATA_CORRUPTED, "Restore the directory from a backup; do not delete files in it.")
    };
    Error::new(code, format!("could not open the {name} of the data directory: {text}")).hint(hint).source(e)
}
