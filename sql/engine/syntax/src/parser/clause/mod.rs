//! Clauses and expressions that sqlparser lacks or reads differently from PostgreSQL.

pub(super) mod analytics;
pub(super) mod as_of;
pub mod asof_join;
pub(super) mod byte_order;
pub(super) mod calls;
pub(super) mod fields;
pub mod frames;
pub mod grouping;
pub mod inherited;
pub(super) mod insert_source;
pub mod joins;
pub mod pivot;
pub mod rows;
pub(super) mod search;
pub(super) mod subqueries;
pub mod subscripts;
pub(super) mod tails;
pub mod with;
