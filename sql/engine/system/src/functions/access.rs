//! Functions over access lists: `acldefault`, `makeaclitem`, and `aclexplode`, one of the [`sets`](crate::functions::sets).

use sightline_context::catalog::access;
use sightline_context::catalog::rows::Value;
use sightline_context::query::QueryContext;
use sightline_storage::catalog::access::{Acl, AclItem};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::RoleId;
use sightline_types::privileges::{Grantable, Privileges};

use super::{Arg, Function, returns};

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("acldefault", &[Arg::Text, Arg::Oid], returns::texts, default),
    Function::new("makeaclitem", &[Arg::Oid, Arg::Oid, Arg::Text, Arg::Bool], returns::text, make),
];

/// `aclexplode`: grantor, grantee, privilege and whether it may be given on, for each privilege of each item.
pub(super) fn exploded(ctx: &QueryContext, args: &[Value]) -> Result<Vec<Vec<Value>>> {
    let Value::List(items) = &args[0] else { return Ok(Vec::new()) };
    let mut rows = Vec::new();
    for text in items.iter().filter_map(Value::text) {
        let item = access::read(ctx, text)?;
        let held = Privileges::EACH.iter().filter(|(one, ..)| item.privileges.has(*one));
        rows.extend(held.map(|(one, _, name)| {
            let (grantor, grantee) = (item.grantor.0.into(), item.grantee.0.into());
            vec![grantor, grantee, Value::from(*name), item.grantable.has(*one).into()]
        }));
    }
    Ok(rows)
}

fn default(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let owner = RoleId(args[1].oid().unwrap_or_default());
    let kind = match args[0].text().unwrap_or_default() {
        "c" => Grantable::Column,
        "r" => Grantable::Table,
        "s" => Grantable::Sequence,
        "d" => Grantable::Database,
        "f" => Grantable::Function,
        "n" => Grantable::Schema,
        // A language is used as a type is.
        "T" | "l" => Grantable::Type,
        "F" | "S" => Grantable::Resource,
        other => return Err(Error::internal(format!("unrecognized object type abbreviation: {other}"))),
    };
    Ok(access::shown(ctx, &Acl::usual(kind, owner)).into())
}

fn make(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let role = |n: usize| RoleId(args[n].oid().unwrap_or_default());
    let named = args[2].text().unwrap_or_default().split(',').map(|name| {
        Privileges::named(&name.trim().to_uppercase()).ok_or_else(|| {
            let text = format!("unrecognized privilege type: \"{}\"", name.trim());
            Error::new(SqlState::INVALID_PARAMETER_VALUE, text)
        })
    });
    let privileges = named.collect::<Result<Vec<_>>>()?.into_iter().fold(Privileges::NONE, Privileges::and);
    let grantable = if args[3] == Value::Bool(true) { privileges } else { Privileges::NONE };
    let item = AclItem { grantee: role(0), grantor: role(1), privileges, grantable };
    Ok(access::item_shown(ctx, &item).into())
}
