//! PagerDuty's Events API v2: one event for each instance, which triggers or resolves that instance's alert.

use serde_json::{Value, json};
use sightline_sql::watch::outbox::{Delivery, Failure};
use sightline_sql::watch::template::Message;
use sightline_types::hex::encode_hex;

use super::{Outbound, cut};

const SUMMARY_BYTES_MAX: usize = 1024;
/// An event may have 512 KB.
const DETAIL_BYTES_MAX: usize = 30_000;

pub(super) async fn send(outbound: &Outbound, delivery: &Delivery, now_us: i64) -> Result<Option<u16>, Failure> {
    let message = &delivery.message;
    // EXECUTE CHANNEL has no instances.
    let test = [json!({"episode_id": message.id, "severity": "info"})];
    let instances =
        message.fields["instances"].as_array().filter(|all| !all.is_empty()).map_or(&test[..], Vec::as_slice);
    let keys = instances.iter().map(|instance| build_dedup_key(message, instance)).collect::<Vec<_>>();
    let build = |n: usize, request: reqwest::RequestBuilder| {
        let mut event = json!({"routing_key": delivery.channel.reveal("routing_key"), "dedup_key": keys[n], "event_action": "resolve"});
        if message.fields["state"] != "resolved" {
            (event["event_action"], event["client"]) = ("trigger".into(), "Sightline".into());
            event["payload"] = build_payload(message, &instances[n]);
        }
        request.header("Content-Type", "application/json").body(event.to_string())
    };
    outbound.post_each(delivery, now_us, &keys, build).await
}

/// The same for all events of an episode. A new name or new labels make a new incident, since the old one is closed then.
fn build_dedup_key(message: &Message, instance: &Value) -> String {
    let identity =
        json!([message.fields["database"], message.fields["alert"], instance["episode_id"], instance["labels"]]);
    encode_hex(&ring::digest::digest(&ring::digest::SHA256, identity.to_string().as_bytes()).as_ref()[..16])
}

fn build_payload(message: &Message, instance: &Value) -> Value {
    let fields = &message.fields;
    let pair = |(name, value): (&String, &Value)| {
        format!("{name}={}", value.as_str().map_or_else(|| value.to_string(), str::to_string))
    };
    let labels = instance["labels"].as_object().into_iter().flatten().map(pair).collect::<Vec<_>>().join(", ");
    let about = fields["message"].as_str().unwrap_or(&labels);
    let summary = if about.is_empty() { message.subject.clone() } else { format!("{}: {about}", message.subject) };
    let bounded = |value: &Value| match value.to_string() {
        text if text.len() > DETAIL_BYTES_MAX => cut(&text, DETAIL_BYTES_MAX).into(),
        _ => value.clone(),
    };
    json!({
        "summary": cut(&summary, SUMMARY_BYTES_MAX),
        "source": fields["database"],
        "class": fields["alert"],
        "severity": if instance["severity"] == "p0" { "critical" } else { instance["severity"].as_str().unwrap_or("warning") },
        "timestamp": fields["at"],
        "custom_details": {
            "labels": bounded(&instance["labels"]),
            "values": bounded(&instance["values"]),
            "annotations": bounded(&fields["annotations"]),
            "text": cut(&message.text, DETAIL_BYTES_MAX),
        },
    })
}
