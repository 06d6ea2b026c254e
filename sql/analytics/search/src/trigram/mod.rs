//! `pg_trgm`: the similarity of texts by the runs of three characters that they share (<https://www.postgresql.org/docs/15/pgtrgm.html>).

mod extent;
mod extract;

use arrow::array::{Array, ArrayRef, BooleanArray, Float32Array};
use sightline_context::registry::Registry;
use sightline_passes::overload::{Call, Overload};
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType::{self, Boolean, Real, Text};

use self::extent::score_best_extent;
use self::extract::{Trigram, format_trigram, list_distinct, list_occurrences};

/// With what part of a text a pattern is compared.
#[derive(Clone, Copy, PartialEq)]
enum Measure {
    Whole,
    Word,
    StrictWord,
}

pub(crate) fn register(registry: &mut Registry) {
    use Measure::{StrictWord, Whole, Word};
    for (name, measure, description) in [
        ("similarity", Whole, "The share of their trigrams that two texts have in common, from 0 to 1."),
        ("word_similarity", Word, "The similarity of the first text to the most similar stretch of the second."),
        ("strict_word_similarity", StrictWord, "As `word_similarity`, for stretches of whole words."),
    ] {
        let body = move |call: &Call| map_scores::<Float32Array, _>(call, measure, 0, |score| score);
        registry.add(Overload::function(name, [Text, Text], Real, body).describe(description));
    }
    for (test, distance, measure, pattern) in [
        ("%", "<->", Whole, 0),
        ("<%", "<<->", Word, 0),
        ("%>", "<->>", Word, 1),
        ("<<%", "<<<->", StrictWord, 0),
        ("%>>", "<->>>", StrictWord, 1),
    ] {
        registry.add(
            Overload::operator(test, [Text, Text], Boolean, move |call| test_scores(call, measure, pattern)).stable(),
        );
        registry.add(Overload::operator(distance, [Text, Text], Real, move |call| {
            map_scores::<Float32Array, _>(call, measure, pattern, |score| 1.0 - score)
        }));
    }
    let show = Overload::function("show_trgm", [Text], SqlType::Array(Box::new(Text)), |call| {
        call.map_text_arrays(|row| {
            Ok(list_distinct(call.text(0, row))?.into_iter().map(format_trigram).map(Some).collect())
        })
    });
    registry.add(show.describe("The trigrams of a text. Those with characters outside ASCII appear as hashes."));
}

fn test_scores(call: &Call, measure: Measure, pattern: usize) -> Result<ArrayRef> {
    let threshold = match measure {
        Measure::Whole => call.style.similarity.whole,
        Measure::Word => call.style.similarity.word,
        Measure::StrictWord => call.style.similarity.strict_word,
    };
    map_scores::<BooleanArray, _>(call, measure, pattern, |score| f64::from(score) >= threshold)
}

/// `pattern` is the position of the argument that is looked for in the other.
fn map_scores<A, T>(call: &Call, measure: Measure, pattern: usize, convert: impl Fn(f32) -> T) -> Result<ArrayRef>
where
    A: Array + FromIterator<Option<T>> + 'static,
{
    // The whole measure is symmetric, so either side may be the one that is prepared once.
    let pattern = if measure == Measure::Whole { usize::from(call.is_constant(1)) } else { pattern };
    let (mut prepared, mut wanted) = ("", Vec::new());
    call.map::<A, T>(|row| {
        let (pattern, text) = (call.text(pattern, row), call.text(1 - pattern, row));
        if pattern != prepared {
            (prepared, wanted) = (pattern, list_distinct(pattern)?);
        }
        Ok(Some(convert(match measure {
            Measure::Whole => score_sets(&wanted, &list_distinct(text)?),
            _ => score_best_extent(&wanted, &list_occurrences(text)?, measure == Measure::StrictWord)?,
        })))
    })
}

fn score_sets(left: &[Trigram], right: &[Trigram]) -> f32 {
    let shared = left.iter().filter(|trigram| right.binary_search(trigram).is_ok()).count();
    shared as f32 / (left.len() + right.len() - shared).max(1) as f32
}
