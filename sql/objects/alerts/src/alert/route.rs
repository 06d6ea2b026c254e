//! Turns the events of an evaluation into notifications: one for each channel, event and group.

use std::collections::BTreeMap;
use std::sync::Arc;

use sightline_channels::attachment::{Figure, Subject};
use sightline_channels::outbox::{Fields, Notification, Outbox, Reported};
use sightline_channels::subscribers::{Subscriber, list_subscribers};
use sightline_context::digest::identity;
use sightline_context::duration::parse_duration_us;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_storage::command::Op;
use sightline_syntax::parser::object::{Reference, Route};
use sightline_types::alert::Event;
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;

use super::figure::figure;
use super::silence::Suppressors;
use super::{Transition, episode_id, fields, health_of, onset};

/// An event of an instance, and what suppresses it, if anything.
pub(super) struct News<'a> {
    pub(super) of: &'a Transition,
    pub(super) event: Event,
    pub(super) suppressed_by: Option<String>,
}

impl News<'_> {
    /// An incident that was opened at a `stateful` receiver must be closed there, whatever suppresses it.
    fn find_suppressor(&self, stateful: bool) -> Option<&String> {
        self.suppressed_by.as_ref().filter(|_| !(stateful && self.event == Event::Resolved && self.of.instance.told))
    }
}

/// Queues notifications, records the suppressed ones, and marks both in the instances.
pub(super) fn route(
    ctx: &Arc<QueryContext>,
    alert: &Object,
    transitions: &mut [Transition],
    t: i64,
) -> Result<Vec<Op>> {
    if !transitions.iter().any(is_eventful) {
        return Ok(Vec::new());
    }
    let (routes, subscribers) =
        (alert.clauses.notify.as_deref().unwrap_or_default(), list_subscribers(ctx, &alert.def));
    if routes.is_empty() && subscribers.is_empty() {
        return Ok(Vec::new());
    }
    let news = news(transitions, t, || Suppressors::of(ctx, alert))?;
    let mut ops = Vec::new();
    for subscriber in subscribers.iter().filter(|_| !news.is_empty()) {
        ops.extend(notify_subscriber(ctx, alert, subscriber, &news, t)?);
    }
    for (number, route) in routes.iter().enumerate().filter(|_| !news.is_empty()) {
        let mut outbox = Outbox::of(&ctx.snapshot, route.channel.oid)?;
        let stateful = outbox.channel.says("stateful", "true");
        for (notification, suppressed_by) in build_notifications(ctx, alert, (number, route), &news, t, stateful)? {
            match suppressed_by {
                Some(by) => outbox.suppress(&notification, &by),
                None if outbox.channel.shows_charts() && !notification.of_schedule => {
                    outbox.queue(Notification { figure: figure(ctx, alert, &notification), ..notification })
                }
                None => outbox.queue(notification),
            }
        }
        ops.extend(outbox.finish()?);
    }
    Ok(ops)
}

/// A subscriber gets what a route with the default events would. Suppressed ones are not recorded for each person.
fn notify_subscriber(
    ctx: &QueryContext,
    alert: &Object,
    subscriber: &Subscriber,
    news: &[News<'_>],
    t: i64,
) -> Result<Vec<Op>> {
    let Subscriber { delivery, channel, .. } = subscriber;
    let route = Route {
        channel: Reference { name: Vec::new(), oid: channel.def.id.0 },
        template: None,
        events: None,
        min_severity: None,
    };
    let mut outbox = Outbox::of(&ctx.snapshot, channel.def.id.0)?;
    // The OID is above the number of any route, so the ids differ.
    let built = build_notifications(ctx, alert, (delivery.def.id.0 as usize, &route), news, t, false)?;
    for (notification, _) in built.into_iter().filter(|(_, suppressed_by)| suppressed_by.is_none()) {
        let mut figure = figure(ctx, alert, &notification).filter(|_| channel.shows_charts());
        if let Some(Figure { subject, .. }) = &mut figure
            && let Subject::Object { oid, .. } = *subject
        {
            *subject = subscriber.build_subject(ctx, oid)?;
        }
        let (addressee, zone) = (Some(subscriber.build_addressee(ctx)?), delivery.def.time_zone.clone());
        outbox.queue(Notification { figure, addressee, zone, ..notification });
    }
    outbox.finish()
}

fn is_eventful(transition: &Transition) -> bool {
    transition.event.is_some() || transition.instance.owed
}

/// The notifications of one route, each with what suppresses it.
pub(super) fn build_notifications(
    ctx: &QueryContext,
    alert: &Object,
    (number, route): (usize, &Route),
    news: &[News<'_>],
    t: i64,
    stateful: bool,
) -> Result<Vec<(Notification, Option<String>)>> {
    let (by, wait) = alert.clauses.group.clone().unwrap_or_default();
    let wait_us = wait.as_deref().map_or(Ok(0), parse_duration_us)?;
    let of_schedule = alert.def.kind == ObjectKind::Schedule;
    let mut grouped = BTreeMap::new();
    for item @ News { of, event, .. } in news.iter().filter(|news| takes(route, news, of_schedule)) {
        let (resolved, suppressed_by) = (*event == Event::Resolved, item.find_suppressor(stateful));
        let group = by
            .iter()
            .filter_map(|name| Some((name.clone(), of.instance.labels.get(name)?.clone())))
            .collect::<Fields>();
        // "Has data again" or "was dropped" must not share a message with "is resolved".
        let cause =
            of.reason.filter(|reason| resolved && (*reason != "missing" || health_of(&of.fingerprint).is_some()));
        let id = identity(&(
            ctx.identity.tenant.0,
            alert.def.id.0,
            &group,
            t,
            event,
            route.channel.oid,
            number,
            suppressed_by,
            cause,
        ));
        let (notification, _) = grouped.entry(id.clone()).or_insert_with(|| {
            let notification = Notification {
                id,
                object: alert.def.id.0,
                name: alert.def.name.clone(),
                of_schedule,
                event: Some(*event),
                cause: cause.map(str::to_string),
                at: t,
                zone: alert.def.time_zone.clone(),
                group,
                annotations: fields(alert.clauses.annotations.as_deref()),
                template: route.template.as_ref().map(|template| template.oid),
                ..Notification::due(ctx.database.engine.clock().now_us(), wait_us)
            };
            (notification, suppressed_by.cloned())
        });
        notification.instances.push(reported(alert, of));
    }
    Ok(grouped.into_values().collect())
}

/// For a backtest: the names of the channels that would have been told of each instance, by fingerprint. Marks the instances as
/// [`route`] does.
pub(super) fn list_past_channels(
    ctx: &Arc<QueryContext>,
    alert: &Object,
    transitions: &mut [Transition],
    t: i64,
) -> Result<BTreeMap<String, Vec<String>>> {
    let mut channels = BTreeMap::<_, Vec<_>>::new();
    let Some(routes) = &alert.clauses.notify else { return Ok(channels) };
    let news = news(transitions, t, || Suppressors::of_silences(ctx, alert, |silence| silence.held_at(t)))?;
    for route in routes.iter().filter(|_| !news.is_empty()) {
        let channel = Object::by_oid(&ctx.snapshot.catalog, route.channel.oid)?;
        let stateful = channel.says("stateful", "true");
        for sent in news.iter().filter(|news| takes(route, news, false) && news.find_suppressor(stateful).is_none()) {
            channels.entry(sent.of.fingerprint.clone()).or_default().push(channel.def.name.clone());
        }
    }
    Ok(channels)
}

fn news<'a, 'b>(
    transitions: &'a mut [Transition],
    t: i64,
    find_suppressors: impl FnOnce() -> Result<Suppressors<'b>>,
) -> Result<Vec<News<'a>>> {
    let mut eventful = transitions.iter_mut().filter(|transition| is_eventful(transition)).peekable();
    if eventful.peek().is_none() {
        return Ok(Vec::new());
    }
    let suppressors = find_suppressors()?;
    let mut news = Vec::new();
    for of in eventful {
        let instance = &mut of.instance;
        let mut suppressed_by = suppressors.of_labels(&instance.labels);
        let event = if instance.owed && suppressed_by.is_none() { Some(onset(&of.fingerprint)) } else { of.event };
        let Some(event) = event else { continue };
        match (event, &suppressed_by) {
            (Event::Resolved, None) if !instance.told => suppressed_by = Some("that it fired was not sent".to_string()),
            (Event::Resolved | Event::Deescalated, _) => {}
            (_, Some(_)) => instance.owed = true,
            (_, None) => (instance.told, instance.owed, instance.phase.last_event_at) = (true, false, Some(t)),
        }
        news.push(News { of, event, suppressed_by });
    }
    Ok(news)
}

fn takes(route: &Route, News { of, event, suppressed_by: _ }: &News<'_>, of_schedule: bool) -> bool {
    let phase = of.instance.phase;
    let severity = if matches!(event, Event::Resolved | Event::Deescalated) { phase.peak } else { phase.severity };
    let lists = |event: Event| match &route.events {
        Some(events) => {
            events.contains(&event) || (of_schedule && event == Event::Error && events.contains(&Event::Firing))
        }
        None => event != Event::Deescalated,
    };
    // A route that did not receive "no data" does not need its resolution.
    let opened = *event != Event::Resolved || !of.instance.informs || lists(onset(&of.fingerprint));
    lists(*event) && opened && route.min_severity.is_none_or(|least| severity >= least)
}

fn reported(alert: &Object, of: &Transition) -> Reported {
    let phase = of.instance.phase;
    Reported {
        fingerprint: of.fingerprint.clone(),
        episode_id: episode_id(alert.def.id.0, &of.fingerprint, &phase),
        severity: phase.severity,
        since: phase.active_since,
        labels: of.instance.labels.clone(),
        values: of.instance.values.clone(),
        reason: of.reason.map(str::to_string),
    }
}
