//! Statements about objects: schedules, alerts, segments and their kin. All kinds have the same verbs, and differ in their
//! [`Clauses`]. SHOW is a query of `sys` (`shown.rs`).
//!
//! None of the words is reserved. Expressions, commands and queries are cut out of the text as they are. [`CreateObject`] prints what it
//! was read from, in one form for all ways to write it.

pub mod campaign;
pub mod clauses;
mod dashboard;
pub mod data;
pub mod delivery;
mod filter;
mod report;
pub mod trigger;
mod written;

use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;
use sqlparser::ast;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::{Location, Token};

pub use self::clauses::Row;
pub use self::clauses::{Clauses, Command, Mode, OptionValue, Parameter, Reference, Route, Source};
pub use self::dashboard::{Click, ClickAction, TextTile, Tile};
pub use self::filter::{Binding, BindingKind, FilterColumn};
pub use self::report::{Block, TableBlock};
pub use self::trigger::TriggerClause;
use self::trigger::{duration, moment, zone};
pub use self::written::{literal, written};
use super::tokens::{self, cascade, expect, is_word, name, object, one_of, options, peek_word, string, words};
use super::{Body, char_position, unsupported};
use crate::words::fold;

/// A row of a dashboard is so many twelfths wide.
pub const ROW_WIDTH: u64 = 12;

/// The folded parts of a name that may say its schema.
pub type Name = Vec<String>;

/// A statement about objects of one kind.
#[derive(Clone, Debug, PartialEq)]
pub struct ObjectStatement {
    pub kind: ObjectKind,
    pub verb: Verb,
}

/// What is to be done.
#[derive(Clone, Debug, PartialEq)]
pub enum Verb {
    Create(Box<CreateObject>),
    Alter {
        name: Name,
        if_exists: bool,
        change: AlterObject,
    },
    Drop {
        names: Vec<Name>,
        if_exists: bool,
        cascade: bool,
    },
    Comment {
        name: Name,
        text: Option<String>,
    },
    /// PAUSE, or with false RESUME; no names for all.
    Pause {
        pause: bool,
        names: Option<Vec<Name>>,
    },
    Execute {
        name: Name,
        options: Vec<(String, Option<String>)>,
    },
    /// DRY RUN of an alert or campaign.
    DryRun {
        name: Name,
        limit: Option<u64>,
    },
    /// With `approve` a change goes through that `max_change` would hold.
    Refresh {
        name: Name,
        full: bool,
        approve: bool,
        with_data: bool,
    },
    Acknowledge {
        alert: Name,
        condition: Option<String>,
        length: Option<String>,
        comment: Option<String>,
    },
    Unacknowledge {
        alert: Name,
        condition: Option<String>,
    },
    /// No name for all alerts.
    Silence {
        alert: Option<Name>,
        condition: Option<String>,
        window: Window,
        comment: Option<String>,
    },
    Unsilence {
        alert: Option<Name>,
        condition: Option<String>,
    },
    /// Creates the alerts of `server`, `cluster` or `security`. `CALL sys.install_pack` passes these packs on as this verb.
    InstallPack {
        pack: String,
        channel: Option<String>,
    },
}

/// CREATE.
#[derive(Clone, Debug, PartialEq)]
pub struct CreateObject {
    pub kind: ObjectKind,
    pub name: Name,
    pub or_replace: bool,
    pub if_not_exists: bool,
    pub clauses: Clauses,
    /// False for WITH NO DATA.
    pub with_data: bool,
}

/// What ALTER changes: nothing else.
#[derive(Clone, Debug, PartialEq)]
pub enum AlterObject {
    Name(String),
    Owner(String),
    Schema(String),
    /// ENABLE and DISABLE are RESUME and PAUSE.
    Enable(bool),
    /// RESTART of a pipeline or subscription, with the time after AT.
    Restart(Option<String>),
    /// RESTART TABLE of a subscription.
    RestartTables(Vec<Name>),
    /// These clauses and options take the place of their like.
    Set(Box<Clauses>),
    /// Options go back to what they are unless they are given.
    ResetOptions(Vec<String>),
    /// The clause that begins with these words goes.
    ResetClause(&'static str),
    /// The keys that a query answers are in a segment (true) or not (false) whatever its rule says; with none the rule holds again.
    Override {
        include: Option<bool>,
        query: String,
    },
}

/// When a silence holds.
#[derive(Clone, Debug, PartialEq)]
pub enum Window {
    For(String),
    Until(String),
    Cron { expression: String, length: String, zone: Option<String> },
}

/// A command tag: the verb, and the kind behind it.
macro_rules! tag {
    ($verb:literal, $kind:expr) => {
        match $kind {
            ObjectKind::Schedule => concat!($verb, " SCHEDULE"),
            ObjectKind::Alert => concat!($verb, " ALERT"),
            ObjectKind::Probe => concat!($verb, " PROBE"),
            ObjectKind::Segment => concat!($verb, " SEGMENT"),
            ObjectKind::MaterializedView => concat!($verb, " MATERIALIZED VIEW"),
            ObjectKind::Entity => concat!($verb, " ENTITY"),
            ObjectKind::Channel => concat!($verb, " CHANNEL"),
            ObjectKind::Template => concat!($verb, " TEMPLATE"),
            ObjectKind::Secret => concat!($verb, " SECRET"),
            ObjectKind::Chart => concat!($verb, " CHART"),
            ObjectKind::Dashboard => concat!($verb, " DASHBOARD"),
            ObjectKind::Endpoint => concat!($verb, " ENDPOINT"),
            ObjectKind::Model => concat!($verb, " MODEL"),
            ObjectKind::Campaign => concat!($verb, " CAMPAIGN"),
            ObjectKind::Report => concat!($verb, " REPORT"),
            ObjectKind::Pipeline => concat!($verb, " PIPELINE"),
            ObjectKind::Subscription => concat!($verb, " SUBSCRIPTION"),
            ObjectKind::Expectation => concat!($verb, " EXPECTATION"),
            ObjectKind::Delivery => concat!($verb, " DELIVERY"),
            ObjectKind::Sink => concat!($verb, " SINK"),
        }
    };
}

impl ObjectStatement {
    /// What kind of statement it is, as messages and command tags name it.
    pub fn command(&self) -> &'static str {
        match self.verb {
            Verb::Create(_) => tag!("CREATE", self.kind),
            Verb::Alter { .. } => tag!("ALTER", self.kind),
            Verb::Drop { .. } => tag!("DROP", self.kind),
            Verb::Comment { .. } => "COMMENT",
            Verb::Pause { pause: true, .. } => tag!("PAUSE", self.kind),
            Verb::Pause { .. } => tag!("RESUME", self.kind),
            Verb::Execute { .. } | Verb::DryRun { .. } => tag!("EXECUTE", self.kind),
            Verb::Refresh { .. } => tag!("REFRESH", self.kind),
            Verb::Acknowledge { .. } => "ACKNOWLEDGE ALERT",
            Verb::Unacknowledge { .. } => "UNACKNOWLEDGE ALERT",
            Verb::Silence { .. } => "SILENCE ALERT",
            Verb::Unsilence { .. } => "UNSILENCE ALERT",
            Verb::InstallPack { .. } => "CALL",
        }
    }

    /// EXECUTE answers what it has begun.
    pub fn answers_rows(&self) -> bool {
        matches!(self.verb, Verb::Execute { .. } | Verb::DryRun { .. })
    }

    /// The text that others may see of it, if its own has the value of a secret.
    pub fn redacted(&self) -> Option<String> {
        match (self.kind, &self.verb) {
            (ObjectKind::Secret, Verb::Create(create)) => Some(create.to_string()),
            (ObjectKind::Secret, Verb::Alter { name, change: AlterObject::Set(clauses), .. }) => {
                Some(format!("ALTER SECRET {} SET{}", written(name), clauses.written(self.kind)))
            }
            _ => None,
        }
    }
}

/// The clauses of a stored object.
///
/// # Errors
/// 42601 if they were not written by [`Clauses::written`].
pub fn stored(kind: ObjectKind, text: &str) -> Result<Clauses> {
    let words: &[&str] = match kind {
        // `AS TABLE (` begins a block only after this word; elsewhere it is a query.
        ObjectKind::Report => &["REPORT"],
        // Elsewhere ON CONFLICT is taken for that of INSERT.
        ObjectKind::Pipeline => &["CREATE", "PIPELINE"],
        _ => return super::with_parser(text, 0, |p| clauses::clauses(p, kind, text)),
    };
    let text = &format!("{} {text}", words.join(" "));
    super::with_parser(text, 0, |p| {
        for _ in words {
            p.advance_token();
        }
        clauses::clauses(p, kind, text)
    })
}

/// Whether a text that could not be read may hold a password or the value of a secret, which no error is to repeat.
pub(super) fn mentions_secret(text: &str) -> bool {
    let words = || text.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty());
    let defines = |verb: &str| ["create", "replace", "alter"].iter().any(|v| verb.eq_ignore_ascii_case(v));
    let of =
        |kind: &str| words().zip(words().skip(1)).any(|(verb, noun)| defines(verb) && noun.eq_ignore_ascii_case(kind));
    // Also what is misspelt, or said as to another database.
    let has_password = || text.contains(['\'', '$']) || words().any(|word| word.eq_ignore_ascii_case("password"));
    let has_secret = || text.contains(['\'', '$']) && words().any(|word| word.eq_ignore_ascii_case("secret"));
    of("secret")
        || (of("source") || of("sink")) && has_secret()
        || ["role", "user", "group", "subscription"].into_iter().any(of) && has_password()
}

/// The kind whose words stand `n` tokens from here, and how many they are.
pub(super) fn kind_at(p: &Parser, n: usize, plural: bool) -> Option<(ObjectKind, usize)> {
    ObjectKind::ALL.into_iter().find_map(|kind| {
        let noun = match (kind, plural) {
            (ObjectKind::Entity, true) => "entities".to_string(),
            (ObjectKind::Delivery, true) => "deliveries".to_string(),
            (_, true) => format!("{}s", kind.noun()),
            (_, false) => kind.noun().to_string(),
        };
        noun.split(' ').zip(n..).all(|(word, n)| is_word(p, n, word)).then(|| (kind, noun.split(' ').count()))
    })
}

/// Passes over so many tokens.
pub(super) fn pass(p: &mut Parser, tokens: usize) {
    (0..tokens).for_each(|_| p.advance_token());
}

/// The statement, if it is one about objects.
pub(super) fn statement(p: &mut Parser, text: &str) -> Result<Option<Body>, ParserError> {
    let first = peek_word(p, 0).unwrap_or_default();
    let or_replace = is_word(p, 1, "OR") && is_word(p, 2, "REPLACE");
    let at = match first.as_str() {
        "CREATE" if is_word(p, 1, "TASK") || is_word(p, 1, "EVENT") && !is_word(p, 2, "TRIGGER") => {
            let message = format!("CREATE {} is not supported", peek_word(p, 1).unwrap_or_default());
            return Ok(Some(unsupported(p, message, Some("Use CREATE SCHEDULE."))));
        }
        "CREATE" if or_replace => 3,
        "COMMENT" if is_word(p, 1, "ON") => 2,
        // Without a third word it is a prepared statement of that name.
        "EXECUTE" if matches!(p.peek_nth_token_ref(2).token, Token::Word(_)) => 1,
        "CREATE" | "ALTER" | "DROP" | "PAUSE" | "RESUME" | "REFRESH" => 1,
        "ACKNOWLEDGE" | "UNACKNOWLEDGE" | "SILENCE" | "UNSILENCE" if is_word(p, 1, "ALERT") => 1,
        _ => return Ok(None),
    };
    let Some((kind, length)) = kind_at(p, at, false).or_else(|| kind_at(p, at, true)) else { return Ok(None) };
    let noun = p.peek_nth_token(at);
    pass(p, at + length);
    if kind == ObjectKind::Subscription && is_word(p, 1, "CONNECTION") {
        let message = format!("{first} SUBSCRIPTION with CONNECTION is not supported");
        return Ok(Some(unsupported(
            p,
            message,
            Some("Use CREATE SERVER, then CREATE SUBSCRIPTION name SERVER server."),
        )));
    }
    let verb = match first.as_str() {
        "CREATE" => create(p, kind, or_replace, text)?,
        "ALTER" => {
            Verb::Alter { if_exists: words(p, &["IF", "EXISTS"]), name: parts(p)?, change: change(p, kind, text)? }
        }
        "DROP" => Verb::Drop {
            if_exists: words(p, &["IF", "EXISTS"]),
            names: p.parse_comma_separated(parts)?,
            cascade: cascade(p),
        },
        "COMMENT" => {
            let name = parts(p)?;
            expect(p, "IS")?;
            Verb::Comment {
                name,
                text: if words(p, &["NULL"]) { None } else { Some(string(p)?).filter(|s| !s.is_empty()) },
            }
        }
        "PAUSE" | "RESUME" if kind.runs() => {
            let names = if words(p, &["ALL"]) { None } else { Some(p.parse_comma_separated(parts)?) };
            Verb::Pause { pause: first == "PAUSE", names }
        }
        "EXECUTE" if kind.runs() || kind == ObjectKind::Channel => execute(p, kind)?,
        "REFRESH" if kind.is_relation() => {
            // Readers never wait for a refresh.
            words(p, &["CONCURRENTLY"]);
            Verb::Refresh {
                name: parts(p)?,
                full: words(p, &["FULL"]),
                approve: words(p, &["APPROVE"]),
                with_data: with_data(p),
            }
        }
        "REFRESH" if kind == ObjectKind::Model => {
            Verb::Refresh { name: parts(p)?, full: true, approve: false, with_data: true }
        }
        "ACKNOWLEDGE" => Verb::Acknowledge {
            alert: parts(p)?,
            condition: condition(p, text)?,
            length: behind(p, "FOR", duration)?,
            comment: behind(p, "COMMENT", string)?,
        },
        "UNACKNOWLEDGE" => Verb::Unacknowledge { alert: parts(p)?, condition: condition(p, text)? },
        "SILENCE" => Verb::Silence {
            alert: one_or_all(p)?,
            condition: condition(p, text)?,
            window: window(p)?,
            comment: behind(p, "COMMENT", string)?,
        },
        "UNSILENCE" => Verb::Unsilence { alert: one_or_all(p)?, condition: condition(p, text)? },
        _ => return p.expected("another kind of object", noun),
    };
    Ok(Some(Body::Object(Box::new(ObjectStatement { kind, verb }))))
}

fn create(p: &mut Parser, kind: ObjectKind, or_replace: bool, text: &str) -> Result<Verb, ParserError> {
    let if_not_exists = !or_replace && words(p, &["IF", "NOT", "EXISTS"]);
    let (name, clauses) = (parts(p)?, clauses::clauses(p, kind, text)?);
    let with_data = !kind.is_relation() || with_data(p);
    Ok(Verb::Create(Box::new(CreateObject { kind, name, or_replace, if_not_exists, clauses, with_data })))
}

fn with_data(p: &mut Parser) -> bool {
    words(p, &["WITH", "DATA"]) || !words(p, &["WITH", "NO", "DATA"])
}

fn change(p: &mut Parser, kind: ObjectKind, text: &str) -> Result<AlterObject, ParserError> {
    let (token, segment) = (p.peek_token(), kind == ObjectKind::Segment);
    let verb = peek_word(p, 0).unwrap_or_default();
    // `ALTER SECRET s AS '…'` needs no SET.
    if verb != "AS" {
        p.advance_token();
    }
    let list = p.peek_token_ref().token == Token::LParen;
    Ok(match verb.as_str() {
        "RENAME" if words(p, &["TO"]) => AlterObject::Name(name(p)?),
        "OWNER" if words(p, &["TO"]) => AlterObject::Owner(name(p)?),
        "ENABLE" | "RESUME" if kind.runs() => AlterObject::Enable(true),
        "DISABLE" | "SUSPEND" | "PAUSE" if kind.runs() => AlterObject::Enable(false),
        "RESTART" if kind == ObjectKind::Subscription && words(p, &["TABLE"]) => {
            AlterObject::RestartTables(p.parse_comma_separated(parts)?)
        }
        "RESTART" if matches!(kind, ObjectKind::Pipeline | ObjectKind::Subscription | ObjectKind::Sink) => {
            AlterObject::Restart(behind(p, "AT", moment)?)
        }
        "INCLUDE" | "EXCLUDE" if segment => {
            AlterObject::Override { include: Some(verb == "INCLUDE"), query: query(p, text)? }
        }
        "RESET" if list => AlterObject::ResetOptions(options(p)?.into_iter().map(|(key, _)| key).collect()),
        "RESET" if segment => AlterObject::Override { include: None, query: query(p, text)? },
        "RESET" => AlterObject::ResetClause(clauses::optional_clause(p)?),
        "SET" if words(p, &["SCHEMA"]) => AlterObject::Schema(name(p)?),
        "SET" if list => AlterObject::Set(Box::new(Clauses { options: clauses::options(p)?, ..Clauses::default() })),
        "SET" | "AS" if p.peek_token_ref().token != Token::EOF => {
            AlterObject::Set(Box::new(clauses::clauses(p, kind, text)?))
        }
        _ => return p.expected("what is to change", token),
    })
}

fn execute(p: &mut Parser, kind: ObjectKind) -> Result<Verb, ParserError> {
    let name = parts(p)?;
    if matches!(kind, ObjectKind::Alert | ObjectKind::Campaign) && words(p, &["DRY", "RUN"]) {
        return Ok(Verb::DryRun { name, limit: behind(p, "LIMIT", |p| p.parse_literal_uint())? });
    }
    Ok(Verb::Execute { name, options: behind(p, "WITH", options)?.unwrap_or_default() })
}

fn one_or_all(p: &mut Parser) -> Result<Option<Name>, ParserError> {
    if words(p, &["ALL"]) { Ok(None) } else { parts(p).map(Some) }
}

fn condition(p: &mut Parser, text: &str) -> Result<Option<String>, ParserError> {
    behind(p, "WHERE", |p| expression(p, text))
}

fn window(p: &mut Parser) -> Result<Window, ParserError> {
    match one_of(p, &["FOR", "UNTIL", "CRON"]) {
        Some("FOR") => duration(p).map(Window::For),
        Some("UNTIL") => moment(p).map(Window::Until),
        Some(_) => {
            let expression = string(p)?;
            expect(p, "FOR")?;
            Ok(Window::Cron { expression, length: duration(p)?, zone: zone(p)? })
        }
        None => p.expected("FOR, UNTIL or CRON", p.peek_token()),
    }
}

/// What stands behind a word, if the word follows.
fn behind<T>(
    p: &mut Parser,
    word: &str,
    rule: impl FnOnce(&mut Parser) -> Result<T, ParserError>,
) -> Result<Option<T>, ParserError> {
    words(p, &[word]).then(|| rule(p)).transpose()
}

/// The folded parts of a name.
pub(super) fn parts(p: &mut Parser) -> Result<Name, ParserError> {
    let name = object(p)?;
    Ok(name.0.iter().filter_map(|part| part.as_ident()).map(fold).collect())
}

/// The name for what looks names up.
pub fn object_name(name: &[String]) -> ast::ObjectName {
    ast::ObjectName::from(name.iter().map(|part| ast::Ident::with_quote('"', part)).collect::<Vec<_>>())
}

fn once(seen: bool, p: &Parser) -> Result<(), ParserError> {
    if seen { p.expected("each clause once", p.peek_token()) } else { Ok(()) }
}

/// An expression, as it is written.
pub(super) fn expression(p: &mut Parser, text: &str) -> Result<String, ParserError> {
    as_written(p, text, |p| p.parse_expr().map(drop))
}

/// A query, as it is written.
fn query(p: &mut Parser, text: &str) -> Result<String, ParserError> {
    as_written(p, text, |p| tokens::query(p).map(drop))
}

/// The text that a rule reads.
fn as_written(
    p: &mut Parser,
    text: &str,
    rule: impl FnOnce(&mut Parser) -> Result<(), ParserError>,
) -> Result<String, ParserError> {
    let start = p.peek_token_ref().span.start;
    rule(p)?;
    let next = p.peek_token_ref();
    let end = if next.token == Token::EOF { None } else { Some(next.span.start) };
    Ok(between(text, start, end).trim_end().to_string())
}

/// The text from one place to another, or to its end.
fn between(text: &str, start: Location, end: Option<Location>) -> String {
    let from = char_position(text, start.line, start.column) - 1;
    let length = end.map_or(usize::MAX, |end| (char_position(text, end.line, end.column) - 1).saturating_sub(from));
    text.chars().skip(from).take(length).collect()
}

#[cfg(test)]
mod tests;
