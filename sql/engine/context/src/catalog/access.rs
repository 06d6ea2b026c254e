//! Access lists as the catalog shows them: `joe=r*w/ann` is what ann has given to joe, `*` marks what he may give on
//! (<https://www.postgresql.org/docs/15/ddl-priv.html>). Their type, `aclitem`, is text here.

use sightline_storage::catalog::access::{Acl, AclItem, EVERYBODY, list_of};
use sightline_syntax::words::ident;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{PG_CATALOG, RoleId, SUPERUSER};
use sightline_types::privileges::{Grantable, Privileges};

use super::objects::{self, Object, Schema};
use super::rows::Value;
use crate::authorize::privileges::{Object as Granted, has_columns, held};
use crate::query::QueryContext;

/// An object of the tenant as access lists know it; none for indexes and relations of the system, which have no lists.
pub fn granted<'a>(object: &Object<'a>) -> Option<Granted<'a>> {
    match object {
        Object::Table(t) => Some(Granted::table(t)),
        Object::View(v) => Some(Granted::view(v)),
        Object::Sequence(s) => Some(Granted::sequence(s)),
        Object::Index(..) | Object::System(_) => None,
    }
}

/// The list of an object as it counts, whether somebody changed it or not.
pub fn counted(ctx: &QueryContext, object: &Granted<'_>) -> Acl {
    let known = list_of(&ctx.snapshot.catalog.access, object.oid, object.owner);
    known.unwrap_or_else(|| Acl::usual(object.kind, object.owner))
}

/// The list of an object, NULL as long as it is the usual one.
pub fn of_object(ctx: &QueryContext, oid: u32, owner: RoleId) -> Value {
    list_of(&ctx.snapshot.catalog.access, oid, owner).map(|acl| shown(ctx, &acl)).into()
}

/// The list of a relation or schema of PostgreSQL's own: everybody may look.
pub fn of_system(kind: Grantable) -> Acl {
    let item = |grantee, privileges| AclItem { grantee, grantor: SUPERUSER, privileges, grantable: Privileges::NONE };
    let looks = kind.all().common(Privileges::SELECT.and(Privileges::USAGE));
    Acl(vec![item(SUPERUSER, kind.all()), item(EVERYBODY, looks)])
}

/// `relacl`.
pub fn of_relation(ctx: &QueryContext, object: &Object<'_>) -> Value {
    if matches!(object, Object::System(r) if !r.is_ours()) {
        return shown(ctx, &of_system(Grantable::Table)).into();
    }
    granted(object).map_or(Value::Null, |granted| of_object(ctx, granted.oid, granted.owner))
}

/// The list of a schema, under the name that its owner has in the catalog.
pub fn of_schema(ctx: &QueryContext, schema: &Schema<'_>) -> Value {
    if [PG_CATALOG.0, super::relation::INFORMATION_SCHEMA_OID].contains(&schema.oid) {
        return shown(ctx, &of_system(Grantable::Schema)).into();
    }
    let owner = objects::schema_owner(ctx, schema);
    let named = |role| if role == schema.owner { owner } else { role };
    let item = |i: AclItem| AclItem { grantee: named(i.grantee), grantor: named(i.grantor), ..i };
    let list = list_of(&ctx.snapshot.catalog.access, schema.oid, schema.owner);
    list.map(|acl| shown(ctx, &Acl(acl.0.into_iter().map(item).collect()))).into()
}

/// The list of a column, NULL if it has none.
pub fn of_column(ctx: &QueryContext, relation: u32, number: u16) -> Value {
    let def = ctx.snapshot.catalog.access.get(&relation);
    let acl = def.and_then(|def| def.columns.iter().find(|(id, _)| id.0 == number));
    acl.map(|(_, acl)| shown(ctx, acl)).into()
}

/// The items of a list as text.
pub fn shown(ctx: &QueryContext, acl: &Acl) -> Vec<String> {
    acl.0.iter().map(|item| item_shown(ctx, item)).collect()
}

/// One item as text.
pub fn item_shown(ctx: &QueryContext, item: &AclItem) -> String {
    let name = |role: RoleId| match role {
        EVERYBODY => String::new(),
        role => quoted(&objects::role_name(ctx, role.0)),
    };
    let letters = Privileges::EACH.iter().filter(|(one, ..)| item.privileges.has(*one) || item.grantable.has(*one));
    let letters = letters.map(|(one, letter, _)| {
        let option = if item.grantable.has(*one) { "*" } else { "" };
        format!("{letter}{option}")
    });
    format!("{}={}/{}", name(item.grantee), letters.collect::<String>(), name(item.grantor))
}

/// An ACL has its own rule: capitals and keywords stay bare.
fn quoted(name: &str) -> String {
    let safe = |c: char| c.is_ascii_alphanumeric() || c == '_';
    if name.chars().all(safe) { name.to_string() } else { ident(name) }
}

/// What [`item_shown`] wrote.
///
/// # Errors
/// 22P02 for what is no item, 42704 for a role that does not exist.
pub fn read(ctx: &QueryContext, text: &str) -> Result<AclItem> {
    let wrong = || Error::new(SqlState::INVALID_TEXT_REPRESENTATION, format!("invalid access list item: \"{text}\""));
    let role = |name: &str| match name {
        "" => Ok(EVERYBODY),
        name => {
            let gone = name.strip_prefix("unknown (OID=").and_then(|rest| rest.strip_suffix(')')?.parse().ok());
            let missing = || Error::new(SqlState::UNDEFINED_OBJECT, format!("role \"{name}\" does not exist"));
            let found = objects::roles(ctx).find(|r| r.name == name).map(|r| r.id);
            found.or(gone.map(RoleId)).ok_or_else(missing)
        }
    };
    let (grantee, rest) = name_and_rest(text).ok_or_else(wrong)?;
    let (letters, grantor) = rest.strip_prefix('=').and_then(|rest| rest.split_once('/')).ok_or_else(wrong)?;
    let (grantor, _) = name_and_rest(grantor).ok_or_else(wrong)?;
    let (mut privileges, mut grantable, mut last) = (Privileges::NONE, Privileges::NONE, Privileges::NONE);
    for letter in letters.chars() {
        if letter == '*' {
            grantable = grantable.and(last);
            continue;
        }
        last = Privileges::of_letters(&letter.to_string()).ok_or_else(wrong)?;
        privileges = privileges.and(last);
    }
    Ok(AclItem { grantee: role(&grantee)?, grantor: role(&grantor)?, privileges, grantable })
}

/// A name, in quotes or without, at the start of a text, and what follows.
fn name_and_rest(text: &str) -> Option<(String, &str)> {
    let Some(mut rest) = text.strip_prefix('"') else {
        return Some(text.split_at(text.find('=').unwrap_or(text.len()))).map(|(name, rest)| (name.to_string(), rest));
    };
    let mut name = String::new();
    loop {
        let end = rest.find('"')?;
        name.push_str(&rest[..end]);
        rest = &rest[end + 1..];
        match rest.strip_prefix('"') {
            Some(more) => {
                name.push('"');
                rest = more;
            }
            None => return Some((name, rest)),
        }
    }
}

/// Whether the session may know of a relation in `information_schema`: it owns it, or may do something with it.
pub fn may_know(ctx: &QueryContext, object: &Object<'_>) -> bool {
    let Some(granted) = granted(object) else { return false };
    has_role(ctx, granted.owner)
        || !held(&ctx.identity, &granted).0.is_empty()
        || Privileges::EACH.iter().any(|(one, ..)| has_columns(&ctx.identity, &granted, *one, &[]))
}

/// Whether the session has the privileges of a role.
pub fn has_role(ctx: &QueryContext, role: RoleId) -> bool {
    ctx.identity.superuser || ctx.identity.owner || ctx.identity.roles.contains(&role)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_read_as_they_are_written() {
        for name in ["joe", "Joe \"the\" =man/", "", "张三"] {
            let text = format!("{}=r/x", quoted(name));
            assert_eq!(name_and_rest(&text), Some((name.to_string(), "=r/x")));
        }
        assert_eq!(name_and_rest("\"joe=r/x"), None);
    }
}
