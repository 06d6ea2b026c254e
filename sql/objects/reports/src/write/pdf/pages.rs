//! The pages of a PDF while they are filled from top to bottom, and their paragraphs.

use std::collections::BTreeSet;

use sightline_chart::write::paged::{Bookmark, Frame, Item, TextStyle, has_glyph};

use sightline_chart::markdown::{Paragraph, Role};
use sightline_chart::write::lines::{break_lines, clean_text, measure_text};

pub(super) const INK: u32 = 0x1f2328;
pub(super) const MUTED: u32 = 0x59636e;
pub(super) const ACCENT: u32 = 0x0072b2;
pub(super) const RULE: u32 = 0xd0d7de;
const CODE_GROUND: u32 = 0xf3f5f7;

pub(super) const MARGIN: f32 = 44.0;
/// Includes the footer.
const BOTTOM_MARGIN: f32 = 54.0;
const INDENT: f32 = 16.0;
/// From the middle of a line to its baseline, in em.
const BASELINE: f32 = 0.36;

pub(super) fn plain_style(size: f32, color: u32) -> TextStyle {
    TextStyle { size, color, bold: false, italic: false }
}

pub(super) struct Pages {
    pub(super) width: f32,
    pub(super) height: f32,
    pub(super) items: Vec<Vec<Item>>,
    pub(super) bookmarks: Vec<Bookmark>,
    /// The characters that no font has.
    pub(super) missing: BTreeSet<char>,
    /// Where the free part of the last page begins.
    pub(super) top: f32,
    /// Headings that wait for what follows them, so that none ends a page.
    headings: Vec<Paragraph>,
    /// After PAGE BREAK. The next page begins with its first content, so none is empty.
    is_closed: bool,
}

/// The measures of a paragraph, in points.
struct Metrics {
    style: TextStyle,
    line_height: f32,
    space_before: f32,
    space_after: f32,
    left: f32,
}

impl Metrics {
    fn of(paragraph: &Paragraph) -> Metrics {
        let (size, space_before, space_after) = match paragraph.role {
            Role::Heading(0) => (20.0, 0.0, 2.0),
            Role::Heading(1) => (15.5, 12.0, 4.0),
            Role::Heading(2) => (13.0, 10.0, 4.0),
            Role::Heading(_) => (11.0, 6.0, 2.0),
            Role::Code => (9.0, 0.0, 8.0),
            Role::Body if paragraph.is_quoted => (10.0, 4.0, 6.0),
            Role::Body if paragraph.depth > 0 => (10.0, 0.0, 2.5),
            Role::Body | Role::Rule => (10.0, 0.0, 6.0),
        };
        let bold = matches!(paragraph.role, Role::Heading(_));
        let style = TextStyle { bold, ..plain_style(size, if paragraph.is_quoted { MUTED } else { INK }) };
        let inset = if paragraph.is_quoted || paragraph.role == Role::Code { 10.0 } else { 0.0 };
        let left = MARGIN + inset + INDENT * paragraph.depth as f32;
        Metrics { style, line_height: size * if bold { 1.4 } else { 1.65 }, space_before, space_after, left }
    }
}

impl Pages {
    pub(super) fn new(width: f32, height: f32) -> Pages {
        let (bookmarks, missing, headings) = Default::default();
        Pages { width, height, items: vec![Vec::new()], bookmarks, missing, top: MARGIN, headings, is_closed: false }
    }

    pub(super) fn body_width(&self) -> f32 {
        self.width - 2.0 * MARGIN
    }

    pub(super) fn body_height(&self) -> f32 {
        self.height - MARGIN - BOTTOM_MARGIN
    }

    pub(super) fn free_height(&self) -> f32 {
        if self.is_closed { 0.0 } else { self.height - BOTTOM_MARGIN - self.top }
    }

    pub(super) fn start_page(&mut self) {
        if self.top > MARGIN {
            self.items.push(Vec::new());
        }
        (self.top, self.is_closed) = (MARGIN, false);
    }

    pub(super) fn close_page(&mut self) {
        if !self.headings.is_empty() {
            self.make_room(0.0);
        }
        self.is_closed = true;
    }

    /// The height of the headings that wait.
    pub(super) fn measure_headings(&self) -> f32 {
        let measure = |heading: &Paragraph| {
            let metrics = Metrics::of(heading);
            let lines = break_lines(&heading.text(), self.measure_room(&metrics)).len();
            metrics.space_before + metrics.line_height * lines as f32 + metrics.space_after
        };
        self.headings.iter().map(measure).sum()
    }

    /// Starts a page unless the waiting headings and `height` fit on this one, and draws the headings.
    pub(super) fn make_room(&mut self, height: f32) {
        if self.measure_headings() + height > self.free_height() {
            self.start_page();
        }
        for heading in std::mem::take(&mut self.headings) {
            self.draw_paragraph(&heading);
        }
    }

    pub(super) fn push(&mut self, item: Item) {
        self.items.last_mut().expect("there is always a page").push(item);
    }

    pub(super) fn fill_across(&mut self, top: f32, height: f32, color: u32) {
        self.push(Item::Fill(Frame { left: MARGIN, top, width: self.body_width(), height }, color));
    }

    /// Draws a line of text around the height `middle`.
    pub(super) fn draw_text(&mut self, left: f32, middle: f32, text: &str, style: TextStyle) {
        self.missing.extend(text.chars().filter(|c| !c.is_ascii() && !has_glyph(*c)));
        if !text.is_empty() {
            self.push(Item::Text { left, baseline: middle + BASELINE * style.size, text: text.to_string(), style });
        }
    }

    pub(super) fn add_paragraph(&mut self, mut paragraph: Paragraph) {
        paragraph.spans.iter_mut().for_each(|span| span.text = clean_text(&span.text));
        if matches!(paragraph.role, Role::Heading(_)) {
            return self.headings.push(paragraph);
        }
        self.make_room(2.0 * Metrics::of(&paragraph).line_height);
        if paragraph.role == Role::Rule {
            self.fill_across(self.top + 5.0, 0.5, RULE);
            self.top += 14.0;
        } else {
            self.draw_paragraph(&paragraph);
        }
    }

    /// In em.
    fn measure_room(&self, metrics: &Metrics) -> f32 {
        (self.width - MARGIN - metrics.left) / metrics.style.size
    }

    fn draw_paragraph(&mut self, paragraph: &Paragraph) {
        let (metrics, text) = (Metrics::of(paragraph), paragraph.text());
        let Metrics { style, line_height, left, .. } = metrics;
        if self.top > MARGIN {
            self.top += metrics.space_before;
        }
        let mut end = 0;
        let ranges = Vec::from_iter(paragraph.spans.iter().map(|span| {
            end += span.text.len();
            end - span.text.len()..end
        }));
        for (number, line) in break_lines(&text, self.measure_room(&metrics)).into_iter().enumerate() {
            if line_height > self.free_height() {
                self.start_page();
            }
            let (top, middle) = (self.top, self.top + line_height / 2.0);
            if let (0, Role::Heading(level @ 1..)) = (number, paragraph.role) {
                self.bookmarks.push(Bookmark { title: text.clone(), level, page: self.items.len() - 1, top });
            }
            if paragraph.role == Role::Code {
                self.fill_across(top, line_height + 0.2, CODE_GROUND);
            }
            if paragraph.is_quoted {
                self.push(Item::Fill(Frame { left: MARGIN, top, width: 2.0, height: line_height + 0.2 }, RULE));
            }
            if let Some(label) = paragraph.marker.filter(|_| number == 0).map(|marker| marker.label()) {
                self.draw_text(left - 4.0 - measure_text(&label) * style.size, middle, &label, style);
            }
            let (mut x, first) = (left, ranges.partition_point(|range| range.end <= line.start));
            for (span, range) in paragraph.spans.iter().zip(&ranges).skip(first).take_while(|(_, r)| r.start < line.end)
            {
                let piece = &text[range.start.max(line.start)..range.end.min(line.end)];
                let frame = Frame {
                    left: x,
                    top: top + 2.0,
                    width: measure_text(piece) * style.size,
                    height: line_height - 4.0,
                };
                if span.code {
                    self.push(Item::Fill(frame, CODE_GROUND));
                }
                span.link.iter().for_each(|link| self.push(Item::Link(frame, link.clone())));
                let color = if span.link.is_some() { ACCENT } else { style.color };
                self.draw_text(
                    x,
                    middle,
                    piece,
                    TextStyle { bold: style.bold || span.bold, italic: span.italic, color, ..style },
                );
                x += frame.width;
            }
            self.top += line_height;
        }
        self.top += metrics.space_after;
    }
}
