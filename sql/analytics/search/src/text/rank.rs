//! `ts_rank` and `ts_rank_cd` (<https://www.postgresql.org/docs/15/textsearch-controls.html#TEXTSEARCH-RANKING>).
//!
//! Ranks are compared with PostgreSQL's to the last digit, so each step has the precision that it has there.

use sightline_types::codec::tsquery::{Node, Term};
use sightline_types::codec::tsvector::{Entry, POSITION_MAX, POSITIONS_MAX, Position};
use sightline_types::error::{Error, Result, SqlState};

use super::matcher::{Budget, Excerpt, Hit, Lexemes, Matcher, check_hits, matches_weight};
use super::query::iterate_terms;

/// The sum of 1/n², to the digits that PostgreSQL uses.
const HARMONIC_LIMIT: f64 = 1.644_934_066_85;
/// Words that are further apart are unrelated.
const RELATED_DISTANCE_MAX: u32 = 100;
/// The rank of a conjunction of which no two terms occur.
const RANK_MIN: f32 = 1e-20;

/// What the weights D, C, B and A count.
#[derive(Clone, Copy, Debug)]
pub(super) struct Weights([f32; 4]);

impl Weights {
    pub(super) const DEFAULT: Weights = Weights([0.1, 0.2, 0.4, 1.0]);

    /// A negative number stands for the default.
    pub(super) fn new(given: &[f32]) -> Result<Weights> {
        let given = given.get(..4).ok_or_else(|| Error::new(SqlState::new("2202E"), "array of weight is too short"))?;
        if given.iter().any(|weight| *weight > 1.0) {
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "weight out of range"));
        }
        Ok(Weights(std::array::from_fn(|n| if given[n] >= 0.0 { given[n] } else { Weights::DEFAULT.0[n] })))
    }

    fn get(self, position: Position) -> f32 {
        self.0[usize::from(position.weight())]
    }
}

/// The divisors that the bits of `flags` ask for, in order. `spread` is that of bit 4, and `log` scales that of bit 1.
fn list_divisors(
    document: &Lexemes<'_>,
    flags: i32,
    log: fn(f64) -> f64,
    spread: f64,
) -> impl Iterator<Item = f64> + use<> {
    let count = |entry: &Entry<'_>| entry.positions().count().max(1);
    let words = if flags & 3 == 0 { 1.0 } else { document.0.iter().map(count).sum::<usize>() as f64 };
    let lexemes = document.0.len() as f64;
    let divisors = [log(words + 1.0), words, spread, lexemes, (lexemes + 1.0).log2()].into_iter().enumerate();
    divisors.filter(move |(bit, _)| flags & (1 << bit) != 0).map(|(_, divisor)| divisor)
}

/// The bit that maps a rank into the range 0 to 1.
const SCALE_FLAG: i32 = 32;

/// `ts_rank`: how often the terms occur or, for a conjunction, how near to each other.
pub(super) fn rank_by_frequency(document: &Lexemes<'_>, query: &Matcher, weights: Weights, flags: i32) -> Result<f32> {
    let mut terms = Vec::from_iter(iterate_terms(&query.nodes).rev());
    terms.sort_by_key(|term| term.lexeme.as_str());
    terms.dedup_by(|a, b| a.lexeme == b.lexeme);
    if document.0.is_empty() || terms.is_empty() {
        return Ok(0.0);
    }
    let rank = match query.nodes.last() {
        Some(Node::And | Node::Phrase(_)) if terms.len() > 1 => measure_proximity(document, &terms, weights)?,
        _ => measure_frequency(document, &terms, weights),
    };
    let divisors = list_divisors(document, flags, f64::log2, 1.0);
    let rank = divisors.fold(rank, |rank, divisor| (f64::from(rank) / divisor) as f32);
    Ok(if flags & SCALE_FLAG == 0 { rank } else { rank / (rank + 1.0) })
}

/// The positions that count. A lexeme without any has one of weight D.
fn list_positions(entry: &Entry<'_>) -> Vec<Position> {
    match entry.has_positions() {
        true => entry.positions().take(POSITIONS_MAX).collect(),
        false => vec![Position::new(POSITION_MAX, 0)],
    }
}

/// The n-th occurrence of a lexeme counts 1/n² of its weight, except that the heaviest one counts in full.
fn measure_frequency(document: &Lexemes<'_>, terms: &[&Term], weights: Weights) -> f32 {
    let mut total = 0.0_f32;
    for entry in terms.iter().flat_map(|term| document.find(term)) {
        let (mut sum, mut heaviest, mut its_share) = (0.0_f32, -1.0_f32, 0.0_f32);
        for (n, position) in (1_u32..).zip(list_positions(entry)) {
            let weight = weights.get(position);
            let share = weight / (n * n) as f32;
            sum += share;
            if weight > heaviest {
                (heaviest, its_share) = (weight, share);
            }
        }
        total = (f64::from(total) + f64::from(heaviest + sum - its_share) / HARMONIC_LIMIT) as f32;
    }
    total / terms.len() as f32
}

/// Treats each two occurrences of different terms as independent evidence, which fades with their distance.
fn measure_proximity(document: &Lexemes<'_>, terms: &[&Term], weights: Weights) -> Result<f32> {
    let closeness = |distance: u32| match distance {
        0..=RELATED_DISTANCE_MAX => (1.0 / (1.005 + 0.05 * (f64::from(distance) / 1.5 - 2.0).exp())) as f32,
        _ => 1e-30,
    };
    let (budget, mut rank) = (Budget::default(), None::<f32>);
    // The positions of each earlier term, and whether they are real ones. Of a prefix, the last lexeme counts.
    let mut earlier: Vec<(Vec<Position>, bool)> = Vec::new();
    for term in terms {
        let mut latest = None;
        for entry in document.find(term) {
            let positions = list_positions(entry);
            for (others, are_real) in &earlier {
                budget.spend(positions.len() * others.len())?;
                for (a, b) in positions.iter().flat_map(|a| others.iter().map(move |b| (*a, *b))) {
                    let distance = match a.number().abs_diff(b.number()) {
                        0 if *are_real && entry.has_positions() => continue,
                        0 => u32::MAX,
                        distance => distance,
                    };
                    let evidence = (weights.get(a) * weights.get(b) * closeness(distance)).sqrt();
                    let add = |rank: f32| (1.0 - (1.0 - f64::from(rank)) * (1.0 - f64::from(evidence))) as f32;
                    rank = Some(rank.map_or(evidence, add));
                }
            }
            latest = Some((positions, entry.has_positions()));
        }
        earlier.extend(latest);
    }
    Ok(rank.unwrap_or(RANK_MIN))
}

/// `ts_rank_cd`: the sum over the shortest stretches that satisfy the query, where denser ones count more.
pub(super) fn rank_by_cover_density(
    document: &Lexemes<'_>,
    query: &Matcher,
    weights: Weights,
    flags: i32,
) -> Result<f32> {
    let (words, hits) = list_hits(document, query)?;
    let budget = Budget::default();
    let matches = |first: usize, last: usize| query.matches(&Excerpt { hits: &hits, first, last }, &budget);
    let (mut rank, mut covers, mut nearness, mut previous_centre) = (0.0_f64, 0_u32, 0.0_f64, f64::INFINITY);
    let mut from = 0;
    while let Some(last) = find_first(from..words.len(), |last| matches(from, last))? {
        let first = find_first((from..=last).rev(), |first| matches(first, last))?.unwrap_or(from);
        let inverse_sum = words[first..=last].iter().map(|word| 1.0 / f64::from(weights.get(*word))).sum::<f64>();
        let (start, end, span) = (words[first].number(), words[last].number(), (last - first) as u32);
        // Several lexemes may share a position.
        let other_words = (end - start).checked_sub(span).unwrap_or(span / 2);
        rank += f64::from(span + 1) / inverse_sum / f64::from(1 + other_words);
        let centre = f64::from(start + end) / 2.0;
        if centre > previous_centre {
            nearness += 1.0 / (centre - previous_centre);
        }
        (covers, previous_centre, from) = (covers + 1, centre, first + 1);
    }
    if covers == 0 {
        return Ok(0.0);
    }
    let spread = if nearness > 0.0 { f64::from(covers) / nearness } else { 1.0 };
    let rank = list_divisors(document, flags, f64::ln, spread).fold(rank, |rank, divisor| rank / divisor);
    Ok(if flags & SCALE_FLAG == 0 { rank as f32 } else { (rank / (rank + 1.0)) as f32 })
}

pub(super) fn find_first(
    candidates: impl IntoIterator<Item = usize>,
    mut test: impl FnMut(usize) -> Result<bool>,
) -> Result<Option<usize>> {
    candidates.into_iter().find_map(|n| test(n).map(|passes| passes.then_some(n)).transpose()).transpose()
}

/// The words that match any term, in order, and the hits of each node among them.
fn list_hits(document: &Lexemes<'_>, query: &Matcher) -> Result<(Vec<Position>, Vec<Vec<Hit>>)> {
    let mut found = Vec::new();
    for (node, term) in query.terms() {
        for entry in document.find(term) {
            found.extend(entry.positions().filter(|p| matches_weight(term, *p)).map(|p| (p, entry.lexeme, node)));
        }
        check_hits(found.len())?;
    }
    found.sort_unstable();
    let (mut words, mut hits) = (Vec::new(), vec![Vec::new(); query.nodes.len()]);
    for same in found.chunk_by(|a, b| (a.0, a.1) == (b.0, b.1)) {
        for (position, _, node) in same {
            hits[*node].push(Hit { word: words.len(), position: position.number() });
        }
        words.push(same[0].0);
    }
    Ok((words, hits))
}
