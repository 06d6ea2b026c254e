//! The clauses that only deliveries have: `OF { DASHBOARD | REPORT | ALERT } name VIA channel [TO 'address']`.

use sightline_types::object_kind::ObjectKind;
use sqlparser::parser::{Parser, ParserError};

use super::clauses::{phrase, reference, set};
use super::{Reference, literal, written};
use crate::parser::tokens::string;

const TARGETS: [ObjectKind; 3] = [ObjectKind::Dashboard, ObjectKind::Report, ObjectKind::Alert];

/// What is delivered, by which channel, and to whom.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct DeliveryClauses {
    pub target: Option<(ObjectKind, Reference)>,
    pub channel: Option<Reference>,
    pub to: Option<String>,
}

impl DeliveryClauses {
    pub(super) fn merge(self, new: DeliveryClauses) -> DeliveryClauses {
        DeliveryClauses {
            target: new.target.or(self.target),
            channel: new.channel.or(self.channel),
            to: new.to.or(self.to),
        }
    }

    pub(super) fn list_references(&mut self) -> impl Iterator<Item = (ObjectKind, &mut Reference)> {
        let channel = self.channel.as_mut().map(|channel| (ObjectKind::Channel, channel));
        self.target.as_mut().map(|(kind, target)| (*kind, target)).into_iter().chain(channel)
    }

    pub(super) fn write_clauses(&self) -> impl Iterator<Item = String> {
        let write_target = |(kind, target): &(ObjectKind, Reference)| {
            format!("OF {} {}", kind.noun().to_uppercase(), written(&target.name))
        };
        let channel = self.channel.as_ref().map(|channel| format!("VIA {}", written(&channel.name)));
        let to = self.to.as_deref().map(|address| format!("TO {}", literal(address)));
        [self.target.as_ref().map(write_target), channel, to].into_iter().flatten()
    }
}

/// Reads a clause if one follows, and returns whether it had been given before.
pub(super) fn parse_clause(p: &mut Parser, clauses: &mut DeliveryClauses) -> Result<Option<bool>, ParserError> {
    Ok(Some(if phrase(p, "OF") {
        let Some(kind) = TARGETS.into_iter().find(|kind| phrase(p, &kind.noun().to_uppercase())) else {
            return p.expected("DASHBOARD, REPORT or ALERT", p.peek_token());
        };
        set(&mut clauses.target, (kind, reference(p)?))
    } else if phrase(p, "VIA") {
        set(&mut clauses.channel, reference(p)?)
    } else if phrase(p, "TO") {
        set(&mut clauses.to, string(p)?)
    } else {
        return Ok(None);
    }))
}
