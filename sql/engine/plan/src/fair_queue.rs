//! Slots that tenants share. A free slot goes to the waiting tenant that holds the fewest, and among equals to each in turn.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

use parking_lot::Mutex;
use sightline_types::ids::TenantId;
use tokio::sync::oneshot;

#[derive(Clone, Copy)]
pub(crate) struct Capacity {
    pub(crate) total: usize,
    /// The most that one tenant holds.
    pub(crate) per_tenant: usize,
    /// How many a tenant gets even if the others hold `total`.
    pub(crate) guaranteed: usize,
}

pub(crate) struct FairQueue {
    /// Locked after `state`.
    capacity: Mutex<Capacity>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    held: usize,
    tenants: HashMap<TenantId, Demand>,
    /// The tenants that wait, longest first.
    turns: VecDeque<TenantId>,
}

#[derive(Default)]
struct Demand {
    held: usize,
    waiting: VecDeque<oneshot::Sender<()>>,
}

/// A slot, or a place in the queue while [`FairQueue::acquire`] waits.
pub(crate) struct Slot {
    queue: Arc<FairQueue>,
    tenant: TenantId,
    /// None once the slot is held.
    grant: Option<oneshot::Receiver<()>>,
}

impl FairQueue {
    pub(crate) fn new(capacity: Capacity) -> Arc<FairQueue> {
        Arc::new(FairQueue { capacity: Mutex::new(capacity), state: Mutex::default() })
    }

    /// Changes the capacity from the next arrival or departure on. Slots that are held stay held.
    pub(crate) fn resize(&self, capacity: Capacity) {
        *self.capacity.lock() = capacity;
    }

    pub(crate) async fn acquire(self: &Arc<Self>, tenant: TenantId) -> Slot {
        let mut slot = Slot { queue: self.clone(), tenant, grant: Some(self.join(tenant)) };
        if let Some(grant) = &mut slot.grant {
            grant.await.expect("a sender is dropped only after its receiver");
        }
        slot.grant = None;
        slot
    }

    /// How many slots the tenant holds or waits for.
    pub(crate) fn count_demand(&self, tenant: TenantId) -> usize {
        self.state.lock().tenants.get(&tenant).map_or(0, |demand| demand.held + demand.waiting.len())
    }

    fn join(&self, tenant: TenantId) -> oneshot::Receiver<()> {
        let (sender, receiver) = oneshot::channel();
        let mut state = self.state.lock();
        let waiting = &mut state.tenants.entry(tenant).or_default().waiting;
        waiting.push_back(sender);
        if waiting.len() == 1 {
            state.turns.push_back(tenant);
        }
        state.grant_slots(*self.capacity.lock());
        receiver
    }
}

impl State {
    fn grant_slots(&mut self, capacity: Capacity) {
        loop {
            let most = if self.held < capacity.total { capacity.per_tenant } else { capacity.guaranteed };
            let candidates = self.turns.iter().map(|tenant| self.tenants[tenant].held).zip(0_usize..);
            let next = candidates.filter(|(held, _)| *held < most).min();
            let Some(tenant) = next.and_then(|(_, turn)| self.turns.remove(turn)) else { return };
            let demand = self.tenants.entry(tenant).or_default();
            if demand.waiting.pop_front().is_some_and(|sender| sender.send(()).is_ok()) {
                demand.held += 1;
                self.held += 1;
            }
            if !demand.waiting.is_empty() {
                self.turns.push_back(tenant);
            }
        }
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        let mut guard = self.queue.state.lock();
        let state = &mut *guard;
        let is_held = self.grant.take().is_none_or(|mut grant| grant.try_recv().is_ok());
        let demand = state.tenants.entry(self.tenant).or_default();
        if is_held {
            demand.held -= 1;
            state.held -= 1;
        } else {
            demand.waiting.retain(|sender| !sender.is_closed());
            if demand.waiting.is_empty() {
                state.turns.retain(|tenant| *tenant != self.tenant);
            }
        }
        if demand.held == 0 && demand.waiting.is_empty() {
            state.tenants.remove(&self.tenant);
        }
        state.grant_slots(*self.queue.capacity.lock());
    }
}
