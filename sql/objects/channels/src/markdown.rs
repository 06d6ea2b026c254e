//! The Markdown of a mail, as HTML and as plain text. Styles are inline, since many mail programs ignore style sheets.

use pulldown_cmark::{Alignment, Event, LinkType, Options, Parser, Tag, TagEnd};
use sightline_chart::write::Escaped;
use url::Url;

const LINK_SCHEMES: &[&str] = &["http", "https", "mailto", "tel"];
const IMAGE_SCHEMES: &[&str] = &["http", "https"];
const CELL_STYLE: &str = "border: 1px solid #ccc; padding: 4px 8px";
/// Deeper lists are indented no further in plain text.
const DEPTH_MAX: usize = 6;

/// An element that has begun.
struct Open {
    /// The HTML that ends it.
    closing: String,
    /// Where its plain text begins.
    start: usize,
    link: Option<Url>,
}

#[derive(Default)]
struct Writer {
    html: String,
    text: String,
    open: Vec<Open>,
    /// The next number of each open list; none for bullets.
    lists: Vec<Option<u64>>,
    alignments: Vec<Alignment>,
    column: usize,
    is_in_head: bool,
    /// How many images enclose this place. Their content is an attribute, which can hold no tags.
    images: usize,
    has_soft_break: bool,
}

/// Returns the plain text and the body's HTML. Raw HTML stays text.
pub(crate) fn convert_markdown(source: &str) -> (String, String) {
    let mut writer = Writer::default();
    for (event, range) in
        Parser::new_ext(source, Options::ENABLE_TABLES | Options::ENABLE_STRIKETHROUGH).into_offset_iter()
    {
        match event {
            // A single tilde marks a range, or ends a friendly Chinese sentence.
            Event::Start(Tag::Strikethrough) | Event::End(TagEnd::Strikethrough)
                if !source[range.start..].starts_with("~~") =>
            {
                writer.add_text("~");
            }
            Event::Start(tag) => writer.open_element(&tag),
            Event::End(tag) => writer.close_element(tag),
            Event::Text(text) | Event::Html(text) | Event::InlineHtml(text) => writer.add_text(&text),
            Event::Code(text) => {
                writer.add_tag("<code>");
                writer.add_text(&text);
                writer.add_tag("</code>");
            }
            Event::SoftBreak => writer.has_soft_break = true,
            Event::HardBreak => {
                writer.add_tag("<br>");
                writer.text.push('\n');
            }
            Event::Rule => writer.add_tag("<hr>"),
            _ => {}
        }
    }
    (writer.text.trim().to_string(), writer.html)
}

fn parse_address(address: &str, schemes: &[&str]) -> Option<Url> {
    Url::parse(address).ok().filter(|url| schemes.contains(&url.scheme()))
}

impl Writer {
    fn add_tag(&mut self, tag: &str) {
        if self.images == 0 {
            self.html += tag;
        }
    }

    fn add_text(&mut self, text: &str) {
        self.join_lines(text.chars().next());
        self.html += &Escaped(text).to_string();
        self.text += text;
    }

    /// Chinese has no spaces, so a line end in the source adds none.
    fn join_lines(&mut self, next: Option<char>) {
        let is_wide = |c: Option<char>| c.is_some_and(|c| c >= '\u{2e80}');
        if std::mem::take(&mut self.has_soft_break) && !(is_wide(self.text.chars().next_back()) && is_wide(next)) {
            self.html.push(' ');
            self.text.push(' ');
        }
    }

    /// Ends the plain text with this many line ends.
    fn end_lines(&mut self, count: usize) {
        self.text.truncate(self.text.trim_end().len());
        self.text += &"\n".repeat(count);
    }

    /// Starts an element in the plain text. Returns its HTML name and attributes; none if it has no tags.
    fn begin(&mut self, tag: &Tag<'_>, link: Option<&Url>) -> Option<(String, String)> {
        let is_in_list = !self.lists.is_empty();
        if !is_in_list
            && matches!(
                tag,
                Tag::Paragraph
                    | Tag::Heading { .. }
                    | Tag::CodeBlock(_)
                    | Tag::HtmlBlock
                    | Tag::List(_)
                    | Tag::Table(_)
            )
        {
            self.end_lines(2);
        }
        let (name, attributes) = match tag {
            Tag::Paragraph | Tag::HtmlBlock => ("p", String::new()),
            Tag::Heading { level, .. } => return Some((level.to_string(), String::new())),
            Tag::BlockQuote(_) => ("blockquote", String::new()),
            Tag::CodeBlock(_) => ("pre", String::new()),
            Tag::Emphasis => ("em", String::new()),
            Tag::Strong => ("strong", String::new()),
            Tag::Strikethrough => {
                // Without a mark, an old price would read like the current one.
                self.text += "~~";
                ("s", String::new())
            }
            Tag::Link { .. } => ("a", format!(r#" href="{}" rel="noreferrer""#, Escaped(link?.as_str()))),
            Tag::List(first) => {
                self.lists.push(*first);
                first.map_or(("ul", String::new()), |first| ("ol", format!(r#" start="{first}""#)))
            }
            Tag::Item => {
                self.end_lines(if self.text.ends_with("\n\n") { 2 } else { 1 });
                let number = self.lists.last_mut()?.as_mut().map(|next| std::mem::replace(next, *next + 1));
                self.text += &"  ".repeat(self.lists.len().min(DEPTH_MAX) - 1);
                self.text += &number.map_or("• ".to_string(), |number| format!("{number}. "));
                ("li", String::new())
            }
            Tag::Table(alignments) => {
                self.alignments.clone_from(alignments);
                ("table", r#" style="border-collapse: collapse""#.to_string())
            }
            Tag::TableHead | Tag::TableRow => {
                (self.column, self.is_in_head) = (0, *tag == Tag::TableHead);
                ("tr", String::new())
            }
            Tag::TableCell => {
                let align = match self.alignments.get(self.column) {
                    Some(Alignment::Right) => "right",
                    Some(Alignment::Center) => "center",
                    _ => "left",
                };
                self.text += if self.column > 0 { " | " } else { "" };
                self.column += 1;
                (if self.is_in_head { "th" } else { "td" }, format!(r#" style="{CELL_STYLE}; text-align: {align}""#))
            }
            _ => return None,
        };
        Some((name.to_string(), attributes))
    }

    fn open_element(&mut self, tag: &Tag<'_>) {
        self.join_lines(None);
        let (mut closing, mut link) = (String::new(), None);
        match tag {
            Tag::Link { link_type: LinkType::Email, dest_url, .. } => {
                link = Url::parse(&format!("mailto:{dest_url}")).ok()
            }
            Tag::Link { dest_url, .. } => link = parse_address(dest_url, LINK_SCHEMES),
            Tag::Image { dest_url, .. } => {
                if let Some(url) = parse_address(dest_url, IMAGE_SCHEMES) {
                    self.add_tag(&format!(r#"<img src="{}" style="max-width: 100%" alt=""#, Escaped(url.as_str())));
                    closing = r#"">"#.to_string();
                }
                self.images += 1;
            }
            _ => {}
        }
        if let Some((name, attributes)) = self.begin(tag, link.as_ref()) {
            self.add_tag(&format!("<{name}{attributes}>"));
            closing = format!("</{name}>");
        }
        self.open.push(Open { closing, start: self.text.len(), link });
    }

    fn close_element(&mut self, tag: TagEnd) {
        let Some(Open { closing, start, link }) = self.open.pop() else { return };
        match tag {
            TagEnd::Image => self.images -= 1,
            TagEnd::List(_) => drop(self.lists.pop()),
            TagEnd::Strikethrough => self.text += "~~",
            TagEnd::Paragraph | TagEnd::Heading(_) | TagEnd::TableHead | TagEnd::TableRow => self.end_lines(1),
            _ => {}
        }
        self.add_tag(&closing);
        // A link's address follows its text, unless they are the same.
        let shown = self.text.get(start..).unwrap_or_default().trim_end_matches('/');
        if let Some(link) = link.filter(|link| ![link.as_str().trim_end_matches('/'), link.path()].contains(&shown)) {
            self.text += &format!(" ({link})");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_offer_has_a_picture_a_table_and_an_old_price() {
        let (text, html) = convert_markdown(
            "# Sale\n[![New *\"shoes\"*](https://a.test/p.png)](https://a.test/)\n\n\
             | Item | Price |\n|---|--:|\n| A \\| B | ~~99~~ 49 |\n\n1. [Call](tel:+123)\n   - <a@a.test>\n2. Two",
        );
        assert_eq!(
            text,
            "Sale\n\nNew \"shoes\" (https://a.test/)\n\nItem | Price\nA | B | ~~99~~ 49\n\n\
             1. Call (tel:+123)\n  • a@a.test\n2. Two"
        );
        for part in [
            r#"<img src="https://a.test/p.png" style="max-width: 100%" alt="New &quot;shoes&quot;"></a>"#,
            r#"text-align: right"><s>99</s> 49</td></tr></table>"#,
            r#"<ol start="1"><li><a href="tel:+123""#,
            r#"<a href="mailto:a@a.test""#,
        ] {
            assert!(html.contains(part), "{html}");
        }
    }

    #[test]
    fn other_markup_stays_text() {
        let (text, html) = convert_markdown("亲 ~快来~ <b>\n[a](javascript:b) ![c](data:d)\n\n你\n好");
        assert_eq!(text, "亲 ~快来~ <b> a c\n\n你好");
        assert_eq!(html, "<p>亲 ~快来~ &lt;b&gt; a c</p><p>你好</p>");
    }
}
