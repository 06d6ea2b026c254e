//! CREATE CAMPAIGN and consent.
//!
//! An *enrolment* is one entity's way through a campaign's steps, a *cursor* is a step at which it stands, and an
//! *action* is a step that it has finished. Enrolments and actions are rows of hidden tables; all else is in records of
//! the campaign.
//!
//! # The life of a message
//!
//! Each step is one commit. A [`tick`] and the sender in [`delivery`] never call each other: they share only the
//! records.
//!
//! 1. A tick finds a cursor due at a SEND step. It queues the rendered message, and clears the cursor's due time, so
//!    that no other tick queues it again.
//! 2. The sender marks the message as leased, and only then sends it.
//! 3. The sender replaces the message with its outcome.
//! 4. A later tick removes the outcome. It either records the action and moves the cursor on, or makes the cursor due
//!    again for another attempt.
//!
//! # Crashes and failovers
//!
//! After steps 1 and 3 the next home simply continues. After step 2 nobody knows whether the message arrived, so it
//! becomes an `unknown` dead letter: delivery is at most once. Only on a channel that is declared idempotent is it sent
//! again, with the same id, without a request to retry it. Steps that write to the database commit with their cursor,
//! and so run exactly once.
//!
//! A restored campaign has no queue, and its original may have gone on sending. So each message that was due before the
//! restore is treated as one that may have arrived, and those who enter soon after it wait for a confirmation.
//!
//! The timers and sockets are in `server/src/jobs/campaigns.rs`.

mod batch;
mod campaign;
mod check;
pub mod clicks;
mod consent;
mod control;
pub mod delivery;
mod dry_run;
mod enrol;
pub mod erasure;
mod flow;
mod functions;
mod hold;
mod kind;
mod macros;
mod query;
mod queue;
mod rows;
mod scope;
mod state;
mod suppression;
pub mod tables;
mod test_message;
pub mod tick;
pub mod unsubscribe;
mod views;
mod window;

use sightline_context::registry::{Registry, SqlMacros};
use sightline_lifecycle::kind::register_kind;

/// Registers campaigns, their views, and the functions for consent.
pub fn register(registry: &mut Registry) {
    register_kind(registry, &kind::CampaignHandler);
    registry.add(SqlMacros { names: &[macros::HAS_CONSENT], expand: macros::expand_calls });
    registry.add(macros::DESCRIPTIONS);
    functions::register(registry);
    views::register(registry);
}
