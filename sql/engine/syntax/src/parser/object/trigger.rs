//! The clause that says when an object is due, and the times and durations that other clauses have as well.

use sightline_types::object_kind::Required;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::{Name, once, parts};
use crate::parser::tokens::{name, one_of, peek_word, string, words};

/// When something is due, as it is written.
#[derive(Clone, Debug, PartialEq)]
pub enum TriggerClause {
    Every {
        every: String,
        offset: Option<String>,
        starts: Option<String>,
        ends: Option<String>,
        zone: Option<String>,
    },
    Cron {
        expression: String,
        zone: Option<String>,
    },
    At(String),
    After {
        parents: Vec<Name>,
        on: Required,
    },
    /// ON CHANGE; `every` is an `Every`.
    Change {
        of: Vec<Name>,
        every: Option<Box<TriggerClause>>,
    },
    Manual,
}

/// When it is due, if that is what follows.
pub(super) fn trigger(p: &mut Parser) -> Result<Option<TriggerClause>, ParserError> {
    if words(p, &["ON", "CHANGE"]) {
        let of = if words(p, &["OF"]) { p.parse_comma_separated(parts)? } else { Vec::new() };
        let every = if words(p, &["AND", "EVERY"]) { Some(Box::new(every(p)?)) } else { None };
        return Ok(Some(TriggerClause::Change { of, every }));
    }
    let Some(word) = one_of(p, &["EVERY", "CRON", "AT", "AFTER", "MANUAL"]) else { return Ok(None) };
    Ok(Some(match word {
        "EVERY" => every(p)?,
        "CRON" => TriggerClause::Cron { expression: string(p)?, zone: zone(p)? },
        "AT" => TriggerClause::At(moment(p)?),
        "AFTER" => {
            let parents = p.parse_comma_separated(parts)?;
            let on = OUTCOMES.iter().find(|(word, _)| words(p, &["ON", word]));
            TriggerClause::After { parents, on: on.map_or(Required::Success, |(_, on)| *on) }
        }
        _ => TriggerClause::Manual,
    }))
}

/// What AFTER … ON may wait for.
pub(super) const OUTCOMES: [(&str, Required); 3] =
    [("SUCCESS", Required::Success), ("FAILURE", Required::Failure), ("COMPLETION", Required::Completion)];

fn every(p: &mut Parser) -> Result<TriggerClause, ParserError> {
    let every = duration(p)?;
    let (mut offset, mut starts, mut ends, mut zone) = (None, None, None, None);
    loop {
        let seen = match peek_word(p, 0).as_deref() {
            Some("OFFSET") => {
                p.advance_token();
                offset.replace(duration(p)?).is_some()
            }
            Some("STARTS") => {
                p.advance_token();
                starts.replace(moment(p)?).is_some()
            }
            Some("ENDS") => {
                p.advance_token();
                ends.replace(moment(p)?).is_some()
            }
            Some("TIME") => zone.replace(self::zone(p)?.unwrap_or_default()).is_some(),
            _ => return Ok(TriggerClause::Every { every, offset, starts, ends, zone }),
        };
        once(seen, p)?;
    }
}

/// `'5 minutes'`, `INTERVAL '5 minutes'` or `5 MINUTES`.
pub(super) fn duration(p: &mut Parser) -> Result<String, ParserError> {
    if let Token::Number(number, _) = &p.peek_token_ref().token {
        let number = number.clone();
        p.advance_token();
        return Ok(format!("{number} {}", name(p)?));
    }
    words(p, &["INTERVAL"]);
    string(p)
}

/// A time stamp, perhaps with its type before it.
pub(super) fn moment(p: &mut Parser) -> Result<String, ParserError> {
    one_of(p, &["TIMESTAMPTZ", "TIMESTAMP"]);
    string(p)
}

pub(super) fn zone(p: &mut Parser) -> Result<Option<String>, ParserError> {
    if words(p, &["TIME", "ZONE"]) { Ok(Some(string(p)?)) } else { Ok(None) }
}
