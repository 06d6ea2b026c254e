//! The clauses and steps of a campaign: how they are parsed, and how they are printed.

use std::fmt::{self, Display, Formatter};

use sightline_types::keywords::quote_ident;
use sightline_types::object_kind::ObjectKind;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;

use super::clauses::options;
use super::trigger::{duration, zone};
use super::{Command, OptionValue, Reference, behind, expression, literal, parts, written};
use crate::parser::tokens::{expect, name, one_of, string, words};

/// How deep steps may be nested.
const DEPTH_MAX: usize = 8;

/// Expressions and durations are texts as they were written.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct CampaignClauses {
    pub entry: Option<(Entry, Reference)>,
    pub reentry: Option<Reentry>,
    pub exclude: Option<Vec<Reference>>,
    pub exit_when: Option<String>,
    pub rate_limit: Option<Rate>,
    pub cap: Option<Rate>,
    pub window: Option<SendWindow>,
    pub goal: Option<Goal>,
    pub steps: Option<Vec<Step>>,
}

/// Which entities of its segment a campaign enrols.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Entry {
    Enter,
    Exit,
    /// FOR SEGMENT: all members, whenever the trigger is due.
    Members,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Reentry {
    Never,
    Always,
    After(String),
}

/// `count PER duration`.
#[derive(Clone, Debug, PartialEq)]
pub struct Rate {
    pub count: u64,
    pub per: String,
}

#[derive(Clone, Debug, PartialEq)]
pub struct SendWindow {
    pub from: String,
    pub to: String,
    pub zone: Option<String>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Goal {
    pub condition: String,
    pub within: Option<String>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Step {
    pub name: String,
    pub action: StepAction,
    pub when: Option<String>,
    pub options: Vec<(String, OptionValue)>,
    /// Of IF (THEN and ELSE), SPLIT and PARALLEL.
    pub branches: Vec<Vec<Step>>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum StepAction {
    Send {
        template: Reference,
        channel: Reference,
        to: Option<String>,
    },
    Wait(String),
    WaitUntil {
        until: String,
        limit: Option<String>,
    },
    Run(String),
    AddTo(Reference),
    RemoveFrom(Reference),
    If(String),
    /// The percentage of each branch.
    Split(Vec<String>),
    Parallel,
    Exit,
}

type References<'a> = Vec<(ObjectKind, &'a mut Reference)>;

impl CampaignClauses {
    /// Replaces the clauses that `new` has.
    pub(super) fn merge(self, new: CampaignClauses) -> CampaignClauses {
        CampaignClauses {
            entry: new.entry.or(self.entry),
            reentry: new.reentry.or(self.reentry),
            exclude: new.exclude.or(self.exclude),
            exit_when: new.exit_when.or(self.exit_when),
            rate_limit: new.rate_limit.or(self.rate_limit),
            cap: new.cap.or(self.cap),
            window: new.window.or(self.window),
            goal: new.goal.or(self.goal),
            steps: new.steps.or(self.steps),
        }
    }

    /// The objects that they name. The order is stored, and must not change.
    pub(super) fn list_references(&mut self) -> References<'_> {
        let segments = self.entry.iter_mut().map(|(_, segment)| segment).chain(self.exclude.iter_mut().flatten());
        let mut all = segments.map(|segment| (ObjectKind::Segment, segment)).collect();
        self.steps.iter_mut().flatten().for_each(|step| step.add_references(&mut all));
        all
    }

    /// ON SEGMENT or FOR SEGMENT, which precedes the trigger.
    pub(super) fn write_entry(&self) -> Option<String> {
        self.entry.as_ref().map(|(entry, segment)| match entry {
            Entry::Enter => format!("ON SEGMENT {} ENTER", written(&segment.name)),
            Entry::Exit => format!("ON SEGMENT {} EXIT", written(&segment.name)),
            Entry::Members => format!("FOR SEGMENT {}", written(&segment.name)),
        })
    }

    /// The clauses between the trigger and WITH.
    pub(super) fn write_rules(&self) -> impl Iterator<Item = String> {
        let rate = |word: &str, rate: &Rate| format!("{word} {} PER {}", rate.count, literal(&rate.per));
        let names = |all: &[Reference]| all.iter().map(|one| written(&one.name)).collect::<Vec<_>>().join(", ");
        let lines = [
            self.reentry.as_ref().map(|reentry| match reentry {
                Reentry::Never => "REENTRY NEVER".to_string(),
                Reentry::Always => "REENTRY ALWAYS".to_string(),
                Reentry::After(length) => format!("REENTRY AFTER {}", literal(length)),
            }),
            self.exclude.as_ref().map(|all| format!("EXCLUDE SEGMENT {}", names(all))),
            self.exit_when.as_ref().map(|condition| format!("EXIT WHEN {condition}")),
            self.rate_limit.as_ref().map(|limit| rate("RATE LIMIT", limit)),
            self.cap.as_ref().map(|cap| rate("CAP", cap)),
            self.window.as_ref().map(|SendWindow { from, to, zone }| {
                format!("SEND WINDOW {} TO {}{}", literal(from), literal(to), write_literal(" TIME ZONE ", zone))
            }),
            self.goal.as_ref().map(|Goal { condition, within }| {
                format!("GOAL {}{}", end_comment(condition), write_literal(" WITHIN ", within))
            }),
        ];
        lines.into_iter().flatten()
    }

    pub(super) fn write_steps(&self) -> Option<String> {
        self.steps.as_ref().map(|steps| format!("DO {}", write_list(steps, 1)))
    }
}

impl Step {
    fn add_references<'a>(&'a mut self, all: &mut References<'a>) {
        match &mut self.action {
            StepAction::Send { template, channel, .. } => {
                all.extend([(ObjectKind::Template, template), (ObjectKind::Channel, channel)]);
            }
            StepAction::AddTo(segment) | StepAction::RemoveFrom(segment) => all.push((ObjectKind::Segment, segment)),
            _ => {}
        }
        self.branches.iter_mut().flatten().for_each(|step| step.add_references(all));
    }

    /// What follows its name, without the branches.
    pub fn write_summary(&self) -> String {
        format!("{}{}", self.action, self.write_tail())
    }

    fn write_tail(&self) -> String {
        let when = self.when.iter().map(|condition| format!(" WHEN {}", end_comment(condition)));
        let options = self.options.iter().map(|(key, value)| format!("{} = {value}", quote_ident(key)));
        let options = options.reduce(|all, one| format!("{all}, {one}")).map(|all| format!(" WITH ({all})"));
        when.chain(options).collect()
    }

    fn write(&self, depth: usize) -> String {
        let lists = self.branches.iter().map(|steps| write_list(steps, depth + 1)).collect::<Vec<_>>();
        let action = match (&self.action, lists.as_slice()) {
            (StepAction::If(_), [then, _]) if self.branches[1].is_empty() => format!("{} THEN {then}", self.action),
            (StepAction::If(_), [then, otherwise]) => format!("{} THEN {then} ELSE {otherwise}", self.action),
            (StepAction::Split(shares), _) => {
                let arms = shares.iter().zip(&lists).map(|(share, list)| format!("{share} {list}"));
                format!("SPLIT ({})", arms.collect::<Vec<_>>().join(", "))
            }
            (StepAction::Parallel, _) => format!("PARALLEL ({})", lists.join(", ")),
            (action, _) => action.to_string(),
        };
        format!("STEP {} {action}{}", quote_ident(&self.name), self.write_tail())
    }
}

impl Display for StepAction {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            StepAction::Send { template, channel, to } => {
                write!(f, "SEND TEMPLATE {} VIA {}", written(&template.name), written(&channel.name))?;
                to.iter().try_for_each(|to| write!(f, " TO {}", end_comment(to)))
            }
            StepAction::Wait(length) => write!(f, "WAIT {}", literal(length)),
            StepAction::WaitUntil { until, limit } => {
                write!(f, "WAIT UNTIL {}{}", end_comment(until), write_literal(" FOR ", limit))
            }
            StepAction::Run(text) => {
                let quoted = Command { text: text.clone(), script: true }.to_string();
                write!(f, "RUN{}", quoted.trim_start_matches("DO"))
            }
            StepAction::AddTo(segment) => write!(f, "ADD TO SEGMENT {}", written(&segment.name)),
            StepAction::RemoveFrom(segment) => write!(f, "REMOVE FROM SEGMENT {}", written(&segment.name)),
            StepAction::If(condition) => write!(f, "IF {}", end_comment(condition)),
            StepAction::Split(shares) => write!(f, "SPLIT ({})", shares.join(", ")),
            StepAction::Parallel => f.write_str("PARALLEL"),
            StepAction::Exit => f.write_str("EXIT"),
        }
    }
}

fn write_list(steps: &[Step], depth: usize) -> String {
    let lines = steps.iter().map(|step| format!("\n{}{}", "  ".repeat(depth), step.write(depth)));
    format!("({})", lines.collect::<Vec<_>>().join(","))
}

fn write_literal(words: &str, value: &Option<String>) -> String {
    value.as_ref().map(|value| format!("{words}{}", literal(value))).unwrap_or_default()
}

/// An expression may end in a comment, which would swallow the rest of its line.
fn end_comment(expression: &str) -> String {
    if expression.contains("--") { format!("{expression}\n") } else { expression.to_string() }
}

/// Parses one clause if it follows. Returns whether it is a repetition.
pub(super) fn parse_clause(p: &mut Parser, text: &str, c: &mut CampaignClauses) -> Result<Option<bool>, ParserError> {
    let is_repeated = if words(p, &["ON", "SEGMENT"]) {
        let segment = parse_reference(p)?;
        let entry = match one_of(p, &["ENTER", "EXIT"]) {
            Some("ENTER") => Entry::Enter,
            Some(_) => Entry::Exit,
            None => return p.expected("ENTER or EXIT", p.peek_token()),
        };
        c.entry.replace((entry, segment)).is_some()
    } else if words(p, &["FOR", "SEGMENT"]) {
        c.entry.replace((Entry::Members, parse_reference(p)?)).is_some()
    } else if words(p, &["REENTRY"]) {
        let reentry = match one_of(p, &["NEVER", "ALWAYS", "AFTER"]) {
            Some("NEVER") => Reentry::Never,
            Some("ALWAYS") => Reentry::Always,
            Some(_) => Reentry::After(duration(p)?),
            None => return p.expected("NEVER, ALWAYS or AFTER", p.peek_token()),
        };
        c.reentry.replace(reentry).is_some()
    } else if words(p, &["EXCLUDE", "SEGMENT"]) {
        c.exclude.replace(p.parse_comma_separated(parse_reference)?).is_some()
    } else if words(p, &["EXIT", "WHEN"]) {
        c.exit_when.replace(expression(p, text)?).is_some()
    } else if words(p, &["RATE", "LIMIT"]) {
        c.rate_limit.replace(parse_rate(p)?).is_some()
    } else if words(p, &["CAP"]) {
        c.cap.replace(parse_rate(p)?).is_some()
    } else if words(p, &["SEND", "WINDOW"]) {
        let from = string(p)?;
        expect(p, "TO")?;
        c.window.replace(SendWindow { from, to: string(p)?, zone: zone(p)? }).is_some()
    } else if words(p, &["GOAL"]) {
        c.goal.replace(Goal { condition: expression(p, text)?, within: behind(p, "WITHIN", duration)? }).is_some()
    } else if words(p, &["DO"]) {
        c.steps.replace(parse_steps(p, text, 1)?).is_some()
    } else {
        return Ok(None);
    };
    Ok(Some(is_repeated))
}

fn parse_reference(p: &mut Parser) -> Result<Reference, ParserError> {
    Ok(Reference { name: parts(p)?, oid: 0 })
}

fn parse_rate(p: &mut Parser) -> Result<Rate, ParserError> {
    let count = p.parse_literal_uint()?;
    expect(p, "PER")?;
    Ok(Rate { count, per: duration(p)? })
}

fn parse_list<T>(
    p: &mut Parser,
    mut parse_item: impl FnMut(&mut Parser) -> Result<T, ParserError>,
) -> Result<Vec<T>, ParserError> {
    p.expect_token(&Token::LParen)?;
    let mut items = vec![parse_item(p)?];
    while p.consume_token(&Token::Comma) {
        items.push(parse_item(p)?);
    }
    p.expect_token(&Token::RParen)?;
    Ok(items)
}

fn parse_steps(p: &mut Parser, text: &str, depth: usize) -> Result<Vec<Step>, ParserError> {
    if depth > DEPTH_MAX {
        return Err(ParserError::RecursionLimitExceeded);
    }
    if depth > 1 && p.consume_tokens(&[Token::LParen, Token::RParen]) {
        return Ok(Vec::new());
    }
    parse_list(p, |p| parse_step(p, text, depth))
}

fn parse_step(p: &mut Parser, text: &str, depth: usize) -> Result<Step, ParserError> {
    expect(p, "STEP")?;
    let (name, mut branches) = (name(p)?, Vec::new());
    let parse_branch = |p: &mut Parser| parse_steps(p, text, depth + 1);
    let action = if words(p, &["SEND", "TEMPLATE"]) {
        let template = parse_reference(p)?;
        expect(p, "VIA")?;
        StepAction::Send { template, channel: parse_reference(p)?, to: behind(p, "TO", |p| expression(p, text))? }
    } else if words(p, &["WAIT", "UNTIL"]) {
        StepAction::WaitUntil { until: expression(p, text)?, limit: behind(p, "FOR", duration)? }
    } else if words(p, &["WAIT"]) {
        StepAction::Wait(duration(p)?)
    } else if words(p, &["RUN"]) {
        StepAction::Run(string(p)?)
    } else if words(p, &["ADD", "TO", "SEGMENT"]) {
        StepAction::AddTo(parse_reference(p)?)
    } else if words(p, &["REMOVE", "FROM", "SEGMENT"]) {
        StepAction::RemoveFrom(parse_reference(p)?)
    } else if words(p, &["IF"]) {
        let condition = expression(p, text)?;
        expect(p, "THEN")?;
        branches = vec![parse_branch(p)?, behind(p, "ELSE", parse_branch)?.unwrap_or_default()];
        StepAction::If(condition)
    } else if words(p, &["SPLIT"]) {
        let shares;
        (shares, branches) = parse_list(p, |p| Ok((parse_share(p)?, parse_branch(p)?)))?.into_iter().unzip();
        StepAction::Split(shares)
    } else if words(p, &["PARALLEL"]) {
        branches = parse_list(p, parse_branch)?;
        StepAction::Parallel
    } else if words(p, &["EXIT"]) {
        StepAction::Exit
    } else {
        return p.expected("the action of a step", p.peek_token());
    };
    let when = behind(p, "WHEN", |p| expression(p, text))?;
    Ok(Step { name, action, when, options: behind(p, "WITH", options)?.unwrap_or_default(), branches })
}

fn parse_share(p: &mut Parser) -> Result<String, ParserError> {
    let token = p.next_token();
    match &token.token {
        Token::Number(number, _) => Ok(number.clone()),
        _ => p.expected("a percentage", token),
    }
}
