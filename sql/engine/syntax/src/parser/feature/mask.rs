//! Masking policies, and the forms of ALTER TABLE that set a column's mask or attributes.

use std::sync::Arc;

use sqlparser::ast::{DataType, ObjectName};
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::{Audit, FeatureStatement, Parsed};
use crate::parser::object::expression;
use crate::parser::tokens::{cascade, expect, is_word, name, object, one_of, options, own_name, words};

#[derive(Clone, Debug, PartialEq)]
pub enum MaskStatement {
    Create(CreateMask),
    Alter { name: String, if_exists: bool, change: MaskChange },
    Drop { names: Vec<String>, if_exists: bool, cascade: bool },
    AlterColumns { table: ObjectName, if_exists: bool, changes: Vec<(String, ColumnChange)> },
}

#[derive(Clone, Debug, PartialEq)]
pub struct CreateMask {
    pub name: String,
    pub or_replace: bool,
    pub if_not_exists: bool,
    pub parameters: Vec<(String, DataType)>,
    pub returns: DataType,
    /// The expression as it is written.
    pub body: String,
}

#[derive(Clone, Debug, PartialEq)]
pub enum MaskChange {
    Rename(String),
    Owner(String),
    Body(String),
}

#[derive(Clone, Debug, PartialEq)]
pub enum ColumnChange {
    /// The policy, and the columns of USING if there is one.
    SetMask(String, Option<Vec<String>>),
    DropMask,
    SetAttributes(Vec<(String, Option<String>)>),
    ResetAttributes(Vec<String>),
}

impl FeatureStatement for MaskStatement {
    fn command(&self) -> &'static str {
        match self {
            MaskStatement::Create(_) => "CREATE MASKING POLICY",
            MaskStatement::Alter { .. } => "ALTER MASKING POLICY",
            MaskStatement::Drop { .. } => "DROP MASKING POLICY",
            MaskStatement::AlterColumns { .. } => "ALTER TABLE",
        }
    }

    fn audit_event(&self) -> Audit {
        Audit::Always("ddl")
    }
}

pub(super) fn parse_statement(p: &mut Parser, text: &str) -> Parsed {
    let statement = if words(p, &["CREATE", "MASKING", "POLICY"]) {
        parse_create(p, text, false)?
    } else if words(p, &["CREATE", "OR", "REPLACE", "MASKING", "POLICY"]) {
        parse_create(p, text, true)?
    } else if words(p, &["ALTER", "MASKING", "POLICY"]) {
        parse_alter(p, text)?
    } else if words(p, &["DROP", "MASKING", "POLICY"]) {
        let if_exists = words(p, &["IF", "EXISTS"]);
        MaskStatement::Drop { names: p.parse_comma_separated(own_name)?, if_exists, cascade: cascade(p) }
    } else if is_word(p, 0, "ALTER")
        && is_word(p, 1, "TABLE")
        && let Some((table, if_exists)) = p.maybe_parse(parse_table)?
    {
        MaskStatement::AlterColumns { table, if_exists, changes: p.parse_comma_separated(parse_column_change)? }
    } else {
        return Ok(None);
    };
    Ok(Some(Arc::new(statement)))
}

fn parse_create(p: &mut Parser, text: &str, or_replace: bool) -> Result<MaskStatement, ParserError> {
    let if_not_exists = !or_replace && words(p, &["IF", "NOT", "EXISTS"]);
    let name = own_name(p)?;
    let parameters = parse_list(p, |p| Ok((own_name(p)?, p.parse_data_type()?)))?;
    expect(p, "RETURNS")?;
    let returns = p.parse_data_type()?;
    expect(p, "AS")?;
    let body = expression(p, text)?;
    Ok(MaskStatement::Create(CreateMask { name, or_replace, if_not_exists, parameters, returns, body }))
}

fn parse_alter(p: &mut Parser, text: &str) -> Result<MaskStatement, ParserError> {
    let if_exists = words(p, &["IF", "EXISTS"]);
    let policy = own_name(p)?;
    let change = if words(p, &["RENAME", "TO"]) {
        MaskChange::Rename(own_name(p)?)
    } else if words(p, &["OWNER", "TO"]) {
        MaskChange::Owner(name(p)?)
    } else if words(p, &["SET", "BODY", "AS"]) {
        MaskChange::Body(expression(p, text)?)
    } else {
        return p.expected("RENAME TO, OWNER TO or SET BODY AS", p.peek_token());
    };
    Ok(MaskStatement::Alter { name: policy, if_exists, change })
}

/// Reads an ALTER TABLE up to its first action, and fails unless that is a [`ColumnChange`].
fn parse_table(p: &mut Parser) -> Result<(ObjectName, bool), ParserError> {
    words(p, &["ALTER", "TABLE"]);
    let if_exists = words(p, &["IF", "EXISTS"]);
    words(p, &["ONLY"]);
    let table = object(p)?;
    let verb = if is_word(p, 1, "COLUMN") { 3 } else { 2 };
    let is_list = p.peek_nth_token_ref(verb + 1).token == Token::LParen;
    let sets_attributes = is_list && (is_word(p, verb, "SET") || is_word(p, verb, "RESET"));
    let sets_mask = is_word(p, verb + 1, "MASKING") && is_word(p, verb + 2, "POLICY");
    match is_word(p, 0, "ALTER") && (sets_attributes || sets_mask) {
        true => Ok((table, if_exists)),
        false => p.expected("a mask or attributes", p.peek_token()),
    }
}

fn parse_column_change(p: &mut Parser) -> Result<(String, ColumnChange), ParserError> {
    expect(p, "ALTER")?;
    words(p, &["COLUMN"]);
    let column = name(p)?;
    let verb = one_of(p, &["SET", "RESET", "DROP", "UNSET"]);
    let change = match (verb, words(p, &["MASKING", "POLICY"])) {
        (Some("SET"), true) => {
            let policy = own_name(p)?;
            ColumnChange::SetMask(policy, words(p, &["USING"]).then(|| parse_list(p, name)).transpose()?)
        }
        (Some("DROP" | "UNSET"), true) => ColumnChange::DropMask,
        (Some("SET"), false) => ColumnChange::SetAttributes(options(p)?),
        (Some("RESET"), false) => ColumnChange::ResetAttributes(parse_list(p, name)?),
        _ => return p.expected("a mask or attributes", p.peek_token()),
    };
    Ok((column, change))
}

fn parse_list<T>(
    p: &mut Parser,
    item: impl FnMut(&mut Parser) -> Result<T, ParserError>,
) -> Result<Vec<T>, ParserError> {
    p.expect_token(&Token::LParen)?;
    let items = p.parse_comma_separated(item)?;
    p.expect_token(&Token::RParen)?;
    Ok(items)
}
