//! The distributions of the two-sided Kolmogorov-Smirnov statistic D.

use std::f64::consts::PI;

use nalgebra::{DMatrix, DVector};

/// The exact probability that samples of these sizes reach `distance`, which is D times both sizes.
///
/// An order of the rows is a path through a grid. Each cell holds the share of the paths to it that have been so far from the
/// diagonal, so small probabilities keep their digits.
pub(crate) fn compute_two_sample_tail(distance: usize, rows: usize, columns: usize) -> f64 {
    if distance == 0 {
        return 1.0;
    }
    let (mut shares, mut cleared) = (vec![1.0; columns + 1], 0);
    for i in 0..=rows {
        // The cells with |i · columns − j · rows| < distance. All others hold 1.
        let first = (i * columns + rows).saturating_sub(distance) / rows;
        let last = ((i * columns + distance - 1) / rows).min(columns);
        shares[cleared..first].fill(1.0);
        cleared = first;
        for j in first..=last {
            shares[j] = match (i, j) {
                (0, _) | (_, 0) => 0.0,
                _ => (i as f64 * shares[j] + j as f64 * shares[j - 1]) / (i + j) as f64,
            };
        }
    }
    shares[columns]
}

/// The probability that one sample of size `n` reaches `d`. The choice of method is that of Simard and L'Ecuyer, as in SciPy.
pub(crate) fn compute_tail(d: f64, n: usize) -> f64 {
    let size = n as f64;
    let (is_small, z_squared) = (n <= 140, size * d * d);
    if size * d <= 0.5 {
        1.0
    } else if d >= 1.0 {
        0.0
    } else if d >= 0.5 || z_squared >= if is_small { 4.0 } else { 2.2 } {
        2.0 * compute_one_sided_tail(d, n)
    } else if is_small || n <= 100_000 && size * d.powf(1.5) <= 1.4 {
        1.0 - compute_exact_cdf(d, n)
    } else {
        1.0 - approximate_cdf(d, size)
    }
}

/// The sum of Birnbaum and Tingey, or its limit for a very large sample.
fn compute_one_sided_tail(d: f64, n: usize) -> f64 {
    let size = n as f64;
    if n > 1_000_000 {
        return (-(6.0 * size * d + 1.0).powi(2) / (18.0 * size)).exp();
    }
    let (mut sum, mut ln_binomial, mut lost) = (0.0, 0.0_f64, 0.0);
    for j in (0..n).map(|j| j as f64).take_while(|j| d + j / size < 1.0) {
        let share = d + j / size;
        sum += (ln_binomial + (size - j) * (-share).ln_1p() + (j - 1.0) * share.ln()).exp();
        // Compensated summation, since the logarithm grows with n.
        let term = ((size - j) / (j + 1.0)).ln() - lost;
        let next = ln_binomial + term;
        lost = (next - ln_binomial) - term;
        ln_binomial = next;
    }
    d * sum
}

/// Durbin's formula: n! / nⁿ times the central element of the nth power of a matrix.
fn compute_exact_cdf(d: f64, n: usize) -> f64 {
    let k = (n as f64 * d).ceil() as usize;
    let (order, h) = (2 * k - 1, k as f64 - n as f64 * d);
    // Each element is divided by e, which keeps the powers in range.
    let mut power = DMatrix::from_fn(order, order, |i, j| {
        let Some(steps) = (i + 1).checked_sub(j) else { return 0.0 };
        let (is_left, is_bottom) = (j == 0, i == order - 1);
        let edges = f64::from(u8::from(is_left) + u8::from(is_bottom)) * h.powi(steps as i32);
        let corner = if is_left && is_bottom { (2.0 * h - 1.0).max(0.0).powi(steps as i32) } else { 0.0 };
        (1..=steps).fold((1.0 - edges + corner) / 1_f64.exp(), |value, factor| value / factor as f64)
    });
    let mut column = DVector::from_fn(order, |i, _| f64::from(u8::from(i == k - 1)));
    for bit in 0..=n.ilog2() {
        if bit > 0 {
            power = &power * &power;
        }
        if (n >> bit) & 1 == 1 {
            column = &power * &column;
        }
    }
    // n! eⁿ / nⁿ is the product of e (1 − 1/i)^(i − 1).
    let ln_factor = (2..=n).map(|i| 1.0 + (i - 1) as f64 * (-1.0 / i as f64).ln_1p()).sum::<f64>() + 1.0;
    column[k - 1] * ln_factor.exp()
}

/// The series of Pelz and Good in 1 / √n.
fn approximate_cdf(d: f64, size: f64) -> f64 {
    let z = size.sqrt() * d;
    let [z2, z4, z6, z8] = [2, 4, 6, 8].map(|exponent| z.powi(exponent));
    let sum_terms = |offset: f64, polynomial: &dyn Fn(f64) -> f64| {
        let squares = (0..20).map(|k| (PI * (f64::from(k) + offset)).powi(2));
        (2.0 * PI).sqrt() * squares.map(|a| polynomial(a) * (-a / (2.0 * z2)).exp()).sum::<f64>()
    };
    let k0 = sum_terms(0.5, &|_| 1.0) / z;
    let k1 = sum_terms(0.5, &|a| a - z2) / (6.0 * z4);
    let second = |a: f64| 6.0 * z6 + 2.0 * z4 + a * (2.0 * z4 - 5.0 * z2) + a * a * (1.0 - 2.0 * z2);
    let k2 = sum_terms(0.5, &second) / (72.0 * z6 * z) - sum_terms(1.0, &|a| a) / (36.0 * z2 * z);
    let third = |a: f64| {
        a.powi(3) * (5.0 - 30.0 * z2) + a * a * (212.0 * z4 - 60.0 * z2) + a * (135.0 * z4 - 96.0 * z6)
            - (30.0 * z6 + 90.0 * z8)
    };
    let k3 = sum_terms(0.5, &third) / (6480.0 * z8 * z2) + sum_terms(1.0, &|a| a * (3.0 * z2 - a)) / (216.0 * z6);
    k0 + (k1 + (k2 + k3 / size.sqrt()) / size.sqrt()) / size.sqrt()
}
