//! Whether a bare name finds an object: `pg_table_is_visible` and its kin.

use std::collections::{HashMap, HashSet};
use std::sync::LazyLock;

use sightline_context::catalog::rows::Value;
use sightline_context::catalog::{fixed, objects, pg_proc, pg_type, relation, system_index};
use sightline_context::collation::Collation;
use sightline_context::query::QueryContext;
use sightline_context::resolve::TEMPORARY;
use sightline_types::error::Result;
use sightline_types::sql_type::TypeName;

use super::{Arg, Function, null, returns};

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("pg_table_is_visible", &[Arg::Oid], returns::bool, table),
    Function::new("pg_type_is_visible", &[Arg::Oid], returns::bool, ty),
    Function::new("pg_function_is_visible", &[Arg::Oid], returns::bool, function),
    Function::new("pg_collation_is_visible", &[Arg::Oid], returns::bool, |ctx, a| {
        let found = a[0].oid().and_then(|oid| Collation::get(&ctx.snapshot.catalog, oid).ok());
        Ok(found.map(|collation| collation.is_visible(ctx)).into())
    }),
    Function::new("pg_operator_is_visible", &[Arg::Oid], returns::bool, |_, a| fixed(a, "pg_operator")),
    Function::new("pg_opclass_is_visible", &[Arg::Oid], returns::bool, |_, a| fixed(a, "pg_opclass")),
    Function::new("pg_opfamily_is_visible", &[Arg::Oid], returns::bool, |_, a| fixed(a, "pg_opfamily")),
    Function::new("pg_conversion_is_visible", &[Arg::Oid], returns::bool, |_, a| fixed(a, "pg_conversion")),
    Function::new("pg_ts_config_is_visible", &[Arg::Oid], returns::bool, |_, a| fixed(a, "pg_ts_config")),
    Function::new("pg_ts_dict_is_visible", &[Arg::Oid], returns::bool, |_, a| fixed(a, "pg_ts_dict")),
    Function::new("pg_ts_parser_is_visible", &[Arg::Oid], returns::bool, |_, a| fixed(a, "pg_ts_parser")),
    Function::new("pg_ts_template_is_visible", &[Arg::Oid], returns::bool, |_, a| fixed(a, "pg_ts_template")),
    // Of these we have none, so that no OID stands for one.
    Function::new("pg_statistics_obj_is_visible", &[Arg::Oid], returns::bool, null),
];

/// The OIDs of what is the same in every database, by its catalog.
static FIXED: LazyLock<HashMap<&'static str, HashSet<u32>>> = LazyLock::new(|| {
    let catalogs = [
        "pg_conversion",
        "pg_opclass",
        "pg_operator",
        "pg_opfamily",
        "pg_ts_config",
        "pg_ts_dict",
        "pg_ts_parser",
        "pg_ts_template",
    ];
    let oids = |catalog| fixed::lines(catalog).filter_map(|mut fields| fields.next()?.parse().ok()).collect();
    catalogs.into_iter().map(|catalog| (catalog, oids(catalog))).collect()
});

/// Of an object of one of these catalogs.
fn fixed(args: &[Value], catalog: &str) -> Result<Value> {
    known(&args[0], |oid| FIXED.get(catalog).is_some_and(|oids| oids.contains(&oid)))
}

/// Those of `information_schema` must be asked for by their schema.
fn function(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    if let Some(routine) = crate::routines::find(ctx, args[0].oid()) {
        return Ok(sightline_context::routine::is_visible(ctx, &routine).into());
    }
    Ok(args[0].oid().and_then(pg_proc::by_oid).map(|f| !f.is_hidden()).into())
}

fn table(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    if args[0].oid().and_then(system_index::by_oid).is_some() {
        return Ok(true.into());
    }
    let fields = |oid| objects::composites(ctx).find(|(def, _)| objects::composite_relation(def) == oid);
    if let Some((def, _)) = args[0].oid().and_then(fields) {
        return Ok(pg_type::is_visible(ctx, def).into());
    }
    let object = args[0].oid().and_then(|oid| objects::relation(ctx, oid));
    // Some views of `sys` can also be read through `public`, which must not put them among the user's relations.
    if let Some(objects::Object::System(relation)) = &object
        && relation.is_ours()
        && !ctx.relation_path().iter().any(|schema| schema == relation.schema)
    {
        return Ok(false.into());
    }
    Ok(object.map(|o| comes_first(ctx, &o) || objects::is_visible(ctx, o.schema().0, o.name())).into())
}

/// Whether nothing can hide a relation: so it is with most, which saves the search for each row of `pg_class`.
fn comes_first(ctx: &QueryContext, object: &objects::Object) -> bool {
    let first = ctx.by_oid.first_schema.get_or_init(|| {
        let path = ctx.relation_path();
        let usable = |name: &String| objects::schemas(ctx).find(|s| s.name == name && objects::may_use(ctx, s));
        path.iter().take_while(|name| *name != TEMPORARY).find_map(usable).map(|schema| schema.oid)
    });
    *first == Some(object.schema().0) && !object.name().starts_with("pg_")
}

fn ty(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let Some(oid) = args[0].oid() else { return Ok(Value::Null) };
    if let Some(def) = ctx.snapshot.catalog.types.values().find(|t| t.id.0 == oid || t.array.0 == oid) {
        return Ok(pg_type::is_visible(ctx, def).into());
    }
    if let Some(known) = pg_type::by_oid(oid) {
        return Ok((!known.is_hidden()).into());
    }
    // The type of a relation's rows is found where the relation is.
    let of_system = |(row, array): (u32, u32)| oid != 0 && (row == oid || array == oid);
    let of_rows = match TypeName::relation_of_rows(oid) {
        Some((relation, _)) => Some(relation),
        None => relation::all().iter().find(|r| of_system(r.row_type)).map(|r| r.oid),
    };
    of_rows.map_or(Ok(Value::Null), |relation| table(ctx, &[relation.into()]))
}

/// What lies in `pg_catalog` is always visible; NULL for what does not exist.
fn known(arg: &Value, exists: impl Fn(u32) -> bool) -> Result<Value> {
    Ok(arg.oid().filter(|oid| exists(*oid)).map(|_| true).into())
}
