//! The Apple Push Notification service. Its token is a JWT that the sender signs itself.

use serde_json::{Value, json};
use sightline_context::object::options::{Omitted, OptionSpec, Takes};
use sightline_types::secret::Secret;

use super::{Addressing, ChannelType};
use crate::outbox::Failure;
use crate::secret::Endpoint;
use crate::sending::api::{Call, Network, Refusal, extend_url};
use crate::sending::fail_permanently;
use crate::sending::signing::{Algorithm, hash, sign_jwt};
use crate::sending::tokens::Token;
use crate::sending::vendor::{Draft, MAX_LENGTH, PARAMETERS, RECIPIENTS, Vendor, fail_format, read_option};

pub(super) const TYPE: ChannelType = ChannelType::of_vendor(
    "apns",
    OPTIONS,
    Addressing { contacts: &["apns", "push"], is_address },
    Vendor {
        credentials: &["team_id", "key_id", "private_key"],
        fetch_token: Some(|channel, network| Box::pin(sign_token(channel, network))),
        build_call,
        judge,
    },
);

const OPTIONS: &[OptionSpec] = &[
    ("url", Takes::Url, Omitted::Is("https://api.push.apple.com")),
    ("team_id", Takes::Text, Omitted::Refused),
    ("key_id", Takes::Text, Omitted::Refused),
    ("private_key", Takes::Secret, Omitted::Refused),
    ("topic", Takes::Text, Omitted::Refused),
    PARAMETERS,
    RECIPIENTS,
    MAX_LENGTH,
];

/// Apple refuses a token after an hour, and a new one within 20 minutes of the last.
const TOKEN_LIFETIME_S: i64 = 50 * 60;
const DEVICE_TOKEN_BYTES_MAX: usize = 512;

fn is_address(text: &str) -> bool {
    (1..=DEVICE_TOKEN_BYTES_MAX).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

async fn sign_token(channel: &Endpoint, network: &Network<'_>) -> Result<Token, Failure> {
    let claims = json!({"iss": read_option(channel, "team_id"), "iat": network.now_s()});
    let (key, key_id) = (read_option(channel, "private_key"), read_option(channel, "key_id"));
    match sign_jwt(Algorithm::Es256, key, Some(key_id), &claims).await {
        Some(text) => Ok(Token { text: Secret::new(text), lifetime_s: TOKEN_LIFETIME_S }),
        None => Err(fail_permanently("private_key must be the text of the .p8 file from Apple").blame_channel()),
    }
}

fn build_call(draft: &Draft<'_>) -> Result<Call, Failure> {
    let mut defaults = match &draft.content.parameters {
        Value::Null => json!({}),
        Value::Object(_) => draft.content.parameters.clone(),
        _ => return Err(fail_format("the parameters must be a JSON object")),
    };
    let alert = draft.build_alert();
    defaults["aps"] = if alert.is_empty() { json!({}) } else { json!({"alert": alert}) };
    let body = draft.content.build_body(defaults, json!({}));
    let is_shown = ["alert", "badge", "sound"].iter().any(|name| !body["aps"][name].is_null());
    let is_background = !is_shown && body["aps"]["content-available"] == 1;
    let id = hash(&draft.compute_id());
    let call = Call::post_json(extend_url(draft.channel, &["3", "device", draft.to])?, &body)
        .with_header("authorization", format!("bearer {}", draft.token))
        .with_header("apns-topic", draft.option("topic"))
        .with_header("apns-push-type", if is_background { "background" } else { "alert" })
        .with_header("apns-priority", if is_background { "5" } else { "10" })
        .with_header("apns-id", [&id[..8], &id[8..12], &id[12..16], &id[16..20], &id[20..32]].join("-"));
    // Apple ties a connection to the first token that it sees there.
    Ok(Call { connection: Some(draft.key.to_string()), ..call })
}

fn judge(status: u16, answer: &Value) -> Option<Result<(), Refusal>> {
    Some(Err(match (status, answer["reason"].as_str().unwrap_or_default()) {
        (200, _) => return Some(Ok(())),
        (410, "Unregistered" | "ExpiredToken") => Refusal::Address,
        (_, "ExpiredProviderToken") => Refusal::StaleToken,
        (_, "IdleTimeout") => Refusal::Busy,
        (403 | 404, _) | (_, "BadTopic" | "MissingTopic" | "TopicDisallowed") => Refusal::Channel,
        // BadDeviceToken fails only the message: a good token gets it too, in the wrong environment.
        _ => return None,
    }))
}
