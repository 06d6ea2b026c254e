//! Unit tests of the large crates. They are here so that those crates are compiled only once.

mod analysis;
mod boxed_futures;
mod catalog;
mod effects;
mod key_names;
mod kinds;
mod merged_operations;
mod overflow_check;
mod plain_insert;
mod printed_expressions;
mod public_paths;
mod reference;
mod session;
