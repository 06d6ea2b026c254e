//! Comments: `obj_description` and its kin.

use sightline_context::catalog::by_oid::{self, Constraint};
use sightline_context::catalog::rows::Value;
use sightline_context::catalog::{objects, relation};
use sightline_context::collation::Collation;
use sightline_context::protect::policy::Policy;
use sightline_context::query::QueryContext;
use sightline_types::error::Result;
use sightline_types::ids::TypeId;

use super::{Arg, Function, returns};
use crate::pg_catalog::pg_description;

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("obj_description", &[Arg::Oid, Arg::Text], returns::text, obj_description).required(1),
    Function::new("col_description", &[Arg::Oid, Arg::Int], returns::text, col_description),
    Function::new("shobj_description", &[Arg::Oid, Arg::Text], returns::text, shobj_description),
];

/// Whether the catalog named is `wanted`, or none is named.
fn of(args: &[Value], wanted: &str) -> bool {
    match args.get(1).and_then(Value::text) {
        Some(catalog) => relation::find("pg_catalog", catalog).is_some_and(|r| r.name == wanted),
        None => true,
    }
}

fn obj_description(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let Some(oid) = args[0].oid() else { return Ok(Value::Null) };
    if of(args, "pg_class")
        && let Some(object) = objects::relation(ctx, oid)
    {
        return Ok(object.comment().map(str::to_string).into());
    }
    if of(args, "pg_namespace") {
        let schema = objects::schemas(ctx).find(|s| s.oid == oid);
        if schema.is_some() || args.len() > 1 {
            return Ok(schema.and_then(|s| s.comment).map(str::to_string).into());
        }
    }
    if of(args, "pg_type") {
        let def = ctx.snapshot.catalog.user_type(TypeId(oid));
        if let Some(def) = def {
            return Ok(def.comment.clone().into());
        }
    }
    if of(args, "pg_proc")
        && let Some(routine) = crate::routines::find(ctx, Some(oid))
    {
        return Ok(routine.comment.into());
    }
    if of(args, "pg_collation")
        && let Ok(Collation { comment: Some(comment), .. }) = Collation::get(&ctx.snapshot.catalog, oid)
    {
        return Ok(comment.into());
    }
    if of(args, "pg_policy")
        && let Some(found) = Policy::list(&ctx.snapshot.catalog, None)?.into_iter().find(|found| found.id == oid)
    {
        return Ok(found.policy.comment.into());
    }
    if of(args, "pg_constraint")
        && let Some(comment) = constraint(ctx, oid)
    {
        return Ok(comment.into());
    }
    let class = match args.get(1).and_then(Value::text) {
        Some(catalog) => match relation::find("pg_catalog", catalog) {
            Some(catalog) => Some(catalog.oid),
            None => return Ok(Value::Null),
        },
        None => None,
    };
    Ok(pg_description::built_in(oid, class).into())
}

fn constraint(ctx: &QueryContext, oid: u32) -> Option<String> {
    match by_oid::constraint(ctx, oid)? {
        Constraint::Check(_, check) | Constraint::Domain(_, check) => check.comment.clone(),
        Constraint::Key(_, index) => index.constraint_comment.clone(),
        Constraint::Foreign(_, key) => key.comment.clone(),
    }
}

fn col_description(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let (Some(oid), Some(number)) = (args[0].oid(), args[1].int()) else { return Ok(Value::Null) };
    let object = objects::relation(ctx, oid);
    Ok(object.and_then(|o| o.column_comment(number).map(str::to_string)).into())
}

fn shobj_description(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let Some(oid) = args[0].oid() else { return Ok(Value::Null) };
    if of(args, "pg_database") {
        return Ok(objects::tenants(ctx).find(|t| t.id.0 == oid).and_then(|t| t.comment.clone()).into());
    }
    if of(args, "pg_authid") {
        return Ok(objects::role(ctx, oid).and_then(|r| r.comment.clone()).into());
    }
    Ok(Value::Null)
}
