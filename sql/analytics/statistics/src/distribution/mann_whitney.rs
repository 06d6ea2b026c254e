//! The exact distribution of the Mann-Whitney statistic U, without ties.

/// The probability that U is at most `u`.
///
/// The arrangements for each U are the coefficients of the Gaussian binomial, the product of (1 − q^(larger + i)) / (1 − q^i).
pub(crate) fn compute_cdf(u: usize, smaller: usize, larger: usize) -> f64 {
    let (mut arrangements, mut total) = (vec![0.0; u + 1], 1.0);
    arrangements[0] = 1.0;
    for i in 1..=smaller {
        (larger + i..=u).rev().for_each(|n| arrangements[n] -= arrangements[n - larger - i]);
        (i..=u).for_each(|n| arrangements[n] += arrangements[n - i]);
        total *= (larger + i) as f64 / i as f64;
    }
    arrangements.iter().sum::<f64>() / total
}
