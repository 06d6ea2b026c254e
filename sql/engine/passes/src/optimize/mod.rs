//! Rewrites that make a plan faster, more predictable or cancellable.

pub mod batch_overflow_check;
pub mod cooperative;
pub(crate) mod eager_and;
pub(crate) mod eager_case;
pub mod late_projection;
pub mod tie_order;
