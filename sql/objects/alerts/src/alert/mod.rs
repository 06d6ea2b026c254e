//! One evaluation of an alert.
//!
//! 1. `observe` runs the query and classifies each row as true or false. For metrics, `why` explains those that start to fire.
//! 2. `AlertStatus::advance` steps each instance through the [`machine`]. An error, no data, and no data for one key
//!    are separate *health instances*, so that they affect no other instance.
//! 3. `route` turns the events into notifications, unless they are silenced or inhibited (`silence`).
//! 4. The new status, its history and the notifications commit in one transaction with the end of the run.

mod advance;
pub(crate) mod backtest;
pub mod erasure;
pub(crate) mod figure;
pub(crate) mod incidents;
pub(crate) mod kind;
pub mod machine;
pub(crate) mod observe;
mod route;
mod run;
pub(crate) mod schedule;
pub mod silence;
pub(crate) mod statement;
mod why;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sightline_channels::outbox::Notification;
use sightline_context::catalog::history;
use sightline_context::catalog::rows::Value;
use sightline_context::digest::identity;
use sightline_context::duration::parse_duration_us;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_lifecycle::record::{put_state, state};
use sightline_lifecycle::trigger::Times;
use sightline_storage::command::Op;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::alert::Event;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ObjectId;

use self::machine::{Phase, Rule, State, Step};
use self::observe::Observed;

pub use sightline_channels::outbox::Fields;

/// The fingerprints of health instances. For no data on one key, it is [`KEY_NO_DATA`] plus the key's fingerprint.
const NO_DATA: &str = "nodata";
const KEY_NO_DATA: &str = "nodata:";
const ERROR: &str = "error";
/// The default REPEAT interval for firing instances: four hours, as in Alertmanager.
const REPEAT_US: i64 = 4 * 3_600_000_000;
/// How often a change-driven alert checks whether an error, a silence or an inhibition has ended.
pub(crate) const RECHECK_US: i64 = 30_000_000;
/// An alert keeps at most this many times `max_instances` instances.
const RESULTS_KEPT: usize = 4;

/// The stored status of an alert.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct AlertStatus {
    /// The time of the evaluation that wrote it, and when the next one was due.
    pub(crate) at: i64,
    due: Option<i64>,
    /// The columns that identify an instance.
    key: Vec<String>,
    /// The instances that are not ok, by fingerprint.
    pub(crate) instances: BTreeMap<String, Instance>,
    /// The labels of the keys that had a row in the last evaluation with rows, if a missing key fires.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    expected: BTreeMap<String, Fields>,
}

/// One key of an alert.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Instance {
    pub(crate) phase: Phase,
    pub(crate) labels: Fields,
    pub(crate) values: Fields,
    /// Who acknowledged it, when, and with what comment.
    pub(crate) ack: Option<(String, i64, Option<String>)>,
    /// Whether it reports no data or an error without making the alert fire.
    pub(crate) informs: bool,
    /// Whether a firing notification was sent in this episode.
    told: bool,
    /// Whether a firing notification was suppressed, and must be sent when the suppression ends.
    owed: bool,
}

/// The effect of an evaluation on one instance.
#[derive(Debug)]
pub(crate) struct Transition {
    pub(crate) fingerprint: String,
    pub(crate) from: Phase,
    pub(crate) instance: Instance,
    pub(crate) event: Option<Event>,
    pub(crate) reason: Option<&'static str>,
}

/// The result of an evaluation.
pub(crate) struct Evaluated {
    pub(crate) ops: Vec<Op>,
    /// When the next evaluation is due even if nothing changes.
    pub(crate) wake_at: Option<i64>,
    /// The fingerprints of the instances that have started firing.
    pub(crate) fired: BTreeSet<String>,
    /// How many instances have each event, for the log.
    pub(crate) events: BTreeMap<Event, usize>,
}

/// Computes the effects of a query result.
///
/// # Errors
/// XX001 if a record is damaged. A query error is an input, not a failure of this function.
pub(crate) fn evaluate(
    ctx: &Arc<QueryContext>,
    alert: &Object,
    observed: Result<&Observed, &Error>,
) -> Result<Evaluated> {
    let mut before = AlertStatus::of(ctx, alert)?;
    let mut ops = Vec::from_iter(incidents::reopen(&ctx.snapshot, alert, &mut before)?);
    let (rule, t) = (rule(alert)?, before.time_after(ctx));
    let mut transitions = before.advance(alert, observed, t)?;
    let begins = |x: &&Transition| x.event == Some(Event::Firing);
    let fired = transitions.iter().filter(begins).map(|x| x.fingerprint.clone()).collect();
    let rows = transitions.iter().filter(|x| x.is_history()).map(|x| x.history_row(alert, t, None)).collect();
    ops.extend(history::ALERTS.append(&ctx.snapshot, rows)?);
    let mut events = BTreeMap::new();
    transitions.iter().filter_map(|x| x.event).for_each(|event| *events.entry(event).or_default() += 1);
    observed.iter().for_each(|observed| figure::remember(ctx, alert, observed, t));
    ops.extend(route::route(ctx, alert, &mut transitions, t)?);

    let next = before.build_next(alert, observed.ok(), transitions, t)?;
    let instances = &next.instances;
    let recheck = (observed.is_err() || instances.values().any(|i| i.owed)).then_some(t + RECHECK_US);
    // A deadline that has passed without effect must not cause a busy loop.
    let deadline = |i: &Instance| i.phase.deadline(&rule).map(|at| if at > t { at } else { t + RECHECK_US });
    let forgetting = instances.iter().filter_map(|(fingerprint, i)| advance::forget_at(alert, fingerprint, i));
    let wake_at = instances.values().filter_map(deadline).chain(recheck).chain(forgetting.filter(|at| *at > t)).min();
    if !instances.is_empty() || !before.instances.is_empty() || next.expected != before.expected {
        let due = Times::of(&alert.def.trigger)?.after(t).or(wake_at);
        ops.push(put_state(&ctx.snapshot, alert.def.id, &AlertStatus { due, ..next }));
    }
    Ok(Evaluated { ops, wake_at, fired, events })
}

/// Limits the number of instances, so that key churn cannot grow the record without bound.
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

/// Returns the operation that marks a queued notification as suppressed, so that its instances are reported when the
/// suppression ends.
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
        resolves_missing: advance::missing_policy(alert) == advance::Missing::Resolve,
        resolved_retention_us: alert.duration_us("resolved_retention"),
    })
}

/// The LABELS of an alert.
fn own_labels(alert: &Object) -> Fields {
    fields(alert.clauses.labels.as_deref())
}

/// Converts LABELS or ANNOTATIONS to fields.
pub(crate) fn fields(pairs: Option<&[(String, String)]>) -> Fields {
    pairs.into_iter().flatten().map(|(key, value)| (key.clone(), value.as_str().into())).collect()
}

impl AlertStatus {
    /// Loads the status of an alert from the statement's snapshot.
    pub(crate) fn of(ctx: &QueryContext, alert: &Object) -> Result<AlertStatus> {
        Ok(state(&ctx.snapshot, alert.def.id)?.unwrap_or_default())
    }

    /// The status after an evaluation at `t`, without a due time. `observed` is none if its query failed.
    fn build_next(
        &self,
        alert: &Object,
        observed: Option<&Observed>,
        transitions: Vec<Transition>,
        t: i64,
    ) -> Result<AlertStatus> {
        let left = transitions.into_iter().filter(|x| x.instance.phase.state != State::Ok);
        let mut instances = left.map(|x| (x.fingerprint, x.instance)).collect::<BTreeMap<_, _>>();
        if observed.is_some() {
            bound(alert, &mut instances)?;
        }
        let key = observed.map_or(&self.key, |observed| &observed.key).clone();
        Ok(AlertStatus { at: t, due: None, key, instances, expected: self.expect_keys(alert, observed) })
    }

    /// The time of the next evaluation. It is monotonic, even if a manual run has overtaken a scheduled one.
    pub(crate) fn time_after(&self, ctx: &QueryContext) -> i64 {
        ctx.now_us.max(self.at + 1)
    }

    /// `ok`, or what is wrong with the alert itself.
    pub(crate) fn health(&self) -> &'static str {
        let active = self.instances.iter().filter(|(_, i)| i.phase.state >= State::Pending);
        let causes = active.filter_map(|(fingerprint, i)| {
            health_of(fingerprint).or((i.phase.fires() && i.phase.missing > 0).then_some(NO_DATA))
        });
        causes.max_by_key(|cause| *cause == ERROR).unwrap_or("ok")
    }
}

impl Transition {
    fn new(fingerprint: &str, Step { phase, event, reason }: Step, old: Instance) -> Transition {
        let event = match event {
            Some(Event::Firing) => Some(onset(fingerprint)),
            other => other.filter(|event| !old.informs || *event == Event::Resolved),
        };
        let (from, ack) = (old.phase, old.ack.clone().filter(|_| phase.acked_until.is_some()));
        let instance = Instance { phase, ack, told: old.told && from.fires(), owed: old.owed && phase.fires(), ..old };
        Transition { fingerprint: fingerprint.to_string(), from, instance, event, reason }
    }

    /// Whether the transition belongs in the history. Repeats and the expiry of a resolved instance do not.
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

/// `nodata` or `error` for a health instance.
pub(crate) fn health_of(fingerprint: &str) -> Option<&'static str> {
    [NO_DATA, ERROR].into_iter().find(|cause| fingerprint.split(':').next() == Some(cause))
}

/// The event that an instance raises when it starts firing.
fn onset(fingerprint: &str) -> Event {
    match health_of(fingerprint) {
        Some(NO_DATA) => Event::NoData,
        Some(_) => Event::Error,
        None => Event::Firing,
    }
}

/// The id of an evaluation.
pub(crate) fn eval_id(alert: u32, t: i64) -> String {
    identity(&(alert, t))
}

/// The id of an episode: the period from when an instance becomes true until it is resolved.
pub(crate) fn episode_id(alert: u32, fingerprint: &str, phase: &Phase) -> String {
    identity(&(alert, fingerprint, phase.active_since))
}
