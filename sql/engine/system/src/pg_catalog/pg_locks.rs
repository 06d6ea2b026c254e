//! `pg_locks`: what the tenant's sessions have locked for each other, operators see all. Who only reads locks nothing.

use arrow::array::RecordBatch;
use sightline_context::advisory::{Key, mode};
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Rows;
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(
        relation,
        [
            "locktype",
            "database",
            "relation",
            "classid",
            "objid",
            "objsubid",
            "virtualtransaction",
            "pid",
            "mode",
            "granted",
            "fastpath",
            "waitstart",
        ],
    );
    let visible = objects::tenants(ctx).map(|t| t.id).collect::<Vec<_>>();
    for lock in ctx.database.advisory.all().into_iter().filter(|l| visible.contains(&l.request.tenant)) {
        let key = lock.request.key;
        let number = key.shown();
        rows.push([
            key.kind().into(),
            lock.request.tenant.0.into(),
            key.table().into(),
            number.map(|(class, ..)| class).into(),
            number.map(|(_, object, _)| object).into(),
            number.map(|(.., kind)| kind).into(),
            // The number of the session's transaction is known to nobody.
            format!("{}/0", lock.request.pid).into(),
            lock.request.pid.into(),
            match (key, lock.request.shared) {
                (Key::Table(_), true) => "RowExclusiveLock",
                (_, shared) => mode(shared),
            }
            .into(),
            lock.waits_since_us.is_none().into(),
            false.into(),
            lock.waits_since_us.into(),
        ]);
    }
    rows.finish()
}
