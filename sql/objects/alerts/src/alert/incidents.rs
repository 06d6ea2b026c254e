//! Closes incidents at their receivers when DDL ends them: a drop, a removed route, or a change of name or labels.
//!
//! The statement queues the `resolved` notifications. It does not write the alert's status, because each evaluation does,
//! and would make the statement's transaction fail. It leaves a record for the next evaluation instead.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use sightline_channels::outbox::{Fields, Notification, Outbox};
use sightline_context::answer::Notice;
use sightline_context::database::identity_of;
use sightline_context::object::{Object, RESTORE_PAUSE_REASON};
use sightline_context::query::QueryContext;
use sightline_lifecycle::dump::build_warning;
use sightline_lifecycle::record::{decoded, put, remove, try_ops};
use sightline_storage::catalog::TenantDef;
use sightline_storage::command::Op;
use sightline_storage::records::{RecordKey, RecordKind};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_syntax::parser::object::Route;
use sightline_types::alert::Event;
use sightline_types::error::Result;
use sightline_types::ids::ObjectId;
use sightline_types::object_kind::ObjectKind;

use super::route::{News, build_notifications};
use super::{AlertStatus, Transition, own_labels};

/// How long DROP DATABASE waits for its notifications, which are dropped with it.
const DELIVERY_WAIT: Duration = Duration::from_secs(10);
const DELIVERY_POLL: Duration = Duration::from_millis(50);

/// The key of the record that marks the incidents as closed. It holds the LABELS that the instances still have.
fn closed_key(object: ObjectId) -> RecordKey {
    RecordKey { kind: RecordKind::State, object, name: "closed".to_string() }
}

/// The `resolved` notifications for the open incidents of these routes, each with its channel's OID.
fn close(
    ctx: &QueryContext,
    object: &Object,
    closes: impl Fn(&Route) -> bool,
    reason: &'static str,
) -> Result<Vec<(u32, Notification)>> {
    let notifies =
        matches!(object.def.kind, ObjectKind::Alert | ObjectKind::Schedule) && object.clauses.notify.is_some();
    if !notifies || ctx.snapshot.records.get(&closed_key(object.def.id)).is_some() {
        return Ok(Vec::new());
    }
    let status = AlertStatus::of(ctx, object)?;
    let t = status.time_after(ctx).max(ctx.database.engine.clock().now_us());
    let open = status.instances.into_iter().filter(|(_, instance)| instance.phase.fires() && instance.told);
    let ended = open.map(|(fingerprint, instance)| Transition {
        fingerprint,
        from: instance.phase,
        instance,
        event: None,
        reason: Some(reason),
    });
    let ended = ended.collect::<Vec<_>>();
    let news = ended.iter().map(|of| News { of, event: Event::Resolved, suppressed_by: None }).collect::<Vec<_>>();
    let mut all = Vec::new();
    for (number, route) in object.clauses.notify.iter().flatten().enumerate().filter(|(_, route)| closes(route)) {
        let built = build_notifications(ctx, object, (number, route), &news, t, true)?;
        all.extend(built.into_iter().map(|(notification, _)| (route.channel.oid, notification)));
    }
    Ok(all)
}

/// Queues notifications. Those for a channel in `dropped` outlive the channel, if its receiver tracks incidents.
fn queue(
    snapshot: &TenantSnapshot,
    notifications: Vec<(u32, Notification)>,
    dropped: &BTreeSet<u32>,
) -> Result<Vec<Op>> {
    let mut ops = Vec::new();
    for (channel, notification) in notifications {
        let mut outbox = Outbox::of(snapshot, channel)?;
        if !dropped.contains(&channel) {
            outbox.queue(notification);
        } else if outbox.channel.says("stateful", "true") {
            outbox.queue_beyond_drop(notification);
        }
        ops.extend(outbox.finish()?);
    }
    Ok(ops)
}

/// Closes the incidents of the alerts and schedules that `drops` drop.
pub(crate) fn close_dropped(ctx: &Arc<QueryContext>, drops: &[Op]) -> Result<Vec<Op>> {
    let dropped = drops.iter().filter_map(|op| if let Op::DropObject(id) = op { Some(id.0) } else { None });
    let (dropped, mut notifications) = (dropped.collect::<BTreeSet<_>>(), Vec::new());
    for oid in &dropped {
        // An object that cannot be read must still be droppable.
        let Ok(object) = Object::by_oid(&ctx.snapshot.catalog, *oid) else { continue };
        notifications.extend(close(ctx, &object, |_| true, "dropped").unwrap_or_default());
        let queued = ctx.snapshot.records.of(RecordKind::Notification, object.def.id);
        let queued = queued.filter_map(|(_, record)| decoded::<Notification>(record).ok());
        notifications.extend(queued.filter(|n| n.event == Some(Event::Resolved)).map(|n| (*oid, n)));
    }
    queue(&ctx.snapshot, notifications, &dropped)
}

/// Closes the incidents of a tenant that is about to be dropped, at the receivers that track them.
pub(crate) async fn close_tenant(ctx: &QueryContext, tenant: &TenantDef) -> Option<Notice> {
    // Only other nodes can tell whether it has any.
    if !ctx.database.engine.holds_group(tenant.group) {
        return None;
    }
    let is_closed = deliver_closings(ctx, tenant).await.unwrap_or(false);
    let message = format!("not all incidents of database \"{}\" could be closed", tenant.name);
    (!is_closed).then(|| build_warning(message, "Resolve them at their receivers."))
}

/// Returns whether all notifications have left the queue. It waits for one attempt at each.
async fn deliver_closings(ctx: &QueryContext, tenant: &TenantDef) -> Result<bool> {
    let (engine, started) = (&ctx.database.engine, Instant::now());
    let keys = loop {
        let snapshot = engine.snapshot(tenant.id)?;
        let identity = identity_of(&ctx.meta, &snapshot, tenant.owner)?;
        let inside = QueryContext { identity, ..ctx.with_snapshot(snapshot.clone(), None) };
        let is_stateful = |route: &Route| {
            Object::by_oid(&snapshot.catalog, route.channel.oid).is_ok_and(|channel| channel.says("stateful", "true"))
        };
        // The incidents of a restored copy are its original's.
        let own = snapshot.catalog.objects.values().filter(|def| {
            def.paused.as_ref().is_none_or(|paused| paused.reason.as_deref() != Some(RESTORE_PAUSE_REASON))
        });
        let objects = own.filter_map(|def| Object::load(def).ok());
        let closings = objects.flat_map(|object| close(&inside, &object, is_stateful, "dropped").unwrap_or_default());
        let ops = queue(&snapshot, closings.collect(), &BTreeSet::new())?;
        let records = ops.iter().filter_map(|op| if let Op::PutRecord(change) = op { Some(&change.key) } else { None });
        let keys = Vec::from_iter(records.filter(|key| key.kind == RecordKind::Notification).cloned());
        if keys.is_empty() || try_ops(&ctx.database, None, &snapshot, ops).await? {
            break keys;
        }
        if started.elapsed() > DELIVERY_WAIT {
            return Ok(false);
        }
    };
    if engine.is_clustered() && !keys.is_empty() {
        engine.barrier(&[tenant.group]).await?;
    }
    loop {
        let snapshot = engine.snapshot(tenant.id)?;
        let queued = keys.iter().filter_map(|key| snapshot.records.get(key));
        let queued = queued.map(decoded::<Notification>).collect::<Result<Vec<_>>>()?;
        let has_failed =
            |notification: &Notification| notification.attempts > 0 && notification.next_attempt_at.is_some();
        if queued.iter().all(has_failed) || started.elapsed() > DELIVERY_WAIT {
            return Ok(queued.is_empty());
        }
        tokio::time::sleep(DELIVERY_POLL).await;
    }
}

/// Closes the incidents that the new definition would never close.
pub(crate) fn close_changed(ctx: &QueryContext, old: &Object, new: &Object) -> Result<Vec<Op>> {
    let identity = |o: &Object| (o.def.name.clone(), own_labels(o), o.clauses.group.clone().unwrap_or_default().0);
    let renamed = identity(old) != identity(new);
    let continues = |route: &Route| {
        let takes_resolved = |other: &Route| other.events.is_none() || other.events == route.events;
        let mut routes = new.clauses.notify.iter().flatten();
        routes.any(|other| {
            other.channel.oid == route.channel.oid && other.min_severity <= route.min_severity && takes_resolved(other)
        })
    };
    let notifications = close(ctx, old, |route| renamed || !continues(route), "definition")?;
    let closed =
        (renamed && !notifications.is_empty()).then(|| put(&ctx.snapshot, closed_key(old.def.id), &own_labels(old)));
    Ok(queue(&ctx.snapshot, notifications, &BTreeSet::new())?.into_iter().chain(closed).collect())
}

/// After [`close_changed`], relabels the instances and marks those that still fire to be reported again.
pub(super) fn reopen(snapshot: &TenantSnapshot, object: &Object, status: &mut AlertStatus) -> Result<Option<Op>> {
    let key = closed_key(object.def.id);
    let Some(record) = snapshot.records.get(&key) else { return Ok(None) };
    let (old, new): (Fields, _) = (decoded(record)?, own_labels(object));
    for instance in status.instances.values_mut() {
        (instance.owed, instance.told) = (instance.phase.fires(), false);
    }
    for labels in status.instances.values_mut().map(|instance| &mut instance.labels).chain(status.expected.values_mut())
    {
        labels.retain(|name, value| old.get(name) != Some(value));
        new.iter().for_each(|(name, value)| _ = labels.entry(name).or_insert(value.clone()));
    }
    Ok(Some(remove(snapshot, &key)))
}
