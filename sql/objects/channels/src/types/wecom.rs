//! WeCom's group bots.

use serde_json::{Value, json};
use sightline_context::object::options::{Omitted, OptionSpec, Takes};

use super::ChannelType;
use crate::sending::chat::{BOT_URL, Chat, ChatMessage, MENTIONED_MOBILES, choose_bot_markup, judge_bot};
use crate::sending::{HttpSender, Requests, Transport};

pub(super) const TYPE: ChannelType =
    ChannelType { choose_markup: choose_bot_markup, ..ChannelType::new("wecom", OPTIONS, Transport::Http(SENDER)) };

const OPTIONS: &[OptionSpec] = &[BOT_URL, MENTIONED_MOBILES, ("rate_limit", Takes::Rate, Omitted::Is("20/min"))];

const SENDER: HttpSender = HttpSender {
    read_body: |by_status, body| Some(judge_bot(by_status, body, TRANSIENT_CODES)),
    ..HttpSender::new(|delivery, _| Box::pin(async { CHAT.build_request(delivery).await.map(Requests::One) }))
};

const CHAT: Chat = Chat {
    body_bytes_max: 19_800,
    text_limits: &[("/text/content", 2048), ("/markdown/content", 4096)],
    build_payload,
};

/// WeCom's codes for overload and rate limiting.
const TRANSIENT_CODES: &[i64] = &[-1, 45_009, 45_033];

fn build_payload(ChatMessage { text, is_markdown, mobiles, .. }: ChatMessage<'_>) -> Value {
    // WeCom's Markdown messages cannot mention users by phone number.
    if is_markdown && mobiles.is_empty() {
        json!({"msgtype": "markdown", "markdown": {"content": text}})
    } else {
        json!({"msgtype": "text", "text": {"content": text, "mentioned_mobile_list": mobiles}})
    }
}
