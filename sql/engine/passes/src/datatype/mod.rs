//! The semantics of single data types that DataFusion lacks or treats differently.

pub mod arrays;
pub mod bpchar;
pub mod comparison_keys;
pub mod datetime_arithmetic;
pub mod datetime_casts;
pub mod datetime_operators;
mod distinct_values;
pub mod enum_functions;
pub mod enums;
pub mod generate_series;
pub mod intervals;
pub mod json;
pub mod numeric;
pub(crate) mod system_casts;
pub mod type_planner;
