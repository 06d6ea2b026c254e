//! Rewrites the parts of a table that store erased rows.

use super::choice::{Group, Why};
use super::{Ager, Origin, Piece, ROUNDS_MAX, Task, canceled, find_forgotten};
use crate::cluster::run_blocking;
use crate::erasure::locate_erased;
use crate::error::{Error, Result, SqlState};
use crate::ids::{TableId, TenantId};
use crate::published::no_tenant;

impl Ager {
    /// Returns once the manifest lists none of the rows that were erased before the call.
    pub(super) async fn purge_table(&self, tenant: TenantId, table: TableId, origin: &Origin) -> Result<()> {
        let (tenure, find_tenant) =
            (self.flusher.tenure(tenant)?, || self.published.tenant(tenant).ok_or_else(|| no_tenant(tenant)));
        let erased = find_tenant()?.list_erased(table)?;
        self.flusher.flush(tenant, table).await?;
        for _ in 0..ROUNDS_MAX {
            let snapshot = find_tenant()?;
            let Some(current) = snapshot.tables.get(&table) else { return Ok(()) };
            let (hot, now, owner, def) =
                (self.hot().await?, self.clock.now_us(), snapshot.clone(), current.def.clone());
            let (forgotten, mut is_done) = (run_blocking(move || find_forgotten(&hot, &owner, &def, now)).await?, true);
            for part in current.parts.iter() {
                if !locate_erased(&self.store, part, &erased).await?.is_empty() {
                    let piece = Piece::Compact(Group { why: Why::Erased, parts: vec![part.clone()] }, forgotten);
                    is_done &= self.work(&Task::new(&tenure, &snapshot, current, piece, origin), None).await?;
                }
                if origin.withdrawn.is_cancelled() {
                    return Err(canceled());
                }
            }
            if is_done {
                return Ok(());
            }
        }
        Err(Error::new(SqlState::SERIALIZATION_FAILURE, "could not purge the table due to concurrent changes"))
    }
}
