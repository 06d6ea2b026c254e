//! Subqueries and WITH queries that DataFusion cannot plan, or would run more than once.

mod answer_index;
mod common_keys;
mod conditional;
pub(crate) mod correlated;
pub(crate) mod deferred_errors;
mod extremes;
mod formula;
mod in_subquery;
mod keyed_query;
pub(crate) mod lateral;
pub(crate) mod limit_expr;
pub(crate) mod materialized_cte;
mod select_list;
