//! Lines, steps, bands and areas; and the same line as it was some time before.

use chrono::{Datelike, Weekday};
use sightline_types::chart_words::Channel::{self, Color, Facet, High, Low, X, Y};

use super::{Maker, Shape};
use crate::data::{Data, Series};
use crate::distinct;
use crate::number::Unit;
use crate::scene::{Paint, Point};
use crate::sketch::Row;
use crate::spec::{Dash, Layer, Mark, Measure, Position};
use crate::time::{DAY, Step};

/// A distance so many times the usual is a gap. A weekend between working days is none.
const GAP_STEPS: f64 = 4.5;
/// Of a stack of areas no more places are drawn than this.
const STACK_PLACES_MAX: usize = 20_000;
/// A series with more rows than this gets no dots.
const DOTS_MAX: usize = 1000;

/// How the x values of a series are spaced.
struct Spacing {
    /// The shortest distance, taken as the length of one period.
    period: f64,
    /// Fewer than half of the periods have a row.
    sparse: bool,
    /// x counts days, months or groups, so a longer distance means that rows are missing.
    periodic: bool,
}

impl Maker<'_> {
    pub(super) fn lines(&mut self) {
        let runs = Vec::from_iter(self.data.runs(self.layer));
        // The first series lies on top.
        for run in runs.into_iter().rev() {
            for band in self.stretches(run, &[Low, High]) {
                let paint = Paint::fill(self.color(&run[0])).faded(self.layer().style.opacity.unwrap_or(0.18));
                self.add(&run[0], Shape::Area(points(band, Low), points(band, High)), paint);
            }
            for stretch in self.stretches(run, &[Y]) {
                let mut points = points(stretch, Y);
                if self.layer().mark == Mark::Step {
                    let corners = points.windows(2).flat_map(|pair| [pair[0], (pair[1].0, pair[0].1)]);
                    points = corners.chain(points.last().copied()).collect();
                }
                self.curve(&run[0], points, run.len());
            }
        }
    }

    pub(super) fn curve(&mut self, row: &Row, points: Vec<Point>, count: usize) {
        let series = &self.data.series[row[Color] as usize];
        let width = if count > 150 { 1.5 } else { 2.0 } * self.data.theme.em / 12.0;
        let paint =
            if series.listed { Paint::line(series.color, width) } else { Paint::line(series.color, 1.0).faded(0.6) };
        self.add(row, Shape::Curve(points), self.layer().style.over(paint.dashed(series.dash)));
    }

    /// The parts of a series between its gaps: where it lacks one of these, or has no rows for long.
    fn stretches<'r>(&mut self, run: &'r [Row], needed: &[Channel]) -> Vec<&'r [Row]> {
        if !needed.iter().all(|of| self.layer().has(*of)) {
            return Vec::new();
        }
        let mut steps = Vec::from_iter(run.windows(2).map(|pair| pair[1][X] - pair[0][X]).filter(|step| *step > 0.0));
        if steps.len() + 1 < run.len() {
            self.warnings
                .push("a line has several values for one x: aggregate them, or tell them apart by color".to_string());
        }
        // A step holds until the next, however late that comes.
        let regular =
            steps.len() >= 8 && self.layer().mark != Mark::Step && self.data.x.transform == Default::default();
        let rank = steps.len().saturating_sub(1) * 9 / 10;
        let usual = if regular { *steps.select_nth_unstable_by(rank, f64::total_cmp).1 } else { f64::INFINITY };
        let cell = self.data.grids[self.layer].map_or((0.0, 0.0), |[across, _]| across.around(run[0][X]));
        let spacing = self.spacing(&Vec::from_iter(run.iter().map(|row| row[X]))).filter(|_| needed == [Y]);
        // A period without a row had nothing to sum or count, so a line across it would show values that do not exist.
        let totals = self.layer().measure == Measure::Additive;
        let broken = spacing.as_ref().filter(|spacing| totals && spacing.sparse && spacing.periodic);
        let longest = broken.map_or((GAP_STEPS * usual).max(cell.1 - cell.0), |spacing| 1.5 * spacing.period);
        let valued = run.split(|row| needed.iter().any(|of| row[*of].is_nan()));
        let stretches = Vec::from_iter(valued.flat_map(|rows| rows.chunk_by(|a, b| b[X] - a[X] <= longest)));
        if stretches.len() > 1 {
            self.warnings.push("a line has gaps, where values are missing".to_string());
        }
        if let Some(spacing) = spacing {
            self.mark_rows(&stretches, &spacing);
        }
        stretches
    }

    /// None if the distances say nothing about missing rows.
    fn spacing(&self, places: &[f64]) -> Option<Spacing> {
        let (x, layer) = (&self.data.x, self.layer());
        let exact = self.data.grids[self.layer].is_none() && x.transform == Default::default();
        if !exact || x.is_discrete() || layer.mark == Mark::Step || layer.past {
            return None;
        }
        let steps = places.windows(2).map(|pair| pair[1] - pair[0]).filter(|step| *step > 0.0);
        let (period, count) = (steps.clone().reduce(f64::min)?, steps.count());
        let grouped = self.data.spec.has_key(layer, X);
        let periodic = match x.kind.is_time() {
            true => x.grain >= Step::Micros(DAY) || grouped && x.grain > Step::Micros(1000),
            false => grouped && x.whole,
        };
        Some(Spacing { period, sparse: places[places.len() - 1] - places[0] > 2.0 * period * count as f64, periodic })
    }

    /// Whether periods are missing between two x values. A weekend between working days is not missing.
    fn skips(&self, spacing: &Spacing, from: f64, to: f64) -> bool {
        let x = &self.data.x;
        let is_weekend = || {
            x.kind.is_time()
                && to - from < 3.5 * DAY as f64
                && x.calendar.local(from).weekday() == Weekday::Fri
                && x.calendar.local(to).weekday() == Weekday::Mon
        };
        spacing.periodic && to - from > 1.5 * spacing.period && !is_weekend()
    }

    /// Draws a dot on each row of a sparse series, and on both ends of a segment that crosses missing periods.
    fn mark_rows(&mut self, stretches: &[&[Row]], spacing: &Spacing) {
        let count = stretches.iter().map(|rows| rows.len()).sum::<usize>();
        let radius = if count > 100 { 1.8 } else { 3.0 } * self.data.theme.em / 12.0;
        let mut crosses = false;
        for rows in stretches {
            let skips = Vec::from_iter(rows.windows(2).map(|pair| self.skips(spacing, pair[0][X], pair[1][X])));
            crosses |= skips.contains(&true);
            for (n, row) in rows.iter().enumerate().filter(|_| count <= DOTS_MAX) {
                let beside_gap = skips[n.saturating_sub(1)..skips.len().min(n + 1)].contains(&true);
                if (spacing.sparse || beside_gap) && self.data.series[row[Color] as usize].listed {
                    self.add(row, Shape::Dot((row[X], row[Y]), radius), Paint::fill(self.color(row)));
                }
            }
        }
        if crosses {
            self.warnings.push("a line runs across missing periods, which have no rows".to_string());
        }
    }

    pub(super) fn areas(&mut self) {
        let (data, layer) = (self.data, self.layer());
        let stacks = |other: &Layer| other.is_stacked_area() && other.right == layer.right;
        let all =
            Vec::from_iter((0..data.rows.len()).filter(|n| stacks(&data.spec.layers[*n])).flat_map(|n| data.runs(n)));
        for run in data.runs(self.layer) {
            let together = Vec::from_iter(all.iter().copied().filter(|other| other[0].by(&run[0], &[Facet]).is_eq()));
            if stacks(layer) && (together.len() > 1 || layer.position == Position::Fill) {
                self.stacked(run, &together);
                continue;
            }
            for stretch in self.stretches(run, &[Y]) {
                let floor = vec![(stretch[0][X], 0.0), (stretch[stretch.len() - 1][X], 0.0)];
                self.add(&run[0], Shape::Area(floor, points(stretch, Y)), self.fill(&run[0], 0.25));
                self.curve(&run[0], points(stretch, Y), run.len());
            }
        }
    }

    fn stacked(&mut self, run: &[Row], together: &[&[Row]]) {
        let places = distinct(together.iter().flat_map(|run| *run).map(|row| row[X]));
        // Series that are measured at the same times have nothing where they have no row; others have something in between.
        let apart = together.iter().all(|run| 3 * run.len() < 2 * places.len());
        if run.windows(2).any(|pair| pair[0][X] == pair[1][X]) {
            self.warnings.push("rows of a stacked area that have one x are added up".to_string());
        }
        let spacing = self.spacing(&places).filter(|spacing| spacing.periodic);
        // A period without a row had nothing to sum or count.
        let totals = spacing.is_some() && self.layer().measure == Measure::Additive;
        let apart = apart && !totals;
        let mut empty = Vec::new();
        if let Some(spacing) = spacing {
            for gap in places.windows(2).filter(|pair| self.skips(&spacing, pair[0], pair[1])) {
                empty.extend([gap[0] + spacing.period, gap[1] - spacing.period]);
            }
        }
        if !empty.is_empty() {
            let warning = match totals {
                true => "an area is zero in missing periods, which have no rows",
                false => "an area runs across missing periods, which have no rows",
            };
            self.warnings.push(warning.to_string());
        }
        let places = distinct(places.into_iter().chain(empty.into_iter().filter(|_| totals)));
        let (mut lower, mut upper) = (Vec::new(), Vec::new());
        for &x in places.iter().step_by(places.len().div_ceil(STACK_PLACES_MAX)) {
            let total = || together.iter().map(|run| height(run, x, apart).abs()).sum::<f64>().max(f64::MIN_POSITIVE);
            let whole = if self.layer().position == Position::Fill { total() } else { 1.0 };
            let (from, to) = self.stack(&run[0], x, height(run, x, apart) / whole);
            lower.push((x, from));
            upper.push((x, to));
        }
        self.add(&run[0], Shape::Area(lower, upper), self.fill(&run[0], 0.88));
    }
}

fn points(rows: &[Row], channel: Channel) -> Vec<Point> {
    rows.iter().map(|row| (row[X], row[channel])).collect()
}

/// What a series has at x.
fn height(run: &[Row], x: f64, interpolated: bool) -> f64 {
    let (before, rest) = run.split_at(run.partition_point(|row| row[X] < x));
    let height = match (before.last(), rest.first()) {
        (Some(a), Some(b)) if interpolated && b[X] > x => a[Y] + (b[Y] - a[Y]) * ((x - a[X]) / (b[X] - a[X])),
        _ => rest.iter().take_while(|row| row[X] == x).map(|row| row[Y]).filter(|y| !y.is_nan()).sum(),
    };
    if height.is_nan() { 0.0 } else { height }
}

/// `compare`: a layer more, with the rows of the first one so much later.
pub(super) fn add_past(data: &mut Data) {
    let Some(step) = data.spec.compare else { return };
    let (first, count, name) = (data.spec.layers[0].clone(), data.series.len(), step.earlier(data.locale));
    let several = first.has(Color);
    if !(matches!(first.mark, Mark::Line | Mark::Step) || matches!(first.mark, Mark::Area | Mark::Bar) && count == 1) {
        return data.warn("compare is drawn for lines, and for one series of bars or of an area: it is left out");
    }
    let end = data.rows[0].iter().map(|row| row[X]).fold(f64::MIN, f64::max);
    let mut past = data.rows[0].clone();
    for row in &mut past {
        (row[X], row[Color]) =
            (data.x.calendar.shifted(row[X], step), if several { row[Color] + 1.0 } else { 0.0 } + count as f64);
    }
    past.retain(|row| row[X] <= end);
    past.sort_by(|a, b| a.by(b, &[Facet, Color, X]));
    // The last days of a long month are all the last of a short one.
    past.dedup_by(|a, b| a.by(b, &[Facet, Color, X]).is_eq());
    if past.is_empty() {
        return data.warn("compare finds no rows that are so much earlier");
    }
    if let [run] = Vec::from_iter(data.runs(0))[..]
        && let Some(before) = earlier(data, run).filter(|_| data.spec.subtitle.is_empty())
    {
        let (last, versus) = (run[run.len() - 1][Y], data.locale.pick("vs ", "对比 "));
        data.spec.subtitle = format!("{}  {} {versus}{name}", data.y.short(last), change(data, before[Y], last));
    }
    let own = |series: &Series| Series {
        name: format!("{}, {name}", series.name),
        dash: Dash::Dashed,
        listed: false,
        ..series.clone()
    };
    let each = Vec::from_iter(data.series.iter().map(own));
    data.series.push(Series { name, color: data.theme.other, dash: Dash::Dashed, mark: Mark::Line, listed: true });
    data.series.extend(each);
    let mark = if first.mark == Mark::Step { Mark::Step } else { Mark::Line };
    let fields = first.fields.into_iter().filter(|(of, _)| !matches!(of, Low | High)).collect();
    data.spec.layers.push(Layer { mark, fields, right: first.right, past: true, ..Layer::default() });
    data.grids.push(data.grids[0]);
    data.rows.push(past);
}

/// The row that the last of a series is held against: the one that `compare` means, or else the one before it. None where
/// that row may be thinned away, or is one of several.
pub(crate) fn earlier<'a>(data: &Data, run: &'a [Row]) -> Option<&'a Row> {
    let (last, others) = run.split_last().filter(|(last, _)| !last[Y].is_nan())?;
    if data.grids[0].is_some() || run.windows(2).any(|pair| pair[0][X] == pair[1][X]) {
        return None;
    }
    let then = data.spec.compare.map_or(last[X], |step| data.x.calendar.shifted(last[X], step.times(-1)));
    others.iter().rfind(|row| row[X] <= then && !row[Y].is_nan())
}

/// `▲ 12%`; of nothing no share can be told, and the difference is.
pub(crate) fn change(data: &Data, before: f64, now: f64) -> String {
    let (sign, share) = (
        if now > before {
            "▲ "
        } else if now < before {
            "▼ "
        } else {
            "±"
        },
        ((now - before) / before).abs(),
    );
    let size = match share {
        // Rounding to 100% would say that nothing is left.
        0.999..1.0 if now.abs() < before.abs() => ">99.9%".to_string(),
        ..1e4 => Unit::Percent.short(share, data.locale),
        _ => data.y.short((now - before).abs()),
    };
    format!("{sign}{size}")
}
