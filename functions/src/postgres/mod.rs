//! PostgreSQL's formatting functions: values to text and back by a template.

pub mod partition_hash;
mod pg_column_size;
mod pg_size_bytes;
mod pg_size_pretty;
mod template;
mod to_char;
mod to_number;
mod to_timestamp;

use crate::udf::Function;

pub(crate) const FUNCTIONS: &[Function] = &[
    partition_hash::FUNCTION,
    pg_column_size::FUNCTION,
    pg_size_bytes::FUNCTION,
    pg_size_pretty::FUNCTION,
    to_char::FUNCTION,
    to_number::FUNCTION,
    to_timestamp::TO_DATE,
    to_timestamp::TO_TIMESTAMP,
];
