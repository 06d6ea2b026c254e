//! What stands between a statement and DataFusion's execution: the [`memory`] pools and spill files that its operators use, and
//! the translation of the [`error`] that it may return. Neither needs the statement's context.

pub mod error;
pub mod memory;
