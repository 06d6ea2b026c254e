//! Reserves the OID of a tenant that is being restored, and removes the tenant again unless the restore commits.
//!
//! A reservation is a definition of the meta group, and its OID becomes the tenant's. Committing and revoking both drop that
//! definition, so only one of them can succeed. A tenant's data is purged only after its reservation is revoked.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use sightline_macros::boxed;

use crate::catalog::tenant::find_tenant_group;
use crate::catalog::{Definition, MetaCatalog};
use crate::cluster::Tenure;
use crate::command::{Command, Op, Outcome};
use crate::engine::Engine;
use crate::error::{Error, Result, SqlState};
use crate::ids::{DATA_GROUPS, Index, TenantId};
use crate::log::Log;
use crate::moves::find_isolated;
use crate::table::{PartMeta, PartStore};

/// The kind of the definition. Its value is the term of the restoring tenure, in eight big-endian bytes.
pub const KIND: &str = "tenant reservation";

/// How often the removal of an abandoned tenant is tried. After that the next tenure or start removes it.
const CLEANUP_ATTEMPTS: usize = 60;
const CLEANUP_PAUSE: Duration = Duration::from_secs(1);

/// The OID of a future tenant, in a group that this node leads. Dropping it undoes an unfinished install.
#[derive(Debug)]
pub struct Reservation(pub(super) Arc<Target>);

impl Reservation {
    pub fn tenant(&self) -> TenantId {
        self.0.tenant
    }
}

/// Shared with tasks that outlive a cancelled install, so that the cleanup comes after them.
#[derive(Debug)]
pub(super) struct Target {
    pub(super) engine: Arc<Engine>,
    pub(super) tenant: TenantId,
    pub(super) tenure: Tenure,
    pub(super) store: PartStore,
    /// Every part whose file may exist.
    pub(super) written: Mutex<Vec<PartMeta>>,
}

impl Drop for Target {
    fn drop(&mut self) {
        if self.engine.meta().tenant(self.tenant).is_some() {
            return;
        }
        let Ok(runtime) = tokio::runtime::Handle::try_current() else { return };
        let (engine, tenant, tenure) = (self.engine.clone(), self.tenant, self.tenure.clone());
        let (store, written) = (self.store.clone(), std::mem::take(self.written.get_mut()));
        drop(runtime.spawn(async move {
            for _ in 0..CLEANUP_ATTEMPTS {
                match remove_abandoned(&engine, tenant, &tenure).await {
                    Ok(true) => return store.discard(written).await,
                    Ok(false) => return,
                    Err(error) if error.code() == SqlState::ADMIN_SHUTDOWN || tenure.closed.is_cancelled() => return,
                    Err(error) => tracing::warn!(%tenant, %error, "could not remove an unfinished restore; retrying"),
                }
                tokio::time::sleep(CLEANUP_PAUSE).await;
            }
        }));
    }
}

/// Returns false if the tenant was committed after all.
async fn remove_abandoned(engine: &Engine, tenant: TenantId, tenure: &Tenure) -> Result<bool> {
    engine.propose_meta(vec![Op::DropDefinition(tenant.0)]).await?;
    if engine.meta().tenant(tenant).is_some() {
        return Ok(false);
    }
    let purge = Command::new(Some(tenant), engine.clock().now_us(), Index(0), vec![Op::PurgeTenant]);
    engine.log.propose(tenure.group, purge.within(Some(tenure))).await?;
    Ok(true)
}

/// Whether a restore may still commit this tenant.
pub(crate) fn is_reserved(meta: &MetaCatalog, tenant: TenantId) -> bool {
    meta.definitions.get_by_id(tenant.0).is_some_and(|definition| definition.kind == KIND)
}

pub(super) fn interrupted() -> Error {
    Error::new(SqlState::SERIALIZATION_FAILURE, "the restore was interrupted by a change of leader")
        .hint("Run the statement again.")
}

impl Engine {
    /// Reserves the OID of a new tenant for [`Replay::install`](super::Replay::install).
    ///
    /// # Errors
    /// 40001 if this node leads no group; those of the log.
    #[boxed]
    pub async fn reserve_tenant(self: &Arc<Self>) -> Result<Reservation> {
        let meta = self.meta();
        let groups = (meta.next_oid..meta.next_oid + DATA_GROUPS).map(find_tenant_group);
        let tenures = groups.filter_map(|group| self.homes().open_tenure(group));
        let tenure = tenures.min_by_key(|tenure| find_isolated(&meta, tenure.group).is_some());
        let (engine, tenure) = (self.clone(), tenure.ok_or_else(interrupted)?);
        // A task of its own, so that a reservation is dropped even if its caller has gone.
        let reserve = tokio::spawn(async move {
            let (name, term) = (uuid::Uuid::new_v4().simple().to_string(), tenure.term.to_be_bytes());
            let definition = Definition::new(KIND, 0, &name, Bytes::copy_from_slice(&term));
            let ops = vec![Op::AlignOid(tenure.group), Op::PutDefinition(definition)];
            let oid = match engine.propose_meta(ops).await? {
                Outcome::Applied(applied) => applied.oids.first().copied(),
                Outcome::Conflict | Outcome::Moved | Outcome::Stale => None,
            };
            let tenant = TenantId(oid.ok_or_else(|| Error::internal("a reservation got no OID"))?);
            let store = engine.parts.for_tenure(Some(tenure.origin()));
            Ok(Reservation(Arc::new(Target { engine, tenant, tenure, store, written: Mutex::default() })))
        });
        reserve.await.map_err(|e| Error::internal("reserving a tenant failed").source(e))?
    }

    /// Revokes the reservations of a tenure's predecessors, or without a tenure all of them.
    pub(crate) async fn revoke_reservations(&self, tenure: Option<&Tenure>) -> Result<()> {
        let is_outdated = |definition: &Definition| {
            let term = definition.value.first_chunk().copied().map_or(0, u64::from_be_bytes);
            tenure.is_none_or(|tenure| find_tenant_group(definition.id) == tenure.group && term < tenure.term)
        };
        let meta = self.meta();
        let outdated = meta.definitions.list_kind(KIND).filter(|definition| is_outdated(definition));
        let outdated = outdated.map(|definition| definition.id).collect::<Vec<_>>();
        for id in outdated {
            // Stale if the restore has committed meanwhile.
            self.propose_meta(vec![Op::DropDefinition(id)]).await?;
        }
        Ok(())
    }
}
