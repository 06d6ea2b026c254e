//! `sys.segment_rules`.

use arrow::array::RecordBatch;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::object::{Object, as_owner};
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, SystemRelation};
use sightline_syntax::parser::object::Source;
use sightline_types::codec::json::normalize;
use sightline_types::error::Result;
use sightline_types::ids::{ObjectId, TableId};
use sightline_types::object_kind::ObjectKind;

use crate::OPTION;
use crate::entity::write_name;
use crate::query::compile_segment;

pub(crate) const SEGMENT_RULES: SystemRelation = SystemRelation::declare(
    Exposure::Nothing,
    "15660\tsys\tsegment_rules\tv
    segment_id:oid    The segment's OID.
    schema_name:name  The segment's schema.
    name:name         The segment's name.
    entity:text       The entity or table of ON.
    rule:jsonb        The [rule](segments.md#rules).
    is_current:bool   Whether compiling the rule now gives the stored query.
    error:text        Why the rule no longer compiles, or NULL.
    time_zone:text    The zone in which its dates are interpreted.",
    list_rules,
    "The segments that have a rule, and whether it still compiles to their query.",
);

fn list_rules(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Vec::new();
    let segments = ctx.snapshot.catalog.objects.values().filter(|def| def.kind == ObjectKind::Segment);
    for def in segments.filter(|def| authorize(&ctx.identity, Action::SeeObject(def)).is_ok()) {
        let segment = Object::load(def)?;
        let Some(rule) = segment.option(OPTION) else { continue };
        let compiled = as_owner(ctx, def).and_then(|owner| compile_segment(&owner, &segment, rule));
        let is_current =
            matches!((&compiled, &segment.clauses.source), (Ok(new), Some(Source::Query(old))) if new == old.trim());
        rows.push(Ok(vec![
            def.id.0.into(),
            objects::schema_name(ctx, def.schema.0).map(str::to_string).into(),
            (&def.name).into(),
            segment.clauses.on.as_ref().and_then(|on| write_entity_name(ctx, on.oid)).into(),
            normalize(rule).ok().into(),
            is_current.into(),
            compiled.err().map_or(Value::Null, |e| e.message().to_string().into()),
            (&def.time_zone).into(),
        ]));
    }
    relation.of(rows)
}

fn write_entity_name(ctx: &QueryContext, oid: u32) -> Option<String> {
    let catalog = &ctx.snapshot.catalog;
    let entity = catalog.object(ObjectId(oid)).map(|def| (def.schema, &def.name));
    let (schema, name) = entity.or_else(|| catalog.table(TableId(oid)).map(|def| (def.schema, &def.name)))?;
    Some(write_name(ctx, schema.0, name))
}
