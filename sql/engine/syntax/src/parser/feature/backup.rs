//! BACKUP, RESTORE, VERIFY BACKUP, SHOW BACKUPS and STOP ARCHIVE.

use std::sync::Arc;

use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::{Audit, FeatureStatement, Parsed};
use crate::parser::object::expression;
use crate::parser::tokens::{expect, is_word, name, one_of, plain_value, string, words};

/// A statement about the backups at one location.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BackupStatement {
    pub verb: BackupVerb,
    /// A folder or an `s3://` URL.
    pub location: String,
    /// The text of the expression after AS OF.
    pub as_of: Option<String>,
    /// The qualified name in `key = SECRET name`.
    pub key: Option<Vec<String>>,
    /// The other options.
    pub options: Vec<(String, String)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BackupVerb {
    Backup(BackupScope),
    StopArchive(BackupScope),
    RestoreTenant { tenant: String, into: Option<String> },
    RestoreCluster,
    Verify,
    Show,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BackupScope {
    Tenant(String),
    Cluster,
}

impl FeatureStatement for BackupStatement {
    fn command(&self) -> &'static str {
        match self.verb {
            BackupVerb::Backup(_) => "BACKUP",
            BackupVerb::StopArchive(_) => "STOP ARCHIVE",
            BackupVerb::RestoreTenant { .. } | BackupVerb::RestoreCluster => "RESTORE",
            BackupVerb::Verify => "VERIFY BACKUP",
            BackupVerb::Show => "SHOW BACKUPS",
        }
    }

    fn audit_event(&self) -> Audit {
        match self.verb {
            BackupVerb::Backup(_)
            | BackupVerb::StopArchive(_)
            | BackupVerb::RestoreTenant { .. }
            | BackupVerb::RestoreCluster
            | BackupVerb::Verify => Audit::Always("backup"),
            BackupVerb::Show => Audit::None,
        }
    }

    fn runs_alone(&self) -> bool {
        self.verb != BackupVerb::Show
    }
}

pub(super) fn parse_statement(p: &mut Parser, text: &str) -> Parsed {
    let (mut verb, preposition) = if words(p, &["BACKUP"]) {
        (BackupVerb::Backup(parse_scope(p)?), "TO")
    } else if words(p, &["STOP", "ARCHIVE"]) {
        expect(p, "OF")?;
        (BackupVerb::StopArchive(parse_scope(p)?), "TO")
    } else if ["TENANT", "DATABASE", "CLUSTER"].iter().any(|noun| is_word(p, 1, noun)) && words(p, &["RESTORE"]) {
        match parse_scope(p)? {
            BackupScope::Tenant(tenant) => (BackupVerb::RestoreTenant { tenant, into: None }, "FROM"),
            BackupScope::Cluster => (BackupVerb::RestoreCluster, "FROM"),
        }
    } else if words(p, &["VERIFY", "BACKUP"]) {
        (BackupVerb::Verify, "IN")
    } else if words(p, &["SHOW", "BACKUPS"]) {
        (BackupVerb::Show, "IN")
    } else {
        return Ok(None);
    };
    expect(p, preposition)?;
    let location = string(p)?;
    let reads_state =
        matches!(verb, BackupVerb::RestoreTenant { .. } | BackupVerb::RestoreCluster | BackupVerb::Verify);
    let mut as_of = None;
    if reads_state && words(p, &["AS", "OF"]) {
        as_of = Some(expression(p, text)?);
    }
    if let BackupVerb::RestoreTenant { into, .. } = &mut verb
        && words(p, &["INTO"])
    {
        *into = Some(name(p)?);
    }
    let mut statement = BackupStatement { verb, location, as_of, key: None, options: Vec::new() };
    if words(p, &["WITH"]) {
        p.expect_token(&Token::LParen)?;
        p.parse_comma_separated(|p| parse_option(p, &mut statement))?;
        p.expect_token(&Token::RParen)?;
    }
    Ok(Some(Arc::new(statement)))
}

fn parse_scope(p: &mut Parser) -> Result<BackupScope, ParserError> {
    match one_of(p, &["TENANT", "DATABASE", "CLUSTER"]) {
        Some("CLUSTER") => Ok(BackupScope::Cluster),
        Some(_) => Ok(BackupScope::Tenant(name(p)?)),
        None => p.expected("TENANT or CLUSTER", p.peek_token()),
    }
}

fn parse_option(p: &mut Parser, statement: &mut BackupStatement) -> Result<(), ParserError> {
    let first = p.peek_token();
    let option = name(p)?;
    if (option == "key" && statement.key.is_some()) || statement.options.iter().any(|(known, _)| *known == option) {
        return p.expected("each option once", first);
    }
    if option == "key" {
        p.expect_token(&Token::Eq)?;
        if !words(p, &["SECRET"]) {
            // Reported at the option's name, since the value may be the key itself.
            return p.expected("key = SECRET name", first);
        }
        let mut parts = vec![name(p)?];
        while p.consume_token(&Token::Period) {
            parts.push(name(p)?);
        }
        statement.key = Some(parts);
        return Ok(());
    }
    let mut value = "true".to_string();
    if p.consume_token(&Token::Eq) {
        words(p, &["INTERVAL"]);
        value = plain_value(p)?;
    }
    statement.options.push((option, value));
    Ok(())
}
