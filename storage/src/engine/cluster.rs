//! What the engine offers in a cluster. On a node without peers every group is at home and barriers cost nothing.

use std::sync::Arc;

use sightline_macros::boxed;

use super::{Engine, expect_applied};
use crate::backup::reservation::is_reserved;
use crate::cluster::parts::ClusterParts;
use crate::cluster::{Agreement, Homes, Identity, NodeId, Tenure};
use crate::command::{Command, Op};
use crate::error::Result;
use crate::ids::{GroupId, Index, META_GROUP, TenantId};

impl Engine {
    /// Whether the data directory belongs to a cluster.
    pub fn is_clustered(&self) -> bool {
        self.published.identity.is_some()
    }

    /// The node's place in its cluster.
    pub fn identity(&self) -> Option<&Identity> {
        self.published.identity.as_ref()
    }

    /// This node.
    pub fn node(&self) -> NodeId {
        self.identity().map_or(NodeId::FIRST, |identity| identity.node)
    }

    /// Who leads each group.
    pub fn homes(&self) -> &Homes {
        &self.published.homes
    }

    /// Consensus; none without peers, and until replication has started.
    pub fn agreement(&self) -> Option<&Arc<dyn Agreement>> {
        self.published.agreement.get()
    }

    /// The node's part files as its peers need them; none without peers.
    pub fn cluster_parts(&self) -> Option<&Arc<ClusterParts>> {
        self.cluster_parts.as_ref()
    }

    /// The tenant's group.
    ///
    /// # Errors
    /// 3D000 if there is no such tenant.
    pub fn group(&self, tenant: TenantId) -> Result<GroupId> {
        self.published.group(tenant)
    }

    /// Returns when everything that the groups committed before the call is visible here.
    ///
    /// # Errors
    /// 57P03 without a majority.
    #[boxed]
    pub async fn barrier(&self, groups: &[GroupId]) -> Result<()> {
        self.log.barrier(groups).await
    }

    /// The barrier of a statement: that of its group and that of the meta group.
    ///
    /// # Errors
    /// 57P03 without a majority, 57P01 if the tenure has closed.
    #[boxed]
    pub async fn tenure_barrier(&self, tenure: &Tenure) -> Result<()> {
        if self.is_clustered() {
            let groups = [META_GROUP, tenure.group];
            tenure.closed.run_until_cancelled(self.barrier(&groups)).await.transpose()?;
            tenure.check()?;
        }
        Ok(())
    }

    /// Returns the [`Premise::barrier`](crate::cluster::Premise::barrier) for a write of the group that begins now; none
    /// without peers. A lone writer's barrier runs while its statement does. Concurrent writers share one for each entry.
    pub fn reserve_barrier(&self, group: GroupId) -> Option<u64> {
        Some(self.agreement()?.reserve_barrier(group, !self.published.intake.is_crowded(group)))
    }

    /// The lease of runs. It rises with each start of a node without peers, and with each term in a cluster.
    pub fn epoch(&self, tenure: &Tenure) -> u64 {
        self.meta().boots + tenure.term - 1
    }

    /// Initializes the group's tenants that the meta group lists, and purges those that it neither lists nor reserves for a
    /// restore of this tenure.
    ///
    /// # Errors
    /// As for [`Log::propose`](crate::log::Log::propose).
    #[boxed]
    pub async fn reconcile_tenants(&self, tenure: &Tenure) -> Result<()> {
        // Listed before the barrier: a tenant created after it must not look dropped.
        let held = self.published.tenants().into_iter().filter(|tenant| tenant.group == tenure.group);
        let held = held.map(|tenant| (tenant.tenant, tenant.index)).collect::<Vec<_>>();
        self.tenure_barrier(tenure).await?;
        self.revoke_reservations(Some(tenure)).await?;
        let (meta, group) = (self.meta(), tenure.group);
        let listed = meta.tenants.values().filter(|tenant| tenant.group == group).collect::<Vec<_>>();
        // The catalog is read again after the copy, which a move may have discarded meanwhile.
        let is_missing = |id| {
            self.published.find_copy(group, id).is_none()
                && self.meta().tenant(id).is_some_and(|now| now.group == group)
        };
        let missing = listed.iter().filter(|tenant| is_missing(tenant.id));
        let mut ops = missing.map(|tenant| (tenant.id, Op::InitTenant { owner: tenant.owner })).collect::<Vec<_>>();
        let ids = listed.iter().map(|tenant| tenant.id).collect::<std::collections::HashSet<_>>();
        // A move settles its own copies. Only a recovery leaves one behind that no move has touched since it was listed.
        let is_stray = |id, index| {
            meta.tenant(id).is_none() || self.published.find_copy(group, id).is_some_and(|copy| copy.index == index)
        };
        let dropped = held.into_iter().filter(|(id, index)| !ids.contains(id) && is_stray(*id, *index));
        ops.extend(dropped.filter(|(id, _)| !is_reserved(&meta, *id)).map(|(id, _)| (id, Op::PurgeTenant)));
        for (tenant, op) in ops {
            let command = Command::new(Some(tenant), self.clock.now_us(), Index(0), vec![op]).within(Some(tenure));
            expect_applied(self.log().propose(tenure.group, command).await?)?;
        }
        Ok(())
    }
}
