//! `pg_extension` and what else tells of extensions: those of PostgreSQL that are built in here, and `sys`.

use arrow::array::RecordBatch;
use sightline_context::catalog::hstore;
use sightline_context::catalog::relation::{self, CRON_OID, Relation, SYS_OID};
use sightline_context::catalog::rows::Rows;
use sightline_context::query::QueryContext;
use sightline_types::error::Result;
use sightline_types::ids::{PG_CATALOG, PUBLIC_SCHEMA, SUPERUSER, SchemaId};

use super::pg_description::{PG_CLASS, PG_NAMESPACE};

/// `pg_class.oid` of `pg_extension`.
pub(super) const PG_EXTENSION: u32 = 3079;

/// `pg_extension.oid` of PL/pgSQL, and its functions and its language, each by its catalog and OID.
pub(super) const PLPGSQL: u32 = 13_559;
pub(super) const PLPGSQL_MEMBERS: [(u32, u32); 4] = [(1255, 13_560), (1255, 13_561), (1255, 13_562), (2612, 13_563)];

/// `pg_extension.oid` of what holds our own schemas and their views, so that a dump does not take them for a user's.
pub(super) const SYS: u32 = 13_601;

/// Those, each by its catalog and OID.
pub(super) fn sys_members() -> impl Iterator<Item = (u32, u32)> {
    let schemas = [SYS_OID, CRON_OID];
    let views = relation::all().iter().filter(move |r| schemas.contains(&r.schema_oid()));
    views.map(|r| (PG_CLASS, r.oid)).chain(schemas.map(|oid| (PG_NAMESPACE, oid)))
}

/// One extension.
pub(crate) struct Extension {
    pub(super) oid: u32,
    schema: SchemaId,
    pub(crate) name: &'static str,
    pub(crate) version: &'static str,
    pub(crate) comment: &'static str,
}

pub(crate) const EXTENSIONS: [Extension; 3] = [
    Extension {
        oid: SYS,
        schema: SchemaId(SYS_OID),
        name: "sys",
        version: "1.0",
        comment: "the views of the schemas sys and cron",
    },
    Extension {
        oid: PLPGSQL,
        schema: PG_CATALOG,
        name: "plpgsql",
        version: "1.0",
        comment: "PL/pgSQL procedural language",
    },
    Extension {
        oid: 13_600,
        schema: PUBLIC_SCHEMA,
        name: "pg_stat_statements",
        version: "1.10",
        comment: "track planning and execution statistics of all SQL statements executed",
    },
];

/// Unlike the others, it is installed only by CREATE EXTENSION, which gives it an OID and a schema.
const HSTORE: Extension = Extension {
    oid: 0,
    schema: PUBLIC_SCHEMA,
    name: hstore::NAME,
    version: "1.8",
    comment: "maps from text keys to text values",
};

/// Each extension, and whether it is installed.
fn list_extensions(ctx: &QueryContext) -> impl Iterator<Item = (Extension, bool)> {
    let hstore = match hstore::find_extension(&ctx.snapshot.catalog) {
        Some(stored) => (Extension { oid: stored.id, schema: SchemaId(stored.subject), ..HSTORE }, true),
        None => (HSTORE, false),
    };
    EXTENSIONS.into_iter().map(|extension| (extension, true)).chain([hstore])
}

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names = ["oid", "extname", "extowner", "extnamespace", "extrelocatable", "extversion"];
    let mut rows = Rows::new(relation, names);
    for (extension, _) in list_extensions(ctx).filter(|(_, is_installed)| *is_installed) {
        rows.push([
            extension.oid.into(),
            extension.name.into(),
            SUPERUSER.0.into(),
            extension.schema.0.into(),
            (extension.schema != PG_CATALOG).into(),
            extension.version.into(),
        ]);
    }
    rows.finish()
}

pub(super) fn build_available(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, ["name", "default_version", "installed_version", "comment"]);
    for (extension, is_installed) in list_extensions(ctx) {
        let version = extension.version.into();
        rows.push([
            extension.name.into(),
            version,
            is_installed.then_some(extension.version).into(),
            extension.comment.into(),
        ]);
    }
    rows.finish()
}

pub(super) fn build_versions(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names = ["name", "version", "installed", "superuser", "trusted", "relocatable", "comment"];
    let mut rows = Rows::new(relation, names);
    for (extension, is_installed) in list_extensions(ctx) {
        rows.push([
            extension.name.into(),
            extension.version.into(),
            is_installed.into(),
            true.into(),
            false.into(),
            true.into(),
            extension.comment.into(),
        ]);
    }
    rows.finish()
}
