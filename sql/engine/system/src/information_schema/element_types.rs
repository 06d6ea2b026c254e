//! `information_schema.element_types`: what the arrays of columns, fields and domains hold.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::query::QueryContext;
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use super::columns::columns;
use super::types::described;
use super::{relations, shown};

const COLUMNS: [&str; 10] = [
    "object_catalog",
    "object_schema",
    "object_name",
    "object_type",
    "collection_type_identifier",
    "data_type",
    "udt_catalog",
    "udt_schema",
    "udt_name",
    "dtd_identifier",
];

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, COLUMNS);
    let mut push = |schema: u32, name: &str, kind: &'static str, number: u16, ty: &SqlType| {
        let SqlType::Array(item) = ty else { return };
        let catalog = || Value::from(&ctx.identity.tenant_name);
        let item = described(&ctx.snapshot.catalog.whole(item).unwrap_or_else(|| (**item).clone()));
        rows.push([
            catalog(),
            objects::schema_name(ctx, schema).map(str::to_string).into(),
            name.to_string().into(),
            kind.into(),
            number.to_string().into(),
            item.data_type.into(),
            catalog(),
            item.udt.0.into(),
            item.udt.1.into(),
            format!("a{number}").into(),
        ]);
    };
    for object in relations(ctx) {
        for column in columns(ctx, &object) {
            push(object.schema().0, object.name(), "TABLE", column.position, column.ty);
        }
    }
    for (def, fields) in objects::composites(ctx).filter(|(def, _)| shown(ctx, def.owner)) {
        for (number, (_, ty)) in (1..).zip(fields) {
            push(def.schema.0, &def.name, "USER-DEFINED TYPE", number, ty);
        }
    }
    for def in ctx.snapshot.catalog.types.values().filter(|t| shown(ctx, t.owner)) {
        if let sightline_storage::catalog::TypeBody::Domain(domain) = &def.body {
            push(def.schema.0, &def.name, "DOMAIN", 1, &domain.base);
        }
    }
    rows.finish()
}
