//! `ts_headline`: an excerpt of a document with the words of a query marked
//! (<https://www.postgresql.org/docs/15/textsearch-controls.html#TEXTSEARCH-HEADLINE>).

use std::cmp::Reverse;
use std::ops::Range;

use sightline_context::error::from_datafusion;
use sightline_functions::check_batch;
use sightline_types::codec::scalar::{parse_bool, parse_int};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::json::lexer::Token as JsonToken;
use sightline_types::json::value::write_text as write_json_string;
use unicode_normalization::UnicodeNormalization;

use super::config::{Config, Meaning, split_clusters};
use super::document::visit_json;
use super::matcher::{Budget, Excerpt, Hit, Matcher, check_hits, matches_lexeme};
use super::rank::find_first;
use super::tokenizer::Kind;

#[derive(Clone, Debug)]
pub(super) struct Options {
    start: String,
    stop: String,
    delimiter: String,
    max_words: usize,
    min_words: usize,
    /// An excerpt should not end with a word of up to this many bytes.
    short_word: usize,
    max_fragments: usize,
    highlights_all: bool,
}

impl Options {
    /// Reads a list such as `MaxWords=10, StartSel="<em>"`.
    pub(super) fn parse(text: &str) -> Result<Options> {
        let invalid = |text: String| Error::new(SqlState::INVALID_PARAMETER_VALUE, text);
        let (mut start, mut stop, mut delimiter) = ("<b>".to_string(), "</b>".to_string(), " ... ".to_string());
        let (mut max_words, mut min_words, mut short_word, mut max_fragments) = (35, 15, 3, 0);
        let mut highlights_all = false;
        let malformed = || Error::new(SqlState::SYNTAX_ERROR, format!("invalid parameter list format: \"{text}\""));
        for (name, value) in split_options(text).ok_or_else(malformed)? {
            let number = || parse_int(&value, i32::MIN.into(), i32::MAX.into(), "integer");
            match name.to_ascii_lowercase().as_str() {
                "startsel" => start = value,
                "stopsel" => stop = value,
                "fragmentdelimiter" => delimiter = value,
                "maxwords" => max_words = number()?,
                "minwords" => min_words = number()?,
                "shortword" => short_word = number()?,
                "maxfragments" => max_fragments = number()?,
                "highlightall" => highlights_all = parse_bool(&value).unwrap_or(false),
                _ => return Err(invalid(format!("unrecognized headline parameter: \"{name}\""))),
            }
        }
        let faults = [
            (min_words >= max_words, "MinWords should be less than MaxWords"),
            (min_words <= 0, "MinWords should be positive"),
            (short_word < 0, "ShortWord should be >= 0"),
            (max_fragments < 0, "MaxFragments should be >= 0"),
        ];
        if let Some((_, text)) = faults.into_iter().find(|(applies, _)| *applies && !highlights_all) {
            return Err(invalid(text.to_string()));
        }
        let [max_words, min_words, short_word, max_fragments] =
            [max_words, min_words, short_word, max_fragments].map(|n: i64| usize::try_from(n).unwrap_or(0));
        Ok(Options { start, stop, delimiter, max_words, min_words, short_word, max_fragments, highlights_all })
    }
}

/// The pairs `name=value` of a list. None if it is malformed.
fn split_options(mut text: &str) -> Option<Vec<(&str, String)>> {
    let is_separator = |c: char| c == ',' || c.is_ascii_whitespace();
    let mut options = Vec::new();
    loop {
        text = text.trim_start_matches(is_separator);
        if text.is_empty() {
            return Some(options);
        }
        let (name, rest) = text.split_once('=')?;
        let rest = rest.trim_start();
        let mut value = String::new();
        match rest.chars().next()? {
            quote @ ('"' | '\'') => {
                text = rest;
                // A doubled quote stands for one.
                while let Some(inside) = text.strip_prefix(quote) {
                    value.extend((text.len() < rest.len()).then_some(quote));
                    let (part, after) = inside.split_once(quote)?;
                    value.push_str(part);
                    text = after;
                }
            }
            _ => {
                let (part, after) = rest.split_at(rest.find(is_separator).unwrap_or(rest.len()));
                value.push_str(part);
                text = after;
            }
        }
        options.push((name.trim_end().trim_matches('"'), value));
    }
}

/// A token of the document.
struct Piece {
    kind: Kind,
    /// In the original text.
    bytes: Range<usize>,
    is_match: bool,
    /// Its lexeme is a pair of Han characters that matches, so the next piece is marked too.
    reaches_next: bool,
}

impl Piece {
    /// The parts of a compound count and are printed in its place.
    fn is_compound(&self) -> bool {
        matches!(self.kind, Kind::Compound | Kind::LiteralCompound)
    }

    fn is_word(&self) -> bool {
        !self.is_compound() && !matches!(self.kind, Kind::Blank | Kind::Tag)
    }
}

/// Consecutive pieces, with how many of them are words and how many match.
#[derive(Clone, Debug)]
struct Stretch {
    pieces: Range<usize>,
    words: usize,
    matches: usize,
}

struct Headline<'a> {
    text: &'a str,
    query: &'a Matcher,
    options: &'a Options,
    pieces: Vec<Piece>,
    hits: Vec<Vec<Hit>>,
    budget: Budget,
}

pub(super) fn make_headline(config: Config, text: &str, query: &Matcher, options: &Options) -> Result<String> {
    let hits = vec![Vec::new(); query.nodes.len()];
    let mut headline = Headline { text, query, options, pieces: Vec::new(), hits, budget: Budget::default() };
    headline.read_pieces(config)?;
    let mut shown = match options.max_fragments {
        0 if options.highlights_all => Vec::from_iter(Some(0..headline.pieces.len())),
        0 => Vec::from_iter(headline.choose_excerpt()?),
        _ => headline.choose_fragments()?,
    };
    if shown.is_empty() {
        let mut start = Stretch { pieces: 0..0, words: 0, matches: 0 };
        headline.extend_right(&mut start, headline.pieces.len(), options.min_words);
        shown.push(start.pieces);
    }
    headline.write(&shown)
}

/// The JSON text with a headline in place of each string value.
pub(super) fn make_json_headline(
    config: Config,
    json: &str,
    is_spaced: bool,
    query: &Matcher,
    options: &Options,
) -> Result<String> {
    let mut out = String::new();
    visit_json(json, |token, text, is_key| {
        match token {
            JsonToken::Text if is_key => write_json_string(&mut out, text),
            JsonToken::Text => write_json_string(&mut out, &make_headline(config, text, query, options)?),
            _ => out.push_str(text),
        }
        out.extend((is_spaced && matches!(token, JsonToken::Colon | JsonToken::Comma)).then_some(' '));
        check_batch(out.len()).map_err(from_datafusion)
    })?;
    Ok(out)
}

/// For each byte of the normalised text and for its end, the offset in the original.
fn map_offsets(text: &str) -> Vec<u32> {
    let (mut offsets, mut at) = (Vec::new(), 0);
    for cluster in split_clusters(text) {
        offsets.extend(std::iter::repeat_n(at, cluster.nfkc().map(char::len_utf8).sum()));
        at += cluster.len() as u32;
    }
    offsets.push(at);
    offsets
}

impl Headline<'_> {
    fn read_pieces(&mut self, config: Config) -> Result<()> {
        let (text, query) = (self.text, self.query);
        let normalized = config.normalize(text);
        let offsets = if normalized == text { Vec::new() } else { map_offsets(text) };
        let locate = |at: usize| offsets.get(at).map_or(at, |original| *original as usize);
        let (mut position, mut hit_count) = (0, 0);
        for (token, meaning) in config.analyze(&normalized) {
            self.budget.spend(query.nodes.len())?;
            position += u32::from(!matches!(meaning, Meaning::Separator));
            let bytes = locate(token.bytes.start)..locate(token.bytes.end);
            let is_match = self.pieces.last().is_some_and(|previous| previous.reaches_next);
            let mut piece = Piece { kind: token.kind, bytes, is_match, reaches_next: false };
            let parts = config.list_parts(&meaning);
            self.budget.spend(query.nodes.len() * parts.len())?;
            for (node, term) in query.terms() {
                let mut lexemes = meaning.lexeme().into_iter().chain(parts.iter().map(String::as_str));
                if lexemes.any(|lexeme| matches_lexeme(term, lexeme.as_bytes())) {
                    self.hits[node].push(Hit { word: self.pieces.len(), position });
                    hit_count += 1;
                    piece.is_match = true;
                    piece.reaches_next |= token.kind == Kind::Han && term.lexeme.len() > token.bytes.len();
                }
            }
            self.pieces.push(piece);
            check_hits(self.pieces.len() + hit_count)?;
        }
        Ok(())
    }

    /// Whether an excerpt should neither start nor end with this piece.
    fn is_poor_end(&self, n: usize) -> bool {
        let piece = &self.pieces[n];
        !piece.is_match
            && match piece.kind {
                Kind::Han => false,
                Kind::Word | Kind::Literal => piece.bytes.len() <= self.options.short_word,
                _ => true,
            }
    }

    /// For each matching piece, the shortest stretch from it on that satisfies the query, if that is not too long.
    fn list_covers(&self) -> Result<Vec<Range<usize>>> {
        let Options { max_words, max_fragments, .. } = *self.options;
        let length_max = max_words.saturating_mul(10).max(100).saturating_mul(max_fragments.max(1));
        let matching = Vec::from_iter((0..self.pieces.len()).filter(|n| self.pieces[*n].is_match));
        let mut covers = Vec::new();
        for (n, first) in matching.iter().copied().enumerate() {
            let lasts = matching[n..].iter().copied().take_while(|last| last - first < length_max);
            let matches = |last| self.query.matches(&Excerpt { hits: &self.hits, first, last }, &self.budget);
            if let Some(last) = find_first(lasts, matches)? {
                covers.push(first..last + 1 + usize::from(self.pieces[last].reaches_next));
                self.budget.spend(last - first + max_words.min(self.pieces.len()))?;
            }
        }
        Ok(covers)
    }

    fn count_in(&self, stretch: &mut Stretch, n: usize) {
        stretch.words += usize::from(self.pieces[n].is_word());
        stretch.matches += usize::from(self.pieces[n].is_match);
    }

    fn count_out(&self, stretch: &mut Stretch, n: usize) {
        stretch.words -= usize::from(self.pieces[n].is_word());
        stretch.matches -= usize::from(self.pieces[n].is_match);
    }

    /// Adds pieces before `end` until the stretch has so many words.
    fn extend_right(&self, stretch: &mut Stretch, end: usize, words: usize) {
        while stretch.pieces.end < end && stretch.words < words {
            let next = stretch.pieces.end;
            self.count_in(stretch, next);
            stretch.pieces.end += 1;
        }
    }

    /// Adds pieces from `start` on until the stretch has so many words.
    fn extend_left(&self, stretch: &mut Stretch, start: usize, words: usize) {
        while stretch.pieces.start > start && stretch.words < words {
            let previous = stretch.pieces.start - 1;
            self.count_in(stretch, previous);
            stretch.pieces.start = previous;
        }
    }

    /// Removes the last piece as long as `is_surplus` says so of it.
    fn trim_right(&self, stretch: &mut Stretch, is_surplus: impl Fn(&Stretch, usize) -> bool) {
        while let Some(last) = stretch.pieces.clone().next_back().filter(|last| is_surplus(stretch, *last)) {
            self.count_out(stretch, last);
            stretch.pieces.end = last;
        }
    }

    /// The start of a cover, up to `MaxWords`.
    fn cut_cover(&self, cover: &Range<usize>) -> Stretch {
        let mut stretch = Stretch { pieces: cover.start..cover.start, words: 0, matches: 0 };
        self.extend_right(&mut stretch, cover.end, self.options.max_words);
        stretch
    }

    /// The best cover, stretched or cut to between `MinWords` and `MaxWords`.
    fn choose_excerpt(&self) -> Result<Option<Range<usize>>> {
        let Options { min_words, max_words, .. } = *self.options;
        let count = self.pieces.len();
        let fit = |cover: &Range<usize>| {
            let mut stretch = self.cut_cover(cover);
            if stretch.words >= max_words {
                self.trim_right(&mut stretch, |stretch, last| stretch.words > min_words && self.is_poor_end(last));
                return stretch;
            }
            let may_grow = |stretch: &Stretch, edge: usize| {
                stretch.words < max_words && (stretch.words < min_words || self.is_poor_end(edge))
            };
            while stretch.pieces.end < count && may_grow(&stretch, stretch.pieces.end - 1) {
                let words = stretch.words + 1;
                self.extend_right(&mut stretch, count, words);
            }
            let is_short = stretch.words < min_words;
            while is_short && stretch.pieces.start > 0 && may_grow(&stretch, stretch.pieces.start) {
                let words = stretch.words + 1;
                self.extend_left(&mut stretch, 0, words);
            }
            stretch
        };
        let scored = self.list_covers()?.into_iter().map(|cover| {
            let Stretch { pieces, matches, .. } = fit(&cover);
            ((pieces.end >= cover.end, matches, !self.is_poor_end(pieces.end - 1)), pieces)
        });
        Ok(scored.min_by_key(|(score, _)| Reverse(*score)).map(|(_, pieces)| pieces))
    }

    /// Up to `MaxFragments` stretches with the most matches, each with its context, in the order of the text.
    fn choose_fragments(&self) -> Result<Vec<Range<usize>>> {
        let max_words = self.options.max_words.max(1);
        let mut candidates = Vec::new();
        for mut cover in self.list_covers()? {
            while let Some(start) = cover.clone().find(|n| self.pieces[*n].is_match) {
                let mut stretch = Stretch { pieces: start..start, words: 0, matches: 0 };
                self.extend_right(&mut stretch, cover.end, max_words);
                self.trim_right(&mut stretch, |_, last| !self.pieces[last].is_match);
                cover.start = stretch.pieces.end;
                candidates.push(stretch);
                check_hits(candidates.len())?;
            }
        }
        candidates.sort_by_key(|stretch| (Reverse(stretch.matches), stretch.words));
        let mut chosen: Vec<Range<usize>> = Vec::new();
        for mut stretch in candidates {
            let core = stretch.pieces.clone();
            let place = chosen.partition_point(|other| other.end <= core.start);
            let end = chosen.get(place).map_or(self.pieces.len(), |next| next.start);
            if end < core.end {
                continue;
            }
            let start = chosen[..place].last().map_or(0, |previous| previous.end);
            let with_half_of_context = stretch.words + (max_words - stretch.words) / 2;
            self.extend_left(&mut stretch, start, with_half_of_context);
            while stretch.pieces.start < core.start && self.is_poor_end(stretch.pieces.start) {
                let first = stretch.pieces.start;
                self.count_out(&mut stretch, first);
                stretch.pieces.start += 1;
            }
            self.extend_right(&mut stretch, end, max_words);
            self.trim_right(&mut stretch, |_, last| last >= core.end && self.is_poor_end(last));
            chosen.insert(place, stretch.pieces);
            if chosen.len() == self.options.max_fragments {
                break;
            }
        }
        Ok(chosen)
    }

    fn write(&self, shown: &[Range<usize>]) -> Result<String> {
        let mut out = String::new();
        for (n, range) in shown.iter().enumerate() {
            if shown[..n].last().is_some_and(|previous| previous.end < range.start) {
                out.push_str(&self.options.delimiter);
            }
            // Han characters that match side by side share one pair of marks.
            let is_marked_han = |piece: &Piece| piece.is_match && piece.kind == Kind::Han;
            for run in self.pieces[range.clone()].chunk_by(|a, b| is_marked_han(a) && is_marked_han(b)) {
                let (first, text) = (&run[0], &self.text[run[0].bytes.start..run[run.len() - 1].bytes.end]);
                match first.kind {
                    _ if first.is_compound() => {}
                    Kind::Tag if !self.options.highlights_all => out.push(' '),
                    _ if first.is_match => out.extend([self.options.start.as_str(), text, self.options.stop.as_str()]),
                    _ => out.push_str(text),
                }
                check_batch(out.len()).map_err(from_datafusion)?;
            }
        }
        Ok(out)
    }
}
