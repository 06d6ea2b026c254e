//! CREATE and DROP EXTENSION (<https://www.postgresql.org/docs/15/sql-createextension.html>), which migration tools and monitors say.

use sqlparser::parser::{Parser, ParserError};

use super::Body;
use super::tokens::{cascade, name, plain_value, words};

/// CREATE EXTENSION. Its version makes no difference: what there is is built in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CreateExtension {
    pub name: String,
    pub if_not_exists: bool,
    pub schema: Option<String>,
}

/// DROP EXTENSION.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DropExtension {
    pub names: Vec<String>,
    pub if_exists: bool,
    pub cascade: bool,
}

/// Behind CREATE EXTENSION.
pub(super) fn create(p: &mut Parser) -> Result<Body, ParserError> {
    let if_not_exists = words(p, &["IF", "NOT", "EXISTS"]);
    let extension = name(p)?;
    words(p, &["WITH"]);
    let mut schema = None;
    loop {
        if words(p, &["SCHEMA"]) {
            schema = Some(name(p)?);
        } else if words(p, &["VERSION"]) {
            plain_value(p)?;
        } else if !words(p, &["CASCADE"]) {
            return Ok(Body::Extension(CreateExtension { name: extension, if_not_exists, schema }));
        }
    }
}

pub(super) fn parse_drop(p: &mut Parser) -> Result<Body, ParserError> {
    words(p, &["DROP", "EXTENSION"]);
    let if_exists = words(p, &["IF", "EXISTS"]);
    let names = p.parse_comma_separated(name)?;
    Ok(Body::DropExtension(DropExtension { names, if_exists, cascade: cascade(p) }))
}
