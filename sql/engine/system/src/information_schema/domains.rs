//! `information_schema.domains`, `domain_constraints` and `domain_udt_usage`: users' domains, and those that the columns of
//! `information_schema` have.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::catalog::{objects, pg_type};
use sightline_context::query::QueryContext;
use sightline_storage::catalog::{TypeBody, TypeDef};
use sightline_types::error::Result;

use super::collations::name_collation;
use super::shown;
use super::types::{Described, described, described_oid};

/// One domain: schema, name, DEFAULT, and what it is made of.
struct Domain {
    schema: String,
    name: String,
    default: Option<String>,
    base: Described,
    collation: Option<u32>,
}

fn all(ctx: &QueryContext) -> Vec<Domain> {
    let own = ctx.snapshot.catalog.types.values().filter(|t| shown(ctx, t.owner)).filter_map(|def| {
        let TypeBody::Domain(domain) = &def.body else { return None };
        let base = ctx.snapshot.catalog.whole(&domain.base).unwrap_or_else(|| domain.base.clone());
        let schema = schema(ctx, def);
        Some(Domain {
            schema,
            name: def.name.clone(),
            default: domain.default.clone(),
            base: described(&base),
            collation: domain.collation,
        })
    });
    let system = pg_type::all().iter().filter(|t| t.domain().is_some()).map(|t| Domain {
        schema: "information_schema".to_string(),
        name: t.name.to_string(),
        default: t.default.map(str::to_string),
        base: described_oid(t.oid),
        collation: t.has_collation().then_some(t.collation),
    });
    own.chain(system).collect()
}

fn schema(ctx: &QueryContext, def: &TypeDef) -> String {
    objects::schema_name(ctx, def.schema.0).unwrap_or_default().to_string()
}

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names = [
        "domain_catalog",
        "domain_schema",
        "domain_name",
        "data_type",
        "character_maximum_length",
        "character_octet_length",
        "numeric_precision",
        "numeric_precision_radix",
        "numeric_scale",
        "datetime_precision",
        "domain_default",
        "udt_catalog",
        "udt_schema",
        "udt_name",
        "dtd_identifier",
        "collation_catalog",
        "collation_schema",
        "collation_name",
    ];
    let mut rows = Rows::new(relation, names);
    for domain in all(ctx) {
        let catalog = || Value::from(&ctx.identity.tenant_name);
        let [collation_catalog, collation_schema, collation_name] = name_collation(ctx, domain.collation);
        rows.push([
            catalog(),
            domain.schema.into(),
            domain.name.into(),
            domain.base.data_type.into(),
            domain.base.length.0.into(),
            domain.base.length.1.into(),
            domain.base.precision.into(),
            domain.base.radix.into(),
            domain.base.scale.into(),
            domain.base.datetime_precision.into(),
            domain.default.into(),
            catalog(),
            domain.base.udt.0.into(),
            domain.base.udt.1.into(),
            "1".into(),
            collation_catalog,
            collation_schema,
            collation_name,
        ]);
    }
    rows.finish()
}

pub(super) fn build_types(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names = ["udt_catalog", "udt_schema", "udt_name", "domain_catalog", "domain_schema", "domain_name"];
    let mut rows = Rows::new(relation, names);
    for domain in all(ctx) {
        let catalog = || Value::from(&ctx.identity.tenant_name);
        let (schema, name) = domain.base.udt;
        rows.push([catalog(), schema.into(), name.into(), catalog(), domain.schema.into(), domain.name.into()]);
    }
    rows.finish()
}

pub(super) fn build_constraints(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names = [
        "constraint_catalog",
        "constraint_schema",
        "constraint_name",
        "domain_catalog",
        "domain_schema",
        "domain_name",
        "is_deferrable",
        "initially_deferred",
    ];
    let mut rows = Rows::new(relation, names);
    for (_, def, check) in objects::domain_checks(ctx).filter(|(_, def, _)| shown(ctx, def.owner)) {
        let (catalog, schema) = (Value::from(&ctx.identity.tenant_name), Value::from(schema(ctx, def)));
        rows.push([
            catalog.clone(),
            schema.clone(),
            (&check.name).into(),
            catalog,
            schema,
            (&def.name).into(),
            "NO".into(),
            "NO".into(),
        ]);
    }
    rows.finish()
}
