//! `pg_database`: tenants. Only operators see others than the one they are in.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Rows;
use sightline_context::catalog::{access, objects};
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

use super::pg_tablespace;

/// PostgreSQL's number of UTF8.
const UTF8: i32 = 6;
/// The one locale: text is ordered by its bytes.
const LOCALE: &str = "C.UTF-8";

const COLUMNS: [&str; 14] = [
    "oid",
    "datname",
    "datdba",
    "encoding",
    "datlocprovider",
    "datistemplate",
    "datallowconn",
    "datconnlimit",
    "datfrozenxid",
    "datminmxid",
    "dattablespace",
    "datcollate",
    "datctype",
    "datacl",
];

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, COLUMNS);
    for tenant in objects::tenants(ctx) {
        rows.push([
            tenant.id.0.into(),
            (&tenant.name).into(),
            tenant.owner.0.into(),
            UTF8.into(),
            "c".into(),
            false.into(),
            true.into(),
            tenant.connection_limit.into(),
            0.into(),
            0.into(),
            pg_tablespace::DEFAULT.into(),
            LOCALE.into(),
            LOCALE.into(),
            tenant.acl.as_ref().map(|acl| access::shown(ctx, acl)).into(),
        ]);
    }
    rows.finish()
}
