//! What the calls of the procedures in `sys` have in common.

use sightline_types::error::{Error, SqlState};
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::pack::parse_literal;
use crate::parser::object::pass;
use crate::parser::tokens::{is_word, peek_parameter};

/// A literal or a parameter.
#[derive(Clone, Debug)]
pub(super) enum Argument {
    /// None for NULL.
    Value(Option<String>),
    /// Its number, from 1.
    Parameter(usize),
}

impl Argument {
    pub(super) fn parse(p: &mut Parser) -> Result<Argument, ParserError> {
        let parameter = peek_parameter(p);
        pass(p, usize::from(parameter.is_some()));
        let argument = match parameter {
            Some(number) => Argument::Parameter(number),
            None => Argument::Value(parse_literal(p)?),
        };
        // Drivers that fill in parameters themselves add a cast.
        if p.consume_token(&Token::DoubleColon) {
            p.parse_data_type()?;
        }
        Ok(argument)
    }

    pub(super) fn find_parameter(&self) -> Option<usize> {
        if let Argument::Parameter(number) = self { Some(*number) } else { None }
    }

    /// None for NULL, or while the parameter is unbound.
    pub(super) fn find_value(&self) -> Option<&str> {
        if let Argument::Value(value) = self { value.as_deref() } else { None }
    }

    /// # Errors
    /// 42P02.
    pub(super) fn bind(&self, values: &[Option<String>]) -> Result<Argument, Error> {
        let Some(number) = self.find_parameter() else { return Ok(self.clone()) };
        let missing = || Error::new(SqlState::UNDEFINED_PARAMETER, format!("there is no parameter ${number}"));
        Ok(Argument::Value(values.get(number - 1).ok_or_else(missing)?.clone()))
    }
}

/// Consumes `CALL sys.NAME(`, or nothing if the statement is another one.
pub(super) fn parse_opening(p: &mut Parser, name: &str) -> Result<bool, ParserError> {
    // Without the schema, the name could be that of a user's procedure.
    let is_in_sys = is_word(p, 1, "SYS") && p.peek_nth_token_ref(2).token == Token::Period;
    if !is_word(p, 0, "CALL") || !is_in_sys || !is_word(p, 3, name) {
        return Ok(false);
    }
    pass(p, 4);
    p.expect_token(&Token::LParen).map(|_| true)
}
