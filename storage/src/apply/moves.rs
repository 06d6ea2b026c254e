//! The steps of a [move](crate::moves) in a data group.

use bytes::Bytes;

use super::stage::{Reject, stale};
use super::{EntryRun, GroupState};
use crate::command::Op;
use crate::entry::{Entry, LogOp};
use crate::format::backup::ImageMessage;
use crate::format::decode;
use crate::ids::{Index, TenantId};
use crate::kv::{Effect, Family, key};
use crate::moves::MoveStep;
use crate::snapshot::TenantSnapshot;
use crate::store::tenant::TenantLoader;

impl GroupState {
    /// The index of the last entry, as the state of tenants has it.
    pub(crate) fn state_index(&self) -> Index {
        Index(self.applied.0 + self.index_offset)
    }

    /// The offset from this entry on. It puts the entry after everything in the images that it imports.
    pub(super) fn find_index_offset(&self, entry: &Entry) -> u64 {
        let offsets = entry.commands.iter().filter_map(|command| match command.ops.first() {
            Some(LogOp::Other(Op::Move(_, MoveStep::Import { index, .. }))) => (index.0 + 1).checked_sub(entry.index.0),
            _ => None,
        });
        offsets.fold(self.index_offset, u64::max)
    }
}

impl EntryRun<'_> {
    pub(super) fn run_move_step(&mut self, tenant: TenantId, id: u32, step: &MoveStep) -> Result<(), Reject> {
        let copy = match (step, self.tenant(tenant)) {
            (MoveStep::Fence, Some(copy)) if copy.transit.is_none() => {
                TenantSnapshot { transit: Some(id), ..copy.clone() }
            }
            (MoveStep::Resume, Some(copy)) if copy.transit == Some(id) => {
                TenantSnapshot { transit: None, ..copy.clone() }
            }
            (MoveStep::Discard, Some(copy)) if copy.transit == Some(id) => {
                self.purge(tenant);
                return Ok(());
            }
            // A copy that this entry has purged counts too: memory is measured against the state before it.
            (MoveStep::Import { image, .. }, None) if !self.state.tenants.contains_key(&tenant) => {
                TenantSnapshot { transit: Some(id), ..self.load_image(tenant, image)? }
            }
            _ => return stale(),
        };
        let key = key::transit(self.state.group, tenant);
        self.applied.effects.push(match copy.transit {
            Some(id) => Effect::Put(Family::State, key, id.to_be_bytes().to_vec()),
            None => Effect::Delete(Family::State, key),
        });
        self.tenants.insert(tenant, Some(TenantSnapshot { index: self.entry.index, ..copy }));
        Ok(())
    }

    fn load_image(&mut self, tenant: TenantId, image: &Bytes) -> Result<TenantSnapshot, Reject> {
        let mut loader = TenantLoader::for_move(self.state.group, tenant, self.state.deleter.clone());
        let pairs = decode::<ImageMessage>(image, "the image of a tenant")?.pairs;
        let effects = pairs.into_iter().map(|pair| loader.add(pair)).collect::<Result<Vec<_>, _>>()?;
        let copy = loader.finish(self.entry.index)?;
        self.applied.effects.extend(effects);
        Ok(copy)
    }
}
