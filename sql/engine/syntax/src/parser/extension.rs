//! CREATE EXTENSION (<https://www.postgresql.org/docs/15/sql-createextension.html>), which migration tools and monitors say.

use sqlparser::parser::{Parser, ParserError};

use super::Body;
use super::tokens::{name, plain_value, words};

/// CREATE EXTENSION. Where it is put and which version it is makes no difference: what there is is built in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CreateExtension {
    pub name: String,
    pub if_not_exists: bool,
}

/// Behind CREATE EXTENSION.
pub(super) fn create(p: &mut Parser) -> Result<Body, ParserError> {
    let if_not_exists = words(p, &["IF", "NOT", "EXISTS"]);
    let extension = name(p)?;
    words(p, &["WITH"]);
    loop {
        if words(p, &["SCHEMA"]) {
            name(p)?;
        } else if words(p, &["VERSION"]) {
            plain_value(p)?;
        } else if !words(p, &["CASCADE"]) {
            return Ok(Body::Extension(CreateExtension { name: extension, if_not_exists }));
        }
    }
}
