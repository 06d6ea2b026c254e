//! CREATE, ALTER, DROP and COMMENT ON COLLATION.

use std::sync::Arc;

use sqlparser::ast::ObjectName;
use sqlparser::parser::{Parser, ParserError};

use super::{Audit, FeatureStatement, Parsed};
use crate::parser::tokens::{cascade, expect, name, object, objects, options, string, words};

#[derive(Clone, Debug)]
pub enum CollationStatement {
    Create { name: ObjectName, if_not_exists: bool, source: CollationSource },
    Alter { name: ObjectName, change: CollationChange },
    Drop { names: Vec<ObjectName>, if_exists: bool, cascade: bool },
}

#[derive(Clone, Debug)]
pub enum CollationSource {
    Copy(ObjectName),
    Options(Vec<(String, Option<String>)>),
}

#[derive(Clone, Debug)]
pub enum CollationChange {
    Name(String),
    Owner(String),
    Schema(String),
    Comment(Option<String>),
    RefreshVersion,
}

impl FeatureStatement for CollationStatement {
    fn command(&self) -> &'static str {
        match self {
            CollationStatement::Create { .. } => "CREATE COLLATION",
            CollationStatement::Alter { change: CollationChange::Comment(_), .. } => "COMMENT",
            CollationStatement::Alter { .. } => "ALTER COLLATION",
            CollationStatement::Drop { .. } => "DROP COLLATION",
        }
    }

    fn audit_event(&self) -> Audit {
        Audit::Change("ddl")
    }
}

pub(super) fn parse_statement(p: &mut Parser, _text: &str) -> Parsed {
    let statement = if words(p, &["CREATE", "COLLATION"]) {
        let (if_not_exists, name) = (words(p, &["IF", "NOT", "EXISTS"]), object(p)?);
        let source =
            if words(p, &["FROM"]) { CollationSource::Copy(object(p)?) } else { CollationSource::Options(options(p)?) };
        CollationStatement::Create { name, if_not_exists, source }
    } else if words(p, &["ALTER", "COLLATION"]) {
        CollationStatement::Alter { name: object(p)?, change: parse_change(p)? }
    } else if words(p, &["DROP", "COLLATION"]) {
        CollationStatement::Drop { if_exists: words(p, &["IF", "EXISTS"]), names: objects(p)?, cascade: cascade(p) }
    } else if words(p, &["COMMENT", "ON", "COLLATION"]) {
        let name = object(p)?;
        expect(p, "IS")?;
        let text = if words(p, &["NULL"]) { None } else { Some(string(p)?) };
        CollationStatement::Alter { name, change: CollationChange::Comment(text) }
    } else {
        return Ok(None);
    };
    Ok(Some(Arc::new(statement)))
}

fn parse_change(p: &mut Parser) -> Result<CollationChange, ParserError> {
    if words(p, &["RENAME", "TO"]) {
        name(p).map(CollationChange::Name)
    } else if words(p, &["OWNER", "TO"]) {
        name(p).map(CollationChange::Owner)
    } else if words(p, &["SET", "SCHEMA"]) {
        name(p).map(CollationChange::Schema)
    } else if words(p, &["REFRESH", "VERSION"]) {
        Ok(CollationChange::RefreshVersion)
    } else {
        p.expected("RENAME, OWNER, SET or REFRESH", p.peek_token())
    }
}
