//! PagerDuty's Events API v2: one event for each instance, which triggers or resolves that instance's alert.

use serde_json::{Value, json};
use sightline_context::object::options::{Omitted, OptionSpec, SWITCH, Takes};
use sightline_types::hex::encode_hex;

use super::ChannelType;
use crate::outbox::Delivery;
use crate::sending::{HttpSender, Request, Requests, Transport, cut};
use crate::template::Message;

const SUMMARY_BYTES_MAX: usize = 1024;
/// An event is limited to 512 KB.
const DETAIL_BYTES_MAX: usize = 30_000;

pub(super) const TYPE: ChannelType = ChannelType::new("pagerduty", OPTIONS, Transport::Http(SENDER));

const OPTIONS: &[OptionSpec] = &[
    ("routing_key", Takes::Secret, Omitted::Refused),
    ("url", Takes::Url, Omitted::Is("https://events.pagerduty.com/v2/enqueue")),
    ("stateful", SWITCH, Omitted::Is("true")),
    ("rate_limit", Takes::Rate, Omitted::Is("120/min")),
];

const SENDER: HttpSender = HttpSender::new(|delivery, _| Box::pin(std::future::ready(Ok(prepare(delivery)))));

fn prepare(Delivery { channel, message, .. }: &Delivery) -> Requests<'_> {
    // EXECUTE CHANNEL has no instances.
    let test = || vec![json!({"episode_id": message.id, "severity": "info"})];
    let instances = message.fields["instances"].as_array().filter(|all| !all.is_empty()).cloned().unwrap_or_else(test);
    let keys = instances.iter().map(|instance| build_dedup_key(message, instance)).collect::<Vec<_>>();
    let recipients = keys.clone();
    let build = move |n: usize| {
        let mut event =
            json!({"routing_key": channel.reveal("routing_key"), "dedup_key": keys[n], "event_action": "resolve"});
        if message.fields["state"] != "resolved" {
            (event["event_action"], event["client"]) = ("trigger".into(), "Sightline".into());
            event["payload"] = build_payload(message, &instances[n]);
        }
        Request::of_json(event.to_string())
    };
    Requests::Each { recipients, build: Box::new(build) }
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
