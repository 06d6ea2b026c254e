//! CREATE CAMPAIGN and consent.
//!
//! Enrolments and finished actions are rows of hidden tables. A [`tick`] advances a batch of enrolments in one transaction, and
//! queues their messages as records of the campaign. [`delivery`] marks a message as leased before it is sent, and replaces it
//! with its outcome afterwards, which a later tick reads. So a message exists once, and one whose sender died is recognised.
//!
//! The timers and sockets are in `server/src/jobs/campaigns.rs`.

#![recursion_limit = "256"]

mod batch;
mod campaign;
mod check;
mod consent;
mod control;
pub mod delivery;
mod dry_run;
mod enrol;
pub mod erasure;
mod flow;
mod functions;
mod macros;
mod query;
mod queue;
mod rows;
mod scope;
mod state;
pub mod tick;
pub mod unsubscribe;
mod views;
mod window;

use sightline_context::registry::{Registry, SqlMacros};
use sightline_watch::campaign::CampaignRunner;

/// Registers the runner of campaigns, their views, and the functions for consent.
pub fn register(registry: &mut Registry) {
    registry.add(CampaignRunner {
        check: check::check_definition,
        prepare: control::prepare_campaign,
        start_run: control::start_run,
        execute: control::execute_options,
        dry_run: |session, campaign, limit| Box::pin(dry_run::simulate_campaign(session, campaign, limit)),
        export_state: control::export_state,
        import_state: control::import_state,
    });
    registry.add(SqlMacros { names: &[macros::HAS_CONSENT], expand: macros::expand_calls });
    registry.add(macros::DESCRIPTIONS);
    functions::register(registry);
    views::register(registry);
}
