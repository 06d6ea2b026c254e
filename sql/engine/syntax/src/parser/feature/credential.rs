//! Statements about credentials: API keys, login sessions, second factors and registration.

mod key;

use std::sync::Arc;

use sightline_types::secret::Secret;
use sqlparser::parser::{Parser, ParserError};

pub use self::key::UnboundKey;
use super::{Audit, FeatureStatement, Parsed};
use crate::parser::tokens::{self, is_word, one_of, words};
use crate::words::ident;

/// `WITH (name = value, …)`.
pub type Options = Vec<(String, Option<String>)>;

#[derive(Clone, Debug)]
pub enum CredentialStatement {
    CreateKey(CreateKey),
    /// What `key` omits stays as it is.
    AlterKey {
        key: CreateKey,
        if_exists: bool,
    },
    DropKey {
        name: String,
        role: Option<String>,
        if_exists: bool,
    },
    DropSession {
        id: String,
        if_exists: bool,
    },
    /// `DROP SESSIONS FOR ROLE`.
    DropSessions {
        role: String,
    },
    EnrollTotp {
        role: String,
    },
    ConfirmTotp {
        role: String,
        code: Secret,
    },
    ResetTotp {
        role: String,
    },
    EnableRegistration {
        role: String,
        options: Options,
    },
    DisableRegistration,
}

#[derive(Clone, Debug)]
pub struct CreateKey {
    pub name: String,
    /// None for the current role.
    pub role: Option<String>,
    pub valid_until: Option<String>,
    pub options: Options,
}

impl FeatureStatement for CredentialStatement {
    fn command(&self) -> &'static str {
        match self {
            Self::CreateKey(_) => "CREATE API KEY",
            Self::AlterKey { .. } => "ALTER API KEY",
            Self::DropKey { .. } => "DROP API KEY",
            Self::DropSession { .. } | Self::DropSessions { .. } => "DROP SESSION",
            Self::EnrollTotp { .. } | Self::ConfirmTotp { .. } | Self::ResetTotp { .. } => "ALTER ROLE",
            Self::EnableRegistration { .. } => "ENABLE REGISTRATION",
            Self::DisableRegistration => "DISABLE REGISTRATION",
        }
    }

    fn audit_event(&self) -> Audit {
        Audit::Always(match self {
            Self::CreateKey(_)
            | Self::AlterKey { .. }
            | Self::DropKey { .. }
            | Self::DropSession { .. }
            | Self::DropSessions { .. } => "credential",
            Self::EnrollTotp { .. } | Self::ConfirmTotp { .. } | Self::ResetTotp { .. } => "role",
            Self::EnableRegistration { .. } | Self::DisableRegistration => "ddl",
        })
    }

    fn redact(&self) -> Option<String> {
        let Self::ConfirmTotp { role, .. } = self else { return None };
        Some(format!("ALTER ROLE {} CONFIRM TOTP '…'", ident(role)))
    }
}

pub(super) fn parse_statement(p: &mut Parser, _text: &str) -> Parsed {
    if let Some(verb) = ["CREATE", "ALTER", "DROP"].into_iter().find(|verb| words(p, &[verb, "API", "KEY"])) {
        return key::parse_key(p, verb).map(Some);
    }
    let statement = if words(p, &["DROP", "SESSION"]) {
        let if_exists = words(p, &["IF", "EXISTS"]);
        CredentialStatement::DropSession { id: tokens::string(p)?, if_exists }
    } else if words(p, &["DROP", "SESSIONS"]) {
        CredentialStatement::DropSessions { role: parse_role(p)? }
    } else if words(p, &["ENABLE", "REGISTRATION"]) {
        CredentialStatement::EnableRegistration { role: parse_role(p)?, options: parse_options(p)? }
    } else if words(p, &["DISABLE", "REGISTRATION"]) {
        CredentialStatement::DisableRegistration
    } else if is_totp_statement(p) {
        parse_totp(p)?
    } else {
        return Ok(None);
    };
    Ok(Some(Arc::new(statement)))
}

fn parse_role(p: &mut Parser) -> Result<String, ParserError> {
    tokens::expect(p, "FOR")?;
    tokens::expect(p, "ROLE")?;
    tokens::name(p)
}

fn parse_options(p: &mut Parser) -> Result<Options, ParserError> {
    if words(p, &["WITH"]) { tokens::options(p) } else { Ok(Vec::new()) }
}

const TOTP_VERBS: [&str; 3] = ["ENROLL", "CONFIRM", "RESET"];

fn is_totp_statement(p: &Parser) -> bool {
    is_word(p, 0, "ALTER")
        && (is_word(p, 1, "ROLE") || is_word(p, 1, "USER"))
        && TOTP_VERBS.iter().any(|verb| is_word(p, 3, verb))
        && is_word(p, 4, "TOTP")
        // `RESET totp.name` resets a custom setting.
        && p.peek_nth_token_ref(5).token != sqlparser::tokenizer::Token::Period
}

fn parse_totp(p: &mut Parser) -> Result<CredentialStatement, ParserError> {
    tokens::expect(p, "ALTER")?;
    one_of(p, &["ROLE", "USER"]);
    let (role, verb) = (tokens::name(p)?, one_of(p, &TOTP_VERBS));
    tokens::expect(p, "TOTP")?;
    Ok(match verb {
        Some("ENROLL") => CredentialStatement::EnrollTotp { role },
        Some("CONFIRM") => CredentialStatement::ConfirmTotp { role, code: Secret::new(tokens::string(p)?) },
        _ => CredentialStatement::ResetTotp { role },
    })
}
