//! CREATE, ALTER and DROP PRIVACY POLICY.

use std::sync::Arc;

use sqlparser::ast::ObjectName;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::policy::parse_names;
use super::{Audit, FeatureStatement, Parsed};
use crate::parser::tenant::role_name;
use crate::parser::tokens::{cascade, expect, name, one_of, options, words};

#[derive(Clone, Debug)]
pub struct PrivacyStatement {
    pub name: String,
    pub table: ObjectName,
    pub action: PrivacyAction,
}

#[derive(Clone, Debug)]
pub enum PrivacyAction {
    Create { if_not_exists: bool, unit: String, clauses: PrivacyClauses },
    Alter(PrivacyClauses),
    Drop { if_exists: bool },
}

/// The clauses that CREATE and ALTER share.
#[derive(Clone, Debug)]
pub struct PrivacyClauses {
    pub roles: Option<Vec<String>>,
    pub options: Vec<(String, Option<String>)>,
}

impl FeatureStatement for PrivacyStatement {
    fn command(&self) -> &'static str {
        match self.action {
            PrivacyAction::Create { .. } => "CREATE PRIVACY POLICY",
            PrivacyAction::Alter(_) => "ALTER PRIVACY POLICY",
            PrivacyAction::Drop { .. } => "DROP PRIVACY POLICY",
        }
    }

    fn audit_event(&self) -> Audit {
        Audit::Always("ddl")
    }
}

pub(super) fn parse_statement(p: &mut Parser, _text: &str) -> Parsed {
    let ((name, table), action) = if words(p, &["CREATE", "PRIVACY", "POLICY"]) {
        let if_not_exists = words(p, &["IF", "NOT", "EXISTS"]);
        (parse_names(p)?, PrivacyAction::Create { if_not_exists, unit: parse_unit(p)?, clauses: parse_clauses(p)? })
    } else if words(p, &["ALTER", "PRIVACY", "POLICY"]) {
        (parse_names(p)?, PrivacyAction::Alter(parse_clauses(p)?))
    } else if words(p, &["DROP", "PRIVACY", "POLICY"]) {
        let (if_exists, names) = (words(p, &["IF", "EXISTS"]), parse_names(p)?);
        cascade(p);
        (names, PrivacyAction::Drop { if_exists })
    } else {
        return Ok(None);
    };
    Ok(Some(Arc::new(PrivacyStatement { name, table, action })))
}

fn parse_unit(p: &mut Parser) -> Result<String, ParserError> {
    expect(p, "UNIT")?;
    p.expect_token(&Token::LParen)?;
    let column = name(p)?;
    p.expect_token(&Token::RParen)?;
    Ok(column)
}

fn parse_clauses(p: &mut Parser) -> Result<PrivacyClauses, ParserError> {
    let roles = words(p, &["TO"]).then(|| p.parse_comma_separated(role_name)).transpose()?;
    let options = one_of(p, &["WITH", "SET"]).map(|_| options(p)).transpose()?.unwrap_or_default();
    Ok(PrivacyClauses { roles, options })
}
