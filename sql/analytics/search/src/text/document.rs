//! Makes a `tsvector` from text or JSON, and changes one.

use sightline_types::codec::tsvector::{Builder, POSITIONS_MAX, Position, entries};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::function_error::from_function;
use sightline_types::json::lexer::{Lexer, Token};
use sightline_types::json::value::Value;

use super::config::{Config, Meaning};

/// Collects the lexemes of one document from one or more texts.
pub(super) struct Document {
    config: Config,
    lexemes: Builder,
    position: u32,
}

impl Document {
    pub(super) fn new(config: Config) -> Document {
        Document { config, lexemes: Builder::default(), position: 0 }
    }

    pub(super) fn add_text(&mut self, text: &str) -> Result<()> {
        let mut has_lexemes = false;
        for (_, meaning) in self.config.analyze(&self.config.normalize(text)) {
            self.position += u32::from(!matches!(meaning, Meaning::Separator));
            let parts = self.config.list_parts(&meaning);
            for lexeme in meaning.lexeme().into_iter().chain(parts.iter().map(String::as_str)) {
                self.lexemes.add(lexeme.as_bytes(), [Position::new(self.position, 0)])?;
                has_lexemes = true;
            }
        }
        // A phrase does not reach into the next text.
        self.position += u32::from(has_lexemes);
        Ok(())
    }

    pub(super) fn add_json(&mut self, json: &str, wanted: JsonParts) -> Result<()> {
        visit_json(json, |token, text, is_key| {
            let is_wanted = match token {
                Token::Text => {
                    if is_key {
                        wanted.keys
                    } else {
                        wanted.strings
                    }
                }
                Token::Number => wanted.numbers,
                Token::True | Token::False => wanted.booleans,
                _ => false,
            };
            if is_wanted { self.add_text(text) } else { Ok(()) }
        })
    }

    pub(super) fn finish(self, out: &mut Vec<u8>) -> Result<()> {
        // PostgreSQL's parser keeps one position fewer than the type can hold.
        self.lexemes.finish(POSITIONS_MAX - 1, out)
    }
}

/// Calls `visit` with each token of a JSON text, its decoded text, and whether it is a key.
pub(super) fn visit_json(json: &str, mut visit: impl FnMut(Token, &str, bool) -> Result<()>) -> Result<()> {
    let mut lexer = Lexer::new(json, true).map_err(|e| from_function(&e))?;
    while lexer.token != Token::End {
        let token = lexer.token;
        let text =
            if token == Token::Text { lexer.string().map_err(|e| from_function(&e))? } else { lexer.word().into() };
        lexer.advance().map_err(|e| from_function(&e))?;
        visit(token, &text, lexer.token == Token::Colon)?;
    }
    Ok(())
}

/// Which parts of a JSON document are indexed.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct JsonParts {
    keys: bool,
    strings: bool,
    numbers: bool,
    booleans: bool,
}

impl JsonParts {
    pub(super) const STRINGS: JsonParts = JsonParts { keys: false, strings: true, numbers: false, booleans: false };

    /// Reads the last argument of `json_to_tsvector`, such as `["string", "key"]`.
    pub(super) fn parse(filter: &str) -> Result<JsonParts> {
        let invalid = |text: &str| Error::new(SqlState::INVALID_PARAMETER_VALUE, text);
        let hint = "Possible values are: \"string\", \"numeric\", \"boolean\", \"key\", and \"all\".";
        let flags = match Value::parse(filter).map_err(|e| from_function(&e))? {
            Value::Object(_) => return Err(invalid("wrong flag type, only arrays and scalars are allowed")),
            Value::List(flags) => flags,
            scalar => vec![scalar],
        };
        let mut parts = JsonParts::default();
        for flag in flags {
            let Value::Text(flag) = flag else { return Err(invalid("flag array element is not a string").hint(hint)) };
            match flag.to_ascii_lowercase().as_str() {
                "all" => parts = JsonParts { keys: true, strings: true, numbers: true, booleans: true },
                "key" => parts.keys = true,
                "string" => parts.strings = true,
                "numeric" => parts.numbers = true,
                "boolean" => parts.booleans = true,
                _ => return Err(invalid(&format!("wrong flag in flag array: \"{flag}\"")).hint(hint)),
            }
        }
        Ok(parts)
    }
}

/// Writes a `tsvector` with changed entries. `edit` gets each lexeme with its positions, and returns whether it stays.
pub(super) fn edit_entries(
    value: &[u8],
    out: &mut Vec<u8>,
    mut edit: impl FnMut(&[u8], &mut Vec<Position>) -> bool,
) -> Result<()> {
    let mut edited = Builder::default();
    for entry in entries(value) {
        let mut positions = Vec::from_iter(entry.positions());
        if edit(entry.lexeme, &mut positions) {
            edited.add(entry.lexeme, positions)?;
        }
    }
    edited.finish(POSITIONS_MAX, out)
}

/// Writes `left || right`. The positions of the right one follow those of the left one.
pub(super) fn concatenate(left: &[u8], right: &[u8], out: &mut Vec<u8>) -> Result<()> {
    let offset = entries(left).filter_map(|entry| entry.positions().last()).map(Position::number).max().unwrap_or(0);
    let mut joined = Builder::default();
    for (value, offset) in [(left, 0), (right, offset)] {
        for entry in entries(value) {
            joined.add(entry.lexeme, entry.positions().map(|p| Position::new(p.number() + offset, p.weight())))?;
        }
    }
    joined.finish(POSITIONS_MAX, out)
}
