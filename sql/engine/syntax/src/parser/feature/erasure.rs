//! `ERASE entity KEY (value, …) [DRY RUN]` and `EXPORT entity KEY (value, …)`.

use std::sync::Arc;

use sightline_types::error::{Error, SqlState};
use sightline_types::secret::Secret;
use sqlparser::ast::ObjectName;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::pack::parse_literal;
use super::{Audit, FeatureStatement, Parsed};
use crate::parser::tokens::{expect, object, peek_parameter, words};

#[derive(Clone, Debug)]
pub struct Erase {
    /// An entity, or a table with a primary key.
    pub entity: ObjectName,
    pub key: Vec<KeyValue>,
    pub is_dry_run: bool,
}

#[derive(Clone, Debug)]
pub struct Export {
    /// An entity, or a table with a primary key.
    pub entity: ObjectName,
    pub key: Vec<KeyValue>,
}

#[derive(Clone, Debug)]
pub enum KeyValue {
    Null,
    /// The text of a string or number.
    Text(Secret),
    Parameter(usize),
}

impl FeatureStatement for Erase {
    fn command(&self) -> &'static str {
        "ERASE"
    }

    fn audit_event(&self) -> Audit {
        // It commits its event with its own command.
        Audit::None
    }

    fn redact(&self) -> Option<String> {
        Some(format!("ERASE {} KEY ('…'){}", self.entity, if self.is_dry_run { " DRY RUN" } else { "" }))
    }

    fn runs_alone(&self) -> bool {
        true
    }

    fn count_parameters(&self) -> usize {
        count_parameters(&self.key)
    }

    fn bind_parameters(&self, values: &[Option<String>]) -> Result<Option<Arc<dyn FeatureStatement>>, Error> {
        Ok(Some(Arc::new(Erase { key: bind_key(&self.key, values)?, ..self.clone() })))
    }
}

impl FeatureStatement for Export {
    fn command(&self) -> &'static str {
        "EXPORT"
    }

    fn audit_event(&self) -> Audit {
        // It records its event before the first row.
        Audit::None
    }

    fn redact(&self) -> Option<String> {
        Some(format!("EXPORT {} KEY ('…')", self.entity))
    }

    fn count_parameters(&self) -> usize {
        count_parameters(&self.key)
    }

    fn bind_parameters(&self, values: &[Option<String>]) -> Result<Option<Arc<dyn FeatureStatement>>, Error> {
        Ok(Some(Arc::new(Export { key: bind_key(&self.key, values)?, entity: self.entity.clone() })))
    }
}

fn count_parameters(key: &[KeyValue]) -> usize {
    key.iter().map(|value| if let KeyValue::Parameter(number) = value { *number } else { 0 }).max().unwrap_or(0)
}

fn bind_key(key: &[KeyValue], values: &[Option<String>]) -> Result<Vec<KeyValue>, Error> {
    let bind = |value: &KeyValue| {
        let KeyValue::Parameter(number) = *value else { return Ok(value.clone()) };
        let missing = || Error::new(SqlState::new("42P02"), format!("there is no parameter ${number}"));
        Ok(convert_text(values.get(number - 1).ok_or_else(missing)?.clone()))
    };
    key.iter().map(bind).collect()
}

fn convert_text(text: Option<String>) -> KeyValue {
    text.map_or(KeyValue::Null, |text| KeyValue::Text(Secret::new(text)))
}

pub(super) fn parse_statement(p: &mut Parser, _text: &str) -> Parsed {
    let is_export = words(p, &["EXPORT"]);
    if !is_export && !words(p, &["ERASE"]) {
        return Ok(None);
    }
    let entity = object(p)?;
    expect(p, "KEY")?;
    p.expect_token(&Token::LParen)?;
    let key = p.parse_comma_separated(parse_value)?;
    p.expect_token(&Token::RParen)?;
    if is_export {
        return Ok(Some(Arc::new(Export { entity, key })));
    }
    Ok(Some(Arc::new(Erase { entity, key, is_dry_run: words(p, &["DRY", "RUN"]) })))
}

/// Drivers that fill in parameters themselves add parentheses and a cast.
fn parse_value(p: &mut Parser) -> Result<KeyValue, ParserError> {
    let is_nested = p.consume_token(&Token::LParen);
    let value = match peek_parameter(p) {
        Some(number) => {
            p.advance_token();
            KeyValue::Parameter(number)
        }
        None => convert_text(parse_literal(p)?),
    };
    if p.consume_token(&Token::DoubleColon) {
        p.parse_data_type()?;
    }
    if is_nested {
        p.expect_token(&Token::RParen)?;
    }
    Ok(value)
}
