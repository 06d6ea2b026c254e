//! `sys.objects` and what else tells of objects of all kinds, of entities and of probes. Everybody sees those that he has a privilege on.

use sightline_context::derived;
use std::sync::Arc;

use arrow::array::RecordBatch;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::catalog::{objects, relation_shown};
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::jobs::{Job, Run};
use sightline_types::error::Result;
use sightline_types::ids::ObjectId;
use sightline_types::object_kind::ObjectKind;

use crate::alert::fields;
use crate::statement::{definition, trigger_shown};
use crate::trigger::Times;

/// The objects that the session may see, of one kind or of all, and their runs.
pub(super) fn visible(
    ctx: &QueryContext,
    kind: Option<ObjectKind>,
) -> impl Iterator<Item = (&Arc<ObjectDef>, Option<&Arc<Job>>)> {
    let all = ctx.snapshot.catalog.objects.values().filter(move |def| kind.is_none_or(|kind| def.kind == kind));
    all.filter(|def| authorize(&ctx.identity, Action::SeeObject(def)).is_ok())
        .map(|def| (def, ctx.snapshot.jobs.get(&def.id.0)))
}

/// A row for each object of a kind: its OID, schema and name, and more.
pub(super) fn listed(
    ctx: &QueryContext,
    relation: &Relation,
    kind: Option<ObjectKind>,
    more: &dyn Fn(&Object, &Job) -> Result<Vec<Value>>,
) -> Result<RecordBatch> {
    relation.of(visible(ctx, kind).map(|(def, job)| {
        let schema = objects::schema_name(ctx, def.schema.0).map(str::to_string);
        Ok([
            vec![def.id.0.into(), schema.into(), (&def.name).into()],
            more(&Object::load(def)?, &job.cloned().unwrap_or_default())?,
        ]
        .concat())
    }))
}

/// The next moment about which nothing is decided yet.
pub(super) fn next_run(def: &ObjectDef, job: Option<&Job>) -> Option<i64> {
    let decided = job.map_or(0, |job| job.decided);
    Times::of(&def.trigger).ok()?.after(decided.max(def.since)).filter(|_| def.paused.is_none())
}

/// The last run that has begun and ended.
pub(super) fn last_run(job: &Job) -> Option<&Arc<Run>> {
    job.runs.values().rev().find(|run| run.started_at.is_some() && run.status.is_over())
}

/// The message of a run, unless it may quote a row that is hidden from the session's role.
pub(super) fn show_message(ctx: &QueryContext, def: &ObjectDef, run: &Run) -> Option<String> {
    derived::filter_message(ctx, def, run.message.clone())
}

pub(super) const OBJECTS: &str = "15101\tsys\tobjects\tv
    object_id:oid              The object's OID.
    schema_name:name           The object's schema.
    name:name                  The object's name.
    kind:text                  Such as `alert`, `schedule` or `materialized view`.
    owner:name                 The role that owns it.
    enabled:bool               False while it is paused.
    paused_reason:text         Why it is paused, if recorded and not hidden by policies or masks.
    consecutive_failures:int8  Failed runs since the last success.
    definition:text            The CREATE statement.
    definition_version:int8    The version of the definition, from 1.
    comment:text               Its comment, or NULL.
    created_at:timestamptz     When the object was created.
    privileges:_text           The access control list, as in `pg_class.relacl`.";

pub(super) fn objects(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    listed(ctx, relation, None, &|Object { def, .. }, job| {
        Ok(vec![
            def.kind.noun().into(),
            objects::role_name(ctx, def.owner.0).into_owned().into(),
            def.paused.is_none().into(),
            derived::show_pause_reason(ctx, def).into(),
            job.failures.into(),
            definition(ctx, def)?.to_string().into(),
            def.version.into(),
            def.comment.clone().into(),
            def.created_at.into(),
            sightline_context::catalog::access::of_object(ctx, def.id.0, def.owner),
        ])
    })
}

pub(super) const OBJECT_DEFINITIONS: &str = "15102\tsys\tobject_definitions\tv
    object_id:int8           The object's OID.
    definition_version:int8  The version of the definition, from 1.
    definition:text          The CREATE statement of this version.
    changed_by:text          The role that created or altered the object.
    changed_at:timestamptz   When it did so.";

pub(super) const OBJECT_DEPENDENCIES: &str = "15103\tsys\tobject_dependencies\tv
    object_id:oid      The OID of the dependent object.
    depends_on_id:oid  The OID of the object or relation that it needs.
    dep_type:text      `after` for a trigger, `notifies` for a channel, `reads` for a relation, or else `uses`.";

pub(super) fn object_dependencies(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    relation.of(visible(ctx, None).flat_map(|(def, _)| {
        def.depends_on().collect::<std::collections::BTreeSet<_>>().into_iter().map(|on| {
            let how = match ctx.snapshot.catalog.object(ObjectId(on)).map(|other| other.kind) {
                _ if def.trigger.parents().contains(&ObjectId(on)) => "after",
                Some(ObjectKind::Channel) => "notifies",
                Some(kind) if !kind.is_relation() => "uses",
                Some(_) | None => "reads",
            };
            Ok(vec![def.id.0.into(), on.into(), how.into()])
        })
    }))
}

pub(super) const ENTITIES: &str = "15104\tsys\tentities\tv
    entity_id:oid          The entity's OID.
    schema_name:name       The entity's schema.
    name:name              The entity's name.
    table_name:text        The table that it is defined on.
    key_columns:_text      The columns that identify a row.
    contact:jsonb          Maps each kind of address, such as `email`, to its column.
    locale_column:name     The column with each row's locale, or NULL.
    time_zone_column:name  The column with each row's time zone, or NULL.";

pub(super) fn entities(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    listed(ctx, relation, Some(ObjectKind::Entity), &|Object { clauses: c, .. }, _| {
        let table = c.on.as_ref().map(|on| relation_shown(ctx, on.oid));
        Ok(vec![
            table.into(),
            c.key.clone().into(),
            Value::json(&fields(c.contact.as_deref())),
            c.locale.clone().into(),
            c.zone.clone().into(),
        ])
    })
}

pub(super) const PROBES: &str = "15105\tsys\tprobes\tv
    probe_id:oid      The probe's OID.
    schema_name:name  The probe's schema.
    name:name         The probe's name.
    type:text         `http`, `tcp` or `postgres`.
    target:text       The URL, or `host:port`; NULL if the URL is a secret.
    trigger:text      When it runs, as SQL.
    enabled:bool      False while it is paused.";

pub(super) fn probes(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    listed(ctx, relation, Some(ObjectKind::Probe), &|probe, _| {
        let address = probe.option("host").zip(probe.option("port")).map(|(host, port)| format!("{host}:{port}"));
        let target = probe.option("url").map(str::to_string).or(address);
        Ok(vec![
            probe.of_type().to_string().into(),
            target.into(),
            trigger_shown(ctx, &probe.def.trigger).into(),
            probe.def.paused.is_none().into(),
        ])
    })
}

pub(super) const PROBE_RESULTS: &str = "15106\tsys\tprobe_results\tv
    probe_id:int8      The probe's OID.
    probe:text         The probe's name at that time.
    at:timestamptz     The time of the check.
    ok:bool            Whether the check passed.
    latency_ms:float8  How long it took, in milliseconds.
    status:text        The HTTP status or SQLSTATE of the response, if any.
    error:text         Why it failed; NULL if it passed.";

pub(super) const METRICS: &str = "15107\tsys\tmetrics\tv
    at:timestamptz  When the sample was taken.
    name:text       The [metric](monitoring.md), as `/metrics` names it.
    labels:jsonb    Its labels, as an object.
    value:float8    Its value, in the metric's own unit.";
