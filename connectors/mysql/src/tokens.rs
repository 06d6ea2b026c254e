//! Splits MySQL statements into tokens, which is enough to classify them.

use std::iter::Peekable;
use std::str::Chars;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Token {
    /// A keyword, a bare name or digits.
    Word(String),
    /// In backticks.
    Name(String),
    /// In single or double quotes. With `ANSI_QUOTES` the latter is a name.
    Text(String),
    Symbol(char),
}

impl Token {
    pub(crate) fn is(&self, keyword: &str) -> bool {
        matches!(self, Token::Word(word) if word.eq_ignore_ascii_case(keyword))
    }

    pub(crate) fn is_any(&self, keywords: &[&str]) -> bool {
        keywords.iter().any(|keyword| self.is(keyword))
    }

    pub(crate) fn get_text(&self) -> Option<&str> {
        match self {
            Token::Word(text) | Token::Name(text) | Token::Text(text) => Some(text),
            Token::Symbol(_) => None,
        }
    }
}

/// Comments are dropped, except for those that the server executes: `/*!50100 … */`.
pub(crate) fn split_tokens(statement: &str) -> Vec<Token> {
    split_tokens_in_mode(statement, true)
}

/// `has_escapes` is false in the SQL mode `NO_BACKSLASH_ESCAPES`.
pub(crate) fn split_tokens_in_mode(statement: &str, has_escapes: bool) -> Vec<Token> {
    let is_word = |c: &char| c.is_ascii_alphanumeric() || matches!(c, '_' | '$') || !c.is_ascii();
    let (mut chars, mut tokens) = (statement.chars().peekable(), Vec::new());
    let mut is_in_executed_comment = false;
    while let Some(first) = chars.next() {
        let starts_line_comment = first == '#'
            || (first == '-' && chars.peek() == Some(&'-') && chars.clone().nth(1).is_none_or(|c| c <= ' '));
        match first {
            _ if starts_line_comment => while chars.next_if(|c| *c != '\n').is_some() {},
            '/' if chars.next_if_eq(&'*').is_some() => {
                chars.next_if_eq(&'M');
                if chars.next_if_eq(&'!').is_some() {
                    is_in_executed_comment = true;
                    while chars.next_if(char::is_ascii_digit).is_some() {}
                } else {
                    while chars.next().is_some_and(|c| c != '*' || chars.next_if_eq(&'/').is_none()) {}
                }
            }
            '*' if is_in_executed_comment && chars.next_if_eq(&'/').is_some() => is_in_executed_comment = false,
            '`' => tokens.push(Token::Name(read_quoted(&mut chars, first, false))),
            '\'' | '"' => tokens.push(Token::Text(read_quoted(&mut chars, first, has_escapes))),
            _ if is_word(&first) => {
                let rest = std::iter::from_fn(|| chars.next_if(is_word));
                tokens.push(Token::Word(std::iter::once(first).chain(rest).collect()));
            }
            ..=' ' => {}
            _ => tokens.push(Token::Symbol(first)),
        }
    }
    tokens
}

fn read_quoted(chars: &mut Peekable<Chars<'_>>, quote: char, has_escapes: bool) -> String {
    let mut text = String::new();
    while let Some(c) = chars.next() {
        match c {
            _ if c == quote && chars.next_if_eq(&quote).is_none() => break,
            '\\' if has_escapes => match chars.next() {
                Some('n') => text.push('\n'),
                Some('r') => text.push('\r'),
                Some('t') => text.push('\t'),
                Some('b') => text.push('\u{8}'),
                Some('0') => text.push('\0'),
                Some('Z') => text.push('\u{1a}'),
                Some(wildcard @ ('%' | '_')) => text.extend(['\\', wildcard]),
                other => text.extend(other),
            },
            _ => text.push(c),
        }
    }
    text
}
