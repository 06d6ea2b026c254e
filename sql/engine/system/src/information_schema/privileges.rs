//! Who has been granted what: `table_privileges`, `column_privileges`, `usage_privileges`, `udt_privileges` and, without what only
//! PUBLIC has, `role_table_grants` and its kin. What owners have by themselves is among it, as in PostgreSQL.

use arrow::array::RecordBatch;
use sightline_context::authorize::members::roles_of;
use sightline_context::authorize::privileges::Object as Granted;
use sightline_context::catalog::access::{counted, granted, has_role, of_system};
use sightline_context::catalog::objects::{self, Object};
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::query::QueryContext;
use sightline_storage::catalog::TypeBody;
use sightline_storage::catalog::access::{Acl, AclItem, EVERYBODY};
use sightline_types::error::Result;
use sightline_types::ids::{ColumnId, RoleId};
use sightline_types::privileges::{Grantable, Privileges};

use super::yes_no;

/// One privilege that somebody has from somebody.
struct Grant {
    grantor: Value,
    grantee: Value,
    privilege: &'static str,
    grantable: &'static str,
}

/// Whether it is a relation of roles, without PUBLIC.
fn of_roles(relation: &Relation) -> bool {
    relation.name.starts_with("role_")
}

/// The privileges in a list that the session may know of: those that roles have given or got whose rights it has.
fn grants(ctx: &QueryContext, relation: &Relation, acl: &Acl, owner: RoleId, wanted: Privileges) -> Vec<Grant> {
    let mut all = Vec::new();
    for item in &acl.0 {
        let public = item.grantee == EVERYBODY && !of_roles(relation);
        if !public && !has_role(ctx, item.grantor) && (item.grantee == EVERYBODY || !has_role(ctx, item.grantee)) {
            continue;
        }
        let name = |role: RoleId| match role {
            EVERYBODY => Value::from("PUBLIC"),
            role => Value::from(objects::role_name(ctx, role.0).into_owned()),
        };
        // Who is an owner may grant all.
        let owns = acts_for(ctx, item.grantee, owner);
        let held = item.privileges.common(wanted);
        for &(one, _, privilege) in Privileges::EACH.iter().filter(|(one, ..)| held.has(*one)) {
            let grantable = yes_no(owns || item.grantable.has(one));
            all.push(Grant { grantor: name(item.grantor), grantee: name(item.grantee), privilege, grantable });
        }
    }
    all
}

/// Whether a role has the privileges of an owner.
fn acts_for(ctx: &QueryContext, role: RoleId, owner: RoleId) -> bool {
    let known = objects::role(ctx, role.0);
    role == owner || known.is_some_and(|r| roles_of(&ctx.meta, &ctx.snapshot.catalog, r, true).contains(&owner))
}

fn schema_name(ctx: &QueryContext, oid: u32) -> Value {
    objects::schema_name(ctx, oid).map(str::to_string).into()
}

/// Tables and views of the tenant.
fn relations(ctx: &QueryContext) -> impl Iterator<Item = (Object<'_>, Granted<'_>)> {
    let known =
        objects::relations(ctx).filter(|o| matches!(o, Object::Table(_) | Object::View(_)) && super::is_listed(o));
    known.filter_map(|object| granted(&object).map(|granted| (object, granted)))
}

pub(super) fn tables(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names = [
        "grantor",
        "grantee",
        "table_catalog",
        "table_schema",
        "table_name",
        "privilege_type",
        "is_grantable",
        "with_hierarchy",
    ];
    let mut rows = Rows::new(relation, names);
    let own = relations(ctx).map(|(object, granted)| (object, counted(ctx, &granted)));
    let system = objects::relations(ctx).filter(|o| matches!(o, Object::System(r) if !r.is_ours()));
    for (object, acl) in own.chain(system.map(|object| (object, of_system(Grantable::Table)))) {
        for grant in grants(ctx, relation, &acl, object.owner(), Grantable::Table.all()) {
            rows.push([
                grant.grantor,
                grant.grantee,
                (&ctx.identity.tenant_name).into(),
                schema_name(ctx, object.schema().0),
                object.name().to_string().into(),
                grant.privilege.into(),
                grant.grantable.into(),
                yes_no(grant.privilege == "SELECT").into(),
            ]);
        }
    }
    rows.finish()
}

pub(super) fn columns(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names = [
        "grantor",
        "grantee",
        "table_catalog",
        "table_schema",
        "table_name",
        "column_name",
        "privilege_type",
        "is_grantable",
    ];
    let mut rows = Rows::new(relation, names);
    for (object, granted) in relations(ctx) {
        let columns = match &object {
            Object::Table(t) => t.columns.iter().map(|c| (c.id, c.name.clone())).collect::<Vec<_>>(),
            Object::View(v) => (1..).zip(&v.columns).map(|(n, (name, _))| (ColumnId(n), name.clone())).collect(),
            Object::Index(..) | Object::Sequence(_) | Object::System(_) => Vec::new(),
        };
        let whole = counted(ctx, &granted);
        let def = ctx.snapshot.catalog.access.get(&granted.oid);
        for (id, name) in columns {
            // What was granted of the table and of the column as well comes once.
            let own = def.and_then(|def| def.column(id)).cloned().unwrap_or_default();
            let acl = own.0.into_iter().fold(whole.clone(), joined);
            for grant in grants(ctx, relation, &acl, granted.owner, Grantable::Column.all()) {
                rows.push([
                    grant.grantor,
                    grant.grantee,
                    (&ctx.identity.tenant_name).into(),
                    schema_name(ctx, object.schema().0),
                    object.name().to_string().into(),
                    name.clone().into(),
                    grant.privilege.into(),
                    grant.grantable.into(),
                ]);
            }
        }
    }
    rows.finish()
}

/// The list with one more item, joined to that of the same roles.
fn joined(mut acl: Acl, item: AclItem) -> Acl {
    match acl.0.iter_mut().find(|i| i.grantee == item.grantee && i.grantor == item.grantor) {
        Some(known) => {
            known.privileges = known.privileges.and(item.privileges);
            known.grantable = known.grantable.and(item.grantable);
        }
        None => acl.0.push(item),
    }
    acl
}

/// USAGE of domains and sequences.
pub(super) fn usage(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names = [
        "grantor",
        "grantee",
        "object_catalog",
        "object_schema",
        "object_name",
        "object_type",
        "privilege_type",
        "is_grantable",
    ];
    let mut rows = Rows::new(relation, names);
    let types = ctx.snapshot.catalog.types.values().filter(|t| matches!(t.body, TypeBody::Domain(_)));
    let domains = types.map(|t| (Granted::of_type(t), t.schema, "DOMAIN"));
    let sequences = objects::sequences(ctx).map(|s| (Granted::sequence(s), s.schema, "SEQUENCE"));
    for (granted, schema, kind) in domains.chain(sequences) {
        for grant in grants(ctx, relation, &counted(ctx, &granted), granted.owner, Privileges::USAGE) {
            rows.push([
                grant.grantor,
                grant.grantee,
                (&ctx.identity.tenant_name).into(),
                schema_name(ctx, schema.0),
                granted.name.to_string().into(),
                kind.into(),
                grant.privilege.into(),
                grant.grantable.into(),
            ]);
        }
    }
    rows.finish()
}

/// USAGE of composite types.
pub(super) fn types(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names = ["grantor", "grantee", "udt_catalog", "udt_schema", "udt_name", "privilege_type", "is_grantable"];
    let mut rows = Rows::new(relation, names);
    let types = ctx.snapshot.catalog.types.values().filter(|t| matches!(t.body, TypeBody::Composite(_)));
    for def in types {
        let granted = Granted::of_type(def);
        for grant in grants(ctx, relation, &counted(ctx, &granted), granted.owner, Privileges::USAGE) {
            rows.push([
                grant.grantor,
                grant.grantee,
                (&ctx.identity.tenant_name).into(),
                schema_name(ctx, def.schema.0),
                (&def.name).into(),
                "TYPE USAGE".into(),
                grant.grantable.into(),
            ]);
        }
    }
    rows.finish()
}
