//! `information_schema.columns`, and what else there is a row of for columns: those of domains, their types' own names.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects::{self, Object};
use sightline_context::catalog::relation::{self, Relation};
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::catalog::{deparse, pg_type};
use sightline_context::collation::{C, list_view_collations};
use sightline_context::query::QueryContext;
use sightline_storage::catalog::SequenceDef;
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use super::collations::name_collation;
use super::types::{Described, described, described_oid};
use super::{column_shown, relations};

const COLUMNS: [&str; 35] = [
    "table_catalog",
    "table_schema",
    "table_name",
    "column_name",
    "ordinal_position",
    "column_default",
    "is_nullable",
    "data_type",
    "character_maximum_length",
    "character_octet_length",
    "numeric_precision",
    "numeric_precision_radix",
    "numeric_scale",
    "datetime_precision",
    "udt_catalog",
    "udt_schema",
    "udt_name",
    "dtd_identifier",
    "is_self_referencing",
    "is_identity",
    "identity_generation",
    "identity_start",
    "identity_increment",
    "identity_maximum",
    "identity_minimum",
    "identity_cycle",
    "is_generated",
    "generation_expression",
    "is_updatable",
    "collation_name",
    "collation_schema",
    "collation_catalog",
    "domain_catalog",
    "domain_schema",
    "domain_name",
];

/// One column of any relation.
pub(super) struct Column<'a> {
    pub(super) name: &'a str,
    pub(super) position: u16,
    pub(super) ty: &'a SqlType,
    /// PostgreSQL's type of a column of the system, which we may hold as a simpler one.
    type_oid: Option<u32>,
    collation: Option<u32>,
    not_null: bool,
    default: Option<String>,
    updatable: bool,
    identity: Option<(bool, &'a SequenceDef)>,
    generated: Option<String>,
}

impl Column<'_> {
    pub(super) fn described(&self) -> Described {
        self.type_oid.map_or_else(|| described(self.ty), described_oid)
    }

    /// The collation that is not the database's own: the system's texts are ordered by their bytes.
    fn collation(&self) -> Option<u32> {
        let collated = match self.type_oid {
            Some(oid) => pg_type::by_oid(oid).is_some_and(|t| t.has_collation()),
            None => matches!(self.ty, SqlType::Name),
        };
        self.collation.or(collated.then_some(C))
    }
}

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, COLUMNS);
    for object in relations(ctx) {
        for column in columns(ctx, &object).iter().filter(|c| column_shown(ctx, &object, c.position)) {
            rows.push(values(ctx, &object, column));
        }
    }
    rows.finish()
}

pub(super) fn columns<'a>(ctx: &'a QueryContext, object: &Object<'a>) -> Vec<Column<'a>> {
    let plain = |name, position, ty, not_null| Column {
        name,
        position,
        ty,
        type_oid: None,
        collation: None,
        not_null,
        default: None,
        updatable: false,
        identity: None,
        generated: None,
    };
    match object {
        Object::Table(t) => {
            let column = |c: &'a sightline_storage::catalog::ColumnDef| Column {
                default: deparse::default(ctx, c),
                collation: c.collation,
                updatable: c.generated.is_none(),
                generated: deparse::generated(c),
                identity: c.identity.and_then(|i| {
                    let sequence = ctx.snapshot.catalog.sequence(i.sequence)?;
                    Some((i.always, sequence.as_ref()))
                }),
                ..plain(&c.name, c.id.0, &c.ty, c.not_null)
            };
            t.columns.iter().map(column).collect()
        }
        Object::View(v) => {
            let columns = (1..).zip(&v.columns).zip(list_view_collations(&ctx.snapshot.catalog, v));
            columns.map(|((n, (name, ty)), collation)| Column { collation, ..plain(name, n, ty, false) }).collect()
        }
        Object::Index(..) | Object::Sequence(_) => Vec::new(),
        Object::System(r) => {
            let column = |(n, c): (u16, &'static relation::Column)| Column {
                type_oid: Some(c.type_oid),
                ..plain(c.name, n, &c.ty, c.not_null)
            };
            (1..).zip(&r.columns).map(column).collect()
        }
    }
}

fn values(ctx: &QueryContext, object: &Object<'_>, c: &Column<'_>) -> [Value; COLUMNS.len()] {
    let catalog = || Value::from(&ctx.identity.tenant_name);
    let ty = c.described();
    let [collation_catalog, collation_schema, collation_name] = name_collation(ctx, c.collation());
    let (domain_schema, domain_name) = ty.domain.unzip();
    [
        catalog(),
        objects::schema_name(ctx, object.schema().0).map(str::to_string).into(),
        object.name().to_string().into(),
        c.name.to_string().into(),
        c.position.into(),
        c.default.clone().into(),
        (if c.not_null { "NO" } else { "YES" }).into(),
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
        c.position.to_string().into(),
        "NO".into(),
        (if c.identity.is_some() { "YES" } else { "NO" }).into(),
        c.identity.map(|(always, _)| if always { "ALWAYS" } else { "BY DEFAULT" }).into(),
        c.identity.map(|(_, s)| s.start.to_string()).into(),
        c.identity.map(|(_, s)| s.increment.to_string()).into(),
        c.identity.map(|(_, s)| s.max.to_string()).into(),
        c.identity.map(|(_, s)| s.min.to_string()).into(),
        (if c.identity.is_some_and(|(_, s)| s.cycle) { "YES" } else { "NO" }).into(),
        (if c.generated.is_some() { "ALWAYS" } else { "NEVER" }).into(),
        c.generated.clone().into(),
        (if c.updatable { "YES" } else { "NO" }).into(),
        collation_name,
        collation_schema,
        collation_catalog,
        domain_name.as_ref().map(|_| &ctx.identity.tenant_name).into(),
        domain_schema.into(),
        domain_name.into(),
    ]
}

const USAGE: [&str; 7] =
    ["udt_catalog", "udt_schema", "udt_name", "table_catalog", "table_schema", "table_name", "column_name"];

/// `column_udt_usage`: of a domain the type that it is made of.
pub(super) fn build_types(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, USAGE);
    used(ctx, |names, ty| {
        let [catalog, schema, table, column] = names;
        rows.push([catalog.clone(), ty.udt.0.into(), ty.udt.1.into(), catalog, schema, table, column]);
    });
    rows.finish()
}

/// `column_domain_usage`.
pub(super) fn build_domains(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names = [
        "domain_catalog",
        "domain_schema",
        "domain_name",
        "table_catalog",
        "table_schema",
        "table_name",
        "column_name",
    ];
    let mut rows = Rows::new(relation, names);
    used(ctx, |names, ty| {
        let Some((domain_schema, domain)) = ty.domain else { return };
        let [catalog, schema, table, column] = names;
        rows.push([catalog.clone(), domain_schema.into(), domain.into(), catalog, schema, table, column]);
    });
    rows.finish()
}

/// All columns: the names of database, schema, relation and column, and the type.
fn used(ctx: &QueryContext, mut each: impl FnMut([Value; 4], Described)) {
    for object in relations(ctx) {
        let schema = Value::from(objects::schema_name(ctx, object.schema().0).map(str::to_string));
        for column in columns(ctx, &object) {
            let (table, name) = (object.name().to_string(), column.name.to_string());
            let catalog = Value::from(&ctx.identity.tenant_name);
            each([catalog, schema.clone(), table.into(), name.into()], column.described());
        }
    }
}
