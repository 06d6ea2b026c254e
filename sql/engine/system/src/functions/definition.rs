//! Definitions as SQL text: types, expressions, views, constraints. Expressions are stored as text, so that
//! `pg_get_expr` gives back what it gets.

use sightline_context::catalog::by_oid::{self, Constraint};
use sightline_context::catalog::objects::{self, Object};
use sightline_context::catalog::rows::Value;
use sightline_context::catalog::{names, pg_type, system_index};
use sightline_context::query::QueryContext;
use sightline_types::error::Result;
use sightline_types::keywords::quote_qualified;

use super::{Arg, Function, null, returns};
use crate::pg_catalog::{pg_rewrite, pg_views};
use crate::{indexdef, partition};

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("format_type", &[Arg::Oid, Arg::Int], returns::text, format_type).called_on_null(),
    Function::new("pg_get_expr", &[Arg::Text, Arg::Oid, Arg::Bool], returns::text, |c, a| {
        Ok(with_schemas(c, pg_get_expr(c, a)?))
    })
    .required(2),
    Function::new("pg_get_viewdef", &[Arg::Named, Arg::Bool], returns::text, pg_get_viewdef).required(1),
    Function::new("pg_get_constraintdef", &[Arg::Oid, Arg::Bool], returns::text, |c, a| {
        Ok(with_schemas(c, pg_get_constraintdef(c, a)?))
    })
    .required(1),
    Function::new("pg_get_indexdef", &[Arg::Oid, Arg::Int, Arg::Bool], returns::text, |c, a| {
        Ok(with_schemas(c, pg_get_indexdef(c, a)?))
    })
    .required(1),
    Function::new("oidvectortypes", &[Arg::Oids], returns::text, oidvectortypes),
    Function::new("pg_get_triggerdef", &[Arg::Oid, Arg::Bool], returns::text, null).required(1),
    Function::new("pg_get_ruledef", &[Arg::Oid, Arg::Bool], returns::text, pg_get_ruledef).required(1),
    Function::new("pg_partition_ancestors", &[Arg::Named], returns::regclasses, partition::get_ancestors),
    Function::new("pg_partition_root", &[Arg::Named], returns::regclass, partition::get_root),
    Function::new("pg_get_partkeydef", &[Arg::Oid], returns::text, partition::get_key),
    Function::new("pg_get_partition_constraintdef", &[Arg::Oid], returns::text, partition::get_constraint),
    Function::new("pg_get_statisticsobjdef", &[Arg::Oid], returns::text, null),
    Function::new("pg_get_statisticsobjdef_columns", &[Arg::Oid], returns::text, null),
    Function::new("pg_get_statisticsobjdef_expressions", &[Arg::Oid], returns::texts, null),
    Function::new("pg_relation_is_publishable", &[Arg::Named], returns::bool, no),
    Function::new("pg_relation_is_updatable", &[Arg::Named, Arg::Bool], returns::int4, updatable),
    Function::new("pg_column_is_updatable", &[Arg::Named, Arg::Int, Arg::Bool], returns::bool, column_updatable),
];

/// A definition with the schemas of the types that the session would not find.
fn with_schemas(ctx: &QueryContext, definition: Value) -> Value {
    definition.text().map(|text| sightline_context::catalog::qualified::types(ctx, &[], text)).into()
}

/// There are no publications.
fn no(_: &QueryContext, _: &[Value]) -> Result<Value> {
    Ok(false.into())
}

/// `1 << CMD_UPDATE`, `CMD_INSERT` and `CMD_DELETE`.
const CHANGEABLE: i32 = (1 << 2) | (1 << 3) | (1 << 4);

/// What of INSERT, UPDATE and DELETE a relation takes: a table all, anything else nothing.
fn updatable(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let found = class(ctx, &args[0])?.and_then(|oid| objects::relation(ctx, oid));
    Ok((if matches!(found, Some(Object::Table(_))) { CHANGEABLE } else { 0 }).into())
}

fn column_updatable(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let found = class(ctx, &args[0])?.and_then(|oid| objects::relation(ctx, oid));
    Ok((matches!(found, Some(Object::Table(_))) && args[1].int().is_some_and(|n| n > 0)).into())
}

/// The rule that a view is to PostgreSQL.
fn pg_get_ruledef(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let pretty = args.get(1).and_then(Value::bool).unwrap_or(false);
    let view = args[0].oid().and_then(|oid| pg_rewrite::view_of(ctx, oid));
    let Some(view) = view else { return Ok(Value::Null) };
    let of = match objects::schema_name(ctx, view.schema().0) {
        Some(schema) if !pretty => quote_qualified(schema, view.name()),
        _ => names::regclass_out(ctx, view.oid()),
    };
    let action = pg_rewrite::action(ctx, &view, pretty)?;
    let definition = action.text().unwrap_or_default();
    Ok(format!("CREATE RULE \"{}\" AS\n    ON SELECT TO {of} DO INSTEAD {definition}", pg_rewrite::RULE).into())
}

/// The relation that an argument names by OID or by text.
pub(crate) fn class(ctx: &QueryContext, arg: &Value) -> Result<Option<u32>> {
    match arg {
        Value::Text(name) => names::regclass_in(ctx, name).map(Some),
        other => Ok(other.oid()),
    }
}

fn format_type(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let Some(oid) = args[0].oid() else { return Ok(Value::Null) };
    let typmod = args[1].int().and_then(|m| i32::try_from(m).ok());
    Ok(match oid {
        0 => "-".into(),
        oid => pg_type::format_in(ctx, oid, typmod).unwrap_or_else(|| "???".to_string()).into(),
    })
}

fn oidvectortypes(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let Value::List(types) = &args[0] else { return Ok(Value::Null) };
    let names = types.iter().map(|ty| format_type(ctx, &[ty.clone(), Value::Null])).collect::<Result<Vec<_>>>()?;
    Ok(names.iter().filter_map(Value::text).collect::<Vec<_>>().join(", ").into())
}

/// The text is as it is without `pretty`.
fn pg_get_expr(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let pretty = args.get(2).and_then(Value::bool).unwrap_or(false);
    if let (true, Some(text), Some(oid)) = (pretty, args[0].text(), args[1].oid())
        && let Some(Object::Table(table)) = objects::relation(ctx, oid)
    {
        return Ok(without_brackets(&indexdef::expression(table, text, true)).to_string().into());
    }
    Ok(match (&args[0], pretty) {
        (Value::Text(text), true) => without_brackets(text).to_string().into(),
        (other, _) => other.clone(),
    })
}

/// An expression without the brackets around all of it.
fn without_brackets(text: &str) -> &str {
    let Some(inner) = text.strip_prefix('(').and_then(|t| t.strip_suffix(')')) else { return text };
    let (mut depth, mut quoted) = (0_i32, false);
    for c in inner.chars() {
        match c {
            '\'' => quoted = !quoted,
            '(' if !quoted => depth += 1,
            ')' if !quoted => depth -= 1,
            _ => {}
        }
        if depth < 0 {
            return text;
        }
    }
    inner
}

fn pg_get_viewdef(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let pretty = args.get(1).and_then(Value::bool).unwrap_or(false);
    match class(ctx, &args[0])?.and_then(|oid| objects::relation(ctx, oid)) {
        Some(Object::View(view)) => Ok(pg_views::view_definition(ctx, view, pretty).into()),
        Some(table) if table.is_materialized() => pg_views::materialized_definition(ctx, table.oid(), pretty),
        Some(Object::Table(_) | Object::Index(..) | Object::Sequence(_) | Object::System(_)) | None => Ok(Value::Null),
    }
}

fn pg_get_constraintdef(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let pretty = args.get(1).and_then(Value::bool).unwrap_or(false);
    let Some(oid) = args[0].oid() else { return Ok(Value::Null) };
    let found = match by_oid::constraint(ctx, oid) {
        Some(Constraint::Check(table, check)) => {
            indexdef::print_check(check, &indexdef::expression(table, &check.expr, pretty))
        }
        Some(Constraint::Domain(def, check)) => {
            indexdef::print_check(check, &indexdef::condition(ctx, def, check, pretty))
        }
        Some(Constraint::Key(table, index)) => indexdef::constraint(table, index),
        Some(Constraint::Foreign(table, key)) => indexdef::foreign_key(ctx, table, key),
        None => {
            let index = system_index::all().iter().find(|i| i.constraint == oid && oid != 0);
            return Ok(index.map(|i| i.constraint_definition()).into());
        }
    };
    Ok(found.into())
}

fn pg_get_indexdef(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let column = args.get(1).and_then(Value::int).unwrap_or(0);
    let pretty = args.get(2).and_then(Value::bool).unwrap_or(false);
    let Some(Object::Index(table, index)) = args[0].oid().and_then(|oid| by_oid::relation(ctx, oid)) else {
        let Some(index) = args[0].oid().and_then(system_index::by_oid) else { return Ok(Value::Null) };
        let at = usize::try_from(column).unwrap_or(0).checked_sub(1);
        return Ok(match at {
            None => index.definition(pretty).into(),
            Some(at) => index.columns().get(at).copied().unwrap_or_default().into(),
        });
    };
    if column == 0 {
        return Ok(indexdef::definition(ctx, table, index, pretty).into());
    }
    let at = usize::try_from(column).unwrap_or(0).wrapping_sub(1);
    Ok(indexdef::part(table, index, at, pretty).unwrap_or_default().into())
}
