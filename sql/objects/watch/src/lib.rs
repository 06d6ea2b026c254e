//! The released paths of `sightline-watch`, whose code is now in the other crates of this folder. No crate of ours depends on it.

mod replaced;

pub use sightline_alerts::{reset_tenants, samples};
pub use sightline_channels::{attachment, secret, template};
pub use sightline_lifecycle::{trigger, work};
pub use sightline_segments::segment_bitmap;

use sightline_context::registry::Registry;

/// Registers what all objects share, and the kinds that have no other feature: alerts, channels, segments, charts and their kin.
pub fn register(registry: &mut Registry) {
    sightline_lifecycle::register(registry);
    sightline_channels::register(registry);
    sightline_alerts::register(registry);
    sightline_segments::register(registry);
    sightline_dashboards::register(registry);
}

pub mod alert {
    pub use sightline_alerts::alert::{Fields, erasure, machine};
}

pub mod campaign {
    pub use sightline_campaigns::tables::{ACTIONS, ENROLMENTS};
    pub use sightline_channels::channel::check_recipients;
    pub use sightline_lifecycle::hidden_table::HiddenTable;
    pub use sightline_lifecycle::statement::{ExecuteOptions, show_definition};
    pub use sightline_segments::entity::CONSENT_LOG;
    pub use sightline_segments::version::read_segment_version;

    pub use crate::replaced::{CampaignRunner, DryRun};
}

pub mod model {
    pub use sightline_models::stored::{ModelColumn, ModelState, Signature, TrainedModel, ValueKind, read_parameters};

    pub use crate::replaced::ModelTrainer;
}

pub mod outbox {
    pub use sightline_channels::outbox::{
        Delivery, Failure, Next, Outcome, RecentSends, Recipients, files, load_recent_sends, next_delivery,
        record_delivery, update_channel_status,
    };
    pub use sightline_lifecycle::record::try_ops;
}

pub mod rule {
    pub use sightline_rules::OPTION;

    pub use crate::replaced::RuleCompiler;
}

pub mod runner {
    pub use sightline_lifecycle::runner::{
        Cleanup, Followed, Minute, Progress, Task, describe_state, find_lag, follow_source, prepare_cleanup, read_lag,
        show_trigger,
    };

    pub use crate::replaced::{AfterDefine, BeforeDefine, Check, ErasedRows, FindErased, ObjectRunner, Run};
}
