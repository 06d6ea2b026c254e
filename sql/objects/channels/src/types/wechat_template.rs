//! The template messages of a WeChat Service Account, which reach its followers at any time.

use serde_json::{Map, Value, json};
use sightline_context::object::options::{Omitted, OptionSpec, Takes};

use super::{Addressing, ChannelType, IDEMPOTENT};
use crate::outbox::Failure;
use crate::secret::Endpoint;
use crate::sending::api::{Call, Network, Refusal, extend_url};
use crate::sending::gateway::is_device_id;
use crate::sending::tokens::Token;
use crate::sending::vendor::{Draft, MAX_LENGTH, PARAMETERS, RECIPIENTS, TEMPLATE_ID, Vendor, read_option, read_token};

pub(super) const TYPE: ChannelType = ChannelType::of_vendor(
    "wechat_template",
    OPTIONS,
    Addressing { contacts: &["wechat", "openid"], is_address: is_device_id },
    Vendor {
        credentials: &["app_id", "app_secret"],
        fetch_token: Some(|channel, network| Box::pin(fetch_token(channel, network))),
        build_call,
        judge,
    },
);

const OPTIONS: &[OptionSpec] = &[
    ("url", Takes::Url, Omitted::Is("https://api.weixin.qq.com")),
    ("app_id", Takes::Text, Omitted::Refused),
    ("app_secret", Takes::Secret, Omitted::Refused),
    TEMPLATE_ID,
    PARAMETERS,
    RECIPIENTS,
    MAX_LENGTH,
    IDEMPOTENT,
];

/// Asks for the stable token. Each request for the other kind would revoke the token of the account's other users.
async fn fetch_token(channel: &Endpoint, network: &Network<'_>) -> Result<Token, Failure> {
    let (id, secret) = (read_option(channel, "app_id"), read_option(channel, "app_secret"));
    let body = json!({"grant_type": "client_credential", "appid": id, "secret": secret});
    let reply =
        network.exchange.call(Call::post_json(extend_url(channel, &["cgi-bin", "stable_token"])?, &body)).await?;
    let is_busy = matches!(reply.parse()["errcode"].as_i64(), Some(-1 | 45_009 | 45_011));
    read_token(&reply, is_busy, ["errcode", "errmsg"], secret)
}

fn build_call(draft: &Draft<'_>) -> Result<Call, Failure> {
    let mut url = extend_url(draft.channel, &["cgi-bin", "message", "template", "send"])?;
    url.query_pairs_mut().append_pair("access_token", draft.token);
    let data = draft.content.name_parameters()?.into_iter().map(|(name, value)| (name, json!({"value": value})));
    let body = draft.content.build_body(
        json!({"template_id": draft.content.template_id, "data": Map::from_iter(data)}),
        json!({"touser": draft.to, "client_msg_id": draft.compute_id()}),
    );
    Ok(Call::post_json(url, &body))
}

fn judge(_: u16, answer: &Value) -> Option<Result<(), Refusal>> {
    Some(Err(match answer["errcode"].as_i64()? {
        0 => return Some(Ok(())),
        -1 | 45_011 => Refusal::Busy,
        // The daily quota.
        45_009 => Refusal::Suspended,
        40_001 | 40_014 | 42_001 => Refusal::StaleToken,
        40_036 | 40_037 => Refusal::Template,
        // A wrong AppID or secret, an address outside the IP whitelist, or an account that may not use this API.
        40_013 | 40_125 | 40_164 | 48_001 | 48_004 | 50_001 | 50_002 => Refusal::Channel,
        // Among them 43004: the recipient does not follow the account, but may again.
        _ => Refusal::Message,
    }))
}
