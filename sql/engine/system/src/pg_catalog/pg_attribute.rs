//! `pg_attribute`: the columns of every relation, the system's included.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::{self, Relation};
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::catalog::{access, deparse, objects, pg_type, system_index};
use sightline_context::collation::{C, find_type_collation, list_view_collations};
use sightline_context::external::ForeignTable;
use sightline_context::query::QueryContext;
use sightline_context::sequence::SEQUENCE_COLUMNS;
use sightline_storage::catalog::{IndexKey, TableDef};
use sightline_types::error::Result;
use sightline_types::ids::ColumnId;
use sightline_types::sql_type::SqlType;

/// `pg_type.oid` of `cstring`.
const CSTRING: u32 = 2275;

const COLUMNS: [&str; 22] = [
    "attrelid",
    "attname",
    "atttypid",
    "attstattarget",
    "attlen",
    "attnum",
    "attndims",
    "attcacheoff",
    "atttypmod",
    "attbyval",
    "attalign",
    "attstorage",
    "attcompression",
    "attnotnull",
    "atthasdef",
    "attidentity",
    "attgenerated",
    "attisdropped",
    "attislocal",
    "attcollation",
    "attacl",
    "attfdwoptions",
];

/// One column, whatever it is a column of.
struct Attribute<'a> {
    relation: u32,
    name: &'a str,
    ty: &'a SqlType,
    /// PostgreSQL's type where it is not ours.
    type_oid: Option<u32>,
    /// Unless it is the default of the type.
    collation: Option<u32>,
    number: u16,
    /// Its number is negative.
    system: bool,
    is_dropped: bool,
    not_null: bool,
    has_default: bool,
    identity: &'static str,
    generated: &'static str,
    /// The option `column_name` of a foreign table's column.
    remote_name: Option<&'a String>,
}

impl<'a> Attribute<'a> {
    /// One that nothing more is said of.
    fn new(relation: u32, name: &'a str, ty: &'a SqlType, number: u16) -> Attribute<'a> {
        Attribute {
            relation,
            name,
            ty,
            type_oid: None,
            collation: None,
            number,
            system: false,
            is_dropped: false,
            not_null: false,
            has_default: false,
            identity: "",
            generated: "",
            remote_name: None,
        }
    }
}

/// Nobody has declared the dimensions of a view's arrays.
fn is_view(ctx: &QueryContext, oid: u32) -> bool {
    objects::relation(ctx, oid).is_some_and(|of| super::pg_rewrite::rule_oid(&of).is_some())
}

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, COLUMNS);
    // By their numbers, as PostgreSQL's index gives them.
    system_columns(ctx).for_each(|row| rows.push(row));
    for table in objects::tables(ctx) {
        let foreign = ForeignTable::of_table(&ctx.snapshot.catalog, table.id.0)?.unwrap_or_default();
        for column in &table.columns {
            rows.push(values(
                ctx,
                &Attribute {
                    not_null: column.not_null,
                    has_default: column.generated.is_some() || deparse::default(ctx, column).is_some(),
                    identity: column.identity.map_or("", |i| if i.always { "a" } else { "d" }),
                    generated: if column.generated.is_some() { "s" } else { "" },
                    remote_name: foreign.columns.get(&column.id.0),
                    collation: column.collation,
                    ..Attribute::new(table.id.0, &column.name, &column.ty, column.id.0)
                },
            ));
        }
        let dropped = (1..table.next_column).filter(|number| table.column_by_id(ColumnId(*number)).is_none());
        dropped.for_each(|number| rows.push(describe_dropped(ctx, table.id.0, number)));
    }
    for view in objects::views(ctx) {
        for ((number, (name, ty)), collation) in
            (1..).zip(&view.columns).zip(list_view_collations(&ctx.snapshot.catalog, view))
        {
            rows.push(values(ctx, &Attribute { collation, ..Attribute::new(view.id.0, name, ty, number) }));
        }
    }
    for (def, fields) in objects::composites(ctx) {
        for (number, (name, ty)) in (1..).zip(fields) {
            let field = Attribute::new(objects::composite_relation(def), name, ty, number);
            rows.push(values(ctx, &Attribute { collation: find_type_collation(&ctx.snapshot.catalog, ty), ..field }));
        }
    }
    for sequence in objects::sequences(ctx) {
        for (number, (name, ty)) in (1..).zip(&SEQUENCE_COLUMNS) {
            rows.push(values(ctx, &Attribute { not_null: true, ..Attribute::new(sequence.id.0, name, ty, number) }));
        }
    }
    for (table, index) in objects::indexes(ctx) {
        let types = index.columns.iter().map(|c| key_type(table, &c.key));
        let types = types.chain(index.include.iter().map(|id| table.column_by_id(*id).map(|c| &c.ty)));
        let parts = sightline_context::catalog::indexes::part_names(table, index);
        for ((number, name), ty) in (1..).zip(&parts).zip(types) {
            let Some(ty) = ty else { continue };
            let key = index.columns.get(usize::from(number) - 1);
            let collation = key.and_then(|key| crate::indexdef::find_collation(ctx, table, key));
            rows.push(values(ctx, &Attribute { collation, ..Attribute::new(index.id.0, name, ty, number) }));
        }
    }
    for index in system_index::all() {
        let columns = index.keys.iter().filter_map(|n| index.table.columns.get(usize::from(*n).wrapping_sub(1)));
        for (number, column) in (1..).zip(columns) {
            // Names are shorter in an index.
            let type_oid = Some(if column.ty == SqlType::Name { CSTRING } else { column.type_oid });
            rows.push(values(
                ctx,
                &Attribute { type_oid, ..Attribute::new(index.oid, column.name, &column.ty, number) },
            ));
        }
    }
    for system in relation::all() {
        for (number, column) in (1..).zip(&system.columns) {
            rows.push(values(
                ctx,
                &Attribute {
                    not_null: column.not_null,
                    type_oid: Some(column.type_oid),
                    ..Attribute::new(system.oid, column.name, &column.ty, number)
                },
            ));
        }
    }
    rows.finish()
}

/// The columns that PostgreSQL gives whatever has rows of its own, numbered from -1 down.
fn system_columns(ctx: &QueryContext) -> impl Iterator<Item = [Value; COLUMNS.len()]> {
    const TYPES: [(&str, u32); 6] =
        [("ctid", 27), ("xmin", 28), ("cmin", 29), ("xmax", 28), ("cmax", 29), ("tableoid", 26)];
    let own = objects::tables(ctx).map(|t| t.id.0).chain(objects::sequences(ctx).map(|s| s.id.0));
    own.chain(relation::all().iter().filter(|r| r.kind == "r").map(|r| r.oid)).flat_map(move |oid| {
        (1..=6).zip(TYPES).rev().map(move |(number, (name, ty))| {
            let column = Attribute::new(oid, name, &SqlType::Oid, number);
            values(ctx, &Attribute { type_oid: Some(ty), not_null: true, system: true, ..column })
        })
    })
}

/// pg_dump refuses a table with a gap in the numbers of its columns.
fn describe_dropped(ctx: &QueryContext, relation: u32, number: u16) -> [Value; COLUMNS.len()] {
    let name = format!("........pg.dropped.{number}........");
    let column = Attribute::new(relation, &name, &SqlType::Integer, number);
    values(ctx, &Attribute { type_oid: Some(0), is_dropped: true, ..column })
}

fn key_type<'a>(table: &'a TableDef, key: &'a IndexKey) -> Option<&'a SqlType> {
    match key {
        IndexKey::Column(id) => table.column_by_id(*id).map(|c| &c.ty),
        IndexKey::Expression { ty, .. } => Some(ty),
    }
}

fn values(ctx: &QueryContext, a: &Attribute<'_>) -> [Value; COLUMNS.len()] {
    let oid = a.type_oid.unwrap_or_else(|| a.ty.oid());
    // An enum is held as a number.
    let base = if matches!(a.ty.base(), SqlType::Enum(_)) { SqlType::Integer.oid() } else { a.ty.base().oid() };
    let ty = pg_type::by_oid(oid).or_else(|| pg_type::by_oid(base));
    let computed = |r: &Relation| r.kind == "v" && r.schema == "pg_catalog";
    let collation = match ty.map_or(0, |t| t.collation) {
        0 if a.type_oid != Some(CSTRING) => 0,
        // The catalog's own texts are ordered by their bytes, whatever the database says.
        _ if a.type_oid.is_some() && !relation::by_oid(a.relation).is_some_and(computed) => C,
        own => own,
    };
    [
        a.relation.into(),
        a.name.to_string().into(),
        oid.into(),
        (if a.system || a.is_dropped { 0 } else { -1 }).into(),
        a.type_oid.and(ty).map_or_else(|| a.ty.typlen(), |t| t.len).into(),
        (i32::from(a.number) * if a.system { -1 } else { 1 }).into(),
        i32::from(matches!(a.ty, SqlType::Array(_)) && !is_view(ctx, a.relation)).into(),
        (-1).into(),
        // That of a domain's base is the domain's.
        (if matches!(a.ty, SqlType::Domain(_)) { -1 } else { a.ty.typmod() }).into(),
        ty.is_some_and(|t| t.by_value).into(),
        ty.map_or("i", |t| t.align).into(),
        ty.map_or("x", |t| t.storage).into(),
        "".into(),
        a.not_null.into(),
        a.has_default.into(),
        a.identity.into(),
        a.generated.into(),
        a.is_dropped.into(),
        true.into(),
        a.collation.unwrap_or(collation).into(),
        if a.system || a.is_dropped { Value::Null } else { access::of_column(ctx, a.relation, a.number) },
        a.remote_name.map(|name| vec![format!("column_name={name}")]).into(),
    ]
}
