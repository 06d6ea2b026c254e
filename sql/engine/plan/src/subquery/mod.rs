//! Subqueries and WITH queries that DataFusion cannot plan, or would run more than once.

mod common_keys;
mod conditional;
pub(crate) mod correlated;
mod in_subquery;
pub(crate) mod lateral;
pub(crate) mod limit_expr;
pub(crate) mod materialized_cte;
mod select_list;
