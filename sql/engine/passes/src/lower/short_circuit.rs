//! Lets one condition protect the next, as in `x <> 0 AND 10 / x > 3` and `x = 0 OR 10 / x > 3`.
//!
//! PostgreSQL evaluates the operands of AND and OR in order and stops at the first that decides. DataFusion evaluates
//! both for all rows of a batch, which is much faster, and differs only if an operand fails or acts. So a batch is
//! evaluated that way first, and again operand by operand if that has failed ([`guard`]).
//!
//! Filters get their guards in the physical plan, after their conditions have been pushed down ([`Guards`] and
//! [`GuardFilters`]). All other nodes get them just before physical planning ([`guard_plan`]).

mod closure;
mod filter;
mod guarded;

pub use self::closure::{guard_expression, guard_plan, remove_guards};
pub use self::filter::{GuardFilters, Guards};
pub use self::guarded::guard;
