//! The fuzzer: one binary for all targets, of which `SIGHTLINE_FUZZ_TARGET` names one. See README.md.
//!
//! It compiles the product's own files. They name each other by the paths of four crates, and this crate answers to all of them:
//! what follows is where each path leads. Nothing here has behaviour.

#![no_main]
#![expect(dead_code, unused_imports, reason = "the borrowed files serve more than the targets")]

extern crate self as datafusion;
extern crate self as datafusion_common;
extern crate self as sightline_functions;
extern crate self as sightline_sql;
extern crate self as sightline_storage;

mod pg;
mod statements;

use std::sync::LazyLock;

use self::functions::time::{self, civil, zone};
use self::functions::{chart, encoding, json, text};
use self::sql::{answer, parser, password, tally, walk, watch, words};
use self::storage::{catalog, ids, secret, types};

static TARGET: LazyLock<fn(&[u8])> = LazyLock::new(|| match std::env::var("SIGHTLINE_FUZZ_TARGET").as_deref() {
    Ok("protocol") => pg::protocol::check,
    Ok("copy") => pg::copy::check,
    Ok("statements") => statements::check,
    other => panic!("SIGHTLINE_FUZZ_TARGET names no target: {other:?}"),
});

libfuzzer_sys::fuzz_target!(|input: &[u8]| TARGET(input));

// --- The product's files ----------------------------------------------------------------------------------------------

#[path = "../../storage/src"]
mod storage {
    pub mod catalog;
    pub mod error;
    pub mod ids;
    pub mod secret;
    pub mod types;
}

#[path = "../../functions/src"]
mod functions {
    pub mod encoding;
    pub mod error;
    pub mod chart {
        #[path = "spec/words.rs"]
        pub mod spec;
    }
    pub mod json {
        mod lexer;
        mod number;
        mod value;
        pub(crate) use self::lexer::check;
        pub(crate) use self::value::{normalized, write_text};
    }
    pub mod text {
        #[path = "keywords.rs"]
        pub mod quote;
    }
    pub mod time {
        pub mod civil;
        pub mod zone;
    }
}

#[path = "../../sql/src/codec/mod.rs"]
mod codec;

#[path = "../../sql/src"]
mod sql {
    // As `datafusion::sql::sqlparser`.
    pub use sqlparser;

    #[path = "answer/column.rs"]
    pub mod answer;
    #[path = "error/function.rs"]
    pub mod error;
    pub mod parser;
    pub mod password;
    #[path = "tally/shape.rs"]
    pub mod tally;
    pub mod walk;
    pub mod words;
    pub mod watch {
        pub(crate) use crate::words::{ident, name_of};
        pub mod alert {
            pub mod machine;
        }
    }
}

mod error {
    pub(crate) use crate::functions::error::*;
    pub(crate) use crate::sql::error::*;
    pub(crate) use crate::storage::error::*;
}

// --- What those files name and carry along, but never look into -------------------------------------------------------

pub mod input {}

mod plan {
    pub(crate) use crate::words::{fold, given_name};

    #[derive(Clone, Debug, Default)]
    pub struct KeptPlans {}
}

mod statement {
    pub mod load {
        #[derive(Clone, Debug)]
        pub enum Load {}
    }
}

#[derive(Debug)]
pub enum DataFusionError {
    External(Box<dyn std::error::Error + Send + Sync>),
}

type Result<T> = std::result::Result<T, DataFusionError>;
