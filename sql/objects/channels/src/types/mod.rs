//! The types of channels. Each is one file with its options and, if it uses HTTP, its sender. Default rate limits are those
//! that vendors document.

mod alibaba_sms;
mod apns;
mod dingtalk;
mod email;
mod fcm;
mod feishu;
pub(crate) mod function;
mod log;
mod pagerduty;
mod push;
mod slack;
mod sms;
mod teams;
mod tencent_sms;
mod webhook;
mod wechat;
mod wechat_template;
mod wecom;
mod whatsapp;
mod whatsapp_cloud;

use sightline_context::object::options::{Omitted, OptionSpec, SWITCH, Takes};
use sightline_lifecycle::kind::BASE_LEVEL;
use sightline_storage::cluster::OUTPUTS_LEVEL;

use crate::markup::Markup;
use crate::sending::Transport;
use crate::sending::vendor::Vendor;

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
    alibaba_sms::TYPE,
    tencent_sms::TYPE,
    whatsapp_cloud::TYPE,
    wechat_template::TYPE,
    fcm::TYPE,
    apns::TYPE,
    function::TYPE,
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

    const fn of_vendor(
        name: &'static str,
        options: &'static [OptionSpec],
        addressing: Addressing,
        vendor: Vendor,
    ) -> ChannelType {
        let transport = Transport::Vendor(vendor);
        ChannelType {
            addressing: Some(addressing),
            feature_level: OUTPUTS_LEVEL,
            ..ChannelType::new(name, options, transport)
        }
    }

    /// The vendor whose API a type speaks, if any.
    pub fn find_vendor(name: &str) -> Option<Vendor> {
        if let Transport::Vendor(vendor) = ChannelType::find(name)?.transport { Some(vendor) } else { None }
    }

    pub fn find(name: &str) -> Option<&'static ChannelType> {
        TYPES.iter().find(|known| known.name == name)
    }
}
