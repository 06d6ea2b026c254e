//! Suppression of notifications by silences and by other firing alerts. States and history are unaffected.

use std::ops::ControlFlow;
use std::sync::Arc;

use datafusion::scalar::ScalarValue;
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use sightline_channels::outbox::{Fields, Notification};
use sightline_context::authorize::Allowed;
use sightline_context::database::Database;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_lifecycle::record::{decoded, put};
use sightline_lifecycle::trigger::Times;
use sightline_plan::evaluate;
use sightline_session::session::Session;
use sightline_storage::catalog::Trigger;
use sightline_storage::records::{RecordKey, RecordKind};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_syntax::words::fold;
use sightline_syntax::{parser, walk};
use sightline_types::alert::Event;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ObjectId;
use sightline_types::sql_type::SqlType;
use sqlparser::ast::{Expr, Value};

use super::AlertStatus;

/// The pseudo-object that owns the silences that apply to all alerts.
pub const ALL: ObjectId = ObjectId(0);

/// The record of a silence, named by its id. Times are microseconds since 1970.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Silence {
    pub(crate) predicate: Option<String>,
    pub(crate) starts_at: i64,
    pub(crate) ends_at: Option<i64>,
    /// For a recurring silence: its length in microseconds, the cron expression that starts it, and the time zone.
    pub(crate) recurs: Option<(i64, String, String)>,
    pub(crate) author: String,
    pub(crate) comment: Option<String>,
}

impl Silence {
    /// The silences of an alert, or of [`ALL`].
    pub(crate) fn all_of(snapshot: &TenantSnapshot, alert: ObjectId) -> Result<Vec<(&RecordKey, Silence)>> {
        snapshot.records.of(RecordKind::Silence, alert).map(|(key, record)| Ok((key, decoded(record)?))).collect()
    }

    pub(crate) fn has_ended(&self, t: i64) -> bool {
        self.ends_at.is_some_and(|end| end <= t)
    }

    /// Whether it was in force at a past time.
    pub(super) fn held_at(&self, t: i64) -> Result<bool> {
        Ok(self.starts_at <= t && self.holds(t)?)
    }

    fn holds(&self, t: i64) -> Result<bool> {
        let Some((length_us, expression, zone)) = self.recurs.clone() else { return Ok(!self.has_ended(t)) };
        let began = Times::of(&Trigger::Cron { expression, zone })?.after(t.saturating_sub(length_us));
        Ok(!self.has_ended(t) && began.is_some_and(|began| began <= t))
    }
}

/// The silences of an alert, or of [`ALL`], that have not ended.
pub fn list_silences(ctx: &QueryContext, alert: ObjectId) -> Result<Vec<Silence>> {
    let all = Silence::all_of(&ctx.snapshot, alert)?.into_iter().map(|(_, silence)| silence);
    Ok(all.filter(|silence| !silence.has_ended(ctx.now_us)).collect())
}

/// Stores the silences of a dump, except those that exist already.
pub fn restore_silences(session: &mut Session, allowed: Allowed, alert: ObjectId, silences: &[Silence]) -> Result<()> {
    let ctx = session.context()?;
    let known = Silence::all_of(&ctx.snapshot, alert)?;
    let is_known =
        |new: &Silence| known.iter().any(|(_, old)| (old.starts_at, &old.predicate) == (new.starts_at, &new.predicate));
    let mut ops = Vec::new();
    for silence in silences.iter().filter(|silence| !is_known(silence)) {
        Matcher::new(silence.predicate.as_deref())?.check(&ctx, None)?;
        if let Some((_, expression, zone)) = silence.recurs.clone() {
            Times::of(&Trigger::Cron { expression, zone })?;
        }
        let key =
            RecordKey { kind: RecordKind::Silence, object: alert, name: uuid::Uuid::new_v4().simple().to_string() };
        ops.push(put(&ctx.snapshot, key, silence));
    }
    session.apply(allowed, ops)
}

/// A condition on the labels of instances. `None` matches all.
#[derive(Debug, PartialEq)]
pub(crate) struct Matcher(Option<Expr>);

impl Matcher {
    pub(crate) fn new(predicate: Option<&str>) -> Result<Matcher> {
        predicate.map(parser::parse_expr).transpose().map(Matcher)
    }

    /// Rejects an invalid condition. It is evaluated as the alert's owner, so it must not call functions or read
    /// tables.
    ///
    /// # Errors
    /// 42703 for a name that is not among the labels, if those are known; 0A000; 42804.
    pub(crate) fn check(&self, ctx: &Arc<QueryContext>, labels: Option<&[String]>) -> Result<()> {
        let found = walk::expressions(&self.0, |expr| match (expr, labels) {
            (Expr::Identifier(name), Some(labels)) if !labels.contains(&fold(name)) => {
                ControlFlow::Break(no_label(&fold(name), labels))
            }
            (Expr::Function(_) | Expr::Subquery(_) | Expr::Exists { .. } | Expr::InSubquery { .. }, _) => {
                ControlFlow::Break(
                    Error::unsupported("a condition over labels cannot have functions or subqueries")
                        .hint("Use =, IN, LIKE, ~, AND, OR and NOT."),
                )
            }
            _ => ControlFlow::Continue(()),
        });
        found.break_value().map_or_else(|| self.test(ctx, &Fields::new()).map(drop), Err)
    }

    /// A missing label is NULL. A label that is compared with a value of another type does not match.
    pub(crate) fn matches(&self, ctx: &Arc<QueryContext>, labels: &Fields) -> bool {
        matches!(self.test(ctx, labels), Ok(true))
    }

    fn test(&self, ctx: &Arc<QueryContext>, labels: &Fields) -> Result<bool> {
        let Some(mut predicate) = self.0.clone() else { return Ok(true) };
        let _: ControlFlow<()> = walk::expressions_mut(&mut predicate, |expr| {
            if let Expr::Identifier(name) = expr {
                *expr = Expr::value(match labels.get(&fold(name)) {
                    None | Some(Json::Null) => Value::Null,
                    Some(Json::Bool(value)) => Value::Boolean(*value),
                    Some(Json::Number(value)) => Value::Number(value.to_string(), false),
                    Some(Json::String(value)) => Value::SingleQuotedString(value.clone()),
                    Some(other) => Value::SingleQuotedString(other.to_string()),
                });
            }
            ControlFlow::Continue(())
        });
        Ok(evaluate(ctx, &predicate, &SqlType::Boolean)? == ScalarValue::Boolean(Some(true)))
    }
}

/// The 42703 error for an unknown label.
pub(crate) fn no_label(name: &str, labels: &[String]) -> Error {
    let known = if labels.is_empty() { "none".to_string() } else { labels.join(", ") };
    Error::new(SqlState::UNDEFINED_COLUMN, format!("label \"{name}\" does not exist"))
        .hint(format!("Labels come from KEYED BY and LABELS; the alert has {known}."))
}

/// Everything that currently suppresses the notifications of one alert.
pub(crate) struct Suppressors<'a> {
    ctx: &'a Arc<QueryContext>,
    silences: Vec<(&'a str, Matcher)>,
    /// The alert name and the labels of each firing instance of the inhibiting alerts.
    firing: Vec<(String, Fields)>,
    equal: Vec<String>,
}

impl<'a> Suppressors<'a> {
    /// Whether the alert may have any suppressors.
    pub(crate) fn are_possible(snapshot: &TenantSnapshot, alert: &Object) -> bool {
        let silenced = |of| snapshot.records.of(RecordKind::Silence, of).next().is_some();
        alert.clauses.inhibited.is_some() || silenced(alert.def.id) || silenced(ALL)
    }

    /// The silences that pass a test, without any inhibition.
    pub(super) fn of_silences(
        ctx: &'a Arc<QueryContext>,
        alert: &Object,
        holds: impl Fn(&Silence) -> Result<bool>,
    ) -> Result<Suppressors<'a>> {
        let mut silences = Vec::new();
        for (key, silence) in
            [Silence::all_of(&ctx.snapshot, alert.def.id)?, Silence::all_of(&ctx.snapshot, ALL)?].concat()
        {
            if holds(&silence)? {
                silences.push((key.name.as_str(), Matcher::new(silence.predicate.as_deref())?));
            }
        }
        Ok(Suppressors { ctx, silences, firing: Vec::new(), equal: Vec::new() })
    }

    pub(crate) fn of(ctx: &'a Arc<QueryContext>, alert: &Object) -> Result<Suppressors<'a>> {
        let now_us = ctx.database.engine.clock().now_us();
        let silenced = Suppressors::of_silences(ctx, alert, |silence| silence.holds(now_us))?;
        let (by, equal) = alert.clauses.inhibited.clone().unwrap_or_default();
        let mut firing = Vec::new();
        for other in by {
            let other = Object::by_oid(&ctx.snapshot.catalog, other.oid)?;
            let instances = AlertStatus::of(ctx, &other)?.instances.into_values();
            firing.extend(
                instances.filter(|i| i.phase.fires() && !i.informs).map(|i| (other.def.name.clone(), i.labels)),
            );
        }
        Ok(Suppressors { firing, equal, ..silenced })
    }

    /// What suppresses an instance with these labels: `silence <id>` or `alert <name>`.
    pub(crate) fn of_labels(&self, labels: &Fields) -> Option<String> {
        let silence = self.silences.iter().find(|(_, matcher)| matcher.matches(self.ctx, labels));
        let alert = || {
            self.firing.iter().find(|(_, theirs)| self.equal.iter().all(|name| theirs.get(name) == labels.get(name)))
        };
        silence.map(|(id, _)| format!("silence {id}")).or_else(|| alert().map(|(name, _)| format!("alert {name}")))
    }
}

/// Returns the suppressor of a notification whose instances were all silenced or inhibited while it was queued.
pub(crate) fn find_suppressor(
    database: &Arc<Database>,
    snapshot: &TenantSnapshot,
    notification: &Notification,
) -> Result<Option<String>> {
    let alarms = notification.event.is_some_and(|event| event != Event::Resolved);
    let Some(def) = snapshot.catalog.object(ObjectId(notification.object)).filter(|_| alarms) else {
        return Ok(None);
    };
    let alert = Object::load(def)?;
    if !Suppressors::are_possible(snapshot, &alert) {
        return Ok(None);
    }
    let ctx = Session::open_internal(database, snapshot.tenant, def.owner, Vec::new())?.context()?;
    let suppressors = Suppressors::of(&ctx, &alert)?;
    Ok(notification
        .instances
        .iter()
        .map(|instance| suppressors.of_labels(&instance.labels))
        .reduce(Option::and)
        .flatten())
}
