//! The values and names that every layer shares: errors, ids, SQL types, calendars and time zones, encodings, JSON text,
//! and the text and binary forms of values.
//!
//! It needs neither DataFusion nor RocksDB, so the fuzzer links it as it is. Two features add conversions that Rust allows
//! only beside the error types: `storage-errors` and `datafusion`.

pub mod alert;
pub mod chart_words;
pub mod civil;
pub mod codec;
pub mod column;
pub mod encoding;
pub mod error;
pub mod extension;
#[cfg(feature = "storage-errors")]
pub mod foreign;
pub mod function_error;
pub mod hex;
pub mod ids;
pub mod ipc;
pub mod json;
pub mod keywords;
pub mod notice;
pub mod object_kind;
pub mod password;
pub mod privileges;
pub mod random;
pub mod routine;
pub mod secret;
pub mod size;
pub mod sql_type;
pub mod zone;
