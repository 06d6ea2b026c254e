//! Notifications by HTTP: webhooks, the robots of chats, and gateways of SMS and WhatsApp. Each type has its body, its signature, and its
//! own way to say no with a status of 200. A template of FORMAT json is the body as it is.

use std::sync::atomic::{AtomicUsize, Ordering};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use reqwest::{Method, RequestBuilder};
use ring::hmac;
use serde_json::{Map, Value, json};
use sightline_sql::watch::outbox::Failure;
use sightline_sql::watch::secret::Endpoint;
use sightline_sql::watch::template::{Message, render};

use super::{Outbound, body, cut, http_failure, items, permanent};

/// Codes by which robots say that they are busy or asked too often; any other will come again.
const PASSING: [(&str, &[i64]); 3] =
    [("wecom", &[-1, 45_009, 45_033]), ("dingtalk", &[-1, 130_101, 410_100, 660_026]), ("feishu", &[11_232, 11_233])];
/// WeCom takes so many bytes of text, and twice as many of markdown; the other chats take some 20 KB a request.
const WECOM_BYTES_MAX: usize = 2048;
const CHAT_BYTES_MAX: usize = 16_000;

/// Answers the status of HTTP.
pub(super) async fn send(
    outbound: &Outbound,
    channel: &Endpoint,
    message: &Message,
    reached: &AtomicUsize,
    now_us: i64,
) -> Result<Option<u16>, Failure> {
    let kind = channel.object.of_type();
    let Some(template) = channel.reveal("request") else {
        let request = outbound
            .request(Method::POST, channel)
            .await?
            .header("Content-Type", "application/json")
            .header("Idempotency-Key", &message.id);
        return post(kind, signed(request, channel, payload(channel, message)?, now_us)).await.map(Some);
    };
    // A number that is refused does not keep the others from being told.
    let mut outcome = Ok(None);
    for (place, to) in items(channel, "recipients").into_iter().enumerate().skip(reached.load(Ordering::Relaxed)) {
        let mut fields = message.fields.clone();
        (fields["to"], fields["subject"], fields["text"]) =
            (to.into(), message.subject.as_str().into(), whole(message).into());
        let request = outbound
            .request(Method::POST, channel)
            .await?
            .header("Content-Type", channel.reveal("content_type").unwrap_or_default())
            .header("Idempotency-Key", format!("{}-{place}", message.id))
            .body(render(template, "text", &fields).map_err(permanent)?);
        match post(kind, request).await {
            Err(failure) if !failure.permanent => {
                return Err(Failure { unsure: failure.unsure || place > 0, ..failure });
            }
            posted => outcome = outcome.and(posted.map(Some)),
        }
        reached.store(place + 1, Ordering::Relaxed);
    }
    outcome
}

fn whole(message: &Message) -> String {
    format!("{}\n\n{}", message.subject, message.text).trim().to_string()
}

fn payload(channel: &Endpoint, message: &Message) -> Result<Value, Failure> {
    if message.format == "json" {
        return serde_json::from_str(&message.body).map_err(|e| permanent(format!("the template makes no JSON: {e}")));
    }
    let (text, markdown, mobiles) =
        (cut(&whole(message), CHAT_BYTES_MAX), message.format == "markdown", items(channel, "mentioned_mobiles"));
    Ok(match channel.object.of_type() {
        // Or a value of a row could call `<!channel>`.
        "slack" if !markdown => json!({"text": text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")}),
        "slack" => json!({"text": text}),
        "teams" => {
            let card = json!({"type": "AdaptiveCard", "version": "1.4", "body": [{"type": "TextBlock", "text": text, "wrap": true}]});
            json!({"type": "message", "attachments": [{"contentType": "application/vnd.microsoft.card.adaptive", "content": card}]})
        }
        // Its markdown cannot mention by number.
        "wecom" if markdown && mobiles.is_empty() => {
            json!({"msgtype": "markdown", "markdown": {"content": cut(&text, 2 * WECOM_BYTES_MAX)}})
        }
        "wecom" => {
            json!({"msgtype": "text", "text": {"content": cut(&text, WECOM_BYTES_MAX), "mentioned_mobile_list": mobiles}})
        }
        "dingtalk" if markdown => {
            let text = mobiles.iter().fold(text, |text, mobile| format!("{text} @{mobile}"));
            json!({"msgtype": "markdown", "markdown": {"title": message.subject, "text": text}, "at": {"atMobiles": mobiles}})
        }
        "dingtalk" => json!({"msgtype": "text", "text": {"content": text}, "at": {"atMobiles": mobiles}}),
        "feishu" if markdown => {
            json!({"msg_type": "interactive", "card": {"elements": [{"tag": "markdown", "content": text}]}})
        }
        "feishu" => json!({"msg_type": "text", "content": {"text": text}}),
        _ if channel.object.says("payload", "alertmanager") => alertmanager(&channel.object.def.name, message),
        _ => {
            let mut fields = message.fields.clone();
            (fields["subject"], fields["text"]) = (message.subject.as_str().into(), message.text.as_str().into());
            fields
        }
    })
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
        json!({
            "status": status,
            "labels": texts(&[&instance["labels"], &name, &json!({"severity": instance["severity"]})]),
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
fn signed(mut request: RequestBuilder, channel: &Endpoint, mut payload: Value, now_us: i64) -> RequestBuilder {
    let sign = |key: &str, text: &str| hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key.as_bytes()), text.as_bytes());
    let (seconds, milliseconds) = ((now_us / 1_000_000).to_string(), (now_us / 1000).to_string());
    match (channel.object.of_type(), channel.reveal("sign_secret")) {
        (_, None) => {}
        ("dingtalk", Some(secret)) => {
            let signature = STANDARD.encode(sign(secret, &format!("{milliseconds}\n{secret}")));
            request = request.query(&[("timestamp", milliseconds), ("sign", signature)]);
        }
        // Feishu has the text for the key, and signs nothing.
        ("feishu", Some(secret)) if payload.is_object() => {
            payload["sign"] = STANDARD.encode(sign(&format!("{seconds}\n{secret}"), "")).into();
            payload["timestamp"] = seconds.into();
        }
        (_, Some(secret)) => {
            let hex = sign(secret, &format!("{seconds}.{payload}"))
                .as_ref()
                .iter()
                .map(|byte| format!("{byte:02x}"))
                .collect::<String>();
            request = request
                .header("X-Sightline-Timestamp", seconds)
                .header("X-Sightline-Signature", format!("sha256={hex}"));
        }
    }
    request.body(payload.to_string())
}

async fn post(kind: &str, request: RequestBuilder) -> Result<u16, Failure> {
    let response = request.send().await.map_err(http_failure)?;
    let seconds = response.headers().get("Retry-After").and_then(|value| value.to_str().ok()?.parse::<u32>().ok());
    let (status, said) = (response.status().as_u16(), body(response).await?);
    let permanent = match (status, PASSING.iter().find(|(robot, _)| *robot == kind)) {
        (200..300, Some((_, passing))) => {
            let answer: Value = serde_json::from_str(&said).unwrap_or_default();
            match ["errcode", "code", "StatusCode"].iter().find_map(|name| answer[name].as_i64()) {
                Some(0) => return Ok(status),
                code => code.is_some_and(|code| !passing.contains(&code)),
            }
        }
        (200..300, None)
            if kind == "slack" && said.trim() != "ok" && !said.replace(' ', "").contains("\"ok\":true") =>
        {
            true
        }
        (200..300, None) if kind == "teams" && said.contains("HTTP error 429") => false,
        (200..300, None) => return Ok(status),
        (408 | 425 | 429 | 500.., _) => false,
        _ => true,
    };
    let said = if (300..400).contains(&status) { "redirects are not followed" } else { &said };
    let retry_after_us = seconds.map(|seconds| i64::from(seconds) * 1_000_000);
    // A gateway may have passed it on before it gave up.
    Err(Failure {
        error: format!("HTTP {status}: {said}"),
        status: Some(status),
        permanent,
        unsure: matches!(status, 502 | 504),
        retry_after_us,
    })
}
