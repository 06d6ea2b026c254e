//! k-means: Lloyd's algorithm from several greedy k-means++ starts.

use sightline_types::error::Result;

use super::encoding::{Design, Entry, add_scaled};
use super::tabular::Predictor;
use super::{dot, find_largest};
use crate::control::Control;
use crate::options::Options;
use crate::values::invalid_parameter;

const STARTS: usize = 10;
/// A start ends when a round lowers its inertia by less than this share.
const TOLERANCE: f64 = 1e-5;
/// Squared distances up to this are rounding errors.
const EPSILON: f64 = 1e-12;

/// Centroids with their squared norms, which let a distance visit only the entries of a sparse row.
pub(crate) struct Centroids {
    points: Vec<Vec<f64>>,
    norms: Vec<f64>,
}

struct Clustering {
    centroids: Centroids,
    sizes: Vec<u64>,
    inertia: f64,
}

impl Centroids {
    pub(crate) fn new(points: Vec<Vec<f64>>) -> Centroids {
        Centroids { norms: points.iter().map(|point| dot(point, point)).collect(), points }
    }

    /// The nearest centroid, and the squared distance from it.
    pub(crate) fn find_nearest(&self, row: &[Entry]) -> (usize, f64) {
        let mut nearest = (0, f64::INFINITY);
        for (cluster, point) in self.points.iter().enumerate() {
            let mut distance = self.norms[cluster];
            for (column, value) in row {
                distance += value * (value - 2.0 * point[*column]);
            }
            if distance < nearest.1 {
                nearest = (cluster, distance);
            }
        }
        (nearest.0, if nearest.1 > EPSILON { nearest.1 } else { 0.0 })
    }
}

/// The clusters are ordered by size, the largest first.
pub(crate) fn fit(design: &Design, options: &Options, control: &Control) -> Result<Predictor> {
    let (clusters, mut rng) = (options.count("num_clusters"), options.create_rng());
    control.reserve((3 * design.rows + 4 * clusters * design.width()) * size_of::<f64>())?;
    let mut run = || {
        let seeds = choose_seeds(design, clusters, &mut rng, control)?;
        refine(design, seeds, options.count("max_iterations"), control)
    };
    let mut best = run()?;
    for _ in 1..STARTS {
        let next = run()?;
        if next.inertia < best.inertia {
            best = next;
        }
    }
    let mut ordered = Vec::from_iter(best.sizes.into_iter().zip(best.centroids.points));
    ordered.sort_by_key(|(size, _)| std::cmp::Reverse(*size));
    let (sizes, centroids) = ordered.into_iter().unzip();
    Ok(Predictor::Clusters { centroids, sizes })
}

fn densify(design: &Design, row: usize) -> Vec<f64> {
    let mut point = vec![0.0; design.width()];
    add_scaled(&mut point, design.row(row), 1.0);
    point
}

/// Each seed is the best of a few rows, which are drawn in proportion to their squared distance from the earlier seeds.
fn choose_seeds(design: &Design, clusters: usize, rng: &mut fastrand::Rng, control: &Control) -> Result<Centroids> {
    let measure = |seed: usize, before: &[f64]| -> Result<(usize, Vec<f64>, f64)> {
        let (centroid, mut distances) = (Centroids::new(vec![densify(design, seed)]), before.to_vec());
        for (row, distance) in distances.iter_mut().enumerate() {
            control.check_row(row)?;
            *distance = distance.min(centroid.find_nearest(design.row(row)).1);
        }
        let total = distances.iter().sum();
        Ok((seed, distances, total))
    };
    let (first, mut distances, mut total) = measure(rng.usize(..design.rows), &vec![f64::INFINITY; design.rows])?;
    let mut seeds = vec![densify(design, first)];
    while seeds.len() < clusters {
        if total <= 0.0 {
            let text = format!("cannot find {clusters} clusters among {} distinct rows", seeds.len());
            return Err(invalid_parameter(text).hint("Lower the option num_clusters."));
        }
        let mut best = measure(draw_row(&distances, total, rng), &distances)?;
        for _ in 0..=(clusters as f64).ln() as usize {
            let next = measure(draw_row(&distances, total, rng), &distances)?;
            if next.2 < best.2 {
                best = next;
            }
        }
        seeds.push(densify(design, best.0));
        (_, distances, total) = best;
    }
    Ok(Centroids::new(seeds))
}

fn draw_row(weights: &[f64], total: f64, rng: &mut fastrand::Rng) -> usize {
    let mut remaining = rng.f64() * total;
    let drawn = weights.iter().position(|weight| {
        remaining -= weight;
        remaining < 0.0
    });
    drawn.unwrap_or_else(|| find_largest(weights))
}

fn refine(design: &Design, mut centroids: Centroids, max_rounds: usize, control: &Control) -> Result<Clustering> {
    let (clusters, mut before, mut round) = (centroids.points.len(), f64::INFINITY, 0);
    loop {
        let (mut sums, mut sizes) = (vec![vec![0.0; design.width()]; clusters], vec![0_u64; clusters]);
        let (mut inertia, mut farthest) = (0.0, (0, 0.0));
        for row in 0..design.rows {
            control.check_row(row)?;
            let (cluster, distance) = centroids.find_nearest(design.row(row));
            add_scaled(&mut sums[cluster], design.row(row), 1.0);
            sizes[cluster] += 1;
            inertia += distance;
            if distance > farthest.1 {
                farthest = (row, distance);
            }
        }
        if round == max_rounds || (before - inertia <= TOLERANCE * inertia && !sizes.contains(&0)) {
            return Ok(Clustering { centroids, sizes, inertia });
        }
        for (sum, size) in sums.iter_mut().zip(sizes) {
            match size {
                0 => *sum = densify(design, farthest.0),
                _ => sum.iter_mut().for_each(|value| *value /= size as f64),
            }
        }
        (centroids, before, round) = (Centroids::new(sums), inertia, round + 1);
    }
}
