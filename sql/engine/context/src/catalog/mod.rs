//! Lookups in the tenant's catalog and in the shapes of the system relations. `sightline-system` builds their rows.

pub mod access;
pub mod by_oid;
pub mod deparse;
pub mod dump;
pub mod fixed;
pub mod history;
pub mod hstore;
pub mod indexes;
pub mod internal;
pub mod names;
pub mod object_view;
pub mod objects;
pub mod pg_proc;
pub mod pg_type;
pub mod provider;
pub mod qualified;
pub mod relation;
pub mod row_cache;
pub mod rows;
pub mod signatures;
pub mod system_index;
pub(crate) mod vacuum_stats;

use std::sync::Arc;

use datafusion::catalog::TableProvider;
pub use sightline_syntax::words::split_name;

use crate::query::QueryContext;
use crate::registry::{self, SetColumns, SetFunctions};

/// The relation of the system with this name, over the statement's snapshot; none if there is none.
///
/// # Errors
/// If a hidden table has not the columns of the relation that shows it.
pub fn system_table(
    ctx: &Arc<QueryContext>,
    schema: &str,
    name: &str,
) -> datafusion::common::Result<Option<Arc<dyn TableProvider>>> {
    let Some(relation) = relation::find(schema, name) else { return Ok(None) };
    if let Some(stored) = internal::find_stored_rows(ctx, relation)? {
        return Ok(Some(stored));
    }
    history::with_stored(ctx, relation, Arc::new(provider::SystemTable::new(ctx.clone(), relation))).map(Some)
}

/// Whether the schema of the system has this relation.
pub fn is_system_relation(schema: &str, name: &str) -> bool {
    relation::find(schema, name).is_some()
}

/// Whether a relation of the system is a view in PostgreSQL.
pub fn is_system_view(schema: &str, name: &str) -> bool {
    relation::find(schema, name).is_some_and(|r| r.kind == "v")
}

/// Schema and name of all relations of the system.
pub fn system_relations() -> impl Iterator<Item = (&'static str, &'static str)> {
    relation::all().iter().map(|r| (r.schema, r.name))
}

/// `pg_class.oid` of a relation of the system, which is what its `tableoid` would answer.
pub fn relation_oid(schema: &str, name: &str) -> Option<u32> {
    relation::find(schema, name).map(|r| r.oid)
}

/// The OID of the relation that a text names, as `regclass` reads it.
///
/// # Errors
/// 42P01, 42602.
pub fn relation_named(ctx: &QueryContext, text: &str) -> sightline_types::error::Result<u32> {
    names::regclass_in(ctx, text)
}

/// The name of the relation with this OID.
pub fn relation_name(ctx: &QueryContext, oid: u32) -> Option<String> {
    objects::relation(ctx, oid).map(|object| object.name().to_string())
}

/// A relation as `regclass` prints it: with its schema unless the search finds it.
pub fn relation_shown(ctx: &QueryContext, oid: u32) -> String {
    names::regclass_out(ctx, oid)
}

/// OID and number of a column of a relation of the system.
pub fn column_origin(schema: &str, name: &str, column: &str) -> Option<(u32, i16)> {
    let relation = relation::find(schema, name)?;
    let at = relation.columns.iter().position(|c| c.name == column)?;
    Some((relation.oid, i16::try_from(at + 1).ok()?))
}

/// Whether this column of a relation of the system is an `int2vector` or `oidvector`.
pub fn is_vector(relation: u32, number: i16) -> bool {
    system_column(relation, number).is_some_and(|c| c.vector)
}

/// `pg_type.oid`, `typlen` and the type modifier that PostgreSQL tells of a column of a relation of the system; ours may be held
/// as a simpler type, such as an access list as texts.
pub fn reported_type(relation: u32, number: i16) -> Option<(u32, i16, i32)> {
    let oid = if number == CTID { type_by_name("tid")? } else { system_column(relation, number)?.type_oid };
    let ty = pg_type::by_oid(oid)?;
    let (ty, typmod) = match ty.domain() {
        Some((base, typmod)) => (pg_type::by_oid(base)?, typmod),
        None => (ty, -1),
    };
    Some((ty.oid, ty.len, typmod))
}

fn system_column(relation: u32, number: i16) -> Option<&'static relation::Column> {
    let at = usize::try_from(number).ok()?.checked_sub(1)?;
    let system = (1..sightline_types::ids::FIRST_USER_OID).contains(&relation);
    system.then(|| relation::by_oid(relation))??.columns.get(at)
}

/// The columns of what a function of ours answers that needs the catalog and returns rows, and their types where they do not
/// depend on its arguments.
pub fn set_columns(function: &str) -> Option<SetColumns> {
    registry::entries::<SetFunctions>().iter().find_map(|sets| (sets.columns)(function))
}

/// The relation of `pg_catalog` that a function without arguments stands for in FROM, such as `pg_show_all_settings()`.
pub fn relation_of_function(function: &str) -> Option<&'static str> {
    registry::entries::<SetFunctions>().iter().find_map(|sets| (sets.relation)(function))
}

/// Whether PostgreSQL has functions of this name, and none of them is immutable.
pub fn is_never_immutable(name: &str) -> bool {
    const KEYWORDS: [&str; 11] = [
        "current_catalog",
        "current_date",
        "current_role",
        "current_schema",
        "current_time",
        "current_timestamp",
        "current_user",
        "localtime",
        "localtimestamp",
        "session_user",
        "user",
    ];
    KEYWORDS.contains(&name)
        || matches!(name, "uuid_generate_v1" | "uuid_generate_v1mc" | "uuid_generate_v4")
        || pg_proc::is_never_immutable(name)
}

/// Whether PostgreSQL has a function of this name.
pub fn is_function(name: &str) -> bool {
    pg_proc::all().iter().any(|f| f.name == name)
}

/// Whether there is a predefined collation of this name.
pub fn is_collation(name: &str) -> bool {
    crate::collation::find_predefined(name).is_some()
}

/// `pg_type.oid` of `pg_node_tree`, which is held as a text.
pub const NODE_TREE: u32 = 194;

/// The columns of a relation of the system, and the types that functions and operators take them for.
pub fn system_columns(schema: &str, name: &str) -> impl Iterator<Item = (&'static str, u32)> {
    let columns = relation::find(schema, name).into_iter().flat_map(|r| &r.columns);
    columns.map(|c| (c.name, if c.type_oid == NODE_TREE { NODE_TREE } else { c.ty.oid() }))
}

/// `typcategory` and `typispreferred` of a built-in type.
pub fn type_category(oid: u32) -> Option<(char, bool)> {
    pg_type::by_oid(oid).map(|t| (t.category.chars().next().unwrap_or('X'), t.preferred))
}

/// The element type of a built-in array type.
pub fn type_element(oid: u32) -> Option<u32> {
    pg_type::by_oid(oid).filter(|t| t.is_array()).map(|t| t.item)
}

/// The array type over a built-in type.
pub fn type_array(oid: u32) -> Option<u32> {
    pg_type::by_oid(oid).map(|t| t.array).filter(|a| *a != 0)
}

/// A built-in type as messages name it.
pub fn type_shown(oid: u32) -> Option<String> {
    pg_type::format(oid, None)
}

/// The OID of a built-in type by its internal name, such as `int4`.
pub fn type_by_name(name: &str) -> Option<u32> {
    pg_type::oid_by_name(name)
}

/// What builds a relation's rows.
pub type Build =
    fn(&QueryContext, &'static relation::Relation) -> sightline_types::error::Result<arrow::array::RecordBatch>;

/// Its `attnum`, by which a client is told that it is a `tid`.
pub const CTID: i16 = -1;
