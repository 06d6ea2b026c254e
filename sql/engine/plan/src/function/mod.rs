//! Functions that the planner registers itself. Most act on the session or the transaction.

pub(crate) mod advisory_lock;
pub(crate) mod aggregates;
pub(crate) mod sequences;
pub(crate) mod sleep;
pub(crate) mod transaction_time;
