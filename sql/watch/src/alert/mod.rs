//! One evaluation of an alert.
//!
//! 1. `observe` runs its query, and finds each row true or false.
//! 2. `Standing::advance` takes each instance through the [`machine`]. No data and an error are two instances of their own, so
//!    that they change the labels of no other.
//! 3. `route` makes notifications of the events, but for those that are silenced or inhibited (`silence`).
//! 4. The new standing, its history and the notifications are operations of one transaction, with the end of the run.

pub(crate) mod figure;
pub mod machine;
pub(crate) mod observe;
mod route;
pub(crate) mod silence;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sightline_context::catalog::history;
use sightline_context::catalog::rows::Value;
use sightline_context::digest::identity;
use sightline_context::duration::parse_duration_us;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_storage::catalog::Trigger;
use sightline_storage::command::Op;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::alert::{Event, Fallback};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ObjectId;

use self::machine::{Input, Phase, Rule, State, Step};
use self::observe::Observed;
use crate::outbox::Notification;
use crate::record::{put_state, state};
use crate::trigger::Times;

/// Labels or values by name.
pub type Fields = serde_json::Map<String, serde_json::Value>;

/// The fingerprints of the two instances that tell of the alert's own health.
const NO_DATA: &str = "nodata";
const ERROR: &str = "error";
/// What fires is told again so often, unless REPEAT says else: four hours, as Alertmanager does.
const REPEAT_US: i64 = 4 * 3_600_000_000;
/// An alert that waits for changes looks so often whether an error, a silence or an inhibition is over.
pub(crate) const RECHECK_US: i64 = 30_000_000;
/// An alert has at most as many instances as so many answers of its query may have rows.
const RESULTS_KEPT: usize = 4;

/// Where an alert stands: its record.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct AlertStatus {
    /// The time of the evaluation that wrote it, and when the next was to be.
    pub(crate) at: i64,
    due: Option<i64>,
    /// The columns that its instances are told apart by.
    key: Vec<String>,
    /// All that are not ok, by fingerprint.
    pub(crate) instances: BTreeMap<String, Instance>,
}

/// One key of an alert.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Instance {
    pub(crate) phase: Phase,
    pub(crate) labels: Fields,
    pub(crate) values: Fields,
    /// Who has acknowledged it, when, and what he said.
    pub(crate) ack: Option<(String, i64, Option<String>)>,
    /// It tells of no data or an error that is not to make the alert fire.
    pub(crate) informs: bool,
    /// That it fires was sent in this episode.
    told: bool,
    /// That it fires was suppressed, and is to be sent when that ends.
    owed: bool,
}

/// What an evaluation has made of an instance.
#[derive(Debug)]
pub(crate) struct Transition {
    pub(crate) fingerprint: String,
    pub(crate) from: Phase,
    pub(crate) instance: Instance,
    pub(crate) event: Option<Event>,
    pub(crate) reason: Option<&'static str>,
}

/// What an evaluation comes to.
pub(crate) struct Evaluated {
    pub(crate) ops: Vec<Op>,
    /// When it is due even if nothing changes.
    pub(crate) wake_at: Option<i64>,
    /// Fingerprints of what has begun to fire.
    pub(crate) fired: BTreeSet<String>,
}

/// Works out what follows from what the query has answered.
///
/// # Errors
/// XX001 if a record is damaged; an error of the query is a finding.
pub(crate) fn evaluate(
    ctx: &Arc<QueryContext>,
    alert: &Object,
    observed: Result<&Observed, &Error>,
) -> Result<Evaluated> {
    let before = AlertStatus::of(ctx, alert)?;
    let (rule, t) = (rule(alert)?, before.time_after(ctx));
    let mut transitions = before.advance(alert, observed, t)?;
    let begins = |x: &&Transition| x.event == Some(Event::Firing);
    let fired = transitions.iter().filter(begins).map(|x| x.fingerprint.clone()).collect();
    let rows = transitions.iter().filter(|x| x.is_history()).map(|x| x.history_row(alert, t, None)).collect();
    let mut ops = Vec::from_iter(history::ALERTS.append(&ctx.snapshot, rows)?);
    observed.iter().for_each(|observed| figure::remember(ctx, alert, observed, t));
    ops.extend(route::route(ctx, alert, &mut transitions, t)?);

    let left = transitions.into_iter().filter(|x| x.instance.phase.state != State::Ok);
    let mut instances = left.map(|x| (x.fingerprint, x.instance)).collect::<BTreeMap<_, _>>();
    if observed.is_ok() {
        bound(alert, &mut instances)?;
    }
    let recheck = (observed.is_err() || instances.values().any(|i| i.owed)).then_some(t + RECHECK_US);
    // A deadline that has passed without effect must not make it run in a circle.
    let deadline = |i: &Instance| i.phase.deadline(&rule).map(|at| if at > t { at } else { t + RECHECK_US });
    let wake_at = instances.values().filter_map(deadline).chain(recheck).min();
    if !instances.is_empty() || !before.instances.is_empty() {
        let due = Times::of(&alert.def.trigger)?.after(t).or(wake_at);
        let key = observed.map_or(before.key, |observed| observed.key.clone());
        ops.push(put_state(&ctx.snapshot, alert.def.id, &AlertStatus { at: t, due, key, instances }));
    }
    Ok(Evaluated { ops, wake_at, fired })
}

/// Keys that come and go must not let the record grow for ever.
fn bound(alert: &Object, instances: &mut BTreeMap<String, Instance>) -> Result<()> {
    let most = RESULTS_KEPT * alert.number::<usize>("max_instances").unwrap_or_default();
    if instances.len() > most {
        instances.retain(|_, instance| instance.phase.state != State::Resolved);
    }
    if instances.len() > most {
        let text =
            format!("the alert would have more than {most} instances; set missing = 'resolve', or raise max_instances");
        return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, text));
    }
    Ok(())
}

/// The operation which notes that a notification was suppressed after all, so that its instances are told of when that ends.
pub(crate) fn owe(snapshot: &TenantSnapshot, notification: &Notification) -> Result<Op> {
    let alert = ObjectId(notification.object);
    let mut standing: AlertStatus = state(snapshot, alert)?.unwrap_or_default();
    for reported in &notification.instances {
        if let Some(instance) = standing.instances.get_mut(&reported.fingerprint) {
            instance.owed = instance.phase.fires();
        }
    }
    Ok(put_state(snapshot, alert, &standing))
}

fn rule(alert: &Object) -> Result<Rule> {
    let said = |clause: &Option<String>, usual| clause.as_deref().map_or(Ok(usual), parse_duration_us);
    Ok(Rule {
        pending_us: said(&alert.clauses.pending, 0)?,
        keep_us: said(&alert.clauses.keep, 0)?,
        repeat_us: said(&alert.clauses.repeat, REPEAT_US)?,
        missing_evals: alert.number("missing_evals").unwrap_or_default(),
        resolves_missing: alert.says("missing", "resolve"),
        resolved_retention_us: alert.duration_us("resolved_retention"),
    })
}

/// The LABELS of an alert.
fn own_labels(alert: &Object) -> Fields {
    fields(alert.clauses.labels.as_deref())
}

/// What LABELS, ANNOTATIONS or CONTACT say.
pub(crate) fn fields(pairs: Option<&[(String, String)]>) -> Fields {
    pairs.into_iter().flatten().map(|(key, value)| (key.clone(), value.as_str().into())).collect()
}

impl AlertStatus {
    /// Where an alert stands in the statement's snapshot.
    pub(crate) fn of(ctx: &QueryContext, alert: &Object) -> Result<AlertStatus> {
        Ok(state(&ctx.snapshot, alert.def.id)?.unwrap_or_default())
    }

    /// The time of the next evaluation: it never goes back, though a run by hand may have overtaken one of the grid.
    pub(crate) fn time_after(&self, ctx: &QueryContext) -> i64 {
        ctx.now_us.max(self.at + 1)
    }

    /// `ok`, or what is wrong with the alert itself.
    pub(crate) fn health(&self) -> &'static str {
        let holds = |name: &&str| self.instances.get(*name).is_some_and(|i| i.phase.state >= State::Pending);
        let missing = self.instances.values().any(|i| i.phase.fires() && i.phase.missing > 0);
        [ERROR, NO_DATA].into_iter().find(holds).unwrap_or(if missing { NO_DATA } else { "ok" })
    }

    /// What becomes of each instance that there is or was.
    pub(crate) fn advance(
        &self,
        alert: &Object,
        observed: Result<&Observed, &Error>,
        t: i64,
    ) -> Result<Vec<Transition>> {
        let (rule, clauses) = (rule(alert)?, &alert.clauses);
        let (on_no_data, on_error) = (clauses.on_no_data.unwrap_or_default(), clauses.on_error.unwrap_or_default());
        let no_data = observed.is_ok_and(|o| o.rows.is_empty()) && clauses.levels.is_some();
        let absent = match (observed.is_err().then_some(on_error).or(no_data.then_some(on_no_data)), &clauses.levels) {
            (Some(Fallback::Keep | Fallback::Firing), _) => Input::Unknown,
            (None, Some(_)) => Input::Missing,
            (Some(Fallback::Ok), _) | (None, None) => Input::False,
        };
        let outage = self.due.is_some_and(|due| t.saturating_sub(due) > alert.duration_us("outage_tolerance"));
        let follows = matches!(alert.def.trigger, Trigger::Change { .. }) && absent != Input::Unknown;
        let step = |phase: Phase, input, rule: &Rule| {
            let phase = if follows { phase.unchanged_until(t) } else { phase };
            machine::next(if outage { phase.after_outage(t) } else { phase }, input, t, rule)
        };
        let mut known = self.instances.clone();
        let mut all = Vec::new();

        // A statement that is wrong does not get right by waiting.
        let at_once = observed.is_err_and(|e| e.code().as_str().starts_with("42"));
        let of_health = Rule { pending_us: if at_once { 0 } else { rule.pending_us }, keep_us: 0, ..rule };
        for (name, holds, fallback) in [(NO_DATA, no_data, on_no_data), (ERROR, observed.is_err(), on_error)] {
            let old = known.remove(name).unwrap_or_default();
            let input = if holds && fallback != Fallback::Ok {
                Input::True(clauses.severity.unwrap_or_default())
            } else if name == NO_DATA && observed.is_err() {
                absent
            } else {
                Input::False
            };
            let values = observed.err().map(|e| (ERROR.to_string(), e.message().into())).into_iter().collect();
            let instance = Instance { labels: own_labels(alert), values, informs: fallback != Fallback::Firing, ..old };
            if holds || instance.phase.state != State::Ok {
                all.push(Transition::new(
                    name,
                    Step { reason: Some(name), ..step(instance.phase, input, &of_health) },
                    instance,
                ));
            }
        }
        for (fingerprint, row) in observed.iter().flat_map(|observed| &observed.rows) {
            let old = known.remove(fingerprint).unwrap_or_default();
            let stepped = step(old.phase, row.severity.map_or(Input::False, Input::True), &rule);
            all.push(Transition::new(
                fingerprint,
                stepped,
                Instance { labels: row.labels.clone(), values: row.values.clone(), ..old },
            ));
        }
        let rekeyed = observed.is_ok_and(|observed| observed.key != self.key);
        for (fingerprint, old) in known {
            let stepped = if rekeyed { machine::orphaned(old.phase, t) } else { step(old.phase, absent, &rule) };
            all.push(Transition::new(&fingerprint, stepped, old));
        }
        Ok(all)
    }
}

impl Transition {
    fn new(fingerprint: &str, Step { phase, event, reason }: Step, old: Instance) -> Transition {
        let event = match event {
            Some(Event::Firing) => Some(onset(fingerprint)),
            other => other.filter(|_| !old.informs),
        };
        let (from, ack) = (old.phase, old.ack.clone().filter(|_| phase.acked_until.is_some()));
        let instance = Instance { phase, ack, told: old.told && from.fires(), owed: old.owed && phase.fires(), ..old };
        Transition { fingerprint: fingerprint.to_string(), from, instance, event, reason }
    }

    /// Neither a repetition nor that a resolved instance is forgotten is news.
    fn is_history(&self) -> bool {
        let (from, to) = (self.from, self.instance.phase);
        (from.state, from.severity) != (to.state, to.severity) && (from.state, to.state) != (State::Resolved, State::Ok)
    }

    /// Its row of `sys.alert_history`.
    pub(crate) fn history_row(&self, alert: &Object, t: i64, actor: Option<&String>) -> Vec<Value> {
        let (def, to) = (&alert.def, self.instance.phase);
        let episode = if to.state == State::Ok { self.from } else { to };
        vec![
            identity(&(def.id.0, &self.fingerprint, t, self.reason)).into(),
            def.id.0.into(),
            (&def.name).into(),
            def.version.into(),
            actor.is_none().then(|| eval_id(def.id.0, t)).into(),
            t.into(),
            (&self.fingerprint).into(),
            Value::json(&self.instance.labels),
            episode_id(def.id.0, &self.fingerprint, &episode).into(),
            self.from.state.name().into(),
            to.state.name().into(),
            episode.severity.name().into(),
            Value::json(&self.instance.values),
            self.reason.into(),
            actor.into(),
        ]
    }
}

/// The event by which an instance begins to fire.
fn onset(fingerprint: &str) -> Event {
    match fingerprint {
        NO_DATA => Event::NoData,
        ERROR => Event::Error,
        _ => Event::Firing,
    }
}

/// The id of an evaluation.
pub(crate) fn eval_id(alert: u32, t: i64) -> String {
    identity(&(alert, t))
}

/// The id of the time from when an instance is true until it is resolved.
pub(crate) fn episode_id(alert: u32, fingerprint: &str, phase: &Phase) -> String {
    identity(&(alert, fingerprint, phase.active_since))
}
