//! Distances between stored vectors of equal dimensions. As in pgvector, they are summed in single precision.

use super::codec::elements;

/// Independent sums, so that the compiler can vectorise the loop without reordering additions.
const LANES: usize = 16;

/// The sum of `term` over the pairs of elements.
#[inline]
fn sum_pairs(left: &[u8], right: &[u8], term: impl Fn(f32, f32) -> f32) -> f64 {
    let (left_blocks, left_rest) = left.as_chunks::<{ 4 * LANES }>();
    let (right_blocks, right_rest) = right.as_chunks::<{ 4 * LANES }>();
    let mut sums = [0.0_f32; LANES];
    for (a, b) in left_blocks.iter().zip(right_blocks) {
        for (sum, (a, b)) in sums.iter_mut().zip(elements(a).zip(elements(b))) {
            *sum += term(a, b);
        }
    }
    let rest = elements(left_rest).zip(elements(right_rest)).map(|(a, b)| term(a, b));
    sums.into_iter().chain(rest).sum::<f32>().into()
}

pub(super) fn squared_l2(left: &[u8], right: &[u8]) -> f64 {
    sum_pairs(left, right, |a, b| (a - b) * (a - b))
}

pub(super) fn l1(left: &[u8], right: &[u8]) -> f64 {
    sum_pairs(left, right, |a, b| (a - b).abs())
}

pub(super) fn inner_product(left: &[u8], right: &[u8]) -> f64 {
    sum_pairs(left, right, |a, b| a * b)
}

pub(super) fn cosine(left: &[u8], right: &[u8]) -> f64 {
    let similarity = inner_product(left, right) / (inner_product(left, left) * inner_product(right, right)).sqrt();
    // The NaN of 0 / 0 has its sign bit set on x86, and would sort before all numbers.
    if similarity.is_nan() { f64::NAN } else { 1.0 - similarity.clamp(-1.0, 1.0) }
}

/// The Euclidean length, in double precision.
pub(super) fn norm(value: &[u8]) -> f64 {
    elements(value).map(|x| f64::from(x) * f64::from(x)).sum::<f64>().sqrt()
}
