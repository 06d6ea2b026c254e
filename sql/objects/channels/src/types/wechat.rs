//! The customer service messages of a WeChat Official Account.

use sightline_context::object::options::OptionSpec;
use sightline_storage::cluster::GATEWAYS_LEVEL;

use super::{Addressing, ChannelType};
use crate::sending::{HttpSender, Transport, Verdict, gateway};

pub(super) const TYPE: ChannelType = ChannelType {
    addressing: Some(Addressing { contacts: &["wechat", "openid"], is_address: gateway::is_device_id }),
    // An older node would send the body of a webhook.
    feature_level: GATEWAYS_LEVEL,
    ..ChannelType::new("wechat", OPTIONS, Transport::Http(HttpSender { read_body, ..gateway::SENDER }))
};

/// A message is limited to 2,048 bytes, and a Chinese character takes three.
const OPTIONS: &[OptionSpec] = &gateway::list_options(
    "680",
    r#"{"touser": {{ to | tojson }}, "msgtype": "text", "text": {"content": {{ text | tojson }}}}"#,
);

/// WeChat's codes for overload, rate limiting, and a replaced or expired access token.
const TRANSIENT_CODES: [i64; 6] = [-1, 45_009, 45_011, 40_001, 40_014, 42_001];

fn read_body(by_status: Verdict, body: &str) -> Option<Verdict> {
    find_rejection(body).or_else(|| gateway::find_rejection(body)).filter(|_| by_status == Verdict::Delivered)
}

fn find_rejection(body: &str) -> Option<Verdict> {
    let code = serde_json::from_str::<serde_json::Value>(body).ok()?["errcode"].as_i64().filter(|code| *code != 0)?;
    Some(if TRANSIENT_CODES.contains(&code) { Verdict::Retry } else { Verdict::Rejected })
}
