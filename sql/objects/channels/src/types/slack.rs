//! Slack's incoming webhooks.

use pulldown_cmark::{Event, LinkType, Options, Parser, Tag};
use serde_json::{Value, json};
use sightline_context::object::options::{Omitted, OptionSpec, Takes};

use super::ChannelType;
use crate::markup::Markup;
use crate::sending::chat::{BOT_URL, Chat, ChatMessage};
use crate::sending::{HttpSender, Requests, Transport, Verdict};

pub(super) const TYPE: ChannelType = ChannelType {
    choose_markup: |is_rich| Some(Markup::Slack { entities: is_rich }),
    ..ChannelType::new("slack", OPTIONS, Transport::Http(SENDER))
};

const OPTIONS: &[OptionSpec] = &[BOT_URL, ("rate_limit", Takes::Rate, Omitted::Is("1/s"))];

const SENDER: HttpSender = HttpSender {
    read_body,
    ..HttpSender::new(|delivery, _| Box::pin(async { CHAT.build_request(delivery).await.map(Requests::One) }))
};

const CHAT: Chat = Chat { body_bytes_max: 39_000, text_limits: &[], build_payload };

fn build_payload(ChatMessage { text, is_markdown, .. }: ChatMessage<'_>) -> Value {
    json!({"text": if is_markdown { convert_markdown(&text) } else { escape(&text) }})
}

fn read_body(_: Verdict, body: &str) -> Option<Verdict> {
    (body.trim() != "ok" && !body.replace(' ', "").contains("\"ok\":true")).then_some(Verdict::Rejected)
}

/// Escapes the characters that Slack reads as mentions and links.
fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

/// Converts Markdown to Slack's mrkdwn. What is already valid mrkdwn, such as `*bold*` and `<!channel>`, is left as it is.
fn convert_markdown(source: &str) -> String {
    // Ranges of the source, and their replacements.
    let mut edits = Vec::new();
    let mut heading_end = 0;
    for (event, range) in Parser::new_ext(source, Options::ENABLE_STRIKETHROUGH).into_offset_iter() {
        let (start, end, text) = (range.start, range.end, &source[range]);
        let mut wrap = |(front, opening): (usize, &str), (back, closing): (usize, &str)| {
            edits.extend([(start..start + front, opening.to_string()), (end - back..end, closing.to_string())]);
        };
        match event {
            // A heading is bold already.
            Event::Start(Tag::Strong) if start < heading_end => wrap((2, ""), (2, "")),
            Event::Start(Tag::Strong) => wrap((2, "*"), (2, "*")),
            Event::Start(Tag::Strikethrough) if text.starts_with("~~") => wrap((2, "~"), (2, "~")),
            Event::Start(Tag::Heading { .. })
                if text.starts_with('#') && !text.trim_matches(['#', ' ', '\n', '\r']).is_empty() =>
            {
                heading_end = end;
                let front = text.len() - text.trim_start_matches('#').trim_start().len();
                wrap(
                    (front, "*"),
                    (text.len() - text.trim_end().len(), if text.ends_with('\n') { "*\n" } else { "*" }),
                );
            }
            Event::Start(
                Tag::Link { link_type: LinkType::Inline, dest_url, .. }
                | Tag::Image { link_type: LinkType::Inline, dest_url, .. },
            ) => {
                if let (Some(front), Some(back)) = (text.find('['), text.rfind("](")) {
                    let opening = format!("<{}|", escape(&dest_url).replace('|', "%7C"));
                    wrap((front + 1, &opening), (text.len() - back, ">"));
                }
            }
            _ => {}
        }
    }
    edits.sort_by_key(|(range, _)| (range.start, range.end));
    let (mut converted, mut position) = (String::new(), 0);
    for (range, replacement) in edits {
        if range.start >= position {
            converted.extend([&source[position..range.start], &replacement]);
            position = range.end;
        }
    }
    converted + &source[position..]
}

#[cfg(test)]
mod tests {
    #[test]
    fn markdown_becomes_mrkdwn() {
        let source = "## A **b**\n**c** *d* ~~e~~ [**f**](https://x/?a=1&b) `**g**` <!here> <https://y|z> &lt;";
        let expected = "*A b*\n*c* *d* ~e~ <https://x/?a=1&amp;b|*f*> `**g**` <!here> <https://y|z> &lt;";
        assert_eq!(super::convert_markdown(source), expected);
    }
}
