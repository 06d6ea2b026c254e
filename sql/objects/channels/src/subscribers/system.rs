//! `sys.deliveries`.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects::{role_name, schema_name};
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::derived::filter_message;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, SystemRelation};
use sightline_lifecycle::statement::trigger_shown;
use sightline_lifecycle::system::objects::{last_run, listed, next_run, show_message};
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;

use super::Subscriber;
use crate::outbox::{Fields, load_sending_error};

pub(crate) const RELATION: SystemRelation = SystemRelation::declare(
    Exposure::Objects(&[ObjectKind::Delivery], &["last_error"]),
    SHAPE,
    build_rows,
    "[Subscriptions](deliveries.md) to dashboards, reports and alerts.",
);

const SHAPE: &str = "15923\tsys\tdeliveries\tv
    delivery_id:oid          The delivery's OID.
    schema_name:name         The delivery's schema.
    name:name                The delivery's name.
    target_kind:text         `dashboard`, `report` or `alert`.
    target_schema:name       The schema of what it delivers.
    target:name              The name of what it delivers.
    channel:name             The channel of VIA.
    address:text             The address of TO, or NULL.
    trigger:text             When it is sent; `MANUAL` for an alert.
    time_zone:text           The time zone of its trigger and its filters.
    options:jsonb            The options of WITH, as an object.
    owner:name               The subscriber, whose privileges apply.
    enabled:bool             False while it is paused.
    next_run_at:timestamptz  When it is due next, or NULL.
    last_run_at:timestamptz  When its last run started, or NULL.
    last_error:text          Why it cannot be sent, or what went wrong with its last run or message; or NULL.";

fn build_rows(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    listed(ctx, relation, Some(ObjectKind::Delivery), &|delivery, job| {
        let (subscriber, Object { def, clauses }) = (Subscriber::load(&ctx.snapshot.catalog, delivery)?, delivery);
        let (target, last) = (&subscriber.target.def, last_run(job));
        let options = clauses.options.iter().map(|(key, _)| (key.clone(), delivery.option(key).into()));
        let refusal = subscriber.authorize_sending(ctx).err();
        let refusal = refusal
            .map(|e| e.get_detail().map_or(e.message().to_string(), |detail| format!("{}. {detail}", e.message())));
        let failure = last.filter(|run| run.status.is_failure()).and_then(|run| show_message(ctx, def, run));
        let failure = failure.or(filter_message(ctx, def, load_sending_error(&ctx.snapshot, def.id)?));
        Ok(vec![
            target.kind.noun().into(),
            schema_name(ctx, target.schema.0).map(str::to_string).into(),
            (&target.name).into(),
            (&subscriber.channel.def.name).into(),
            clauses.delivery.to.clone().into(),
            trigger_shown(ctx, &def.trigger).into(),
            (&def.time_zone).into(),
            Value::json(&options.collect::<Fields>()),
            role_name(ctx, def.owner.0).into_owned().into(),
            def.paused.is_none().into(),
            next_run(def, Some(job)).into(),
            last.and_then(|run| run.started_at).into(),
            refusal.or(failure).into(),
        ])
    })
}
