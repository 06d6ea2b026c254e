//! The state machine of one alert instance, as a pure function: [`next`]. All its state is in [`Phase`], which is
//! durable, so a restart has no effect. Times are microseconds since 1970, and durations are microseconds.

use serde::{Deserialize, Serialize};
use sightline_types::alert::{Event, Severity};

/// The state of an instance, ordered from best to worst.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum State {
    /// Instances in this state are not stored.
    #[default]
    Ok,
    Resolved,
    /// The condition is true, but the FOR period has not elapsed.
    Pending,
    /// The condition is false, but the KEEP FIRING FOR period has not elapsed.
    Recovering,
    Firing,
}

/// The result of an evaluation for one instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Input {
    True(Severity),
    False,
    /// Other instances have a row, but this one has none.
    Missing,
    /// The query returned no rows or failed.
    Unknown,
}

/// The timing settings of an alert.
#[derive(Clone, Copy, Debug)]
pub struct Rule {
    pub pending_us: i64,
    pub keep_us: i64,
    pub repeat_us: i64,
    /// A pending instance ends after this many evaluations without its row. With `resolves_missing`, so does a firing
    /// one.
    pub missing_evals: u32,
    pub resolves_missing: bool,
    pub resolved_retention_us: i64,
}

/// The full state of an instance in the state machine.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Phase {
    pub state: State,
    pub severity: Severity,
    /// The highest severity of this episode. Routes that were notified at that severity are notified of its end.
    pub peak: Severity,
    /// When this episode began.
    pub active_since: i64,
    pub fired_at: Option<i64>,
    pub last_true_at: i64,
    /// When the instance was last observed at `severity`.
    pub last_severe_at: i64,
    /// Whether the last observation was less severe than `severity`.
    pub eases: bool,
    pub last_event_at: Option<i64>,
    /// The number of consecutive evaluations without its row.
    pub missing: u32,
    /// When the acknowledgement expires. No notification is repeated before then.
    pub acked_until: Option<i64>,
}

/// The result of one step of the state machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Step {
    pub phase: Phase,
    pub event: Option<Event>,
    /// The reason to record in the history, if the states alone do not explain the transition.
    pub reason: Option<&'static str>,
}

/// Advances an instance by an evaluation at `t`.
pub fn next(phase: Phase, input: Input, t: i64, rule: &Rule) -> Step {
    let missing = match input {
        Input::Missing => phase.missing.saturating_add(1),
        Input::Unknown => phase.missing,
        Input::True(_) | Input::False => 0,
    };
    let phase = Phase { missing, acked_until: phase.acked_until.filter(|until| *until > t), ..phase };
    let gone = input == Input::Missing && missing >= rule.missing_evals;
    let over = |reason| Step { reason, ..quiet(Phase::default()) };
    match (phase.state, input) {
        (State::Ok | State::Resolved, Input::True(severity)) => {
            pending(Phase { active_since: t, ..Phase::default() }, severity, t, rule)
        }
        (State::Pending, Input::True(severity)) => pending(phase, severity, t, rule),
        (State::Firing | State::Recovering, Input::True(severity)) => firing(phase, severity, t, rule),
        (State::Pending, _) if gone || input == Input::False => over(Some("pending_cancelled")),
        (State::Firing, Input::False) if rule.keep_us > 0 => quiet(Phase { state: State::Recovering, ..phase }),
        (State::Firing | State::Recovering, Input::False) if t - phase.last_true_at >= rule.keep_us => {
            resolved(phase, t, None)
        }
        (State::Firing | State::Recovering, _) if gone && rule.resolves_missing => resolved(phase, t, Some("missing")),
        (State::Resolved, _) if phase.last_event_at.is_none_or(|at| t - at >= rule.resolved_retention_us) => over(None),
        _ => quiet(phase),
    }
}

/// Ends an instance because the key columns of its alert have changed.
pub fn orphaned(phase: Phase, t: i64) -> Step {
    let reason = Some("definition");
    if phase.fires() { resolved(phase, t, reason) } else { Step { reason, ..quiet(Phase::default()) } }
}

fn pending(phase: Phase, severity: Severity, t: i64, rule: &Rule) -> Step {
    let phase = Phase { state: State::Pending, severity, peak: severity, last_true_at: t, last_severe_at: t, ..phase };
    match t - phase.active_since >= rule.pending_us {
        true => told(Phase { state: State::Firing, fired_at: Some(t), ..phase }, Event::Firing, t),
        false => quiet(phase),
    }
}

fn firing(before: Phase, severity: Severity, t: i64, rule: &Rule) -> Step {
    let phase = Phase { state: State::Firing, last_true_at: t, eases: severity < before.severity, ..before };
    let as_found = Phase { severity, peak: phase.peak.max(severity), last_severe_at: t, eases: false, ..phase };
    if severity > phase.severity {
        return told(Phase { acked_until: None, ..as_found }, Event::Escalated, t);
    }
    if severity < phase.severity && t - phase.last_severe_at >= rule.keep_us {
        // Few routes receive this event, so it does not postpone the next repeat.
        return Step { event: Some(Event::Deescalated), ..quiet(as_found) };
    }
    let phase = if severity == phase.severity { as_found } else { phase };
    if before.state == State::Firing && phase.repeats_at(rule) <= t {
        told(phase, Event::Repeat, t)
    } else {
        quiet(phase)
    }
}

fn resolved(phase: Phase, t: i64, reason: Option<&'static str>) -> Step {
    Step { reason, ..told(Phase { state: State::Resolved, acked_until: None, ..phase }, Event::Resolved, t) }
}

fn told(phase: Phase, event: Event, t: i64) -> Step {
    Step { phase: Phase { last_event_at: Some(t), ..phase }, event: Some(event), reason: None }
}

fn quiet(phase: Phase) -> Step {
    Step { phase, event: None, reason: None }
}

impl Phase {
    /// Whether it has fired and is not resolved.
    pub fn fires(&self) -> bool {
        matches!(self.state, State::Firing | State::Recovering)
    }

    /// Restarts the FOR period after a long gap between evaluations.
    #[must_use]
    pub fn after_outage(self, t: i64) -> Phase {
        if self.state == State::Pending { Phase { active_since: t, ..self } } else { self }
    }

    /// Extends the last observation to `t`: any change in between would have triggered a change-driven alert.
    #[must_use]
    pub fn unchanged_until(self, t: i64) -> Phase {
        let last_severe_at = if self.eases { self.last_severe_at } else { t };
        if self.state == State::Firing && self.missing == 0 {
            Phase { last_true_at: t, last_severe_at, ..self }
        } else {
            self
        }
    }

    /// When the passage of time alone next changes the phase.
    pub fn deadline(&self, rule: &Rule) -> Option<i64> {
        match self.state {
            State::Ok => None,
            State::Resolved => self.last_event_at.map(|at| at.saturating_add(rule.resolved_retention_us)),
            State::Pending => Some(self.active_since.saturating_add(rule.pending_us)),
            State::Recovering => Some(self.last_true_at.saturating_add(rule.keep_us)),
            State::Firing if self.eases => {
                Some(self.repeats_at(rule).min(self.last_severe_at.saturating_add(rule.keep_us)))
            }
            State::Firing => Some(self.repeats_at(rule)),
        }
    }

    fn repeats_at(&self, rule: &Rule) -> i64 {
        let usual = self.last_event_at.unwrap_or(self.active_since).saturating_add(rule.repeat_us);
        self.acked_until.map_or(usual, |until| until.max(usual))
    }
}

impl State {
    /// The display name.
    pub fn name(self) -> &'static str {
        match self {
            State::Ok => "ok",
            State::Resolved => "resolved",
            State::Pending => "pending",
            State::Recovering => "recovering",
            State::Firing => "firing",
        }
    }
}

#[cfg(test)]
mod tests;
