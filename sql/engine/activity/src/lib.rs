//! What a node records about its sessions and statements while they run. It needs neither a query's context nor DataFusion.

pub mod audit;
pub mod latency;
pub mod live;
pub mod session;
pub mod slow_queries;
pub mod statement_stats;
pub mod trace;
