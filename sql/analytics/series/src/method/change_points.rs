//! PELT: the division of a series into pieces that has the least sum of their costs and a penalty for each.

use sightline_types::error::Result;

use super::line::LineFit;
use super::{Check, ROUNDING, choose_scale};

const PIECE_MIN: usize = 3;
/// A series without changes takes quadratic time, so a longer one is cut only between this many blocks of points.
const BLOCKS_MAX: usize = 20_000;

/// What the squared errors of a piece are measured from.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Cost {
    Linear,
    Mean,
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

/// Divides at least three points, each a position and a value. `penalty` is in units of the values' variance.
pub(crate) fn find_pieces(points: &[(usize, f64)], cost: Cost, penalty: f64, check: Check<'_>) -> Result<Vec<Piece>> {
    let scale = choose_scale(&Vec::from_iter(points.iter().map(|(_, value)| *value)));
    let fit = |points: &[(usize, f64)]| LineFit::fit_points(points.iter().map(|(x, y)| (*x as f64, y / scale)));
    let variance = fit(points).total_squares() / points.len() as f64;
    let mut starts = vec![0];
    if variance.sqrt() > ROUNDING {
        let size = points.len().div_ceil(BLOCKS_MAX);
        let blocks = Vec::from_iter(points.chunks(size).map(fit));
        // The last block may be shorter than the others.
        let blocks_min = 1 + (PIECE_MIN - 1).div_ceil(size);
        starts = divide_blocks(&blocks, blocks_min, cost, penalty * variance, check)?;
        starts.iter_mut().for_each(|start| *start *= size);
    }
    starts.push(points.len());
    let describe = |bounds: &[usize]| {
        let line = fit(&points[bounds[0]..bounds[1]]);
        Piece { start: bounds[0], mean: line.mean() * scale, slope: line.slope() * scale }
    };
    Ok(starts.windows(2).map(describe).collect())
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
            let squares = match cost {
                Cost::Linear => candidate.fit.residual_squares(),
                Cost::Mean => candidate.fit.total_squares(),
            };
            candidate.total = best[candidate.start].0 + squares;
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
