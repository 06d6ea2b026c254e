//! Shapes between axes, in characters. The lines of the first series are braille, which has 2 × 4 dots to a character; those of
//! the others are a glyph each.

use sightline_types::chart_words::Channel::{Color, X, Y};
use unicode_width::UnicodeWidthStr;

use super::{fill, padded, shade, widest};
use crate::data::Data;
use crate::plot::Plot;
use crate::scene::{Point, Rect};
use crate::stat::{Geom, Shape};

const BRAILLE: char = '⠒';
const GLYPHS: [char; 9] = [BRAILLE, '*', 'o', '+', 'x', '~', '^', '=', '.'];

/// Places are in characters.
struct Canvas(Vec<Vec<char>>);

pub(super) fn glyph(geom: &Geom) -> char {
    match geom.shape {
        Shape::Area(..) | Shape::Bar(..) | Shape::Tile(..) => fill(geom),
        _ => GLYPHS[geom.tag.series.unwrap_or(0).min(GLYPHS.len() - 1)],
    }
}

pub(super) fn plot(data: &Data, geoms: &[Geom], facet: usize, columns: usize) -> Vec<String> {
    let usual = (data.spec.height / 25.0 / (data.facets.len() as f64).sqrt() - 3.0).clamp(5.0, 100.0) as usize;
    let lanes = data.across_and_up().1.labels.as_ref().map(|labels| labels.len().max(1));
    // The axes are those of a picture whose digits are as wide as a character.
    let cell = Rect::sized((0.0, 0.0), columns as f64 * 10.0, lanes.unwrap_or(usual).max(3) as f64 * 25.0 + 60.0);
    let mut plot = Plot::new(data, geoms, facet, cell, 0.0, 19.0);
    let steps = plot.up.ticks.len().max(2) - 1;
    let (height, margin) = (
        lanes.unwrap_or((usual / steps).max(1) * steps + 1),
        widest(plot.up.ticks.iter().map(|tick| &tick.1[0])).min(columns / 3),
    );
    let seconds = Vec::from_iter(plot.second.iter().flat_map(|axis| axis.ticks.clone()));
    let width = columns - margin - 3 - widest(seconds.iter().map(|tick| &tick.1[0])).min(columns / 3);
    // A tick is in the middle of its line; a lane is a line.
    let spare = lanes.map_or(0.5, |_| -plot.up.share(-0.5) / (plot.up.share(0.5) - plot.up.share(-0.5)));
    plot.area = Rect::new((0.0, spare), (width as f64 - 0.01, height as f64 - spare));
    let mut canvas = Canvas(vec![vec![' '; width]; height]);
    if data.spec.mark().value() == Color {
        let corner = |x, y| plot.at((x, y), false);
        data.of_facet(0, facet).iter().for_each(|row| {
            canvas.fill(corner(row[X] - 0.5, row[Y] - 0.5), corner(row[X] + 0.5, row[Y] + 0.5), shade(data, row[Color]))
        });
    } else {
        geoms.iter().filter(|geom| geom.is_in(facet)).for_each(|geom| canvas.draw(&plot, geom));
    }
    let line = |(row, glyphs): (usize, &Vec<char>)| {
        let label = |ticks: &[(f64, Vec<String>)], right| {
            ticks.iter().find(|tick| plot.top_of(tick.0, right) as usize == row).map(|tick| tick.1[0].clone())
        };
        let (left, right) = (label(&plot.up.ticks, false), label(&seconds, true).unwrap_or_default());
        let edge = if left.is_some() { '┤' } else { '│' };
        format!("{} {edge}{} {right}", padded(&left.unwrap_or_default(), margin, true), String::from_iter(glyphs))
    };
    canvas.0.iter().enumerate().map(line).chain(bottom(&plot, margin + 2, width)).collect()
}

/// The axis below, and its labels.
fn bottom(plot: &Plot<'_>, margin: usize, width: usize) -> Vec<String> {
    let (mut rule, mut lines) = (vec!['─'; width], [String::new(), String::new()]);
    for (value, labels) in &plot.across.ticks {
        let at = (plot.left_of(*value) as usize).min(width - 1);
        rule[at] = '┬';
        for (line, label) in lines.iter_mut().zip(labels) {
            let start =
                (margin + at).saturating_sub(label.width() / 2).min((margin + width + 1).saturating_sub(label.width()));
            if line.is_empty() || start > line.width() {
                *line = padded(line, start, false) + label;
            }
        }
    }
    [format!("{:>margin$}{}", '└', String::from_iter(rule))]
        .into_iter()
        .chain(lines)
        .filter(|line| !line.is_empty())
        .collect()
}

impl Canvas {
    fn draw(&mut self, plot: &Plot<'_>, geom: &Geom) {
        let (points, glyph) =
            (Vec::from_iter(geom.shape.points().into_iter().map(|point| plot.at(point, geom.right))), glyph(geom));
        match &geom.shape {
            Shape::Curve(_) | Shape::Path(_) => self.along(&points).for_each(|point| self.put(point, glyph)),
            Shape::Dot(..) | Shape::Raster(_) => points.into_iter().for_each(|point| self.put(point, glyph)),
            Shape::Bar(..) | Shape::Tile(..) => self.fill(points[0], points[1], glyph),
            // The bands of a stack; a tint would hide its line.
            Shape::Area(lower, upper) if geom.paint.opacity > 0.5 && lower.len() == upper.len() => {
                let (lower, upper) = points.split_at(lower.len());
                (0..self.0[0].len())
                    .map(|x| x as f64 + 0.5)
                    .for_each(|x| self.fill((x, height(lower, x)), (x, height(upper, x)), glyph));
            }
            Shape::Area(lower, _) if lower.len() > 2 => {
                points.chunks(lower.len()).for_each(|edge| self.along(edge).for_each(|point| self.behind(point, '·')));
            }
            Shape::Note(..) if geom.paint.stroke.is_some() => {
                self.along(&points)
                    .for_each(|point| self.behind(point, if points[0].1 == points[1].1 { '╌' } else { '╎' }));
            }
            Shape::Area(..) | Shape::Note(..) => {}
        }
    }

    /// A point for each dot that a line touches.
    fn along<'a>(&self, points: &'a [Point]) -> impl Iterator<Item = Point> + use<'a> {
        let most = 4.0 * (self.0.len() + self.0[0].len()) as f64;
        let between = move |pair: &[Point]| {
            let (from, across, down) = (pair[0], pair[1].0 - pair[0].0, pair[1].1 - pair[0].1);
            let steps = (2.0 * across.abs()).max(4.0 * down.abs()).ceil().min(most);
            (1..=steps as u32)
                .map(move |n| f64::from(n) / steps)
                .map(move |share| (from.0 + share * across, from.1 + share * down))
        };
        points.first().copied().into_iter().chain(points.windows(2).flat_map(between))
    }

    fn cell(&mut self, (x, y): Point) -> Option<&mut char> {
        self.0.get_mut(y as usize)?.get_mut(x as usize).filter(|_| x >= 0.0 && y >= 0.0)
    }

    fn behind(&mut self, point: Point, glyph: char) {
        self.cell(point).into_iter().filter(|cell| **cell == ' ').for_each(|cell| *cell = glyph);
    }

    fn put(&mut self, point: Point, glyph: char) {
        const DOTS: [[u32; 2]; 4] = [[0x01, 0x08], [0x02, 0x10], [0x04, 0x20], [0x40, 0x80]];
        let Some(cell) = self.cell(point) else { return };
        let before = Some(u32::from(*cell)).filter(|code| code >> 8 == 0x28).unwrap_or(0x2800);
        let dot = DOTS[(point.1.fract() * 4.0) as usize][(point.0.fract() * 2.0) as usize];
        *cell = char::from_u32(before | dot).filter(|_| glyph == BRAILLE).unwrap_or(glyph);
    }

    /// The characters whose middles a rectangle covers, and one column at least; the top of a solid one is right to an eighth.
    fn fill(&mut self, a: Point, b: Point, glyph: char) {
        let Rect { left, top, right, bottom } = Rect::new(a, b);
        let first = if right - left < 1.0 { left.midpoint(right).floor() } else { left.round() };
        let columns = first as usize..if right - left < 1.0 { first + 1.0 } else { right.round() } as usize;
        for (row, glyphs) in
            self.0.iter_mut().enumerate().take((bottom + 0.5) as usize).skip(top as usize).filter(|_| top < bottom)
        {
            let covered = (row as f64 + 1.0 - top).min(1.0);
            // What stands on the axis begins in the middle of a line.
            let covered = if bottom - top < 0.5 { 2.0 * (bottom - top) } else { covered };
            let own = if glyph == '█' && left < right {
                "▁▂▃▄▅▆▇█".chars().nth((covered * 7.99) as usize)
            } else {
                (covered >= 0.5).then_some(glyph)
            };
            glyphs.iter_mut().take(columns.end).skip(columns.start).for_each(|cell| *cell = own.unwrap_or(*cell));
        }
    }
}

/// Of a line from left to right.
fn height(points: &[Point], x: f64) -> f64 {
    let at = points.partition_point(|point| point.0 < x).min(points.len() - 1);
    let (a, b) = (points[at.saturating_sub(1)], points[at]);
    if b.0 > a.0 { a.1 + (b.1 - a.1) * (x - a.0) / (b.0 - a.0) } else { b.1 }
}
