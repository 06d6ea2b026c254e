//! Channels, templates, secrets and deliveries: everything needed to send notifications.
//!
//! A transaction queues a notification in a channel's [`outbox`]. When it is due, a [`template`] renders it, and the
//! channel's type (one file of [`types`]) turns it into requests and classifies the responses. This crate opens no
//! socket: `server/src/outbound` sends the requests.

pub mod address;
pub mod attachment;
pub mod channel;
pub mod hyperlinks;
pub mod links;
mod markdown;
mod markup;
pub mod outbox;
pub mod secret;
pub mod sending;
pub mod subscribers;
mod system;
pub mod template;
pub mod types;

use sightline_context::registry::{Registry, TemplateCheck};
use sightline_lifecycle::kind::register_kind;

/// Registers channels, templates, secrets and deliveries, and their relations.
pub fn register(registry: &mut Registry) {
    register_kind(registry, &channel::ChannelHandler);
    register_kind(registry, &template::kind::TemplateHandler);
    register_kind(registry, &secret::kind::SecretHandler);
    register_kind(registry, &subscribers::kind::DeliveryHandler);
    registry.add(subscribers::system::RELATION);
    registry.add(TemplateCheck(template::check));
    system::RELATIONS.iter().for_each(|relation| registry.add(*relation));
}
