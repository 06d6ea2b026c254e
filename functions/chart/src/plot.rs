//! Shapes between axes: margins by the measured labels, the grid, the marks, and last the labels that still find room.

use serde_json::json;
use sightline_types::chart_words::Channel::{Color, Facet, X, Y};

use crate::axis::{Axis, Room};
use crate::data::{Data, Domain};
use crate::scene::{Anchor, Item, LINE, Paint, Path, Pen, Point, Rect, Scene, Tag, declutter};
use crate::spec::{Dash, Kind, Mark};
use crate::stat::{Geom, Shape};
use crate::{extent, font, largest, theme, write};

/// Between an axis and its labels.
const GAP: f64 = 7.0;

/// The axes of one facet, and the room between them.
pub(crate) struct Plot<'a> {
    data: &'a Data,
    pub area: Rect,
    pub across: Axis,
    pub up: Axis,
    pub second: Option<Axis>,
}

/// Draws each facet into its cell. With `named` the series have their names at their ends.
pub(crate) fn draw(scene: &mut Scene, data: &Data, geoms: &[Geom], cells: &[Rect], named: bool) {
    let names = if named { names_width(data) + GAP } else { 0.0 };
    let plot = |(facet, cell): (usize, &Rect)| Plot::new(data, geoms, facet, *cell, names, data.theme.em);
    let mut plots = Vec::from_iter(cells.iter().enumerate().map(plot));
    let margin = largest(plots.iter().zip(cells).map(|(plot, cell)| plot.area.left - cell.left));
    for (facet, plot) in plots.iter_mut().enumerate() {
        plot.area.left = (cells[facet].left + margin).round();
        let own = Vec::from_iter(geoms.iter().filter(|geom| geom.is_in(facet)));
        plot.axes(scene);
        plot.marks(scene, &own);
        if named {
            plot.names(scene, &own);
        }
        plot.labels(scene, &own);
        if let Some(panels) = &mut scene.panels {
            panels.push(plot.panel(facet));
        }
    }
}

/// Whether names at the ends of the lines can stand for a legend: few and short ones, of lines that all reach the right edge.
pub(crate) fn can_name_ends(data: &Data) -> bool {
    let Some((first, last)) = extent(data.rows.iter().flatten().map(|row| row[X])) else { return false };
    let ends_late = |run: &[crate::sketch::Row]| {
        run.iter().rfind(|row| !row[Y].is_nan()).is_some_and(|row| last - row[X] <= (last - first) / 20.0)
    };
    let suits = |(n, layer): (usize, &crate::spec::Layer)| {
        layer.mark == Mark::Ribbon && layer.name.is_none()
            || layer.mark.is_line() && !layer.right && data.runs(n).all(ends_late)
    };
    let small =
        data.series.len() <= 6 && names_width(data) < data.spec.width / 6.0 && data.spec.height > 18.0 * data.theme.em;
    let plain = data.facets.len() == 1
        && !data.flipped
        && data.spec.compare.is_none()
        && data.series.iter().all(|series| series.listed);
    small && plain && data.spec.layers.iter().enumerate().all(suits)
}

fn names_width(data: &Data) -> f64 {
    largest(data.series.iter().map(|series| font::width(&series.name, data.theme.em)))
}

impl Data {
    /// The domains that go across and up.
    pub(crate) fn across_and_up(&self) -> (&Domain, &Domain) {
        if self.flipped { (&self.y, &self.x) } else { (&self.x, &self.y) }
    }
}

/// The axis of x or y for the shapes that it measures, with room for their dots and labels.
fn axis(data: &Data, geoms: &[Geom], facet: usize, domain: &Domain, room: Room) -> Axis {
    let (of_x, right) = (std::ptr::eq(domain, &data.x), std::ptr::eq(domain, &data.y2));
    let free = if of_x { data.spec.free.0 } else { data.spec.free.1 };
    let geoms = geoms.iter().filter(|geom| (of_x || geom.right == right) && (!free || geom.is_in(facet)));
    let (mut pad, mut dotted) = ((0.0_f64, 0.0_f64), false);
    for geom in geoms.clone() {
        let label = || if room.vertical { LINE * room.em } else { font::width(&geom.label, room.em) + 4.0 };
        let (before, behind) = match geom.shape {
            Shape::Dot(_, radius) if data.spec.mark() == Mark::Scatter => (radius + 3.0, radius + 3.0),
            Shape::Bar(_, head) if !of_x && !geom.label.is_empty() => {
                if head.1 < 0.0 {
                    (label(), 0.0)
                } else {
                    (0.0, label())
                }
            }
            Shape::Bar(..) | Shape::Path(_) if of_x => (4.0, 4.0),
            _ => continue,
        };
        dotted |= matches!(geom.shape, Shape::Dot(..)) || !room.vertical;
        pad = (pad.0.max(before), pad.1.max(behind));
    }
    let [from, to] = data.x.limits;
    let is_seen =
        |(x, _): &Point| of_x || x.is_infinite() || from.is_none_or(|from| *x >= from) && to.is_none_or(|to| *x <= to);
    let values =
        geoms.flat_map(|geom| geom.shape.points()).filter(is_seen).map(|point| if of_x { point.0 } else { point.1 });
    let rounded = if domain.is_discrete() {
        data.shades.is_some()
    } else {
        !of_x && !dotted && !right && data.spec.mark() != Mark::Scatter
    };
    Axis::new(domain, values, Room { pad, rounded, ..room })
}

impl<'a> Plot<'a> {
    /// Lays a facet out in a cell, of which so much is kept free at the right.
    pub(crate) fn new(data: &'a Data, geoms: &[Geom], facet: usize, cell: Rect, kept: f64, em: f64) -> Plot<'a> {
        let ((across, up), dual) = (data.across_and_up(), data.spec.layers.iter().any(|layer| layer.right));
        let room = |length, depth, vertical| Room {
            length,
            depth,
            vertical,
            em,
            pad: (0.0, 0.0),
            rounded: false,
            tight: !dual && em == data.theme.em,
            scalable: em == data.theme.em,
        };
        let upright = |domain, below: f64| {
            axis(data, geoms, facet, domain, room(cell.height() - below - em / 2.0, cell.width() * 0.35, true))
        };
        // Each axis takes room from the other: a guess at one comes first.
        let mut below = GAP + LINE * em * if across.kind.is_time() { 2.0 } else { 1.0 };
        loop {
            let (up, mut second) = (upright(up, below), dual.then(|| upright(&data.y2, below)));
            second.iter_mut().for_each(|second| second.align(&data.y2, &up));
            let (left, right) = (up.depth() + GAP, second.as_ref().map_or(kept, |second| second.depth() + GAP));
            let across =
                axis(data, geoms, facet, across, room(cell.width() - left - right, cell.height() * 0.3, false));
            let (needed, (before, behind)) = (GAP + across.depth(), across.overhang());
            if needed <= below + 0.5 {
                let (left, top) = (cell.left + left.max(before), cell.top + em / 2.0);
                let corner =
                    ((cell.right - right.max(behind - 4.0)).max(left + 4.0), (cell.bottom - needed).max(top + 4.0));
                return Plot { data, area: Rect::new((left, top), corner).snapped(), across, up, second };
            }
            below = needed;
        }
    }

    /// The pixel of a value.
    pub(crate) fn at(&self, (x, y): Point, right: bool) -> Point {
        let (across, up) = if self.data.flipped { (y, x) } else { (x, y) };
        (self.left_of(across), self.top_of(up, right))
    }

    pub(crate) fn left_of(&self, value: f64) -> f64 {
        self.area.left + self.across.share(value) * self.area.width()
    }

    /// Categories are read downwards, amounts upwards.
    pub(crate) fn top_of(&self, value: f64, right: bool) -> f64 {
        let (data, share) = (self.data, self.second.as_ref().filter(|_| right).unwrap_or(&self.up).share(value));
        let downwards =
            data.flipped || data.y.is_discrete() && !(data.spec.mark() == Mark::Heatmap && data.y.kind.is_amount());
        self.area.top + if downwards { share } else { 1.0 - share } * self.area.height()
    }

    fn axes(&self, scene: &mut Scene) {
        let (area, theme, (across, up)) = (self.area, &self.data.theme, self.data.across_and_up());
        let pen = |domain: &Domain, anchor| {
            Pen::new(theme.em, if domain.kind == Kind::Category { theme.text } else { theme.muted }, anchor)
        };
        let grid = |value: f64| if value == 0.0 { theme.other } else { theme.grid };
        let lined =
            !across.is_discrete() && (self.data.flipped || up.is_discrete() || self.data.spec.mark() == Mark::Scatter);
        for (value, lines) in &self.up.ticks {
            let y = self.top_of(*value, false);
            if !up.is_discrete() && !self.data.flipped {
                scene.hairline((area.left, y), (area.right, y), grid(*value));
            }
            scene.text((area.left - GAP, y), &lines[0], Pen { size: self.up.label_size(), ..pen(up, Anchor::End) });
        }
        for (value, lines) in self.second.iter().flat_map(|second| &second.ticks) {
            scene.text(
                (area.right + GAP, self.top_of(*value, true)),
                &lines[0],
                Pen::new(theme.em, second_color(self.data), Anchor::Start),
            );
        }
        for (value, lines) in &self.across.ticks {
            let (x, top) = (self.left_of(*value), area.bottom + GAP + theme.em / 10.0);
            if lined {
                scene.hairline((x, area.top), (x, area.bottom), grid(*value));
            } else if across.labels.as_ref().is_none_or(|labels| labels.len() > self.across.ticks.len()) {
                scene.hairline((x, area.bottom), (x, area.bottom + 5.0), theme.other);
            }
            for (line, n) in lines.iter().zip(0..) {
                match self.across.turned {
                    true => scene.text((x, top), line, Pen { turned: true, ..pen(across, Anchor::End) }),
                    false => scene.text(
                        (x, top + (f64::from(n) + 0.53) * LINE * theme.em),
                        line,
                        pen(across, Anchor::Middle),
                    ),
                };
            }
        }
        if !lined && !across.is_discrete() {
            scene.hairline((area.left, area.bottom), (area.right, area.bottom), theme.other);
        }
        for (domain, axis) in [(across, &self.across), (up, &self.up)] {
            if domain.kind == Kind::Category
                && domain.labels.as_ref().is_some_and(|labels| labels.len() > axis.ticks.len())
            {
                scene.warnings.push(format!("there is room for the labels of only {} categories", axis.ticks.len()));
            }
        }
    }

    fn marks(&self, scene: &mut Scene, geoms: &[&Geom]) {
        // A clip costs a layer of pixels, and only limits make one needed.
        let limited = [&self.data.x, &self.data.y, &self.data.y2].iter().any(|domain| domain.limits != [None; 2]);
        let leaves =
            |geom: &&Geom| geom.shape.points().into_iter().any(|point| !self.shows(self.at(point, geom.right)));
        let clipped = limited && geoms.iter().any(leaves);
        scene.items.extend(clipped.then(|| (Item::Clip(Some(self.area)), Tag::default())));
        for geom in geoms {
            *scene.add(self.item(geom)) = geom.tag.clone();
        }
        scene.items.extend(clipped.then(|| (Item::Clip(None), Tag::default())));
    }

    fn shows(&self, point: Point) -> bool {
        self.area.inset(-0.5).holds(&Rect::new(point, point))
    }

    fn item(&self, geom: &Geom) -> Item {
        let at = |point: &Point| self.at(*point, geom.right);
        let all = |points: &[Point]| Vec::from_iter(points.iter().map(at));
        let path = match &geom.shape {
            Shape::Curve(points) => {
                return curve(&all(points), geom.paint, (!self.data.flipped).then_some(self.data.spec.scale));
            }
            Shape::Raster(cells) => return self.raster(cells, geom.right),
            Shape::Area(lower, upper) => {
                Path::line(all(upper).into_iter().chain(all(lower).into_iter().rev())).closed()
            }
            Shape::Path(points) => Path::line(all(points)),
            Shape::Dot(point, radius) => Path::circle(at(point), *radius),
            Shape::Note(a, b) if geom.paint.stroke.is_some() => Path::line([at(a), at(b)]),
            Shape::Note(a, b) | Shape::Bar(a, b) | Shape::Tile(a, b) => {
                let (mut rect, tile) = (Rect::new(at(a), at(b)).snapped(), matches!(geom.shape, Shape::Tile(..)));
                // Neighbours have a pixel between them; what is there at all is seen.
                rect.right -= f64::from(tile && rect.width() >= 6.0);
                rect.top += f64::from(tile && rect.height() >= 6.0);
                let (wide, high) = (if a.1 == b.1 { 0.0 } else { 1.0 }, if a.1 == b.1 { 0.0 } else { 0.7 });
                Path::rect(Rect {
                    right: rect.right.max(rect.left + wide),
                    top: rect.top.min(rect.bottom - high),
                    ..rect
                })
            }
        };
        Item::Path(path, geom.paint)
    }

    /// Where series meet in a pixel their colours are mixed.
    fn raster(&self, cells: &[(Point, Point, theme::Color, f64)], right: bool) -> Item {
        let (width, height) =
            (self.area.width().clamp(1.0, 1000.0) as usize, self.area.height().clamp(1.0, 1000.0) as usize);
        let mut pixels = vec![[0_u8; 4]; width * height];
        let span = |from: f64, to: f64, whole: f64, count: usize| {
            let [from, to] = [from, to].map(|at| (at / whole * count as f64).round());
            from as usize..(to.max(from + 1.0) as usize).min(count)
        };
        for (a, b, color, opacity) in cells {
            let (cell, area, alpha) = (Rect::new(self.at(*a, right), self.at(*b, right)), self.area, opacity * 255.0);
            for row in span(cell.top - area.top, cell.bottom - area.top, area.height(), height) {
                for column in span(cell.left - area.left, cell.right - area.left, area.width(), width) {
                    let [red, green, blue, before] = pixels[row * width + column];
                    let share = alpha.powi(3) / (alpha.powi(3) + f64::from(before).powi(3));
                    let [red, green, blue] = theme::Color::of([red, green, blue]).mixed(*color, share).rgb();
                    pixels[row * width + column] = [red, green, blue, before.max(alpha as u8)];
                }
            }
        }
        Item::Image(self.area, write::pixels::encoded(pixels.as_flattened(), width as u32, height as u32))
    }

    fn names(&self, scene: &mut Scene, geoms: &[&Geom]) {
        let (theme, series) = (&self.data.theme, &self.data.series);
        let end = |geom: &&Geom| match &geom.shape {
            Shape::Curve(points) => Some(points.last()?.1),
            Shape::Area(lower, upper) => Some(lower.last()?.1.midpoint(upper.last()?.1)),
            _ => None,
        };
        let last = |n: usize| geoms.iter().rev().filter(|geom| geom.tag.series == Some(n)).find_map(end);
        let mut ends = Vec::from_iter((0..series.len()).filter_map(|n| Some((self.top_of(last(n)?, false), n))));
        ends.sort_by(|a, b| a.0.total_cmp(&b.0));
        let mut places = Vec::from_iter(ends.iter().map(|end| end.0));
        declutter(&mut places, LINE * theme.em, (self.area.top + 2.0, self.area.bottom - 2.0));
        for (y, (_, n)) in places.into_iter().zip(ends) {
            let pen = Pen::new(theme.em, theme.legible(series[n].color), Anchor::Start);
            if let Some(tag) = scene.text((self.area.right + GAP, y), &series[n].name, pen) {
                (tag.series, tag.key) = (Some(n), true);
            }
        }
    }

    /// Bars and the tiles of a heat map have labels all, or none.
    fn labels(&self, scene: &mut Scene, geoms: &[&Geom]) {
        let labelled = geoms.iter().filter(|geom| !geom.label.is_empty());
        let mut all = Vec::from_iter(labelled.map(|geom| (geom, self.label_places(geom))));
        let alike = |geom: &Geom| {
            matches!(geom.shape, Shape::Bar(..)) || matches!(geom.shape, Shape::Tile(..)) && self.data.shades.is_some()
        };
        if all.iter().any(|(geom, places)| alike(geom) && places.is_empty()) {
            all.retain(|(geom, _)| !alike(geom));
        }
        let dot = |geom: &Geom| {
            if let Shape::Dot(at, radius) = geom.shape { Some((self.at(at, geom.right), radius)) } else { None }
        };
        let dots = Vec::from_iter(
            all.iter().take(200).filter_map(|(geom, _)| dot(geom)).map(|(at, radius)| Rect::new(at, at).inset(-radius)),
        );
        for (geom, mut places) in all {
            let label = font::cut(&geom.label, self.data.theme.em, self.area.width() * 0.6);
            places.sort_by_cached_key(|(at, pen)| {
                Some(pen.bounds(*at, &label)).is_some_and(|own| dots.iter().any(|dot| dot.meets(&own)))
            });
            let mut inside =
                places.into_iter().filter(|(at, pen)| self.area.inset(-GAP).holds(&pen.bounds(*at, &label)));
            let written =
                inside.any(|(at, pen)| scene.text(at, &label, pen).map(|tag| tag.series = geom.tag.series).is_some());
            if !written && matches!(geom.shape, Shape::Dot(..) | Shape::Note(..)) {
                scene.warnings.push("some labels have no room: they are left out".to_string());
            }
        }
    }

    /// Where a shape's label may stand, the best first.
    fn label_places(&self, geom: &Geom) -> Vec<(Point, Pen)> {
        use crate::scene::Anchor::{End, Middle, Start};
        let (theme, size) = (&self.data.theme, self.data.theme.em * 0.92);
        let (width, off) = (font::width(&geom.label, size), 0.75 * size);
        let (plain, own) = (
            |anchor| Pen::new(size, theme.text, anchor),
            |anchor| Pen::new(theme.em, theme.legible(geom.paint.color), anchor).backed(),
        );
        let corners = Vec::from_iter(geom.shape.points().into_iter().map(|point| self.at(point, geom.right)));
        let (foot, head) = (corners[0], corners[corners.len() - 1]);
        let rect @ Rect { left, top, right, bottom } = Rect::new(foot, head);
        let (x, y) = rect.middle();
        match geom.shape {
            Shape::Bar(..) if self.data.flipped && rect.height() * 1.1 >= size => {
                vec![if head.0 >= foot.0 { ((right + 4.0, y), plain(Start)) } else { ((left - 4.0, y), plain(End)) }]
            }
            Shape::Bar(..) if !self.data.flipped && width + 2.5 <= rect.width() * 1.08 => {
                vec![
                    ((x, if head.1 <= foot.1 { top - off } else { bottom + off }), plain(Middle)),
                    ((x, top - off), plain(Middle)),
                ]
            }
            Shape::Tile(..) if width + 5.0 <= rect.width() && size * 1.35 <= rect.height() => {
                let hatched = geom.paint.dash != Dash::Solid;
                vec![(
                    (x, y),
                    if hatched { plain(Middle).backed() } else { Pen::new(size, geom.paint.color.ink(), Middle) },
                )]
            }
            Shape::Dot(_, 0.0) => vec![
                ((x, y - off - 2.0), own(Middle)),
                ((x, y), own(Start)),
                ((x, y), own(End)),
                ((x, y + off), own(Middle)),
            ],
            Shape::Dot(_, r) => vec![
                ((x + r + 3.0, y), plain(Start)),
                ((x - r - 3.0, y), plain(End)),
                ((x, y - r - off), plain(Middle)),
            ],
            Shape::Note(..) if rect.height() == 0.0 => {
                let ends = [(left + 4.0, Start), (right - 4.0, End), (x, Middle)].into_iter();
                ends.flat_map(|(x, anchor)| [y - off - 1.0, y + off + 1.0].map(|y| ((x, y), own(anchor)))).collect()
            }
            Shape::Note(..) => {
                let pen = |anchor| Pen { backed: geom.paint.stroke.is_some(), ..own(anchor) };
                [top + off, top + 3.0 * off, bottom - off]
                    .into_iter()
                    .flat_map(|y| [((left + 5.0, y), pen(Start)), ((right - 5.0, y), pen(End))])
                    .collect()
            }
            _ => Vec::new(),
        }
    }

    /// What the script of a page needs for its crosshair and its brush.
    fn panel(&self, facet: usize) -> serde_json::Value {
        let (data, Rect { left, top, right, bottom }) = (self.data, self.area);
        let mut spots = Vec::new();
        for (n, (layer, rows)) in
            data.layers().enumerate().filter(|(_, (layer, _))| layer.mark.is_line() && !data.flipped)
        {
            let own =
                rows.iter().filter(|row| !row[Y].is_nan() && (row[Facet].is_nan() || row[Facet] as usize == facet));
            let mut own =
                Vec::from_iter(own.map(|row| (self.left_of(row[X]).round() as i32, row[Color] as usize, row)));
            own.dedup_by_key(|(x, series, _)| (*x, *series));
            let shares = layer.position == crate::spec::Position::Fill;
            let value =
                |y| if shares { data.spec.y.unit.exact(y, data.locale) } else { data.axis_of(layer.right).exact(y) };
            spots.extend(own.into_iter().map(|(x, series, row)| {
                let raw = std::collections::BTreeMap::from_iter(data.list_raw_values(n, row));
                let y = self.top_of(row[Y], layer.right).round() as i32;
                json!([x, series, data.x.exact(row[X]), value(row[Y]), y, raw])
            }));
        }
        let zooms = !data.x.is_discrete() && !data.flipped;
        let stops = zooms.then(|| Vec::from_iter((0..=64).map(|n| self.across.value(f64::from(n) / 64.0))));
        json!({"area": [left, top, right, bottom], "stops": stops, "time": data.x.kind.is_time(), "spots": spots})
    }
}

/// The second axis has the colour of its series.
pub(crate) fn second_color(data: &Data) -> theme::Color {
    let first = data.layers().find(|(layer, _)| layer.right && !layer.has(Color)).and_then(|(_, rows)| rows.first());
    first
        .and_then(|row| data.series.get(row[Color] as usize))
        .map_or(data.theme.muted, |series| data.theme.legible(series.color))
}

/// A line through pixels; one pixel alone is a dot. With several to a column it is the area that the line would cover, which looks
/// the same and is drawn in a fraction of the time. `columns` is how many a pixel has, if the line goes from left to right.
pub(crate) fn curve(points: &[Point], paint: Paint, columns: Option<f64>) -> Item {
    let (filled, half) = (Paint::fill(paint.color).faded(paint.opacity), paint.stroke.unwrap_or_default() / 2.0);
    let (first, last) = (points[0], points[points.len() - 1]);
    if (last.0 - first.0).abs() < 1.0 && points.iter().all(|point| (point.1 - first.1).abs() < 1.0) {
        return Item::Path(Path::circle(first, half * 3.0), filled);
    }
    let Some(scale) = columns.filter(|scale| points.len() as f64 > 2.5 * scale * (last.0 - first.0) + 50.0) else {
        return Item::Path(Path::line(points.iter().copied()), paint);
    };
    let (mut upper, mut lower, mut before) = (Vec::new(), Vec::new(), first);
    for column in points.chunk_by(|a, b| (a.0 * scale) as i64 == (b.0 * scale) as i64) {
        let (start, end) = (column[0], column[column.len() - 1]);
        let (left, joined) = ((start.0 * scale).floor() / scale, start.0 - before.0 < 2.0);
        let (top, bottom) =
            extent(column.iter().map(|point| point.1).chain(joined.then_some(before.1))).unwrap_or_default();
        for (edge, y, by) in [(&mut upper, top, -half), (&mut lower, bottom, half)] {
            let reached = edge.last().map(|point: &Point| point.0).filter(|_| !joined);
            edge.extend(reached.into_iter().flat_map(|x| [(x, before.1 + by), (left, start.1 + by)]));
            edge.extend([(left, y + by), (left + scale.recip(), y + by)]);
        }
        before = end;
    }
    Item::Path(Path::line(upper.into_iter().chain(lower.into_iter().rev())).closed(), filled)
}
