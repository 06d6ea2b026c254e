//! The clauses of pipelines, subscriptions, sinks and expectations.

use sightline_types::object_kind::ObjectKind;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::clauses::{list, phrase, reference, set};
use super::{Name, Reference, expression, parts, written};
use crate::parser::tokens::{expect, name, one_of};

/// Where rows come from and go to, and what happens to bad ones.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct DataClauses {
    /// INTO of a pipeline, FROM of a sink, ON of an expectation.
    pub table: Option<Reference>,
    /// The columns after INTO or FROM.
    pub columns: Option<Vec<String>>,
    pub on_conflict: Option<OnConflict>,
    /// ON ERROR, or ON VIOLATION of an expectation.
    pub on_bad_row: Option<BadRowAction>,
    /// The condition of CHECK, without its parentheses.
    pub check: Option<String>,
    pub server: Option<String>,
    pub publications: Option<Vec<String>>,
    /// The remote tables of a subscription.
    pub tables: Option<Vec<Name>>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct OnConflict {
    /// Empty if no columns are given.
    pub key: Vec<String>,
    /// DO UPDATE, as opposed to DO NOTHING.
    pub updates: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub enum BadRowAction {
    Warn,
    Fail,
    DeadLetter(Reference),
}

impl DataClauses {
    pub fn find_dead_letter_table(&self) -> Option<&Reference> {
        match &self.on_bad_row {
            Some(BadRowAction::DeadLetter(table)) => Some(table),
            _ => None,
        }
    }

    /// Replaces each clause that `new` has.
    pub(super) fn merge(self, new: DataClauses) -> DataClauses {
        DataClauses {
            columns: if new.table.is_some() { new.columns } else { self.columns },
            table: new.table.or(self.table),
            on_conflict: new.on_conflict.or(self.on_conflict),
            on_bad_row: new.on_bad_row.or(self.on_bad_row),
            check: new.check.or(self.check),
            server: new.server.or(self.server),
            publications: new.publications.or(self.publications),
            tables: new.tables.or(self.tables),
        }
    }

    /// The local tables that the clauses name.
    pub(super) fn list_references(&mut self) -> impl Iterator<Item = &mut Reference> {
        let dead_letters = match &mut self.on_bad_row {
            Some(BadRowAction::DeadLetter(table)) => Some(table),
            _ => None,
        };
        self.table.iter_mut().chain(dead_letters)
    }

    /// Returns the text of each clause.
    pub(super) fn write_clauses(&self, kind: ObjectKind) -> Vec<String> {
        let write_list = |names: &[String]| Vec::from_iter(names.chunks(1).map(written)).join(", ");
        let write_columns =
            |names: &[String]| if names.is_empty() { String::new() } else { format!(" ({})", write_list(names)) };
        let is_expectation = kind == ObjectKind::Expectation;
        let word = if kind == ObjectKind::Sink { "FROM" } else { "INTO" };
        let table = self.table.as_ref().map(|table| match written(&table.name) {
            // Without quotes these names would begin another clause.
            name if is_expectation && ["change", "violation"].contains(&name.as_str()) => format!("ON \"{name}\""),
            name if is_expectation => format!("ON {name}"),
            name => format!("{word} {name}{}", write_columns(self.columns.as_deref().unwrap_or_default())),
        });
        let on_conflict = self.on_conflict.as_ref().map(|clause| {
            format!(
                "ON CONFLICT{} DO {}",
                write_columns(&clause.key),
                if clause.updates { "UPDATE" } else { "NOTHING" }
            )
        });
        let event = if is_expectation { "VIOLATION" } else { "ERROR" };
        let on_bad_row = self.on_bad_row.as_ref().map(|action| match action {
            BadRowAction::Warn => format!("ON {event} WARN"),
            BadRowAction::Fail => format!("ON {event} FAIL"),
            BadRowAction::DeadLetter(table) => format!("ON {event} DEAD LETTER INTO {}", written(&table.name)),
        });
        let check =
            self.check.as_ref().map(|text| format!("CHECK ({text}{})", if text.contains("--") { "\n" } else { "" }));
        let server = self.server.as_ref().map(|server| format!("SERVER {}", written(std::slice::from_ref(server))));
        let publications = self.publications.as_ref().map(|names| format!("PUBLICATION {}", write_list(names)));
        let write_tables = |names: &Vec<Name>| Vec::from_iter(names.iter().map(|name| written(name))).join(", ");
        let tables = self.tables.as_ref().map(|names| format!("TABLES ({})", write_tables(names)));
        [table, on_conflict, check, server, publications, tables, on_bad_row].into_iter().flatten().collect()
    }
}

/// Parses a clause if one follows, and returns whether it is repeated.
pub(super) fn parse_clause(
    p: &mut Parser,
    kind: ObjectKind,
    text: &str,
    data: &mut DataClauses,
) -> Result<Option<bool>, ParserError> {
    use sightline_types::object_kind::ObjectKind::{Expectation, Pipeline, Sink, Subscription};
    Ok(Some(match kind {
        Pipeline | Sink if phrase(p, if kind == Sink { "FROM" } else { "INTO" }) => {
            let is_repeated = set(&mut data.table, reference(p)?);
            data.columns = parse_columns(p)?;
            is_repeated
        }
        Pipeline if phrase(p, "ON CONFLICT") => {
            let key = parse_columns(p)?.unwrap_or_default();
            expect(p, "DO")?;
            let Some(action) = one_of(p, &["UPDATE", "NOTHING"]) else {
                return p.expected("UPDATE or NOTHING", p.peek_token());
            };
            set(&mut data.on_conflict, OnConflict { key, updates: action == "UPDATE" })
        }
        Pipeline | Subscription if phrase(p, "ON ERROR") => set(&mut data.on_bad_row, parse_action(p, kind)?),
        Subscription | Sink if phrase(p, "SERVER") => set(&mut data.server, name(p)?),
        Subscription if phrase(p, "PUBLICATION") => set(&mut data.publications, p.parse_comma_separated(name)?),
        Subscription if phrase(p, "TABLES") => set(&mut data.tables, list(p, parts)?),
        Expectation if phrase(p, "ON VIOLATION") => set(&mut data.on_bad_row, parse_action(p, kind)?),
        Expectation if phrase(p, "ON") => set(&mut data.table, reference(p)?),
        Expectation if phrase(p, "CHECK") => {
            p.expect_token(&Token::LParen)?;
            let condition = expression(p, text)?;
            p.expect_token(&Token::RParen)?;
            set(&mut data.check, condition)
        }
        _ => return Ok(None),
    }))
}

fn parse_columns(p: &mut Parser) -> Result<Option<Vec<String>>, ParserError> {
    (p.peek_token_ref().token == Token::LParen).then(|| list(p, name)).transpose()
}

fn parse_action(p: &mut Parser, kind: ObjectKind) -> Result<BadRowAction, ParserError> {
    let is_expectation = kind == ObjectKind::Expectation;
    if phrase(p, "DEAD LETTER INTO") {
        reference(p).map(BadRowAction::DeadLetter)
    } else if phrase(p, "FAIL") || !is_expectation && phrase(p, "PAUSE") {
        Ok(BadRowAction::Fail)
    } else if is_expectation && phrase(p, "WARN") {
        Ok(BadRowAction::Warn)
    } else {
        let choices = if is_expectation { "WARN, FAIL or DEAD LETTER INTO" } else { "FAIL or DEAD LETTER INTO" };
        p.expected(choices, p.peek_token())
    }
}
