//! The statements that put a restored tenant into service.

use std::sync::Arc;

use sqlparser::parser::Parser;

use super::{Audit, FeatureStatement, Parsed};
use crate::parser::object::pass;
use crate::parser::tokens::{expect, is_word, name, words};

/// `RESUME ALL RESTORED`.
#[derive(Clone, Copy, Debug)]
pub struct ResumeRestored;

impl FeatureStatement for ResumeRestored {
    fn command(&self) -> &'static str {
        "RESUME"
    }

    fn audit_event(&self) -> Audit {
        Audit::Always("ddl")
    }
}

/// `ALTER TENANT original SWAP WITH replacement`.
#[derive(Clone, Debug)]
pub struct SwapTenants {
    pub original: String,
    pub replacement: String,
}

impl FeatureStatement for SwapTenants {
    fn command(&self) -> &'static str {
        "ALTER TENANT"
    }

    fn audit_event(&self) -> Audit {
        Audit::Always("ddl")
    }

    fn runs_alone(&self) -> bool {
        true
    }
}

pub(super) fn parse_statement(p: &mut Parser, _text: &str) -> Parsed {
    if words(p, &["RESUME", "ALL", "RESTORED"]) {
        return Ok(Some(Arc::new(ResumeRestored)));
    }
    let alters_tenant = is_word(p, 0, "ALTER") && (is_word(p, 1, "TENANT") || is_word(p, 1, "DATABASE"));
    if !alters_tenant || !is_word(p, 3, "SWAP") {
        return Ok(None);
    }
    pass(p, 2);
    let original = name(p)?;
    expect(p, "SWAP")?;
    expect(p, "WITH")?;
    Ok(Some(Arc::new(SwapTenants { original, replacement: name(p)? })))
}
