//! `CALL sys.revoke_link(link)`.

use std::sync::Arc;

use sightline_types::error::Error;
use sightline_types::secret::Secret;
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

use super::call::{Argument, parse_opening};
use super::{Audit, FeatureStatement, Parsed};

#[derive(Clone, Debug)]
pub struct RevokeLink {
    /// A link's id, a signed URL or a chart token. None for NULL, or while the parameter is unbound.
    pub link: Option<Secret>,
    parameter: Option<usize>,
}

impl RevokeLink {
    fn new(argument: &Argument) -> RevokeLink {
        let link = argument.find_value().map(|link| Secret::new(link.to_string()));
        RevokeLink { link, parameter: argument.find_parameter() }
    }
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
        Ok(Some(Arc::new(RevokeLink::new(&Argument::Parameter(number).bind(values)?))))
    }
}

pub(super) fn parse_statement(p: &mut Parser, _text: &str) -> Parsed {
    if !parse_opening(p, "REVOKE_LINK")? {
        return Ok(None);
    }
    let argument = Argument::parse(p)?;
    p.expect_token(&Token::RParen)?;
    Ok(Some(Arc::new(RevokeLink::new(&argument))))
}
