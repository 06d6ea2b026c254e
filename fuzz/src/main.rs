//! The fuzzer: one binary for all targets, of which `SIGHTLINE_FUZZ_TARGET` names one. See README.md.

#![no_main]
#![expect(dead_code, reason = "the server's files serve more than the targets")]

// The server's protocol files reach `sightline-types` through two crates that would bring in DataFusion and RocksDB.
extern crate self as sightline_sql;
extern crate self as sightline_storage;

mod pg;
mod statements;

use std::sync::LazyLock;

use sightline_syntax::parser;
use sightline_types::{codec, column as answer, encoding, error, password, sql_type as types};

static TARGET: LazyLock<fn(&[u8])> = LazyLock::new(|| match std::env::var("SIGHTLINE_FUZZ_TARGET").as_deref() {
    Ok("protocol") => pg::protocol::check,
    Ok("copy") => pg::copy::check,
    Ok("statements") => statements::check,
    other => panic!("SIGHTLINE_FUZZ_TARGET names no target: {other:?}"),
});

libfuzzer_sys::fuzz_target!(|input: &[u8]| TARGET(input));
