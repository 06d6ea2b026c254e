//! Tail probabilities of test statistics. Arguments are finite, and degrees of freedom are positive.

pub(crate) mod kolmogorov;
pub(crate) mod mann_whitney;

use statrs::function::beta::beta_reg;
use statrs::function::gamma::gamma_ur;

/// Beyond this, the logarithms in the incomplete beta function cancel, and an expansion around the normal is more accurate.
const LARGE_DF: f64 = 20_000.0;

pub(crate) fn compute_chi_square_tail(statistic: f64, df: f64) -> f64 {
    match statistic / 2.0 {
        half if half.is_infinite() => 0.0,
        half if half > 0.0 => gamma_ur(df / 2.0, half),
        _ => 1.0,
    }
}

/// Both tails. The incomplete gamma function of statrs has more correct digits than its `erfc`.
pub(crate) fn compute_normal_tails(z: f64) -> f64 {
    compute_chi_square_tail(z * z, 1.0)
}

/// Both tails.
pub(crate) fn compute_t_tails(t: f64, df: f64) -> f64 {
    if df <= LARGE_DF {
        return compute_f_tail(t * t, 1.0, df);
    }
    // Hill's normalising transformation (1970). Beyond the cap the probability underflows anyway.
    let (y, b) = (((df - 0.5) * (t * t / df).ln_1p()).min(2_000.0), 48.0 * (df - 0.5).powi(2));
    let correction = (((-0.4 * y - 3.3) * y - 24.0) * y - 85.5) / (0.8 * y * y + 100.0 + b) + y + 3.0;
    compute_normal_tails((correction / b + 1.0) * y.sqrt())
}

pub(crate) fn compute_f_tail(f: f64, df_between: f64, df_within: f64) -> f64 {
    let odds = f * df_between / df_within;
    // Each form keeps the digits of a small argument.
    match f < 1.0 {
        true => 1.0 - beta_reg(df_between / 2.0, df_within / 2.0, odds / (1.0 + odds)),
        false => beta_reg(df_within / 2.0, df_between / 2.0, 1.0 / (1.0 + odds)),
    }
}
