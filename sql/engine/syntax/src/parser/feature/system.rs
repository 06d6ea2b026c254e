//! `ALTER SYSTEM`. The assignment of a network policy is parsed in [`network`](super::network).

use std::sync::Arc;

use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::{Audit, FeatureStatement, Parsed};
use crate::parser::tokens::{expect, words};
use crate::parser::utility::{set_value, setting_name};

/// What is shown in place of a secret value.
pub const REDACTED: &str = "********";

#[derive(Clone, Debug, PartialEq)]
pub enum AlterSystem {
    /// SET; without values, RESET or SET TO DEFAULT. The name is in lower case.
    Set {
        name: String,
        values: Option<Vec<String>>,
    },
    ResetAll,
    RestoreVersion(u64),
}

/// Whether the name of a setting says that its value is a secret.
pub fn is_secret_setting(name: &str) -> bool {
    let last_word = name.rsplit(['_', '.']).next().unwrap_or(name);
    ["authorization", "key", "password", "secret", "token"].contains(&last_word) || name == "secret_key_command"
}

impl FeatureStatement for AlterSystem {
    fn command(&self) -> &'static str {
        "ALTER SYSTEM"
    }

    fn audit_event(&self) -> Audit {
        Audit::Always("ddl")
    }

    /// Also for a setting that is refused or misspelt: the statement is shown before it is checked.
    fn redact(&self) -> Option<String> {
        let AlterSystem::Set { name, values: Some(_) } = self else { return None };
        is_secret_setting(name).then(|| format!("ALTER SYSTEM SET {} = '{REDACTED}'", crate::words::ident(name)))
    }

    fn runs_alone(&self) -> bool {
        true
    }
}

pub(super) fn parse_statement(p: &mut Parser, _text: &str) -> Parsed {
    if !words(p, &["ALTER", "SYSTEM"]) {
        return Ok(None);
    }
    let statement = if words(p, &["RESET", "ALL"]) {
        AlterSystem::ResetAll
    } else if words(p, &["RESET"]) {
        AlterSystem::Set { name: setting_name(p)?.to_lowercase(), values: None }
    } else if words(p, &["SET"]) {
        parse_assignment(p)?
    } else if words(p, &["RESTORE"]) {
        expect(p, "VERSION")?;
        AlterSystem::RestoreVersion(p.parse_literal_uint()?)
    } else {
        return p.expected("SET, RESET or RESTORE VERSION", p.peek_token());
    };
    Ok(Some(Arc::new(statement)))
}

fn parse_assignment(p: &mut Parser) -> Result<AlterSystem, ParserError> {
    let name = setting_name(p)?.to_lowercase();
    if !p.consume_token(&Token::Eq) {
        expect(p, "TO")?;
    }
    let values = if words(p, &["DEFAULT"]) { None } else { Some(p.parse_comma_separated(set_value)?) };
    Ok(AlterSystem::Set { name, values })
}
