//! `pg_tablespace`: there is one place. PostgreSQL has another for what all databases share, which clients know of.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Rows;
use sightline_context::query::QueryContext;
use sightline_types::error::Result;
use sightline_types::ids::SUPERUSER;

/// `pg_tablespace.oid` of `pg_default`.
pub(super) const DEFAULT: u32 = 1663;
/// That of `pg_global`.
pub(super) const GLOBAL: u32 = 1664;

pub(super) fn build(_ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, ["oid", "spcname", "spcowner"]);
    rows.push([DEFAULT.into(), "pg_default".into(), SUPERUSER.0.into()]);
    rows.push([GLOBAL.into(), "pg_global".into(), SUPERUSER.0.into()]);
    rows.finish()
}
