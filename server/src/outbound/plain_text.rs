//! The plain text of a mail in HTML.

use html2text::config::with_decorator;
use html2text::render::{TaggedLine, TextDecorator};

/// Mail programs wrap the lines. Wrapping them here would break addresses.
const WIDTH: usize = 10_000;
/// What pads the hidden preview text of a mail.
const FILLERS: [char; 4] = ['\u{34f}', '\u{ad}', '\u{200b}', '\u{200c}'];
/// Put into each link, since html2text drops one without text, as around a picture.
const PLACEHOLDER: &str = "\u{feff}";

/// None if it has no text.
pub(super) fn write_plain_text(html: &str) -> Option<String> {
    let html =
        ["</a>", "</A>"].iter().fold(html.to_string(), |html, end| html.replace(end, &[PLACEHOLDER, end].concat()));
    // The tables of a mail are its layout.
    let config = with_decorator(Decorator::default()).raw_mode(true).allow_width_overflow();
    let text = config.string_from_read(html.as_bytes(), WIDTH).ok()?.replace(PLACEHOLDER, "");
    let is_blank = |c: char| c.is_whitespace() || FILLERS.contains(&c);
    let mut lines = text.lines().map(|line| line.trim_end_matches(is_blank)).collect::<Vec<_>>();
    lines.dedup_by(|line, previous| line.is_empty() && previous.is_empty());
    Some(lines.join("\n").trim().to_string()).filter(|text| !text.is_empty())
}

/// Writes a link as `text (address)`, as for Markdown, and no other markup.
#[derive(Default)]
struct Decorator {
    target: String,
}

impl TextDecorator for Decorator {
    type Annotation = ();

    fn decorate_link_start(&mut self, url: &str) -> (String, ()) {
        url.clone_into(&mut self.target);
        (String::new(), ())
    }

    fn decorate_link_end(&mut self) -> String {
        let target = std::mem::take(&mut self.target);
        if target.contains(':') { format!(" ({target})") } else { String::new() }
    }

    fn decorate_em_start(&self) -> (String, ()) {
        (String::new(), ())
    }

    fn decorate_em_end(&self) -> String {
        String::new()
    }

    fn decorate_strong_start(&self) -> (String, ()) {
        (String::new(), ())
    }

    fn decorate_strong_end(&self) -> String {
        String::new()
    }

    fn decorate_strikeout_start(&self) -> (String, ()) {
        (String::new(), ())
    }

    fn decorate_strikeout_end(&self) -> String {
        String::new()
    }

    fn decorate_code_start(&self) -> (String, ()) {
        (String::new(), ())
    }

    fn decorate_code_end(&self) -> String {
        String::new()
    }

    fn decorate_superscript_start(&self) -> (String, ()) {
        (String::new(), ())
    }

    fn decorate_superscript_end(&self) -> String {
        String::new()
    }

    fn decorate_preformat_first(&self) {}

    fn decorate_preformat_cont(&self) {}

    fn decorate_image(&mut self, _: &str, title: &str) -> (String, ()) {
        (title.to_string(), ())
    }

    fn header_prefix(&self, _: usize) -> String {
        String::new()
    }

    fn quote_prefix(&self) -> String {
        "> ".to_string()
    }

    fn unordered_item_prefix(&self) -> String {
        "- ".to_string()
    }

    fn ordered_item_prefix(&self, number: i64) -> String {
        format!("{number}. ")
    }

    fn make_subblock_decorator(&self) -> Decorator {
        Decorator::default()
    }

    fn finalise(&mut self, _: Vec<String>) -> Vec<TaggedLine<()>> {
        Vec::new()
    }
}
