//! What `sys` tells of channels, of their templates and secrets, and of what they deliver. No value of a secret is here.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_context::secret_key::is_placeholder;
use sightline_storage::records::RecordKind;
use sightline_syntax::parser::object::OptionValue;
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;

use super::objects::listed;
use super::schedules::number;
use crate::alert::Fields;
use crate::outbox::{ChannelStatus, Notification};
use crate::record::{decoded, state};
use crate::statement::definition;

pub(super) const CHANNELS: &str = "15113\tsys\tchannels\tv\tchannel_id:oid schema_name:name name:name type:text options:jsonb \
     queued:int8 last_ok_at:timestamptz last_error:text";

pub(super) fn channels(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    listed(ctx, relation, Some(ObjectKind::Channel), &|channel, _| {
        let ChannelStatus { last_ok_at, last_error, .. } = state(&ctx.snapshot, channel.def.id)?.unwrap_or_default();
        let shown = |value| if let OptionValue::Text(text) = value { text } else { value.to_string() };
        let options =
            definition(ctx, &channel.def)?.clauses.options.into_iter().map(|(key, value)| (key, shown(value).into()));
        let queued = ctx.snapshot.records.of(RecordKind::Notification, channel.def.id).count();
        Ok(vec![
            channel.of_type().to_string().into(),
            Value::json(&options.collect::<Fields>()),
            number(queued as u64),
            last_ok_at.into(),
            last_error.into(),
        ])
    })
}

pub(super) const TEMPLATES: &str = "15114\tsys\ttemplates\tv\ttemplate_id:oid schema_name:name name:name locale:text format:text \
     subject:text body:text version:int8";

pub(super) fn templates(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    listed(ctx, relation, Some(ObjectKind::Template), &|Object { def, clauses: c }, _| {
        let format = c.format.as_ref().map_or("text".into(), Value::from);
        Ok(vec![c.locale.clone().into(), format, c.subject.clone().into(), c.body.clone().into(), def.version.into()])
    })
}

pub(super) const SECRETS: &str = "15115\tsys\tsecrets\tv\tsecret_id:oid schema_name:name name:name created_at:timestamptz \
     rotated_at:timestamptz placeholder:bool";

pub(super) fn secrets(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    listed(ctx, relation, Some(ObjectKind::Secret), &|Object { def, .. }, _| {
        let rotated_at = Some(def.since).filter(|at| *at > def.created_at);
        Ok(vec![def.created_at.into(), rotated_at.into(), is_placeholder(def).into()])
    })
}

pub(super) const NOTIFICATIONS: &str = "15116\tsys\tnotifications\tv\tnotification_id:text kind:text object_id:int8 name:text \
     group_key:jsonb event:text channel:text status:text suppressed_by:text attempts:int8 \
     created_at:timestamptz next_attempt_at:timestamptz delivered_at:timestamptz provider_status:int4 \
     error:text instances:jsonb";

/// Those that are not over yet; who sees which is decided together with the others.
pub(super) fn notifications(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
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
