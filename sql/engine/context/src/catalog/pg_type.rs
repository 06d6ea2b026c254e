//! `pg_type`: PostgreSQL's built-in types with their OIDs (`types.tsv`), users' types, and those of the rows of relations.
//! Clients decode by OID, so that types we do not have are listed as well; no column can have one.

use std::sync::LazyLock;

use arrow::array::RecordBatch;
use datafusion::sql::sqlparser::ast;
use sightline_storage::catalog::{TypeBody, TypeDef};
use sightline_types::error::Result;
use sightline_types::ids::{PG_CATALOG, SUPERUSER};
use sightline_types::keywords::quote_ident;
use sightline_types::sql_type::{Precise, SqlType, TypeName};

use super::relation::{self, INFORMATION_SCHEMA_OID, Relation};
use super::rows::{Rows, Value};
use super::{access, hstore, names, objects};
use crate::query::QueryContext;
use crate::user_types::user_type;

const TYPES: &str = include_str!("data/types.tsv");
/// Types with this OID and above are domains of `information_schema` and their arrays.
const FIRST_HIDDEN: u32 = 10_000;

/// One built-in type; fields as in `pg_type`.
#[derive(Debug)]
pub struct Type {
    pub oid: u32,
    pub name: &'static str,
    pub len: i16,
    pub by_value: bool,
    kind: &'static str,
    pub category: &'static str,
    pub(crate) preferred: bool,
    delimiter: &'static str,
    subscript: u32,
    pub item: u32,
    pub array: u32,
    /// `typinput`, `typoutput`, `typreceive`, `typsend`, `typmodin`, `typmodout`, `typanalyze`.
    functions: [u32; 7],
    pub align: &'static str,
    pub storage: &'static str,
    pub collation: u32,
    /// Of a domain of `information_schema`: what it is made of, its modifier, and its DEFAULT.
    base: u32,
    typmod: i32,
    pub default: Option<&'static str>,
}

impl Type {
    fn parse(line: &'static str) -> Option<Type> {
        let f = line.split('\t').collect::<Vec<_>>();
        let text = |i: usize| f.get(i).copied();
        let oid = |i: usize| text(i)?.parse::<u32>().ok();
        Some(Type {
            oid: oid(0)?,
            name: text(1)?,
            len: text(2)?.parse().ok()?,
            by_value: text(3)? == "t",
            kind: text(4)?,
            category: text(5)?,
            preferred: text(6)? == "t",
            delimiter: text(7)?,
            subscript: oid(8)?,
            item: oid(9)?,
            array: oid(10)?,
            functions: [oid(11)?, oid(12)?, oid(13)?, oid(14)?, oid(15)?, oid(16)?, oid(17)?],
            align: text(18)?,
            storage: text(19)?,
            collation: oid(20)?,
            base: oid(21).unwrap_or(0),
            typmod: text(22).and_then(|m| m.parse().ok()).unwrap_or(-1),
            default: text(23),
        })
    }
}

impl Type {
    /// int2vector and oidvector have elements too, but names of their own: their storage tells them apart.
    pub(crate) fn is_array(&self) -> bool {
        self.item != 0 && self.category == "A" && self.storage != "p"
    }

    /// Of a domain what it is made of, and its modifier.
    pub fn domain(&self) -> Option<(u32, i32)> {
        (self.base != 0).then_some((self.base, self.typmod))
    }

    pub fn has_collation(&self) -> bool {
        self.collation != 0
    }

    /// Whether it is of `information_schema`, where no bare name finds it.
    pub fn is_hidden(&self) -> bool {
        self.oid >= FIRST_HIDDEN
    }
}

static ALL: LazyLock<Vec<Type>> = LazyLock::new(|| {
    TYPES.lines().map(Type::parse).collect::<Option<Vec<_>>>().expect("types.tsv is checked by a test")
});

/// All built-in types, by OID.
pub fn all() -> &'static [Type] {
    &ALL
}

/// The type with this OID.
pub fn by_oid(oid: u32) -> Option<&'static Type> {
    ALL.binary_search_by_key(&oid, |t| t.oid).ok().map(|i| &ALL[i])
}

/// The OID of the type with this internal name, e.g. `int4` or `_text`.
pub(crate) fn oid_by_name(name: &str) -> Option<u32> {
    // "char" is a type of its own; without quotes SQL means character(1).
    if name == "char" {
        return None;
    }
    by_name(name).filter(|t| !t.is_hidden() && !hstore::list_oids().contains(&t.oid)).map(|t| t.oid)
}

/// The built-in type with this `typname`.
pub(crate) fn by_name(name: &str) -> Option<&'static Type> {
    ALL.iter().find(|t| t.name == name)
}

/// `format_type`: the type as SQL writes it. The modifier is none for SQL NULL. None if there is no such type.
pub fn format(oid: u32, typmod: Option<i32>) -> Option<String> {
    let ty = by_oid(oid)?;
    if ty.is_array() {
        return format(ty.item, typmod).map(|item| format!("{item}[]"));
    }
    if ty.is_hidden() {
        return Some(format!("information_schema.{}", ty.name));
    }
    let modifier = typmod.filter(|m| *m >= 4).map(|m| m - 4);
    Some(match (SqlType::from_oid(oid), modifier) {
        (Some(SqlType::Char(_)), Some(n)) => format!("character({n})"),
        (Some(SqlType::Char(_)), None) => if typmod.is_some() { "bpchar" } else { "character" }.to_string(),
        (Some(SqlType::Varchar(_)), Some(n)) => format!("character varying({n})"),
        (Some(SqlType::Numeric(_)), Some(m)) => format!("numeric({},{})", (m >> 16) & 0xffff, scale(m)),
        (Some(SqlType::Extension(ty, _)), _) => ty.format_name(typmod.filter(|m| *m >= 0)),
        (Some(known), _) => match typmod.and_then(|m| Precise::of_typmod(&known, m)) {
            Some(precise) => precise.to_string(),
            None => known.to_string(),
        },
        (None, _) => spelled(ty.name).to_string(),
    })
}

/// As [`format()`], also of types that users have made: with the schema if the search does not find the type without.
pub fn format_in(ctx: &QueryContext, oid: u32, typmod: Option<i32>) -> Option<String> {
    let Some(def) = ctx.snapshot.catalog.types.values().find(|t| t.id.0 == oid || t.array.0 == oid) else {
        return match TypeName::relation_of_rows(oid) {
            Some((relation, false)) => Some(names::regclass_out(ctx, relation)),
            Some((relation, true)) => Some(format!("{}[]", names::regclass_out(ctx, relation))),
            None if let Some(schema) = find_qualifier(ctx, oid) => {
                Some(format!("{}.{}", quote_ident(schema), format(oid, typmod)?))
            }
            None => format(oid, typmod).or_else(|| of_system_rows(oid)),
        };
    };
    let mut name = quote_ident(&def.name).into_owned();
    if !is_visible(ctx, def)
        && let Some(schema) = ctx.snapshot.catalog.schema(def.schema)
    {
        name = format!("{}.{name}", quote_ident(&schema.name));
    }
    Some(if def.id.0 == oid { name } else { format!("{name}[]") })
}

/// The schema of an extension's type, if the search path lacks it.
fn find_qualifier(ctx: &QueryContext, oid: u32) -> Option<&str> {
    let extension = hstore::list_oids().contains(&oid).then(|| hstore::find_extension(&ctx.snapshot.catalog))??;
    objects::schema_name(ctx, extension.subject).filter(|schema| !ctx.search_path().iter().any(|known| known == schema))
}

/// The type of the rows of a relation of the system, or of their arrays.
fn of_system_rows(oid: u32) -> Option<String> {
    let schema = |r: &Relation| if r.schema == "pg_catalog" { String::new() } else { format!("{}.", r.schema) };
    relation::all().iter().filter(|_| oid != 0).find_map(|r| match r.row_type {
        (row, _) if row == oid => Some(format!("{}{}", schema(r), r.name)),
        (_, array) if array == oid => Some(format!("{}{}[]", schema(r), r.name)),
        _ => None,
    })
}

/// Whether the type is found by its bare name.
pub fn is_visible(ctx: &QueryContext, def: &TypeDef) -> bool {
    let name = ast::ObjectName::from(vec![ast::Ident::with_quote('"', &def.name)]);
    user_type(ctx, &name).is_ok_and(|found| found.id == def.id)
}

/// The scale in a modifier of numeric: 11 bits with a sign.
fn scale(modifier: i32) -> i32 {
    ((modifier & 0x7ff) ^ 1024) - 1024
}

/// The names of SQL for types that we only list.
fn spelled(name: &'static str) -> &'static str {
    match name {
        "varbit" => "bit varying",
        "any" => "\"any\"",
        other => other,
    }
}

/// `pg_proc.oid` of the function that subscripts arrays.
const ARRAY_SUBSCRIPT_HANDLER: u32 = 6179;

/// One row of the relation.
struct Entry {
    oid: u32,
    name: String,
    schema: u32,
    owner: u32,
    length: i16,
    by_value: bool,
    kind: &'static str,
    category: &'static str,
    preferred: bool,
    delimiter: &'static str,
    relation: u32,
    subscript: u32,
    item: u32,
    array: u32,
    functions: [u32; 7],
    align: &'static str,
    storage: &'static str,
    not_null: bool,
    base: u32,
    typmod: i32,
    collation: u32,
    default: Option<String>,
    acl: Value,
}

const COLUMNS: [&str; 31] = [
    "oid",
    "typname",
    "typnamespace",
    "typowner",
    "typlen",
    "typbyval",
    "typtype",
    "typcategory",
    "typispreferred",
    "typisdefined",
    "typdelim",
    "typrelid",
    "typsubscript",
    "typelem",
    "typarray",
    "typinput",
    "typoutput",
    "typreceive",
    "typsend",
    "typmodin",
    "typmodout",
    "typanalyze",
    "typalign",
    "typstorage",
    "typnotnull",
    "typbasetype",
    "typtypmod",
    "typcollation",
    "typdefaultbin",
    "typdefault",
    "typacl",
];

impl Entry {
    /// A type that is held by reference and has no more than its name.
    fn new(oid: u32, name: String, schema: u32, owner: u32) -> Entry {
        Entry {
            oid,
            name,
            schema,
            owner,
            length: -1,
            by_value: false,
            kind: "b",
            category: "U",
            preferred: false,
            delimiter: ",",
            relation: 0,
            subscript: 0,
            item: 0,
            array: 0,
            functions: [0; 7],
            align: "i",
            storage: "x",
            not_null: false,
            base: 0,
            typmod: -1,
            collation: 0,
            default: None,
            acl: Value::Null,
        }
    }

    fn built_in(t: &Type) -> Entry {
        let schema = if t.is_hidden() { INFORMATION_SCHEMA_OID } else { PG_CATALOG.0 };
        Entry {
            length: t.len,
            by_value: t.by_value,
            kind: t.kind,
            category: t.category,
            preferred: t.preferred,
            delimiter: t.delimiter,
            subscript: t.subscript,
            item: t.item,
            array: t.array,
            functions: t.functions,
            align: t.align,
            storage: t.storage,
            base: t.base,
            typmod: t.typmod,
            collation: t.collation,
            default: t.default.map(str::to_string),
            ..Entry::new(t.oid, t.name.to_string(), schema, SUPERUSER.0)
        }
    }

    /// The array over a type.
    fn array_of(&self) -> Entry {
        Entry {
            category: "A",
            subscript: ARRAY_SUBSCRIPT_HANDLER,
            item: self.oid,
            functions: [750, 751, 2400, 2401, 0, 0, 3816],
            align: if self.align == "d" { "d" } else { "i" },
            collation: self.collation,
            ..Entry::new(self.array, format!("_{}", self.name), self.schema, self.owner)
        }
    }

    /// The type of rows: of a relation, or of a composite type, which has one for itself.
    fn composite(mut self, relation: u32, array: u32) -> Entry {
        (self.kind, self.category, self.align) = ("c", "C", "d");
        self.functions = [2290, 2291, 2402, 2403, 0, 0, 0];
        (self.relation, self.array) = (relation, array);
        self
    }

    fn of_user(ctx: &QueryContext, def: &TypeDef) -> Entry {
        let entry = Entry::new(def.id.0, def.name.clone(), def.schema.0, def.owner.0);
        let array = def.array.0;
        match &def.body {
            TypeBody::Enum(_) => Entry {
                length: 4,
                by_value: true,
                kind: "e",
                category: "E",
                functions: [3506, 3507, 3532, 3533, 0, 0, 0],
                storage: "p",
                array,
                ..entry
            },
            TypeBody::Composite(_) => entry.composite(objects::composite_relation(def), array),
            TypeBody::Domain(d) => {
                let whole = ctx.snapshot.catalog.whole(&d.base).unwrap_or_else(|| d.base.clone());
                let base = by_oid(whole.base().oid());
                let functions = base.map_or([0; 7], |b| b.functions);
                Entry {
                    length: whole.typlen(),
                    by_value: base.is_some_and(|b| b.by_value),
                    kind: "d",
                    category: base.map_or("U", |b| b.category),
                    functions: [2597, functions[1], 2598, functions[3], 0, 0, 0],
                    align: base.map_or("i", |b| b.align),
                    storage: base.map_or("x", |b| b.storage),
                    not_null: d.not_null,
                    base: d.base.oid(),
                    typmod: d.base.typmod(),
                    collation: d.collation.unwrap_or(base.map_or(0, |b| b.collation)),
                    default: d.default.as_deref().map(|text| crate::catalog::deparse::shown(ctx, text, &whole)),
                    array,
                    ..entry
                }
            }
        }
    }

    fn values(self) -> [Value; COLUMNS.len()] {
        let [input, output, receive, send, modin, modout, analyze] = self.functions;
        [
            self.oid.into(),
            self.name.into(),
            self.schema.into(),
            self.owner.into(),
            self.length.into(),
            self.by_value.into(),
            self.kind.into(),
            self.category.into(),
            self.preferred.into(),
            true.into(),
            self.delimiter.into(),
            self.relation.into(),
            self.subscript.into(),
            self.item.into(),
            self.array.into(),
            input.into(),
            output.into(),
            receive.into(),
            send.into(),
            modin.into(),
            modout.into(),
            analyze.into(),
            self.align.into(),
            self.storage.into(),
            self.not_null.into(),
            self.base.into(),
            self.typmod.into(),
            self.collation.into(),
            self.default.clone().into(),
            self.default.into(),
            self.acl,
        ]
    }
}

pub fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, COLUMNS);
    for t in all() {
        if !hstore::list_oids().contains(&t.oid) {
            rows.push(Entry::built_in(t).values());
        } else if let Some(schema) = hstore::find_schema(&ctx.snapshot.catalog) {
            rows.push(Entry { schema: schema.0, ..Entry::built_in(t) }.values());
        }
    }
    for object in objects::relations(ctx) {
        let (oid, array) = object.row_type();
        // Relations of `sys` have no such types.
        if oid != 0 {
            let entry = Entry::new(oid, object.name().to_string(), object.schema().0, object.owner().0);
            let entry = entry.composite(object.oid(), array);
            rows.push(entry.array_of().values());
            rows.push(entry.values());
        }
    }
    for def in ctx.snapshot.catalog.types.values() {
        let entry = Entry::of_user(ctx, def);
        rows.push(entry.array_of().values());
        rows.push(Entry { acl: access::of_object(ctx, def.id.0, def.owner), ..entry }.values());
    }
    rows.finish()
}
