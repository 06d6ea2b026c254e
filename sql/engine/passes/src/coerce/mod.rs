//! Type resolution and casts by PostgreSQL's rules.

pub mod cast_semantics;
pub mod common_type;
pub mod element_types;
pub mod final_types;
pub mod numeric_promotion;
pub mod recursive_cte_types;
pub mod result_types;
pub mod unknown_literals;
