//! CREATE, ALTER and DROP QUOTA, and the prices of a tenant.

use std::sync::Arc;

use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::{Audit, FeatureStatement, Parsed};
use crate::parser::tokens::{cascade, expect, is_word, name, one_of, own_name, plain_value, string, words};

#[derive(Clone, Debug, PartialEq)]
pub enum QuotaStatement {
    Create {
        name: String,
        or_replace: bool,
        if_not_exists: bool,
        clauses: QuotaClauses,
    },
    Alter {
        name: String,
        if_exists: bool,
        clauses: QuotaClauses,
    },
    Drop {
        name: String,
        if_exists: bool,
    },
    /// `ALTER TENANT … SET (prices = '…')`, or without prices `RESET (prices)`.
    Prices {
        tenant: String,
        prices: Option<String>,
    },
}

/// Names and values as written; no value stands for NULL.
pub type Maxima = Vec<(String, Option<String>)>;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct QuotaClauses {
    /// `TENANT`, `ROLE`, `USER`, `KEY` or `CLAIM`.
    pub keyed_by: Option<&'static str>,
    /// The name after `KEYED BY CLAIM`.
    pub claim: Option<String>,
    /// Each `FOR interval MAX (…)`.
    pub windows: Vec<(String, Maxima)>,
    pub limits: Option<Maxima>,
    /// `TO`, `ADD` or `DROP`, and whom it names.
    pub targets: Option<(&'static str, Targets)>,
    pub new_name: Option<String>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Targets {
    AllTenants,
    Tenants(Vec<String>),
    Roles(Vec<String>),
}

impl FeatureStatement for QuotaStatement {
    fn command(&self) -> &'static str {
        match self {
            QuotaStatement::Create { .. } => "CREATE QUOTA",
            QuotaStatement::Alter { .. } => "ALTER QUOTA",
            QuotaStatement::Drop { .. } => "DROP QUOTA",
            QuotaStatement::Prices { .. } => "ALTER TENANT",
        }
    }

    fn audit_event(&self) -> Audit {
        Audit::Always("ddl")
    }
}

pub(super) fn parse_statement(p: &mut Parser, _text: &str) -> Parsed {
    let or_replace = words(p, &["CREATE", "OR", "REPLACE", "QUOTA"]);
    let statement = if or_replace || words(p, &["CREATE", "QUOTA"]) {
        let if_not_exists = !or_replace && words(p, &["IF", "NOT", "EXISTS"]);
        let (name, clauses) = (own_name(p)?, parse_clauses(p, &["TO"])?);
        if clauses.targets.is_none() {
            return p.expected("TO", p.peek_token());
        }
        QuotaStatement::Create { name, or_replace, if_not_exists, clauses }
    } else if words(p, &["ALTER", "QUOTA"]) {
        let (if_exists, name) = (words(p, &["IF", "EXISTS"]), own_name(p)?);
        let clauses = match words(p, &["RENAME", "TO"]) {
            true => QuotaClauses { new_name: Some(own_name(p)?), ..QuotaClauses::default() },
            false => parse_clauses(p, &["TO", "ADD", "DROP"])?,
        };
        if clauses == QuotaClauses::default() {
            return p.expected("FOR, LIMIT, KEYED BY, TO, ADD, DROP or RENAME TO", p.peek_token());
        }
        QuotaStatement::Alter { name, if_exists, clauses }
    } else if words(p, &["DROP", "QUOTA"]) {
        let (if_exists, name) = (words(p, &["IF", "EXISTS"]), own_name(p)?);
        cascade(p);
        QuotaStatement::Drop { name, if_exists }
    } else if is_change_of_prices(p) {
        parse_prices(p)?
    } else {
        return Ok(None);
    };
    Ok(Some(Arc::new(statement)))
}

fn parse_clauses(p: &mut Parser, target_verbs: &[&'static str]) -> Result<QuotaClauses, ParserError> {
    let mut clauses = QuotaClauses::default();
    loop {
        if clauses.keyed_by.is_none() && words(p, &["KEYED", "BY"]) {
            clauses.keyed_by = one_of(p, &["TENANT", "ROLE", "USER", "KEY", "CLAIM"]);
            if clauses.keyed_by.is_none() {
                return p.expected("TENANT, ROLE, USER, KEY or CLAIM", p.peek_token());
            }
            clauses.claim = (clauses.keyed_by == Some("CLAIM")).then(|| parse_claim(p)).transpose()?;
        } else if words(p, &["FOR"]) {
            let interval = parse_interval(p)?;
            expect(p, "MAX")?;
            clauses.windows.push((interval, parse_maxima(p)?));
        } else if clauses.limits.is_none() && words(p, &["LIMIT"]) {
            clauses.limits = Some(parse_maxima(p)?);
        } else if clauses.targets.is_none()
            && let Some(verb) = one_of(p, target_verbs)
        {
            clauses.targets = Some((verb, parse_targets(p, verb == "TO")?));
        } else {
            return Ok(clauses);
        }
    }
}

/// `'org'`, or `('org')` as in a call of `sys.claim`.
fn parse_claim(p: &mut Parser) -> Result<String, ParserError> {
    let is_call = p.consume_token(&Token::LParen);
    let claim = string(p)?;
    if is_call {
        p.expect_token(&Token::RParen)?;
    }
    Ok(claim)
}

/// `'1 hour'`, `INTERVAL '1 hour'` or `1 HOUR`.
fn parse_interval(p: &mut Parser) -> Result<String, ParserError> {
    words(p, &["INTERVAL"]);
    match p.peek_token_ref().token {
        Token::Number(..) => Ok(format!("{} {}", plain_value(p)?, name(p)?)),
        _ => string(p),
    }
}

fn parse_maxima(p: &mut Parser) -> Result<Maxima, ParserError> {
    p.expect_token(&Token::LParen)?;
    let maxima = p.parse_comma_separated(|p| {
        let metric = name(p)?;
        p.expect_token(&Token::Eq)?;
        words(p, &["INTERVAL"]);
        Ok((metric, if words(p, &["NULL"]) { None } else { Some(plain_value(p)?) }))
    })?;
    p.expect_token(&Token::RParen)?;
    Ok(maxima)
}

fn parse_targets(p: &mut Parser, allows_all: bool) -> Result<Targets, ParserError> {
    if allows_all && words(p, &["ALL"]) {
        return Ok(Targets::AllTenants);
    }
    match one_of(p, &["TENANT", "DATABASE", "ROLE"]) {
        Some("ROLE") => Ok(Targets::Roles(p.parse_comma_separated(name)?)),
        Some(_) => Ok(Targets::Tenants(p.parse_comma_separated(name)?)),
        None => p.expected("TENANT or ROLE", p.peek_token()),
    }
}

fn is_change_of_prices(p: &Parser) -> bool {
    is_word(p, 0, "ALTER")
        && (is_word(p, 1, "TENANT") || is_word(p, 1, "DATABASE"))
        && (is_word(p, 3, "SET") || is_word(p, 3, "RESET"))
        && p.peek_nth_token_ref(4).token == Token::LParen
        && is_word(p, 5, "PRICES")
}

fn parse_prices(p: &mut Parser) -> Result<QuotaStatement, ParserError> {
    expect(p, "ALTER")?;
    one_of(p, &["TENANT", "DATABASE"]);
    let (tenant, verb) = (name(p)?, one_of(p, &["SET", "RESET"]));
    p.expect_token(&Token::LParen)?;
    expect(p, "PRICES")?;
    let prices = match verb {
        Some("SET") => Some(p.expect_token(&Token::Eq).and_then(|_| string(p))?),
        _ => None,
    };
    p.expect_token(&Token::RParen)?;
    Ok(QuotaStatement::Prices { tenant, prices })
}
