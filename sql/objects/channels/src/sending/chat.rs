//! Notifications that are sent as one JSON request, as for webhooks and chat bots. The output of a FORMAT json template
//! is the body, byte for byte.

use ring::hmac;
use serde::de::IgnoredAny;
use serde_json::Value;
use sightline_context::object::options::{Omitted, OptionSpec, Takes};

use super::shorten::shorten;
use super::{Request, Verdict, fail_permanently, join_subject, list_items};
use crate::markup::Markup;
use crate::outbox::{Delivery, Failure};
use crate::template::Message;

/// A bot's URL is a secret, because anyone who knows it can post as the bot.
pub(crate) const BOT_URL: OptionSpec = ("url", Takes::Secret, Omitted::Refused);
pub(crate) const SIGN_SECRET: OptionSpec = ("sign_secret", Takes::Secret, Omitted::Unset);
pub(crate) const MENTIONED_MOBILES: OptionSpec = ("mentioned_mobiles", Takes::Text, Omitted::Unset);

/// The message format and size limits of a chat service.
#[derive(Clone, Copy)]
pub(crate) struct Chat {
    /// The largest request body, less some room for a signature.
    pub(crate) body_bytes_max: usize,
    /// The limits of single texts in bytes, by JSON pointer.
    pub(crate) text_limits: &'static [(&'static str, usize)],
    pub(crate) build_payload: fn(ChatMessage<'_>) -> Value,
}

pub(crate) struct ChatMessage<'a> {
    pub(crate) subject: &'a str,
    /// It starts with the subject.
    pub(crate) text: String,
    pub(crate) is_markdown: bool,
    /// The phone numbers of the people to mention.
    pub(crate) mobiles: &'a [String],
}

impl Chat {
    /// Builds the request with the longest form of the message that the service accepts.
    pub(crate) async fn build_request(self, delivery: &Delivery) -> Result<Request, Failure> {
        let mobiles =
            Vec::from_iter(list_items(&delivery.channel, MENTIONED_MOBILES.0).into_iter().map(str::to_string));
        let mentioned = mobiles.clone();
        let message = shorten(delivery, move |message| self.fits(message, &mentioned)).await?;
        build_json_request(&message, || self.encode(&message, &mobiles))
    }

    fn encode(self, message: &Message, mobiles: &[String]) -> Value {
        let (text, is_markdown) = (join_subject(message), message.format == "markdown");
        (self.build_payload)(ChatMessage { subject: &message.subject, text, is_markdown, mobiles })
    }

    fn fits(self, message: &Message, mobiles: &[String]) -> bool {
        let (payload, bytes) = if message.format == "json" {
            (serde_json::from_str(&message.body).unwrap_or_default(), message.body.len())
        } else {
            let payload = self.encode(message, mobiles);
            let bytes = payload.to_string().len();
            (payload, bytes)
        };
        let within = |(path, most): &(&str, usize)| {
            payload.pointer(path).and_then(Value::as_str).is_none_or(|text| text.len() <= *most)
        };
        bytes <= self.body_bytes_max && self.text_limits.iter().all(within)
    }
}

/// The body is the message's own if it has FORMAT json, and else the result of `build_payload`.
pub(crate) fn build_json_request(message: &Message, build_payload: impl FnOnce() -> Value) -> Result<Request, Failure> {
    let body = if message.format == "json" {
        serde_json::from_str::<IgnoredAny>(&message.body).map_err(|e| {
            fail_permanently(format!(
                "the template makes no JSON: {e}; values are quoted for you, so put no quotes around them"
            ))
        })?;
        message.body.clone()
    } else {
        build_payload().to_string()
    };
    let mut request = Request::of_json(body);
    request.headers.push(("Idempotency-Key", message.id.clone()));
    Ok(request)
}

/// HMAC-SHA256. A signature covers the time, so each attempt has a new one.
pub(crate) fn sign(key: &str, text: &str) -> hmac::Tag {
    hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key.as_bytes()), text.as_bytes())
}

/// The markup that WeCom, DingTalk and Feishu interpret in a message.
pub(crate) fn choose_bot_markup(is_rich: bool) -> Option<Markup> {
    Some(if is_rich { Markup::Markdown } else { Markup::Tags })
}

/// Classifies the response code of those bots. `transient` lists the codes for overload and rate limiting.
pub(crate) fn judge_bot(by_status: Verdict, body: &str, transient: &[i64]) -> Verdict {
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
