//! JSON paths, which are evaluated on the text of a document without building a tree.

use std::borrow::Cow;

use sightline_connectors::stream::SourceColumn;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::function_error::{FunctionError, from_function};
use sightline_types::json::lexer::{Lexer, Result as LexResult, Token, unescape};

use crate::refuse_definition;

/// Evaluation recurses once for each step.
const STEPS_MAX: usize = 32;

/// `$`, then steps such as `.name`, `."first name"`, `['name']`, `[3]`, `[*]` and `.*`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JsonPath {
    pub(crate) steps: Vec<Step>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    Key(String),
    Index(usize),
    /// Each member or element.
    Wildcard,
}

impl JsonPath {
    /// Parses a path. Without a leading `$` it starts with a name, as in `a.b`.
    ///
    /// # Errors
    /// 22023.
    pub fn parse(text: &str) -> Result<JsonPath> {
        let invalid = || {
            refuse_definition(format!("invalid JSON path \"{text}\""))
                .hint("A path is $ followed by up to 32 steps such as .name, .\"first name\", [0] and [*].")
        };
        let dotted = text.strip_prefix('$').map_or_else(|| format!(".{text}"), str::to_string);
        let (mut rest, mut steps) = (dotted.as_str(), Vec::new());
        while !rest.is_empty() {
            let (step, after) = parse_step(rest).filter(|_| steps.len() < STEPS_MAX).ok_or_else(invalid)?;
            steps.push(step);
            rest = after;
        }
        Ok(JsonPath { steps })
    }

    pub fn has_wildcard(&self) -> bool {
        self.steps.contains(&Step::Wildcard)
    }

    /// Returns the text of each match, in order.
    ///
    /// # Errors
    /// 22P02 unless the whole document is JSON.
    pub fn select<'a>(&self, json: &'a str) -> Result<Vec<&'a str>> {
        let mut found = Vec::new();
        read_document(json, |lexer| collect_matches(lexer, &self.steps, &mut found))?;
        Ok(found)
    }

    /// Returns the first match: a string unescaped, and anything else as written. None for `null`.
    pub fn select_text(&self, json: &str) -> Result<Option<String>> {
        let first = self.select(json)?.into_iter().next().filter(|value| *value != "null");
        first.map(|value| unquote(value).map(Cow::into_owned)).transpose()
    }
}

/// The name of a column's field in a format without nesting.
///
/// # Errors
/// 22023 for a path that is more than a name.
pub fn find_field_name(column: &SourceColumn) -> Result<String> {
    let Some(path) = &column.path else { return Ok(column.name.clone()) };
    if !path.starts_with('$') {
        return Ok(path.clone());
    }
    match &JsonPath::parse(path)?.steps[..] {
        [Step::Key(name)] => Ok(name.clone()),
        _ => Err(refuse_definition(format!("FROM of column \"{}\" must be one name in this format", column.name))),
    }
}

fn parse_step(text: &str) -> Option<(Step, &str)> {
    if let Some(inner) = text.strip_prefix('[') {
        if inner.starts_with(['"', '\'']) {
            let (name, rest) = parse_quoted(inner)?;
            return Some((Step::Key(name), rest.strip_prefix(']')?));
        }
        let (index, rest) = inner.split_once(']')?;
        return Some((if index == "*" { Step::Wildcard } else { Step::Index(index.parse().ok()?) }, rest));
    }
    let text = text.strip_prefix('.')?;
    if text.starts_with(['"', '\'']) {
        return parse_quoted(text).map(|(name, rest)| (Step::Key(name), rest));
    }
    match text.split_at(text.find(['.', '[']).unwrap_or(text.len())) {
        ("", _) => None,
        ("*", rest) => Some((Step::Wildcard, rest)),
        (name, rest) => Some((Step::Key(name.to_string()), rest)),
    }
}

/// Parses a name in quotes, in which a backslash escapes the next character.
fn parse_quoted(text: &str) -> Option<(String, &str)> {
    let (mut chars, mut name) = (text.chars(), String::new());
    let quote = chars.next()?;
    loop {
        match chars.next()? {
            '\\' => name.push(chars.next()?),
            c if c == quote => return Some((name, chars.as_str())),
            c => name.push(c),
        }
    }
}

fn collect_matches<'a>(lexer: &mut Lexer<'a>, steps: &[Step], found: &mut Vec<&'a str>) -> LexResult<()> {
    let Some((step, rest)) = steps.split_first() else {
        found.push(take_value(lexer)?);
        return Ok(());
    };
    let visit = visit_children(lexer, |lexer, child| match child.matches(step) {
        true => collect_matches(lexer, rest, found),
        false => lexer.skip_value().map(drop),
    });
    visit.map(drop)
}

/// The place of a value in its parent.
pub(crate) enum Child<'a> {
    Key(Cow<'a, str>),
    Index(usize),
}

impl Child<'_> {
    pub(crate) fn matches(&self, step: &Step) -> bool {
        match (self, step) {
            (Child::Key(key), Step::Key(wanted)) => key == wanted,
            (Child::Index(index), Step::Index(wanted)) => index == wanted,
            (_, step) => *step == Step::Wildcard,
        }
    }
}

/// Runs `read`, which must consume one value, and checks that nothing follows it.
pub(crate) fn read_document<'a>(json: &'a str, read: impl FnOnce(&mut Lexer<'a>) -> LexResult<()>) -> Result<()> {
    let mut lexer = Lexer::new(json.trim_start_matches('\u{feff}'), false).map_err(|e| convert_error(&e))?;
    read(&mut lexer).and_then(|()| lexer.finish()).map_err(|e| convert_error(&e))
}

/// Consumes a value, and returns its text.
pub(crate) fn take_value<'a>(lexer: &mut Lexer<'a>) -> LexResult<&'a str> {
    lexer.skip_value().map(|(from, to)| lexer.slice(from, to))
}

/// Consumes a value, and returns its text. `visit` must consume each of its members or elements.
pub(crate) fn visit_children<'a>(
    lexer: &mut Lexer<'a>,
    mut visit: impl FnMut(&mut Lexer<'a>, Child<'a>) -> LexResult<()>,
) -> LexResult<&'a str> {
    let (end, expected) = match lexer.token {
        Token::ObjectStart => (Token::ObjectEnd, "\",\" or \"}\""),
        Token::ListStart => (Token::ListEnd, "\",\" or \"]\""),
        _ => return take_value(lexer),
    };
    let (from, mut index) = (lexer.start, 0);
    lexer.advance()?;
    while lexer.token != end {
        if index > 0 {
            if lexer.token != Token::Comma {
                return Err(lexer.expected(expected));
            }
            lexer.advance()?;
        }
        let child =
            if end == Token::ObjectEnd { Child::Key(unescape(lexer.key("string")?)?) } else { Child::Index(index) };
        visit(lexer, child)?;
        index += 1;
    }
    let text = lexer.slice(from, lexer.end);
    lexer.advance()?;
    Ok(text)
}

/// Unescapes a string, and returns any other value as written.
pub(crate) fn unquote(value: &str) -> Result<Cow<'_, str>> {
    if value.starts_with('"') { unescape(value).map_err(|e| convert_error(&e)) } else { Ok(Cow::Borrowed(value)) }
}

/// Too deep a message is a fault of that message, so it gets a SQLSTATE of class 22 too.
fn convert_error(error: &FunctionError) -> Error {
    match from_function(error) {
        error if error.code().as_str().starts_with("22") => error,
        _ => Error::new(SqlState::INVALID_TEXT_REPRESENTATION, "JSON value is nested too deeply"),
    }
}
