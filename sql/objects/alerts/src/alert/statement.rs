//! Statements specific to alerts: clause validation, DRY RUN, ACKNOWLEDGE, SILENCE, and alert packs.

use std::ops::ControlFlow;
use std::sync::Arc;

use datafusion::logical_expr::LogicalPlan;
use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::catalog::rows::Value;
use sightline_context::catalog::{history, split_name};
use sightline_context::derived;
use sightline_context::duration::parse_duration_us;
use sightline_context::object::{Object, as_owner};
use sightline_context::query::QueryContext;
use sightline_lifecycle::record::{put, put_state, remove};
use sightline_lifecycle::statement::query::reads_clock;
use sightline_lifecycle::statement::{define, load_usable, return_rows, run_common};
use sightline_lifecycle::trigger::{self, Times, duration};
use sightline_session::answer::Answer;
use sightline_session::session::Session;
use sightline_session::statement::done;
use sightline_storage::catalog::Trigger;
use sightline_storage::catalog::tenant::DEFAULT_TENANT;
use sightline_storage::records::{RecordKey, RecordKind};
use sightline_syntax::parser::object::{Name, ObjectStatement, Reference, Route, TriggerClause, Verb, Window};
use sightline_syntax::parser::{self, Body};
use sightline_syntax::walk;
use sightline_types::alert::Event;
use sightline_types::codec::datetime::{US_PER_DAY, US_PER_SECOND};
use sightline_types::codec::datetime_input::parse_timestamptz;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ObjectId;
use sightline_types::object_kind::ObjectKind;
use sightline_types::sql_type::SqlType;
use sqlparser::ast::{BinaryOperator, Expr};

use super::machine::State;
use super::observe::{self, Observed};
use super::silence::{ALL, Matcher, Silence, no_label};
use super::{AlertStatus, Transition};
use crate::command;

/// Packs by name.
const PACKS: [(&str, &str); 3] = [
    ("server", include_str!("packs/server.sql")),
    ("cluster", include_str!("packs/cluster.sql")),
    ("security", include_str!("packs/security.sql")),
];
/// How long an ended silence stays visible, in microseconds.
const SILENCE_KEPT_US: i64 = 7 * US_PER_DAY;

pub(super) const DRY_RUN_COLUMNS: &[(&str, SqlType)] = &[
    ("labels", SqlType::Jsonb),
    ("values", SqlType::Jsonb),
    ("from_state", SqlType::Text),
    ("to_state", SqlType::Text),
    ("severity", SqlType::Text),
    ("event", SqlType::Text),
];

pub(super) async fn run_statement(session: &mut Session, statement: &ObjectStatement) -> Result<Answer> {
    let (ctx, tag) = (session.context()?, statement.command());
    let load = |name: &Name| load_usable(&ctx, ObjectKind::Alert, name);
    let count = match &statement.verb {
        Verb::DryRun { name, limit } => return return_rows(statement, dry_run(&ctx, &load(name)?, *limit).await?),
        Verb::Acknowledge { alert, condition, length, comment } => {
            acknowledge(session, &ctx, &load(alert)?, condition.as_deref(), Some((length, comment)))?
        }
        Verb::Unacknowledge { alert, condition } => {
            acknowledge(session, &ctx, &load(alert)?, condition.as_deref(), None)?
        }
        Verb::Silence { alert, condition, window, comment } => {
            let alert = alert.as_ref().map(load).transpose()?;
            silence(session, &ctx, alert.as_ref(), condition.as_deref(), window, comment.clone())?;
            return Ok(done(tag));
        }
        Verb::Unsilence { alert, condition } => {
            unsilence(session, &ctx, alert.as_ref().map(load).transpose()?.as_ref(), condition.as_deref())?
        }
        Verb::InstallPack { pack, channel } => {
            Box::pin(install_pack(session, pack, channel.as_deref())).await?;
            return Ok(done(tag));
        }
        _ => return run_common(session, statement, statement.kind).await,
    };
    Ok(done(format!("{tag} {count}")))
}

/// Rejects invalid clauses of an alert, and warns of blind spots.
pub(super) fn check(session: &mut Session, ctx: &QueryContext, alert: &Object) -> Result<()> {
    let c = &alert.clauses;
    let wait = c.group.iter().flat_map(|(_, wait)| wait);
    c.pending.iter().chain(&c.keep).chain(&c.repeat).chain(wait).try_for_each(|text| lasting(text).map(drop))?;
    if c.on_no_data.is_some() && c.levels.is_none() {
        return Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, "ON NO DATA needs WHEN … THEN")
            .detail("Without it no rows mean that all is well."));
    }
    if alert.says("missing", "fire") && c.levels.is_none() {
        return Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, "missing = 'fire' needs WHEN")
            .detail("Without WHEN, a key without a row is healthy."));
    }
    let (observed, planned) = Observed::planned(&as_owner(ctx, &alert.def)?, alert)?;
    let problem = match (is_grouped(&planned.plan), &c.levels) {
        (Some(false), None) => Some((
            "the query of the alert always returns one row, so the alert always fires",
            "Add a condition, as in WHEN count > 0, or a HAVING clause.",
        )),
        (Some(true), Some(_)) if !observed.is_keyed() => Some((
            "the query of the alert has GROUP BY, and the alert fails if it returns more than one row",
            "Name the grouping columns in KEYED BY.",
        )),
        _ => None,
    };
    if let Some((text, hint)) = problem {
        session.notice(Notice { hint: Some(hint.to_string()), ..Notice::warning(SqlState::new("01000"), text) });
    }
    let labels = observed.labels(alert);
    let mut named = c.group.iter().flat_map(|(by, _)| by).chain(c.inhibited.iter().flat_map(|(_, equal)| equal));
    named.find(|name| !labels.contains(name)).map_or(Ok(()), |name| Err(no_label(name, &labels)))?;
    if let Some(command) = &c.command {
        ctx.limits.show_alert_rows(Some(observed.given(&Default::default())?));
        let checked = command::check(session, command, None, true);
        ctx.limits.show_alert_rows(None);
        checked?;
    }
    let times = Times::of(&alert.def.trigger)?;
    let every = times
        .after(ctx.now_us)
        .and_then(|first| times.interval(first))
        .filter(|_| !matches!(alert.def.trigger, Trigger::Change { .. }));
    if let Some((every, back)) = every.zip(look_back(&observe::query(alert)?)?).filter(|(every, back)| back < every) {
        let text = format!("the alert is evaluated every {} and looks back only {}", duration(every), duration(back));
        let hint =
            Some("What happens in between is never seen: evaluate it more often, or look back further.".to_string());
        session.notice(Notice { hint, ..Notice::warning(SqlState::new("01000"), text) });
    }
    Ok(())
}

/// Whether the rows of a query are groups (true) or the one row of an aggregate without GROUP BY (false); none if neither is certain.
fn is_grouped(plan: &LogicalPlan) -> Option<bool> {
    match plan {
        LogicalPlan::Aggregate(aggregate) => Some(!aggregate.group_expr.is_empty()),
        LogicalPlan::Projection(_) | LogicalPlan::SubqueryAlias(_) | LogicalPlan::Window(_) => {
            is_grouped(plan.inputs()[0])
        }
        LogicalPlan::Sort(sort) if sort.fetch.is_none() => is_grouped(&sort.input),
        LogicalPlan::Filter(filter) => is_grouped(&filter.input).filter(|grouped| *grouped),
        _ => None,
    }
}

/// The longest `x > now() - interval '…'` of a query, in microseconds.
fn look_back(query: &str) -> Result<Option<i64>> {
    let mut longest = None;
    let _: ControlFlow<()> = walk::expressions(&parser::query(query)?, |expr| {
        if let Expr::BinaryOp { op: BinaryOperator::Gt | BinaryOperator::GtEq, right: since, .. }
        | Expr::Between { low: since, .. } = expr
            && let Expr::BinaryOp { left, op: BinaryOperator::Minus, right } = since.as_ref()
            && matches!(left.as_ref(), Expr::Function(call) if reads_clock(call))
        {
            longest = longest.max(right.to_string().split('\'').nth(1).and_then(|text| parse_duration_us(text).ok()));
        }
        ControlFlow::Continue(())
    });
    Ok(longest)
}

/// Parses a duration of at least a second into microseconds.
pub(crate) fn lasting(text: &str) -> Result<i64> {
    let short = || {
        Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid duration \"{text}\""))
            .detail("It must be a second at least.")
    };
    Some(parse_duration_us(text)?).filter(|us| *us >= US_PER_SECOND).ok_or_else(short)
}

/// The transitions that an evaluation would make now, worst first.
async fn dry_run(ctx: &QueryContext, alert: &Object, limit: Option<u64>) -> Result<Vec<Vec<Value>>> {
    derived::check_session(ctx, alert.def.id.0)?;
    let observed = Observed::of(&as_owner(ctx, &alert.def)?, alert).await?;
    let standing = AlertStatus::of(ctx, alert)?;
    let mut transitions = standing.advance(alert, Ok(&observed), standing.time_after(ctx))?;
    transitions.sort_by_cached_key(|x| {
        (std::cmp::Reverse(x.instance.phase.state), serde_json::json!(x.instance.labels).to_string())
    });
    let row = |Transition { from, instance, event, .. }| {
        let to = instance.phase;
        let severity = (to.state != State::Ok).then_some(to.severity.name());
        vec![
            Value::json(&instance.labels),
            Value::json(&instance.values),
            from.state.name().into(),
            to.state.name().into(),
            severity.into(),
            event.map(Event::name).into(),
        ]
    };
    Ok(transitions.into_iter().take(limit.map_or(usize::MAX, |limit| limit as usize)).map(row).collect())
}

/// Runs ACKNOWLEDGE if `said` has its FOR and COMMENT, or else UNACKNOWLEDGE. Returns the number of instances affected.
fn acknowledge(
    session: &mut Session,
    ctx: &Arc<QueryContext>,
    alert: &Object,
    condition: Option<&str>,
    said: Option<(&Option<String>, &Option<String>)>,
) -> Result<usize> {
    let (allowed, _, matcher) = matcher(ctx, Some(alert), condition)?;
    let length_us = said.map(|(length, _)| length.as_deref().map_or(Ok(i64::MAX), lasting)).transpose()?;
    let (mut standing, mut rows, actor) = (AlertStatus::of(ctx, alert)?, Vec::new(), &ctx.identity.role_name);
    let meant = standing.instances.iter_mut().filter(|(_, i)| i.phase.fires() && (said.is_some() || i.ack.is_some()));
    for (fingerprint, instance) in meant.filter(|(_, i)| matcher.matches(ctx, &i.labels)) {
        instance.phase.acked_until = length_us.map(|us| ctx.now_us.saturating_add(us));
        instance.ack = said.map(|(_, comment)| (actor.clone(), ctx.now_us, comment.clone()));
        let reason = Some(if said.is_some() { "acknowledged" } else { "unacknowledged" });
        let noted = Transition {
            fingerprint: fingerprint.clone(),
            from: instance.phase,
            instance: instance.clone(),
            event: None,
            reason,
        };
        rows.push(noted.history_row(alert, ctx.now_us, Some(actor)));
    }
    let count = rows.len();
    if let Some(append) = history::ALERTS.append(&ctx.snapshot, rows)? {
        session.apply(allowed, vec![put_state(&ctx.snapshot, alert.def.id, &standing), append])?;
    }
    Ok(count)
}

/// SILENCE of one alert or of all.
fn silence(
    session: &mut Session,
    ctx: &Arc<QueryContext>,
    alert: Option<&Object>,
    condition: Option<&str>,
    window: &Window,
    comment: Option<String>,
) -> Result<()> {
    let (allowed, object, _) = matcher(ctx, alert, condition)?;
    let (ends_at, recurs) = match window {
        Window::For(length) => (Some(ctx.now_us.saturating_add(lasting(length)?)), None),
        Window::Until(end) => (Some(parse_timestamptz(end, &sightline_plan::style_now(ctx))?), None),
        Window::Cron { expression, length, zone } => {
            let clause = TriggerClause::Cron { expression: expression.clone(), zone: zone.clone() };
            let trigger = trigger::read(&clause, &ctx.settings, ctx.now_us, &|_| Ok(0))?;
            (None, Some((lasting(length)?, expression.clone(), trigger.zone().unwrap_or_default().to_string())))
        }
    };
    let (predicate, author) = (condition.map(str::to_string), ctx.identity.role_name.clone());
    let silence = Silence { predicate, starts_at: ctx.now_us, ends_at, recurs, author, comment };
    if silence.has_ended(ctx.now_us) {
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "the silence would end before it begins"));
    }
    let old = Silence::all_of(&ctx.snapshot, object)?
        .into_iter()
        .filter(|(_, old)| old.has_ended(ctx.now_us - SILENCE_KEPT_US));
    let key = RecordKey { kind: RecordKind::Silence, object, name: uuid::Uuid::new_v4().simple().to_string() };
    session.apply(
        allowed,
        old.map(|(key, _)| remove(&ctx.snapshot, key)).chain([put(&ctx.snapshot, key, &silence)]).collect(),
    )
}

/// Ends the target's silences with this condition, or all of them if none is given. Returns their number.
fn unsilence(
    session: &mut Session,
    ctx: &Arc<QueryContext>,
    alert: Option<&Object>,
    condition: Option<&str>,
) -> Result<usize> {
    let (allowed, object, matcher) = matcher(ctx, alert, condition)?;
    let mut ops = Vec::new();
    for (key, silence) in Silence::all_of(&ctx.snapshot, object)? {
        if !silence.has_ended(ctx.now_us)
            && (condition.is_none() || Matcher::new(silence.predicate.as_deref())? == matcher)
        {
            ops.push(put(&ctx.snapshot, key.clone(), &Silence { ends_at: Some(ctx.now_us), ..silence }));
        }
    }
    let count = ops.len();
    session.apply(allowed, ops).map(|()| count)
}

/// Checks the privilege on one alert or on all alerts, and validates a condition on labels.
fn matcher(
    ctx: &Arc<QueryContext>,
    alert: Option<&Object>,
    condition: Option<&str>,
) -> Result<(Allowed, ObjectId, Matcher)> {
    let allowed = authorize(&ctx.identity, alert.map_or(Action::SilenceAll, |alert| Action::UseObject(&alert.def)))?;
    // A condition would test the labels of instances.
    alert.filter(|_| condition.is_some()).map_or(Ok(()), |alert| derived::check_session(ctx, alert.def.id.0))?;
    // An alert whose query fails can still be silenced.
    let labels =
        alert.and_then(|alert| Some(Observed::planned(&as_owner(ctx, &alert.def).ok()?, alert).ok()?.0.labels(alert)));
    let matcher = Matcher::new(condition)?;
    matcher.check(ctx, labels.as_deref())?;
    Ok((allowed, alert.map_or(ALL, |alert| alert.def.id), matcher))
}

/// Creates the alerts of a pack that are missing; they notify a channel if one is named.
async fn install_pack(session: &mut Session, pack: &str, channel: Option<&str>) -> Result<()> {
    let Some((_, script)) = PACKS.iter().find(|(name, _)| *name == pack) else {
        return Err(Error::new(SqlState::UNDEFINED_OBJECT, format!("pack \"{pack}\" does not exist"))
            .hint(format!("Valid packs are {}.", PACKS.map(|(name, _)| name).join(", "))));
    };
    if pack == "server" && session.identity().tenant_name != DEFAULT_TENANT {
        let message = "sys.metrics is empty in this database, so the alerts on the server's resources get no data";
        let hint = format!(
            "Install the pack in the database {DEFAULT_TENANT}, where it also watches the jobs of all tenants."
        );
        session.notice(Notice { hint: Some(hint), ..Notice::warning(SqlState::new("01000"), message) });
    }
    let route =
        |name| vec![Route { channel: Reference { name, oid: 0 }, template: None, events: None, min_severity: None }];
    let notify = channel.map(split_name).transpose()?.map(route);
    for statement in parser::parse(script)? {
        if let Body::Object(statement) = &statement.body
            && let Verb::Create(mut create) = statement.verb.clone()
        {
            create.clauses.notify.clone_from(&notify);
            define::create(session, &create).await?;
        }
    }
    Ok(())
}
