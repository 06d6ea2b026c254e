//! Decides from an HTTP response whether a message was delivered. Many services reject a message with status 200.

use chrono::NaiveDateTime;
use reqwest::header::{DATE, HeaderMap, RETRY_AFTER};
use serde_json::Value;
use sightline_sql::watch::Object;
use sightline_sql::watch::outbox::Failure;
use sightline_types::codec::Style;
use sightline_types::codec::datetime_input::parse_timestamptz;

/// Codes by which chat bots report that they are busy or called too often.
const TRANSIENT_CODES: [(&str, &[i64]); 3] =
    [("wecom", &[-1, 45_009, 45_033]), ("dingtalk", &[-1, 130_101, 410_100, 660_026]), ("feishu", &[11_232, 11_233])];
/// WeChat's codes for the same, and for an access token that has been replaced or has expired.
const TRANSIENT_WECHAT_CODES: [i64; 6] = [-1, 45_009, 45_011, 40_001, 40_014, 42_001];
/// Parts of the codes by which SMS gateways report the same.
const TRANSIENT_GATEWAY_CODES: [&str; 5] =
    ["LIMIT_CONTROL", "Throttling", "LimitExceeded", "SYSTEM_ERROR", "InternalError"];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Verdict {
    Delivered,
    Retry,
    Rejected,
}

/// Returns the status if the message was delivered.
pub(super) fn judge(channel: &Object, status: u16, body: &str) -> Result<u16, Failure> {
    let kind = channel.of_type();
    let contains = |option| channel.option(option).map(|text| body.contains(text));
    // A Teams connector reports the status of the service behind it in its body.
    let inner = body.split_once("HTTP error ").and_then(|(_, rest)| rest.get(..3)?.parse::<u16>().ok());
    let effective =
        inner.filter(|inner| kind == "teams" && (200..300).contains(&status) && *inner >= 400).unwrap_or(status);
    let verdict = match (judge_status(effective), TRANSIENT_CODES.iter().find(|(bot, _)| *bot == kind)) {
        (Verdict::Retry, _) => Verdict::Retry,
        (Verdict::Delivered, _) if contains("expect_text") == Some(true) => Verdict::Delivered,
        _ if contains("retry_text") == Some(true) => Verdict::Retry,
        (by_status, Some((_, transient))) => judge_bot(by_status, body, transient),
        (Verdict::Rejected, None) => Verdict::Rejected,
        (Verdict::Delivered, None) => match kind {
            "slack" if body.trim() != "ok" && !body.replace(' ', "").contains("\"ok\":true") => Verdict::Rejected,
            "teams" if body.contains("delivery failed") => Verdict::Retry,
            "wechat" if let Some(verdict) = find_wechat_rejection(body) => verdict,
            _ => {
                let unexpected = (contains("expect_text") == Some(false)).then_some(Verdict::Rejected);
                let known = find_gateway_rejection(body).filter(|_| channel.is_gateway());
                known.or(unexpected).unwrap_or(Verdict::Delivered)
            }
        },
    };
    if verdict == Verdict::Delivered {
        return Ok(status);
    }
    let body = if (300..400).contains(&status) { "redirects are not followed" } else { body };
    Err(Failure {
        error: format!("HTTP {status}: {body}"),
        status: Some(effective),
        permanent: verdict == Verdict::Rejected,
        // A proxy may have passed the request on before it gave up.
        unsure: matches!(effective, 502 | 504),
        retry_after_us: None,
    })
}

fn judge_status(status: u16) -> Verdict {
    match status {
        200..300 => Verdict::Delivered,
        408 | 425 | 429 | 500.. => Verdict::Retry,
        _ => Verdict::Rejected,
    }
}

fn judge_bot(by_status: Verdict, body: &str, transient: &[i64]) -> Verdict {
    let answer: Value = serde_json::from_str(body).unwrap_or_default();
    match ["errcode", "code", "StatusCode"].iter().find_map(|name| answer[name].as_i64()) {
        Some(0) => by_status,
        // Feishu's code 9499 stands for both a bad request and too many of them.
        Some(code) if transient.contains(&code) || body.to_ascii_lowercase().contains("too many request") => {
            Verdict::Retry
        }
        None if by_status == Verdict::Delivered => Verdict::Retry,
        _ => Verdict::Rejected,
    }
}

fn find_wechat_rejection(body: &str) -> Option<Verdict> {
    let code = serde_json::from_str::<Value>(body).ok()?["errcode"].as_i64().filter(|code| *code != 0)?;
    Some(if TRANSIENT_WECHAT_CODES.contains(&code) { Verdict::Retry } else { Verdict::Rejected })
}

/// Recognises the rejections of Alibaba Cloud and Tencent Cloud, and an explicit `"success": false`.
fn find_gateway_rejection(body: &str) -> Option<Verdict> {
    let answer: Value = serde_json::from_str(body).ok()?;
    let is_alibaba =
        |code: &&str| answer["RequestId"].is_string() || code.starts_with("isv.") || code.starts_with("isp.");
    let tencent = ["/Response/Error/Code", "/Response/SendStatusSet/0/Code"]
        .iter()
        .find_map(|path| answer.pointer(path)?.as_str());
    match answer["Code"].as_str().filter(is_alibaba).or(tencent).filter(|code| !code.eq_ignore_ascii_case("ok")) {
        Some(code) if TRANSIENT_GATEWAY_CODES.iter().any(|part| code.contains(part)) => Some(Verdict::Retry),
        Some(_) => Some(Verdict::Rejected),
        None => ["success", "ok"].iter().any(|name| answer[name] == false).then_some(Verdict::Rejected),
    }
}

/// How long to wait, in microseconds. The header has seconds or a date (RFC 9110, section 10.2.3).
pub(super) fn parse_retry_after(headers: &HeaderMap, now_us: i64) -> Option<i64> {
    let text = |name| headers.get(name)?.to_str().ok();
    let date = |text: &str| match NaiveDateTime::parse_from_str(text, "%A, %d-%b-%y %H:%M:%S GMT") {
        // The form of RFC 850.
        Ok(time) => Some(time.and_utc().timestamp_micros()),
        Err(_) => parse_timestamptz(text, &Style::default()).ok(),
    };
    let value = text(RETRY_AFTER)?.trim();
    match value.parse::<u32>() {
        Ok(seconds) => Some(i64::from(seconds) * 1_000_000),
        // By the sender's clock, which may differ from ours.
        Err(_) => Some(date(value)?.saturating_sub(text(DATE).and_then(date).unwrap_or(now_us)).max(0)),
    }
}
