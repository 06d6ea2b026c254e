//! `CALL sys.create_default_roles()`.

use std::sync::Arc;

use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

use super::{Audit, FeatureStatement, Parsed};
use crate::parser::object::pass;
use crate::parser::tokens::is_word;

#[derive(Clone, Copy, Debug)]
pub struct CreateDefaultRoles;

impl FeatureStatement for CreateDefaultRoles {
    fn command(&self) -> &'static str {
        "CALL"
    }

    fn audit_event(&self) -> Audit {
        Audit::Always("role")
    }
}

pub(super) fn parse_statement(p: &mut Parser, _text: &str) -> Parsed {
    let at = if is_word(p, 1, "SYS") && p.peek_nth_token_ref(2).token == Token::Period { 3 } else { 1 };
    if !is_word(p, 0, "CALL") || !is_word(p, at, "CREATE_DEFAULT_ROLES") {
        return Ok(None);
    }
    pass(p, at + 1);
    p.expect_token(&Token::LParen)?;
    p.expect_token(&Token::RParen)?;
    Ok(Some(Arc::new(CreateDefaultRoles)))
}
