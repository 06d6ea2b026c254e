//! The statements by which a dump restores what PostgreSQL has no syntax for: security labels of the provider `sightline`, the event
//! trigger that ends a restore, and `CALL sys.finish_restore()`.

use sightline_types::secret::Secret;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::object::{Name, parts};
use super::tokens::{expect, is_word, one_of, string, words};
use super::{Body, skip};

/// The provider of the security labels.
pub const PROVIDER: &str = "sightline";

/// The name of the schema that exists while a dump is restored, and of the event trigger that ends the restore.
pub const MARKER: &str = "sightline_restore";

/// One step of a restore.
#[derive(Clone, Debug, PartialEq)]
pub enum RestoreStatement {
    /// `SECURITY LABEL FOR sightline ON kind target IS 'label'`. A label may contain password verifiers.
    Label { target: Name, label: Secret },
    /// The last step, with its command tag.
    Finish(&'static str),
}

impl RestoreStatement {
    /// The command tag.
    pub fn command(&self) -> &'static str {
        match self {
            RestoreStatement::Label { .. } => "SECURITY LABEL",
            RestoreStatement::Finish(tag) => tag,
        }
    }

    /// The text that activity views and logs may show, if the statement's own may contain a password.
    pub(super) fn redacted(&self) -> Option<String> {
        matches!(self, RestoreStatement::Label { .. }).then(|| format!("SECURITY LABEL FOR {PROVIDER} '…'"))
    }
}

/// Parses the statement if it is a step of a restore.
pub(super) fn parse_statement(p: &mut Parser) -> Result<Option<Body>, ParserError> {
    let body = if consume_named(p, &["SECURITY", "LABEL", "FOR"], PROVIDER) {
        Body::Restore(parse_label(p)?)
    } else if consume_named(p, &["CREATE", "EVENT", "TRIGGER"], MARKER) {
        skip(p);
        Body::Restore(RestoreStatement::Finish("CREATE EVENT TRIGGER"))
    } else if consume_named(p, &["ALTER", "EVENT", "TRIGGER"], MARKER) {
        // The trigger fires once, when it is created, and is not stored.
        skip(p);
        Body::Nothing("ALTER EVENT TRIGGER")
    } else if consume_named(p, &["DROP", "EVENT", "TRIGGER"], MARKER)
        || consume_named(p, &["DROP", "EVENT", "TRIGGER", "IF", "EXISTS"], MARKER)
    {
        Body::Nothing("DROP EVENT TRIGGER")
    } else if is_word(p, 0, "CALL") && is_word(p, 1, "SYS") && is_word(p, 3, "FINISH_RESTORE") {
        p.advance_token();
        parts(p)?;
        p.expect_token(&Token::LParen)?;
        p.expect_token(&Token::RParen)?;
        Body::Restore(RestoreStatement::Finish("CALL"))
    } else {
        return Ok(None);
    };
    Ok(Some(body))
}

/// Consumes the keywords and the name behind them, which may be quoted, or nothing.
fn consume_named(p: &mut Parser, keywords: &[&str], name: &str) -> bool {
    let is_named = matches!(&p.peek_nth_token_ref(keywords.len()).token, Token::Word(word) if word.value == name);
    let found = is_named && words(p, keywords);
    if found {
        p.advance_token();
    }
    found
}

fn parse_label(p: &mut Parser) -> Result<RestoreStatement, ParserError> {
    expect(p, "ON")?;
    if !words(p, &["MATERIALIZED", "VIEW"])
        && !words(p, &["FOREIGN", "TABLE"])
        && one_of(p, &["TABLE", "VIEW", "SCHEMA", "DATABASE"]).is_none()
    {
        return p.expected("TABLE, VIEW, SCHEMA or DATABASE", p.peek_token());
    }
    let target = parts(p)?;
    expect(p, "IS")?;
    Ok(RestoreStatement::Label { target, label: Secret::new(string(p)?) })
}
