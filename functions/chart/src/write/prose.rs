//! Paragraphs of Markdown as HTML, as a picture, and as plain text.

use super::lines::{break_lines, clean_text};
use super::{Escaped, svg};
use crate::markdown::{Marker, Paragraph, Role, Span};
use crate::scene::{Anchor, Pen, Scene};
use crate::theme::Theme;
use crate::{font, options};

const MARGIN: f64 = 14.0;
/// Of each level of a list, and of a quotation.
const INDENT: f64 = 18.0;
/// By the size of the type.
const LINE_HEIGHT: f64 = 1.5;

fn write_span(span: &Span) -> String {
    let mut html = Escaped(&span.text).to_string();
    if span.text == "\n" {
        html = "<br>".to_string();
    }
    for (tag, _) in [("code", span.code), ("em", span.italic), ("strong", span.bold)].iter().filter(|(_, is)| *is) {
        html = format!("<{tag}>{html}</{tag}>");
    }
    match &span.link {
        Some(link) => format!(r#"<a href="{}" rel="noreferrer">{html}</a>"#, Escaped(link)),
        None => html,
    }
}

/// Markup in which all text is escaped, and whose links are only to the web or to mail.
pub fn write_html(paragraphs: &[Paragraph]) -> String {
    // The tags of the open lists, each of which has an open item.
    let (mut html, mut lists) = (String::new(), Vec::<&str>::new());
    let close_lists = |html: &mut String, lists: &mut Vec<&str>, depth: usize| {
        html.extend(lists.drain(depth.min(lists.len())..).rev().map(|tag| format!("</li></{tag}>")));
    };
    for paragraph in paragraphs {
        close_lists(&mut html, &mut lists, paragraph.depth);
        if let Some(marker) = paragraph.marker {
            let (tag, item) = match marker {
                Marker::Bullet => ("ul", "<li>".to_string()),
                Marker::Number(number) => ("ol", format!(r#"<li value="{number}">"#)),
            };
            if lists.len() == paragraph.depth && lists.last() == Some(&tag) {
                html += &format!("</li>{item}");
            } else {
                close_lists(&mut html, &mut lists, paragraph.depth - 1);
                html += &format!("<{tag}>{item}");
                lists.push(tag);
            }
        }
        let text = String::from_iter(paragraph.spans.iter().map(write_span));
        let element = match paragraph.role {
            Role::Body => format!("<p>{text}</p>"),
            // The title is the only h1.
            Role::Heading(level) => format!("<h{0}>{text}</h{0}>", level.max(2)),
            Role::Code => format!("<pre>{text}</pre>"),
            Role::Rule => "<hr>".to_string(),
        };
        html += &if paragraph.is_quoted { format!("<blockquote>{element}</blockquote>") } else { element };
    }
    close_lists(&mut html, &mut lists, 0);
    html
}

/// A link's address follows its text, unless they are the same.
pub fn write_text(paragraphs: &[Paragraph]) -> String {
    let write_link = |spans: &[Span]| {
        let text = String::from_iter(spans.iter().map(|span| span.text.as_str()));
        match spans[0].link.as_deref().filter(|link| link.trim_end_matches('/') != text.trim_end_matches('/')) {
            Some(link) => format!("{text} ({link})"),
            None => text,
        }
    };
    let mut text = String::new();
    for paragraph in paragraphs {
        let marker = paragraph.marker.map(|marker| marker.label() + " ").unwrap_or_default();
        let line = String::from_iter(paragraph.spans.chunk_by(|a, b| a.link == b.link).map(write_link));
        let gap = if text.is_empty() || paragraph.marker.is_some() { "" } else { "\n" };
        text += &format!("{gap}{}{marker}{}\n", "  ".repeat(paragraph.depth.saturating_sub(1)), clean_text(&line));
    }
    text.trim_end().to_string()
}

/// The fonts have one weight, so only sizes, colours and indents show. Text that has no room ends in an ellipsis.
pub(super) fn write_svg(paragraphs: &[Paragraph], theme: &Theme, width: f64, height: f64) -> String {
    let (mut scene, mut top) = (Scene::new(width, height, theme), MARGIN / 2.0);
    'tile: for (number, paragraph) in paragraphs.iter().enumerate() {
        let size =
            theme.em * if let Role::Heading(level) = paragraph.role { 1.7 - 0.1 * f64::from(level) } else { 1.1 };
        let pen = Pen::new(size, if paragraph.is_quoted { theme.muted } else { theme.text }, Anchor::Start);
        let left = MARGIN + INDENT * (paragraph.depth + usize::from(paragraph.is_quoted)) as f64;
        let (step, room, text) = (size * LINE_HEIGHT, width - left - MARGIN, clean_text(&paragraph.text()));
        let middle = top + step / 2.0;
        if paragraph.role == Role::Rule {
            scene.hairline((left, middle), (left + room, middle), theme.grid);
        }
        if let Some(marker) = paragraph.marker {
            scene.text((left - 5.0, middle), &marker.label(), Pen { anchor: Anchor::End, ..pen });
        }
        let lines = break_lines(&text, (room / size) as f32);
        for (n, range) in lines.iter().enumerate() {
            let (line, at) = (options::text(&text[range.clone()]), (left, top + step / 2.0));
            top += step;
            let has_more = n + 1 < lines.len() || number + 1 < paragraphs.len();
            if has_more && top + step > height {
                scene.text(at, &font::cut(&format!("{line} ..."), size, room), pen);
                break 'tile;
            }
            scene.text(at, &line, pen);
        }
        top += if paragraph.depth == 0 { 0.3 * size } else { 0.0 };
    }
    svg::svg(&scene, "", &options::text(&write_text(paragraphs)))
}
