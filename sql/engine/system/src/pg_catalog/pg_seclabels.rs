//! `pg_seclabels`, `pg_shseclabel` and `pg_event_trigger`. They have rows only in the [dump catalog](sightline_context::catalog::dump).

use arrow::array::RecordBatch;
use sightline_context::catalog::dump::{DumpCatalog, FINISH_RESTORE_OID};
use sightline_context::catalog::objects::derived_oid;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Rows;
use sightline_context::query::QueryContext;
use sightline_syntax::parser::restore::{MARKER, PROVIDER};
use sightline_types::error::Result;
use sightline_types::ids::SUPERUSER;

use super::pg_description::{PG_CLASS, PG_NAMESPACE};

/// `pg_class.oid` of `pg_database`.
const PG_DATABASE: u32 = 1262;

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, ["objoid", "classoid", "objsubid", "provider", "label"]);
    if let Some(dump) = DumpCatalog::find(ctx) {
        let (schema, label) = &dump.marker;
        rows.push([schema.0.into(), PG_NAMESPACE.into(), 0.into(), PROVIDER.into(), label.reveal().to_string().into()]);
        for (oid, label) in &dump.labels {
            rows.push([(*oid).into(), PG_CLASS.into(), 0.into(), PROVIDER.into(), label.into()]);
        }
    }
    rows.finish()
}

pub(super) fn build_shared(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, ["objoid", "classoid", "provider", "label"]);
    if let Some(label) = DumpCatalog::find(ctx).and_then(|dump| dump.database_label.clone()) {
        rows.push([
            ctx.identity.tenant.0.into(),
            PG_DATABASE.into(),
            PROVIDER.into(),
            label.reveal().to_string().into(),
        ]);
    }
    rows.finish()
}

/// A dump restores event triggers after all data, indexes and privileges, so this one marks the end of the restore.
pub(super) fn build_event_triggers(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, ["oid", "evtname", "evtevent", "evtowner", "evtfoid", "evtenabled"]);
    if DumpCatalog::find(ctx).is_some() {
        let oid = derived_oid("event trigger", 0, MARKER);
        rows.push([
            oid.into(),
            MARKER.into(),
            "restore_end".into(),
            SUPERUSER.0.into(),
            FINISH_RESTORE_OID.into(),
            "O".into(),
        ]);
    }
    rows.finish()
}
