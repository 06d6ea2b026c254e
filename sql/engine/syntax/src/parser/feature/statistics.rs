//! CREATE, ALTER, DROP and COMMENT ON STATISTICS.

use std::sync::Arc;

use sqlparser::ast::ObjectName;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::{Audit, FeatureStatement, Parsed};
use crate::parser::cursor::needed;
use crate::parser::tokens::{cascade, expect, is_word, name, object, objects, string, words};

/// Extended statistics are not stored, so only what can be checked is kept of the statement.
#[derive(Clone, Debug)]
pub enum StatisticsStatement {
    Create { table: ObjectName },
    Alter,
    Drop,
    Comment,
}

impl FeatureStatement for StatisticsStatement {
    fn command(&self) -> &'static str {
        match self {
            StatisticsStatement::Create { .. } => "CREATE STATISTICS",
            StatisticsStatement::Alter => "ALTER STATISTICS",
            StatisticsStatement::Drop => "DROP STATISTICS",
            StatisticsStatement::Comment => "COMMENT",
        }
    }

    fn audit_event(&self) -> Audit {
        Audit::Change("ddl")
    }
}

pub(super) fn parse_statement(p: &mut Parser, _text: &str) -> Parsed {
    let statement = if words(p, &["CREATE", "STATISTICS"]) {
        parse_creation(p)?
    } else if words(p, &["ALTER", "STATISTICS"]) {
        parse_change(p)?
    } else if words(p, &["DROP", "STATISTICS"]) {
        words(p, &["IF", "EXISTS"]);
        objects(p)?;
        cascade(p);
        StatisticsStatement::Drop
    } else if words(p, &["COMMENT", "ON", "STATISTICS"]) {
        object(p)?;
        expect(p, "IS")?;
        if !words(p, &["NULL"]) {
            string(p)?;
        }
        StatisticsStatement::Comment
    } else {
        return Ok(None);
    };
    Ok(Some(Arc::new(statement)))
}

fn parse_creation(p: &mut Parser) -> Result<StatisticsStatement, ParserError> {
    // The name is optional since PostgreSQL 16.
    if words(p, &["IF", "NOT", "EXISTS"]) || !(is_word(p, 0, "ON") || p.peek_token_ref().token == Token::LParen) {
        object(p)?;
    }
    if p.consume_token(&Token::LParen) {
        p.parse_comma_separated(name)?;
        p.expect_token(&Token::RParen)?;
    }
    expect(p, "ON")?;
    p.parse_comma_separated(Parser::parse_expr)?;
    expect(p, "FROM")?;
    Ok(StatisticsStatement::Create { table: object(p)? })
}

fn parse_change(p: &mut Parser) -> Result<StatisticsStatement, ParserError> {
    words(p, &["IF", "EXISTS"]);
    object(p)?;
    if words(p, &["RENAME", "TO"]) || words(p, &["OWNER", "TO"]) || words(p, &["SET", "SCHEMA"]) {
        name(p)?;
    } else if !words(p, &["SET", "STATISTICS"]) {
        return p.expected("RENAME, OWNER or SET", p.peek_token());
    } else if !words(p, &["DEFAULT"]) {
        needed(p)?;
    }
    Ok(StatisticsStatement::Alter)
}
