//! The caches of plans and results.

pub mod generic;
pub mod plans;
pub(crate) mod results;
pub mod small;
