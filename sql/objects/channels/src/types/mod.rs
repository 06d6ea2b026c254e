//! The types of channels. Each is one file with its options and, if it uses HTTP, its sender. Default rate limits are those
//! that vendors document.

mod dingtalk;
mod email;
mod feishu;
mod log;
mod pagerduty;
mod push;
mod slack;
mod sms;
mod teams;
mod webhook;
mod wechat;
mod wecom;
mod whatsapp;

use sightline_context::object::options::{Omitted, OptionSpec, SWITCH, Takes};
use sightline_lifecycle::kind::BASE_LEVEL;

use crate::markup::Markup;
use crate::sending::Transport;

/// In the order of the hint that lists them.
pub(crate) const TYPES: &[ChannelType] = &[
    log::TYPE,
    email::TYPE,
    webhook::TYPE,
    slack::TYPE,
    teams::TYPE,
    wecom::TYPE,
    dingtalk::TYPE,
    feishu::TYPE,
    pagerduty::TYPE,
    sms::TYPE,
    whatsapp::TYPE,
    wechat::TYPE,
    push::TYPE,
];

pub const URL: OptionSpec = ("url", Takes::Url, Omitted::Refused);
pub const AUTHORIZATION: OptionSpec = ("authorization", Takes::Secret, Omitted::Unset);
pub const EXPECT_TEXT: OptionSpec = ("expect_text", Takes::Text, Omitted::Unset);
pub(crate) const RETRY_TEXT: OptionSpec = ("retry_text", Takes::Text, Omitted::Unset);
/// The receiver ignores a repeated `Idempotency-Key`, so a campaign may repeat a message that may have arrived.
pub(crate) const IDEMPOTENT: OptionSpec = ("idempotent", SWITCH, Omitted::Is("false"));

/// What `CREATE CHANNEL … TYPE` names.
pub struct ChannelType {
    pub name: &'static str,
    pub transport: Transport,
    /// None if the channel itself is the recipient.
    pub addressing: Option<Addressing>,
    /// These override the common channel options of the same name.
    pub(crate) options: &'static [OptionSpec],
    pub(crate) feature_level: u32,
    /// The markup that the receiver interprets, given whether the message has FORMAT markdown or json.
    pub(crate) choose_markup: fn(bool) -> Option<Markup>,
}

/// How a type of channel addresses a person.
pub struct Addressing {
    /// The kinds of CONTACT of an entity that it can use, the preferred one first.
    pub contacts: &'static [&'static str],
    /// Whether a value is exactly one address, so that a column cannot add recipients.
    pub is_address: fn(&str) -> bool,
}

impl ChannelType {
    /// A type that needs no address, and whose receiver shows text as it is.
    const fn new(name: &'static str, options: &'static [OptionSpec], transport: Transport) -> ChannelType {
        ChannelType { name, transport, addressing: None, options, feature_level: BASE_LEVEL, choose_markup: |_| None }
    }

    pub fn find(name: &str) -> Option<&'static ChannelType> {
        TYPES.iter().find(|known| known.name == name)
    }
}
