//! The configurations `simple`, `english` and `chinese`, which turn tokens into lexemes.

use std::borrow::Cow;
use std::sync::LazyLock;

use hashbrown::HashSet;
use rust_stemmers::{Algorithm, Stemmer};
use sightline_context::catalog::signatures::Fixed;
use sightline_types::codec::tsvector::{LEXEME_BYTES_MAX, is_han};
use sightline_types::error::{Error, Result};
use unicode_normalization::char::is_combining_mark;
use unicode_normalization::{UnicodeNormalization, is_nfkc};

use super::tokenizer::{Kind, Token, Tokenizer};

/// Longer words are not stemmed.
const STEM_BYTES_MAX: usize = 1000;

/// The words that PostgreSQL's `english` ignores. Stored values depend on them.
const STOP_WORDS: &str = "a about above after again against all am an and any are as at be because been before being \
    below between both but by can did do does doing don down during each few for from further had has have having he her \
    here hers herself him himself his how i if in into is it its itself just me more most my myself no nor not now of off \
    on once only or other our ours ourselves out over own s same she should so some such t than that the their theirs \
    them themselves then there these they this those through to too under until up very was we were what when where which \
    while who whom why will with you your yours yourself yourselves";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Config {
    Simple,
    English,
    Chinese,
}

/// What a token contributes to a document.
#[derive(Debug)]
pub(super) enum Meaning {
    /// It takes no position.
    Separator,
    /// It takes a position, but has no lexeme.
    StopWord,
    Lexeme(String),
    /// A Han character and the next one.
    Pair(String),
    /// The last character of a run of Han.
    LastCharacter(String),
}

impl Meaning {
    pub(super) fn lexeme(&self) -> Option<&str> {
        match self {
            Meaning::Separator | Meaning::StopWord => None,
            Meaning::Lexeme(lexeme) | Meaning::Pair(lexeme) | Meaning::LastCharacter(lexeme) => Some(lexeme),
        }
    }
}

impl Config {
    /// The configuration with this name or OID.
    ///
    /// # Errors
    /// 42704; 0A000 for PostgreSQL's other languages.
    pub(super) fn find(name: &str) -> Result<Config> {
        let by_name = |name: &str| match name {
            "simple" => Some(Config::Simple),
            "english" => Some(Config::English),
            "chinese" => Some(Config::Chinese),
            _ => None,
        };
        if let Some(config) = by_name(name.strip_prefix("pg_catalog.").unwrap_or(name)) {
            return Ok(config);
        }
        let name = Fixed::Config.shown(Fixed::Config.read(name)?);
        by_name(&name).ok_or_else(|| {
            Error::unsupported(format!("text search configuration \"{name}\" is not supported"))
                .hint("Use simple, english or chinese.")
        })
    }

    /// The text that is tokenised in place of the given one.
    pub(super) fn normalize(self, text: &str) -> Cow<'_, str> {
        if self != Config::Chinese || text.is_ascii() || is_nfkc(text) {
            return Cow::Borrowed(text);
        }
        Cow::Owned(split_clusters(text).flat_map(|cluster| cluster.nfkc()).collect())
    }

    /// The tokens of a [normalised](Config::normalize) text.
    pub(super) fn analyze(self, text: &str) -> impl Iterator<Item = (Token, Meaning)> + '_ {
        let stemmer = Stemmer::create(Algorithm::English);
        Tokenizer::new(text, self == Config::Chinese).map(move |token| {
            let word = &text[token.bytes.clone()];
            let meaning = match token.kind {
                Kind::Blank | Kind::Tag | Kind::Symbol => Meaning::Separator,
                _ if word.len() > LEXEME_BYTES_MAX => Meaning::Separator,
                Kind::Han => match text[token.bytes.end..].chars().next().filter(|next| is_han(*next)) {
                    Some(next) => Meaning::Pair(text[token.bytes.start..token.bytes.end + next.len_utf8()].to_string()),
                    None => Meaning::LastCharacter(word.to_string()),
                },
                Kind::Word | Kind::Compound if self != Config::Simple => self.stem_word(&stemmer, lower_case(word)),
                _ => Meaning::Lexeme(lower_case(word)),
            };
            // A few letters grow in lower case.
            let is_too_long = meaning.lexeme().is_some_and(|lexeme| lexeme.len() > LEXEME_BYTES_MAX);
            (token, if is_too_long { Meaning::StopWord } else { meaning })
        })
    }

    /// The letters and digits of a word such as `Mate60`, which Chinese writes without spaces. A document has them at the
    /// position of the word. So all positions, and all queries, fit stored values that lack them.
    pub(super) fn list_parts(self, meaning: &Meaning) -> Vec<String> {
        let (Config::Chinese, Meaning::Lexeme(word)) = (self, meaning) else { return Vec::new() };
        let digits = word.bytes().filter(u8::is_ascii_digit).count();
        if digits == 0 || digits == word.len() || !word.chars().all(char::is_alphanumeric) {
            return Vec::new();
        }
        let stemmer = Stemmer::create(Algorithm::English);
        let runs = word.as_bytes().chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit());
        let parts = runs.map(|run| self.stem_word(&stemmer, String::from_utf8_lossy(run).into_owned()));
        parts.filter_map(|part| part.lexeme().map(str::to_string)).collect()
    }

    fn stem_word(self, stemmer: &Stemmer, word: String) -> Meaning {
        static IGNORED: LazyLock<HashSet<&str>> = LazyLock::new(|| STOP_WORDS.split(' ').collect());
        // In Chinese they are parts of words, such as A股 and IT行业.
        if self == Config::English && IGNORED.contains(word.as_str()) {
            return Meaning::StopWord;
        }
        Meaning::Lexeme(if word.len() > STEM_BYTES_MAX { word } else { stemmer.stem(&word).into_owned() })
    }
}

/// Splits a text before each character that is no combining mark. The pieces are normalised one by one, so that a
/// headline can find each token in the original text.
pub(super) fn split_clusters(mut text: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let first = text.chars().next()?.len_utf8();
        let length = text[first..].find(|c| !is_combining_mark(c)).map_or(text.len(), |marks| first + marks);
        let (cluster, rest) = text.split_at(length);
        text = rest;
        Some(cluster)
    })
}

fn lower_case(word: &str) -> String {
    match word.is_ascii() {
        true => word.to_ascii_lowercase(),
        false => word.chars().filter_map(|letter| letter.to_lowercase().next()).collect(),
    }
}
