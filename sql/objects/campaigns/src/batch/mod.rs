//! Takes a batch of enrolments through the steps that are due. Each step evaluates its expressions with one query.
//!
//! An enrolment is `active` until its last step makes it `completed`, or it ends early as `exited`, `cancelled` or
//! `converted`. A conversion replaces any other state, and retrying the step whose error ended an enrolment makes it
//! `active` again.
//!
//! Each of its cursors is in one of three states:
//!
//! | `due` | The cursor |
//! |---|---|
//! | in the future | waits for a WAIT, for SEND WINDOW or for the next attempt |
//! | reached | runs in this batch, or stays due if the queue or the budget for RUN is used up |
//! | none | waits for the outcome of its message |
//!
//! Finishing a step removes its cursor, records an action, and adds the cursors of the next steps. All this happens in
//! memory, and the tick stores the result; only the steps in `effects` write to its transaction themselves.
//!
//! An error in one entity's data makes a dead letter of that step. An error that would strike every entity, such as a
//! missing privilege, fails the whole tick, so that it does not use up the audience.

mod effects;
mod outcomes;
pub(crate) mod send;

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

use sightline_context::catalog::rows::Value;
use sightline_context::query::QueryContext;
use sightline_session::session::Session;
use sightline_syntax::parser::object::campaign::{Entry, StepAction};
use sightline_types::error::{Error, Result};
use sightline_types::ids::ObjectId;

use crate::campaign::{Campaign, DURATION_US_MAX, Segment, parse_length};
use crate::flow::{Flow, name_arm};
use crate::query::Row;
use crate::queue::{Message, Room};
use crate::rows::{ACTIVE, Action, CANCELLED, COMPLETED, CONVERTED, Cursor, DONE, ERROR, EXITED, Enrolment};
use crate::scope::{self, Evaluated, KEY, Output, TRAITS, write_condition, write_expression};
use crate::state::State;
use crate::suppression::Suppression;

/// RUN takes a statement per enrolment, so one transaction runs fewer of them than other steps.
const RUNS_MAX: usize = 200;

pub(crate) struct Batch<'a> {
    pub(crate) campaign: &'a Campaign,
    pub(crate) state: &'a State,
    /// The context of the campaign's owner. It is renewed after a step writes, so that later steps see the change.
    pub(crate) ctx: Arc<QueryContext>,
    /// By version.
    pub(crate) flows: BTreeMap<i64, Arc<Flow>>,
    pub(crate) enrolments: Vec<Enrolment>,
    /// The actions that have ended, and the messages to queue.
    pub(crate) actions: Vec<Action>,
    pub(crate) messages: Vec<Message>,
    /// The addresses that the outcomes of this batch suppress.
    pub(crate) bounces: Vec<Suppression>,
    /// In a dry run nothing waits, and messages count as sent.
    pub(crate) is_dry: bool,
    /// How many messages a dry run retains.
    pub(crate) samples_max: usize,
    room: Room,
    runs_left: usize,
    /// The messages of each key that count for CAP, once they are loaded.
    recent_messages: Option<HashMap<String, i64>>,
}

/// An enrolment of the batch, by position, with the values of a step's expressions.
type Candidates = Vec<(usize, Row)>;

impl<'a> Batch<'a> {
    pub(crate) fn new(
        campaign: &'a Campaign,
        state: &'a State,
        ctx: Arc<QueryContext>,
        flows: BTreeMap<i64, Arc<Flow>>,
        enrolments: Vec<Enrolment>,
        room: Room,
    ) -> Batch<'a> {
        let (actions, messages, runs_left) = (Vec::new(), Vec::new(), RUNS_MAX);
        Batch {
            campaign,
            state,
            ctx,
            flows,
            enrolments,
            actions,
            messages,
            bounces: Vec::new(),
            is_dry: false,
            samples_max: 0,
            room,
            runs_left,
            recent_messages: None,
        }
    }

    pub(crate) fn find_flow(&self, enrolment: usize) -> Result<Arc<Flow>> {
        let flow = self.flows.get(&self.enrolments[enrolment].version).cloned();
        flow.ok_or_else(|| Error::internal("the steps of an enrolment are missing"))
    }

    fn is_due(&self, cursor: &Cursor) -> bool {
        cursor.due.is_some_and(|due| self.is_dry || due <= self.ctx.now_us)
    }

    /// Runs all steps that are due. Without a session, those that write are only counted.
    pub(crate) async fn advance(&mut self, mut session: Option<&mut Session>) -> Result<()> {
        assert_eq!(session.is_none(), self.is_dry, "exactly a dry run skips the steps that write");
        Box::pin(self.screen_enrolments()).await?;
        for (version, flow) in self.flows.clone() {
            // Every edge leads to a later node, so one pass reaches all that becomes due on the way.
            for (position, node) in flow.nodes.iter().enumerate() {
                let is_here = |e: &Enrolment| e.cursors.iter().any(|c| c.step == node.step.name && self.is_due(c));
                let here = self.enrolments.iter().enumerate().filter(|(_, e)| e.version == version && is_here(e));
                let here = here.map(|(n, _)| n).collect::<Vec<_>>();
                if !here.is_empty() {
                    self.ctx.limits.check()?;
                    Box::pin(self.run_step(session.as_deref_mut(), &flow, position, here)).await?;
                }
            }
        }
        Ok(())
    }

    /// Ends the enrolments with a due step that must not go on.
    async fn screen_enrolments(&mut self) -> Result<()> {
        let (campaign, clauses) = (self.campaign, &self.campaign.clauses);
        let mut checks = Vec::new();
        if let Some(goal) = &clauses.goal {
            checks.push((write_condition(&goal.condition)?, CONVERTED, CONVERTED));
        }
        if campaign.object.says("on_exit", "cancel") && !self.is_dry {
            let test = if campaign.entry == Entry::Exit { "IS NOT NULL" } else { "IS NULL" };
            checks.push((Output::Value(format!("{TRAITS} {test}")), CANCELLED, "segment"));
        }
        for reference in clauses.exclude.iter().flatten() {
            let segment = Segment::load(&self.ctx.snapshot.catalog, reference)?;
            let (name, key) = (&segment.name, segment.quote_key());
            let is_member = format!("EXISTS (SELECT FROM {name} AS s WHERE s.{key} = {KEY})");
            checks.push((Output::Lookup(is_member), EXITED, "excluded"));
        }
        if let Some(condition) = &clauses.exit_when {
            checks.push((write_condition(condition)?, EXITED, "exit_when"));
        }
        let due = (0..self.enrolments.len()).filter(|n| self.enrolments[*n].cursors.iter().any(|c| self.is_due(c)));
        let outputs = checks.iter().map(|(sql, ..)| sql.clone()).collect::<Vec<_>>();
        for (n, row) in self.evaluate(due.collect(), None, &outputs).await? {
            let is_goal_open = self.enrolments[n].goal_until.is_some_and(|until| until > self.ctx.now_us);
            // The first check that holds decides, so a met goal takes precedence over the reasons to exit.
            let mut failed = checks.iter().zip(row).filter(|(_, value)| value.bool() == Some(true));
            if let Some(((_, state, reason), _)) = failed.find(|((_, state, _), _)| *state != CONVERTED || is_goal_open)
            {
                self.end_enrolment(n, state, reason)?;
            }
        }
        Ok(())
    }

    /// Evaluates expressions, and returns the enrolments that have values. The others end.
    async fn evaluate(&mut self, wanted: Vec<usize>, step: Option<&str>, outputs: &[Output]) -> Result<Candidates> {
        let enrolments = wanted.iter().map(|n| &self.enrolments[*n]).collect::<Vec<_>>();
        let results = Box::pin(scope::evaluate(&self.ctx, self.campaign, &enrolments, outputs)).await?;
        let mut candidates = Vec::new();
        for (n, result) in wanted.into_iter().zip(results) {
            match result {
                Evaluated::Values(row) => candidates.push((n, row)),
                Evaluated::Missing => self.end_enrolment(n, EXITED, "deleted")?,
                Evaluated::Failed(error) => self.fail_enrolment(n, step, &error)?,
            }
        }
        Ok(candidates)
    }

    async fn run_step(
        &mut self,
        session: Option<&mut Session>,
        flow: &Flow,
        at: usize,
        mut here: Vec<usize>,
    ) -> Result<()> {
        let (node, name) = (&flow.nodes[at], flow.nodes[at].step.name.as_str());
        if let Some(condition) = &node.step.when {
            // WHEN is checked on arrival only. A wait that has begun is not skipped if the condition turns false.
            let mut new = Vec::new();
            for n in std::mem::take(&mut here) {
                if self.find_cursor(n, name)?.has_started { here.push(n) } else { new.push(n) }
            }
            for (n, row) in self.evaluate(new, Some(name), &[write_condition(condition)?]).await? {
                match row[0] {
                    Value::Bool(true) => here.push(n),
                    _ => self.finish_step(n, name, Action::skipped("condition"), &[])?,
                }
            }
        }
        match &node.step.action {
            StepAction::Send { .. } => Box::pin(self.send_messages(&node.step, here)).await?,
            StepAction::Run(text) => Box::pin(self.run_statements(session, name, text, here)).await?,
            StepAction::AddTo(segment) | StepAction::RemoveFrom(segment) => {
                let adds = matches!(node.step.action, StepAction::AddTo(_));
                Box::pin(self.change_segment(session, name, segment, adds, here)).await?;
            }
            StepAction::Wait(length) => {
                let length = parse_length(length)?;
                for n in here {
                    let end = self.find_cursor(n, name)?.since + length;
                    self.wait_until(n, name, end, end)?;
                }
            }
            StepAction::WaitUntil { until, limit } => {
                let limit = limit.as_deref().map(parse_length).transpose()?;
                let next_check = self.ctx.now_us + self.campaign.check_interval_us(Some(&node.step))?;
                for (n, row) in self.evaluate(here, Some(name), &[Output::Value(write_expression(until)?)]).await? {
                    let Cursor { since, due, .. } = *self.find_cursor(n, name)?;
                    // UNTIL takes a condition or a time. While the one is not true or the other is NULL, it is polled.
                    let (end, check) = match row[0] {
                        Value::Bool(true) => (due.unwrap_or(since), next_check),
                        Value::Int(time) => (time.max(since), time.min(since + DURATION_US_MAX)),
                        _ => (i64::MAX, next_check),
                    };
                    let end = limit.map_or(end, |limit| end.min(since + limit));
                    self.wait_until(n, name, end, check.min(end))?;
                }
            }
            StepAction::If(condition) => {
                for (n, row) in self.evaluate(here, Some(name), &[write_condition(condition)?]).await? {
                    self.take_branch(n, flow, at, usize::from(row[0] != Value::Bool(true)))?;
                }
            }
            StepAction::Split(_) => {
                for n in here {
                    // The branch was chosen at enrolment, and is stored with it.
                    let is_assigned = |branch: &usize| self.enrolments[n].splits.contains(&name_arm(name, *branch));
                    self.take_branch(n, flow, at, (0..node.branches.len()).find(is_assigned).unwrap_or_default())?;
                }
            }
            StepAction::Parallel => {
                let firsts = node.branches.iter().flatten().copied().collect::<Vec<_>>();
                here.into_iter().try_for_each(|n| self.finish_step(n, name, Action::new(DONE), &firsts))?;
            }
            StepAction::Exit => {
                for n in here {
                    self.record_action(n, name, Action::new(DONE))?;
                    self.end_enrolment(n, EXITED, "exit")?;
                }
            }
        }
        Ok(())
    }

    fn find_cursor(&mut self, n: usize, step: &str) -> Result<&mut Cursor> {
        let cursor = self.enrolments[n].cursors.iter_mut().find(|cursor| cursor.step == step);
        cursor.ok_or_else(|| Error::internal(format!("an enrolment is not at step \"{step}\"")))
    }

    /// Finishes a step if `end` has come, and otherwise lets it be due again at `check`.
    fn wait_until(&mut self, n: usize, step: &str, end: i64, check: i64) -> Result<()> {
        let is_over = self.is_dry || end <= self.ctx.now_us;
        let cursor = self.find_cursor(n, step)?;
        // A finished wait leaves its end in `due`, from which `finish_step` dates the next step after a restore.
        (cursor.has_started, cursor.due) = (true, Some(if is_over { end } else { check }));
        if is_over { self.finish_step(n, step, Action::new(DONE), &[]) } else { Ok(()) }
    }

    fn take_branch(&mut self, n: usize, flow: &Flow, at: usize, branch: usize) -> Result<()> {
        let node = &flow.nodes[at];
        let action = Action { branch: Some(node.name_branch(branch)), ..Action::new(DONE) };
        self.finish_step(n, &node.step.name, action, node.branches[branch].as_slice())
    }

    /// Removes the cursor at a step, and records what became of it.
    fn record_action(&mut self, n: usize, step: &str, action: Action) -> Result<Cursor> {
        let (cursor, flow) = (self.find_cursor(n, step)?.clone(), self.find_flow(n)?);
        let enrolment = &mut self.enrolments[n];
        enrolment.cursors.retain(|cursor| cursor.step != step);
        let channel = match &flow.nodes[flow.find(step)?].step.action {
            StepAction::Send { channel, .. } => self.ctx.snapshot.catalog.object(ObjectId(channel.oid)),
            _ => None,
        };
        self.actions.push(Action {
            id: self.state.compute_action_id(enrolment, step),
            key: enrolment.key.clone(),
            number: enrolment.number,
            step: step.to_string(),
            channel: channel.map(|def| def.name.clone()),
            attempts: cursor.attempts,
            due_at: cursor.since,
            ended_at: Some(self.ctx.now_us),
            ..action
        });
        Ok(cursor)
    }

    /// Whether the original of a restored campaign may have run this step.
    fn precedes_restore(&self, cursor: &Cursor) -> bool {
        self.state.restored_at.is_some_and(|restored_at| cursor.due.unwrap_or(cursor.since) <= restored_at)
    }

    /// Records an action, and goes on to the nodes `inner`, or without any to the next step.
    fn finish_step(&mut self, n: usize, step: &str, action: Action, inner: &[usize]) -> Result<()> {
        let (cursor, flow) = (self.record_action(n, step, action)?, self.find_flow(n)?);
        // After a restore, the next step is dated as the original would have reached it. So later messages that the
        // original may have sent also count as due before the restore.
        let since = if self.precedes_restore(&cursor) { cursor.due.unwrap_or(cursor.since) } else { self.ctx.now_us };
        let enrolment = &mut self.enrolments[n];
        // The enrolment already went past a retried step when that step first failed.
        if cursor.is_retry || enrolment.state != ACTIVE {
            return Ok(());
        }
        // These are the other branches of a PARALLEL. Only the last one to finish goes on.
        let others = enrolment.cursors.iter().filter(|other| !other.is_retry).map(|other| flow.find(&other.step));
        let others = others.collect::<Result<Vec<_>>>()?;
        let successor = flow.find_successor(flow.find(step)?, &others);
        let next = if inner.is_empty() { successor.as_slice() } else { inner };
        enrolment.cursors.extend(next.iter().map(|node| Cursor::new(&flow.nodes[*node].step.name, since)));
        if next.is_empty() && others.is_empty() {
            (enrolment.state, enrolment.ended_at) = (COMPLETED.to_string(), Some(self.ctx.now_us));
        }
        Ok(())
    }

    /// Skips the steps at which an enrolment waits. A message that is on its way keeps its cursor, for its outcome.
    fn end_enrolment(&mut self, n: usize, state: &str, reason: &'static str) -> Result<()> {
        for cursor in self.enrolments[n].cursors.clone().iter().filter(|cursor| cursor.due.is_some()) {
            self.record_action(n, &cursor.step, Action::skipped(reason))?;
        }
        let enrolment = &mut self.enrolments[n];
        if enrolment.state == ACTIVE || state == CONVERTED {
            (enrolment.state, enrolment.ended_at) = (state.to_string(), Some(self.ctx.now_us));
            enrolment.exit_reason = (state != CONVERTED).then(|| reason.to_string());
        }
        Ok(())
    }

    /// Makes a dead letter of a step whose expression has failed. Without its value the enrolment cannot go on.
    fn fail_enrolment(&mut self, n: usize, step: Option<&str>, error: &Error) -> Result<()> {
        let is_failed = |cursor: &&Cursor| self.is_due(cursor) && step.is_none_or(|step| cursor.step == step);
        let Some(cursor) = self.enrolments[n].cursors.iter().find(is_failed).cloned() else { return Ok(()) };
        // This reason marks the dead letter whose retry resumes the enrolment.
        let skip_reason = (!cursor.is_retry).then_some(ERROR);
        self.record_action(n, &cursor.step, Action { skip_reason, ..Action::failed(error) })?;
        if cursor.is_retry && step.is_some() { Ok(()) } else { self.end_enrolment(n, EXITED, ERROR) }
    }

    /// Ends the enrolments with these keys and numbers as converted.
    pub(crate) fn convert_enrolments(&mut self, converted: &HashSet<(String, i64)>) -> Result<()> {
        for n in 0..self.enrolments.len() {
            if converted.contains(&(self.enrolments[n].key.clone(), self.enrolments[n].number)) {
                self.end_enrolment(n, CONVERTED, CONVERTED)?;
            }
        }
        Ok(())
    }
}
