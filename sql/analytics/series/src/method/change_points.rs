//! PELT: the division of a series into pieces that has the least sum of their costs and a penalty for each.

use sightline_types::error::Result;

use super::line::LineFit;
use super::{Check, ROUNDING, choose_scale, compute_median};

const PIECE_MIN: usize = 3;
/// A series without changes takes quadratic time, so a longer one is cut only between this many blocks of points.
const BLOCKS_MAX: usize = 20_000;

/// A plain change has pieces of at least so many points on both sides.
const PLAIN_PIECE_MIN: usize = 8;
/// It is a step of so many standard deviations of the noise,
const PLAIN_STEP: f64 = 5.0;
/// or it saves so many penalties. Cutting a smooth curve saves fewer.
const PLAIN_GAIN: f64 = 30.0;

/// What the squared errors of a piece are measured from.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Cost {
    Linear,
    Mean,
}

impl Cost {
    fn measure(self, fit: &LineFit) -> f64 {
        match self {
            Cost::Linear => fit.residual_squares(),
            Cost::Mean => fit.total_squares(),
        }
    }
}

pub(crate) struct Piece {
    /// The index of its first point.
    pub start: usize,
    pub mean: f64,
    pub slope: f64,
}

/// A block at which the last piece may start.
struct Candidate {
    start: usize,
    fit: LineFit,
    /// The least cost of all blocks so far, if the last piece starts here.
    total: f64,
    /// The end from which a later start is always better.
    expiry: usize,
}

/// Divides at least three points, each a position and a value.
///
/// `penalty` is in units of the values' variance. Without one, changes that are small beside that variance but plain beside the
/// noise are found too.
pub(crate) fn find_pieces(
    points: &[(usize, f64)],
    cost: Cost,
    penalty: Option<f64>,
    check: Check<'_>,
) -> Result<Vec<Piece>> {
    let scale = choose_scale(&Vec::from_iter(points.iter().map(|(_, value)| *value)));
    let points = Vec::from_iter(points.iter().map(|(x, y)| (*x as f64, y / scale)));
    let variance = fit_line(&points).total_squares() / points.len() as f64;
    let mut bounds = vec![0, points.len()];
    if variance.sqrt() > ROUNDING {
        let default = 3.0 * (points.len() as f64).ln();
        bounds = divide_points(&points, cost, penalty.unwrap_or(default) * variance, check)?;
        let noise = estimate_noise(&points).max(1e-9 * variance);
        if penalty.is_none() && noise < variance / 2.0 {
            let fine = divide_points(&points, cost, default * noise, check)?;
            let plain = fine.windows(3).filter(|bounds| is_plain(&points, bounds, cost, default, noise));
            let plain = Vec::from_iter(plain.map(|bounds| bounds[1]));
            bounds.retain(|bound| plain.iter().all(|other| bound.abs_diff(*other) >= PLAIN_PIECE_MIN));
            bounds.extend(plain);
            bounds.sort_unstable();
        }
    }
    let describe = |bounds: &[usize]| {
        let line = fit_line(&points[bounds[0]..bounds[1]]);
        Piece { start: bounds[0], mean: line.mean() * scale, slope: line.slope() * scale }
    };
    Ok(bounds.windows(2).map(describe).collect())
}

fn fit_line(points: &[(f64, f64)]) -> LineFit {
    LineFit::fit_points(points.iter().copied())
}

/// The variance of the noise, from the differences of neighbours, which trends and steps hardly affect.
fn estimate_noise(points: &[(f64, f64)]) -> f64 {
    let mut differences = Vec::from_iter(points.windows(2).map(|pair| pair[1].1 - pair[0].1));
    let centre = compute_median(&mut differences);
    differences.iter_mut().for_each(|difference| *difference = (*difference - centre).powi(2));
    // The mean of the smaller 95 % of normal squares is 0.76 of their variance. Unlike a median, it is not 0 for small counts.
    differences.sort_unstable_by(f64::total_cmp);
    let kept = &differences[..differences.len() * 19 / 20];
    kept.iter().sum::<f64>() / kept.len() as f64 / (2.0 * 0.76)
}

/// Whether the second of three bounds is beyond doubt.
fn is_plain(points: &[(f64, f64)], bounds: &[usize], cost: Cost, penalty: f64, noise: f64) -> bool {
    let (before, after) = (&points[bounds[0]..bounds[1]], &points[bounds[1]..bounds[2]]);
    let (left, right) = (fit_line(before), fit_line(after));
    let mut both = left;
    both.merge(&right);
    let squares = cost.measure(&left) + cost.measure(&right);
    let noise = noise.max(squares / (before.len() + after.len()) as f64);
    let step = right.predict(after[0].0) - left.predict(after[0].0);
    let is_kink = matches!(cost, Cost::Linear) && cost.measure(&both) - squares > PLAIN_GAIN * penalty * noise;
    // Around a wandering series the errors are not independent, and any cut looks significant.
    let sum_jumps = |points: &[(f64, f64)], fit: &LineFit| {
        points
            .windows(2)
            .map(|pair| (pair[1].1 - pair[0].1 - fit.slope() * (pair[1].0 - pair[0].0)).powi(2))
            .sum::<f64>()
    };
    let is_noise = squares <= 0.75 * (sum_jumps(before, &left) + sum_jumps(after, &right)) + ROUNDING;
    before.len().min(after.len()) >= PLAIN_PIECE_MIN && is_noise && (step.abs() > PLAIN_STEP * noise.sqrt() || is_kink)
}

/// The index of the first point of each piece, and the number of points.
fn divide_points(points: &[(f64, f64)], cost: Cost, penalty: f64, check: Check<'_>) -> Result<Vec<usize>> {
    let size = points.len().div_ceil(BLOCKS_MAX);
    let blocks = Vec::from_iter(points.chunks(size).map(fit_line));
    // The last block may be shorter than the others.
    let blocks_min = 1 + (PIECE_MIN - 1).div_ceil(size);
    let starts = divide_blocks(&blocks, blocks_min, cost, penalty, check)?;
    Ok(starts.into_iter().map(|start| start * size).chain([points.len()]).collect())
}

/// The first block of each piece.
fn divide_blocks(
    blocks: &[LineFit],
    blocks_min: usize,
    cost: Cost,
    penalty: f64,
    check: Check<'_>,
) -> Result<Vec<usize>> {
    // For each number of blocks, the least cost and the start of the last piece.
    let mut best: Vec<(f64, usize)> = vec![(0.0, 0)];
    let mut candidates: Vec<Candidate> = Vec::new();
    for (start, block) in blocks.iter().enumerate() {
        check()?;
        let end = start + 1;
        if best[start].0.is_finite() {
            candidates.push(Candidate { start, fit: LineFit::default(), total: 0.0, expiry: usize::MAX });
        }
        let mut winner = (f64::INFINITY, 0);
        for candidate in &mut candidates {
            candidate.fit.merge(block);
            candidate.total = best[candidate.start].0 + cost.measure(&candidate.fit);
            if end - candidate.start >= blocks_min && candidate.total + penalty < winner.0 {
                winner = (candidate.total + penalty, candidate.start);
            }
        }
        best.push(winner);
        // A cut here beats such a candidate, but only once the piece after the cut is long enough.
        candidates.retain_mut(|candidate| {
            if candidate.total > winner.0 {
                candidate.expiry = candidate.expiry.min(end + blocks_min);
            }
            end + 1 < candidate.expiry
        });
    }
    let starts = std::iter::successors(Some(best[blocks.len()].1), |start| (*start > 0).then(|| best[*start].1));
    let mut starts = Vec::from_iter(starts);
    starts.reverse();
    Ok(starts)
}
