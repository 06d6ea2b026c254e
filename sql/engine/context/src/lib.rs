//! What a statement sees: the node, the identity, the settings, the snapshot, name resolution, and the shapes of the system
//! catalog. Features plug in through the [`registry`] and [`links`].

pub mod advisory;
pub mod answer;
pub mod audit;
pub mod authorize;
pub mod catalog;
pub mod collation;
pub mod database;
pub mod dependencies;
pub mod derived;
pub mod duration;
pub mod exported_snapshot;
pub mod external;
pub mod feature_function;
pub mod identity;
pub mod links;
pub mod login;
pub mod masking;
pub mod meter;
pub mod object;
pub mod partition;
pub mod placement;
pub mod progress;
pub mod protect;
pub mod query;
pub mod registry;
pub mod relation_call;
pub mod resolve;
pub mod routine;
pub mod s3_files;
pub mod sequence;
pub mod session_handle;
pub mod settings;
pub mod stored;
pub mod subscript_target;
pub mod supervision;
pub mod table_columns;
pub mod transaction_id;
pub mod transient_relation;
pub mod user;
pub mod user_types;

// The released paths of modules in lower crates.
pub use sightline_activity::{latency, live, slow_queries, statement_stats, trace};
pub use sightline_coordination::{conflict_queue, notify};
pub use sightline_credentials::{digest, secret_key};
pub use sightline_execution::{error, memory};
pub use sightline_syntax::chart_call;
