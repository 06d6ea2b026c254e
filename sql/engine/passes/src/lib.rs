//! Rewrites of DataFusion's plans that need no session: plan in, plan out. `sightline-plan` decides their order.

pub mod coerce;
pub mod compare;
pub mod datatype;
pub mod fallible;
pub mod inline_udf;
pub mod inspect;
pub mod interrupt;
pub mod lower;
pub mod optimize;
pub mod overload;
pub mod planner_bypass;
pub mod traverse;
pub mod walk;
pub mod workaround;
