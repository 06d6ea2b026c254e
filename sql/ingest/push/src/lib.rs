//! Data that other systems push: line protocol, Prometheus remote write and signed webhooks.
//!
//! A request is one statement of a session. It decodes its [`Payload`] into one batch for each table, creates or widens the
//! tables, and commits rows and dead letters together.

mod batch;
mod convert;
mod dead_letters;
#[cfg(feature = "fuzzing")]
pub mod fuzzing;
mod layout;
mod line;
mod metrics;
mod payload;
mod prometheus;
mod schema;
mod source;
mod statement;
mod watermark;
mod webhook;
mod write;

use sightline_context::registry::{NodeState, Registry};

pub use self::batch::Reject;
pub use self::line::Precision;
pub use self::metrics::count_pushed_rows;
pub use self::payload::{BODY_BYTES_MAX, Compression, Payload, is_too_large};
pub use self::source::is_webhook_source;
pub use self::source::statement::{authorize_change, run_source_statement};
pub use self::source::system::list_source_rows;
pub use self::statement::{Outcome, write_lines, write_samples};
pub use self::webhook::Webhook;

/// Registers the statements and relations of this feature.
pub fn register(registry: &mut Registry) {
    registry.add(NodeState::new(|_| Ok(metrics::Counts::default())));
    registry.add(NodeState::new(|_| Ok(watermark::Watermarks::default())));
    statement::register(registry);
    source::register(registry);
}
