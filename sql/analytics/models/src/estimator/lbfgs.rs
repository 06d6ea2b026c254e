//! L-BFGS with a backtracking line search, for smooth convex functions.

use std::collections::VecDeque;

use sightline_types::error::Result;

use super::dot;
use crate::control::Control;

/// The number of steps that approximate the curvature.
const HISTORY: usize = 10;
/// The search ends when no component of the gradient is larger.
const GRADIENT_TOLERANCE: f64 = 1e-7;
/// The share of the predicted decrease that a step must achieve.
const SUFFICIENT_DECREASE: f64 = 1e-4;
const MAX_HALVINGS: usize = 40;

/// A step, and the change of the gradient over it.
struct Correction {
    step: Vec<f64>,
    change: Vec<f64>,
    curvature: f64,
}

/// Starts at zero. `objective` returns the value at a point and writes the gradient. Returns the best point, and whether it has
/// converged.
pub(super) fn minimize(
    dimensions: usize,
    max_iterations: usize,
    mut objective: impl FnMut(&[f64], &mut [f64]) -> Result<f64>,
    control: &Control,
) -> Result<(Vec<f64>, bool)> {
    let _memory = control.hold((2 * HISTORY + 8) * dimensions * size_of::<f64>())?;
    let (mut point, mut gradient) = (vec![0.0; dimensions], vec![0.0; dimensions]);
    let mut value = objective(&point, &mut gradient)?;
    let mut history = VecDeque::new();
    for _ in 0..max_iterations {
        if gradient.iter().all(|slope| slope.abs() <= GRADIENT_TOLERANCE) {
            return Ok((point, true));
        }
        let mut step = choose_direction(&gradient, &history);
        let (mut next_gradient, mut accepted) = (vec![0.0; dimensions], None);
        for _ in 0..MAX_HALVINGS {
            let next = Vec::from_iter(point.iter().zip(&step).map(|(x, step)| x + step));
            let next_value = objective(&next, &mut next_gradient)?;
            if next_value < value + SUFFICIENT_DECREASE * dot(&gradient, &step) {
                accepted = Some((next, next_value));
                break;
            }
            step.iter_mut().for_each(|step| *step /= 2.0);
        }
        // Rounding hides any further decrease.
        let Some(next) = accepted else { return Ok((point, true)) };
        let change = Vec::from_iter(next_gradient.iter().zip(&gradient).map(|(after, before)| after - before));
        let curvature = dot(&step, &change);
        if curvature > 0.0 {
            history.truncate(HISTORY - 1);
            history.push_front(Correction { step, change, curvature });
        }
        ((point, value), gradient) = (next, next_gradient);
    }
    Ok((point, false))
}

/// The two-loop recursion. The newest correction is the first.
fn choose_direction(gradient: &[f64], history: &VecDeque<Correction>) -> Vec<f64> {
    let mut direction = Vec::from_iter(gradient.iter().map(|slope| -slope));
    let mut factors = Vec::with_capacity(history.len());
    for correction in history {
        let factor = dot(&correction.step, &direction) / correction.curvature;
        direction.iter_mut().zip(&correction.change).for_each(|(d, change)| *d -= factor * change);
        factors.push(factor);
    }
    if let Some(newest) = history.front() {
        let scale = newest.curvature / dot(&newest.change, &newest.change);
        direction.iter_mut().for_each(|d| *d *= scale);
    }
    for (correction, factor) in history.iter().zip(factors).rev() {
        let factor = factor - dot(&correction.change, &direction) / correction.curvature;
        direction.iter_mut().zip(&correction.step).for_each(|(d, step)| *d += factor * step);
    }
    direction
}
