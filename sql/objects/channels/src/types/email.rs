//! Email. The SMTP client is in `server/src/outbound`.

use sightline_context::object::mailbox::parse_mailboxes;
use sightline_context::object::options::{Omitted, OptionSpec, PORT, SWITCH, Takes};

use super::{Addressing, ChannelType};
use crate::markup::Markup;
use crate::sending::Transport;

pub(super) const TYPE: ChannelType = ChannelType {
    addressing: Some(Addressing {
        contacts: &["email"],
        is_address: |text| parse_mailboxes(text).is_some_and(|all| all.len() == 1),
    }),
    choose_markup: |is_markdown| is_markdown.then_some(Markup::Mail),
    ..ChannelType::new("email", OPTIONS, Transport::Smtp)
};

const OPTIONS: &[OptionSpec] = &[
    ("host", Takes::Text, Omitted::Refused),
    ("port", PORT, Omitted::Unset),
    ("tls", Takes::OneOf(&["starttls", "implicit", "none"]), Omitted::Is("starttls")),
    ("username", Takes::Text, Omitted::Unset),
    ("password", Takes::Secret, Omitted::Unset),
    ("helo", Takes::HostName, Omitted::Unset),
    ("sender", Takes::Address, Omitted::Refused),
    ("reply_to", Takes::Address, Omitted::Unset),
    ("dkim_key", Takes::Secret, Omitted::Unset),
    ("dkim_selector", Takes::HostName, Omitted::Unset),
    ("dkim_domain", Takes::HostName, Omitted::Unset),
    (crate::subscribers::DOMAINS, Takes::Text, Omitted::Unset),
    ("recipients", Takes::Addresses, Omitted::Unset),
    ("charts", SWITCH, Omitted::Is("true")),
];
