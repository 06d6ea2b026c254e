//! The webhooks of Microsoft Teams, which take an Adaptive Card.

use serde_json::{Value, json};
use sightline_context::object::options::{Omitted, OptionSpec, Takes};

use super::ChannelType;
use crate::markup::Markup;
use crate::sending::chat::{BOT_URL, Chat, ChatMessage};
use crate::sending::{HttpSender, Requests, Transport, Verdict};

pub(super) const TYPE: ChannelType = ChannelType {
    choose_markup: |_| Some(Markup::Teams),
    ..ChannelType::new("teams", OPTIONS, Transport::Http(SENDER))
};

const OPTIONS: &[OptionSpec] = &[BOT_URL, ("rate_limit", Takes::Rate, Omitted::Is("4/s"))];

const SENDER: HttpSender = HttpSender {
    read_status,
    read_body,
    ..HttpSender::new(|delivery, _| Box::pin(async { CHAT.build_request(delivery).await.map(Requests::One) }))
};

const CHAT: Chat = Chat { body_bytes_max: 27_000, text_limits: &[], build_payload };

fn build_payload(ChatMessage { text, .. }: ChatMessage<'_>) -> Value {
    let card =
        json!({"type": "AdaptiveCard", "version": "1.4", "body": [{"type": "TextBlock", "text": text, "wrap": true}]});
    json!({"type": "message", "attachments": [{"contentType": "application/vnd.microsoft.card.adaptive", "content": card}]})
}

/// A connector reports the status of the service behind it in its body.
fn read_status(status: u16, body: &str) -> u16 {
    let inner = body.split_once("HTTP error ").and_then(|(_, rest)| rest.get(..3)?.parse::<u16>().ok());
    inner.filter(|inner| (200..300).contains(&status) && *inner >= 400).unwrap_or(status)
}

fn read_body(by_status: Verdict, body: &str) -> Option<Verdict> {
    (by_status == Verdict::Delivered && body.contains("delivery failed")).then_some(Verdict::Retry)
}
