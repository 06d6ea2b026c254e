//! The `sys` relations for channels, templates, secrets and notifications. They never show the value of a secret.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::derived::filter_message;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, SystemRelation};
use sightline_context::secret_key::is_placeholder;
use sightline_lifecycle::record::{decoded, state};
use sightline_lifecycle::statement::show_definition;
use sightline_lifecycle::system::number;
use sightline_lifecycle::system::objects::listed;
use sightline_storage::records::RecordKind;
use sightline_syntax::parser::object::OptionValue;
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;

use crate::outbox::{ChannelStatus, Fields, Notification};
use crate::template::kind::Template;

pub(crate) const RELATIONS: &[SystemRelation] = &[
    SystemRelation::declare(
        Exposure::Objects(&[ObjectKind::Channel], &["last_error"]),
        CHANNELS,
        channels,
        "Notification channels and the state of their deliveries.",
    ),
    SystemRelation::declare(Exposure::Nothing, TEMPLATES, templates, "Message templates."),
    SystemRelation::declare(Exposure::Nothing, SECRETS, secrets, "The names of secrets, never their values."),
    SystemRelation::declare(
        Exposure::Objects(
            &[ObjectKind::Alert, ObjectKind::Schedule, ObjectKind::Delivery],
            &["group_key", "error", "instances"],
        ),
        NOTIFICATIONS,
        notifications,
        "Pending notifications, and those of the last 30 days.",
    ),
];

const CHANNELS: &str = "15113\tsys\tchannels\tv
    channel_id:oid          The channel's OID.
    schema_name:name        The channel's schema.
    name:name               The channel's name.
    type:text               Its [type](channels.md#types-and-options), such as `email`.
    options:jsonb           Its options, as an object. Secrets appear by name.
    queued:int8             Notifications that await delivery, excluding those of campaigns.
    last_ok_at:timestamptz  The last successful delivery; NULL before the first.
    last_error:text         The error of the last attempt; NULL if it succeeded, or if policies or masks hide it.";

fn channels(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    listed(ctx, relation, Some(ObjectKind::Channel), &|channel, _| {
        let ChannelStatus { last_ok_at, last_error, .. } = state(&ctx.snapshot, channel.def.id)?.unwrap_or_default();
        let shown = |value| if let OptionValue::Text(text) = value { text } else { value.to_string() };
        let options = show_definition(ctx, &channel.def)?
            .clauses
            .options
            .into_iter()
            .map(|(key, value)| (key, shown(value).into()));
        let queued = ctx.snapshot.records.of(RecordKind::Notification, channel.def.id).count();
        Ok(vec![
            channel.of_type().to_string().into(),
            Value::json(&options.collect::<Fields>()),
            number(queued as u64),
            last_ok_at.into(),
            filter_message(ctx, &channel.def, last_error).into(),
        ])
    })
}

const TEMPLATES: &str = "15114\tsys\ttemplates\tv
    template_id:oid   The template's OID.
    schema_name:name  The template's schema.
    name:name         The template's name.
    locale:text       Its LOCALE; NULL if it has none.
    format:text       `text`, `markdown`, `html` or `json`.
    subject:text      The template of the subject; NULL if it has none.
    body:text         The template of the body.
    version:int8      The version of its definition, from 1.";

fn templates(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    listed(ctx, relation, Some(ObjectKind::Template), &|template, _| {
        let Template { format, subject, body } = Template::read(template)?;
        let texts = [template.clauses.locale.as_deref(), Some(format), subject, Some(body)];
        Ok(texts.into_iter().map(|text| text.map(str::to_string).into()).chain([template.def.version.into()]).collect())
    })
}

const SECRETS: &str = "15115\tsys\tsecrets\tv
    secret_id:oid           The secret's OID.
    schema_name:name        The secret's schema.
    name:name               The secret's name.
    created_at:timestamptz  When the secret was created.
    rotated_at:timestamptz  When the value was last replaced; NULL if never.
    placeholder:bool        Whether it has no value yet, as after restoring a dump.";

fn secrets(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    listed(ctx, relation, Some(ObjectKind::Secret), &|Object { def, .. }, _| {
        let rotated_at = Some(def.since).filter(|at| *at > def.created_at);
        Ok(vec![def.created_at.into(), rotated_at.into(), is_placeholder(def).into()])
    })
}

const NOTIFICATIONS: &str = "15116\tsys\tnotifications\tv
    notification_id:text         The identifier, which is the same for all attempts.
    kind:text                    `alert`, `schedule`, `delivery`, or `channel` for EXECUTE CHANNEL.
    object_id:int8               The OID of that alert, schedule, delivery or channel.
    name:text                    Its name.
    group_key:jsonb              The labels of the alert's GROUP BY, as an object.
    event:text                   `firing`, `escalated`, `deescalated`, `repeat`, `resolved`, `nodata`, `error`, \
                                 `delivery` for a dashboard or report, or `test` for EXECUTE CHANNEL.
    channel:text                 The channel that delivers it.
    status:text                  `queued`, `sending`, `retrying`, `delivered`, `failed`, `suppressed` or `superseded`.
    suppressed_by:text           `silence ID` or `alert NAME` if it was suppressed; otherwise NULL.
    attempts:int8                Delivery attempts, including one in progress.
    created_at:timestamptz       When it was queued.
    next_attempt_at:timestamptz  When the next attempt is due; NULL unless `queued` or `retrying`.
    delivered_at:timestamptz     When the receiver accepted it; NULL unless `delivered`.
    provider_status:int4         The HTTP or SMTP status of the last attempt, if any.
    error:text                   Why the last attempt failed, or NULL.
    instances:jsonb              The reported instances, as an array of objects; empty for a delivery.";

/// Lists the pending notifications. Their visibility is checked together with that of the stored ones.
fn notifications(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let (catalog, records) = (&ctx.snapshot.catalog, &ctx.snapshot.records);
    // The messages of campaigns are in `sys.campaign_actions`.
    let is_channel = |id: &_| catalog.object(*id).is_none_or(|def| def.kind == ObjectKind::Channel);
    let queued = records
        .objects(RecordKind::Notification)
        .filter(is_channel)
        .flat_map(|id| records.of(RecordKind::Notification, id));
    relation.of(queued.map(|(key, record)| {
        let n: Notification = decoded(record)?;
        let channel =
            catalog.object(key.object).map(|def| &def.name).or(n.retired.as_ref().map(|retired| &retired.name));
        Ok(n.row(channel.map_or("", String::as_str), n.status(), None, None))
    }))
}
