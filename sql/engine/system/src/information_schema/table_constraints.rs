//! `information_schema.table_constraints`: CHECKs, keys, foreign keys, and NOT NULLs as checks.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::query::QueryContext;
use sightline_storage::catalog::KeyConstraint;
use sightline_types::error::Result;

use super::{may_change, not_nulls, system_not_nulls, yes_no};

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(
        relation,
        [
            "constraint_catalog",
            "constraint_schema",
            "constraint_name",
            "table_catalog",
            "table_schema",
            "table_name",
            "constraint_type",
            "is_deferrable",
            "initially_deferred",
            "enforced",
            "nulls_distinct",
        ],
    );
    for table in super::base_tables(ctx).filter(|t| may_change(ctx, t)) {
        let schema = objects::schema_name(ctx, table.schema.0).map(str::to_string);
        let checks = table.checks.iter().map(|c| (c.name.clone(), "CHECK", (false, false), None));
        let not_nulls = not_nulls(table).map(|(name, _)| (name, "CHECK", (false, false), None));
        let keys = table.indexes.iter().filter_map(|i| {
            let (kind, distinct) = match i.constraint? {
                KeyConstraint::Primary => ("PRIMARY KEY", None),
                KeyConstraint::Unique => ("UNIQUE", Some(yes_no(!i.nulls_not_distinct))),
            };
            Some((i.name.clone(), kind, (i.deferrable, i.deferred), distinct))
        });
        let foreign = table.foreign_keys.iter();
        let foreign = foreign.map(|f| (f.name.clone(), "FOREIGN KEY", (f.deferrable, f.deferred), None));
        for (name, kind, (deferrable, deferred), distinct) in checks.chain(keys).chain(foreign).chain(not_nulls) {
            let is_enforced = table.foreign_keys.iter().all(|key| key.name != name || key.is_enforced());
            let catalog = || Value::from(&ctx.identity.tenant_name);
            rows.push([
                catalog(),
                schema.clone().into(),
                name.into(),
                catalog(),
                schema.clone().into(),
                (&table.name).into(),
                kind.into(),
                yes_no(deferrable).into(),
                yes_no(deferred).into(),
                yes_no(is_enforced).into(),
                distinct.into(),
            ]);
        }
    }
    for (table, name, _) in system_not_nulls() {
        let catalog = || Value::from(&ctx.identity.tenant_name);
        rows.push([
            catalog(),
            table.schema.into(),
            name.into(),
            catalog(),
            table.schema.into(),
            table.name.into(),
            "CHECK".into(),
            "NO".into(),
            "NO".into(),
            "YES".into(),
            Value::Null,
        ]);
    }
    rows.finish()
}
