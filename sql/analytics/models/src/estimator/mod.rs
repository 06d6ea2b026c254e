//! The algorithms. They know neither SQL nor storage.

pub(crate) mod als;
pub(crate) mod boosting;
pub(crate) mod encoding;
pub(crate) mod factorization;
pub(crate) mod forest;
pub(crate) mod kmeans;
mod lbfgs;
pub(crate) mod linear;
pub(crate) mod metrics;
pub(crate) mod tabular;

/// The position of the first of the largest values.
pub(crate) fn find_largest<T: PartialOrd>(values: &[T]) -> usize {
    (1..values.len()).fold(0, |best, next| if values[next] > values[best] { next } else { best })
}

/// Replaces scores by probabilities, and returns the logarithm of the sum of their exponentials.
pub(crate) fn apply_softmax(scores: &mut [f64]) -> f64 {
    let (largest, mut sum) = (scores[find_largest(scores)], 0.0);
    for score in scores.iter_mut() {
        *score = (*score - largest).exp();
        sum += *score;
    }
    scores.iter_mut().for_each(|score| *score /= sum);
    largest + sum.ln()
}

/// The number of scores that a model computes. The first of two classes has the fixed score 0, and a regression has no classes.
pub(crate) fn count_outputs(classes: usize) -> usize {
    if classes > 2 { classes } else { 1 }
}

fn dot(a: &[f64], b: &[f64]) -> f64 {
    a.iter().zip(b).map(|(a, b)| a * b).sum()
}
