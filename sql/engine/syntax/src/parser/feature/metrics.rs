//! CREATE, ALTER, DROP and COMMENT ON METRICS.

use std::sync::Arc;

use sqlparser::ast::{Expr, ObjectName};
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::{Audit, FeatureStatement, Parsed};
use crate::column_names::column_name;
use crate::parser::object::literal;
use crate::parser::tokens::{cascade, expect, is_word, name, object, objects, one_of, own_name, string, words};
use crate::words::ident;

/// The words that can follow a table, and so are not its alias.
const AFTER_TABLE: [&str; 13] = [
    "JOIN",
    "LEFT",
    "INNER",
    "RIGHT",
    "FULL",
    "CROSS",
    "NATURAL",
    "ON",
    "USING",
    "WHERE",
    "TIME",
    "DIMENSIONS",
    "MEASURES",
];

#[derive(Clone, Debug)]
pub struct CreateMetrics {
    pub name: ObjectName,
    pub or_replace: bool,
    pub if_not_exists: bool,
    /// The tables and their joins, as the text of a FROM clause.
    pub from: String,
    pub condition: Option<Expr>,
    pub time: Option<Field>,
    pub dimensions: Vec<Field>,
    pub measures: Vec<Field>,
}

/// A dimension or a measure.
#[derive(Clone, Debug)]
pub struct Field {
    pub expr: Expr,
    pub name: String,
    pub format: Option<String>,
    pub label: Option<String>,
}

/// ALTER, DROP or COMMENT ON METRICS, which do what they do to a view.
#[derive(Clone, Debug)]
pub struct ChangeMetrics {
    pub command: &'static str,
    pub names: Vec<ObjectName>,
    /// The same statement about views.
    pub view_statement: String,
}

impl FeatureStatement for CreateMetrics {
    fn command(&self) -> &'static str {
        "CREATE METRICS"
    }

    fn audit_event(&self) -> Audit {
        Audit::Change("ddl")
    }
}

impl FeatureStatement for ChangeMetrics {
    fn command(&self) -> &'static str {
        self.command
    }

    /// The statement about views has the event.
    fn audit_event(&self) -> Audit {
        Audit::None
    }
}

pub(super) fn parse_statement(p: &mut Parser, _text: &str) -> Parsed {
    let or_replace = words(p, &["CREATE", "OR", "REPLACE", "METRICS"]);
    if or_replace || words(p, &["CREATE", "METRICS"]) {
        return Ok(Some(Arc::new(parse_creation(p, or_replace)?)));
    }
    let change = if words(p, &["ALTER", "METRICS"]) {
        parse_alteration(p)?
    } else if words(p, &["DROP", "METRICS"]) {
        let (if_exists, names) = (parse_if_exists(p), objects(p)?);
        let list = Vec::from_iter(names.iter().map(ToString::to_string)).join(", ");
        let view_statement = format!("DROP VIEW {if_exists}{list}{}", if cascade(p) { " CASCADE" } else { "" });
        ChangeMetrics { command: "DROP METRICS", names, view_statement }
    } else if words(p, &["COMMENT", "ON", "METRICS"]) {
        let target = object(p)?;
        expect(p, "IS")?;
        let text = if words(p, &["NULL"]) { "NULL".to_string() } else { literal(&string(p)?) };
        let view_statement = format!("COMMENT ON VIEW {target} IS {text}");
        ChangeMetrics { command: "COMMENT", names: vec![target], view_statement }
    } else {
        return Ok(None);
    };
    Ok(Some(Arc::new(change)))
}

fn parse_if_exists(p: &mut Parser) -> &'static str {
    if words(p, &["IF", "EXISTS"]) { "IF EXISTS " } else { "" }
}

fn parse_alteration(p: &mut Parser) -> Result<ChangeMetrics, ParserError> {
    let (if_exists, target) = (parse_if_exists(p), object(p)?);
    let action = if words(p, &["RENAME", "TO"]) {
        "RENAME TO".to_string()
    } else if words(p, &["OWNER", "TO"]) {
        "OWNER TO".to_string()
    } else if words(p, &["SET", "SCHEMA"]) {
        "SET SCHEMA".to_string()
    } else if words(p, &["RENAME"]) {
        words(p, &["COLUMN"]);
        let column = name(p)?;
        expect(p, "TO")?;
        format!("RENAME COLUMN {} TO", ident(&column))
    } else {
        return p.expected("RENAME, OWNER TO or SET SCHEMA", p.peek_token());
    };
    let view_statement = format!("ALTER VIEW {if_exists}{target} {action} {}", p.parse_identifier()?);
    Ok(ChangeMetrics { command: "ALTER METRICS", names: vec![target], view_statement })
}

fn parse_creation(p: &mut Parser, or_replace: bool) -> Result<CreateMetrics, ParserError> {
    let if_not_exists = !or_replace && words(p, &["IF", "NOT", "EXISTS"]);
    let name = object(p)?;
    expect(p, "ON")?;
    let mut from = parse_table(p)?;
    while let Some(join) = parse_join(p)? {
        from = format!("{from} {join}");
    }
    let condition = words(p, &["WHERE"]).then(|| p.parse_expr()).transpose()?;
    let time = words(p, &["TIME"]).then(|| parse_field(p, false)).transpose()?;
    let dimensions = words(p, &["DIMENSIONS"]).then(|| parse_fields(p, false)).transpose()?.unwrap_or_default();
    expect(p, "MEASURES")?;
    let measures = parse_fields(p, true)?;
    Ok(CreateMetrics { name, or_replace, if_not_exists, from, condition, time, dimensions, measures })
}

fn parse_table(p: &mut Parser) -> Result<String, ParserError> {
    let table = if p.consume_token(&Token::LParen) {
        let query = p.parse_query()?;
        p.expect_token(&Token::RParen)?;
        format!("({query})")
    } else {
        object(p)?.to_string()
    };
    let is_alias =
        matches!(p.peek_token_ref().token, Token::Word(_)) && !AFTER_TABLE.iter().any(|word| is_word(p, 0, word));
    if words(p, &["AS"]) || is_alias { Ok(format!("{table} AS {}", p.parse_identifier()?)) } else { Ok(table) }
}

/// A plain JOIN keeps the rows without a match, so that a further table changes no total.
fn parse_join(p: &mut Parser) -> Result<Option<String>, ParserError> {
    let kind = match one_of(p, &["JOIN", "LEFT", "INNER"]) {
        None => return Ok(None),
        Some("JOIN") => "LEFT",
        Some(kind) => {
            if kind == "LEFT" {
                words(p, &["OUTER"]);
            }
            expect(p, "JOIN")?;
            kind
        }
    };
    let table = parse_table(p)?;
    if !words(p, &["USING"]) {
        expect(p, "ON")?;
        return Ok(Some(format!("{kind} JOIN {table} ON {}", p.parse_expr()?)));
    }
    p.expect_token(&Token::LParen)?;
    let columns = p.parse_comma_separated(|p| Ok(p.parse_identifier()?.to_string()))?;
    p.expect_token(&Token::RParen)?;
    Ok(Some(format!("{kind} JOIN {table} USING ({})", columns.join(", "))))
}

fn parse_fields(p: &mut Parser, is_measure: bool) -> Result<Vec<Field>, ParserError> {
    p.expect_token(&Token::LParen)?;
    let mut fields = vec![parse_field(p, is_measure)?];
    while p.consume_token(&Token::Comma) {
        fields.push(parse_field(p, is_measure)?);
    }
    p.expect_token(&Token::RParen)?;
    Ok(fields)
}

fn parse_field(p: &mut Parser, is_measure: bool) -> Result<Field, ParserError> {
    let expr = p.parse_expr()?;
    let name = if words(p, &["AS"]) { own_name(p)? } else { column_name(&expr) };
    let mut field = Field { expr, name, format: None, label: None };
    loop {
        if is_measure && field.format.is_none() && words(p, &["FORMAT"]) {
            field.format = Some(string(p)?);
        } else if field.label.is_none() && words(p, &["LABEL"]) {
            field.label = Some(string(p)?);
        } else {
            return Ok(field);
        }
    }
}
