//! Messages through an HTTP gateway: one request for each recipient, from the template in the option `request`.

use std::collections::HashSet;
use std::sync::atomic::Ordering;

use serde_json::Value;
use sightline_context::object::options::{Omitted, OptionSpec, Takes};

use super::shorten::shorten;
use super::{HttpSender, Request, Requests, Verdict, fail_permanently, join_subject, list_items, report_panic};
use crate::outbox::{Delivery, Failure};
use crate::template::render;
use crate::types::{AUTHORIZATION, EXPECT_TEXT, IDEMPOTENT, RETRY_TEXT, URL};

/// Substrings of the codes by which SMS gateways report overload or rate limiting.
const TRANSIENT_GATEWAY_CODES: [&str; 5] =
    ["LIMIT_CONTROL", "Throttling", "LimitExceeded", "SYSTEM_ERROR", "InternalError"];
/// WhatsApp's codes for rate limits and outages. Some come with status 400.
pub(crate) const WHATSAPP_BUSY_CODES: [i64; 6] = [80_007, 130_429, 131_016, 131_056, 131_057, 133_004];
const PHONE_NUMBER_BYTES_MAX: usize = 64;
/// For an OpenID, a topic or the token of a device.
const DEVICE_ID_BYTES_MAX: usize = 1024;

/// The options of a gateway for phone numbers.
pub(crate) const PHONE_OPTIONS: &[OptionSpec] =
    &list_options("1600", r#"{"to": {{ to | tojson }}, "text": {{ text | tojson }}}"#);

pub(crate) const SENDER: HttpSender =
    HttpSender { read_body, ..HttpSender::new(|delivery, _| Box::pin(prepare(delivery))) };

/// The options of a gateway, with the defaults of two of them.
pub(crate) const fn list_options(max_length: &'static str, request: &'static str) -> [OptionSpec; 9] {
    [
        IDEMPOTENT,
        EXPECT_TEXT,
        RETRY_TEXT,
        ("max_length", Takes::Count(1_000_000), Omitted::Is(max_length)),
        URL,
        AUTHORIZATION,
        ("recipients", Takes::Text, Omitted::Unset),
        ("content_type", Takes::Text, Omitted::Is("application/json")),
        ("request", Takes::Template, Omitted::Is(request)),
    ]
}

pub(crate) fn is_phone_number(text: &str) -> bool {
    let is_plain = |c: char| c.is_alphanumeric() || " +-().:".contains(c);
    (1..=PHONE_NUMBER_BYTES_MAX).contains(&text.len()) && text.chars().all(is_plain)
}

pub(crate) fn is_device_id(text: &str) -> bool {
    (1..=DEVICE_ID_BYTES_MAX).contains(&text.len()) && text.chars().all(|c| c.is_ascii_graphic() && c != ',')
}

async fn prepare(delivery: &Delivery) -> Result<Requests<'_>, Failure> {
    let channel = &delivery.channel;
    if list_items(channel, "recipients").is_empty() {
        return Err(fail_permanently("the channel has no recipients"));
    }
    // Gateways count UTF-16 units.
    let length_max = channel.object.number("max_length").unwrap_or(usize::MAX);
    let message = shorten(delivery, move |message| join_subject(message).encode_utf16().count() <= length_max).await?;
    let mut seen = HashSet::new();
    let all = list_items(channel, "recipients").into_iter().enumerate().skip(delivery.reached.load(Ordering::Relaxed));
    let (places, recipients): (Vec<_>, Vec<_>) =
        all.filter(|(_, to)| seen.insert(*to)).map(|(place, to)| (place, to.to_string())).unzip();

    let mut fields = message.fields.clone();
    (fields["subject"], fields["text"]) = (message.subject.as_str().into(), join_subject(&message).into());
    fields["body"] = message.text.as_str().into();
    let (template, numbers) = (channel.reveal("request").unwrap_or_default().to_string(), recipients.clone());
    let bodies = tokio::task::spawn_blocking(move || {
        let body = |to: String| {
            fields["to"] = to.into();
            render(&template, "text", &fields).map_err(fail_permanently)
        };
        numbers.into_iter().map(body).collect::<Result<Vec<_>, _>>()
    });
    let bodies = bodies.await.map_err(|e| report_panic(&e))??;
    let content_type = channel.reveal("content_type").unwrap_or_default();
    let build = move |n: usize| Request {
        headers: vec![
            ("Content-Type", content_type.to_string()),
            ("Idempotency-Key", format!("{}-{}", message.id, places[n])),
        ],
        body: bodies[n].clone(),
        ..Request::default()
    };
    Ok(Requests::Each { recipients, build: Box::new(build) })
}

fn read_body(by_status: Verdict, body: &str) -> Option<Verdict> {
    let code = serde_json::from_str::<Value>(body).ok()?["error"]["code"].as_i64();
    if code.is_some_and(|code| WHATSAPP_BUSY_CODES.contains(&code)) {
        return Some(Verdict::Retry);
    }
    find_rejection(body).filter(|_| by_status == Verdict::Delivered)
}

/// Recognises the rejections of Alibaba Cloud, Tencent Cloud, Expo and Vonage, and an explicit `"success": false`.
pub(crate) fn find_rejection(body: &str) -> Option<Verdict> {
    let answer: Value = serde_json::from_str(body).ok()?;
    let is_alibaba =
        |code: &&str| answer["RequestId"].is_string() || code.starts_with("isv.") || code.starts_with("isp.");
    let tencent = ["/Response/Error/Code", "/Response/SendStatusSet/0/Code"]
        .iter()
        .find_map(|path| answer.pointer(path)?.as_str());
    match answer["Code"].as_str().filter(is_alibaba).or(tencent).filter(|code| !code.eq_ignore_ascii_case("ok")) {
        Some(code) if TRANSIENT_GATEWAY_CODES.iter().any(|part| code.contains(part)) => Some(Verdict::Retry),
        Some(_) => Some(Verdict::Rejected),
        None if ["success", "ok"].iter().any(|name| answer[name] == false) => Some(Verdict::Rejected),
        None => find_expo_rejection(&answer).or_else(|| find_vonage_rejection(&answer)),
    }
}

/// Expo answers one message with a ticket, and a list with a list.
fn find_expo_rejection(answer: &Value) -> Option<Verdict> {
    let ticket = answer["data"].get(0).unwrap_or(&answer["data"]);
    let is_busy = ticket["details"]["error"] == "MessageRateExceeded";
    (ticket["status"] == "error").then_some(if is_busy { Verdict::Retry } else { Verdict::Rejected })
}

/// Other gateways have `messages[0].status` too, with other meanings, but no `error-text`.
fn find_vonage_rejection(answer: &Value) -> Option<Verdict> {
    let first = &answer["messages"][0];
    match first["status"].as_str().filter(|_| first["error-text"].is_string() || !answer["message-count"].is_null())? {
        "0" => None,
        // Throttled, and an internal error.
        "1" | "5" => Some(Verdict::Retry),
        _ => Some(Verdict::Rejected),
    }
}
