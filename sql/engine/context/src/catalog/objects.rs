//! What the statement's snapshot holds, by OID: relations of users and of the system, schemas, roles, constraints.

use std::borrow::Cow;
use std::sync::{Arc, LazyLock};

use datafusion::sql::sqlparser::ast;
pub use sightline_authorization::members::predefined_roles;
use sightline_storage::catalog::{
    CheckDef, ColumnDef, ForeignKeyDef, IndexDef, RoleDef, SequenceDef, TableDef, TenantDef, TypeBody, TypeDef, ViewDef,
};
use sightline_types::error::Result;
use sightline_types::ids::{
    HIDDEN_SCHEMA, MONITOR, PG_CATALOG, PUBLIC_SCHEMA, READ_ALL_STATS, RoleId, SUPERUSER, SchemaId, TenantId,
};
use sightline_types::keywords::quote_qualified;
use sightline_types::privileges::Privileges;
use sightline_types::sql_type::{SqlType, TypeName};

use super::relation::{CRON_OID, INFORMATION_SCHEMA_OID, Relation, SYS_OID};
use super::{by_oid, deparse, relation};
use crate::authorize::members::{is_sightline_role, predefined_role};
use crate::authorize::privileges::{Object as Granted, has};
use crate::database::tenants::Question;
use crate::query::{self, QueryContext};
use crate::resolve;

/// A schema, of the system or of the tenant.
pub struct Schema<'a> {
    pub oid: u32,
    pub name: &'a str,
    pub owner: RoleId,
    pub comment: Option<&'a str>,
}

/// A relation of any kind.
pub enum Object<'a> {
    Table(&'a TableDef),
    View(&'a ViewDef),
    Index(&'a TableDef, &'a IndexDef),
    Sequence(&'a SequenceDef),
    System(&'static Relation),
}

impl Object<'_> {
    /// Whether it is a segment or materialized view, whose `relkind` is `m`.
    pub fn is_materialized(&self) -> bool {
        matches!(self, Object::Table(t) if t.kind.is_materialized())
    }

    /// Whether its `relkind` is `f`.
    pub fn is_foreign(&self) -> bool {
        matches!(self, Object::Table(t) if t.kind == sightline_storage::catalog::TableKind::Foreign)
    }

    pub fn oid(&self) -> u32 {
        match self {
            Object::Table(t) => t.id.0,
            Object::View(v) => v.id.0,
            Object::Index(_, i) => i.id.0,
            Object::Sequence(s) => s.id.0,
            Object::System(r) => r.oid,
        }
    }

    pub fn name(&self) -> &str {
        match self {
            Object::Table(t) => &t.name,
            Object::View(v) => &v.name,
            Object::Index(_, i) => &i.name,
            Object::Sequence(s) => &s.name,
            Object::System(r) => r.name,
        }
    }

    pub fn schema(&self) -> SchemaId {
        match self {
            Object::Table(t) => t.schema,
            Object::View(v) => v.schema,
            Object::Index(t, _) => t.schema,
            Object::Sequence(s) => s.schema,
            Object::System(r) => SchemaId(r.schema_oid()),
        }
    }

    pub fn owner(&self) -> RoleId {
        match self {
            Object::Table(t) => t.owner,
            Object::View(v) => v.owner,
            Object::Index(t, _) => t.owner,
            Object::Sequence(s) => s.owner,
            Object::System(_) => SUPERUSER,
        }
    }

    /// The types of its rows and of their arrays; 0 where there are none.
    pub fn row_type(&self) -> (u32, u32) {
        match self {
            Object::Table(_) | Object::View(_) => {
                let of = TypeName::of_rows(self.oid(), "", "");
                (of.oid, of.array)
            }
            Object::Index(..) | Object::Sequence(_) => (0, 0),
            Object::System(r) => r.row_type,
        }
    }

    pub fn comment(&self) -> Option<&str> {
        match self {
            Object::Table(t) => t.comment.as_deref(),
            Object::View(v) => v.comment.as_deref(),
            Object::Index(_, i) => i.comment.as_deref(),
            Object::Sequence(s) => s.comment.as_deref(),
            Object::System(_) => None,
        }
    }

    /// The comment of the column with this `attnum`.
    pub fn column_comment(&self, number: i64) -> Option<&str> {
        match self {
            Object::Table(t) => {
                t.columns.iter().find(|c| i64::from(c.id.0) == number).and_then(|c| c.comment.as_deref())
            }
            Object::View(v) => v.column_comments.iter().find(|(n, _)| i64::from(*n) == number).map(|(_, c)| c.as_str()),
            Object::Index(..) | Object::Sequence(_) | Object::System(_) => None,
        }
    }
}

/// Added to the OID of a composite type, it makes that of the relation that PostgreSQL has for its fields: the catalog
/// counts from 2^20 and is far from it.
const COMPOSITE: u32 = 1 << 30;

/// `pg_class.oid` of the fields of a composite type.
pub fn composite_relation(def: &TypeDef) -> u32 {
    def.id.0 | COMPOSITE
}

/// The composite types with their fields.
pub fn composites(ctx: &QueryContext) -> impl Iterator<Item = (&Arc<TypeDef>, &[(String, SqlType)])> {
    ctx.snapshot.catalog.types.values().filter_map(|def| match &def.body {
        TypeBody::Composite(fields) => Some((def, fields.as_slice())),
        TypeBody::Enum(_) | TypeBody::Domain(_) => None,
    })
}

/// The tables of the tenant.
pub fn tables(ctx: &QueryContext) -> impl Iterator<Item = &Arc<TableDef>> {
    ctx.snapshot.catalog.tables.values().filter(|table| table.schema != HIDDEN_SCHEMA)
}

/// The views of the tenant, and the objects that are shown as such.
pub fn views(ctx: &QueryContext) -> impl Iterator<Item = &Arc<ViewDef>> {
    ctx.snapshot.catalog.views.values().chain(by_oid::object_views(ctx))
}

/// The indexes of the tenant, with their tables.
pub fn indexes(ctx: &QueryContext) -> impl Iterator<Item = (&TableDef, &IndexDef)> {
    tables(ctx).flat_map(|t| t.indexes.iter().map(move |i| (t.as_ref(), i)))
}

/// The sequences of the tenant.
pub fn sequences(ctx: &QueryContext) -> impl Iterator<Item = &Arc<SequenceDef>> {
    ctx.snapshot.catalog.sequences.values()
}

/// All relations with rows: tables, views, sequences, then the system's.
pub fn relations(ctx: &QueryContext) -> impl Iterator<Item = Object<'_>> {
    let own = tables(ctx).map(|t| Object::Table(t)).chain(views(ctx).map(|v| Object::View(v)));
    let own = own.chain(sequences(ctx).map(|s| Object::Sequence(s)));
    own.chain(relation::all().iter().map(Object::System))
}

/// The relation with this OID.
pub fn relation(ctx: &QueryContext, oid: u32) -> Option<Object<'_>> {
    relation::by_oid(oid).map(Object::System).or_else(|| by_oid::relation(ctx, oid))
}

/// All schemas: the system's, then the tenant's.
pub fn schemas(ctx: &QueryContext) -> impl Iterator<Item = Schema<'_>> {
    let system = [
        (PG_CATALOG.0, "pg_catalog", "system catalog schema"),
        (INFORMATION_SCHEMA_OID, "information_schema", ""),
        (SYS_OID, "sys", "Sightline's own relations"),
        (CRON_OID, "cron", "schedules as pg_cron shows them"),
    ];
    let system = system.into_iter().map(|(oid, name, comment)| Schema {
        oid,
        name,
        owner: SUPERUSER,
        comment: Some(comment).filter(|text| !text.is_empty()),
    });
    system.chain(ctx.snapshot.catalog.schemas.values().map(|s| Schema {
        oid: s.id.0,
        name: &s.name,
        owner: s.owner,
        comment: s.comment.as_deref(),
    }))
}

/// Whether the session may find what is in a schema; those of the system are for everybody.
pub fn may_use(ctx: &QueryContext, schema: &Schema<'_>) -> bool {
    let own = ctx.snapshot.catalog.schemas.get(schema.name);
    own.is_none_or(|def| has(&ctx.identity, &Granted::schema(def), Privileges::USAGE))
}

/// The name of the schema with this OID.
pub fn schema_name(ctx: &QueryContext, oid: u32) -> Option<&str> {
    schemas(ctx).find(|s| s.oid == oid).map(|s| s.name)
}

/// `schema.name` of something in a schema, quoted where necessary.
pub fn qualify_name(ctx: &QueryContext, schema: SchemaId, name: &str) -> String {
    quote_qualified(schema_name(ctx, schema.0).unwrap_or_default(), name)
}

/// Roles that can be named in this tenant: operators', its own, and predefined ones.
pub fn roles(ctx: &QueryContext) -> impl Iterator<Item = &Arc<RoleDef>> {
    static OWNER: LazyLock<Arc<RoleDef>> = LazyLock::new(|| predefined_role(DATABASE_OWNER, "pg_database_owner"));
    let predefined = predefined_roles().iter().chain(std::iter::once(&*OWNER));
    ctx.meta.roles.values().chain(ctx.snapshot.catalog.roles.values()).chain(predefined)
}

/// The roles that `pg_roles` lists. Clients take every name without `pg_` for a user's, so an `sl_` role appears only while it has a
/// member.
pub fn list_shown_roles(ctx: &QueryContext) -> impl Iterator<Item = &Arc<RoleDef>> {
    let has_member = |id: RoleId| roles(ctx).any(|role| role.member_of.contains(&id));
    roles(ctx).filter(move |role| !is_sightline_role(role.id) || has_member(role.id))
}

/// PostgreSQL's predefined role that nobody can be made a member of: it is whoever owns the database.
const DATABASE_OWNER: RoleId = RoleId(6171);

/// Whom the catalog names as the owner of a schema: `public` belongs to the database's owner, whoever that is.
pub fn schema_owner(ctx: &QueryContext, schema: &Schema<'_>) -> RoleId {
    let of_database = || ctx.meta.tenants.values().any(|t| t.id == ctx.identity.tenant && t.owner == schema.owner);
    if schema.oid == PUBLIC_SCHEMA.0 && of_database() { DATABASE_OWNER } else { schema.owner }
}

/// The role with this OID.
pub fn role(ctx: &QueryContext, oid: u32) -> Option<&Arc<RoleDef>> {
    roles(ctx).find(|r| r.id.0 == oid)
}

/// Whether the session has the rights of one of these predefined roles.
pub fn is_member(ctx: &QueryContext, predefined: &[RoleId]) -> bool {
    predefined.iter().any(|role| ctx.identity.roles.contains(role))
}

/// Whether the session may see what a role does in a tenant: its own doing, or as a superuser, the tenant's owner, or a member of
/// `pg_read_all_stats`.
pub fn may_watch(ctx: &QueryContext, tenant: TenantId, role: RoleId) -> bool {
    may_watch_user(ctx, tenant, role, None)
}

/// The same for one of the users who share a role. Its doing is the session's own only if their claims are equal.
pub fn may_watch_user(ctx: &QueryContext, tenant: TenantId, role: RoleId, user: Option<&str>) -> bool {
    let identity = &ctx.identity;
    identity.superuser
        || (identity.is(tenant, role) && ctx.limits.0.info.user.as_deref() == user)
        || (tenant == identity.tenant && (identity.owner || is_member(ctx, &[READ_ALL_STATS, MONITOR])))
}

/// The role's name, or what PostgreSQL prints for one that is gone.
pub fn role_name(ctx: &QueryContext, oid: u32) -> Cow<'_, str> {
    let elsewhere = || find_foreign_role_name(ctx, oid).unwrap_or_else(|| format!("unknown (OID={oid})"));
    role(ctx, oid).map_or_else(|| Cow::Owned(elsewhere()), |r| Cow::Borrowed(r.name.as_str()))
}

/// The OID under which the session sees the owner or a grantee of a tenant. Each tenant numbers its own roles from the same start, so
/// those of another tenant get a derived OID.
pub fn map_tenant_role(ctx: &QueryContext, tenant: &TenantDef, role: RoleId) -> RoleId {
    if role.is_operator() || tenant.id == ctx.identity.tenant {
        return role;
    }
    RoleId(derived_oid("role", tenant.id.0, &role.0.to_string()))
}

/// The name behind an OID that [`map_tenant_role`] has derived.
fn find_foreign_role_name(ctx: &QueryContext, oid: u32) -> Option<String> {
    tenants(ctx).filter(|tenant| tenant.id != ctx.identity.tenant).find_map(|tenant| {
        let granted = tenant.acl.iter().flat_map(|acl| &acl.0).flat_map(|item| [item.grantee, item.grantor]);
        let id = granted.chain([tenant.owner]).find(|role| map_tenant_role(ctx, tenant, *role).0 == oid)?;
        ctx.ask_tenant::<Option<String>>(tenant, &Question::RoleName { role: id.0 }).ok().flatten()
    })
}

/// Tenants this session may know of: all for an operator, else its own.
pub fn tenants(ctx: &QueryContext) -> impl Iterator<Item = &Arc<TenantDef>> {
    let operator = ctx.meta.roles.values().any(|r| r.id == ctx.identity.role);
    ctx.meta.tenants.values().filter(move |t| operator || t.id == ctx.identity.tenant)
}

/// Finds a tenant among [`tenants`], so that no error tells a tenant's role which others exist.
pub fn find_visible_tenant<'a>(ctx: &'a QueryContext, name: &str) -> Option<&'a Arc<TenantDef>> {
    let found = crate::database::find_tenant(&ctx.meta, name)?;
    (ctx.identity.role.is_operator() || found.id == ctx.identity.tenant).then_some(found)
}

/// All CHECK constraints with their OIDs.
pub fn checks(ctx: &QueryContext) -> impl Iterator<Item = (u32, &TableDef, &CheckDef)> {
    tables(ctx).flat_map(|t| t.checks.iter().map(|c| (check_oid(t.id.0, c), t.as_ref(), c)))
}

/// The OID of a condition of a table or a domain.
pub(super) fn check_oid(of: u32, check: &CheckDef) -> u32 {
    derived_oid("check", of, &check.name)
}

/// The OID of a foreign key.
pub(super) fn foreign_key_oid(table: &TableDef, key: &ForeignKeyDef) -> u32 {
    derived_oid("foreign", table.id.0, &key.name)
}

/// The OID of the constraint that an index is for.
pub fn key_oid(table: &TableDef, index: &IndexDef) -> u32 {
    derived_oid("key", table.id.0, &index.name)
}

/// All keys with their OIDs. That of a segment is only an index: no dump could give a materialized view a constraint.
pub fn keys(ctx: &QueryContext) -> impl Iterator<Item = (u32, &TableDef, &IndexDef)> {
    indexes(ctx)
        .filter(|(t, i)| i.constraint.is_some() && !Object::Table(t).is_materialized())
        .map(|(t, i)| (key_oid(t, i), t, i))
}

/// All foreign keys with their OIDs.
pub fn foreign_keys(ctx: &QueryContext) -> impl Iterator<Item = (u32, &TableDef, &ForeignKeyDef)> {
    tables(ctx).flat_map(|t| t.foreign_keys.iter().map(|f| (foreign_key_oid(t, f), t.as_ref(), f)))
}

/// All conditions of domains with their OIDs.
pub fn domain_checks(ctx: &QueryContext) -> impl Iterator<Item = (u32, &TypeDef, &CheckDef)> {
    let types = ctx.snapshot.catalog.types.values();
    types.flat_map(|t| conditions(t).iter().map(|c| (check_oid(t.id.0, c), t.as_ref(), c)))
}

/// The conditions of a domain; none of any other type.
pub(super) fn conditions(def: &TypeDef) -> &[CheckDef] {
    match &def.body {
        TypeBody::Domain(d) => d.checks.as_slice(),
        _ => &[],
    }
}

/// All defaults with their OIDs.
pub fn defaults(ctx: &QueryContext) -> impl Iterator<Item = (u32, &TableDef, &ColumnDef, String)> {
    tables(ctx).flat_map(move |t| {
        t.columns.iter().filter_map(move |c| {
            let expr = deparse::generated(c).or_else(|| deparse::default(ctx, c))?;
            Some((derived_oid("default", t.id.0, &c.stored_name), t.as_ref(), c, expr))
        })
    })
}

/// An OID for what has a name in its owner but none of its own: the same for ever, in the upper half of the number
/// space, which nothing else uses (FNV-1a).
pub fn derived_oid(kind: &str, of: u32, name: &str) -> u32 {
    let bytes = kind.bytes().chain([0]).chain(of.to_le_bytes()).chain(name.bytes());
    let hash = bytes.fold(0x811c_9dc5_u32, |h, b| (h ^ u32::from(b)).wrapping_mul(0x0100_0193));
    hash | 0x8000_0000
}

/// Whether an unqualified `name` finds the relation of this schema: no schema before it in the search has one.
pub fn is_visible(ctx: &QueryContext, schema: u32, name: &str) -> bool {
    find(ctx, &[name.to_string()]).is_ok_and(|(found, _)| found == schema)
}

/// Schema and OID of the relation with these folded parts, as a query would find it.
///
/// # Errors
/// 42P01 if there is none.
pub fn find(ctx: &QueryContext, parts: &[String]) -> Result<(u32, u32)> {
    if let Some((table, index)) = resolve::find_index_by_parts(ctx, parts)? {
        return Ok((table.schema.0, index.0));
    }
    let quoted = parts.iter().map(|p| ast::Ident::with_quote('"', p)).collect::<Vec<_>>();
    Ok(match resolve::resolve_read(ctx, &ast::ObjectName::from(quoted))? {
        query::Relation::Table(t) => (t.schema.0, t.id.0),
        query::Relation::View(v) => (v.schema.0, v.id.0),
        query::Relation::Sequence(s) => (s.schema.0, s.id.0),
        query::Relation::System(schema, name) => {
            relation::find(schema, &name).map_or((PG_CATALOG.0, 0), |r| (r.schema_oid(), r.oid))
        }
    })
}
