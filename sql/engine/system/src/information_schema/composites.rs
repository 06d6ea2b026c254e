//! `information_schema.attributes` and `user_defined_types`: composite types and their fields.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

use super::shown;
use super::types::described;

pub(super) fn build_fields(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names = [
        "udt_catalog",
        "udt_schema",
        "udt_name",
        "attribute_name",
        "ordinal_position",
        "is_nullable",
        "data_type",
        "character_maximum_length",
        "character_octet_length",
        "numeric_precision",
        "numeric_precision_radix",
        "numeric_scale",
        "datetime_precision",
        "attribute_udt_catalog",
        "attribute_udt_schema",
        "attribute_udt_name",
        "dtd_identifier",
        "is_derived_reference_attribute",
    ];
    let mut rows = Rows::new(relation, names);
    for (def, fields) in objects::composites(ctx).filter(|(def, _)| shown(ctx, def.owner)) {
        for (number, (name, ty)) in (1_i32..).zip(fields) {
            let catalog = || Value::from(&ctx.identity.tenant_name);
            let ty = described(&ctx.snapshot.catalog.whole(ty).unwrap_or_else(|| ty.clone()));
            rows.push([
                catalog(),
                objects::schema_name(ctx, def.schema.0).map(str::to_string).into(),
                (&def.name).into(),
                name.into(),
                number.into(),
                "YES".into(),
                ty.data_type.into(),
                ty.length.0.into(),
                ty.length.1.into(),
                ty.precision.into(),
                ty.radix.into(),
                ty.scale.into(),
                ty.datetime_precision.into(),
                catalog(),
                ty.udt.0.into(),
                ty.udt.1.into(),
                number.to_string().into(),
                "NO".into(),
            ]);
        }
    }
    rows.finish()
}

pub(super) fn build_types(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names = [
        "user_defined_type_catalog",
        "user_defined_type_schema",
        "user_defined_type_name",
        "user_defined_type_category",
        "is_instantiable",
    ];
    let mut rows = Rows::new(relation, names);
    for (def, _) in objects::composites(ctx).filter(|(def, _)| shown(ctx, def.owner)) {
        rows.push([
            Value::from(&ctx.identity.tenant_name),
            objects::schema_name(ctx, def.schema.0).map(str::to_string).into(),
            (&def.name).into(),
            "STRUCTURED".into(),
            "YES".into(),
        ]);
    }
    rows.finish()
}
