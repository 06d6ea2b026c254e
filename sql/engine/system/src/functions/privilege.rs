//! `has_*_privilege` and `pg_has_role` (<https://www.postgresql.org/docs/15/functions-info.html>): what a role may do, by the same
//! rules that statements are refused by.

use sightline_context::protect::policy;
use std::sync::Arc;

use sightline_context::authorize::members::is_member;
use sightline_context::authorize::privileges::{Object as Granted, held, held_column};
use sightline_context::catalog::objects::{self, Object};
use sightline_context::catalog::rows::Value;
use sightline_context::catalog::{access, names};
use sightline_context::database::of_tenant;
use sightline_context::external::Server;
use sightline_context::identity::Identity;
use sightline_context::query::QueryContext;
use sightline_storage::catalog::RoleDef;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ColumnId, RoleId, TypeId};
use sightline_types::privileges::{Grantable, Privileges};

use super::definition::class;
use super::{Arg, Function, returns};

const NAMED: &[Arg] = &[Arg::Named, Arg::Named, Arg::Named];
const COLUMN: &[Arg] = &[Arg::Named, Arg::Named, Arg::Named, Arg::Named];

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("has_table_privilege", NAMED, returns::bool, table).required(2),
    Function::new("has_any_column_privilege", NAMED, returns::bool, any_column).required(2),
    Function::new("has_sequence_privilege", NAMED, returns::bool, sequence).required(2),
    Function::new("has_column_privilege", COLUMN, returns::bool, column).required(3),
    Function::new("has_schema_privilege", NAMED, returns::bool, schema).required(2),
    Function::new("has_database_privilege", NAMED, returns::bool, database).required(2),
    Function::new("has_type_privilege", NAMED, returns::bool, has_type).required(2),
    Function::new("has_function_privilege", NAMED, returns::bool, has_function).required(2),
    Function::new("has_language_privilege", NAMED, returns::bool, yes).required(2),
    Function::new("has_tablespace_privilege", NAMED, returns::bool, superuser_only).required(2),
    Function::new("has_foreign_data_wrapper_privilege", NAMED, returns::bool, superuser_only).required(2),
    Function::new("has_server_privilege", NAMED, returns::bool, has_server).required(2),
    Function::new("pg_has_role", NAMED, returns::bool, pg_has_role).required(2),
    Function::new("row_security_active", &[Arg::Named], returns::bool, row_security_active),
];

fn row_security_active(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let relation = class(ctx, &args[0])?.and_then(|oid| objects::relation(ctx, oid));
    Ok(matches!(relation, Some(Object::Table(table)) if policy::is_active(ctx, table, &ctx.identity)).into())
}

/// Who is asked about, by name or OID, and what follows the role; the session's own role if nobody is named.
fn asked<'a>(ctx: &QueryContext, args: &'a [Value], without_role: usize) -> Result<(Identity, &'a [Value])> {
    if args.len() == without_role {
        return Ok((ctx.identity.clone(), args));
    }
    let identity = match &args[0] {
        // Who has nothing but what PUBLIC has.
        Value::Text(name) if name == "public" => nobody(ctx, &[]),
        arg => {
            let role = role(ctx, arg)?;
            // A predefined one.
            let member_of = objects::role(ctx, role.0).map(|def| def.member_of.clone()).unwrap_or_default();
            ctx.identity_of(role).unwrap_or_else(|_| nobody(ctx, &[vec![role], member_of].concat()))
        }
    };
    Ok((identity, &args[1..]))
}

/// Somebody with these roles who is no role of a catalog.
fn nobody(ctx: &QueryContext, roles: &[RoleId]) -> Identity {
    let database = ctx.meta.tenant(ctx.identity.tenant).map(|t| of_tenant(t, false, roles));
    Identity {
        role: roles.first().copied().unwrap_or_default(),
        roles: roles.into(),
        database: database.unwrap_or_default(),
        superuser: false,
        owner: false,
        ..ctx.identity.clone()
    }
}

fn role(ctx: &QueryContext, arg: &Value) -> Result<RoleId> {
    match arg {
        Value::Text(name) => {
            let found = objects::roles(ctx).find(|r| r.name == *name);
            found
                .map(|r| r.id)
                .ok_or_else(|| Error::new(SqlState::UNDEFINED_OBJECT, format!("role \"{name}\" does not exist")))
        }
        other => Ok(RoleId(other.oid().unwrap_or_default())),
    }
}

/// The privileges asked for, of which any will do: `SELECT, INSERT WITH GRANT OPTION`.
struct Wanted(Vec<(Privileges, bool)>);

impl Wanted {
    fn of(arg: &Value, known: Privileges) -> Result<Wanted> {
        let wanted = arg.text().unwrap_or_default().split(',').map(|written| {
            let upper = written.trim().to_uppercase();
            let bare = upper.strip_suffix(" WITH GRANT OPTION");
            let name = bare.unwrap_or(&upper);
            match Privileges::named(name).filter(|p| known.has(*p)) {
                Some(privilege) => Ok((privilege, bare.is_some())),
                // What it was has no meaning any more.
                None if name == "RULE" && known.has(Privileges::TRIGGER) => Ok((Privileges::NONE, false)),
                None => {
                    let text = format!("unrecognized privilege type: \"{}\"", written.trim());
                    Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, text))
                }
            }
        });
        wanted.collect::<Result<_>>().map(Wanted)
    }

    /// Whether one of them is among what somebody has, and may grant.
    fn any(&self, (held, grantable): (Privileges, Privileges)) -> bool {
        let among = |(wanted, option): &(Privileges, bool)| {
            !wanted.is_empty() && if *option { grantable.has(*wanted) } else { held.has(*wanted) }
        };
        self.0.iter().any(among)
    }
}

/// What somebody has on a relation; NULL for one that does not exist.
fn of_relation(
    ctx: &QueryContext,
    relation: &Value,
    ask: impl FnOnce(Option<Granted<'_>>, &Object<'_>) -> Result<Value>,
) -> Result<Value> {
    let Some(object) = class(ctx, relation)?.and_then(|oid| objects::relation(ctx, oid)) else {
        return Ok(Value::Null);
    };
    ask(access::granted(&object), &object)
}

/// Everybody may read the relations of the system.
const OF_SYSTEM: (Privileges, Privileges) = (Privileges::SELECT, Privileges::NONE);

fn table(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let (identity, rest) = asked(ctx, args, 2)?;
    let wanted = Wanted::of(&rest[1], Grantable::Table.all())?;
    of_relation(ctx, &rest[0], |granted, _| {
        Ok(wanted.any(granted.map_or(OF_SYSTEM, |object| held(&identity, &object))).into())
    })
}

fn sequence(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let (identity, rest) = asked(ctx, args, 2)?;
    let wanted = Wanted::of(&rest[1], Grantable::Sequence.all())?;
    of_relation(ctx, &rest[0], |granted, object| match granted.filter(|g| g.kind == Grantable::Sequence) {
        Some(granted) => Ok(wanted.any(held(&identity, &granted)).into()),
        None => {
            let text = format!("\"{}\" is not a sequence", object.name());
            Err(Error::new(SqlState::WRONG_OBJECT_TYPE, text))
        }
    })
}

/// The columns of a relation by name and number.
fn columns(object: &Object<'_>) -> Vec<(String, ColumnId)> {
    match object {
        Object::Table(t) => t.columns.iter().map(|c| (c.name.clone(), c.id)).collect(),
        Object::View(v) => (1..).zip(&v.columns).map(|(n, (name, _))| (name.clone(), ColumnId(n))).collect(),
        Object::System(r) => (1..).zip(&r.columns).map(|(n, c)| (c.name.to_string(), ColumnId(n))).collect(),
        Object::Index(..) | Object::Sequence(_) => Vec::new(),
    }
}

/// What somebody has on a column, by the list of the relation or its own.
fn on_column(identity: &Identity, granted: Option<&Granted<'_>>, column: ColumnId) -> (Privileges, Privileges) {
    let Some(granted) = granted else { return OF_SYSTEM };
    let (whole, own) = (held(identity, granted), held_column(identity, granted, column));
    (whole.0.and(own.0), whole.1.and(own.1))
}

fn any_column(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let (identity, rest) = asked(ctx, args, 2)?;
    let wanted = Wanted::of(&rest[1], Grantable::Column.all())?;
    of_relation(ctx, &rest[0], |granted, object| {
        let may = |(_, id): &(String, ColumnId)| wanted.any(on_column(&identity, granted.as_ref(), *id));
        Ok(columns(object).iter().any(may).into())
    })
}

fn column(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let (identity, rest) = asked(ctx, args, 3)?;
    let wanted = Wanted::of(&rest[2], Grantable::Column.all())?;
    of_relation(ctx, &rest[0], |granted, object| {
        let known = columns(object);
        let found = match &rest[1] {
            Value::Text(name) => {
                let found = known.iter().find(|(known, _)| known == name);
                Some(found.ok_or_else(|| {
                    let text = format!("column \"{name}\" of relation \"{}\" does not exist", object.name());
                    Error::new(SqlState::UNDEFINED_COLUMN, text)
                })?)
            }
            number => known.iter().find(|(_, id)| number.int() == Some(i64::from(id.0))),
        };
        Ok(found.map(|(_, id)| wanted.any(on_column(&identity, granted.as_ref(), *id))).into())
    })
}

fn schema(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let (identity, rest) = asked(ctx, args, 2)?;
    let wanted = Wanted::of(&rest[1], Grantable::Schema.all())?;
    let oid = match &rest[0] {
        Value::Text(name) => names::regnamespace_in(ctx, &sightline_types::keywords::quote_ident(name))?,
        other => other.oid().unwrap_or_default(),
    };
    let own = ctx.snapshot.catalog.schemas.values().find(|s| s.id.0 == oid);
    if let Some(schema) = own {
        return Ok(wanted.any(held(&identity, &Granted::schema(schema))).into());
    }
    let of_system = objects::schemas(ctx).any(|s| s.oid == oid);
    let has = if identity.superuser { Grantable::Schema.all() } else { Privileges::USAGE };
    Ok(of_system.then(|| wanted.any((has, Privileges::NONE))).into())
}

fn database(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let (identity, rest) = asked(ctx, args, 2)?;
    let wanted = Wanted::of(&rest[1], Grantable::Database.all())?;
    let found = objects::tenants(ctx).find(|t| match &rest[0] {
        Value::Text(name) => t.name == *name,
        other => other.oid() == Some(t.id.0),
    });
    let Some(tenant) = found else {
        return match &rest[0] {
            Value::Text(name) => {
                Err(Error::new(SqlState::INVALID_CATALOG_NAME, format!("database \"{name}\" does not exist")))
            }
            _ => Ok(Value::Null),
        };
    };
    // Roles of one tenant are nobody in another.
    let knows = tenant.id == ctx.identity.tenant || identity.role.is_operator();
    let all = identity.superuser || (knows && identity.roles.contains(&tenant.owner));
    let held = if knows { of_tenant(tenant, all, &identity.roles) } else { Privileges::NONE };
    let grantable = if all { Grantable::Database.all() } else { Privileges::NONE };
    Ok(wanted.any((held, grantable)).into())
}

fn has_type(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let (identity, rest) = asked(ctx, args, 2)?;
    let wanted = Wanted::of(&rest[1], Grantable::Type.all())?;
    let oid = match &rest[0] {
        Value::Text(name) => names::regtype_in(ctx, name)?,
        other => other.oid().unwrap_or_default(),
    };
    let held = match ctx.snapshot.catalog.user_type(TypeId(oid)) {
        Some(def) => held(&identity, &Granted::of_type(def)),
        None => (Privileges::USAGE, Privileges::NONE),
    };
    Ok(wanted.any(held).into())
}

fn has_server(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let (identity, rest) = asked(ctx, args, 2)?;
    let server = match &rest[0] {
        Value::Text(name) => Some(Server::find_named(&ctx.snapshot.catalog, name)?),
        other => Server::find_by_id(&ctx.snapshot.catalog, other.oid().unwrap_or_default()).ok(),
    };
    let wanted = Wanted::of(&rest[1], Privileges::USAGE)?;
    Ok(server.map(|server| wanted.any(held(&identity, &server.to_object()))).into())
}

/// Everybody may call the built-in functions.
fn has_function(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let (identity, rest) = asked(ctx, args, 2)?;
    let oid = match &rest[0] {
        Value::Text(signature) => crate::routines::parse_regprocedure(ctx, signature).ok(),
        other => other.oid(),
    };
    let Some(routine) = crate::routines::find(ctx, oid) else { return Ok(true.into()) };
    Ok(Wanted::of(&rest[1], Grantable::Function.all())?.any(held(&identity, &routine.to_object())).into())
}

fn yes(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    asked(ctx, args, 2).map(|_| true.into())
}

fn superuser_only(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    asked(ctx, args, 2).map(|(identity, _)| identity.superuser.into())
}

/// USAGE asks whether the privileges are there without SET ROLE, MEMBER whether SET ROLE could get them.
fn pg_has_role(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let (identity, rest) = asked(ctx, args, 2)?;
    let wanted = match &rest[0] {
        Value::Text(name) if name.starts_with("pg_") && role(ctx, &rest[0]).is_err() => {
            return Ok(identity.superuser.into());
        }
        named => role(ctx, named)?,
    };
    let catalog = &ctx.snapshot.catalog;
    let has = |written: &str| {
        let upper = written.trim().to_uppercase();
        match upper.as_str() {
            "USAGE" => Ok(identity.roles.contains(&wanted)),
            "MEMBER" => Ok(identity.role == wanted || is_member(&ctx.meta, catalog, identity.role, wanted)),
            "USAGE WITH GRANT OPTION"
            | "USAGE WITH ADMIN OPTION"
            | "MEMBER WITH GRANT OPTION"
            | "MEMBER WITH ADMIN OPTION" => {
                let admin = |r: &Arc<RoleDef>| identity.roles.contains(&r.id) && r.admin_of.contains(&wanted);
                Ok(objects::roles(ctx).any(admin))
            }
            _ => {
                let text = format!("unrecognized privilege type: \"{}\"", written.trim());
                Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, text))
            }
        }
    };
    let asked = rest[1].text().unwrap_or_default().split(',').map(has).collect::<Result<Vec<_>>>()?;
    Ok((identity.superuser || asked.contains(&true)).into())
}
