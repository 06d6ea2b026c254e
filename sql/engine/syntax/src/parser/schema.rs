//! CREATE SCHEMA with elements (<https://www.postgresql.org/docs/15/sql-createschema.html>).
//!
//! Nothing separates the elements, and the rules for statements read to the end of their text. So the text is cut first.

use std::sync::Arc;

use sightline_types::error::{Error, Result, SqlState};
use sqlparser::dialect::PostgreSqlDialect;
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Location, Token, Tokenizer};

use super::spelling::{keyword, significant};
use super::{Body, Statement, lexical, parse_one};

/// None for any other statement, and for a schema without elements.
pub(super) fn parse_with_elements(text: &str, offset: usize, long_names: &mut Vec<String>) -> Result<Option<Body>> {
    let mut words = text.as_bytes().windows(6);
    if !words.next().is_some_and(|word| word.eq_ignore_ascii_case(b"CREATE"))
        || !words.any(|word| word.eq_ignore_ascii_case(b"SCHEMA"))
    {
        return Ok(None);
    }
    let text = &*lexical::plain(text, offset)?;
    let starts = find_element_starts(text);
    let Some(head) = starts.first().map(|end| &text[..*end]) else { return Ok(None) };
    let Statement { body: Body::Schema(mut schema), long_names: mut cut, .. } = parse_one(head, offset)? else {
        return Ok(None);
    };
    long_names.append(&mut cut);
    let mut skipped = head.chars().count();
    if schema.if_not_exists {
        let error = Error::unsupported("CREATE SCHEMA IF NOT EXISTS cannot include schema elements");
        return Err(error.position(offset + skipped + 1));
    }
    for (start, end) in starts.iter().zip(starts[1..].iter().chain([&text.len()])) {
        let piece = &text[*start..*end];
        let mut element = parse_one(piece.trim_end(), offset + skipped)?;
        if rank_element(&element.body).is_none() {
            let message = format!("{} cannot be an element of CREATE SCHEMA", element.body.command());
            return Err(Error::new(SqlState::SYNTAX_ERROR, message).position(offset + skipped + 1));
        }
        long_names.append(&mut element.long_names);
        schema.elements.push(Arc::new(Statement { offset: skipped, ..element }));
        skipped += piece.chars().count();
    }
    schema.elements.sort_by_key(|element| rank_element(&element.body));
    Ok(Some(Body::Schema(schema)))
}

/// The order in which PostgreSQL creates them, so that a view may be written before its table.
fn rank_element(body: &Body) -> Option<u8> {
    match body {
        Body::CreateSequence(_) => Some(0),
        Body::CreateTable(table) if table.query.is_none() && table.execute.is_none() => Some(1),
        Body::CreateView(_) => Some(2),
        Body::Index(_) => Some(3),
        Body::Access(_) | Body::Unsupported(..) => Some(4),
        _ => None,
    }
}

/// The byte offsets of each CREATE and GRANT that begins an element.
fn find_element_starts(text: &str) -> Vec<usize> {
    let tokens = Tokenizer::new(&PostgreSqlDialect {}, text).tokenize_with_location().unwrap_or_default();
    let tokens = Vec::from_iter(tokens.iter().filter(significant));
    if tokens.get(1).is_none_or(|noun| keyword(noun) != Keyword::SCHEMA) {
        return Vec::new();
    }
    let mut depth = 0;
    let starts = tokens[2..].windows(2).filter(|pair| {
        depth += i32::from(pair[0].token == Token::LParen) - i32::from(pair[0].token == Token::RParen);
        // After these it is a column, a privilege, or part of WITH GRANT OPTION.
        let continues = matches!(pair[0].token, Token::Comma | Token::Period)
            || matches!(keyword(pair[0]), Keyword::AS | Keyword::GRANT | Keyword::WITH);
        depth == 0 && !continues && matches!(keyword(pair[1]), Keyword::CREATE | Keyword::GRANT)
    });
    let (mut starts, mut here) = (starts.map(|pair| pair[1].span.start).peekable(), Location::new(1, 1));
    let mut offsets = Vec::new();
    for (at, character) in text.char_indices() {
        offsets.extend(starts.next_if_eq(&here).map(|_| at));
        here = match character {
            '\n' => Location::new(here.line + 1, 1),
            _ => Location::new(here.line, here.column + 1),
        };
    }
    offsets
}
