//! A recommender: the factors of the items, and what each user has interacted with.
//!
//! A user's vector is not stored. It is solved from the user's interactions for each request, so new ones count like old ones.

use nalgebra::{DMatrix, DVector};
use serde::{Deserialize, Serialize};
use sightline_types::error::Result;

use super::als::{SparseMatrix, compute_gram, dot};
use crate::control::Control;
use crate::values::out_of_range;

const MAX_RATING: f64 = 1e12;
const MAX_FACTORS: usize = 256;

/// Items with their scores, the best first.
pub(crate) type Ranking = Vec<(u32, f32)>;

#[derive(Serialize, Deserialize)]
pub(crate) struct FactorizationHeader {
    pub(crate) factors: usize,
    pub(crate) l2_reg: f64,
    pub(crate) alpha: f64,
    /// Both are sorted. Elsewhere a user or item is its position here.
    pub(crate) users: Vec<String>,
    pub(crate) items: Vec<String>,
}

pub(crate) struct Factorization {
    pub(crate) header: FactorizationHeader,
    /// The items of each user in order, with their ratings.
    pub(crate) history: SparseMatrix,
    item_factors: Vec<f32>,
    gram: Vec<f64>,
    /// The score is the share of the users who have the item.
    popular: Ranking,
}

/// Fails with 22003 for what cannot be a strength of interest.
pub(crate) fn check_rating(rating: f64) -> Result<f32> {
    if (0.0..=MAX_RATING).contains(&rating) {
        return Ok(rating as f32);
    }
    Err(out_of_range("a rating must be a number from 0 to 1e12"))
}

impl Factorization {
    pub(crate) fn new(
        header: FactorizationHeader,
        history: SparseMatrix,
        item_factors: Vec<f32>,
        control: &Control,
    ) -> Result<Factorization> {
        let mut counts = vec![0_u32; header.items.len()];
        history.entries.iter().for_each(|(item, _)| counts[*item as usize] += 1);
        let shares = (0..).zip(counts).map(|(item, count)| (item, count as f32 / header.users.len() as f32));
        let popular = select_top(shares.collect(), usize::MAX);
        let gram = compute_gram(&item_factors, &header, control)?;
        Ok(Factorization { header, history, item_factors, gram, popular })
    }

    /// Little-endian words: the factors, the starts of the histories, and their pairs of an item and a rating.
    pub(crate) fn encode_arrays(&self) -> Vec<u8> {
        let factors = self.item_factors.iter().map(|factor| factor.to_bits());
        let entries = self.history.entries.iter().flat_map(|(item, rating)| [*item, rating.to_bits()]);
        factors.chain(self.history.starts.iter().copied()).chain(entries).flat_map(u32::to_le_bytes).collect()
    }

    /// Returns none if the arrays do not fit the header.
    pub(crate) fn decode(
        header: FactorizationHeader,
        arrays: &[u8],
        control: &Control,
    ) -> Result<Option<Factorization>> {
        let decoded = decode_arrays(&header, arrays);
        decoded.map(|(history, factors)| Factorization::new(header, history, factors, control)).transpose()
    }

    pub(crate) fn find_user(&self, key: &str) -> Option<usize> {
        self.header.users.binary_search_by(|user| user.as_str().cmp(key)).ok()
    }

    pub(crate) fn find_item(&self, key: &str) -> Option<u32> {
        self.header.items.binary_search_by(|item| item.as_str().cmp(key)).ok().map(|item| item as u32)
    }

    fn read_factors(&self, item: u32) -> &[f32] {
        &self.item_factors[item as usize * self.header.factors..][..self.header.factors]
    }

    /// The best items that are not in a history, which is ordered by item. `allowed` has a flag for each item.
    pub(crate) fn recommend(
        &self,
        history: &[(u32, f32)],
        allowed: Option<&[bool]>,
        top: usize,
        control: &Control,
    ) -> Result<Ranking> {
        control.check()?;
        if history.is_empty() {
            return Ok(self.list_popular(history, allowed, top));
        }
        let vector = self.solve_user(history, control)?;
        let items = (0..self.header.items.len() as u32).filter(|item| is_candidate(*item, history, allowed));
        Ok(select_top(items.map(|item| (item, dot(self.read_factors(item), &vector))).collect(), top))
    }

    pub(crate) fn list_popular(&self, history: &[(u32, f32)], allowed: Option<&[bool]>, top: usize) -> Ranking {
        self.popular.iter().filter(|(item, _)| is_candidate(*item, history, allowed)).take(top).copied().collect()
    }

    /// The other items, by the cosine of their factors.
    pub(crate) fn list_similar(&self, item: u32, allowed: Option<&[bool]>, top: usize) -> Ranking {
        let own = self.read_factors(item);
        let own_norm = dot(own, own).sqrt();
        let others = (0..self.header.items.len() as u32).filter(|other| is_candidate(*other, &[(item, 1.0)], allowed));
        let scored = others.map(|other| {
            let factors = self.read_factors(other);
            (other, (dot(own, factors) / (own_norm * dot(factors, factors).sqrt())).clamp(-1.0, 1.0))
        });
        select_top(scored.collect(), top)
    }

    fn solve_user(&self, history: &[(u32, f32)], control: &Control) -> Result<Vec<f32>> {
        let size = self.header.factors;
        let (mut system, mut target) = (self.gram.clone(), vec![0.0; size]);
        for (position, (item, rating)) in history.iter().enumerate() {
            control.check_row(position)?;
            let (factors, weight) = (self.read_factors(*item), self.header.alpha * f64::from(*rating));
            // The decomposition reads only the lower triangle, of a matrix that is stored by columns.
            for (column, sums) in system.chunks_exact_mut(size).enumerate() {
                let factor = f64::from(factors[column]);
                target[column] += (1.0 + weight) * factor;
                for (sum, other) in sums[column..].iter_mut().zip(&factors[column..]) {
                    *sum += weight * factor * f64::from(*other);
                }
            }
        }
        let decomposition = DMatrix::from_vec(size, size, system).cholesky().ok_or_else(|| {
            out_of_range("the factors of a user cannot be computed").hint("Raise l2_reg, or scale the ratings down.")
        })?;
        Ok(decomposition.solve(&DVector::from_vec(target)).iter().map(|factor| *factor as f32).collect())
    }
}

fn decode_arrays(header: &FactorizationHeader, arrays: &[u8]) -> Option<(SparseMatrix, Vec<f32>)> {
    (1..=MAX_FACTORS).contains(&header.factors).then_some(())?;
    let (factors, rest) = arrays.as_chunks::<4>().0.split_at_checked(header.items.len() * header.factors)?;
    let (starts, entries) = rest.split_at_checked(header.users.len() + 1)?;
    let starts = Vec::from_iter(starts.iter().map(|word| u32::from_le_bytes(*word)));
    let entries = entries.as_chunks::<2>().0.iter();
    let entries =
        Vec::from_iter(entries.map(|[item, rating]| (u32::from_le_bytes(*item), f32::from_le_bytes(*rating))));
    let is_valid = starts.is_sorted()
        && starts[header.users.len()] as usize == entries.len()
        && entries.iter().all(|(item, _)| (*item as usize) < header.items.len());
    is_valid.then(|| (SparseMatrix { starts, entries }, factors.iter().map(|word| f32::from_le_bytes(*word)).collect()))
}

fn is_candidate(item: u32, history: &[(u32, f32)], allowed: Option<&[bool]>) -> bool {
    allowed.is_none_or(|allowed| allowed[item as usize]) && history.binary_search_by_key(&item, |seen| seen.0).is_err()
}

/// Equal scores are ordered by item. Undefined scores are left out.
fn select_top(mut scored: Ranking, top: usize) -> Ranking {
    let compare = |a: &(u32, f32), b: &(u32, f32)| b.1.total_cmp(&a.1).then(a.0.cmp(&b.0));
    scored.retain(|(_, score)| score.is_finite());
    if scored.len() > top {
        scored.select_nth_unstable_by(top, compare);
        scored.truncate(top);
        scored.shrink_to_fit();
    }
    scored.sort_unstable_by(compare);
    scored
}
