//! `pg_describe_object` and `pg_identify_object`: what an entry of `pg_depend` stands for, in words.

use sightline_context::catalog::objects::{self, Object, Schema};
use sightline_context::catalog::rows::Value;
use sightline_context::catalog::signatures::{self, regoperator_out, regprocedure_out};
use sightline_context::catalog::{fixed, names, pg_proc, pg_type};
use sightline_context::collation::{Collation, describe_collation};
use sightline_context::query::QueryContext;
use sightline_types::error::Result;
use sightline_types::ids::TypeId;
use sightline_types::keywords::{quote_ident, quote_qualified};

use super::{Arg, Function, returns};
use crate::pg_catalog::pg_collation::PG_COLLATION;
use crate::pg_catalog::pg_description::{PG_CLASS, PG_CONSTRAINT, PG_NAMESPACE, PG_TYPE};
use crate::pg_catalog::pg_rewrite::{RULE, view_of};
use crate::pg_catalog::pg_shdescription::{PG_AUTHID, PG_DATABASE};

pub(super) const FUNCTIONS: &[Function] =
    &[Function::new("pg_describe_object", &[Arg::Oid, Arg::Oid, Arg::Int], returns::text, describe)];

/// `pg_class.oid` of other catalogs.
const PG_ATTRDEF: u32 = 2604;
const PG_PROC: u32 = 1255;
const PG_LANGUAGE: u32 = 2612;
const PG_OPERATOR: u32 = 2617;
const PG_REWRITE: u32 = 2618;

/// An object in words.
struct Identity {
    /// As `pg_identify_object` calls its kind.
    kind: &'static str,
    schema: Option<String>,
    name: Option<String>,
    /// The name that no other object of its kind has.
    identity: String,
    /// What `pg_describe_object` says.
    description: String,
}

impl Identity {
    fn new(kind: &'static str, identity: String, description: String) -> Identity {
        Identity { kind, schema: None, name: None, identity, description }
    }
}

fn of(ctx: &QueryContext, args: &[Value]) -> Option<Identity> {
    let (class, oid, column) = (args[0].oid()?, args[1].oid()?, args[2].int()?);
    match class {
        PG_CLASS => relation(ctx, oid, column),
        PG_NAMESPACE => {
            let Schema { name, .. } = objects::schemas(ctx).find(|s| s.oid == oid)?;
            let shown = quote_ident(name).into_owned();
            let found = Identity::new("schema", shown.clone(), format!("schema {shown}"));
            Some(Identity { name: Some(shown), ..found })
        }
        PG_TYPE => {
            let shown = pg_type::format_in(ctx, oid, None)?;
            let (schema, name) = match ctx.snapshot.catalog.user_type(TypeId(oid)) {
                Some(def) => (objects::schema_name(ctx, def.schema.0)?.to_string(), def.name.clone()),
                None => match pg_type::by_oid(oid) {
                    Some(ty) => ("pg_catalog".to_string(), ty.name.to_string()),
                    None => implied_type(ctx, oid)?,
                },
            };
            let found = Identity::new("type", shown.clone(), format!("type {shown}"));
            Some(Identity { schema: Some(schema), name: Some(name), ..found })
        }
        PG_PROC if let Some(routine) = crate::routines::find(ctx, Some(oid)) => {
            let (catalog, signature) = (&ctx.snapshot.catalog, routine.format_signature(ctx));
            let types = signature.strip_prefix(&routine.format_name(ctx))?;
            let qualified = format!("{}{types}", routine.format_qualified_name(catalog));
            let found = Identity::new(routine.noun(), qualified, format!("function {signature}"));
            Some(Identity { schema: Some(routine.schema_name(catalog).to_owned()), ..found })
        }
        PG_PROC => {
            let function = pg_proc::by_oid(oid)?;
            let (shown, kind) = (regprocedure_out(oid), if function.kind == "a" { "aggregate" } else { "function" });
            let found = Identity::new(kind, format!("pg_catalog.{shown}"), format!("function {shown}"));
            Some(Identity { schema: Some("pg_catalog".to_string()), ..found })
        }
        PG_OPERATOR if signatures::is_operator(oid) => {
            let shown = regoperator_out(oid);
            let found = Identity::new("operator", format!("pg_catalog.{shown}"), format!("operator {shown}"));
            Some(Identity { schema: Some("pg_catalog".to_string()), ..found })
        }
        PG_LANGUAGE => {
            let name = fixed::lines("pg_language")
                .find_map(|mut row| row.next().filter(|n| n.parse() == Ok(oid)).and(row.next()))?;
            Some(Identity::new("language", name.to_string(), format!("language {name}")))
        }
        PG_COLLATION => {
            let found = Collation::get(&ctx.snapshot.catalog, oid).ok()?;
            let name = quote_qualified(found.schema_name(&ctx.snapshot.catalog), &found.name);
            Some(Identity::new("collation", name, describe_collation(ctx, oid)?))
        }
        PG_AUTHID => {
            let shown = quote_ident(&objects::role(ctx, oid)?.name).into_owned();
            let found = Identity::new("role", shown.clone(), format!("role {shown}"));
            Some(Identity { name: Some(shown), ..found })
        }
        PG_DATABASE => {
            let shown = quote_ident(&objects::tenants(ctx).find(|t| t.id.0 == oid)?.name).into_owned();
            let found = Identity::new("database", shown.clone(), format!("database {shown}"));
            Some(Identity { name: Some(shown), ..found })
        }
        PG_CONSTRAINT => constraint(ctx, oid),
        PG_ATTRDEF => {
            let (_, table, column, _) = objects::defaults(ctx).find(|(found, ..)| *found == oid)?;
            let column = quote_ident(&column.name);
            let identity = format!("for {}.{column}", qualified(ctx, &Object::Table(table)));
            let of = names::regclass_out(ctx, table.id.0);
            Some(Identity::new("default value", identity, format!("default value for column {column} of table {of}")))
        }
        PG_REWRITE => {
            let view = view_of(ctx, oid)?;
            let identity = format!("\"{RULE}\" on {}", qualified(ctx, &view));
            let of = relation(ctx, view.oid(), 0)?.description;
            Some(Identity::new("rule", identity, format!("rule {RULE} on {of}")))
        }
        _ => None,
    }
}

/// Schema and name of a type that comes with something else: that of a relation's rows, or an array.
fn implied_type(ctx: &QueryContext, oid: u32) -> Option<(String, String)> {
    let (schema, name) = match ctx.snapshot.catalog.types.values().find(|def| def.array.0 == oid) {
        Some(def) => (def.schema, format!("_{}", def.name)),
        None => {
            let of = objects::relations(ctx).find(|of| of.row_type().0 == oid || of.row_type().1 == oid)?;
            (of.schema(), format!("{}{}", if of.row_type().1 == oid { "_" } else { "" }, of.name()))
        }
    };
    Some((objects::schema_name(ctx, schema.0)?.to_string(), name))
}

fn qualified(ctx: &QueryContext, object: &Object<'_>) -> String {
    let schema = objects::schema_name(ctx, object.schema().0).unwrap_or_default();
    quote_qualified(schema, object.name())
}

fn relation(ctx: &QueryContext, oid: u32, column: i64) -> Option<Identity> {
    if let Some((def, _)) = objects::composites(ctx).find(|(def, _)| objects::composite_relation(def) == oid) {
        let shown = pg_type::format_in(ctx, def.id.0, None)?;
        return Some(Identity::new("composite type", shown.clone(), format!("composite type {shown}")));
    }
    let object = objects::relation(ctx, oid)?;
    let kind = match &object {
        Object::Table(t) => t.kind.noun(),
        Object::View(_) => "view",
        Object::Index(..) => "index",
        Object::Sequence(_) => "sequence",
        Object::System(r) => {
            if r.kind == "v" {
                "view"
            } else {
                "table"
            }
        }
    };
    let schema = objects::schema_name(ctx, object.schema().0).map(|s| quote_ident(s).into_owned());
    let (identity, shown) = (qualified(ctx, &object), names::regclass_out(ctx, oid));
    let name = Some(quote_ident(object.name()).into_owned());
    if column == 0 {
        return Some(Identity { schema, name, ..Identity::new(kind, identity, format!("{kind} {shown}")) });
    }
    let own = match &object {
        Object::Table(t) => t.columns.iter().find(|c| i64::from(c.id.0) == column).map(|c| c.name.clone()),
        Object::View(v) => v.columns.get(usize::try_from(column - 1).ok()?).map(|(name, _)| name.clone()),
        Object::System(r) => r.columns.get(usize::try_from(column - 1).ok()?).map(|c| c.name.to_string()),
        Object::Index(..) | Object::Sequence(_) => None,
    }?;
    let kind_of_column = if kind == "view" { "view column" } else { "table column" };
    // Described as it is, identified by what finds it again: so PostgreSQL has it.
    let description = format!("column {own} of {kind} {shown}");
    let identity = format!("{identity}.{}", quote_ident(&own));
    Some(Identity { schema, name, ..Identity::new(kind_of_column, identity, description) })
}

fn constraint(ctx: &QueryContext, oid: u32) -> Option<Identity> {
    let of_tables = objects::checks(ctx)
        .map(|(found, table, check)| (found, table, &check.name))
        .chain(objects::keys(ctx).map(|(found, table, index)| (found, table, &index.name)))
        .chain(objects::foreign_keys(ctx).map(|(found, table, key)| (found, table, &key.name)));
    let mut of_tables = of_tables.filter(|(found, ..)| *found == oid);
    if let Some((_, table, name)) = of_tables.next() {
        let (name, of) = (quote_ident(name), names::regclass_out(ctx, table.id.0));
        let identity = format!("{name} on {}", qualified(ctx, &Object::Table(table)));
        let schema = objects::schema_name(ctx, table.schema.0).map(|s| quote_ident(s).into_owned());
        let found = Identity::new("table constraint", identity, format!("constraint {name} on table {of}"));
        return Some(Identity { schema, ..found });
    }
    let (_, def, check) = objects::domain_checks(ctx).find(|(found, ..)| *found == oid)?;
    let (name, of) = (quote_ident(&check.name), pg_type::format_in(ctx, def.id.0, None)?);
    Some(Identity::new("domain constraint", format!("{name} on {of}"), format!("constraint {name}")))
}

fn describe(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    Ok(of(ctx, args).map(|i| i.description).into())
}

/// One row: type, schema, name, identity.
pub(super) fn identify(ctx: &QueryContext, args: &[Value]) -> Result<Vec<Vec<Value>>> {
    let Some(found) = of(ctx, args) else { return Ok(vec![vec![Value::Null; 4]]) };
    Ok(vec![vec![found.kind.into(), found.schema.into(), found.name.into(), found.identity.into()]])
}
