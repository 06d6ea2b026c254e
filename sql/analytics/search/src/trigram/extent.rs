//! Finds the stretch of a text that is most similar to a pattern.
//!
//! The search is greedy, as PostgreSQL's is: the start of the stretch never moves back. An exhaustive one would give other scores.

use hashbrown::HashMap;
use sightline_types::error::{Error, Result, SqlState};

use super::extract::{Occurrence, Trigram};

/// Repetitive texts take quadratic time, and one row cannot be cancelled. So many steps take a few seconds at most.
const STEPS_MAX: usize = 1 << 30;

/// A stretch that ends at the current trigram, with the numbers of its distinct trigrams.
#[derive(Clone, Copy, Default)]
struct Extent {
    start: usize,
    shared: usize,
    foreign: usize,
}

impl Extent {
    fn select_count(&mut self, is_shared: bool) -> &mut usize {
        if is_shared { &mut self.shared } else { &mut self.foreign }
    }
}

/// `pattern` is sorted and distinct. With `whole_words`, a stretch cannot begin or end inside a word.
pub(super) fn score_best_extent(pattern: &[Trigram], text: &[Occurrence], whole_words: bool) -> Result<f32> {
    let is_shared = Vec::from_iter(text.iter().map(|found| pattern.binary_search(&found.trigram).is_ok()));
    let Some(first_shared) = is_shared.iter().position(|is_shared| *is_shared) else { return Ok(0.0) };
    let score = |extent: Extent| extent.shared as f32 / (pattern.len() + extent.foreign) as f32;
    let mut extent = Extent { start: if whole_words { 0 } else { first_shared }, ..Extent::default() };
    let (mut latest, mut recurs) = (HashMap::new(), vec![false; text.len()]);
    let (mut best, mut steps) = (0.0_f32, 0);
    for (end, found) in text.iter().enumerate().skip(extent.start) {
        match latest.insert(found.trigram, end).filter(|previous| *previous >= extent.start) {
            Some(previous) => recurs[previous] = true,
            None => *extent.select_count(is_shared[end]) += 1,
        }
        let can_end = if whole_words { found.ends_word } else { is_shared[end] };
        if !can_end {
            continue;
        }
        steps += end - extent.start;
        if steps > STEPS_MAX {
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "text is too long for word similarity"));
        }
        let mut shorter = extent;
        while shorter.start < end {
            *shorter.select_count(is_shared[shorter.start]) -= usize::from(!recurs[shorter.start]);
            shorter.start += 1;
            if (!whole_words || text[shorter.start].starts_word) && score(shorter) > score(extent) {
                extent = shorter;
            }
        }
        best = best.max(score(extent));
        if best >= 1.0 {
            break;
        }
    }
    Ok(best)
}
