//! Marks that are rectangles: bars, waterfalls, candles, spans of time, the tiles of heat maps and cohorts.

use std::collections::HashMap;

use sightline_types::chart_words::Channel::{Color, Facet, High, Label, Low, Open, X, XEnd, Y};

use super::{Maker, Shape};
use crate::data::Data;
use crate::number::Unit;
use crate::scene::Paint;
use crate::sketch::Row;
use crate::spec::{Mark, Position};
use crate::{distinct, extent, largest};

/// The share of its slot that a bar takes.
const BAR_WIDTH: f64 = 0.76;
/// More bars than this have no labels.
const LABELS_MAX: usize = 60;

/// How high each stack is by now: by mark, axis, facet, x, and whether it grows downwards.
pub(super) type Stacks = HashMap<(u8, bool, u64, u64, bool), f64>;

/// What these marks change of the data themselves.
pub(super) fn prepare(data: &mut Data) {
    match (data.spec.mark(), &mut data.x.labels, &mut data.shades) {
        (Mark::Waterfall, Some(labels), _) => labels.push(data.locale.pick("Total", "合计").to_string()),
        (Mark::Cohort, _, Some((domain, range))) => {
            // Counts become shares of each cohort's first period; shares stay as they are.
            let counted = range.1 > 1.0;
            for cohort in data.rows[0].chunk_by_mut(|a, b| a.by(b, &[Facet, Y]).is_eq()).filter(|_| counted) {
                let size = cohort[0][Color];
                if let Some(labels) = data.y.labels.as_mut().filter(|_| data.facets.len() == 1) {
                    labels[cohort[0][Y] as usize] += &format!("  ({})", domain.short(size));
                }
                cohort.iter_mut().for_each(|row| {
                    row[Color] = Some(row[Color] / size).filter(|share| share.abs() < 1e6).unwrap_or(f64::NAN)
                });
            }
            let later = largest(data.rows[0].iter().filter(|row| row[X] > 0.0).map(|row| row[Color]));
            (domain.unit, *range) = (Unit::Percent, (0.0, (later * 1.3).clamp(0.01, 1.0)));
        }
        _ => {}
    }
}

impl Maker<'_> {
    /// Puts an amount on the stack at x, and answers from where to where it goes.
    pub(super) fn stack(&mut self, row: &Row, x: f64, amount: f64) -> (f64, f64) {
        let key = (self.layer().mark as u8, self.layer().right, row[Facet].to_bits(), x.to_bits(), amount < 0.0);
        let top = self.stacks.entry(key).or_default();
        (std::mem::replace(top, *top + amount), *top)
    }

    pub(super) fn bars(&mut self) {
        let (data, layer, slot) = (self.data, self.layer(), self.slot() * BAR_WIDTH);
        let all = Vec::from_iter(data.layers().filter(|(other, _)| other.mark == Mark::Bar).flat_map(|(_, rows)| rows));
        let (series, mut totals) = (distinct(all.iter().map(|row| row[Color])), HashMap::new());
        let place = |row: &Row| (row[Facet].to_bits(), row[X].to_bits());
        all.iter().for_each(|row| *totals.entry(place(row)).or_insert(f64::MIN_POSITIVE) += row[Y].abs());
        let shared = totals.len() < all.len();
        // What is drawn over bars must stand out against them.
        let bare = data.spec.layers.iter().all(|other| other.mark == Mark::Bar && !other.has(Low));
        for row in self.rows() {
            let amount = if layer.position == Position::Fill { row[Y] / totals[&place(row)] } else { row[Y] };
            let (x, width) =
                if layer.position == Position::Dodge && shared { dodged(row, &series, slot) } else { (row[X], slot) };
            let stacked = shared && matches!(layer.position, Position::Stack | Position::Fill);
            let (from, to) = if stacked { self.stack(row, x, amount) } else { (0.0, amount) };
            let shape = if stacked { Shape::Tile } else { Shape::Bar }((x - width / 2.0, from), (x + width / 2.0, to));
            let (axis, mut paint) = (data.axis_of(layer.right), self.fill(row, if bare { 1.0 } else { 0.6 }));
            if series.len() == 1 && data.other_x == Some(row[X]) {
                paint.color = data.theme.other;
            }
            self.add(row, shape, paint).label =
                if bare && all.len() <= LABELS_MAX { axis.short(amount) } else { String::new() };
            self.tell(|| (data.x.exact(row[X]), axis.exact(amount)));
            self.whisker(row, x, width / 8.0, (from + row[Low], from + row[High]));
        }
    }

    /// Each row is a change; the first stands on 0, and a bar more is where they end.
    pub(super) fn waterfall(&mut self) {
        let (data, half) = (self.data, BAR_WIDTH / 2.0);
        let end = data.x.labels.as_ref().map_or(0.0, |labels| labels.len() as f64 - 1.0);
        for run in data.runs(self.layer) {
            let mut level = 0.0;
            for (n, row) in run.iter().enumerate() {
                let (x, next, to) = (row[X], run.get(n + 1).map_or(end, |next| next[X]), level + row[Y]);
                let color = if n == 0 { self.color(row) } else { data.change_color(row[Y]) };
                let label = format!("{}{}", if n > 0 && row[Y] > 0.0 { "+" } else { "" }, data.y.short(row[Y]));
                self.add(row, Shape::Path(vec![(x + half, to), (next - half, to)]), Paint::line(data.theme.other, 1.0));
                self.add(row, Shape::Bar((x - half, level), (x + half, to)), Paint::fill(color)).label = label;
                self.tell(|| (data.x.exact(x), data.y.exact(row[Y])));
                level = to;
            }
            self.add(&run[0], Shape::Bar((end - half, 0.0), (end + half, level)), self.fill(&run[0], 1.0)).label =
                data.y.short(level);
            // The total stands for no single row.
            self.last_row = Row::NULL;
            self.tell(|| (data.x.exact(end), data.y.exact(level)));
        }
    }

    /// Red rises in China, and falls elsewhere. One that rises is hollow, for who cannot tell red from green.
    pub(super) fn candles(&mut self) {
        let (data, half) = (self.data, self.slot() * 0.33);
        let (rises, falls) = data.locale.pick((data.theme.good, data.theme.bad), (data.theme.bad, data.theme.good));
        for row in self.rows() {
            let (x, up) = (row[X], row[Y] >= row[Open]);
            let color = if up { rises } else { falls };
            let body =
                [(-half, Open), (half, Open), (half, Y), (-half, Y), (-half, Open)].map(|(by, of)| (x + by, row[of]));
            self.add(row, Shape::Path(vec![(x, row[Low]), (x, row[High])]), Paint::line(color, 1.2));
            self.add(row, Shape::Path(body.to_vec()), Paint::fill(if up { data.theme.ground } else { color }));
            let [open, close, low, high] = [Open, Y, Low, High].map(|of| move || data.y.exact(row[of]));
            self.tell(|| (data.x.exact(x), format!("{} → {} ({} – {})", open(), close(), low(), high())));
            self.add(row, Shape::Path(body.to_vec()), Paint::line(color, 1.2));
        }
    }

    /// A row without an end lasts until the next of its lane: a timeline of states.
    pub(super) fn spans(&mut self) {
        let (data, mut rows) = (self.data, self.rows().to_vec());
        let Some((first, last)) = extent(rows.iter().flat_map(|row| [row[X], row[XEnd]])) else { return };
        let end = if self.layer().has(XEnd) { last } else { last + self.slot().max((last - first) / 50.0) };
        let label = data.reader(self.layer, Label, Unit::Auto);
        rows.sort_by(|a, b| a.by(b, &[Facet, Y, X]));
        rows.dedup_by(|row, before| before[XEnd].is_nan() && row.by(before, &[Facet, Y, Color, Label, XEnd]).is_eq());
        for (n, row) in rows.iter().enumerate() {
            let next = rows.get(n + 1).filter(|next| next.by(row, &[Facet, Y]).is_eq());
            let until = if row[XEnd].is_nan() { next.map_or(end, |next| next[X]) } else { row[XEnd] };
            self.add(row, Shape::Tile((row[X], row[Y] - 0.33), (until, row[Y] + 0.33)), self.fill(row, 1.0)).label =
                label(row[Label]);
            self.tell(|| (data.y.exact(row[Y]), format!("{} – {}", data.x.exact(row[X]), data.x.exact(until))));
        }
    }

    pub(super) fn tiles(&mut self) {
        let data = self.data;
        let Some((shades, _)) = &data.shades else { return };
        for row in self.rows() {
            let shape = Shape::Tile((row[X] - 0.5, row[Y] - 0.5), (row[X] + 0.5, row[Y] + 0.5));
            let label = if self.rows().len() <= 600 { shades.short(row[Color]) } else { String::new() };
            self.add(row, shape, Paint::fill(data.shade(row[Color]))).label = label;
            self.tell(|| (format!("{}, {}", data.x.exact(row[X]), data.y.exact(row[Y])), shades.exact(row[Color])));
        }
    }
}

/// The middle and the width of a row's mark, where those of all series stand side by side in a slot.
pub(super) fn dodged(row: &Row, series: &[f64], slot: f64) -> (f64, f64) {
    let (place, width) = (series.partition_point(|other| *other < row[Color]) as f64, slot / series.len() as f64);
    (if row[X].is_nan() { 0.0 } else { row[X] } - slot / 2.0 + (place + 0.5) * width, width * 0.92)
}
