//! Which node leads each group. A tenant's sessions, jobs and maintenance run at the leader of its group, its *home*.

use std::time::Instant;

use parking_lot::RwLock;
use sightline_parts::cluster::name::Origin;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::stays::Stays;
use super::{NodeId, all_groups, home_moved};
use crate::error::Result;
use crate::ids::GroupId;

/// This node leading one group in one term. To its work, the end of a tenure is like a crash of the server.
#[derive(Clone, Debug)]
pub struct Tenure {
    pub group: GroupId,
    pub term: u64,
    /// Cancelled when the tenure closes. Sessions and tasks take child tokens.
    pub closed: CancellationToken,
}

impl Tenure {
    /// Takes the place of a tenure in a read-only session on a replica. No term is 0, so nothing commits in it.
    pub fn for_replica(group: GroupId) -> Tenure {
        Tenure { group, term: 0, closed: CancellationToken::new() }
    }

    /// What the names of its parts say about it.
    pub(crate) fn origin(&self) -> Origin {
        Origin { group: self.group, term: self.term }
    }

    /// Whether it comes from [`for_replica`](Tenure::for_replica).
    pub fn is_replica(&self) -> bool {
        self.term == 0
    }

    /// Checks that the tenure has not closed.
    ///
    /// # Errors
    /// 57P01 if it has.
    pub fn check(&self) -> Result<()> {
        if self.closed.is_cancelled() { Err(home_moved()) } else { Ok(()) }
    }
}

/// How far a tenure is. Commands are accepted in every phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// It cleans up after the previous leader.
    Opening,
    /// Sessions, jobs and maintenance may start.
    Open,
    /// It is being handed over: nothing new starts.
    Closing,
}

/// The leadership of one group, as this node knows it.
#[derive(Clone, Debug)]
pub struct Home {
    pub leader: Option<NodeId>,
    pub term: u64,
    /// When the leader last changed, or was lost.
    pub since: Instant,
    /// Set while this node leads and has applied the first entry of its term.
    pub tenure: Option<(Tenure, Phase)>,
}

/// The nodes that hold one group, as this node knows them.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Holders {
    /// Voters and learners, ascending.
    pub nodes: Vec<NodeId>,
    /// This node is one of them, and has received the group's state.
    pub is_here: bool,
    /// This node is none of them, and every voter has just reported that it has all parts.
    pub is_released: bool,
}

/// The [`Home`] and the [`Holders`] of every group. Only `replication` changes them.
#[derive(Debug)]
pub struct Homes {
    homes: RwLock<Vec<Home>>,
    holders: RwLock<Vec<Holders>>,
    pub(super) stays: Stays,
    pub(super) changes: watch::Sender<()>,
}

impl Homes {
    pub(crate) fn new(clustered: bool) -> Homes {
        let home = |group| {
            let tenure = Tenure { group, term: 1, closed: CancellationToken::new() };
            match clustered {
                true => Home { leader: None, term: 0, since: Instant::now(), tenure: None },
                false => Home {
                    leader: Some(NodeId::FIRST),
                    term: 1,
                    since: Instant::now(),
                    tenure: Some((tenure, Phase::Open)),
                },
            }
        };
        let alone = Holders { nodes: vec![NodeId::FIRST], is_here: true, is_released: false };
        let holders = if clustered { Holders::default() } else { alone };
        Homes {
            homes: RwLock::new(all_groups().map(home).collect()),
            holders: RwLock::new(all_groups().map(|_| holders.clone()).collect()),
            stays: Stays::default(),
            changes: watch::Sender::new(()),
        }
    }

    /// The group's holders now.
    pub fn holders(&self, group: GroupId) -> Holders {
        self.holders.read()[group.0 as usize].clone()
    }

    /// Whether this node holds the group.
    pub fn holds(&self, group: GroupId) -> bool {
        self.holders.read()[group.0 as usize].is_here
    }

    /// Records the holders, and signals a change of them.
    pub fn set_holders(&self, group: GroupId, holders: Holders) {
        let mut all = self.holders.write();
        let old = &mut all[group.0 as usize];
        let has_changed = old.nodes != holders.nodes || old.is_here != holders.is_here;
        *old = holders;
        drop(all);
        if has_changed {
            self.changes.send_replace(());
        }
    }

    /// The group's leadership now.
    pub fn get(&self, group: GroupId) -> Home {
        self.homes.read()[group.0 as usize].clone()
    }

    /// This node's tenure of the group, in any phase.
    pub fn tenure(&self, group: GroupId) -> Option<Tenure> {
        self.homes.read()[group.0 as usize].tenure.as_ref().map(|(tenure, _)| tenure.clone())
    }

    /// This node's tenure of the group, if new work may start in it.
    pub fn open_tenure(&self, group: GroupId) -> Option<Tenure> {
        let homes = self.homes.read();
        let open = homes[group.0 as usize].tenure.as_ref().filter(|(_, phase)| *phase == Phase::Open);
        open.map(|(tenure, _)| tenure.clone())
    }

    /// Signals every change of any home.
    pub fn subscribe(&self) -> watch::Receiver<()> {
        self.changes.subscribe()
    }

    /// Records the leader. A different leader or term closes the tenure.
    pub fn set_leader(&self, group: GroupId, term: u64, leader: Option<NodeId>) {
        self.change(group, |home| {
            if (home.term, home.leader) != (term, leader) {
                close(home);
            }
            if home.leader != leader {
                home.since = Instant::now();
            }
            (home.term, home.leader) = (term, leader);
        });
    }

    /// Begins a tenure, in [`Phase::Opening`], and closes the previous one.
    pub fn begin_tenure(&self, group: GroupId, term: u64) -> Tenure {
        let tenure = Tenure { group, term, closed: CancellationToken::new() };
        self.change(group, |home| {
            close(home);
            home.tenure = Some((tenure.clone(), Phase::Opening));
        });
        tenure
    }

    /// Moves the tenure to another phase, unless it has closed.
    pub fn set_phase(&self, tenure: &Tenure, phase: Phase) {
        self.change(tenure.group, |home| {
            if let Some((_, current)) = home.tenure.as_mut().filter(|_| !tenure.closed.is_cancelled()) {
                *current = phase;
            }
        });
    }

    /// Closes the tenure, unless it has closed.
    pub fn close_tenure(&self, tenure: &Tenure) {
        self.change(tenure.group, |home| {
            if !tenure.closed.is_cancelled() {
                close(home);
            }
        });
    }

    fn change(&self, group: GroupId, change: impl FnOnce(&mut Home)) {
        change(&mut self.homes.write()[group.0 as usize]);
        self.changes.send_replace(());
    }
}

fn close(home: &mut Home) {
    if let Some((tenure, _)) = home.tenure.take() {
        tenure.closed.cancel();
    }
}
