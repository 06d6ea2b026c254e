//! What is drawn, in pixels from the upper left, the later over the earlier.
//!
//! The scene takes no text that would touch another or leave the picture. So who writes first has the right of way, and who has
//! a second choice asks whether the first was taken.

use std::collections::BTreeSet;

use crate::font;
use crate::spec::Dash;
use crate::theme::{Color, Theme};

/// The height of a line of text, by its size.
pub(crate) const LINE: f64 = 1.25;
/// Each is held against all before it.
const TEXTS_MAX: usize = 3000;

pub(crate) type Point = (f64, f64);

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Rect {
    pub left: f64,
    pub top: f64,
    pub right: f64,
    pub bottom: f64,
}

impl Rect {
    /// Between two corners.
    pub(crate) fn new(a: Point, b: Point) -> Rect {
        Rect { left: a.0.min(b.0), top: a.1.min(b.1), right: a.0.max(b.0), bottom: a.1.max(b.1) }
    }

    pub(crate) fn sized(corner: Point, width: f64, height: f64) -> Rect {
        Rect::new(corner, (corner.0 + width, corner.1 + height))
    }

    pub(crate) fn width(&self) -> f64 {
        (self.right - self.left).max(0.0)
    }

    pub(crate) fn height(&self) -> f64 {
        (self.bottom - self.top).max(0.0)
    }

    pub(crate) fn middle(&self) -> Point {
        (self.left.midpoint(self.right), self.top.midpoint(self.bottom))
    }

    pub(crate) fn inset(&self, by: f64) -> Rect {
        let (x, y) = (by.min(self.width() / 4.0), by.min(self.height() / 4.0));
        Rect { left: self.left + x, top: self.top + y, right: self.right - x, bottom: self.bottom - y }
    }

    /// On whole pixels, where edges are sharp; unless that would change its size much.
    pub(crate) fn snapped(&self) -> Rect {
        let snap = |a: f64, b: f64| if b - a >= 4.0 { (a.round(), b.round()) } else { (a, b) };
        let ((left, right), (top, bottom)) = (snap(self.left, self.right), snap(self.top, self.bottom));
        Rect { left, top, right, bottom }
    }

    /// Cuts a strip off its top, and answers the middle of that.
    pub(crate) fn take_top(&mut self, height: f64) -> f64 {
        self.top += height;
        self.top - height / 2.0
    }

    pub(crate) fn take_bottom(&mut self, height: f64) -> f64 {
        self.bottom -= height;
        self.bottom + height / 2.0
    }

    /// So many cells, row by row.
    pub(crate) fn grid(self, count: usize, columns: usize, gap: f64) -> impl Iterator<Item = Rect> {
        let (width, height) =
            ((self.width() + gap) / columns as f64, (self.height() + gap) / count.div_ceil(columns) as f64);
        let corner =
            move |n: usize| (self.left + (n % columns) as f64 * width, self.top + (n / columns) as f64 * height);
        (0..count).map(move |n| Rect::sized(corner(n), (width - gap).max(1.0), (height - gap).max(1.0)))
    }

    pub(crate) fn holds(&self, other: &Rect) -> bool {
        self.left <= other.left && other.right <= self.right && self.top <= other.top && other.bottom <= self.bottom
    }

    pub(crate) fn meets(&self, other: &Rect) -> bool {
        self.left < other.right && other.left < self.right && self.top < other.bottom && other.top < self.bottom
    }
}

/// An outline, as SVG writes it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Path(pub String);

impl Path {
    /// With a command more. Numbers have one decimal, and are written by hand: they are most of an SVG.
    pub(crate) fn then(mut self, command: char, numbers: &[f64]) -> Path {
        self.0.push(command);
        for (n, number) in numbers.iter().enumerate() {
            let tenths = (number.abs().min(1e6) * 10.0 + 0.5) as u32;
            self.0.extend(if *number < 0.0 { Some('-') } else { (n > 0).then_some(' ') });
            let digit = |power: u32| char::from(b'0' + (tenths / 10_u32.pow(power) % 10) as u8);
            self.0.extend((1..=tenths.max(10).ilog10()).rev().map(digit));
            self.0.extend(['.', digit(0)].into_iter().filter(|_| !tenths.is_multiple_of(10)));
        }
        self
    }

    pub(crate) fn line(points: impl IntoIterator<Item = Point>) -> Path {
        points
            .into_iter()
            .enumerate()
            .fold(Path::default(), |path, (n, (x, y))| path.then(if n == 0 { 'M' } else { 'L' }, &[x, y]))
    }

    pub(crate) fn closed(self) -> Path {
        self.then('Z', &[])
    }

    pub(crate) fn rect(Rect { left, top, right, bottom }: Rect) -> Path {
        Path::line([(left, top)]).then('H', &[right]).then('V', &[bottom]).then('H', &[left]).closed()
    }

    pub(crate) fn circle((x, y): Point, radius: f64) -> Path {
        let r = (radius * 10.0).round() / 10.0;
        [2.0, -2.0]
            .into_iter()
            .fold(Path::line([(x - r, y)]), |path, way| path.then('a', &[r, r, 0.0, 1.0, 0.0, way * r, 0.0]))
    }
}

/// How an outline is filled, or else followed by a line.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Paint {
    pub color: Color,
    /// The width of the line.
    pub stroke: Option<f64>,
    /// What is filled is hatched by it.
    pub dash: Dash,
    pub opacity: f64,
}

impl Paint {
    pub(crate) fn fill(color: Color) -> Paint {
        Paint { color, stroke: None, dash: Dash::Solid, opacity: 1.0 }
    }

    pub(crate) fn line(color: Color, width: f64) -> Paint {
        Paint { stroke: Some(width), ..Paint::fill(color) }
    }

    pub(crate) fn faded(self, opacity: f64) -> Paint {
        Paint { opacity, ..self }
    }

    pub(crate) fn dashed(self, dash: Dash) -> Paint {
        Paint { dash, ..self }
    }
}

/// Which end of a text stands at its place.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Anchor {
    Start,
    Middle,
    End,
}

/// How a text is written.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pen {
    pub size: f64,
    pub color: Color,
    pub anchor: Anchor,
    /// It is read upwards.
    pub turned: bool,
    /// It stands on a patch of the ground, since marks may lie behind it.
    pub backed: bool,
}

impl Pen {
    pub(crate) fn new(size: f64, color: Color, anchor: Anchor) -> Pen {
        Pen { size: (size * 10.0).round() / 10.0, color, anchor, turned: false, backed: false }
    }

    pub(crate) fn backed(self) -> Pen {
        Pen { backed: true, ..self }
    }

    /// The room of a text whose middle line goes through this point.
    pub(crate) fn bounds(&self, (x, y): Point, text: &str) -> Rect {
        let (width, half) = (font::width(text, self.size), 0.6 * self.size);
        let before = width * f64::from(self.anchor as u8) / 2.0;
        match self.turned {
            true => Rect::sized((x - half, y + before), 2.0 * half, -width),
            false => Rect::sized((x - before, y - half), width, 2.0 * half),
        }
    }
}

#[derive(Debug)]
pub(crate) enum Item {
    Path(Path, Paint),
    Text(Point, String, Pen),
    /// A PNG.
    Image(Rect, Vec<u8>),
    /// What follows is cut off outside of this, until there is none.
    Clip(Option<Rect>),
}

/// What a page's script knows of an item.
#[derive(Clone, Debug, Default)]
pub(crate) struct Tag {
    pub series: Option<usize>,
    /// It stands for its series in the legend.
    pub key: bool,
    pub tip: String,
    /// What a click supplies: raw values by channel, or a table's `row` as JSON.
    pub values: Vec<(&'static str, String)>,
}

/// See the module.
pub(crate) struct Scene {
    pub frame: Rect,
    pub ground: Color,
    pub items: Vec<(Item, Tag)>,
    /// The room between the axes of each facet, and the values of its lines, for a page's script; none unless it is for one.
    pub panels: Option<Vec<serde_json::Value>>,
    pub warnings: Vec<String>,
    taken: Vec<Rect>,
    missing: BTreeSet<char>,
}

impl Scene {
    pub(crate) fn new(width: f64, height: f64, theme: &Theme) -> Scene {
        let (items, warnings, taken, missing) = Default::default();
        Scene {
            frame: Rect::sized((0.0, 0.0), width, height),
            ground: theme.ground,
            items,
            panels: None,
            warnings,
            taken,
            missing,
        }
    }

    pub(crate) fn add(&mut self, item: Item) -> &mut Tag {
        self.items.push((item, Tag::default()));
        &mut self.items.last_mut().expect("one was pushed").1
    }

    pub(crate) fn path(&mut self, path: Path, paint: Paint) -> &mut Tag {
        self.add(Item::Path(path, paint))
    }

    pub(crate) fn rect(&mut self, rect: Rect, paint: Paint) -> &mut Tag {
        self.path(Path::rect(rect.snapped()), paint)
    }

    /// A line of one pixel, across or down.
    pub(crate) fn hairline(&mut self, from: Point, to: Point, color: Color) {
        let line = Rect::new((from.0.round(), from.1.round()), (to.0.round(), to.1.round()));
        self.rect(
            Rect::sized((line.left, line.top), line.width().max(1.0), line.height().max(1.0)),
            Paint::fill(color),
        );
    }

    /// Writes a text if there is room for it.
    pub(crate) fn text(&mut self, at: Point, text: &str, pen: Pen) -> Option<&mut Tag> {
        let bounds = pen.bounds(at, text);
        let apart =
            if pen.turned { bounds } else { Rect { left: bounds.left - 2.0, right: bounds.right + 2.0, ..bounds } };
        let free = self.taken.len() < TEXTS_MAX
            && self.frame.holds(&bounds)
            && !self.taken.iter().any(|other| other.meets(&apart));
        if !free || text.trim().is_empty() {
            return None;
        }
        self.taken.push(bounds);
        self.missing.extend(text.chars().filter(|c| !font::covers(*c)));
        if pen.backed {
            self.rect(apart, Paint::fill(self.ground).faded(0.8));
        }
        Some(self.add(Item::Text(at, text.to_string(), pen)))
    }

    /// Writes as much of a text as is so wide.
    pub(crate) fn text_within(&mut self, at: Point, text: &str, room: f64, pen: Pen) -> Option<&mut Tag> {
        self.text(at, &font::cut(text, pen.size, room), pen)
    }

    /// All is drawn: each warning is there once.
    pub(crate) fn close(&mut self) {
        let codes = Vec::from_iter(self.missing.iter().take(12).map(|c| format!("U+{:04X}", u32::from(*c)))).join(", ");
        let missing = format!(
            "no font has a glyph for {codes}: PNG and PDF show a question mark; see the setting chart_font_dir"
        );
        self.warnings.extend((!codes.is_empty()).then_some(missing));
        self.warnings.sort();
        self.warnings.dedup();
    }
}

/// Moves ascending places as little as it takes to be `gap` apart, and between the two ends.
pub(crate) fn declutter(places: &mut [f64], gap: f64, (low, high): (f64, f64)) {
    // Neighbours that touch become a block around the mean of their wishes: (sum of wishes for its first, count).
    let mut blocks: Vec<(f64, f64)> = Vec::new();
    let start = |(sum, count): (f64, f64)| (sum / count).min(high - (count - 1.0) * gap).max(low);
    for place in places.iter() {
        let mut block = (*place, 1.0);
        while let Some((sum, count)) = blocks.pop_if(|before| start(*before) + before.1 * gap > start(block)) {
            block = (sum + block.0 - block.1 * count * gap, count + block.1);
        }
        blocks.push(block);
    }
    let moved =
        blocks.into_iter().flat_map(|block| (0..block.1 as u32).map(move |n| start(block) + f64::from(n) * gap));
    places.iter_mut().zip(moved).for_each(|(place, to)| *place = to);
}
