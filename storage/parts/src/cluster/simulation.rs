//! A seeded simulation of leases, with the real [`Lease`] and [`Ledger`]. Holders write and report at any time, also after their
//! lease or its term is over. The home sweeps with no grace period, and fails over.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use fastrand::Rng;
use futures::FutureExt;
use sightline_objects::{S3Options, S3Url, connect};
use sightline_types::ids::{DATA_GROUPS, GroupId, Index, TableId, TenantId};

use super::lease::{Grant, Lease};
use super::ledger::{GroupTerms, Ledger, Stage, Verdict};
use super::name::{Origin, find_lease};
use crate::part::build_stem;
use crate::{PartMeta, PartStore};

const TENANT: TenantId = TenantId(18);
const TABLE: TableId = TableId(7);
const GROUP: GroupId = GroupId(3);

/// It writes the rows of one load once.
struct Holder {
    load: usize,
    grant: Grant,
    part: Option<PartMeta>,
}

struct World {
    rng: Rng,
    /// No request is sent to its bucket, whose files are `files`.
    store: PartStore,
    ledger: Arc<Ledger>,
    term: u64,
    files: BTreeSet<String>,
    /// With the load whose rows each has.
    listed: Vec<(usize, Arc<PartMeta>)>,
    /// By load; none once it is committed, or while it waits to be dealt again.
    leases: Vec<Option<Lease>>,
    holders: Vec<Holder>,
    refusals: usize,
}

impl World {
    fn new(seed: u64) -> World {
        let (endpoint, region, timeout) = (Some("http://127.0.0.1:1".to_owned()), "none".to_owned(), Duration::MAX);
        let [access_key, secret_key] = ["a", "b"].map(|key| Some(sightline_types::secret::Secret::new(key)));
        let options =
            S3Options { endpoint, region, access_key, secret_key, path_style: true, allow_http: true, timeout };
        let (bucket, ledger) = (connect(&S3Url::parse("s3://parts").unwrap(), &options).unwrap(), Ledger::new(false));
        World {
            rng: Rng::with_seed(seed),
            store: PartStore::in_bucket(bucket, None).with_ledger(ledger.clone()),
            ledger,
            term: 1,
            files: BTreeSet::new(),
            listed: Vec::new(),
            leases: Vec::new(),
            holders: Vec::new(),
            refusals: 0,
        }
    }

    fn take_step(&mut self) {
        let (load, holder) = (self.rng.usize(..=self.leases.len()), self.rng.usize(..=self.holders.len()));
        match self.rng.u32(..100) {
            0..20 => self.deal_load(load),
            20..65 if holder < self.holders.len() => self.advance_holder(holder),
            65..70 if holder < self.holders.len() => drop(self.holders.swap_remove(holder)),
            70..85 => self.commit_load(load),
            85..98 => self.sweep_files(),
            98 => self.fail_over(),
            _ => {}
        }
    }

    /// Gives up the load's earlier lease, if it has one.
    fn deal_load(&mut self, load: usize) {
        if self.listed.iter().all(|(committed, _)| *committed != load) {
            let lease = Lease::open(&self.store, Origin { group: GROUP, term: self.term }, TENANT, TABLE).unwrap();
            self.holders.push(Holder { load, grant: lease.grant(), part: None });
            self.leases.resize_with(self.leases.len().max(load + 1), || None);
            self.leases[load] = Some(lease);
        }
    }

    fn advance_holder(&mut self, at: usize) {
        let holder = &mut self.holders[at];
        let Some(part) = holder.part.take() else {
            let path = holder.grant.name_part(&build_stem(TENANT, TABLE, "day=2024-01-02", Index(0), Index(0)));
            self.files.insert(path.clone());
            holder.part = Some(PartMeta { path, ..PartMeta::default() });
            return;
        };
        // Whichever lease the load has by now.
        if let Some(lease) = &mut self.leases[self.holders.swap_remove(at).load] {
            self.refusals += usize::from(lease.add_part(part).is_err());
        }
    }

    fn commit_load(&mut self, load: usize) {
        let Some(mut lease) = self.take_reported(load) else { return };
        // As if the next one were a piece of the same statement.
        self.take_reported(load + 1).into_iter().for_each(|next| lease.absorb(next));
        self.sweep_files();
        if self.rng.u32(..5) == 0 {
            return;
        }
        let parts = lease.finish().now_or_never().unwrap().unwrap();
        self.sweep_files();
        assert!(self.ledger.advance(parts.iter().map(|part| part.path.as_str()), Stage::Proposed));
        for (load, part) in (load..).zip(parts.into_iter().map(Arc::new)) {
            self.ledger.pin(&part);
            self.listed.push((load, part));
        }
    }

    fn take_reported(&mut self, load: usize) -> Option<Lease> {
        self.leases.get_mut(load)?.take_if(|lease| !lease.parts().is_empty())
    }

    fn sweep_files(&mut self) {
        let terms = [GroupTerms { applied: self.term, tenure: Some(self.term) }; DATA_GROUPS as usize + 1];
        self.ledger.expire_drafts(&terms);
        self.files.iter().for_each(|path| self.ledger.mark_found(path));
        self.files.retain(|path| self.ledger.judge(path, &terms, Instant::now(), Duration::ZERO) != Verdict::Delete);
    }

    /// The next home knows only the manifest.
    fn fail_over(&mut self) {
        (self.term, self.ledger) = (self.term + 1, Ledger::new(false));
        self.store = self.store.clone().with_ledger(self.ledger.clone());
        self.leases.fill_with(|| None);
        self.listed.iter().for_each(|(_, part)| self.ledger.pin(part));
    }
}

#[test]
fn a_lost_lease_leaves_no_row_twice_and_no_file() {
    let (mut commits, mut refusals) = (0, 0);
    for seed in 0..40 {
        let mut world = World::new(seed);
        for _ in 0..600 {
            world.take_step();
        }
        world.leases.clear();
        world.sweep_files();
        let listed = BTreeSet::from_iter(world.listed.iter().map(|(_, part)| part.path.clone()));
        assert_eq!(world.files, listed, "seed {seed}");
        let loads = BTreeSet::from_iter(world.listed.iter().map(|(load, _)| load));
        assert_eq!(loads.len(), listed.len(), "seed {seed}");
        (commits, refusals) = (commits + loads.len(), refusals + world.refusals);
    }
    assert!(commits > 100 && refusals > 100, "{commits} commits, {refusals} late reports");
}

#[test]
fn only_a_leased_name_has_an_id() {
    let own = format!("{}-t3.parquet", build_stem(TENANT, TABLE, "a=1-2-3", Index(1), Index(2)));
    assert_eq!([own.as_str(), "", "cold/18/7/all/01-02-abc.parquet"].map(find_lease), [None; 3]);
    let leased = own.replace("-t3", "00000000000000ff-t3");
    assert_eq!((find_lease(&leased), Origin::parse(&leased)), (Some(255), Origin::parse(&own)));
}
