//! Trend curves: a local regression with tricube weights (Cleveland, 1979), a kernel mean, or a least-squares line.
//! On a scale that is not linear, the curve is fitted to the transformed values.

use sightline_types::chart_words::Channel::{Color, X, Y};

use super::{Maker, Shape};
use crate::scene::{Paint, Point};
use crate::sketch::AMOUNT_MAX;
use crate::spec::Fit;
use crate::{extent, largest};

/// The number of segments of a curve.
const SEGMENTS: u32 = 120;
const DEFAULT_SPAN: f64 = 0.3;

/// A row scaled to x in 0..1 and y in -1..1, so that no sum overflows. A thinned row weighs as much as those it replaces.
#[derive(Clone, Copy)]
struct Observation {
    x: f64,
    y: f64,
    weight: f64,
}

impl Maker<'_> {
    pub(super) fn smooth(&mut self) {
        let (data, layer) = (self.data, self.layer());
        let (across, up) = (data.x.transform, data.axis_of(layer.right).transform);
        for run in data.runs(self.layer) {
            let range = extent(run.iter().map(|row| across.forward(row[X])));
            let Some((low, high)) = range.filter(|(low, high)| high - low > 1e-290) else {
                self.warnings.push("a smooth needs two different x values: it is left out".to_string());
                continue;
            };
            let size = largest(run.iter().map(|row| up.forward(row[Y]).abs())).max(1e-290);
            let observations = Vec::from_iter(run.iter().map(|row| Observation {
                x: (across.forward(row[X]) - low) / (high - low),
                y: up.forward(row[Y]) / size,
                weight: row.weight,
            }));
            let unscale =
                |(x, y): Point| (across.back(low + x * (high - low)), up.back(y * size).clamp(-AMOUNT_MAX, AMOUNT_MAX));
            let curve =
                fit_curve(&observations, layer.fit, layer.span.unwrap_or(DEFAULT_SPAN)).into_iter().map(unscale);
            let series = &data.series[run[0][Color] as usize];
            let paint = Paint::line(series.color, 2.5 * data.theme.em / 12.0).dashed(series.dash);
            self.add(&run[0], Shape::Curve(curve.collect()), layer.style.over(paint));
        }
    }
}

/// The observations are sorted by x.
fn fit_curve(observations: &[Observation], fit: Fit, span: f64) -> Vec<Point> {
    let places = (0..=SEGMENTS).map(|n| f64::from(n) / f64::from(SEGMENTS));
    if fit == Fit::Linear {
        let [start, end] = [0.0, 1.0].map(|x| regress(observations.iter().copied(), x, true));
        return places.map(|x| (x, start + (end - start) * x)).collect();
    }
    let wanted = span * observations.iter().map(|each| each.weight).sum::<f64>();
    let fit_at = |x: f64| {
        let near = find_neighbours(observations, x, wanted);
        // Slightly wider than the neighbours, so that the farthest still has some weight.
        let radius = 1.05 * (x - near[0].x).max(near[near.len() - 1].x - x).max(1e-12);
        let tricube = |each: &Observation| (1.0 - ((each.x - x).abs() / radius).powi(3)).powi(3);
        let weighted = near.iter().map(|each| Observation { weight: each.weight * tricube(each), ..*each });
        (x, regress(weighted, x, fit == Fit::Loess))
    };
    places.map(fit_at).collect()
}

/// The observations nearest to x that have the wanted weight. They include both sides of x, and all rows of their x values.
fn find_neighbours(all: &[Observation], x: f64, wanted: f64) -> &[Observation] {
    let next = all.partition_point(|each| each.x < x).clamp(1, all.len() - 1);
    let (mut start, mut end, mut weight) = (next - 1, next + 1, all[next - 1].weight + all[next].weight);
    while weight < wanted && end - start < all.len() {
        if end == all.len() || start > 0 && x - all[start - 1].x <= all[end].x - x {
            start -= 1;
            weight += all[start].weight;
        } else {
            weight += all[end].weight;
            end += 1;
        }
    }
    &all[all.partition_point(|each| each.x < all[start].x)..all.partition_point(|each| each.x <= all[end - 1].x)]
}

/// The weighted least-squares line at x, or the weighted mean if it is not `sloped`.
fn regress(observations: impl Iterator<Item = Observation> + Clone, x: f64, sloped: bool) -> f64 {
    let sum =
        |term: &dyn Fn(Observation) -> f64| observations.clone().map(|each| each.weight * term(each)).sum::<f64>();
    let weight = sum(&|_| 1.0);
    let (mean_x, mean_y) = (sum(&|each| each.x) / weight, sum(&|each| each.y) / weight);
    let spread = sum(&|each| (each.x - mean_x).powi(2));
    if !sloped || spread < 1e-18 * weight {
        return mean_y;
    }
    mean_y + (x - mean_x) * sum(&|each| (each.x - mean_x) * (each.y - mean_y)) / spread
}
