//! The caches of plans and results.

pub mod plans;
pub(crate) mod results;
