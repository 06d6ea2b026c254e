//! DingTalk's group bots.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use sightline_context::object::options::{Omitted, OptionSpec, Takes};

use super::ChannelType;
use crate::outbox::{Delivery, Failure};
use crate::sending::chat::{
    BOT_URL, Chat, ChatMessage, MENTIONED_MOBILES, SIGN_SECRET, choose_bot_markup, judge_bot, sign,
};
use crate::sending::{HttpSender, Requests, Transport};

pub(super) const TYPE: ChannelType =
    ChannelType { choose_markup: choose_bot_markup, ..ChannelType::new("dingtalk", OPTIONS, Transport::Http(SENDER)) };

const OPTIONS: &[OptionSpec] =
    &[BOT_URL, SIGN_SECRET, MENTIONED_MOBILES, ("rate_limit", Takes::Rate, Omitted::Is("20/min"))];

const SENDER: HttpSender = HttpSender {
    read_body: |by_status, body| Some(judge_bot(by_status, body, TRANSIENT_CODES)),
    ..HttpSender::new(|delivery, now_us| Box::pin(prepare(delivery, now_us)))
};

const CHAT: Chat = Chat { body_bytes_max: 19_800, text_limits: &[], build_payload };

/// DingTalk's codes for overload and rate limiting.
const TRANSIENT_CODES: &[i64] = &[-1, 130_101, 410_100, 660_026];

async fn prepare(delivery: &Delivery, now_us: i64) -> Result<Requests<'_>, Failure> {
    let mut request = CHAT.build_request(delivery).await?;
    if let Some(secret) = delivery.channel.reveal(SIGN_SECRET.0) {
        let milliseconds = (now_us / 1000).to_string();
        let signature = STANDARD.encode(sign(secret, &format!("{milliseconds}\n{secret}")));
        request.query = vec![("timestamp", milliseconds), ("sign", signature)];
    }
    Ok(Requests::One(request))
}

fn build_payload(ChatMessage { subject, text, is_markdown, mobiles }: ChatMessage<'_>) -> Value {
    if is_markdown {
        let text = mobiles.iter().fold(text, |text, mobile| format!("{text} @{mobile}"));
        json!({"msgtype": "markdown", "markdown": {"title": subject, "text": text}, "at": {"atMobiles": mobiles}})
    } else {
        json!({"msgtype": "text", "text": {"content": text}, "at": {"atMobiles": mobiles}})
    }
}
