//! `information_schema`: the standard's view of the catalog, with PostgreSQL's names of types. It shows only what the
//! session's role has some right on, as the standard wants.

mod check_constraints;
mod collations;
mod columns;
mod composites;
mod constraint_column_usage;
mod domains;
mod element_types;
mod key_column_usage;
mod privileges;
mod referential_constraints;
mod roles;
mod routines;
mod schemata;
mod sequences;
mod table_constraints;
mod tables;
mod types;
mod usage;
mod views;

use sightline_context::authorize::privileges::{Object as Granted, has_columns};
use sightline_context::catalog::access::{granted, has_role, may_know};
use sightline_context::catalog::objects::{self, Object};
use sightline_context::catalog::relation::{self, Relation};
use sightline_context::catalog::{Build, fixed};
use sightline_context::query::QueryContext;
use sightline_storage::catalog::TableDef;
use sightline_types::ids::{ColumnId, RoleId};
use sightline_types::privileges::{Grantable, Privileges};

pub(crate) use self::constraint_column_usage::names;

/// What builds the rows of this relation; none if it is always empty.
pub(crate) fn builder(name: &str) -> Option<Build> {
    Some(match name {
        "applicable_roles" | "administrable_role_authorizations" => roles::build_memberships,
        "attributes" => composites::build_fields,
        "character_sets" => schemata::build_character_sets,
        "check_constraints" => check_constraints::build,
        "collation_character_set_applicability" => collations::build_character_sets,
        "collations" => collations::build,
        "column_domain_usage" => columns::build_domains,
        "column_privileges" | "role_column_grants" => privileges::columns,
        "column_udt_usage" => columns::build_types,
        "columns" => columns::build,
        "constraint_column_usage" => constraint_column_usage::build,
        "constraint_table_usage" => usage::build_constraints,
        "domain_constraints" => domains::build_constraints,
        "domain_udt_usage" => domains::build_types,
        "domains" => domains::build,
        "element_types" => element_types::build,
        "enabled_roles" => roles::build,
        "information_schema_catalog_name" => schemata::build_catalog_name,
        "key_column_usage" => key_column_usage::build,
        "parameters" => routines::build_parameters,
        "referential_constraints" => referential_constraints::build,
        "routines" => routines::build,
        "schemata" => schemata::build,
        "sequences" => sequences::build,
        "sql_features" | "sql_implementation_info" | "sql_parts" | "sql_sizing" => fixed::build,
        "table_constraints" => table_constraints::build,
        "table_privileges" | "role_table_grants" => privileges::tables,
        "tables" => tables::build,
        "udt_privileges" | "role_udt_grants" => privileges::types,
        "usage_privileges" | "role_usage_grants" => privileges::usage,
        "user_defined_types" => composites::build_types,
        "view_table_usage" => usage::build_views,
        "views" => views::build,
        _ => return None,
    })
}

/// The standard's boolean.
fn yes_no(yes: bool) -> &'static str {
    if yes { "YES" } else { "NO" }
}

/// Whether the session may know what only the owner does.
fn shown(ctx: &QueryContext, owner: RoleId) -> bool {
    has_role(ctx, owner)
}

/// Whether the session may know of the constraints of a table: it may do more with it than read.
fn may_change(ctx: &QueryContext, table: &TableDef) -> bool {
    let object = Granted::table(table);
    let more = Grantable::Table.all().without(Privileges::SELECT);
    let may = |one: &Privileges| has_columns(&ctx.identity, &object, *one, &[]);
    shown(ctx, table.owner) || Privileges::EACH.iter().map(|(one, ..)| one).filter(|one| more.has(**one)).any(may)
}

/// Whether the session may know of a column.
fn column_shown(ctx: &QueryContext, object: &Object<'_>, column: u16) -> bool {
    let Some(granted) = granted(object) else { return true };
    let may = |one: &Privileges| has_columns(&ctx.identity, &granted, *one, &[ColumnId(column)]);
    let all = Grantable::Column.all();
    shown(ctx, granted.owner) || Privileges::EACH.iter().map(|(one, ..)| one).filter(|one| all.has(**one)).any(may)
}

/// The tenant's relations that the session may know of, then the system's.
fn relations(ctx: &QueryContext) -> impl Iterator<Item = Object<'_>> {
    objects::relations(ctx).filter(|o| is_listed(o) && (matches!(o, Object::System(_)) || may_know(ctx, o)))
}

/// Whether PostgreSQL would list a relation. It omits materialized views, and has neither `sys` nor `cron`.
fn is_listed(object: &Object<'_>) -> bool {
    !object.is_materialized() && !matches!(object, Object::System(relation) if relation.is_ours())
}

/// The tenant's ordinary tables.
fn base_tables(ctx: &QueryContext) -> impl Iterator<Item = &std::sync::Arc<TableDef>> {
    objects::tables(ctx).filter(|table| is_listed(&Object::Table(table)))
}

/// A NOT NULL as the constraint that the standard makes of it, under PostgreSQL's made-up name.
fn not_nulls(table: &TableDef) -> impl Iterator<Item = (String, &str)> {
    let columns = table.columns.iter().filter(|c| c.not_null);
    columns.map(|c| (format!("{}_{}_{}_not_null", table.schema, table.id, c.id), c.name.as_str()))
}

/// As [`not_nulls`], of the tables of the system.
fn system_not_nulls() -> impl Iterator<Item = (&'static Relation, String, &'static str)> {
    relation::all().iter().filter(|r| r.kind == "r" && !r.is_ours()).flat_map(|r| {
        let columns = (1..).zip(&r.columns).filter(|(_, c)| c.not_null);
        columns.map(move |(n, c): (u16, _)| (r, format!("{}_{}_{n}_not_null", r.schema_oid(), r.oid), c.name))
    })
}
