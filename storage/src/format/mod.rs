//! The persisted form of log entries, state and backups, which embed the messages of definitions and parts. All follow the rules of
//! [`sightline_catalog::format`]. Rows are persisted as Arrow IPC. `tests.rs` holds stored old bytes.

pub(crate) mod backup;
pub(crate) mod entry;
pub(crate) mod job;
pub(crate) mod moves;
pub(crate) mod record;
pub(crate) mod state;
#[cfg(test)]
mod tests;

pub(crate) use sightline_catalog::format::{
    access, catalog, cluster, damaged, decode, definition, object, place, placed, required, sequence, user_type,
};
