//! The request bodies of chat bots, and their size limits.

use serde_json::{Value, json};
use sightline_sql::watch::secret::Endpoint;
use sightline_sql::watch::template::Message;

use super::{items, slack};

/// The largest request body of each chat, in bytes, less some room for a signature.
const BODY_BYTES_MAX: [(&str, usize); 5] =
    [("slack", 39_000), ("teams", 27_000), ("wecom", 19_800), ("dingtalk", 19_800), ("feishu", 19_800)];
/// WeCom also limits the text itself.
const WECOM_BYTES_MAX: [(&str, usize); 2] = [("/text/content", 2048), ("/markdown/content", 4096)];

#[derive(Clone)]
pub(super) struct Chat {
    kind: &'static str,
    body_bytes_max: usize,
    mobiles: Vec<String>,
}

impl Chat {
    /// None if the channel is no chat.
    pub(super) fn of(channel: &Endpoint) -> Option<Chat> {
        let (kind, body_bytes_max) = BODY_BYTES_MAX.into_iter().find(|(kind, _)| *kind == channel.object.of_type())?;
        Some(Chat {
            kind,
            body_bytes_max,
            mobiles: items(channel, "mentioned_mobiles").into_iter().map(str::to_string).collect(),
        })
    }

    pub(super) fn fits(&self, message: &Message) -> bool {
        let (payload, bytes) = if message.format == "json" {
            (serde_json::from_str(&message.body).unwrap_or_default(), message.body.len())
        } else {
            let payload = self.build_payload(message);
            let bytes = payload.to_string().len();
            (payload, bytes)
        };
        let within = |(path, most): &(&str, usize)| {
            payload.pointer(path).and_then(Value::as_str).is_none_or(|text| text.len() <= *most)
        };
        bytes <= self.body_bytes_max && (self.kind != "wecom" || WECOM_BYTES_MAX.iter().all(within))
    }

    pub(super) fn build_payload(&self, message: &Message) -> Value {
        let (text, markdown, mobiles) = (join_subject(message), message.format == "markdown", &self.mobiles);
        match self.kind {
            "slack" if markdown => json!({"text": slack::convert_markdown(&text)}),
            "slack" => json!({"text": slack::escape(&text)}),
            "teams" => {
                let card = json!({"type": "AdaptiveCard", "version": "1.4", "body": [{"type": "TextBlock", "text": text, "wrap": true}]});
                json!({"type": "message", "attachments": [{"contentType": "application/vnd.microsoft.card.adaptive", "content": card}]})
            }
            // Its markdown cannot mention by number.
            "wecom" if markdown && mobiles.is_empty() => json!({"msgtype": "markdown", "markdown": {"content": text}}),
            "wecom" => json!({"msgtype": "text", "text": {"content": text, "mentioned_mobile_list": mobiles}}),
            "dingtalk" if markdown => {
                let text = mobiles.iter().fold(text, |text, mobile| format!("{text} @{mobile}"));
                json!({"msgtype": "markdown", "markdown": {"title": message.subject, "text": text}, "at": {"atMobiles": mobiles}})
            }
            "dingtalk" => json!({"msgtype": "text", "text": {"content": text}, "at": {"atMobiles": mobiles}}),
            _ if markdown => {
                json!({"msg_type": "interactive", "card": {"elements": [{"tag": "markdown", "content": text}]}})
            }
            _ => json!({"msg_type": "text", "content": {"text": text}}),
        }
    }
}

/// The subject and the text, for a receiver that has no subjects.
pub(super) fn join_subject(message: &Message) -> String {
    format!("{}\n\n{}", message.subject, message.text).trim().to_string()
}
