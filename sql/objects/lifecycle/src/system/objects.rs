//! `sys.objects` and the other relations about objects of all kinds. A role sees the objects that it has a privilege
//! on.

use std::sync::Arc;

use arrow::array::RecordBatch;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::derived;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::jobs::{Job, Run};
use sightline_types::error::Result;
use sightline_types::ids::ObjectId;
use sightline_types::object_kind::ObjectKind;

use crate::statement::show_definition;
use crate::trigger::Times;

/// The objects that the session may see, of one kind or of all, and their runs.
pub fn visible(
    ctx: &QueryContext,
    kind: Option<ObjectKind>,
) -> impl Iterator<Item = (&Arc<ObjectDef>, Option<&Arc<Job>>)> {
    let all = ctx.snapshot.catalog.objects.values().filter(move |def| kind.is_none_or(|kind| def.kind == kind));
    all.filter(|def| authorize(&ctx.identity, Action::SeeObject(def)).is_ok())
        .map(|def| (def, ctx.snapshot.jobs.get(&def.id.0)))
}

/// Builds a row for each visible object of a kind: its OID, schema and name, followed by the values from `more`.
pub fn listed(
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

/// The next due time that the scheduler has not processed yet.
pub fn next_run(def: &ObjectDef, job: Option<&Job>) -> Option<i64> {
    let decided = job.map_or(0, |job| job.decided);
    Times::of(&def.trigger).ok()?.after(decided.max(def.since)).filter(|_| def.paused.is_none())
}

/// The last run that started and finished.
pub fn last_run(job: &Job) -> Option<&Arc<Run>> {
    job.runs.values().rev().find(|run| run.started_at.is_some() && run.status.is_over())
}

/// The message of a run, unless it may quote a row that is hidden from the session's role.
pub fn show_message(ctx: &QueryContext, def: &ObjectDef, run: &Run) -> Option<String> {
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
    privileges:_text           The access control list, as in `pg_class.relacl`.
    time_zone:text             The time zone in which its SQL runs.
    search_path:_text          The schemas in which its SQL resolves names.";

pub(super) fn objects(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    listed(ctx, relation, None, &|Object { def, .. }, job| {
        Ok(vec![
            def.kind.noun().into(),
            objects::role_name(ctx, def.owner.0).into_owned().into(),
            def.paused.is_none().into(),
            derived::show_pause_reason(ctx, def).into(),
            job.failures.into(),
            show_definition(ctx, def)?.to_string().into(),
            def.version.into(),
            def.comment.clone().into(),
            def.created_at.into(),
            sightline_context::catalog::access::of_object(ctx, def.id.0, def.owner),
            (&def.time_zone).into(),
            def.search_path.clone().into(),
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
