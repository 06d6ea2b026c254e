//! Members and items of a text, as slices of it, with a check that it is JSON. `walk` is faster for text that needs none.

use std::borrow::Cow;

use sightline_types::json::lexer::{Lexer, Result, Token, unescape};

/// What a text holds at its top.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Object,
    List,
    Text,
    Number,
    Bool,
    Null,
}

impl Kind {
    /// `json_typeof`.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Kind::Object => "object",
            Kind::List => "array",
            Kind::Text => "string",
            Kind::Number => "number",
            Kind::Bool => "boolean",
            Kind::Null => "null",
        }
    }
}

/// What the text is, by its first word.
///
/// # Errors
/// 22P02 for no JSON.
pub(crate) fn kind(text: &str) -> Result<Kind> {
    let lexer = Lexer::new(text, false)?;
    Ok(match lexer.token {
        Token::ObjectStart => Kind::Object,
        Token::ListStart => Kind::List,
        Token::Text => Kind::Text,
        Token::Number => Kind::Number,
        Token::True | Token::False => Kind::Bool,
        Token::Null => Kind::Null,
        _ => return Err(lexer.expected("JSON value")),
    })
}

/// The members of an object, in the order written.
pub(crate) struct Members<'a> {
    lexer: Lexer<'a>,
    first: bool,
}

impl<'a> Members<'a> {
    /// None for a text that is no object.
    ///
    /// # Errors
    /// 22P02.
    pub(crate) fn of(text: &'a str) -> Result<Option<Members<'a>>> {
        let mut lexer = Lexer::new(text, false)?;
        if lexer.token != Token::ObjectStart {
            return Ok(None);
        }
        lexer.advance()?;
        Ok(Some(Members { lexer, first: true }))
    }

    /// The next key in its quotes, and its value.
    ///
    /// # Errors
    /// 22P02.
    pub(crate) fn next(&mut self) -> Result<Option<(&'a str, &'a str)>> {
        if self.lexer.token == Token::ObjectEnd {
            return Ok(None);
        }
        if !std::mem::take(&mut self.first) {
            if self.lexer.token != Token::Comma {
                return Err(self.lexer.expected("\",\" or \"}\""));
            }
            self.lexer.advance()?;
        }
        let key = self.lexer.key("string")?;
        let (from, to) = self.lexer.skip_value()?;
        Ok(Some((key, self.lexer.slice(from, to))))
    }

    /// Checks that nothing follows the object, whose members have all been taken.
    ///
    /// # Errors
    /// 22P02.
    pub(crate) fn finish(mut self) -> Result<()> {
        self.lexer.advance()?;
        self.lexer.finish()
    }
}

/// The items of a list.
pub(crate) struct Items<'a> {
    lexer: Lexer<'a>,
    first: bool,
}

impl<'a> Items<'a> {
    /// None for a text that is no list.
    ///
    /// # Errors
    /// 22P02.
    pub(crate) fn of(text: &'a str) -> Result<Option<Items<'a>>> {
        let mut lexer = Lexer::new(text, false)?;
        if lexer.token != Token::ListStart {
            return Ok(None);
        }
        lexer.advance()?;
        Ok(Some(Items { lexer, first: true }))
    }

    /// The next item.
    ///
    /// # Errors
    /// 22P02.
    pub(crate) fn next(&mut self) -> Result<Option<&'a str>> {
        if self.lexer.token == Token::ListEnd {
            return Ok(None);
        }
        if !std::mem::take(&mut self.first) {
            if self.lexer.token != Token::Comma {
                return Err(self.lexer.expected("\",\" or \"]\""));
            }
            self.lexer.advance()?;
        }
        let (from, to) = self.lexer.skip_value()?;
        Ok(Some(self.lexer.slice(from, to)))
    }
}

/// What `->>` answers of a value: a string bare, nothing for null.
///
/// # Errors
/// 22P02 for an escape that stands for nothing.
pub(crate) fn bare(value: &str) -> Result<Option<Cow<'_, str>>> {
    let value = value.trim_matches([' ', '\t', '\n', '\r']);
    match value.as_bytes().first() {
        Some(b'"') => unescape(value).map(Some),
        Some(b'n') => Ok(None),
        _ => Ok(Some(Cow::Borrowed(value))),
    }
}
