//! A PDF of several pages, from items that the caller has laid out. Lengths are points from the top left corner.

use std::sync::LazyLock;

use krilla::Document;
use krilla::action::LinkAction;
use krilla::annotation::{Annotation, LinkAnnotation, Target};
use krilla::color::rgb;
use krilla::destination::XyzDestination;
use krilla::geom::{PathBuilder, Point, Rect, Size, Transform};
use krilla::metadata::Metadata;
use krilla::outline::{Outline, OutlineNode};
use krilla::page::PageSettings;
use krilla::paint::{Fill, LineJoin, Stroke};
use krilla::surface::Surface;
use krilla::text::{Font, GlyphId, KrillaGlyph};
use krilla_svg::{SurfaceExt, SvgSettings};

use super::{failed, tree};
use crate::{Result, font};

/// There is one weight of the font, so bold text is also stroked, by this share of its size.
const BOLD_STROKE: f32 = 0.035;
const ITALIC_SLANT: f32 = 0.2;

/// A rectangle on a page.
#[derive(Clone, Copy, Debug)]
pub struct Frame {
    pub left: f32,
    pub top: f32,
    pub width: f32,
    pub height: f32,
}

/// How text is drawn. Colours are `0xRRGGBB`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct TextStyle {
    pub size: f32,
    pub color: u32,
    pub bold: bool,
    pub italic: bool,
}

/// Something on a page.
#[derive(Clone, Debug)]
pub enum Item {
    Text {
        left: f32,
        baseline: f32,
        text: String,
        style: TextStyle,
    },
    Fill(Frame, u32),
    /// The SVG of a chart.
    Chart(Frame, String),
    Link(Frame, String),
}

/// An entry of the outline. It nests below the nearest earlier entry of a lower level.
#[derive(Clone, Debug)]
pub struct Bookmark {
    pub title: String,
    pub level: u8,
    pub page: usize,
    pub top: f32,
}

/// The width of a character in em.
pub fn measure_char(c: char) -> f32 {
    font::width(c.encode_utf8(&mut [0; 4]), 1.0) as f32
}

/// Whether one of the fonts has the character.
pub fn has_glyph(c: char) -> bool {
    font::covers(c)
}

/// Writes a document page by page.
pub struct PagedDocument {
    document: Document,
    size: Size,
}

impl PagedDocument {
    /// # Errors
    /// XX000 for a size that is not positive.
    pub fn new(title: &str, language: &str, width: f32, height: f32) -> Result<PagedDocument> {
        let mut document = Document::new();
        let metadata = Metadata::new().title(title.to_string()).language(language.to_string());
        document.set_metadata(metadata.creator("Sightline".to_string()));
        Ok(PagedDocument { document, size: Size::from_wh(width, height).ok_or_else(|| failed("it has no size"))? })
    }

    /// # Errors
    /// XX000 if the SVG of a chart is not accepted.
    pub fn add_page(&mut self, items: &[Item]) -> Result<()> {
        let mut page = self.document.start_page_with(PageSettings::new(self.size));
        let (mut surface, mut links) = (page.surface(), Vec::new());
        for item in items {
            match item {
                Item::Text { left, baseline, text, style } => draw_text(&mut surface, *left, *baseline, text, *style),
                Item::Fill(frame, color) => fill_frame(&mut surface, *frame, *color),
                Item::Chart(frame, svg) => draw_chart(&mut surface, *frame, svg)?,
                Item::Link(frame, url) => links.extend(to_rect(*frame).map(|rect| (rect, url.clone()))),
            }
        }
        surface.finish();
        for (rect, url) in links {
            let target = Target::Action(LinkAction::new(url).into());
            page.add_annotation(Annotation::new_link(LinkAnnotation::new(rect, target), None));
        }
        page.finish();
        Ok(())
    }

    /// # Errors
    /// XX000 if a font cannot be embedded.
    pub fn finish(mut self, bookmarks: &[Bookmark]) -> Result<Vec<u8>> {
        if !bookmarks.is_empty() {
            let mut outline = Outline::new();
            nest_bookmarks(bookmarks).into_iter().for_each(|node| outline.push_child(node));
            self.document.set_outline(outline);
        }
        self.document.finish().map_err(failed)
    }
}

fn nest_bookmarks(mut bookmarks: &[Bookmark]) -> Vec<OutlineNode> {
    let mut nodes = Vec::new();
    while let Some((first, rest)) = bookmarks.split_first() {
        let (children, later) = rest.split_at(rest.iter().take_while(|next| next.level > first.level).count());
        let mut node =
            OutlineNode::new(first.title.clone(), XyzDestination::new(first.page, Point::from_xy(0.0, first.top)));
        nest_bookmarks(children).into_iter().for_each(|child| node.push_child(child));
        nodes.push(node);
        bookmarks = later;
    }
    nodes
}

fn to_rect(frame: Frame) -> Option<Rect> {
    Rect::from_xywh(frame.left, frame.top, frame.width, frame.height)
}

fn to_rgb(color: u32) -> rgb::Color {
    let [_, red, green, blue] = color.to_be_bytes();
    rgb::Color::new(red, green, blue)
}

fn fill_frame(surface: &mut Surface<'_>, frame: Frame, color: u32) {
    let mut builder = PathBuilder::new();
    to_rect(frame).into_iter().for_each(|rect| builder.push_rect(rect));
    if let Some(path) = builder.finish() {
        surface.set_fill(Some(Fill { paint: to_rgb(color).into(), ..Fill::default() }));
        surface.set_stroke(None);
        surface.draw_path(&path);
    }
}

fn draw_chart(surface: &mut Surface<'_>, frame: Frame, svg: &str) -> Result<()> {
    let (tree, size) = (tree(svg)?, Size::from_wh(frame.width, frame.height).ok_or_else(|| failed("it has no size"))?);
    surface.set_stroke(None);
    surface.push_transform(&Transform::from_translate(frame.left, frame.top));
    let drawn = surface.draw_svg(&tree, size, SvgSettings::default());
    surface.pop();
    drawn.ok_or_else(|| failed("krilla does not take it"))
}

/// A character that no font has is drawn as the first font's empty box, and can still be copied.
fn draw_text(surface: &mut Surface<'_>, left: f32, baseline: f32, text: &str, style: TextStyle) {
    static FONTS: LazyLock<Vec<Option<Font>>> =
        LazyLock::new(|| font::list_files().map(|file| Font::new(file.into(), 0)).collect());
    let color = to_rgb(style.color);
    surface.set_fill(Some(Fill { paint: color.into(), ..Fill::default() }));
    surface.set_stroke(style.bold.then(|| Stroke {
        paint: color.into(),
        width: style.size * BOLD_STROKE,
        line_join: LineJoin::Round,
        ..Stroke::default()
    }));
    if style.italic {
        surface.push_transform(&Transform::from_row(1.0, 0.0, -ITALIC_SLANT, 1.0, ITALIC_SLANT * baseline, 0.0));
    }
    let glyphs = Vec::from_iter(text.char_indices().map(|(at, c)| {
        let (face, id) = font::find_glyph(c).unwrap_or_default();
        let range = at..at + c.len_utf8();
        (face, KrillaGlyph::new(GlyphId::new(id.into()), measure_char(c), 0.0, 0.0, 0.0, range, None))
    }));
    let mut x = left;
    for run in glyphs.chunk_by(|a, b| a.0 == b.0) {
        let shaped = Vec::from_iter(run.iter().map(|(_, glyph)| glyph.clone()));
        if let Some(font) = &FONTS[run[0].0] {
            surface.draw_glyphs(Point::from_xy(x, baseline), &shaped, font.clone(), text, style.size, false);
        }
        x += shaped.iter().map(|glyph| glyph.x_advance).sum::<f32>() * style.size;
    }
    if style.italic {
        surface.pop();
    }
}
