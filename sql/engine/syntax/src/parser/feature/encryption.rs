//! The statements that rotate keys.

use std::sync::Arc;

use sqlparser::parser::Parser;

use super::{Audit, FeatureStatement, Parsed};
use crate::parser::object::pass;
use crate::parser::tokens::{expect, is_word, name};

/// `ALTER { SYSTEM | TENANT name } ROTATE KEY`.
#[derive(Clone, Debug)]
pub struct RotateKey {
    /// None for the master key.
    pub tenant: Option<String>,
}

impl FeatureStatement for RotateKey {
    fn command(&self) -> &'static str {
        if self.tenant.is_some() { "ALTER TENANT" } else { "ALTER SYSTEM" }
    }

    fn audit_event(&self) -> Audit {
        Audit::Always("ddl")
    }

    fn runs_alone(&self) -> bool {
        true
    }
}

pub(super) fn parse_statement(p: &mut Parser, _text: &str) -> Parsed {
    if !is_word(p, 0, "ALTER") {
        return Ok(None);
    }
    let is_of_system = is_word(p, 1, "SYSTEM") && is_word(p, 2, "ROTATE");
    let is_of_tenant = (is_word(p, 1, "TENANT") || is_word(p, 1, "DATABASE")) && is_word(p, 3, "ROTATE");
    if !is_of_system && !is_of_tenant {
        return Ok(None);
    }
    pass(p, 2);
    let tenant = is_of_tenant.then(|| name(p)).transpose()?;
    expect(p, "ROTATE")?;
    expect(p, "KEY")?;
    Ok(Some(Arc::new(RotateKey { tenant })))
}
