//! What is said: sessions, our statements, the catalog as relations, planning and execution on DataFusion.

mod advisory;
mod analysis;
pub mod answer;
pub mod authorize;
pub mod catalog;
pub mod chart;
pub mod codec;
pub mod database;
pub mod error;
pub mod exec;
pub mod files;
#[cfg(test)]
mod fuzzed;
pub mod input;
mod memory;
pub mod notify;
pub mod parser;
pub mod password;
pub mod plan;
mod sequence;
pub mod session;
pub mod settings;
pub mod statement;
mod tally;
pub mod trigger;
mod walk;
pub mod watch;
mod words;
pub mod work;

/// The encodings of clients.
pub use sightline_functions::encoding;
