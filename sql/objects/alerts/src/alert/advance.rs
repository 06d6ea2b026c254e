//! Turns the result of an alert's query into a transition for each instance, including those of no data and errors.

use std::collections::{BTreeMap, BTreeSet};

use sightline_channels::outbox::Fields;
use sightline_context::object::Object;
use sightline_storage::catalog::Trigger;
use sightline_types::alert::{Fallback, Severity};
use sightline_types::error::{Error, Result};

use super::machine::{self, Input, Phase, Rule, State, Step};
use super::observe::Observed;
use super::{AlertStatus, ERROR, Instance, KEY_NO_DATA, NO_DATA, Transition, own_labels, rule};

/// What happens to a key that has no row while others have one.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Missing {
    Hold,
    Resolve,
    Fire,
}

/// The option `missing`, which follows ON NO DATA unless it is set.
pub(super) fn missing_policy(alert: &Object) -> Missing {
    let named = [("hold", Missing::Hold), ("resolve", Missing::Resolve), ("fire", Missing::Fire)];
    let set = named.into_iter().find(|(word, _)| alert.says("missing", word)).map(|(_, policy)| policy);
    set.unwrap_or(match alert.clauses.on_no_data.unwrap_or_default() {
        Fallback::Keep => Missing::Hold,
        Fallback::Ok => Missing::Resolve,
        Fallback::Firing => Missing::Fire,
    })
}

/// When the option `forget_after` ends the no-data instance of a key.
pub(super) fn forget_at(alert: &Object, fingerprint: &str, instance: &Instance) -> Option<i64> {
    let after_us = alert.duration_us("forget_after");
    let applies = after_us > 0 && fingerprint.starts_with(KEY_NO_DATA) && instance.phase.state >= State::Pending;
    applies.then(|| instance.phase.active_since.saturating_add(after_us))
}

/// The severity of no data and errors: SEVERITY, or else the worst of the WHEN clauses.
fn health_severity(alert: &Object) -> Severity {
    let worst = alert.clauses.levels.iter().flatten().map(|(_, severity)| *severity).max();
    alert.clauses.severity.or(worst).unwrap_or_default()
}

/// One evaluation in progress.
struct Evaluation<'a> {
    alert: &'a Object,
    t: i64,
    rule: Rule,
    /// The alert is triggered by changes, so its last observation has held until now.
    unchanged: bool,
    after_outage: bool,
    /// The instances that have no transition yet.
    remaining: BTreeMap<String, Instance>,
    transitions: Vec<Transition>,
}

impl Evaluation<'_> {
    fn step(&self, phase: Phase, input: Input, rule: &Rule) -> Step {
        let phase = if self.unchanged && input != Input::Unknown { phase.unchanged_until(self.t) } else { phase };
        machine::next(if self.after_outage { phase.after_outage(self.t) } else { phase }, input, self.t, rule)
    }

    /// Advances a health instance. `update` sets its labels and values.
    fn advance_health(&mut self, fingerprint: &str, input: Input, pending_us: i64, update: impl FnOnce(&mut Instance)) {
        let mut instance = self.remaining.remove(fingerprint).unwrap_or_default();
        if instance.phase.state == State::Ok && !matches!(input, Input::True(_)) {
            return;
        }
        update(&mut instance);
        let step = self.step(instance.phase, input, &Rule { pending_us, keep_us: 0, ..self.rule });
        self.transitions.push(Transition::new(
            fingerprint,
            Step { reason: super::health_of(fingerprint), ..step },
            instance,
        ));
    }

    /// Advances the no-data instance of each key, given a result with rows.
    fn advance_keys_without_data(&mut self, observed: &Observed, expected: &BTreeMap<String, Fields>) {
        let (alert, t) = (self.alert, self.t);
        let (fallback, fires_missing) =
            (alert.clauses.on_no_data.unwrap_or_default(), missing_policy(alert) == Missing::Fire);
        let tracked = self.remaining.keys().filter_map(|fingerprint| fingerprint.strip_prefix(KEY_NO_DATA));
        let keys = observed.rows.keys().chain(expected.keys()).map(String::as_str).chain(tracked);
        for key in keys.map(str::to_string).collect::<BTreeSet<_>>() {
            let (fingerprint, row) = (format!("{KEY_NO_DATA}{key}"), observed.rows.get(&key));
            let old = self.remaining.get(&fingerprint);
            if row.is_none() && old.and_then(|old| forget_at(alert, &fingerprint, old)).is_some_and(|at| at <= t) {
                self.end(&fingerprint, "missing");
                self.end(&key, "missing");
                continue;
            }
            let holds = match row {
                Some(row) => row.input == Input::Unknown && fallback != Fallback::Ok,
                None => {
                    fires_missing
                        && (expected.contains_key(&key) || old.is_some_and(|old| old.phase.state >= State::Pending))
                }
            };
            if !holds && row.is_none() && old.is_some_and(|old| old.phase.fires()) {
                // It stays open for as long as the key itself is held.
                if self.remaining.get(&key).is_some_and(|own| own.phase.fires())
                    && missing_policy(alert) == Missing::Hold
                {
                    continue;
                }
                // The data has not come back, so this must not read as a recovery.
                self.end(&fingerprint, "missing");
                continue;
            }
            let input = if holds { Input::True(health_severity(alert)) } else { Input::False };
            self.advance_health(&fingerprint, input, self.rule.pending_us, |instance| {
                if let Some(labels) = row.map(|row| &row.labels).or(expected.get(&key)) {
                    instance.labels.clone_from(labels);
                }
                if holds {
                    instance.informs = row.is_some() && fallback != Fallback::Firing;
                }
            });
        }
    }

    /// Ends an instance for a reason other than its condition.
    fn end(&mut self, fingerprint: &str, reason: &'static str) {
        if let Some(old) = self.remaining.remove(fingerprint) {
            let step = Step { reason: Some(reason), ..machine::orphaned(old.phase, self.t) };
            self.transitions.push(Transition::new(fingerprint, step, old));
        }
    }
}

impl AlertStatus {
    /// Computes the transition of each current or previous instance.
    pub(crate) fn advance(
        &self,
        alert: &Object,
        observed: Result<&Observed, &Error>,
        t: i64,
    ) -> Result<Vec<Transition>> {
        let (rule, clauses) = (rule(alert)?, &alert.clauses);
        let (on_no_data, on_error) = (clauses.on_no_data.unwrap_or_default(), clauses.on_error.unwrap_or_default());
        let no_data = observed.is_ok_and(Observed::is_empty) && clauses.levels.is_some();
        let absent = match (observed.is_err().then_some(on_error).or(no_data.then_some(on_no_data)), &clauses.levels) {
            (Some(Fallback::Keep | Fallback::Firing), _) => Input::Unknown,
            (None, Some(_)) => Input::Missing,
            (Some(Fallback::Ok), _) | (None, None) => Input::False,
        };
        let mut evaluation = Evaluation {
            alert,
            t,
            rule,
            unchanged: matches!(alert.def.trigger, Trigger::Change { .. }) && absent != Input::Unknown,
            after_outage: self.due.is_some_and(|due| t.saturating_sub(due) > alert.duration_us("outage_tolerance")),
            remaining: self.instances.clone(),
            transitions: Vec::new(),
        };

        // Waiting does not fix an invalid statement.
        let pending_us = if observed.is_err_and(|e| e.code().as_str().starts_with("42")) { 0 } else { rule.pending_us };
        let on_no_rows =
            if alert.says("missing", "fire") && on_no_data == Fallback::Keep { Fallback::Firing } else { on_no_data };
        for (name, holds, fallback) in [(NO_DATA, no_data, on_no_rows), (ERROR, observed.is_err(), on_error)] {
            let input = if holds && fallback != Fallback::Ok {
                Input::True(health_severity(alert))
            } else if name == NO_DATA && observed.is_err() {
                absent
            } else {
                Input::False
            };
            evaluation.advance_health(name, input, pending_us, |instance| {
                instance.values = observed.err().map(|e| (ERROR.to_string(), e.message().into())).into_iter().collect();
                (instance.labels, instance.informs) = (own_labels(alert), fallback != Fallback::Firing);
            });
        }
        if let Ok(observed) = observed {
            let rekeyed = observed.key != self.key;
            if rekeyed {
                let old = evaluation.remaining.keys().filter(|key| !observed.rows.contains_key(*key));
                old.cloned().collect::<Vec<_>>().iter().for_each(|key| evaluation.end(key, "definition"));
            }
            if !observed.key.is_empty() && !no_data {
                let none = BTreeMap::new();
                evaluation.advance_keys_without_data(observed, if rekeyed { &none } else { &self.expected });
            }
            for (fingerprint, row) in &observed.rows {
                let old = evaluation.remaining.remove(fingerprint).unwrap_or_default();
                let input =
                    if row.input == Input::Unknown && on_no_data == Fallback::Ok { Input::False } else { row.input };
                let step = evaluation.step(old.phase, input, &rule);
                let instance = Instance { labels: row.labels.clone(), values: row.values.clone(), ..old };
                evaluation.transitions.push(Transition::new(fingerprint, step, instance));
            }
        }
        for (fingerprint, old) in std::mem::take(&mut evaluation.remaining) {
            let step = evaluation.step(old.phase, absent, &rule);
            evaluation.transitions.push(Transition::new(&fingerprint, step, old));
        }
        Ok(evaluation.transitions)
    }

    /// The keys that the next evaluation expects a row for.
    pub(super) fn expect_keys(&self, alert: &Object, observed: Option<&Observed>) -> BTreeMap<String, Fields> {
        match observed {
            _ if missing_policy(alert) != Missing::Fire || alert.clauses.levels.is_none() => BTreeMap::new(),
            Some(observed) if observed.key.is_empty() => BTreeMap::new(),
            Some(observed) if !observed.rows.is_empty() || observed.key != self.key => {
                observed.rows.iter().map(|(fingerprint, row)| (fingerprint.clone(), row.labels.clone())).collect()
            }
            _ => self.expected.clone(),
        }
    }
}
