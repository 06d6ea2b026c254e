//! Notifications that are one HTTP request: webhooks and chat bots. A template of FORMAT json is the body, byte for byte.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use reqwest::RequestBuilder;
use ring::hmac;
use serde::de::IgnoredAny;
use serde_json::{Map, Value, json};
use sightline_sql::watch::outbox::{Delivery, Failure};
use sightline_sql::watch::secret::Endpoint;
use sightline_sql::watch::template::Message;
use sightline_types::hex::encode_hex;

use super::chat::Chat;
use super::shorten::shorten;
use super::{Outbound, permanent};

/// Returns the HTTP status.
pub(super) async fn send(outbound: &Outbound, delivery: &Delivery, now_us: i64) -> Result<u16, Failure> {
    let (channel, chat) = (&delivery.channel, Chat::of(&delivery.channel));
    let limits = chat.clone();
    let message = shorten(delivery, move |message| limits.as_ref().is_none_or(|chat| chat.fits(message))).await?;
    let body = match chat {
        _ if message.format == "json" => {
            serde_json::from_str::<IgnoredAny>(&message.body).map_err(|e| {
                permanent(format!(
                    "the template makes no JSON: {e}; values are quoted for you, so put no quotes around them"
                ))
            })?;
            message.body.clone()
        }
        Some(chat) => chat.build_payload(&message).to_string(),
        None if channel.object.says("payload", "alertmanager") => {
            alertmanager(&channel.object.def.name, &message).to_string()
        }
        None => {
            let mut fields = message.fields.clone();
            (fields["subject"], fields["text"]) = (message.subject.as_str().into(), message.text.as_str().into());
            fields.to_string()
        }
    };
    let build = |request: RequestBuilder| {
        let request = request.header("Content-Type", "application/json").header("Idempotency-Key", &message.id);
        signed(request, channel, body, now_us)
    };
    outbound.post(channel, now_us, build).await
}

/// What Alertmanager sends to a webhook: <https://prometheus.io/docs/alerting/latest/configuration/#webhook_config>.
fn alertmanager(receiver: &str, Message { fields, subject, .. }: &Message) -> Value {
    let texts = |objects: &[&Value]| {
        let all = objects.iter().filter_map(|object| object.as_object()).flatten();
        all.map(|(name, value)| (name.clone(), value.as_str().map_or_else(|| value.to_string(), str::to_string).into()))
            .collect::<Map<_, _>>()
    };
    let (name, status) = (json!({"alertname": fields["alert"]}), &fields["state"]);
    let (group, annotations) =
        (texts(&[&name, &fields["group"]]), json!(texts(&[&json!({"summary": subject}), &fields["annotations"]])));
    let ends_at = fields["at"].as_str().filter(|_| status == "resolved").unwrap_or("0001-01-01T00:00:00Z");
    let alerts = fields["instances"].as_array().into_iter().flatten().map(|instance| {
        // Receivers identify an alert by its labels: the end of "no data" must not close the instance that fires.
        let fingerprint = instance["fingerprint"].as_str().unwrap_or_default();
        let health = ["nodata", "error"].into_iter().find(|cause| fingerprint.starts_with(cause)).map(|cause| json!({"health": cause}));
        json!({
            "status": status,
            "labels": texts(&[&instance["labels"], &name, &json!({"severity": instance["severity"]}), &health.unwrap_or_default()]),
            "annotations": texts(&[&instance["values"], &annotations]),
            "startsAt": instance["since"],
            "endsAt": ends_at,
            "generatorURL": "",
            "fingerprint": instance["fingerprint"],
        })
    });
    json!({
        "version": "4", "status": status, "receiver": receiver, "externalURL": "", "truncatedAlerts": 0,
        "groupKey": json!(group).to_string(), "groupLabels": group, "commonLabels": group, "commonAnnotations": annotations,
        "alerts": alerts.collect::<Vec<_>>(),
    })
}

/// The request with its body. A signature holds the time, so each attempt has a new one.
fn signed(mut request: RequestBuilder, channel: &Endpoint, mut body: String, now_us: i64) -> RequestBuilder {
    let sign = |key: &str, text: &str| hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key.as_bytes()), text.as_bytes());
    let (seconds, milliseconds) = ((now_us / 1_000_000).to_string(), (now_us / 1000).to_string());
    match (channel.object.of_type(), channel.reveal("sign_secret")) {
        (_, None) => {}
        ("dingtalk", Some(secret)) => {
            let signature = STANDARD.encode(sign(secret, &format!("{milliseconds}\n{secret}")));
            request = request.query(&[("timestamp", milliseconds), ("sign", signature)]);
        }
        // Feishu has the text for the key, and signs nothing.
        ("feishu", Some(secret)) if body.trim_end().ends_with('}') => {
            let signature = STANDARD.encode(sign(&format!("{seconds}\n{secret}"), ""));
            let members = body.trim_end()[..body.trim_end().len() - 1].trim_end();
            let comma = if members.ends_with('{') { "" } else { "," };
            body = format!("{members}{comma}\"timestamp\":\"{seconds}\",\"sign\":\"{signature}\"}}");
        }
        (_, Some(secret)) => {
            let hex = encode_hex(sign(secret, &format!("{seconds}.{body}")).as_ref());
            request = request
                .header("X-Sightline-Timestamp", seconds)
                .header("X-Sightline-Signature", format!("sha256={hex}"));
        }
    }
    request.body(body)
}
