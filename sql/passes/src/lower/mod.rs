//! SQL constructs, lowered to nodes that DataFusion runs correctly.

pub mod distinct_on;
pub mod grouping_sets;
pub mod outer_references;
pub mod set_operations;
pub mod short_circuit;
pub mod subquery_order;
pub mod tablesample;
