//! `CALL sys.install_pack(…)`, and `CALL sys.restore_pack(…)` of dumps.

use std::sync::Arc;

use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::{Audit, FeatureStatement, Parsed};
use crate::parser::object::pass;
use crate::parser::tokens::{is_word, name, string, words};

#[derive(Clone, Debug)]
pub struct PackCall {
    /// Whether it only records a pack whose objects a dump has created.
    pub restores: bool,
    pub arguments: Vec<PackArgument>,
}

#[derive(Clone, Debug)]
pub struct PackArgument {
    /// None for a positional argument.
    pub name: Option<String>,
    /// The text of a string or number. None for NULL.
    pub value: Option<String>,
}

impl FeatureStatement for PackCall {
    fn command(&self) -> &'static str {
        "CALL"
    }

    fn audit_event(&self) -> Audit {
        Audit::Change("ddl")
    }
}

pub(super) fn parse_statement(p: &mut Parser, _text: &str) -> Parsed {
    let at = if is_word(p, 1, "SYS") && p.peek_nth_token_ref(2).token == Token::Period { 3 } else { 1 };
    let restores = at == 3 && is_word(p, at, "RESTORE_PACK");
    if !is_word(p, 0, "CALL") || !(restores || is_word(p, at, "INSTALL_PACK")) {
        return Ok(None);
    }
    pass(p, at + 1);
    p.expect_token(&Token::LParen)?;
    let mut arguments = vec![parse_argument(p)?];
    while p.consume_token(&Token::Comma) {
        arguments.push(parse_argument(p)?);
    }
    p.expect_token(&Token::RParen)?;
    Ok(Some(Arc::new(PackCall { restores, arguments })))
}

fn parse_argument(p: &mut Parser) -> Result<PackArgument, ParserError> {
    let is_named = matches!(p.peek_nth_token_ref(1).token, Token::RArrow | Token::Assignment);
    let name = if is_named { Some(name(p)?) } else { None };
    pass(p, usize::from(is_named));
    let value = parse_literal(p)?;
    // Drivers that fill in parameters themselves add a cast.
    if p.consume_token(&Token::DoubleColon) {
        p.parse_data_type()?;
    }
    Ok(PackArgument { name, value })
}

pub(super) fn parse_literal(p: &mut Parser) -> Result<Option<String>, ParserError> {
    if words(p, &["NULL"]) {
        return Ok(None);
    }
    let sign = if p.consume_token(&Token::Minus) { "-" } else { "" };
    if let Token::Number(digits, _) = p.peek_token().token {
        p.advance_token();
        return Ok(Some(format!("{sign}{digits}")));
    }
    if !sign.is_empty() {
        return p.expected("a number", p.peek_token());
    }
    words(p, &["INTERVAL"]);
    string(p).map(Some)
}
