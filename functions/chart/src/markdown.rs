//! Markdown as a flat list of paragraphs, which every format can lay out. Raw HTML is text, and an image is its description.

use pulldown_cmark::{Event, Parser, Tag, TagEnd};

/// Deeper lists are indented no further.
const DEPTH_MAX: usize = 6;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Role {
    #[default]
    Body,
    Heading(u8),
    Code,
    Rule,
}

#[derive(Clone, Debug, Default)]
pub struct Paragraph {
    pub role: Role,
    pub is_quoted: bool,
    /// How many lists enclose it.
    pub depth: usize,
    /// Set for the first paragraph of a list item.
    pub marker: Option<Marker>,
    pub spans: Vec<Span>,
}

#[derive(Clone, Copy, Debug)]
pub enum Marker {
    Bullet,
    Number(u64),
}

#[derive(Clone, Debug, Default)]
pub struct Span {
    pub text: String,
    pub bold: bool,
    pub italic: bool,
    pub code: bool,
    pub link: Option<String>,
}

impl Marker {
    pub fn label(self) -> String {
        match self {
            Marker::Bullet => "•".to_string(),
            Marker::Number(number) => format!("{number}."),
        }
    }
}

impl Paragraph {
    pub fn plain(role: Role, text: &str) -> Paragraph {
        Paragraph { role, spans: vec![Span { text: text.to_string(), ..Span::default() }], ..Paragraph::default() }
    }

    pub fn text(&self) -> String {
        self.spans.iter().map(|span| span.text.as_str()).collect()
    }
}

#[derive(Default)]
struct Reader {
    paragraphs: Vec<Paragraph>,
    spans: Vec<Span>,
    role: Role,
    marker: Option<Marker>,
    /// The next number of each open list; none for bullets.
    lists: Vec<Option<u64>>,
    quotes: usize,
    bold: usize,
    italic: usize,
    link: Option<String>,
    has_soft_break: bool,
}

/// `expand` is applied to every text and address after parsing, so what it inserts is never markup.
pub fn parse_markdown(source: &str, expand: &dyn Fn(&str) -> String) -> Vec<Paragraph> {
    let mut reader = Reader::default();
    for event in Parser::new(source) {
        match event {
            Event::Start(Tag::Strong) => reader.bold += 1,
            Event::End(TagEnd::Strong) => reader.bold -= 1,
            Event::Start(Tag::Emphasis) => reader.italic += 1,
            Event::End(TagEnd::Emphasis) => reader.italic -= 1,
            Event::Start(Tag::Link { dest_url, .. }) => reader.link = check_link(&expand(&dest_url)),
            Event::End(TagEnd::Link) => reader.link = None,
            Event::Start(Tag::Image { .. }) | Event::End(TagEnd::Image) => {}
            Event::Start(tag) => reader.open_block(&tag),
            Event::End(tag) => reader.close_block(tag),
            Event::Text(text) | Event::Html(text) | Event::InlineHtml(text) => reader.add_text(expand(&text), false),
            Event::Code(text) => reader.add_text(expand(&text), true),
            Event::SoftBreak => reader.has_soft_break = true,
            Event::HardBreak => reader.add_text("\n".to_string(), false),
            Event::Rule => {
                reader.end_paragraph();
                reader.paragraphs.push(Paragraph { role: Role::Rule, ..Paragraph::default() });
            }
            _ => {}
        }
    }
    reader.end_paragraph();
    reader.paragraphs
}

fn check_link(address: &str) -> Option<String> {
    url::Url::parse(address).ok().filter(|url| matches!(url.scheme(), "http" | "https" | "mailto")).map(String::from)
}

impl Reader {
    fn open_block(&mut self, tag: &Tag<'_>) {
        self.end_paragraph();
        match tag {
            Tag::Heading { level, .. } => self.role = Role::Heading(*level as u8),
            Tag::CodeBlock(_) => self.role = Role::Code,
            Tag::BlockQuote(_) => self.quotes += 1,
            Tag::List(first) => self.lists.push(*first),
            Tag::Item => {
                let number =
                    self.lists.last_mut().and_then(Option::as_mut).map(|next| std::mem::replace(next, *next + 1));
                self.marker = Some(number.map_or(Marker::Bullet, Marker::Number));
            }
            _ => {}
        }
    }

    fn close_block(&mut self, tag: TagEnd) {
        self.end_paragraph();
        match tag {
            TagEnd::BlockQuote(_) => self.quotes -= 1,
            TagEnd::List(_) => drop(self.lists.pop()),
            TagEnd::Item => self.marker = None,
            _ => self.role = Role::Body,
        }
    }

    fn add_text(&mut self, text: String, code: bool) {
        let is_wide = |c: Option<char>| c.is_some_and(|c| c >= '\u{2e80}');
        // Chinese has no spaces, so a line end in the source adds none.
        if std::mem::take(&mut self.has_soft_break)
            && let Some(last) = self.spans.last_mut()
            && !(is_wide(last.text.chars().next_back()) && is_wide(text.chars().next()))
        {
            last.text.push(' ');
        }
        self.spans.push(Span { text, bold: self.bold > 0, italic: self.italic > 0, code, link: self.link.clone() });
    }

    fn end_paragraph(&mut self) {
        let Some(last) = self.spans.last_mut() else { return };
        last.text.truncate(last.text.trim_end_matches('\n').len());
        self.paragraphs.push(Paragraph {
            role: self.role,
            is_quoted: self.quotes > 0,
            depth: self.lists.len().min(DEPTH_MAX),
            marker: self.marker.take(),
            spans: std::mem::take(&mut self.spans),
        });
    }
}
