//! CREATE, ALTER, DROP and COMMENT ON POLICY, the row security switches of ALTER TABLE, and the options of ALTER VIEW.

use std::sync::Arc;

use sqlparser::ast::{Expr, ObjectName};
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::{Audit, FeatureStatement, Parsed};
use crate::parser::tenant::role_name;
use crate::parser::tokens::{
    cascade, expect, is_word, name, object, one_of, optional, options, own_name, string, words,
};

/// A statement about the row security of one relation.
#[derive(Clone, Debug)]
pub struct PolicyStatement {
    pub relation: ObjectName,
    pub if_exists: bool,
    pub action: PolicyAction,
}

#[derive(Clone, Debug)]
pub enum PolicyAction {
    /// `command` is ALL, SELECT, INSERT, UPDATE or DELETE.
    Create {
        name: String,
        is_permissive: bool,
        command: &'static str,
        clauses: Box<PolicyClauses>,
    },
    Alter {
        name: String,
        clauses: Box<PolicyClauses>,
    },
    Rename {
        name: String,
        to: String,
    },
    Drop {
        name: String,
    },
    Comment {
        name: String,
        text: Option<String>,
    },
    Switch(Vec<Switch>),
    SetViewOptions(Vec<(String, Option<String>)>),
    ResetViewOptions(Vec<String>),
}

/// The clauses that CREATE POLICY and ALTER POLICY share.
#[derive(Clone, Debug)]
pub struct PolicyClauses {
    pub roles: Option<Vec<String>>,
    pub using: Option<Expr>,
    pub check: Option<Expr>,
}

/// `… ROW LEVEL SECURITY` in ALTER TABLE.
#[derive(Clone, Copy, Debug)]
pub enum Switch {
    Enable(bool),
    Force(bool),
}

impl FeatureStatement for PolicyStatement {
    fn command(&self) -> &'static str {
        match self.action {
            PolicyAction::Create { .. } => "CREATE POLICY",
            PolicyAction::Alter { .. } | PolicyAction::Rename { .. } => "ALTER POLICY",
            PolicyAction::Drop { .. } => "DROP POLICY",
            PolicyAction::Comment { .. } => "COMMENT",
            PolicyAction::Switch(_) => "ALTER TABLE",
            PolicyAction::SetViewOptions(_) | PolicyAction::ResetViewOptions(_) => "ALTER VIEW",
        }
    }

    fn audit_event(&self) -> Audit {
        Audit::Always("ddl")
    }
}

pub(super) fn parse_statement(p: &mut Parser, _text: &str) -> Parsed {
    let statement = if words(p, &["CREATE", "POLICY"]) {
        Some(parse_create(p)?)
    } else if words(p, &["ALTER", "POLICY"]) {
        Some(parse_alter(p)?)
    } else if words(p, &["DROP", "POLICY"]) {
        let if_exists = words(p, &["IF", "EXISTS"]);
        let (name, relation) = parse_names(p)?;
        cascade(p);
        Some(PolicyStatement { relation, if_exists, action: PolicyAction::Drop { name } })
    } else if words(p, &["COMMENT", "ON", "POLICY"]) {
        let (name, relation) = parse_names(p)?;
        expect(p, "IS")?;
        let text = if words(p, &["NULL"]) { None } else { Some(string(p)?).filter(|text| !text.is_empty()) };
        Some(PolicyStatement { relation, if_exists: false, action: PolicyAction::Comment { name, text } })
    } else if is_word(p, 0, "ALTER")
        && ["TABLE", "VIEW", "MATERIALIZED", "SEGMENT"].iter().any(|noun| is_word(p, 1, noun))
    {
        p.maybe_parse(parse_alter_relation)?
    } else {
        None
    };
    Ok(statement.map(|statement| Arc::new(statement) as _))
}

pub(super) fn parse_names(p: &mut Parser) -> Result<(String, ObjectName), ParserError> {
    let policy = own_name(p)?;
    expect(p, "ON")?;
    Ok((policy, object(p)?))
}

fn parse_create(p: &mut Parser) -> Result<PolicyStatement, ParserError> {
    let (name, relation) = parse_names(p)?;
    let mut parse_choice = |keyword, choices: &[&'static str]| match words(p, &[keyword]) {
        true => one_of(p, choices).map_or_else(|| p.expected(&choices.join(" or "), p.peek_token()), Ok),
        false => Ok(choices[0]),
    };
    let is_permissive = parse_choice("AS", &["PERMISSIVE", "RESTRICTIVE"])? == "PERMISSIVE";
    let command = parse_choice("FOR", &["ALL", "SELECT", "INSERT", "UPDATE", "DELETE"])?;
    let action = PolicyAction::Create { name, is_permissive, command, clauses: parse_clauses(p)? };
    Ok(PolicyStatement { relation, if_exists: false, action })
}

fn parse_alter(p: &mut Parser) -> Result<PolicyStatement, ParserError> {
    let (policy, relation) = parse_names(p)?;
    let action = match words(p, &["RENAME", "TO"]) {
        true => PolicyAction::Rename { name: policy, to: name(p)? },
        false => PolicyAction::Alter { name: policy, clauses: parse_clauses(p)? },
    };
    Ok(PolicyStatement { relation, if_exists: false, action })
}

fn parse_clauses(p: &mut Parser) -> Result<Box<PolicyClauses>, ParserError> {
    let roles = words(p, &["TO"]).then(|| p.parse_comma_separated(role_name)).transpose()?;
    let using = words(p, &["USING"]).then(|| parse_predicate(p)).transpose()?;
    let check = words(p, &["WITH", "CHECK"]).then(|| parse_predicate(p)).transpose()?;
    Ok(Box::new(PolicyClauses { roles, using, check }))
}

fn parse_predicate(p: &mut Parser) -> Result<Expr, ParserError> {
    p.expect_token(&Token::LParen)?;
    let mut predicate = p.parse_expr()?;
    crate::parser::depth::balance(&mut predicate);
    p.expect_token(&Token::RParen)?;
    Ok(predicate)
}

/// Fails for every other way to alter a relation.
fn parse_alter_relation(p: &mut Parser) -> Result<PolicyStatement, ParserError> {
    expect(p, "ALTER")?;
    let is_view = !words(p, &["MATERIALIZED", "VIEW"]) && one_of(p, &["TABLE", "VIEW", "SEGMENT"]) == Some("VIEW");
    let if_exists = words(p, &["IF", "EXISTS"]);
    words(p, &["ONLY"]);
    let relation = object(p)?;
    optional(p, &Token::Mul);
    let action = if !is_view {
        PolicyAction::Switch(p.parse_comma_separated(parse_switch)?)
    } else if words(p, &["RESET"]) {
        PolicyAction::ResetViewOptions(options(p)?.into_iter().map(|(name, _)| name).collect())
    } else {
        expect(p, "SET")?;
        PolicyAction::SetViewOptions(options(p)?)
    };
    Ok(PolicyStatement { relation, if_exists, action })
}

fn parse_switch(p: &mut Parser) -> Result<Switch, ParserError> {
    let switch = match one_of(p, &["ENABLE", "DISABLE", "FORCE"]) {
        Some("FORCE") => Switch::Force(true),
        Some(word) => Switch::Enable(word == "ENABLE"),
        None if words(p, &["NO", "FORCE"]) => Switch::Force(false),
        None => return p.expected("ENABLE, DISABLE, FORCE or NO FORCE", p.peek_token()),
    };
    ["ROW", "LEVEL", "SECURITY"].into_iter().try_for_each(|word| expect(p, word))?;
    Ok(switch)
}
