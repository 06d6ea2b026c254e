//! How values are spread: histograms, densities, boxes and violins. On a scale that is not linear they are spread on that scale.

use sightline_types::chart_words::Channel::{self, Color, Facet, X, Y};

use super::bars::dodged;
use super::{Maker, Shape};
use crate::number::{Unit, nice};
use crate::scene::{Paint, Point};
use crate::sketch::Row;
use crate::spec::{Mark, Position, Transform};
use crate::time::Step;
use crate::{distinct, largest};

const BINS_MAX: f64 = 1000.0;
/// Places at which a density is worked out.
const DENSITY_STEPS: usize = 200;
/// The share of values at each end that a histogram or a density may leave out.
const TAIL_SHARE: f64 = 0.005;
/// Tails are left out if they would stretch the axis by more than this factor.
const STRETCH_MAX: f64 = 3.0;

/// Ascending values, each with how many rows have it or a smaller one. Never empty.
struct Sample(Vec<(f64, f64)>);

impl Sample {
    fn new<'a>(rows: impl IntoIterator<Item = &'a Row>, channel: Channel, transform: Transform) -> Sample {
        let mut values = Vec::from_iter(rows.into_iter().map(|row| (transform.forward(row[channel]), row.weight)));
        values.sort_by(|a, b| a.0.total_cmp(&b.0));
        (1..values.len()).for_each(|n| values[n].1 += values[n - 1].1);
        Sample(values)
    }

    fn count(&self) -> f64 {
        self.below(f64::INFINITY)
    }

    fn below(&self, value: f64) -> f64 {
        self.0[..self.0.partition_point(|(own, _)| *own < value)].last().map_or(0.0, |(_, count)| *count)
    }

    /// As `percentile_cont`.
    fn quantile(&self, share: f64) -> f64 {
        let rank = share * (self.count() - 1.0);
        let [low, high] =
            [rank.floor(), rank.ceil()].map(|rank| self.0[self.0.partition_point(|(_, count)| *count <= rank)].0);
        low + (high - low) * rank.fract()
    }

    fn range(&self) -> (f64, f64) {
        (self.quantile(0.0), self.quantile(1.0))
    }

    /// By a Gaussian kernel as wide as Silverman's rule says, over a range and so many widths beyond.
    fn density(&self, (low, high): (f64, f64), beyond: f64) -> Vec<Point> {
        let count = self.count();
        let spread =
            ((self.quantile(0.75) - self.quantile(0.25)) / 1.34).min((self.quantile(0.84) - self.quantile(0.16)) / 2.0);
        let width = if high > low { (0.9 * spread * count.powf(-0.2)).max((high - low) / 150.0) } else { 1.0 };
        let width = width.max(high.abs() * 1e-12).max(1e-290);
        let (from, step) = (low - beyond * width, (high - low + 2.0 * beyond * width) / DENSITY_STEPS as f64);
        let edge = |n: usize| self.below(from + (n as f64 - 0.5) * step);
        let shares = Vec::from_iter((0..=DENSITY_STEPS).map(|n| (edge(n + 1) - edge(n)) / count));
        let kernel = Vec::from_iter((0..=DENSITY_STEPS).map(|n| (-(n as f64 * step / width).powi(2) / 2.0).exp()));
        let at = |n: usize| shares.iter().enumerate().map(|(m, share)| share * kernel[n.abs_diff(m)]).sum::<f64>();
        (0..=DENSITY_STEPS).map(|n| (from + n as f64 * step, at(n) / width / std::f64::consts::TAU.sqrt())).collect()
    }
}

impl Maker<'_> {
    pub(super) fn histogram(&mut self) {
        let (data, transform) = (self.data, self.data.x.transform);
        if self.rows().is_empty() {
            return;
        }
        let all = Sample::new(self.rows(), X, transform);
        let core = self.core_range(&all);
        let edges = self.edges(&all, core.unwrap_or_else(|| all.range()));
        if core.is_some() {
            self.report_tails(&all, edges[0], edges[edges.len() - 1]);
        }
        let stacked = self.layer().position == Position::Stack;
        for run in data.runs(self.layer) {
            let (row, sample) = (&run[0], Sample::new(run, X, transform));
            // The last bin has both its edges.
            let below = |n: usize| {
                if core.is_some() {
                    sample.below(edges[n])
                } else if n == 0 {
                    0.0
                } else if n + 1 == edges.len() {
                    sample.count()
                } else {
                    sample.below(edges[n])
                }
            };
            for (n, count) in (1..edges.len()).map(|n| (n, below(n) - below(n - 1))).filter(|(_, count)| *count > 0.0) {
                let (left, right) = (transform.back(edges[n - 1]), transform.back(edges[n]));
                let (from, to) = if stacked { self.stack(row, left, count) } else { (0.0, count) };
                self.add(row, Shape::Tile((left, from), (right, to)), self.fill(row, if stacked { 1.0 } else { 0.55 }));
                self.tell(|| (format!("{} – {}", data.x.exact(left), data.x.exact(right)), data.y.exact(count)));
            }
        }
    }

    /// The range without the tails, if a few outliers would squeeze all other values into a bar or two.
    fn core_range(&self, sample: &Sample) -> Option<(f64, f64)> {
        let (x, layer, (low, high)) = (&self.data.x, self.layer(), sample.range());
        let requested =
            layer.bins.or(layer.bin_width).is_some() || x.limits != [None; 2] || x.transform != Transform::Linear;
        let (from, to) = (sample.quantile(TAIL_SHARE), sample.quantile(1.0 - TAIL_SHARE));
        let stretched = to > from && high - low > STRETCH_MAX * (to - from) && sample.count() * TAIL_SHARE >= 1.0;
        (stretched && !requested && self.data.spec.layers.len() == 1).then_some((from, to))
    }

    fn report_tails(&mut self, sample: &Sample, from: f64, to: f64) {
        let (x, locale, count) = (&self.data.x, self.data.locale, sample.count());
        let outside = count - (sample.below(to) - sample.below(from));
        if outside == 0.0 {
            return;
        }
        let [from, to] = [from, to].map(|edge| x.exact(edge));
        self.warnings.push(format!(
            "{outside} of {count} values lie outside {from} to {to}, and are left out: set x_min and x_max to show them"
        ));
        let [outside, count] = [outside, count].map(|n| Unit::Number.exact(n, locale));
        self.footnotes.push(locale.pick(
            format!("Not shown: {outside} of {count} values, outside {from} to {to}"),
            format!("{count} 个值中有 {outside} 个在 {from} 至 {to} 之外，未显示"),
        ));
    }

    /// As many or as wide as was said; else round ones near to what Freedman and Diaconis advise.
    fn edges(&mut self, sample: &Sample, (low, high): (f64, f64)) -> Vec<f64> {
        let (x, layer) = (&self.data.x, self.layer());
        let span = if high > low { high - low } else { 1.0 }.max(high.abs() * 1e-11).max(1e-290);
        if let Some(bins) = layer.bins.filter(|_| layer.bin_width.is_none()) {
            return (0..=bins as u32).map(|n| low + span / bins * f64::from(n)).collect();
        }
        let advised = 2.0 * (sample.quantile(0.75) - sample.quantile(0.25)) / sample.count().cbrt();
        let advised = (0.7 * advised).clamp(span / (self.data.spec.width / 10.0).min(100.0), span / 8.0);
        let said = layer.bin_width.map(|width| if x.kind.is_time() { width.min(1e11) * 1e6 } else { width });
        if said.is_some_and(|width| span / width > BINS_MAX) {
            self.warnings.push(format!("binwidth would make more than {BINS_MAX} bins: they are wider"));
        }
        if let Some(step) = Step::ladder()
            .find(|step| step.micros() >= advised && *step >= x.grain)
            .filter(|_| x.kind.is_time() && said.is_none())
        {
            return x.calendar.around(low, high, step);
        }
        let least = if x.whole && x.transform == Transform::Linear { 1.0 } else { 0.0 };
        let width = said.map_or(nice(advised).max(least), |width| width.max(span / BINS_MAX));
        let (first, count) = ((low / width).floor(), (span / width) as u32 + 2);
        // 3 / 10 is the 0.3 of the rows, and 3 × 0.1 is not.
        let edge = |n: f64| if width < 1.0 { n / width.recip() } else { n * width };
        (0..=count).map(|n| edge(first + f64::from(n))).collect()
    }

    pub(super) fn density(&mut self) {
        let (data, transform) = (self.data, self.data.x.transform);
        if self.rows().is_empty() {
            return;
        }
        let all = Sample::new(self.rows(), X, transform);
        let core = self.core_range(&all);
        let mut drawn = (f64::INFINITY, f64::NEG_INFINITY);
        for run in data.runs(self.layer) {
            let sample = Sample::new(run, X, transform);
            let mut curve = sample.density(core.unwrap_or_else(|| sample.range()), 2.5);
            drawn = (drawn.0.min(curve[0].0), drawn.1.max(curve[DENSITY_STEPS].0));
            curve.iter_mut().for_each(|point| point.0 = transform.back(point.0));
            let floor = vec![(curve[0].0, 0.0), (curve[DENSITY_STEPS].0, 0.0)];
            self.add(&run[0], Shape::Area(floor, curve.clone()), self.fill(&run[0], 0.2));
            self.curve(&run[0], curve, 0);
        }
        if core.is_some() {
            self.report_tails(&all, drawn.0, drawn.1);
        }
    }

    /// Tukey's: whiskers reach the last value within one and a half boxes, and what lies beyond is a dot.
    pub(super) fn boxes(&mut self) {
        let (data, axis, slot) = (self.data, self.data.axis_of(self.layer().right), self.slot());
        let groups = Vec::from_iter(self.rows().chunk_by(|a, b| a.by(b, &[Facet, Color, X]).is_eq()));
        let series = distinct(groups.iter().map(|group| group[0][Color]));
        let shared = groups.len() > data.facets.len() * distinct(groups.iter().map(|group| group[0][X])).len();
        let (back, violin) = (|value| axis.transform.back(value), self.layer().mark == Mark::Violin);
        for group in groups {
            let (row, sample) = (&group[0], Sample::new(group, Y, axis.transform));
            let own = [row[Color]];
            let (x, width) =
                dodged(row, if shared { &series } else { &own }, slot * if violin || shared { 0.9 } else { 0.6 });
            let quartiles @ [lower, _, upper] = [0.25, 0.5, 0.75].map(|share| sample.quantile(share));
            let fence = lower - 1.5 * (upper - lower)..=upper + 1.5 * (upper - lower);
            let (inside, mut outside): (Vec<f64>, Vec<f64>) =
                sample.0.iter().map(|(value, _)| *value).partition(|value| fence.contains(value));
            let ends = (back(*inside.first().unwrap_or(&lower)), back(*inside.last().unwrap_or(&upper)));
            let ([lower, median, upper], color) = (quartiles.map(back), self.color(row));
            if violin {
                self.violin(row, &sample, x, width / 2.0);
            }
            let half = if violin { width / 18.0 } else { width / 2.0 };
            self.whisker(row, x, if violin { 0.0 } else { half / 3.0 }, ends);
            let body =
                vec![(x - half, lower), (x + half, lower), (x + half, upper), (x - half, upper), (x - half, lower)];
            self.add(
                row,
                Shape::Path(body.clone()),
                Paint::fill(color.mixed(data.theme.ground, if violin { 1.0 } else { 0.6 })),
            );
            self.tell(|| {
                (
                    data.x.exact(row[X]),
                    [ends.0, lower, median, upper, ends.1].map(|value| axis.short(value)).join(" · "),
                )
            });
            self.add(row, Shape::Path(body), Paint::line(color, 1.3));
            self.add(row, Shape::Path(vec![(x - half, median), (x + half, median)]), Paint::line(data.theme.text, 2.0));
            // Those that would cover each other are one.
            let near = (sample.range().1 - sample.range().0) / 200.0;
            outside.dedup_by(|value, kept| *value - *kept < near);
            for value in outside.into_iter().filter(|_| !violin) {
                self.add(row, Shape::Dot((x, back(value)), 2.2), Paint::fill(color).faded(0.6));
            }
        }
    }

    fn violin(&mut self, row: &Row, sample: &Sample, x: f64, half: f64) {
        let (curve, transform) = (sample.density(sample.range(), 1.0), self.data.axis_of(self.layer().right).transform);
        let most = largest(curve.iter().map(|point| point.1)).max(f64::MIN_POSITIVE);
        let side = |way: f64| {
            curve.iter().map(move |(value, density)| (x + way * half * (density / most), transform.back(*value)))
        };
        self.add(row, Shape::Path(side(1.0).chain(side(-1.0).rev()).collect()), self.fill(row, 0.55));
    }
}
