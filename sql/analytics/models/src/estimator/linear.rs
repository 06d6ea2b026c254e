//! Linear and logistic regression. The penalty is on the weights, not on the intercept.

use nalgebra::{DMatrix, DVector};
use sightline_types::error::Result;

use super::encoding::{Design, add_scaled, multiply};
use super::tabular::Predictor;
use super::{apply_softmax, count_outputs, dot, lbfgs};
use crate::control::Control;
use crate::options::Options;
use crate::values::out_of_range;

/// Added to the diagonal for each row, since the columns of a category sum to a constant and make the system singular.
/// With less, rounding errors shift all weights of a category against the intercept.
const DAMPING: f64 = 1e-7;
/// Each step of refinement removes more of the damping's bias. The limit is the solution of least norm.
const REFINEMENTS: usize = 16;

/// Minimises the sum of squared errors plus `l2_reg` times the squared weights, by the normal equations.
pub(crate) fn fit_least_squares(
    design: &Design,
    labels: &[f64],
    mean_label: f64,
    l2_reg: f64,
    control: &Control,
) -> Result<Predictor> {
    let (width, count, means) = (design.width(), design.rows as f64, design.compute_means());
    control.reserve(3 * width * width * size_of::<f64>())?;
    let (mut products, mut moments) = (vec![0.0; width * width], vec![0.0; width]);
    for (row, label) in labels.iter().enumerate() {
        control.check_row(row)?;
        let entries = design.row(row);
        add_scaled(&mut moments, entries, label - mean_label);
        for (column, value) in entries {
            add_scaled(&mut products[column * width..], entries, *value);
        }
    }
    let centred = |a: usize, b: usize| products[a * width + b] - count * means[a] * means[b];
    let system = DMatrix::from_fn(width, width, |a, b| centred(a, b) + if a == b { l2_reg } else { 0.0 });
    let mut damped = system.clone();
    (0..width).for_each(|column| damped[(column, column)] += DAMPING * count);
    let factors =
        damped.cholesky().ok_or_else(|| out_of_range("the features are too ill-conditioned for a linear model"))?;
    let (moments, mut solution) = (DVector::from_vec(moments), DVector::<f64>::zeros(width));
    for _ in 0..REFINEMENTS {
        control.check()?;
        let residual = &moments - &system * &solution;
        solution += factors.solve(&residual);
    }
    let mut weights = solution.as_slice().to_vec();
    weights.push(mean_label - dot(&weights, &means));
    Ok(Predictor::Linear { weights: vec![weights] })
}

/// Minimises the sum of log losses plus `l2_reg / 2` times the squared weights.
pub(crate) fn fit_logistic(
    design: &Design,
    labels: &[f64],
    classes: usize,
    options: &Options,
    control: &Control,
) -> Result<Predictor> {
    let (width, outputs, l2_reg) = (design.width(), count_outputs(classes), options.number("l2_reg"));
    let (first, count) = (classes - outputs, design.rows as f64);
    let mut scores = vec![0.0; classes];
    let objective = |parameters: &[f64], gradient: &mut [f64]| -> Result<f64> {
        let mut loss = 0.0;
        gradient.fill(0.0);
        for (row, label) in labels.iter().enumerate() {
            control.check_row(row)?;
            let (entries, label) = (design.row(row), *label as usize);
            scores[0] = 0.0;
            for (score, weights) in scores[first..].iter_mut().zip(parameters.chunks_exact(width + 1)) {
                *score = multiply(entries, weights) + weights[width];
            }
            loss -= scores[label];
            loss += apply_softmax(&mut scores);
            scores[label] -= 1.0;
            for (error, gradient) in scores[first..].iter().zip(gradient.chunks_exact_mut(width + 1)) {
                add_scaled(gradient, entries, *error);
                gradient[width] += error;
            }
        }
        for (position, (slope, weight)) in gradient.iter_mut().zip(parameters).enumerate() {
            let penalty = if position % (width + 1) == width { 0.0 } else { l2_reg * weight };
            loss += penalty * weight / 2.0;
            *slope = (*slope + penalty) / count;
        }
        Ok(loss / count)
    };
    let iterations = options.count("max_iterations");
    let (parameters, has_converged) = lbfgs::minimize(outputs * (width + 1), iterations, objective, control)?;
    if !has_converged {
        control.notify(format!("the model has not converged after {iterations} iterations"));
    }
    Ok(Predictor::Linear { weights: parameters.chunks_exact(width + 1).map(<[f64]>::to_vec).collect() })
}
