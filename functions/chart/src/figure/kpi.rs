//! Big numbers: the last value of each series, how it has changed, and a sparkline of how it came there.

use sightline_types::chart_words::Channel::{Color, Open, X, Y};

use crate::data::Data;
use crate::number::Unit;
use crate::scene::{Anchor, Paint, Path, Pen, Point, Rect, Scene};
use crate::sketch::Row;
use crate::spec::Kind;
use crate::stat::{change, earlier};
use crate::{extent, font, largest, page, plot, theme};

/// One number, in words.
pub(crate) struct Card {
    name: String,
    /// The x of the value, if x is a time or a key of GROUP BY.
    period: String,
    pub value: String,
    /// Empty if there is nothing to hold it against.
    pub change: String,
    pub trend: Vec<Point>,
    color: theme::Color,
}

impl Card {
    /// What the number is: its period, after its name if that is wanted.
    pub(crate) fn heading(&self, data: &Data, named: bool) -> String {
        let Card { name, period, .. } = self;
        match (named, period.is_empty()) {
            (false, _) => period.clone(),
            (true, true) => name.clone(),
            (true, false) => data.locale.pick(format!("{name} ({period})"), format!("{name}（{period}）")),
        }
    }
}

pub(crate) fn cards(data: &Data, facet: usize) -> Vec<Card> {
    let card = |run: &[Row], n: usize| {
        let (last, layer) = (&run[run.len() - 1], &data.spec.layers[n]);
        let unit = if layer.kind(Y) == Some(Kind::Duration) { Unit::Seconds } else { data.spec.y.unit };
        let dated = data.x.kind.is_time() || data.spec.has_key(layer, X);
        let then = earlier(data, run).map(|row| {
            (row[Y], data.spec.compare.map_or_else(|| data.x.short(row[X]), |step| step.earlier(data.locale)))
        });
        let before = if last[Open].is_nan() { then } else { Some((last[Open], unit.short(last[Open], data.locale))) };
        let color = data.change_color(before.as_ref().map_or(0.0, |(value, _)| last[Y] - value));
        let small = (100.0..1e5).contains(&last[Y].abs()) && last[Y].fract() == 0.0;
        Card {
            name: data.series[last[Color] as usize].name.clone(),
            period: if dated { data.x.exact(last[X]) } else { String::new() },
            value: match layer.kind(Y) {
                Some(kind) if kind.is_time() => data.reader(n, Y, Unit::Auto)(last[Y]),
                _ if small => unit.exact(last[Y], data.locale),
                _ => unit.short(last[Y], data.locale),
            },
            change: before.map_or_else(String::new, |(value, when)| {
                format!("{} {}{when}", change(data, value, last[Y]), data.locale.pick("vs ", "对比 "))
            }),
            trend: run.iter().filter(|row| run.len() > 2 && !row[X].is_nan()).map(|row| (row[X], row[Y])).collect(),
            color,
        }
    };
    let of_layer = |n: usize| {
        Vec::from_iter(data.of_facet(n, facet).chunk_by(|a, b| a[Color] == b[Color]).map(|run| card(run, n)))
    };
    // Dates are the last layers, but the figures follow the order of the columns.
    let mut layers = Vec::from_iter(data.spec.layers.iter().enumerate());
    layers.sort_by_key(|(_, layer)| (layer.origin, layer.field(Y).map(|field| field.source)));
    layers.into_iter().flat_map(|(n, _)| of_layer(n)).collect()
}

pub(super) fn draw(scene: &mut Scene, data: &Data, facet: usize, cell: Rect) {
    let (theme, cards) = (&data.theme, cards(data, facet));
    if data.runs(0).any(|run| run.windows(2).any(|pair| pair[0].by(&pair[1], &[X]).is_eq())) {
        scene
            .warnings
            .push("a kpi has rows that neither x nor color tells apart: it shows only one of them".to_string());
    } else if data.grids[0].is_some() {
        scene.warnings.push("a kpi whose rows are thinned shows no change: aggregate them by time".to_string());
    }
    let columns = page::best_columns(cards.len(), cell.width(), cell.height(), 1.4);
    let (widest, named) = (
        largest(cards.iter().map(|card| font::width(&card.value, 1.0))),
        cards.len() > 1 || data.spec.title.is_empty(),
    );
    for (card, mut room) in cards.iter().zip(cell.grid(cards.len(), columns, 2.0 * theme.em)) {
        let small = (room.height() / 14.0).min(room.width() / 16.0).clamp(theme.em, 1.6 * theme.em);
        let heading = card.heading(data, named);
        let lines = 1.5 * small * (f64::from(!heading.is_empty()) + f64::from(!card.change.is_empty()));
        let size = ((room.height() - lines) / if card.trend.is_empty() { 1.3 } else { 2.6 })
            .min(room.width() / widest)
            .clamp(8.0, 110.0);
        // Without a line below it the number stands in the middle.
        let (x, anchor) =
            if card.trend.is_empty() { (room.middle().0, Anchor::Middle) } else { (room.left, Anchor::Start) };
        room.top += if card.trend.is_empty() { (room.height() - lines - 1.25 * size) / 2.0 } else { 0.0 };
        if !heading.is_empty() {
            scene.text_within(
                (x, room.take_top(1.5 * small)),
                &heading,
                room.width(),
                Pen::new(small, theme.muted, anchor),
            );
        }
        scene.text((x, room.take_top(1.25 * size)), &card.value, Pen::new(size, theme.text, anchor));
        scene.text_within(
            (x, room.take_top(1.5 * small)),
            &card.change,
            room.width(),
            Pen::new(small, theme.legible(card.color), anchor),
        );
        sparkline(scene, data, &card.trend, Rect { top: room.top + 6.0, ..room });
    }
}

fn sparkline(scene: &mut Scene, data: &Data, trend: &[Point], room: Rect) {
    let ranges = extent(trend.iter().map(|point| point.0)).zip(extent(trend.iter().map(|point| point.1)));
    let Some((xs, ys)) = ranges.filter(|_| room.height() >= 10.0) else { return };
    let share = |value: f64, (low, high): (f64, f64)| if high > low { (value - low) / (high - low) } else { 0.5 };
    let at = |(x, y): &Point| {
        (room.left + share(*x, xs) * room.width(), room.bottom - (0.1 + 0.9 * share(*y, ys)) * room.height())
    };
    let (points, color) = (Vec::from_iter(trend.iter().map(at)), data.series[0].color);
    scene.path(
        Path::line(points.iter().copied().chain([(room.right, room.bottom), (room.left, room.bottom)])),
        Paint::fill(color).faded(0.12),
    );
    scene.add(plot::curve(&points, Paint::line(color, 1.6), Some(data.spec.scale)));
    scene.path(Path::circle(points[points.len() - 1], 3.0), Paint::fill(color));
}
