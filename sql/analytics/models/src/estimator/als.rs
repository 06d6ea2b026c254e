//! Alternating least squares for implicit feedback.
//!
//! A pair with the rating `r` has the preference 1 and the confidence `1 + alpha * r`. All other pairs have the preference 0 and
//! the confidence 1. Each vector takes a few steps of conjugate gradients from its last value instead of an exact solution.

use sightline_types::error::Result;

use super::factorization::FactorizationHeader;
use crate::control::Control;
use crate::options::Options;
use crate::values::out_of_range;

const CONJUGATE_STEPS: usize = 3;
const INITIAL_SCALE: f32 = 0.01;
/// A squared residual that counts as solved.
const SOLVED: f32 = 1e-20;

/// A row, a column and a rating.
pub(crate) type Interaction = (u32, u32, f32);

/// Compressed sparse rows.
pub(crate) struct SparseMatrix {
    /// Where each row starts in `entries`, and then their number.
    pub(crate) starts: Vec<u32>,
    pub(crate) entries: Vec<(u32, f32)>,
}

impl SparseMatrix {
    /// The entries of a row stay in their order.
    pub(crate) fn new(rows: usize, interactions: impl Iterator<Item = Interaction> + Clone) -> SparseMatrix {
        let mut starts = vec![0_u32; rows + 1];
        interactions.clone().for_each(|(row, ..)| starts[row as usize + 1] += 1);
        (0..rows).for_each(|row| starts[row + 1] += starts[row]);
        let (mut next, mut entries) = (starts.clone(), vec![(0, 0.0); starts[rows] as usize]);
        for (row, column, rating) in interactions {
            entries[next[row as usize] as usize] = (column, rating);
            next[row as usize] += 1;
        }
        SparseMatrix { starts, entries }
    }

    pub(crate) fn row(&self, row: usize) -> &[(u32, f32)] {
        &self.entries[self.starts[row] as usize..self.starts[row + 1] as usize]
    }
}

/// Returns the factors of the items.
pub(crate) fn fit(
    by_user: &SparseMatrix,
    by_item: &SparseMatrix,
    shape: &FactorizationHeader,
    options: &Options,
    control: &Control,
) -> Result<Vec<f32>> {
    let _users = control.hold(shape.users.len() * shape.factors * size_of::<f32>())?;
    control.reserve(shape.items.len() * shape.factors * size_of::<f32>())?;
    let mut rng = options.create_rng();
    let mut draw = |rows: usize| Vec::from_iter((0..rows * shape.factors).map(|_| rng.f32() * INITIAL_SCALE));
    let (mut users, mut items) = (draw(shape.users.len()), draw(shape.items.len()));
    for _ in 0..options.count("max_iterations") {
        improve_side(&mut users, &items, by_user, shape, control)?;
        improve_side(&mut items, &users, by_item, shape, control)?;
    }
    if !items.iter().all(|factor| factor.is_finite()) {
        return Err(out_of_range("the factors of the model are out of range").hint("Scale the ratings down."));
    }
    Ok(items)
}

/// The sum of the outer products of the vectors, plus the penalty on the diagonal.
pub(crate) fn compute_gram(vectors: &[f32], shape: &FactorizationHeader, control: &Control) -> Result<Vec<f64>> {
    let factors = shape.factors;
    let (mut gram, mut partial) = (vec![0.0; factors * factors], vec![0.0; factors * factors]);
    // Single precision is enough for a block, but not for millions of vectors.
    for block in vectors.chunks(256 * factors) {
        control.check()?;
        for vector in block.chunks_exact(factors) {
            for (row, factor) in partial.chunks_exact_mut(factors).zip(vector) {
                add_multiple(row, vector, *factor);
            }
        }
        gram.iter_mut().zip(&mut partial).for_each(|(sum, partial)| *sum += f64::from(std::mem::take(partial)));
    }
    gram.iter_mut().step_by(factors + 1).for_each(|diagonal| *diagonal += shape.l2_reg);
    Ok(gram)
}

fn improve_side(
    vectors: &mut [f32],
    fixed: &[f32],
    ratings: &SparseMatrix,
    shape: &FactorizationHeader,
    control: &Control,
) -> Result<()> {
    let (factors, alpha) = (shape.factors, shape.alpha as f32);
    let gram = Vec::from_iter(compute_gram(fixed, shape, control)?.into_iter().map(|sum| sum as f32));
    let (mut residual, mut direction, mut product) = (vec![0.0; factors], vec![0.0; factors], vec![0.0; factors]);
    for (row, vector) in vectors.chunks_exact_mut(factors).enumerate() {
        control.check_row(row)?;
        let entries = ratings.row(row);
        // Writes the system's matrix times `input`, less `share` times its right-hand side.
        let apply = |input: &[f32], share: f32, output: &mut [f32]| {
            output.iter_mut().zip(gram.chunks_exact(factors)).for_each(|(sum, row)| *sum = dot(row, input));
            for (column, rating) in entries {
                let (other, weight) = (&fixed[*column as usize * factors..][..factors], alpha * rating);
                add_multiple(output, other, weight * dot(other, input) - share * (1.0 + weight));
            }
        };
        apply(vector, 1.0, &mut residual);
        direction.copy_from_slice(&residual);
        let mut norm = dot(&residual, &residual);
        for _ in 0..CONJUGATE_STEPS {
            if norm < SOLVED {
                break;
            }
            apply(&direction, 0.0, &mut product);
            let step = norm / dot(&direction, &product);
            add_multiple(vector, &direction, -step);
            add_multiple(&mut residual, &product, -step);
            let next_norm = dot(&residual, &residual);
            direction.iter_mut().zip(&residual).for_each(|(d, residual)| *d = residual + next_norm / norm * *d);
            norm = next_norm;
        }
    }
    Ok(())
}

/// Four sums let the compiler use vector instructions, which one sum in a fixed order forbids.
pub(crate) fn dot(a: &[f32], b: &[f32]) -> f32 {
    let ((a, a_rest), (b, b_rest)) = (a.as_chunks::<4>(), b.as_chunks::<4>());
    let mut sums = [0.0; 4];
    for (a, b) in a.iter().zip(b) {
        sums = [sums[0] + a[0] * b[0], sums[1] + a[1] * b[1], sums[2] + a[2] * b[2], sums[3] + a[3] * b[3]];
    }
    a_rest.iter().zip(b_rest).fold(sums[0] + sums[1] + sums[2] + sums[3], |sum, (a, b)| sum + a * b)
}

fn add_multiple(sums: &mut [f32], vector: &[f32], factor: f32) {
    for (sum, value) in sums.iter_mut().zip(vector) {
        *sum += factor * value;
    }
}
