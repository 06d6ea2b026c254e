//! Converts Markdown to Slack's mrkdwn. What is already valid mrkdwn, such as `*bold*` and `<!channel>`, is left as it is.

use pulldown_cmark::{Event, LinkType, Options, Parser, Tag};

/// Escapes the characters that Slack reads as mentions and links.
pub(super) fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

pub(super) fn convert_markdown(source: &str) -> String {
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
