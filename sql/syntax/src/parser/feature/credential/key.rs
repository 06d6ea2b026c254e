//! CREATE and ALTER API KEY. Their names and values may be parameters, so that no customer's text is pasted into SQL.

use std::sync::Arc;

use sightline_types::error::{Error, SqlState};
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::{CreateKey, CredentialStatement, parse_optional_role};
use crate::parser::feature::FeatureStatement;
use crate::parser::tokens::{self, one_of, words};

/// What a parameter stands for.
#[derive(Clone, Copy, Debug)]
enum Slot {
    Name,
    ValidUntil,
    Option(usize),
}

/// A statement whose parameters are not bound yet.
#[derive(Debug)]
pub struct UnboundKey {
    pub statement: CredentialStatement,
    /// With the number of each parameter.
    slots: Vec<(Slot, usize)>,
}

impl FeatureStatement for UnboundKey {
    fn command(&self) -> &'static str {
        self.statement.command()
    }

    fn count_parameters(&self) -> usize {
        self.slots.iter().map(|(_, number)| *number).max().unwrap_or(0)
    }

    fn bind_parameters(&self, values: &[Option<String>]) -> Result<Option<Arc<dyn FeatureStatement>>, Error> {
        let mut statement = self.statement.clone();
        if let CredentialStatement::CreateKey(key) | CredentialStatement::AlterKey { key, .. } = &mut statement {
            for (slot, number) in &self.slots {
                let missing = || Error::new(SqlState::new("42P02"), format!("there is no parameter ${number}"));
                // A NULL must not make a key without claims.
                let null = || Error::new(SqlState::new("22004"), format!("parameter ${number} must not be null"));
                let value = values.get(number - 1).ok_or_else(missing)?.clone().ok_or_else(null)?;
                match slot {
                    Slot::Name => key.name = value,
                    Slot::ValidUntil => key.valid_until = Some(value),
                    Slot::Option(at) => key.options[*at].1 = Some(value),
                }
            }
        }
        Ok(Some(Arc::new(statement)))
    }
}

/// Parses what follows `CREATE API KEY` or `ALTER API KEY`.
pub(super) fn parse_key(p: &mut Parser, is_new: bool) -> Result<Arc<dyn FeatureStatement>, ParserError> {
    let if_exists = !is_new && words(p, &["IF", "EXISTS"]);
    let mut slots = Vec::new();
    let mut read = |p: &mut Parser, slot: Slot, rule: fn(&mut Parser) -> Result<String, ParserError>| {
        let Some(number) = peek_parameter(p) else { return rule(p) };
        p.advance_token();
        slots.push((slot, number));
        Ok(String::new())
    };
    let (name, role) = (read(p, Slot::Name, tokens::own_name)?, parse_optional_role(p)?);
    let valid_until = words(p, &["VALID", "UNTIL"]).then(|| read(p, Slot::ValidUntil, tokens::string)).transpose()?;
    let mut options = Vec::new();
    if one_of(p, if is_new { &["WITH"] } else { &["SET", "WITH"] }).is_some() {
        p.expect_token(&Token::LParen)?;
        p.parse_comma_separated(|p| {
            let option = tokens::name(p)?;
            let value = p.consume_token(&Token::Eq).then(|| read(p, Slot::Option(options.len()), tokens::plain_value));
            options.push((option, value.transpose()?));
            Ok(())
        })?;
        p.expect_token(&Token::RParen)?;
    } else if !is_new && valid_until.is_none() {
        return p.expected("VALID UNTIL or SET", p.peek_token());
    }
    let key = CreateKey { name, role, valid_until, options };
    let statement =
        if is_new { CredentialStatement::CreateKey(key) } else { CredentialStatement::AlterKey { key, if_exists } };
    Ok(if slots.is_empty() { Arc::new(statement) } else { Arc::new(UnboundKey { statement, slots }) })
}

fn peek_parameter(p: &Parser) -> Option<usize> {
    let Token::Placeholder(text) = &p.peek_token_ref().token else { return None };
    text.strip_prefix('$')?.parse::<u16>().ok().filter(|number| *number > 0).map(usize::from)
}
