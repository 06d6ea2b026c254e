//! What an identity may do with one object, by the access lists of its tenant
//! (<https://www.postgresql.org/docs/15/ddl-priv.html>).

use sightline_storage::catalog::access::{Acl, list_of};
use sightline_storage::catalog::{ObjectDef, SchemaDef, SequenceDef, TableDef, TypeDef, ViewDef};
use sightline_syntax::chart_call::build_chart_query;
use sightline_syntax::words::split_name;
use sightline_types::ids::{ColumnId, RoleId};
use sightline_types::object_kind::ObjectKind;
use sightline_types::privileges::{Grantable, Privileges};

use super::members::{READ_ALL_DATA, VIEW_CHARTS, WRITE_ALL_DATA};
use crate::identity::Identity;
use crate::relation::Relation;

/// An object as access lists know it.
#[derive(Clone, Copy, Debug)]
pub struct Object<'a> {
    pub kind: Grantable,
    pub oid: u32,
    pub owner: RoleId,
    pub name: &'a str,
    /// What messages call it.
    pub noun: &'static str,
}

impl<'a> Object<'a> {
    /// A table.
    pub fn table(t: &'a TableDef) -> Object<'a> {
        let kind = if t.kind.is_materialized() { Grantable::Refreshed } else { Grantable::Table };
        Object { kind, oid: t.id.0, owner: t.owner, name: &t.name, noun: t.kind.noun() }
    }

    /// A schedule, an alert or one of their kin.
    pub fn of(o: &'a ObjectDef) -> Object<'a> {
        Object { kind: o.kind.grantable(), oid: o.id.0, owner: o.owner, name: &o.name, noun: o.kind.noun() }
    }

    /// A view.
    pub fn view(v: &'a ViewDef) -> Object<'a> {
        Object { kind: Grantable::Table, oid: v.id.0, owner: v.owner, name: &v.name, noun: "view" }
    }

    /// A sequence.
    pub fn sequence(s: &'a SequenceDef) -> Object<'a> {
        Object { kind: Grantable::Sequence, oid: s.id.0, owner: s.owner, name: &s.name, noun: "sequence" }
    }

    /// A schema.
    pub fn schema(s: &'a SchemaDef) -> Object<'a> {
        Object { kind: Grantable::Schema, oid: s.id.0, owner: s.owner, name: &s.name, noun: "schema" }
    }

    /// A type.
    pub fn of_type(t: &'a TypeDef) -> Object<'a> {
        Object { kind: Grantable::Type, oid: t.id.0, owner: t.owner, name: &t.name, noun: "type" }
    }
}

/// What it may do with the object as a whole, and what of that it may grant to others.
pub fn held(identity: &Identity, object: &Object<'_>) -> (Privileges, Privileges) {
    let all = object.kind.all();
    if identity.superuser || identity.owner {
        return (all, all);
    }
    let is = |role: RoleId| identity.roles.contains(&role);
    let (mut held, grantable) = match identity.access.get(&object.oid).and_then(|def| def.acl.as_ref()) {
        Some(acl) => acl.held(object.owner, is),
        None => {
            let usual = list_of(&identity.access, object.oid, object.owner);
            usual.unwrap_or_else(|| Acl::usual(object.kind, object.owner)).held(object.owner, is)
        }
    };
    let (reads, writes) = (is(READ_ALL_DATA), is(WRITE_ALL_DATA));
    match object.kind {
        Grantable::Schema if reads || writes || is(VIEW_CHARTS) => held = held.and(Privileges::USAGE),
        Grantable::Picture if is(VIEW_CHARTS) && object.noun != ObjectKind::Endpoint.noun() => {
            held = held.and(Privileges::SELECT)
        }
        Grantable::Table | Grantable::Refreshed | Grantable::Sequence => {
            if reads {
                held = held.and(Privileges::SELECT);
            }
            if writes && object.kind == Grantable::Table {
                held = held.and(Privileges::INSERT).and(Privileges::UPDATE).and(Privileges::DELETE);
            }
        }
        Grantable::Schema
        | Grantable::Column
        | Grantable::Type
        | Grantable::Database
        | Grantable::Function
        | Grantable::Job
        | Grantable::Resource
        | Grantable::Picture => {}
    }
    (held, grantable.common(all))
}

/// What it may do with a column by virtue of the column's own list, and what of that it may grant to others.
pub fn held_column(identity: &Identity, object: &Object<'_>, column: ColumnId) -> (Privileges, Privileges) {
    let all = Grantable::Column.all();
    if identity.superuser || identity.owner {
        return (all, all);
    }
    let acl = identity.access.get(&object.oid).and_then(|def| def.column(column));
    let is = |role: RoleId| identity.roles.contains(&role);
    let (held, grantable) = match acl {
        Some(acl) => acl.held(object.owner, is),
        None => Acl::default().held(object.owner, is),
    };
    (held, grantable.common(all))
}

/// Whether it has all of these privileges on the object as a whole.
pub fn has(identity: &Identity, object: &Object<'_>, wanted: Privileges) -> bool {
    held(identity, object).0.has(wanted)
}

/// Whether it has a privilege on the object, or else on each of these columns; where none is named, on any.
pub fn has_columns(identity: &Identity, object: &Object<'_>, wanted: Privileges, columns: &[ColumnId]) -> bool {
    if has(identity, object, wanted) {
        return true;
    }
    let Some(def) = identity.access.get(&object.oid) else { return false };
    let may = |id: &ColumnId| held_column(identity, object, *id).0.has(wanted);
    match columns {
        [] => def.columns.iter().any(|(id, _)| may(id)),
        columns => columns.iter().all(may),
    }
}

/// Whether `sl_view_charts` lets it read a view, because that stands for a chart.
pub(super) fn is_viewable_chart(identity: &Identity, view: &ViewDef) -> bool {
    identity.roles.contains(&VIEW_CHARTS) && is_chart(view)
}

/// Whether the view shows a chart of its own name and nothing else.
fn is_chart(view: &ViewDef) -> bool {
    let literal = view.query.strip_prefix("SELECT * FROM chart('").and_then(|rest| rest.strip_suffix("')"));
    let parts = literal.and_then(|literal| split_name(&literal.replace("''", "'")).ok());
    matches!(parts.as_deref(), Some([schema, _]) if view.query == build_chart_query(schema, &view.name))
}

/// The columns of a relation that it may not read, though it may read others. `Action::Read` was allowed.
pub fn unreadable(identity: &Identity, relation: &Relation) -> Vec<ColumnId> {
    let (object, columns) = match relation {
        Relation::Table(t) => (Object::table(t), t.columns.iter().map(|c| c.id).collect::<Vec<_>>()),
        Relation::View(v) if is_viewable_chart(identity, v) => return Vec::new(),
        Relation::View(v) => (Object::view(v), (1..).zip(&v.columns).map(|(n, _)| ColumnId(n)).collect()),
        Relation::Sequence(_) | Relation::System(..) => return Vec::new(),
    };
    if has(identity, &object, Privileges::SELECT) {
        return Vec::new();
    }
    let may = |id: &ColumnId| held_column(identity, &object, *id).0.has(Privileges::SELECT);
    columns.into_iter().filter(|id| !may(id)).collect()
}
