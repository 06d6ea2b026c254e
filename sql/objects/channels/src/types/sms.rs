//! Text messages through an HTTP gateway.

use super::{Addressing, ChannelType};
use crate::sending::{Transport, gateway};

pub(super) const TYPE: ChannelType = ChannelType {
    addressing: Some(Addressing { contacts: &["sms", "phone", "mobile"], is_address: gateway::is_phone_number }),
    ..ChannelType::new("sms", gateway::PHONE_OPTIONS, Transport::Http(gateway::SENDER))
};
