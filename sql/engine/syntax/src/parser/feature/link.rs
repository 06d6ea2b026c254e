//! `CALL sys.revoke_link(link)`.

use std::sync::Arc;

use sightline_types::error::{Error, SqlState};
use sightline_types::secret::Secret;
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

use super::pack::parse_literal;
use super::{Audit, FeatureStatement, Parsed};
use crate::parser::object::pass;
use crate::parser::tokens::{is_word, peek_parameter};

#[derive(Clone, Debug)]
pub struct RevokeLink {
    /// A link's id, a signed URL or a chart token. None for NULL, or while the parameter is unbound.
    pub link: Option<Secret>,
    parameter: Option<usize>,
}

impl FeatureStatement for RevokeLink {
    fn command(&self) -> &'static str {
        "CALL"
    }

    fn audit_event(&self) -> Audit {
        Audit::Change("ddl")
    }

    /// If the call fails, the signature in its text is still valid. An id has only hexadecimal digits.
    fn redact(&self) -> Option<String> {
        let is_secret = self.link.as_ref()?.reveal().contains(|c: char| !c.is_ascii_hexdigit());
        is_secret.then(|| "CALL sys.revoke_link('********')".to_string())
    }

    fn count_parameters(&self) -> usize {
        self.parameter.unwrap_or(0)
    }

    fn bind_parameters(&self, values: &[Option<String>]) -> Result<Option<Arc<dyn FeatureStatement>>, Error> {
        let Some(number) = self.parameter else { return Ok(None) };
        let missing = || Error::new(SqlState::UNDEFINED_PARAMETER, format!("there is no parameter ${number}"));
        let link = values.get(number - 1).ok_or_else(missing)?.clone().map(Secret::new);
        Ok(Some(Arc::new(RevokeLink { link, parameter: None })))
    }
}

pub(super) fn parse_statement(p: &mut Parser, _text: &str) -> Parsed {
    // Without the schema, the name could be that of a user's procedure.
    let is_in_sys = is_word(p, 1, "SYS") && p.peek_nth_token_ref(2).token == Token::Period;
    if !is_word(p, 0, "CALL") || !is_in_sys || !is_word(p, 3, "REVOKE_LINK") {
        return Ok(None);
    }
    pass(p, 4);
    p.expect_token(&Token::LParen)?;
    let parameter = peek_parameter(p);
    pass(p, usize::from(parameter.is_some()));
    let link = if parameter.is_some() { None } else { parse_literal(p)?.map(Secret::new) };
    // Drivers that fill in parameters themselves add a cast.
    if p.consume_token(&Token::DoubleColon) {
        p.parse_data_type()?;
    }
    p.expect_token(&Token::RParen)?;
    Ok(Some(Arc::new(RevokeLink { link, parameter })))
}
