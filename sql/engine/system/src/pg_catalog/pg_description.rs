//! `pg_description`: comments on relations, their columns, constraints, types, and schemas; and PostgreSQL's own on its
//! functions, operators, types and so on.

use std::collections::HashMap;
use std::sync::LazyLock;

use arrow::array::RecordBatch;
use arrow::compute::concat_batches;
use sightline_context::catalog::fixed;
use sightline_context::catalog::objects::{self, Object};
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::protect::policy::Policy;
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

use super::pg_extension;

/// `pg_class.oid` of `pg_class`.
pub(crate) const PG_CLASS: u32 = 1259;
/// `pg_class.oid` of `pg_type`.
pub(crate) const PG_TYPE: u32 = 1247;
/// `pg_class.oid` of `pg_constraint`.
pub(crate) const PG_CONSTRAINT: u32 = 2606;
/// `pg_class.oid` of `pg_namespace`.
pub(crate) const PG_NAMESPACE: u32 = 2615;
/// `pg_class.oid` of `pg_policy`.
const PG_POLICY: u32 = 3256;

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, ["objoid", "classoid", "objsubid", "description"]);
    let mut push = |object: u32, class: u32, column: u16, text: &str| {
        rows.push([object.into(), class.into(), column.into(), Value::from(text.to_string())]);
    };
    for object in objects::relations(ctx) {
        if let Some(comment) = object.comment() {
            push(object.oid(), PG_CLASS, 0, comment);
        }
        match object {
            Object::Table(t) => {
                for column in &t.columns {
                    if let Some(comment) = &column.comment {
                        push(t.id.0, PG_CLASS, column.id.0, comment);
                    }
                }
            }
            Object::View(v) => {
                for (number, comment) in &v.column_comments {
                    push(v.id.0, PG_CLASS, *number, comment);
                }
            }
            Object::Index(..) | Object::Sequence(_) | Object::System(_) => {}
        }
    }
    for (_, index) in objects::indexes(ctx) {
        if let Some(comment) = &index.comment {
            push(index.id.0, PG_CLASS, 0, comment);
        }
    }
    let checks = objects::checks(ctx).map(|(oid, _, check)| (oid, &check.comment));
    let domains = objects::domain_checks(ctx).map(|(oid, _, check)| (oid, &check.comment));
    let keys = objects::keys(ctx).map(|(oid, _, index)| (oid, &index.constraint_comment));
    let foreign = objects::foreign_keys(ctx).map(|(oid, _, key)| (oid, &key.comment));
    for (oid, comment) in checks.chain(domains).chain(keys).chain(foreign) {
        if let Some(comment) = comment {
            push(oid, PG_CONSTRAINT, 0, comment);
        }
    }
    for def in ctx.snapshot.catalog.types.values() {
        if let Some(comment) = &def.comment {
            push(def.id.0, PG_TYPE, 0, comment);
        }
    }
    for routine in sightline_context::routine::Routine::list(&ctx.snapshot.catalog)? {
        if let Some(comment) = &routine.comment {
            push(routine.id, crate::routines::PG_PROC, 0, comment);
        }
    }
    for collation in sightline_context::collation::Collation::list(&ctx.snapshot.catalog)? {
        if let Some(comment) = &collation.comment {
            push(collation.id, super::pg_collation::PG_COLLATION, 0, comment);
        }
    }
    for found in Policy::list(&ctx.snapshot.catalog, None)? {
        if let Some(comment) = &found.policy.comment {
            push(found.id, PG_POLICY, 0, comment);
        }
    }
    // PostgreSQL's own is among the fixed rows.
    for extension in pg_extension::EXTENSIONS.iter().filter(|e| e.oid != pg_extension::PLPGSQL) {
        push(extension.oid, pg_extension::PG_EXTENSION, 0, extension.comment);
    }
    for schema in objects::schemas(ctx) {
        if let Some(comment) = schema.comment {
            push(schema.oid, PG_NAMESPACE, 0, comment);
        }
    }
    Ok(concat_batches(&relation.arrow, [&fixed::build(ctx, relation)?, &rows.finish()?])?)
}

/// PostgreSQL's comments by the catalog and the OID of what they are on.
static BUILT_IN: LazyLock<HashMap<(u32, u32), &'static str>> = LazyLock::new(|| {
    let parsed = fixed::lines("pg_description").filter_map(|mut fields| {
        let (object, class) = (fields.next()?.parse().ok()?, fields.next()?.parse().ok()?);
        Some(((class, object), fields.next()?))
    });
    parsed.collect()
});

/// PostgreSQL's comment on an object of its own, of this catalog or of any.
pub(crate) fn built_in(object: u32, class: Option<u32>) -> Option<&'static str> {
    match class {
        Some(class) => BUILT_IN.get(&(class, object)).copied(),
        None => BUILT_IN.iter().find(|((_, known), _)| *known == object).map(|(_, comment)| *comment),
    }
}
