//! A webhook: one JSON request, in our form or in Alertmanager's.

use std::future::ready;

use serde_json::{Map, Value, json};
use sightline_context::object::options::{Omitted, OptionSpec, SWITCH, Takes};
use sightline_types::hex::encode_hex;

use super::{AUTHORIZATION, ChannelType, EXPECT_TEXT, IDEMPOTENT, RETRY_TEXT, URL};
use crate::outbox::{Delivery, Failure};
use crate::sending::chat::{SIGN_SECRET, build_json_request, sign};
use crate::sending::{HttpSender, Requests, Transport};
use crate::template::Message;

pub(super) const TYPE: ChannelType = ChannelType::new("webhook", OPTIONS, Transport::Http(SENDER));

const OPTIONS: &[OptionSpec] = &[
    URL,
    AUTHORIZATION,
    SIGN_SECRET,
    EXPECT_TEXT,
    RETRY_TEXT,
    IDEMPOTENT,
    ("payload", Takes::OneOf(&["sightline", "alertmanager"]), Omitted::Is("sightline")),
    ("stateful", SWITCH, Omitted::Is("true")),
];

const SENDER: HttpSender = HttpSender::new(|delivery, now_us| Box::pin(ready(prepare(delivery, now_us))));

fn prepare(Delivery { channel, message, .. }: &Delivery, now_us: i64) -> Result<Requests<'static>, Failure> {
    let mut request = build_json_request(message, || {
        if channel.object.says("payload", "alertmanager") {
            return build_alertmanager_payload(&channel.object.def.name, message);
        }
        let mut fields = message.fields.clone();
        (fields["subject"], fields["text"]) = (message.subject.as_str().into(), message.text.as_str().into());
        fields
    })?;
    if let Some(secret) = channel.reveal(SIGN_SECRET.0) {
        let seconds = (now_us / 1_000_000).to_string();
        let hex = encode_hex(sign(secret, &format!("{seconds}.{}", request.body)).as_ref());
        request
            .headers
            .extend([("X-Sightline-Timestamp", seconds), ("X-Sightline-Signature", format!("sha256={hex}"))]);
    }
    Ok(Requests::One(request))
}

/// What Alertmanager sends to a webhook: <https://prometheus.io/docs/alerting/latest/configuration/#webhook_config>.
fn build_alertmanager_payload(receiver: &str, Message { fields, subject, .. }: &Message) -> Value {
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
