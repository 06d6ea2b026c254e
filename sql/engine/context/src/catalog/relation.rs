//! The shape of every relation of the system: name, OID, columns, and what builds its rows.

use std::collections::HashMap;
use std::sync::{Arc, LazyLock};

use arrow::datatypes::{Field, Schema, SchemaRef};
use sightline_types::ids::PG_CATALOG;
use sightline_types::sql_type::{PG_TYPE, RegKind, SqlType};

use super::{Build, pg_type};
use crate::registry::{self, PostgresSchema, SystemRelation};

/// `pg_namespace.oid` of `information_schema`. PostgreSQL gives it out when a cluster is made; ours is fixed.
pub(super) const INFORMATION_SCHEMA_OID: u32 = 13207;
/// `pg_namespace.oid` of `sys`, below what users' objects get.
pub const SYS_OID: u32 = 15000;
/// `pg_namespace.oid` of `cron`, where the views of pg_cron are.
pub const CRON_OID: u32 = 15060;

/// PostgreSQL 15's relations: OID, schema, name, kind, `name:type` of each column with `!` where NOT NULL, and the types of
/// its rows and of their arrays.
const POSTGRES: &str = include_str!("data/relations.tsv");

/// One relation of the system.
#[derive(Debug)]
pub struct Relation {
    pub oid: u32,
    pub schema: &'static str,
    pub name: &'static str,
    /// `pg_class.relkind`: `r` or `v`.
    pub kind: &'static str,
    pub columns: Vec<Column>,
    /// `pg_type.oid` of its rows and of their arrays; 0 where it has none.
    pub row_type: (u32, u32),
    pub arrow: SchemaRef,
    /// None: always empty.
    pub build: Option<Build>,
}

/// One column of a relation of the system; its `attnum` is its position from 1.
#[derive(Debug)]
pub struct Column {
    pub name: &'static str,
    pub ty: SqlType,
    /// PostgreSQL's type, which we may hold as a simpler one.
    pub type_oid: u32,
    pub not_null: bool,
    /// Markdown for `docs/sys.md`; empty for PostgreSQL's relations.
    pub description: &'static str,
    /// An `int2vector` or `oidvector`: an array that leaves as its items with blanks between them.
    pub(super) vector: bool,
}

impl Relation {
    fn parse(shape: &'static str, build: impl Fn(&str, &str) -> Option<Build>) -> Option<Relation> {
        let mut lines = shape.lines();
        let mut fields = lines.next()?.split('\t');
        let oid = fields.next()?.parse().ok()?;
        let (schema, name, kind) = (fields.next()?, fields.next()?, fields.next()?);
        let inline = fields.next().into_iter().flat_map(|list| list.split(' '));
        let columns = inline.chain(lines.map(str::trim)).map(Column::parse).collect::<Option<Vec<_>>>()?;
        let arrow = Arc::new(Schema::new(columns.iter().map(Column::field).collect::<Vec<_>>()));
        let mut number = || fields.next().and_then(|n| n.parse().ok()).unwrap_or(0);
        let row_type = (number(), number());
        Some(Relation { oid, schema, name, kind, columns, row_type, arrow, build: build(schema, name) })
    }

    /// Whether PostgreSQL has it not.
    pub fn is_ours(&self) -> bool {
        !matches!(self.schema, "pg_catalog" | "information_schema")
    }

    /// `pg_namespace.oid` of its schema.
    pub fn schema_oid(&self) -> u32 {
        match self.schema {
            "pg_catalog" => PG_CATALOG.0,
            "information_schema" => INFORMATION_SCHEMA_OID,
            "cron" => CRON_OID,
            _ => SYS_OID,
        }
    }
}

impl Column {
    fn parse(text: &'static str) -> Option<Column> {
        let (head, rest) = text.split_once(' ').unwrap_or((text, ""));
        let (name, ty) = head.split_once(':')?;
        let (ty, not_null) = match ty.strip_suffix('!') {
            Some(ty) => (ty, true),
            None => (ty, false),
        };
        let vector = ty.ends_with("vector") && !ty.starts_with('_');
        let type_oid = pg_type::by_name(ty).map(|t| t.oid).or_else(|| array_of_rows(ty)).unwrap_or(0);
        Some(Column { name, ty: type_by_name(ty), type_oid, not_null, description: rest.trim_start(), vector })
    }

    /// How it is held. What computes with a vector must know it from an array, whose subscripts start at 1.
    fn field(&self) -> Field {
        let field = self.ty.field(self.name, true);
        if !self.vector {
            return field;
        }
        field.with_metadata([(PG_TYPE.to_string(), sightline_functions::VECTOR.to_string())].into())
    }
}

/// The type of arrays of the rows of a relation, by its name: `_pg_statistic`.
fn array_of_rows(name: &str) -> Option<u32> {
    let relation = name.strip_prefix('_')?;
    let line = POSTGRES.lines().find(|line| line.split('\t').nth(2) == Some(relation))?;
    line.split('\t').nth(6)?.parse().ok()
}

/// Our type for a `pg_type.typname` of a catalog column. Types of PostgreSQL's innards (expression trees, access
/// lists, log positions) are text, as they are when printed; transaction ids are numbers; the domains of
/// `information_schema` are what they are made of.
fn type_by_name(name: &str) -> SqlType {
    if let Some(item) = name.strip_prefix('_') {
        return SqlType::Array(Box::new(type_by_name(item)));
    }
    match name {
        "bool" => SqlType::Boolean,
        "int2" => SqlType::SmallInt,
        "int4" => SqlType::Integer,
        "int8" => SqlType::BigInt,
        "float4" => SqlType::Real,
        "float8" => SqlType::Double,
        "cardinal_number" => SqlType::Integer,
        "numeric" => SqlType::Numeric(None),
        "jsonb" => SqlType::Jsonb,
        "bytea" => SqlType::Bytea,
        "timestamptz" | "time_stamp" => SqlType::TimestampTz,
        "interval" => SqlType::Interval,
        "oid" | "xid" | "cid" => SqlType::Oid,
        "regproc" => SqlType::Reg(RegKind::Proc),
        "regtype" => SqlType::Reg(RegKind::Type),
        "name" | "sql_identifier" => SqlType::Name,
        "char" => SqlType::InternalChar,
        "varchar" | "character_data" | "yes_or_no" => SqlType::Varchar(None),
        "int2vector" => SqlType::Array(Box::new(SqlType::SmallInt)),
        "oidvector" => SqlType::Array(Box::new(SqlType::Oid)),
        _ => SqlType::Text,
    }
}

static ALL: LazyLock<Vec<Relation>> = LazyLock::new(|| {
    let postgres = POSTGRES.lines().map(|line| {
        Relation::parse(line, |schema, name| {
            let builders = registry::entries::<PostgresSchema>().iter().filter(|entry| entry.name == schema);
            builders.filter_map(|entry| (entry.find_builder)(name)).next_back()
        })
    });
    let own =
        registry::entries::<SystemRelation>().iter().map(|own| Relation::parse(own.shape, |_, _| Some(own.build)));
    postgres.chain(own).collect::<Option<Vec<_>>>().expect("the files of the relations are checked by a test")
});

static BY_NAME: LazyLock<HashMap<(&'static str, &'static str), &'static Relation>> =
    LazyLock::new(|| ALL.iter().map(|r| ((r.schema, r.name), r)).collect());

/// All relations of the system.
pub fn all() -> &'static [Relation] {
    &ALL
}

/// The relation with this schema and name.
pub fn find(schema: &str, name: &str) -> Option<&'static Relation> {
    BY_NAME.get(&(schema, name)).copied()
}

static BY_OID: LazyLock<HashMap<u32, &'static Relation>> = LazyLock::new(|| ALL.iter().map(|r| (r.oid, r)).collect());

/// The relation with this OID.
pub fn by_oid(oid: u32) -> Option<&'static Relation> {
    BY_OID.get(&oid).copied()
}
