//! CREATE, ALTER and DROP API KEY. Their names and values may be parameters, so that no customer's text is pasted into SQL.

use std::sync::Arc;

use sightline_types::error::{Error, SqlState};
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::{CreateKey, CredentialStatement};
use crate::parser::feature::{Audit, FeatureStatement};
use crate::parser::tokens::{self, one_of, peek_parameter, words};

/// What a parameter stands for.
#[derive(Clone, Copy, Debug)]
enum Slot {
    Name,
    Role,
    ValidUntil,
    Option(usize),
}

impl Slot {
    fn find_in(self, statement: &mut CredentialStatement) -> Option<&mut String> {
        match (self, statement) {
            (_, CredentialStatement::CreateKey(key) | CredentialStatement::AlterKey { key, .. }) => match self {
                Slot::Name => Some(&mut key.name),
                Slot::Role => key.role.as_mut(),
                Slot::ValidUntil => key.valid_until.as_mut(),
                Slot::Option(at) => key.options.get_mut(at)?.1.as_mut(),
            },
            (Slot::Name, CredentialStatement::DropKey { name, .. }) => Some(name),
            (Slot::Role, CredentialStatement::DropKey { role, .. }) => role.as_mut(),
            _ => None,
        }
    }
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

    fn audit_event(&self) -> Audit {
        self.statement.audit_event()
    }

    fn count_parameters(&self) -> usize {
        self.slots.iter().map(|(_, number)| *number).max().unwrap_or(0)
    }

    fn bind_parameters(&self, values: &[Option<String>]) -> Result<Option<Arc<dyn FeatureStatement>>, Error> {
        let mut statement = self.statement.clone();
        for (slot, number) in &self.slots {
            let missing = || Error::new(SqlState::new("42P02"), format!("there is no parameter ${number}"));
            // A NULL must not make a key without claims.
            let null = || Error::new(SqlState::new("22004"), format!("parameter ${number} must not be null"));
            let target = slot.find_in(&mut statement).expect("the slot was parsed from this statement");
            *target = values.get(number - 1).ok_or_else(missing)?.clone().ok_or_else(null)?;
        }
        Ok(Some(Arc::new(statement)))
    }
}

/// Parses what follows the verb and `API KEY`.
pub(super) fn parse_key(p: &mut Parser, verb: &str) -> Result<Arc<dyn FeatureStatement>, ParserError> {
    let is_new = verb == "CREATE";
    let if_exists = !is_new && words(p, &["IF", "EXISTS"]);
    let mut slots = Vec::new();
    let mut read = |p: &mut Parser, slot: Slot, rule: fn(&mut Parser) -> Result<String, ParserError>| {
        let Some(number) = peek_parameter(p) else { return rule(p) };
        p.advance_token();
        slots.push((slot, number));
        Ok(String::new())
    };
    let (name, mut role) = (read(p, Slot::Name, tokens::own_name)?, None);
    if words(p, &["FOR"]) {
        tokens::expect(p, "ROLE")?;
        role = Some(read(p, Slot::Role, tokens::name)?);
    }
    if verb == "DROP" {
        return Ok(attach_slots(CredentialStatement::DropKey { name, role, if_exists }, slots));
    }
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
    Ok(attach_slots(statement, slots))
}

fn attach_slots(statement: CredentialStatement, slots: Vec<(Slot, usize)>) -> Arc<dyn FeatureStatement> {
    if slots.is_empty() { Arc::new(statement) } else { Arc::new(UnboundKey { statement, slots }) }
}
