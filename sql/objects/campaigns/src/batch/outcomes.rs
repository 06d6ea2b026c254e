//! Applies what has happened to enrolments since the last tick: outcomes of messages, retries, and a restore.
//!
//! | Outcome | The step |
//! |---|---|
//! | returned without an attempt, or by a channel that is held | is due again, and no attempt is counted |
//! | sent | ends as `sent` |
//! | failed, and cannot have arrived | is due again after a backoff; `dead` if the failure is permanent or the last |
//! | failed, but may have arrived | ends as `unknown`, unless the channel is idempotent and may be tried again |
//!
//! An enrolment goes on after a `dead` or `unknown` message. Retrying that dead letter adds a cursor for the one step.

use std::collections::HashMap;

use sightline_types::error::Result;

use super::Batch;
use crate::campaign::DURATION_US_MAX;
use crate::queue::{FailedAttempt, Message, Outcome};
use crate::rows::{ACTIVE, Action, Cursor, DEAD, DeadLetter, ERROR, SENT, UNKNOWN};
use crate::suppression::{BOUNCE, Suppression};

impl Batch<'_> {
    fn index_enrolments(&self) -> HashMap<(String, i64), usize> {
        self.enrolments.iter().enumerate().map(|(n, e)| ((e.key.clone(), e.number), n)).collect()
    }

    pub(crate) fn apply_outcomes(&mut self, messages: Vec<Message>) -> Result<()> {
        let index = self.index_enrolments();
        for message in messages {
            let (Some(&n), step) = (index.get(&(message.key.clone(), message.number)), &message.step) else { continue };
            let Ok(cursor) = self.find_cursor(n, step) else { continue };
            match &message.outcome {
                None | Some(Outcome::Returned) => self.reschedule_message(n, step, message.due_at)?,
                Some(Outcome::Sent { at, status }) => {
                    cursor.attempts += 1;
                    self.enrolments[n].sent += 1;
                    let action = Action { sent_at: Some(*at), provider_status: *status, ..Action::new(SENT) };
                    self.finish_step(n, step, action, &[])?;
                }
                Some(Outcome::Failed(failed)) => {
                    cursor.attempts += 1;
                    self.apply_failure(n, &message, failed)?;
                }
            }
        }
        Ok(())
    }

    fn apply_failure(&mut self, n: usize, message: &Message, failed: &FailedAttempt) -> Result<()> {
        let (flow, attempts) = (self.find_flow(n)?, message.attempts + 1);
        if let Some(digest) = failed.bounced.clone() {
            self.bounces.push(Suppression { digest, purpose: None, is_suppressed: true, source: BOUNCE });
        }
        let is_exhausted = attempts >= self.campaign.attempts_max(&flow.nodes[flow.find(&message.step)?].step);
        if failed.is_permanent || is_exhausted || failed.may_have_arrived && !message.is_idempotent {
            let action = Action {
                sent_at: failed.may_have_arrived.then_some(failed.at),
                provider_status: failed.status,
                error: Some(failed.error.clone()),
                ..Action::new(if failed.may_have_arrived { UNKNOWN } else { DEAD })
            };
            return self.finish_step(n, &message.step, action, &[]);
        }
        let options = &self.campaign.def().options;
        let backoff = options.retry_backoff_us.saturating_mul(1 << message.attempts.min(30));
        // A crash of the sender is no reason to back off from the receiver.
        let wait = if failed.is_interrupted { 0 } else { backoff.min(options.retry_max_backoff_us) };
        // The receiver's own request to wait overrides the campaign's longest backoff.
        let wait = wait.max(failed.retry_after_us).min(DURATION_US_MAX);
        self.reschedule_message(n, &message.step, failed.at + wait)
    }

    /// Lets a message that was not sent pass all checks again.
    fn reschedule_message(&mut self, n: usize, step: &str, due: i64) -> Result<()> {
        if self.enrolments[n].is_open() {
            self.find_cursor(n, step).map(|cursor| cursor.due = Some(due))
        } else {
            self.record_action(n, step, Action::skipped("ended")).map(drop)
        }
    }

    /// Gives each dead letter a cursor. The caller deletes their rows.
    pub(crate) fn retry_dead_letters(&mut self, letters: &[DeadLetter]) -> Result<()> {
        let index = self.index_enrolments();
        for letter in letters {
            let Some(&n) = index.get(&(letter.key.clone(), letter.number)) else { continue };
            let enrolment = &mut self.enrolments[n];
            let resumes = letter.has_ended_enrolment && enrolment.exit_reason.as_deref() == Some(ERROR);
            if resumes {
                (enrolment.state, enrolment.exit_reason, enrolment.ended_at) = (ACTIVE.to_string(), None, None);
            }
            enrolment.cursors.push(Cursor { is_retry: !resumes, ..Cursor::new(&letter.step, self.ctx.now_us) });
            // For an enrolment that may no longer send, this records the step as skipped instead.
            self.reschedule_message(n, &letter.step, self.ctx.now_us)?;
        }
        Ok(())
    }

    /// Makes the messages due that wait for the SEND WINDOW of an earlier definition.
    pub(crate) fn release_from_old_windows(&mut self) {
        let version = u64::from(self.campaign.def().version);
        for cursor in self.enrolments.iter_mut().flat_map(|enrolment| &mut enrolment.cursors) {
            if cursor.window_version.take_if(|old| *old != version).is_some() {
                cursor.due = cursor.due.map(|due| due.min(self.ctx.now_us));
            }
        }
    }

    /// A restore has no queued messages. Their steps become due as of before it, and so count as possibly sent.
    pub(crate) fn recover_messages(&mut self, restored_at: i64) -> Result<()> {
        for n in 0..self.enrolments.len() {
            for cursor in self.enrolments[n].cursors.clone().iter().filter(|cursor| cursor.due.is_none()) {
                self.reschedule_message(n, &cursor.step, cursor.since.min(restored_at))?;
            }
        }
        Ok(())
    }
}
