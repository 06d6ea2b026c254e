//! The life of one instance of an alert, as a pure function: [`next`]. All that it reads is in [`Phase`], which is durable, so that a
//! restart changes nothing. Times are microseconds since 1970, durations microseconds.

use serde::{Deserialize, Serialize};
use sightline_types::alert::{Event, Severity};

/// Where an instance stands; the later the worse.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum State {
    /// Such an instance is not remembered.
    #[default]
    Ok,
    Resolved,
    /// True, but not yet for as long as FOR says.
    Pending,
    /// False, but not yet for as long as KEEP FIRING FOR says.
    Recovering,
    Firing,
}

/// What an evaluation has found of an instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Input {
    True(Severity),
    False,
    /// Others have a row, and it has none.
    Missing,
    /// There are no rows at all, or the query has failed.
    Unknown,
}

/// What an alert says of time.
#[derive(Clone, Copy, Debug)]
pub struct Rule {
    pub pending_us: i64,
    pub keep_us: i64,
    pub repeat_us: i64,
    /// After so many evaluations without its row a pending instance is over, and with `resolves_missing` one that fires.
    pub missing_evals: u32,
    pub resolves_missing: bool,
    pub resolved_retention_us: i64,
}

/// All that the machine knows of an instance.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Phase {
    pub state: State,
    pub severity: Severity,
    /// The highest of this episode: who was told of that is told of its end.
    pub peak: Severity,
    /// When this episode began.
    pub active_since: i64,
    pub fired_at: Option<i64>,
    pub last_true_at: i64,
    /// When it last was as severe as `severity` says.
    pub last_severe_at: i64,
    /// It was last found less severe than that.
    pub eases: bool,
    pub last_event_at: Option<i64>,
    /// Evaluations in a row without its row.
    pub missing: u32,
    /// Somebody has acknowledged it: nothing is repeated until then.
    pub acked_until: Option<i64>,
}

/// What became of an instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Step {
    pub phase: Phase,
    pub event: Option<Event>,
    /// For the history, where the states do not tell.
    pub reason: Option<&'static str>,
}

/// What becomes of an instance by an evaluation at `t`.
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

/// What becomes of an instance whose alert has other keys from now on.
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
        // Few are told of it, so it does not put off the next repetition.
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

    /// After a long time in which nobody looked, FOR counts anew.
    #[must_use]
    pub fn after_outage(self, t: i64) -> Phase {
        if self.state == State::Pending { Phase { active_since: t, ..self } } else { self }
    }

    /// What it was when it was last looked at it has been until `t`: an alert that follows changes would have been told otherwise.
    #[must_use]
    pub fn unchanged_until(self, t: i64) -> Phase {
        let last_severe_at = if self.eases { self.last_severe_at } else { t };
        if self.state == State::Firing && self.missing == 0 {
            Phase { last_true_at: t, last_severe_at, ..self }
        } else {
            self
        }
    }

    /// When time alone changes it.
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
    /// As it is shown.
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
