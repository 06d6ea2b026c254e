//! SQL text to syntax trees: our own statements, PostgreSQL's grammar where sqlparser differs, and helpers that only
//! inspect trees. It knows no catalog and no DataFusion.

pub mod chart_call;
pub mod column_names;
pub mod copy;
pub mod file_call;
pub mod fingerprint;
pub mod inspect;
pub mod literal_array;
pub mod null_equals;
pub mod parser;
pub mod recursion;
pub mod statement_cache;
pub mod type_names;
pub mod walk;
pub mod words;

#[cfg(test)]
mod fuzzed;
