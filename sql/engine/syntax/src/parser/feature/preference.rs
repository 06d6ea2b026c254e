//! `CALL sys.set_preference(name, value)`, and `CALL sys.restore_preferences(entries)` of dumps.

use std::sync::Arc;

use sightline_types::error::Error;
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

use super::call::{Argument, parse_opening};
use super::{Audit, FeatureStatement, Parsed};

#[derive(Clone, Debug)]
pub struct SetPreference {
    name: Argument,
    value: Argument,
}

impl SetPreference {
    pub fn name(&self) -> Option<&str> {
        self.name.find_value()
    }

    pub fn value(&self) -> Option<&str> {
        self.value.find_value()
    }
}

impl FeatureStatement for SetPreference {
    fn command(&self) -> &'static str {
        "CALL"
    }

    fn audit_event(&self) -> Audit {
        Audit::None
    }

    fn count_parameters(&self) -> usize {
        self.name.find_parameter().max(self.value.find_parameter()).unwrap_or(0)
    }

    fn bind_parameters(&self, values: &[Option<String>]) -> Result<Option<Arc<dyn FeatureStatement>>, Error> {
        if self.count_parameters() == 0 {
            return Ok(None);
        }
        Ok(Some(Arc::new(SetPreference { name: self.name.bind(values)?, value: self.value.bind(values)? })))
    }
}

#[derive(Clone, Debug)]
pub struct RestorePreferences {
    /// JSON.
    pub entries: String,
}

impl FeatureStatement for RestorePreferences {
    fn command(&self) -> &'static str {
        "CALL"
    }

    fn audit_event(&self) -> Audit {
        Audit::None
    }
}

pub(super) fn parse_statement(p: &mut Parser, _text: &str) -> Parsed {
    if parse_opening(p, "RESTORE_PREFERENCES")? {
        let entries = p.parse_literal_string()?;
        p.expect_token(&Token::RParen)?;
        return Ok(Some(Arc::new(RestorePreferences { entries })));
    }
    if !parse_opening(p, "SET_PREFERENCE")? {
        return Ok(None);
    }
    let name = Argument::parse(p)?;
    p.expect_token(&Token::Comma)?;
    let value = Argument::parse(p)?;
    p.expect_token(&Token::RParen)?;
    Ok(Some(Arc::new(SetPreference { name, value })))
}
