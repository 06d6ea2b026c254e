//! The aggregates that rank their rows, and so must hold all of them.

use arrow::array::ArrayRef;
use datafusion::common::Result;
use sightline_context::query::run_blocking;

use super::{Decoder, Outcome, State, encode_numbers, get_numbers};
use crate::distribution::{compute_normal_tails, kolmogorov, mann_whitney};

/// More rows are ranked off the async threads.
const INLINE_ROWS_MAX: usize = 2_000;
/// Without ties, the p-value of U is exact if the smaller sample has at most this many rows, as in SciPy.
const EXACT_U_MAX: usize = 8;
/// The exact p-value needs memory for each row of the larger sample.
const EXACT_U_ROWS_MAX: usize = 1_000_000;
/// The p-value of D is exact if both samples have at most this many rows, as in SciPy.
const EXACT_D_MAX: usize = 10_000;

/// The rows, in any order. In a test the second number is 0 for sample A and 1 for sample B.
#[derive(Debug, Default)]
pub(super) struct Pairs(Vec<[f64; 2]>);

impl State for Pairs {
    fn update(&mut self, columns: &[ArrayRef]) -> Result<()> {
        self.0.extend(get_numbers(&columns[0]).iter().zip(get_numbers(&columns[1])).map(|(x, y)| [*x, *y]));
        Ok(())
    }

    fn encode(&self, out: &mut Vec<u8>) {
        out.reserve(size_of_val(self.0.as_slice()));
        encode_numbers(self.0.as_flattened(), out);
    }

    fn merge(&mut self, input: &mut Decoder<'_>) -> Result<()> {
        while !input.is_empty() {
            self.0.push(input.read_numbers()?);
        }
        Ok(())
    }

    fn heap_size(&self) -> usize {
        (self.0.capacity() + self.0.len()) * size_of::<[f64; 2]>()
    }
}

impl Pairs {
    /// Runs a computation that may reorder the rows. NaN has no rank, so it makes the result NULL.
    fn compute<T>(&mut self, work: impl FnOnce(&mut [[f64; 2]]) -> Option<T>) -> Option<T> {
        run_blocking(self.0.len() > INLINE_ROWS_MAX, || {
            if self.0.as_flattened().iter().any(|value| value.is_nan()) { None } else { work(self.0.as_mut_slice()) }
        })
    }
}

/// Sorts the rows by a column, and returns the runs of equal values.
fn sort_into_ties(rows: &mut [[f64; 2]], column: usize) -> impl Iterator<Item = &mut [[f64; 2]]> {
    rows.sort_unstable_by(|a, b| a[column].total_cmp(&b[column]));
    rows.chunk_by_mut(move |a, b| a[column] == b[column])
}

/// The sizes of the samples A and B.
fn count_samples(rows: &[[f64; 2]]) -> (usize, usize) {
    let in_b = rows.iter().filter(|[_, in_b]| *in_b != 0.0).count();
    (rows.len() - in_b, in_b)
}

pub(super) fn compute_spearman(pairs: &mut Pairs) -> Option<f64> {
    pairs.compute(|rows| {
        let mut ranks = rows.to_vec();
        for column in 0..2 {
            // Ranks are centred on 0, and ties share their mean.
            let mut lowest = (1.0 - rows.len() as f64) / 2.0;
            for ties in sort_into_ties(&mut ranks, column) {
                let count = ties.len() as f64;
                ties.iter_mut().for_each(|row| row[column] = lowest + (count - 1.0) / 2.0);
                lowest += count;
            }
        }
        let sum_products = |a: usize, b: usize| ranks.iter().map(|row| row[a] * row[b]).sum::<f64>();
        Some((sum_products(0, 1) / (sum_products(0, 0) * sum_products(1, 1)).sqrt()).clamp(-1.0, 1.0))
    })
}

pub(super) fn run_mann_whitney_test(pairs: &mut Pairs) -> Option<Outcome> {
    pairs.compute(|rows| {
        let (size_a, size_b) = count_samples(rows);
        let (mut u, mut below_b, mut tie_term, mut runs) = (0.0, 0.0, 0.0, 0_usize);
        for ties in sort_into_ties(rows, 0) {
            let ((in_a, in_b), count) = (count_samples(ties), ties.len() as f64);
            u += in_a as f64 * (below_b + in_b as f64 / 2.0);
            below_b += in_b as f64;
            tie_term += count.powi(3) - count;
            runs += 1;
        }
        if size_a == 0 || size_b == 0 || runs < 2 {
            return None;
        }
        let (total, product) = (rows.len() as f64, size_a as f64 * size_b as f64);
        let (smaller, larger, lower_u) = (size_a.min(size_b), size_a.max(size_b), f64::min(u, product - u));
        Outcome::new(u, None, || {
            if tie_term == 0.0 && smaller <= EXACT_U_MAX && larger <= EXACT_U_ROWS_MAX {
                return 2.0 * mann_whitney::compute_cdf(lower_u as usize, smaller, larger);
            }
            let variance = product / 12.0 * (total + 1.0 - tie_term / (total * (total - 1.0)));
            compute_normal_tails((product / 2.0 - lower_u - 0.5).max(0.0) / variance.sqrt())
        })
    })
}

pub(super) fn run_ks_test(pairs: &mut Pairs) -> Option<Outcome> {
    pairs.compute(|rows| {
        let (size_a, size_b) = count_samples(rows);
        // The distance between the distribution functions, times both sizes.
        let (mut distance, mut largest) = (0_i128, 0_u128);
        for ties in sort_into_ties(rows, 0) {
            let (in_a, in_b) = count_samples(ties);
            distance += in_a as i128 * size_b as i128 - in_b as i128 * size_a as i128;
            largest = largest.max(distance.unsigned_abs());
        }
        let product = size_a as f64 * size_b as f64;
        let statistic = largest as f64 / product;
        Outcome::new(statistic, None, || match size_a.max(size_b) <= EXACT_D_MAX {
            true => kolmogorov::compute_two_sample_tail(largest as usize, size_a, size_b),
            false => kolmogorov::compute_tail(statistic, (product / rows.len() as f64).round_ties_even() as usize),
        })
    })
}
