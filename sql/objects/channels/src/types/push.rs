//! Push notifications through an HTTP gateway.

use sightline_context::object::options::OptionSpec;
use sightline_storage::cluster::GATEWAYS_LEVEL;

use super::{Addressing, ChannelType};
use crate::sending::{Transport, gateway};

pub(super) const TYPE: ChannelType = ChannelType {
    addressing: Some(Addressing { contacts: &["push"], is_address: gateway::is_device_id }),
    // An older node would send the body of a webhook.
    feature_level: GATEWAYS_LEVEL,
    ..ChannelType::new("push", OPTIONS, Transport::Http(gateway::SENDER))
};

/// The default request is ntfy's. Like Apple's and Google's services, it accepts about 4 kB.
const OPTIONS: &[OptionSpec] = &gateway::list_options(
    "1200",
    r#"{"topic": {{ to | tojson }}, "title": {{ subject | tojson }}, "message": {{ body | tojson }}}"#,
);
