//! SQL constructs, lowered to nodes that DataFusion runs correctly.

pub mod deferred_aggregates;
pub mod distinct_on;
pub mod grouping_sets;
pub(crate) mod like;
pub mod long_unions;
pub mod outer_references;
pub mod set_operations;
pub mod short_circuit;
pub mod subquery_order;
pub mod tablesample;
