//! Firebase Cloud Messaging, by its HTTP v1 API. A service account's key signs a JWT, which Google exchanges for a
//! token (RFC 7523).

use serde::Deserialize;
use serde_json::{Value, json};
use sightline_context::object::options::{Omitted, OptionSpec, Takes};
use url::form_urlencoded::Serializer;

use super::{Addressing, ChannelType};
use crate::outbox::Failure;
use crate::secret::Endpoint;
use crate::sending::api::{Call, Network, Refusal, extend_url, parse_url};
use crate::sending::fail_permanently;
use crate::sending::gateway::is_device_id;
use crate::sending::signing::{Algorithm, sign_jwt};
use crate::sending::tokens::Token;
use crate::sending::vendor::{Draft, MAX_LENGTH, PARAMETERS, RECIPIENTS, Vendor, read_option, read_token};

pub(super) const TYPE: ChannelType = ChannelType::of_vendor(
    "fcm",
    OPTIONS,
    // `/topics/…` would be many devices.
    Addressing { contacts: &["fcm", "push"], is_address: |text| is_device_id(text) && !text.starts_with('/') },
    Vendor {
        credentials: &["service_account", "project_id"],
        fetch_token: Some(|channel, network| Box::pin(fetch_token(channel, network))),
        build_call,
        judge,
    },
);

const OPTIONS: &[OptionSpec] = &[
    ("url", Takes::Url, Omitted::Is("https://fcm.googleapis.com")),
    ("service_account", Takes::Secret, Omitted::Refused),
    ("project_id", Takes::Text, Omitted::Unset),
    PARAMETERS,
    RECIPIENTS,
    MAX_LENGTH,
];

const SCOPE: &str = "https://www.googleapis.com/auth/firebase.messaging";
/// The longest that Google accepts.
const ASSERTION_LIFETIME_S: i64 = 3600;

/// The key file that Google issues.
#[derive(Deserialize)]
struct ServiceAccount {
    project_id: String,
    client_email: String,
    private_key: String,
    private_key_id: Option<String>,
    token_uri: String,
}

fn read_account(channel: &Endpoint) -> Result<ServiceAccount, Failure> {
    // The parser's error could quote the key.
    let text = read_option(channel, "service_account").trim_start_matches('\u{feff}');
    serde_json::from_str(text).map_err(|_| {
        fail_permanently("the secret must be the whole JSON key file of a service account").blame_channel()
    })
}

async fn fetch_token(channel: &Endpoint, network: &Network<'_>) -> Result<Token, Failure> {
    let (account, now_s) = (read_account(channel)?, network.now_s());
    let url = parse_url(&account.token_uri, "the service account's token_uri")?;
    let claims = json!({
        "iss": account.client_email, "scope": SCOPE, "aud": account.token_uri,
        "iat": now_s, "exp": now_s + ASSERTION_LIFETIME_S,
    });
    let assertion = sign_jwt(Algorithm::Rs256, &account.private_key, account.private_key_id.as_deref(), &claims).await;
    let assertion = assertion
        .ok_or_else(|| fail_permanently("the service account's key is no RSA key in PKCS #8").blame_channel())?;
    let form = Serializer::new(String::new())
        .append_pair("grant_type", "urn:ietf:params:oauth:grant-type:jwt-bearer")
        .append_pair("assertion", &assertion)
        .finish();
    let call = Call::post(url, form).with_header("Content-Type", "application/x-www-form-urlencoded");
    read_token(&network.exchange.call(call).await?, false, ["error", "error_description"], &assertion)
}

fn build_call(draft: &Draft<'_>) -> Result<Call, Failure> {
    let account = read_account(draft.channel)?;
    let project = draft.channel.reveal("project_id").unwrap_or(&account.project_id);
    let parts = [("notification", draft.build_alert()), ("data", draft.content.name_parameters()?)];
    let defaults = Value::from_iter(parts.into_iter().filter(|(_, members)| !members.is_empty()));
    let message = draft.content.build_body(defaults, json!({"token": draft.to, "topic": null, "condition": null}));
    let url = extend_url(draft.channel, &["v1", "projects", project, "messages:send"])?;
    Ok(Call::post_json(url, &json!({"message": message}))
        .with_header("Authorization", format!("Bearer {}", draft.token)))
}

fn judge(status: u16, answer: &Value) -> Option<Result<(), Refusal>> {
    if status == 200 && answer["name"].is_string() {
        return Some(Ok(()));
    }
    let code = answer["error"]["details"].as_array().into_iter().flatten().find_map(|one| one["errorCode"].as_str());
    Some(Err(match (status, code) {
        (_, Some("UNREGISTERED")) => Refusal::Address,
        // Firebase lacks a key for this device's platform, or the device belongs to another project.
        (_, Some("THIRD_PARTY_AUTH_ERROR" | "APNS_AUTH_ERROR" | "SENDER_ID_MISMATCH")) => Refusal::Message,
        (401, _) => Refusal::StaleToken,
        // Without a code, these are about the project.
        (403 | 404, None) => Refusal::Channel,
        _ => return None,
    }))
}
