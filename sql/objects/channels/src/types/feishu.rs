//! Feishu's group bots.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use sightline_context::object::options::{Omitted, OptionSpec, Takes};

use super::ChannelType;
use crate::outbox::{Delivery, Failure};
use crate::sending::chat::{BOT_URL, Chat, ChatMessage, SIGN_SECRET, choose_bot_markup, judge_bot, sign};
use crate::sending::{HttpSender, Requests, Transport};

pub(super) const TYPE: ChannelType =
    ChannelType { choose_markup: choose_bot_markup, ..ChannelType::new("feishu", OPTIONS, Transport::Http(SENDER)) };

const OPTIONS: &[OptionSpec] = &[BOT_URL, SIGN_SECRET, RATE_LIMIT];

const SENDER: HttpSender = HttpSender {
    read_body: |by_status, body| Some(judge_bot(by_status, body, TRANSIENT_CODES)),
    ..HttpSender::new(|delivery, now_us| Box::pin(prepare(delivery, now_us)))
};

const CHAT: Chat = Chat { body_bytes_max: 19_800, text_limits: &[], build_payload };

/// Feishu rejects a burst whatever the rate per minute is.
const RATE_LIMIT: OptionSpec = ("rate_limit", Takes::RateWithBurst(5), Omitted::Is("100/min, 5/s"));

/// Feishu's codes for overload and rate limiting.
const TRANSIENT_CODES: &[i64] = &[11_232, 11_233];

async fn prepare(delivery: &Delivery, now_us: i64) -> Result<Requests<'_>, Failure> {
    let mut request = CHAT.build_request(delivery).await?;
    // The signature is a member of the body. The HMAC key contains the secret, and the signed text is empty.
    if let Some(secret) = delivery.channel.reveal(SIGN_SECRET.0)
        && let Some(members) = request.body.trim_end().strip_suffix('}').map(str::trim_end)
    {
        let seconds = now_us / 1_000_000;
        let signature = STANDARD.encode(sign(&format!("{seconds}\n{secret}"), ""));
        let comma = if members.ends_with('{') { "" } else { "," };
        request.body = format!("{members}{comma}\"timestamp\":\"{seconds}\",\"sign\":\"{signature}\"}}");
    }
    Ok(Requests::One(request))
}

fn build_payload(ChatMessage { text, is_markdown, .. }: ChatMessage<'_>) -> Value {
    if is_markdown {
        json!({"msg_type": "interactive", "card": {"elements": [{"tag": "markdown", "content": text}]}})
    } else {
        json!({"msg_type": "text", "content": {"text": text}})
    }
}
