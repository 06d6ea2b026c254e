//! Keeps the values of rows from acting as markup or mentions in chats and mails.
//!
//! Only Teams and mail have backslash escapes, and only Slack has entities. Elsewhere an active character is replaced by its
//! full-width form, which reads the same.

use serde_json::Value as Json;

use crate::types::ChannelType;

/// The markup that a receiver interprets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Markup {
    /// The text messages of WeCom, DingTalk and Feishu: tags such as `<at>` and `<@id>`, and links.
    Tags,
    Markdown,
    /// Slack's mrkdwn. With `entities` false, the whole message is escaped later.
    Slack {
        entities: bool,
    },
    Teams,
    /// The Markdown of a mail, which becomes HTML and plain text when it is sent.
    Mail,
}

impl Markup {
    /// None for a channel that shows text as it is.
    pub(crate) fn of(channel_type: &str, format: &str) -> Option<Markup> {
        (ChannelType::find(channel_type)?.choose_markup)(matches!(format, "markdown" | "json"))
    }

    /// The markup outside a template's body: in the subject, and in the default text.
    pub(crate) fn outside_body(markup: Option<Markup>) -> Option<Markup> {
        markup.filter(|markup| *markup != Markup::Mail)
    }

    pub(crate) fn escape(self, text: &str) -> String {
        // Between angle brackets a backslash would stay in the address.
        let is_address = ["http://", "https://"].iter().any(|scheme| text.starts_with(scheme));
        let chars = text.chars().collect::<Vec<_>>();
        let mut escaped = String::with_capacity(text.len());
        for (at, c) in chars.iter().copied().enumerate() {
            let (previous, next) = (at.checked_sub(1).map(|at| chars[at]), chars.get(at + 1).copied());
            let line_start = chars[..at].iter().rev().take(4).find(|c| **c != ' ').is_none_or(|c| *c == '\n');
            let active = match c {
                '<' => !next.is_some_and(|next| next == ' ' || next == '=' || next.is_ascii_digit()),
                '@' if self == Markup::Mail => false,
                '[' | ']' => {
                    matches!(self, Markup::Teams | Markup::Mail) || (c == ']' && matches!(next, None | Some('(' | ':')))
                }
                // A mention, unlike the sign in an email address, starts a word.
                '@' => !previous.is_some_and(|c| c.is_ascii_alphanumeric()),
                '|' => self == Markup::Mail,
                '*' | '`' | '~' => self != Markup::Tags,
                '_' => {
                    self != Markup::Tags
                        && ![previous, next].iter().all(|c| c.is_some_and(|c| c.is_ascii_alphanumeric()))
                }
                '#' | '>' => self != Markup::Tags && line_start,
                '\\' => matches!(self, Markup::Teams | Markup::Markdown | Markup::Mail),
                _ => false,
            };
            match (self, c) {
                // A value must not pass for the line of another instance.
                (_, '\n' | '\r') => escaped.push(' '),
                (Markup::Slack { entities: true }, '&') => escaped.push_str("&amp;"),
                (Markup::Slack { entities: true }, '<') => escaped.push_str("&lt;"),
                (Markup::Slack { entities: true }, '>') => escaped.push_str("&gt;"),
                (Markup::Slack { .. }, '<' | '>') => escaped.push(c),
                _ if !active => escaped.push(c),
                (Markup::Mail, _) if is_address => escaped += &format!("%{:02X}", u32::from(c)),
                (Markup::Mail, _) => escaped.extend(['\\', c]),
                // Teams looks for `<at>` before it reads Markdown.
                (Markup::Teams, _) if !matches!(c, '<' | '@') => escaped.extend(['\\', c]),
                _ => escaped.push(char::from_u32(u32::from(c) + 0xfee0).unwrap_or(c)),
            }
        }
        escaped
    }
}

/// Applies `change` to every string in the fields that come from rows.
pub(crate) fn map_row_strings(fields: &mut Json, change: &mut impl FnMut(&mut String)) {
    fn visit(value: &mut Json, change: &mut impl FnMut(&mut String)) {
        match value {
            Json::String(text) => change(text),
            Json::Array(items) => items.iter_mut().for_each(|item| visit(item, change)),
            Json::Object(members) => members.values_mut().for_each(|member| visit(member, change)),
            _ => {}
        }
    }
    for name in ["group", "entity", "traits", "entity_key", "to"] {
        fields.get_mut(name).into_iter().for_each(|value| visit(value, change));
    }
    for instance in fields.get_mut("instances").and_then(Json::as_array_mut).into_iter().flatten() {
        visit(&mut instance["labels"], change);
        visit(&mut instance["values"], change);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_active_characters_change() {
        for markup in [Markup::Tags, Markup::Markdown, Markup::Teams] {
            assert_eq!(markup.escape("db_1: p99 < 5, a@b.c 支付"), "db_1: p99 < 5, a@b.c 支付");
        }
        assert_eq!(Markup::Tags.escape("<@all> *a* [b](c)"), "＜＠all> *a* [b］(c)");
        assert_eq!(Markup::Markdown.escape("# *a* _b_"), "＃ ＊a＊ ＿b＿");
        assert_eq!(Markup::Teams.escape("[b](c) <at>"), "\\[b\\](c) ＜at>");
        assert_eq!(Markup::Mail.escape("[b](c) <d> @e|"), "\\[b\\](c) \\<d> @e\\|");
        assert_eq!(Markup::Mail.escape("https://a.test/-_b_-"), "https://a.test/-%5Fb%5F-");
        assert_eq!(Markup::Slack { entities: true }.escape("<!channel> &"), "&lt;!channel&gt; &amp;");
    }
}
